"""Stands for the module psycopg2, and answers Patroni's statements from the model of PostgreSQL.

Each column of a SELECT is looked up by itself, so a release of Patroni may add or reorder columns. An unknown
statement or expression ends the run: Patroni would log an exception and go on, and the gap would look like a
cluster that does not fail over.
"""

import datetime
import re
from collections.abc import Callable, Iterator
from functools import cache
from types import SimpleNamespace
from typing import Any, NoReturn, Self

from leadersim._addons.hosted.network import is_loopback
from leadersim._addons.hosted.patroni.config import DATA
from leadersim._addons.hosted.patroni.database import DEFAULTS
from leadersim._addons.hosted.patroni.postgres import Postgres, Snapshot, history_file, lsn
from leadersim._addons.hosted.scheduler import program
from leadersim._addons.hosted.stdlib import patches
from protocols.api import SECOND

__version__ = "2.9.9"
SYSTEM_ID = "7000000000000000001"
Rows = list[tuple[Any, ...]]


class Error(Exception):
    """The base class of psycopg2's exceptions."""

    diag = SimpleNamespace(sqlstate=None)


class DatabaseError(Error):
    """An error of the server."""


class OperationalError(DatabaseError):
    """The connection has failed."""


class ProgrammingError(DatabaseError):
    """A statement is invalid."""


def refuse_unsimulated(what: str) -> NoReturn:
    """End the run, because Patroni needs something that the simulation lacks."""
    patches.refuse(what, "please report this with the version of Patroni")


def local_server() -> Postgres:
    """Return the server on the machine of the running Patroni."""
    server: Postgres = program().service.postgres
    return server


def inspect(node: str, timeout_s: float | None = None) -> Snapshot | None:
    """Return the state of the server on another machine, or None if it refuses or does not answer."""
    connection = local_server().inspect(node)
    program().wait_until(lambda: connection.owner or not connection.is_open, timeout_s or None)
    local_server().connections.close(connection)
    return next(iter(connection.owner), None)


# Expressions ----------------------------------------------------------------------------------------


@cache
def _columns(select: str) -> tuple[str, ...]:
    """Return the expressions between the first SELECT and its FROM."""
    found = [""]
    depth = 0
    for token in re.findall(r"'[^']*'|\w+|.", select.partition("SELECT ")[2].replace("pg_catalog.", "")):
        if token == "(":
            depth += 1
        elif token == ")":
            depth -= 1
        if not depth and token == "FROM":
            break
        if not depth and token == ",":
            found.append("")
        else:
            found[-1] += token
    return tuple(column.strip() for column in found)


def _name_of(column: str) -> str:
    """Return the name of a selected column: "type" for `slot_type AS type`, and "xmin" for `xmin::text`."""
    words: list[str] = re.findall(r"\w+", column.lower().split(" as ")[-1])
    return words[0]


def _timeline(server: Postgres | Snapshot) -> int:
    return len(server.database.position.history)


def _senders(server: Postgres) -> list[dict[str, Any]] | None:
    states = server.senders.find_synchronous()[1]
    return [
        {
            "pid": sender.connection.id % (1 << 22),
            "application_name": name,
            "state": "streaming",
            "sync_state": states.get(name, "async"),
            "write_lsn": sender.flushed,
            "flush_lsn": sender.flushed,
            "replay_lsn": sender.replayed,
        }
        for name, sender in server.senders.by_name.items()
    ] or None


def _slots(server: Postgres, select: str) -> list[dict[str, Any]]:
    columns = [_name_of(column) for column in _columns(select)]
    rows = []
    for name, offset in server.database.slots.items():
        slot = {
            "slot_name": name,
            "restart_lsn": offset,
            "type": "physical",
            "slot_type": "physical",
            "wal_status": "reserved",
        }
        rows.append({column: slot.get(column) for column in columns})
    return rows


def _if_streaming(value: Callable[[Postgres], Any]) -> Callable[[Postgres, Any], Any]:
    return lambda server, _: value(server) if server.receiver.is_streaming else None


def _reload(server: Postgres, _: object) -> bool:
    server.reload()
    return True


