"""Statements for PostgreSQL, sent with each of its drivers."""

import asyncio
import threading
import time
from collections.abc import Iterator
from typing import Any

import asyncpg
import psycopg
import psycopg2
import sqlalchemy
from sqlalchemy.ext.asyncio import create_async_engine

from validation.servers import postgres_table_calls

MINE = "locktype = 'advisory' AND pid = pg_backend_pid()"
DATABASE = "select oid from pg_database where datname = current_database()"
LOCKS = "select classid, objid, objsubid, mode, granted from pg_locks"
SCRIPT = f"""
a select 1, -2147483648, 2147483648, 'a' as "Text", true, null, 1::int2 + 2, cast('abc' as varchar(2)), 7::oid
a select 1 < 2 and null, null or true, not false, null is null, 1 is not null, 'a' || 'b', abs(-3), -(1::int8)
a select 2147483647 + 1
a select 'x'::bigint
a select (-1)::oid, 4294967295::oid::int, (-1)::oid = -1, 1 << 31, -8::bigint >> 1, 6 & 3 | 8
a select hashtext(''), hashtext('leader'), hashtext('twelve bytes'), hashtext('more than two blocks: é, 12')
a select hashtextextended('leader', 0), hashtextextended('more than one block', -5)
a /* a comment; */ SELECT current_database(), current_user, current_schema(), pg_is_in_recovery() -- another
a select pg_try_advisory_lock(9223372036854775808)
a select pg_try_advisory_lock(2147483648, 1)
a select pg_try_advisory_lock('leader')
a select pg_try_advisory_lock(null), pg_catalog.pg_try_advisory_lock('1'), pg_advisory_lock(1)
b select pg_try_advisory_lock(1), pg_try_advisory_lock_shared(1), pg_try_advisory_lock(0, 1)
b select pg_advisory_unlock(1), pg_advisory_unlock(0, 1), pg_advisory_unlock_shared(0, 1)
a {LOCKS} where {MINE}
a select pg_advisory_unlock(1)
b select pg_try_advisory_xact_lock(1)
a select pg_advisory_unlock(1), pg_advisory_lock_shared(-2)
b select pg_try_advisory_xact_lock(1), pg_try_advisory_lock(-2), pg_try_advisory_lock_shared(-2)
b select exists(select * from pg_locks l where {MINE} and (l.classid::bigint << 32 | objid::bigint) = -2)
a select count(*) from pg_locks where objid = -2 and database = ({DATABASE})
a select pg_advisory_unlock_all()
b discard all
a begin isolation level serializable, read only
a show transaction isolation level
a select pg_advisory_xact_lock(1), pg_advisory_lock(2), pg_advisory_unlock(1)
a savepoint s
a select pg_advisory_xact_lock(3), pg_advisory_lock(4)
a select 1::int2 * 32767::int2 * 2::int2
a select 1
b select pg_try_advisory_xact_lock(1), pg_try_advisory_xact_lock(3), pg_try_advisory_xact_lock(4)
a rollback to savepoint s
a select pg_advisory_xact_lock(3)
a release s
b select pg_try_advisory_xact_lock(3)
a release s
b select pg_try_advisory_xact_lock(1), pg_try_advisory_xact_lock(2), pg_try_advisory_xact_lock(3)
a commit
a commit
a savepoint s
a select pg_advisory_xact_lock(5); select count(*) from pg_locks where {MINE} and objid = 5
b begin; set local lock_timeout = '100ms'; select pg_advisory_lock(2)
b rollback; show lock_timeout
b begin; set statement_timeout to 120000; rollback; select current_setting('statement_timeout')
b select set_config('statement_timeout', '0.1s', false)
b select pg_advisory_lock(2)
b select pg_sleep(0.5)
b set statement_timeout = 'soon'
b reset all; set time zone 'UTC'; set tcp_keepalives_idle = '1min'; show tcp_keepalives_idle
b& select pg_advisory_lock_shared(2)
c& select pg_advisory_lock(2)
a select pg_try_advisory_lock(2), pg_advisory_unlock_all()
a select pg_try_advisory_lock_shared(2), count(*) from pg_locks where objid = 2 and not granted
b! the first in the queue has the lock
b select pg_advisory_lock(2), pg_advisory_unlock_all()
c! then the second
a select pg_advisory_lock(6)
a& select pg_advisory_lock(2)
c& select pg_advisory_lock(6)
a! the first to wait detects the deadlock
b select pg_cancel_backend(pid) from pg_locks where objid = 6 and not granted
c! cancelled
b select pg_terminate_backend(pid) from pg_locks where objid = 2 and granted
b select pg_advisory_lock(2), pg_terminate_backend(1)
a set idle_session_timeout = 100
b select pg_advisory_lock(6)
b set idle_in_transaction_session_timeout = 100; begin
d select pg_advisory_lock(6)
"""
"""Each line has a session and a statement. After `&` it runs in the background, and `!` awaits its result."""


def _execute(connection: Any, sql: str) -> Any:
    connection.notices.clear()
    with connection.cursor() as cursor:
        try:
            cursor.execute(sql)
            columns = [(column.name, column.type_code) for column in cursor.description or ()]
            result = [cursor.statusmessage, columns, columns and cursor.fetchall()]
        except psycopg2.Error as error:
            result = [type(error).__name__, error.pgcode]
    return *result, connection.info.transaction_status, list(connection.notices)


