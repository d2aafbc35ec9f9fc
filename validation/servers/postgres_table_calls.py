"""Leases in the rows of a table, for `postgres_calls`. No answer depends on the date."""

import asyncio
from collections.abc import Iterator
from contextlib import closing
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from typing import Any
from uuid import UUID

import asyncpg
import psycopg
import psycopg2
import sqlalchemy as sa
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import create_async_engine

TAKE = (
    "insert into lease as l (name, holder, until) values ('job', {}, now() + interval '1 minute') "
    "on conflict (name) do update set holder = excluded.holder, until = excluded.until, "
    "token = l.token + (l.holder <> excluded.holder)::int "
    "where l.holder = excluded.holder or l.until < now() returning token, until - now()"
)
SCRIPT = f"""
a create table lease (name text primary key, holder varchar(4), token int8 default 1, until timestamptz)
b create table public.lease (other int)
a {TAKE.format("'a'")}
b {TAKE.format("'b'")}
a {TAKE.format("'a'")}
a update lease set until = clock_timestamp() + interval '50ms' where holder = 'a'
b select pg_sleep(0.1)
b {TAKE.format("'b'")}
a update lease set until = now() where holder = 'a' returning token
a insert into lease values ('new'), ('job')
a insert into lease (holder) values ('a')
a insert into lease values ('new', 'too long')
a select count(*), exists(select 1 from lease where name = 'new') from lease
a insert into lease values ('JOB', 'a      ', default), ('job', 12, 2.5) on conflict do nothing returning *
a insert into lease values ('job') on conflict (name) do update set token = token + 1
a insert into lease values ('job') on conflict do update set token = 1
a insert into lease (name, holder) values ('new')
a update lease set name = 'job'
a update lease set token = token + 9223372036854775806
a update lease set token = 0 returning holder::int
a update LEASE set name = holder, holder = name where until is null returning *
a update lease set token = case when holder = 'b' then token + 0.5 else 0 end where name in ('job', null)
a select token, case holder when 'b' then 1 end, holder is distinct from null from lease where token = '3'
a select holder from lease where name not in ('job', null)
a delete from lease where until < current_timestamp
a delete from lease l where coalesce(l.until, 'epoch') < now() returning l.holder as "Was"
a create table one (id int primary key default 1 check (id = 1), "ID" bool not null default false)
a insert into one values (null)
a insert into one values (2) on conflict do nothing
a insert into one ("ID") values ('yes') returning *, "ID" is true
a insert into one values (1, null) on conflict do nothing
a update one set "ID" = not "ID" or id = 2 where "ID" returning *
a update one set id = 2
a create table pair (a int, b text, c int unique, constraint both_columns unique (a, b))
a insert into pair values (1, null, null), (1, null, null), (1, '01', 1), (1, '1', 2)
a insert into pair values (2, '1', 2) on conflict (b, a) do nothing
a insert into pair values (1, '1', 1) on conflict (b, a) do update set c = pair.c + 1 returning *
a select interval '1.5 minutes', interval '10' second, '1 day -01:00:00.5'::interval, interval '-50 h 2'
a select interval '1 min 30s' * 0.5, (10 || ' seconds')::interval, interval '1s' + '2s', interval '1' days
a select make_interval(secs => 1.5, mins := 2), make_interval(0, 0, 1, 2), make_interval(secs => null)
a select to_timestamp(1700000000.1234567), '2020-01-02T03:04+02:00'::timestamp, timestamptz '2020-01-02'
a select extract(epoch from timestamptz '2020-01-02 03:04:05.6+02') * 1000, extract(epoch from interval '1d')
a select to_timestamp(0) at time zone 'utc' + interval '1s', timezone('UTC', 'epoch'::timestamp)
a select now(), current_timestamp, localtimestamp, statement_timestamp(), clock_timestamp() where false
a select greatest(1, null, 2.50), least(1, 2::int8), 2.5::float::int, (-2.5)::int, 0.1 + 0.2, 0.1::float = 0.1
a select '1' is not true
a delete from lease where name = $1
a begin; select pg_sleep(0.01)
a select now() = transaction_timestamp(), now() < statement_timestamp(), now() < clock_timestamp()
a commit
a create table typed (a uuid, b timestamptz, c timestamp, d interval, e double precision, f bool, g int2)
"""
MOMENT = datetime(1999, 1, 2, 3, 4, 5, 600, UTC)
RENEW = "update lease set until = now() + {} where name = 'job' returning until - now()"
WITH_PARAMETERS: list[tuple[str, list[Any]]] = [
    ("create table if not exists lease (other int)", []),
    ("delete from lease where name = %s", ["job"]),
    (TAKE.format("%s"), ["a"]),
    (TAKE.format("%s"), ["b"]),
    ("insert into lease (name) values (%s)", ["job"]),
    ("update lease set holder = %s where token = %s and until > %s", [None, 1, MOMENT]),
    (RENEW.format("%s"), [timedelta(seconds=1.5)]),
    (RENEW.format("%s::interval"), [timedelta(days=2)]),
    (RENEW.format("%s * interval '1 second'"), [10]),
    (RENEW.format("interval '1 millisecond' * %s"), [2.5]),
    (RENEW.format("make_interval(secs => %s)"), [10]),
    (RENEW.format("(%s || ' seconds')::interval"), ["10"]),
    (
        "insert into typed values (%s, %s, %s, %s, %s, %s, %s) returning *",
        [str(UUID(int=171)), MOMENT, MOMENT.replace(tzinfo=None), timedelta(seconds=-0.5), 2.0, True, 7],
    ),
    ("delete from typed returning extract(epoch from b) + %s, extract(epoch from d), 0.0, 0.00001", [0.25]),
    ("select %s * 1.0, %s + 0.0", [Decimal("-12345.678"), Decimal(10000)]),
]
LEASES = sa.Table(
    "leases",
    sa.MetaData(),
    sa.Column("id", sa.Integer, primary_key=True),
    sa.Column("holder", sa.String(20), nullable=False),
    sa.Column("process", sa.Uuid),
    sa.Column("until", sa.DateTime(timezone=True), server_default=sa.func.now()),
)