_EXPRESSIONS: dict[str, Callable[[Any, re.Match[str]], Any]] = {
    # The first pattern that is found in an expression gives its value.
    r"^\(SELECT json_agg\(s\.\*\) FROM \((SELECT .*)": lambda server, found: _slots(server, found[1]) or None,
    r"pg_stat_get_wal_senders|row_to_json\(ri\)": lambda server, _: _senders(server),
    r"pg_walfile_name.* = timeline_id": lambda server, _: (
        not server.is_standby and len(server.database.checkpoint.history) == _timeline(server)
    ),
    r"pg_walfile_name": lambda server, _: 0 if server.is_standby else _timeline(server),
    r"pg_current_wal(_flush)?_lsn": lambda server, _: 0 if server.is_standby else server.position.offset,
    r"pg_last_wal_replay_lsn": lambda server, _: server.receiver.replayed if server.is_standby else None,
    r"pg_last_wal_receive_lsn": lambda server, _: server.position.offset if server.is_standby else 0,
    r"pg_is_wal_replay_paused": lambda server, _: False,
    r"^pg_is_in_recovery\(\)$": lambda server, _: server.is_standby,
    r"^pg_postmaster_start_time": lambda server, _: datetime.datetime.fromtimestamp(
        server.started_at_ns / SECOND, datetime.UTC
    ),
    # Patroni only asks whether this has changed, and two reloads can fall on one simulated instant.
    r"^pg_conf_load_time\(\)$": lambda server, _: server.reloads,
    r"^pg_reload_conf\(\)$": _reload,
    r"^pg_last_xact_replay_timestamp|^NULL$": lambda server, _: None,
    r"received_tli": _if_streaming(_timeline),
    r"written_lsn|latest_end_lsn": _if_streaming(lambda server: server.position.offset),
    r"^slot_name$": _if_streaming(lambda server: server.settings["primary_slot_name"] or None),
    r"^conninfo$": _if_streaming(lambda server: server.settings["primary_conninfo"]),
    r"^(\w+\.)?status$": _if_streaming(lambda server: "streaming"),
    r"^current_setting\('(\w+)'\)$": lambda server, found: server.settings[found[1]],
    r"^\d+$": lambda server, found: int(found[0]),
    r"^'([^']*)'$": lambda server, found: found[1],
}


@cache
def _expression(text: str) -> tuple[Callable[[Any, re.Match[str]], Any], re.Match[str]]:
    for pattern, value in _EXPRESSIONS.items():
        if found := re.search(pattern, text):
            return value, found
    refuse_unsimulated(f"the SQL expression {text}")


def _evaluate(server: Any, text: str) -> Any:
    value, found = _expression(text)
    return value(server, found)


def _holds(server: Any, condition: str, values: Any) -> bool:
    """Return the truth of a condition such as `a() = %s AND NOT b()`. `values` has those of the `%s`."""
    remaining = iter(values or ())
    for term in condition.replace("pg_catalog.", "").split(" AND "):
        if comparison := re.fullmatch(r"(.+) (=|<>) (.+)", term):
            left, operator, right = comparison.groups()
            other = next(remaining) if right == "%s" else _evaluate(server, right)
            is_true = (_evaluate(server, left) == other) == (operator == "=")
        elif term.startswith("NOT "):
            is_true = not _evaluate(server, term.removeprefix("NOT "))
        else:
            is_true = _evaluate(server, term)
        if not is_true:
            return False
    return True


# Statements -----------------------------------------------------------------------------------------


def _settings(server: Postgres, statement: str, values: Any) -> Rows:
    """Answer a query of pg_settings. It selects either some names, or all but some."""
    if "pending_restart" in statement:
        return []
    settings = server.settings
    written = [name for name, value in settings.items() if value != DEFAULTS.get(name)]
    if "!= ALL" in statement:
        names = [name for name in written if name not in values[-1]]
    else:
        names = [name for name in values[0] if name in settings]
    rows = []
    for name in names:
        row = {
            "name": name,
            "setting": settings[name],
            "current_setting(name)": settings[name],
            "vartype": "string",
            "context": "sighup",
        }
        if name in written:
            row["sourcefile"] = f"{DATA}/postgresql.conf"
        rows.append(tuple(map(row.get, _columns(statement))))
    return rows


def _change_slot(server: Postgres, statement: str, values: Any) -> Rows:
    slots = server.database.slots
    name = values[0]
    if "pg_create_physical_replication_slot" in statement:
        slots.setdefault(name, server.position.offset)
    elif "pg_replication_slot_advance" in statement:
        high, low = (int(half, 16) for half in values[1].split("/"))
        slots[name] = min(server.position.offset, high << 32 | low)
    elif name in slots:
        is_active = any(sender.slot == name for sender in server.senders.by_name.values())
        return [(is_active, not is_active and slots.pop(name) is not None)]
    return []