def _script(dsn: str, script: str) -> Iterator[Any]:
    sessions, background = {name: psycopg2.connect(dsn) for name in "abcd"}, dict[str, Any]()
    for connection in sessions.values():
        connection.autocommit = True
    for line in script.strip().splitlines():
        name, sql = line[0], line[2:].strip()
        if line[1] == "&":
            background[name] = _in_thread(_execute, sessions[name], sql)
            time.sleep(0.2)
        else:
            yield line, background.pop(name)() if line[1] == "!" else _execute(sessions[name], sql)
    for connection in sessions.values():
        connection.close()


def _in_thread(function: Any, *arguments: Any) -> Any:
    """Start a call, and return a function that waits for its result."""
    results: list[Any] = []
    thread = threading.Thread(target=lambda: results.append(function(*arguments)))
    thread.start()

    def result() -> Any:
        thread.join()
        return results[0]

    return result


def _outcome(function: Any, *arguments: Any, **options: Any) -> Any:
    try:
        return function(*arguments, **options)
    except Exception as error:
        return type(error).__name__


def _psycopg(dsn: str) -> Iterator[Any]:
    first, second = psycopg.connect(dsn), psycopg.connect(dsn, autocommit=True, options="-c lock_timeout=2s")
    is_free = "select pg_try_advisory_xact_lock(%s)"
    for key in (1, 1 << 40, 1 << 63, "1", None):
        yield "psycopg", key, _outcome(lambda key=key: second.execute(is_free, [key]).fetchall())
    yield "prepared", [second.execute(is_free, [7], binary=True).fetchone() for _ in range(7)]
    with first.transaction(), first.transaction():
        first.execute("select pg_advisory_xact_lock(%s, hashtext(%s))", [1, "a"])
        yield "nested", second.execute("select pg_try_advisory_lock(1, hashtext('a'))").fetchone()
    first.execute("select pg_advisory_lock(7)")
    waiting = _in_thread(_outcome, second.execute, "select pg_advisory_lock(7)")
    time.sleep(0.2)
    second.cancel_safe()
    yield "cancel", waiting(), first.info.transaction_status, second.execute("show lock_timeout").fetchone()
    first.close()
    yield "closing releases", second.execute("select pg_advisory_lock(7)").fetchone()
    psycopg2.connect(dsn).cursor().execute("select pg_advisory_lock(8)")
    yield "so does losing the last reference", second.execute("select pg_advisory_lock(8)").fetchone()
    shared = psycopg2.connect(dsn)
    waiting = _in_thread(_execute, shared, "select pg_advisory_lock(8)")
    time.sleep(0.2)
    queued = _in_thread(_execute, shared, "select 1")
    shared.cancel()
    yield "threads take turns on a connection of psycopg2", waiting()[:2], queued()[:2]
    shared.close()
    for driver in (psycopg, psycopg2):
        yield "closed port", _outcome(driver.connect, dsn, port=1)
    second.execute("set idle_session_timeout = 50")
    time.sleep(0.2)
    yield "idle", _outcome(second.execute, "select 1"), second.closed


async def _asynchronous(dsn: str) -> list[Any]:
    answers: list[Any] = []
    other = await psycopg.AsyncConnection.connect(dsn, autocommit=True)

    async def is_free() -> Any:
        return await (await other.execute("select pg_try_advisory_xact_lock(1)")).fetchone()

    async with asyncpg.create_pool(dsn, min_size=1, max_size=1) as pool:
        async with pool.acquire() as connection:
            answers += await connection.fetchval("select pg_try_advisory_lock($1)", 1), await is_free()
            async with connection.transaction():
                row = await connection.fetchrow(
                    "select pg_advisory_xact_lock($1, hashtext($2)), $1 as a", 1, "a"
                )
            answers.append(dict(row))
        answers += "the pool unlocks", await is_free()
        await other.execute("select pg_advisory_lock(1)")
        try:
            await pool.execute("select pg_advisory_lock($1)", 1, timeout=0.2)
        except TimeoutError:
            answers.append(await pool.fetchval("select count(*) from pg_locks where objid = 1"))
    await other.close()
    for driver in ("asyncpg", "psycopg"):
        engine = create_async_engine(dsn.replace("://", f"+{driver}://"))
        async with engine.begin() as transaction:
            answers.append(
                await transaction.scalar(sqlalchemy.select(sqlalchemy.func.pg_try_advisory_xact_lock(2)))
            )
        await engine.dispose()
    return answers


def _sqlalchemy(dsn: str) -> Iterator[Any]:
    lock = sqlalchemy.select(sqlalchemy.func.pg_try_advisory_lock(1 << 40))
    for driver in ("psycopg2", "psycopg"):
        engine = sqlalchemy.create_engine(dsn.replace("://", f"+{driver}://"), pool_pre_ping=True)
        with engine.connect() as first, engine.connect() as second:
            yield driver, first.scalar(lock), second.scalar(lock), first.get_isolation_level()
        with engine.connect() as first, engine.connect() as second:
            yield "the pool keeps the lock", first.scalar(lock), second.scalar(lock)
        engine.dispose()
        time.sleep(0.2)


def dialogue(host: str, port: int) -> Iterator[Any]:
    dsn = f"postgresql://app@{host}:{port}/postgres"
    yield from _script(dsn, SCRIPT)
    yield from _psycopg(dsn)
    yield "asyncio", asyncio.run(_asynchronous(dsn))
    yield from _sqlalchemy(dsn)
    yield from _script(dsn, postgres_table_calls.SCRIPT)
    yield from postgres_table_calls.with_each_driver(dsn)