def _cursor(cursor: Any) -> Iterator[Any]:
    for sql, arguments in WITH_PARAMETERS:
        try:
            cursor.execute(sql, arguments)
            rows = cursor.description and cursor.fetchall()
            yield sql, cursor.rowcount, [column.type_code for column in cursor.description or ()], rows
        except (psycopg.Error, psycopg2.Error) as error:
            yield sql, type(error).__name__


def _sqlalchemy(connection: sa.Connection) -> list[Any]:
    lease, now = LEASES.c, sa.func.now()
    connection.execute(sa.schema.CreateTable(LEASES, if_not_exists=True))
    new = insert(LEASES).values(id=1, holder="a", process=UUID(int=1), until=now + timedelta(minutes=1))
    take = new.on_conflict_do_update(
        index_elements=["id"], set_={"until": new.excluded.until}, where=lease.until < now
    ).returning(lease.until - now)
    return [
        connection.scalar(take),
        connection.scalar(take),
        connection.execute(LEASES.update().where(lease.holder.in_(["a"])).values(until=MOMENT)).rowcount,
        connection.execute(LEASES.select().limit(1)).all(),
        connection.execute(LEASES.delete().where(lease.until < now - timedelta(seconds=5))).rowcount,
    ]


async def _asyncpg(dsn: str) -> list[Any]:
    answers: list[Any] = []
    connection = await asyncpg.connect(dsn)
    for sql, arguments in [*WITH_PARAMETERS, ("insert into lease values ($1, $1)", ["a"])]:
        try:
            statement = await connection.prepare(sql % tuple(f"${n + 1}" for n in range(sql.count("%s"))))
            rows = await statement.fetch(*arguments)
            answers.append(
                (sql, statement.get_statusmsg(), [kind.name for kind in statement.get_parameters()], rows)
            )
        except asyncpg.PostgresError as error:
            answers.append((sql, type(error).__name__))
    answers.append(("fetchval", await connection.fetchval("delete from lease returning token")))
    await connection.close()
    engine = create_async_engine(dsn.replace("://", "+asyncpg://"), isolation_level="AUTOCOMMIT")
    async with engine.begin() as wrapped:
        answers.append(("asyncpg", await wrapped.run_sync(_sqlalchemy)))
    await engine.dispose()
    return answers


def with_each_driver(dsn: str) -> Iterator[Any]:
    """Use the tables that `SCRIPT` has created."""
    with closing(psycopg2.connect(dsn)) as old, psycopg.connect(dsn, autocommit=True) as new:
        old.autocommit = True
        for cursor in (old.cursor(), new.cursor(), new.cursor(binary=True)):
            yield from _cursor(cursor)
    yield from asyncio.run(_asyncpg(dsn))
    for driver in ("psycopg2", "psycopg"):
        engine = sa.create_engine(dsn.replace("://", f"+{driver}://"), isolation_level="AUTOCOMMIT")
        with engine.begin() as connection:
            yield driver, _sqlalchemy(connection)
        engine.dispose()