def _execute(server: Any, statement: str, values: Any) -> Rows:
    position = server.database.position
    if statement.startswith("SET ") or "txid_current()" in statement:
        return []
    if statement == "CHECKPOINT" and isinstance(server, Postgres):
        server.database.checkpoint = position
        return []
    if statement == "IDENTIFY_SYSTEM":
        return [(SYSTEM_ID, _timeline(server), lsn(position.offset), None)]
    if statement.startswith("TIMELINE_HISTORY"):
        return [("", history_file(position))]
    if re.search("pg_(create_physical|drop)_replication_slot|pg_replication_slot_advance", statement):
        return _change_slot(server, statement, values)
    if statement.startswith("SELECT slot_name"):
        return [tuple(slot.values()) for slot in _slots(server, statement)]
    if "FROM pg_catalog.pg_settings" in statement:
        return _settings(server, statement, values)
    if not statement.startswith("SELECT "):
        refuse_unsimulated(f"the SQL statement {statement}")
    return _select(server, statement, values)


def _select(server: Any, statement: str, values: Any) -> Rows:
    if "FROM" not in statement:
        statement, _, condition = statement.partition(" WHERE ")
        if condition and not _holds(server, condition, None):
            return []
        if values:  # only conditions have parameters
            return [(_holds(server, statement.removeprefix("SELECT "), values),)]
    return [tuple(_evaluate(server, column) for column in _columns(statement))]


class Connection:
    """A connection, which is also its own cursor."""

    server_version = 150_010
    closed = 0
    rowcount = 0

    def __init__(self, host: str = "", connect_timeout: float | None = None, **_: Any) -> None:
        self.connection = self
        self._rows: Rows = []
        local = local_server()
        self._pid = local.pid
        self._server: Postgres | Snapshot | None = local
        with program().blocked_in_c():
            if host and not is_loopback(host) and host != local.host.id:
                self._server = inspect(host, connect_timeout)
            elif not program().wait_until(lambda: not local.is_paused, connect_timeout or None):
                self._server = None
        self._check()

    def _check(self) -> None:
        server = self._server
        if isinstance(server, Postgres) and server.is_paused:  # statement_timeout is paused too
            with program().blocked_in_c():
                program().wait_until(lambda: not server.is_paused)
        if server is None or (
            isinstance(server, Postgres) and (server.phase, server.pid) != ("running", self._pid)
        ):
            self.closed = 2
            raise OperationalError("the server does not accept connections")

    def execute(self, statement: str | bytes, values: Any = None) -> None:
        """Execute a statement. Only that of the REST API's status takes time.

        In the leader race, a standby compares its position at the start of the cycle with those that the
        others report later. The delay stands for all computing in between, on both machines.
        """
        text = statement if isinstance(statement, str) else statement.decode()
        if "pg_last_xact_replay_timestamp" in text:
            program().sleep(local_server().parameters.status_time / SECOND)
        self._check()
        try:
            self._rows = _execute(self._server, text, values)
        except Exception as error:  # Patroni would swallow some of them silently
            refuse_unsimulated(f"the SQL statement {text} ({error!r})")
        self.rowcount = len(self._rows)

    def fetchall(self) -> Rows:
        """Return the rows of the last statement."""
        return self._rows

    def fetchone(self) -> tuple[Any, ...] | None:
        """Return the first row of the last statement."""
        return next(iter(self), None)

    def close(self) -> None:
        """Close the connection."""
        self.closed = 1

    def cursor(self) -> Self:
        """Return the cursor."""
        return self

    __enter__ = cursor

    def __exit__(self, *_: object) -> None:
        pass

    def __iter__(self) -> Iterator[tuple[Any, ...]]:
        return iter(self._rows)

    def __getattr__(self, name: str) -> NoReturn:
        refuse_unsimulated(f"psycopg2's {name}")


connect = Connection


def quote_ident(value: str, scope: Any) -> str:
    """Quote an identifier."""
    return '"{}"'.format(value.replace('"', '""'))


def parse_dsn(text: str) -> dict[str, str]:
    """Parse a connection string without quotes."""
    return dict(pair.split("=", 1) for pair in text.split())


def adapt(value: Any) -> NoReturn:
    """Refuse to quote a literal, which Patroni does only when it creates a cluster."""
    refuse_unsimulated("psycopg2's adapt")
