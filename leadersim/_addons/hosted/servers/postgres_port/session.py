"""A PostgreSQL session: its statements, transactions, settings and locks."""

import math
import os
import re
import socket
import time  # noqa: TID251  the clock of the node
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from functools import lru_cache
from itertools import count
from typing import Any, NamedTuple

from sqlglot import exp

from leadersim._addons.hosted.process import HostedProcess
from leadersim._addons.hosted.scheduler import program
from leadersim._addons.hosted.servers.postgres_port.changes import CompiledChange
from leadersim._addons.hosted.servers.postgres_port.errors import Fatal, SqlError, UnsupportedSql
from leadersim._addons.hosted.servers.postgres_port.locks import LockRequest, Locks
from leadersim._addons.hosted.servers.postgres_port.schema import SqlTable, find_table
from leadersim._addons.hosted.servers.postgres_port.select import VERSION, Compiler, Value
from leadersim._addons.hosted.servers.postgres_port.storage import TableStorage
from leadersim._addons.hosted.servers.postgres_port.syntax import tree, user_tables
from leadersim._addons.hosted.servers.postgres_port.times import UNIX_EPOCH_US
from leadersim._addons.hosted.servers.postgres_port.values import Row, Type

REPORTED = {
    "server_version": VERSION,
    "server_encoding": "UTF8",
    "client_encoding": "UTF8",
    "DateStyle": "ISO, MDY",
    "IntervalStyle": "postgres",
    "TimeZone": "UTC",
    "integer_datetimes": "on",
    "standard_conforming_strings": "on",
    "in_hot_standby": "off",
    "default_transaction_read_only": "off",
}
"""Settings that the server announces, and that cannot be changed here."""
_FIXED = {name.lower(): value for name, value in REPORTED.items()} | {"server_version_num": "150018"}
_TIMEOUTS = (
    "statement_timeout",
    "lock_timeout",
    "idle_session_timeout",
    "idle_in_transaction_session_timeout",
)
_TCP = {
    "tcp_keepalives_idle": (socket.TCP_KEEPIDLE, 7200),
    "tcp_keepalives_interval": (socket.TCP_KEEPINTVL, 75),
    "tcp_keepalives_count": (socket.TCP_KEEPCNT, 9),
    "tcp_user_timeout": (socket.TCP_USER_TIMEOUT, 0),
}
"""The socket option of each setting, and the default of Linux, for which the value 0 stands."""
_DEFAULTS: dict[str, Any] = {
    **dict.fromkeys((*_TIMEOUTS, *_TCP), 0),
    "deadlock_timeout": 1000,
    "default_transaction_isolation": "read committed",
    **{"application_name": "", "search_path": '"$user", public', "extra_float_digits": "1", "jit": "on"},
}
"""The settings that can be changed. Timeouts are in milliseconds."""
_UNITS_MS = {"d": 86_400_000, "h": 3_600_000, "min": 60_000, "s": 1000, "ms": 1, "us": 0.001}

_ISOLATION = "isolation level (serializable|repeatable read|read committed|read uncommitted)"
_MODES = rf"((?:,? (?:{_ISOLATION}|read only|read write|(?:not )?deferrable))*)"
_NAME = r'("[^"]+"|[\w.]+)'
_WORK = "(?: work| transaction)?"
_COMMANDS = {  # by the name of the method, which receives the groups
    "begin": f"(begin{_WORK}|start transaction){_MODES}",
    "commit": f"(?:commit|end){_WORK}",
    "rollback": f"(?:rollback|abort){_WORK}",
    "rollback_to": f"rollback{_WORK} to(?: savepoint)? {_NAME}",
    "savepoint": f"savepoint {_NAME}",
    "release": f"release(?: savepoint)? {_NAME}",
    "set_modes": f"set (session characteristics as )?transaction{_MODES}",
    "set": r"set (?:session |(local) )?(time zone(?= )|[\w.]+)(?: ?= ?| to |(?<=time zone) )(.+)",
    "reset": r"reset ([\w.]+)",
    "show": r"show (transaction isolation level|time zone|[\w.]+)",
    "deallocate": f"deallocate(?: prepare)? {_NAME}",
    "discard": "discard all",
    "nothing": r"(close all|unlisten \*)",  # there are neither cursors nor notifications
}
_ALIASES = {"transaction isolation level": "transaction_isolation", "time zone": "timezone"}
_TOKEN = re.compile(r"""'[^']*'|"[^"]*"|(?P<space>(?:\s|--.*|/\*[\s\S]*?\*/)+)|(?P<end>;)""")
IN_TRANSACTION = (
    "tables inside a transaction",
    "SQLite would hide the races of READ COMMITTED and report broken code as safe, "
    "so use autocommit mode and send one statement at a time",
)
"""The arguments of the `UnsupportedSql` that refuses a table inside a transaction."""


class CompiledStatement(NamedTuple):
    """A compiled statement. `run` returns the rows that it selects or changes, or else its command tag."""

    sql: str
    command: str
    parameters: tuple[Type, ...]
    columns: list[Value] | None
    run: Callable[[SqlSession], Any]
    uses_table: bool = False


def _normalised(token: re.Match[str]) -> str:
    if token["space"]:
        return " "
    if token["end"]:
        return "\0"
    return token[0]


def split(text: str) -> list[str]:
    """Return the statements of a query, without comments and with single spaces."""
    plain = _TOKEN.sub(_normalised, text)
    return [statement.strip() for statement in plain.split("\0") if statement.strip()]


@lru_cache(maxsize=1000)
def _compiled(
    sql: str, declared: tuple[int, ...], tables: tuple[SqlTable, ...], in_transaction: bool
) -> CompiledStatement:
    if not {*declared} <= {*Type}:
        raise UnsupportedSql(f"parameters of the types {declared}")
    for command, pattern in _COMMANDS.items():
        if match := re.fullmatch(pattern, sql, re.IGNORECASE):
            columns = [Value(Type.TEXT, lambda *_: None, _setting(match[1]))] if command == "show" else None
            return CompiledStatement(sql, command, (), columns, _method(f"_on_{command}", match.groups()))
    if not sql:
        return CompiledStatement(sql, "empty", (), None, lambda _: "")
    node = tree(sql)
    uses_table = bool(user_tables(node))
    if uses_table and in_transaction:  # say this first, because no other rewriting would help
        raise UnsupportedSql(*IN_TRANSACTION)
    compiler = Compiler(node, dict(enumerate(map(Type, declared), 1)), tables)
    if isinstance(node, exp.Create):
        change = CompiledChange(node, SqlTable(sql), compiler)
        columns = None
        run = _method("_create", (change, node.args.get("exists")))
    elif isinstance(node, exp.Insert | exp.Update | exp.Delete):
        target = node.this.this if isinstance(node.this, exp.Schema) else node.this
        change = CompiledChange(node, find_table(target or node, tables), compiler)
        columns = change.columns
        run = _method("_write", (change,))
    else:
        columns, run = compiler.select(node, sql)
    numbers = range(1, max(compiler.parameters, default=0) + 1)
    parameters = tuple(compiler.parameters.get(number) or Type.TEXT for number in numbers)
    return CompiledStatement(sql, node.key, parameters, columns, run, uses_table)


def _method(name: str, arguments: tuple[Any, ...]) -> Callable[[SqlSession], Any]:
    return lambda session: getattr(session, name)(*arguments)


def _setting(name: str) -> str:
    return _ALIASES.get(name.lower(), name.lower())


def _identifier(name: str) -> str:
    return name[1:-1] if name.startswith('"') else name.lower()


class PostgresServer:
    """The state that sessions share. Only the tables survive a crash. Every database exists."""

    def __init__(self) -> None:
        self.locks = Locks()
        self.storage = TableStorage()
        self.sessions: dict[int, SqlSession] = {}
        self.databases: dict[str, int] = {}
        self.pids = count(os.getpid() * 1000)  # different after a restart

    def pg_database(self) -> list[Row]:
        """Return the rows of the catalog pg_database."""
        return [{"oid": oid, "datname": name} for name, oid in self.databases.items()]

    def pg_locks(self) -> list[Row]:
        """Return the rows of the view pg_locks. A lock that a session has taken twice has one row."""
        rows = []
        for lock in self.locks.all:
            row: Row = dict(zip(("database", "classid", "objid", "objsubid"), lock.key, strict=True))
            row.update(locktype="advisory", mode=_mode(lock.shared), pid=lock.pid, granted=lock.granted)
            if row not in rows:
                rows.append(row)
        return rows


def _mode(shared: bool) -> str:
    return "ShareLock" if shared else "ExclusiveLock"


@dataclass(slots=True)
class TransactionLevel:
    """A transaction or a savepoint, with the locks taken in it and the settings from before it."""

    name: str | None
    settings: tuple[dict[str, Any], dict[str, Any]]
    locks: list[LockRequest] = field(default_factory=list)


class SqlSession:
    """One backend. `status` is I (idle), T (in a transaction block) or E (in a failed one)."""

    def __init__(self, server: PostgresServer, connection: socket.socket, options: dict[str, str]) -> None:
        self.server = server
        self._connection = connection
        self.user = options.pop("user", "")
        self.database = options.pop("database", "") or self.user
        self._oid = server.databases.setdefault(self.database, 16_384 + len(server.databases))
        self.pid = next(server.pids)
        self.status = "I"
        self.prepared: dict[str, CompiledStatement] = {}
        self.arguments: list[Any] = []  # of the running statement
        self.transaction_start_us: int | None = None
        self.statement_start_us = 0
        self.has_used_table = False  # in this transaction
        self.warnings: list[tuple[str, str]] = []
        self.interrupt: Exception | None = None  # from another session, or a CancelRequest
        self._deadline = math.inf  # of the running statement
        self._locks: list[LockRequest] = []  # those of the session, not of its transaction
        self._levels: list[TransactionLevel] = []
        self._settings = dict(_DEFAULTS)
        self._local: dict[str, Any] = {}  # those that last only until the transaction ends
        for name, value in (*_command_line(options.pop("options", "")), *options.items()):
            self.set(name, value, local=False)
        self._initial = self._settings
        server.sessions[self.pid] = self

    @property
    def has_lock(self) -> bool:
        """Whether it holds an advisory lock."""
        return any(lock.pid == self.pid and lock.granted for lock in self.server.locks.all)

    def close(self) -> None:
        """End the session, which releases all of its locks."""
        del self.server.sessions[self.pid]
        self._release([lock for lock in self.server.locks.all if lock.pid == self.pid])

    # Statements and transactions ----------------------------------------------------------------

    def clock_us(self) -> int:
        """Return the wall clock of the server as a timestamp."""
        return time.time_ns() // 1000 + UNIX_EPOCH_US

    def compile(self, sql: str, declared: tuple[int, ...] = ()) -> CompiledStatement:
        """Compile one statement. `declared` has the OIDs of the types of its first parameters."""
        return _compiled(sql, declared, self.server.storage.tables(self.database), bool(self._levels))

    def admit(self, statement: CompiledStatement) -> None:
        """Fail unless the statement may run in the current state of the transaction."""
        if self.status == "E" and statement.command not in ("commit", "rollback", "rollback_to", "empty"):
            raise SqlError(
                "25P02", "current transaction is aborted, commands ignored until end of transaction block"
            )
        if self.transaction_start_us is None:  # parsing begins it too, which can be a round trip earlier
            self.transaction_start_us = self.statement_start_us

    def execute(self, statement: CompiledStatement, arguments: list[Any]) -> Any:
        """Run a statement. Outside a transaction block, it begins a transaction that `finish` ends."""
        self.admit(statement)
        if self.has_used_table or (statement.uses_table and self._levels):
            raise UnsupportedSql(*IN_TRANSACTION)
        if statement.uses_table:
            self._require_default_modes()
            self.has_used_table = True
        if not self._levels:
            self._push(None)
        self.arguments = arguments
        self._deadline = self._after("statement_timeout")
        return statement.run(self)

    def finish(self) -> None:
        """Commit the implicit transaction, if there is one."""
        if self.status == "I":
            self._end(commit=True)

    def fail(self) -> None:
        """Abort after an error. The locks taken since the last savepoint are released at once."""
        if self.status == "I":
            self._end(commit=False)
        else:
            self._undo(len(self._levels) - 1)
            self.status = "E"

    def _push(self, name: str | None) -> None:
        self._levels.append(TransactionLevel(name, (self._settings, self._local)))

    def _list_locks(self, depth: int) -> list[LockRequest]:
        """Return the transaction's locks that were taken since the beginning of a level."""
        return [lock for level in self._levels[depth:] for lock in level.locks]

    def _undo(self, depth: int) -> None:
        """Go back to the beginning of a level."""
        self._release(self._list_locks(depth))
        del self._levels[depth + 1 :]
        self._levels[depth].locks.clear()
        self._change(*self._levels[depth].settings)

    def _end(self, commit: bool) -> None:
        if self._levels:
            self._release(self._list_locks(0))
            self._change(self._settings if commit else self._levels[0].settings[0], {})
        self._levels = []
        self.status = "I"
        self.transaction_start_us = None
        self.has_used_table = False

    def _on_begin(self, words: str, modes: str, _: Any) -> str:
        if self.status == "T":
            self.warnings.append(("25001", "there is already a transaction in progress"))
        self.status = "T"
        self._on_set_modes(None, modes, _)
        return "START TRANSACTION" if words.lower().startswith("start") else "BEGIN"

    def _on_set_modes(self, of_session: str | None, modes: str, isolation: str | None) -> str:
        """Remember the modes. No mode changes what a transaction without tables does."""
        if of_session and (access := re.findall("read (only|write)", modes.lower())):
            self._assign("default_transaction_read_only", access[-1] == "only", local=False)
        if isolation:
            name = "default_transaction_isolation" if of_session else "transaction_isolation"
            self._assign(name, isolation.lower(), local=not of_session)
        return "SET"

    def _on_commit(self, commit: bool = True) -> str:
        if self.status == "I":
            self.warnings.append(("25P01", "there is no transaction in progress"))
        commit &= self.status != "E"
        self._end(commit)
        return "COMMIT" if commit else "ROLLBACK"

    def _on_rollback(self) -> str:
        return self._on_commit(commit=False)

    def _require_block(self, command: str) -> None:
        if self.status == "I":
            raise SqlError("25P01", f"{command} can only be used in transaction blocks")

    def _depth(self, command: str, name: str) -> int:
        self._require_block(command)
        name = _identifier(name)
        depths = [depth for depth, level in enumerate(self._levels) if level.name == name]
        if not depths:
            raise SqlError("3B001", f'savepoint "{name}" does not exist')
        return depths[-1]

    def _on_savepoint(self, name: str) -> str:
        self._require_block("SAVEPOINT")
        self._push(_identifier(name))
        return "SAVEPOINT"

    def _on_rollback_to(self, name: str) -> str:
        self._undo(self._depth("ROLLBACK TO SAVEPOINT", name))
        self.status = "T"
        return "ROLLBACK"

    def _on_release(self, name: str) -> str:
        depth = self._depth("RELEASE SAVEPOINT", name)
        self._levels[depth - 1].locks += self._list_locks(depth)
        del self._levels[depth:]
        return "RELEASE"

    def _on_deallocate(self, name: str) -> str:
        if name.lower() == "all":
            self.prepared.clear()
            return "DEALLOCATE ALL"
        if not self.prepared.pop(_identifier(name), None):
            raise SqlError("26000", f'prepared statement "{_identifier(name)}" does not exist')
        return "DEALLOCATE"

    def _on_discard(self) -> str:
        if self.status == "T":
            raise SqlError("25001", "DISCARD ALL cannot run inside a transaction block")
        self._on_deallocate("all")
        self._on_reset("all")
        self.unlock_all()
        return "DISCARD ALL"

    def _on_nothing(self, words: str) -> str:
        return "CLOSE CURSOR ALL" if words.lower() == "close all" else "UNLISTEN"

    # Tables -------------------------------------------------------------------------------------

    def _require_default_modes(self) -> None:
        if (isolation := self.get("default_transaction_isolation").lower()) != "read committed":
            advice = "SQLite would hide its serialization failures, so use READ COMMITTED"
            raise UnsupportedSql(f"tables at the isolation level {isolation}", advice)
        if self.get("default_transaction_read_only"):
            raise UnsupportedSql("tables in a read-only session")
        if self.get("search_path") not in (_DEFAULTS["search_path"], "public"):
            raise UnsupportedSql("tables with another search_path", "use the schema public")

    def rows(self, table: SqlTable) -> list[Row]:
        """Return the committed rows of a table."""
        return self.server.storage.rows(self.database, table)

    def _create(self, change: CompiledChange, if_not_exists: bool) -> str:
        name = change.table.name
        storage = self.server.storage

        def exists() -> bool:
            return any(table.name == name for table in storage.tables(self.database))

        self._wait_for_lock(lambda: exists() or not storage.is_committing, self._after("lock_timeout"))
        if not exists():
            self._commit(change.table, change.apply(self, b"")[1])
        elif not if_not_exists:
            raise SqlError("42P07", f'relation "{name}" already exists')
        return "CREATE TABLE"

    def _write(self, change: CompiledChange) -> list[list[Any]]:
        """Change rows. As under READ COMMITTED, wait for another writer and check the condition again."""
        storage = self.server.storage
        key = (self.database, change.table)
        if storage.is_committing:
            if change.command != "insert" and not change.apply(self, storage.images[key])[0]:
                return []  # no committed row matches, so there is no row lock to wait for
            self._wait_for_lock(lambda: not storage.is_committing, self._after("lock_timeout"))
        rows, image = change.apply(self, storage.images[key])
        if rows:
            self._commit(change.table, image)
        return rows

    def _commit(self, table: SqlTable, image: bytes) -> None:
        self.server.storage.commit({(self.database, table): image})
        program().notify()

    # Settings -----------------------------------------------------------------------------------

    def get(self, name: str) -> Any:
        """Return the current value of a setting that can be changed."""
        return self._local.get(name, self._settings.get(name))

    def show(self, name: str) -> str:
        """Return a setting as text."""
        name = _setting(name)
        value = _FIXED.get(name, self.get(name))
        if name == "transaction_isolation":
            value = value or self.get("default_transaction_isolation")
        if value is None:
            raise UnsupportedSql(f"the setting {name}")
        if name in _TCP:
            return str(value or _TCP[name][1])
        if value and isinstance(value, int):
            return next(f"{value // size}{unit}" for unit, size in _UNITS_MS.items() if not value % size)
        return str(value)

    def set(self, name: str, text: str, local: bool) -> str:
        """Change a setting for the session, or until the end of the transaction. Return its new value."""
        name = _setting(name)
        if name not in _DEFAULTS:
            if not re.sub(r"\W", "", self.show(name).lower()).startswith(re.sub(r"\W", "", text.lower())):
                raise UnsupportedSql(f"the value {text} of {name}")
        elif isinstance(_DEFAULTS[name], int):
            if not (match := re.fullmatch(rf" *(\d+\.?\d*) *({'|'.join(_UNITS_MS)})? *", text)):
                raise SqlError("22023", f'invalid value for parameter "{name}": "{text}"')
            number, unit = match.groups()
            size = 1.0
            if unit:
                setting_unit = "s" if "keepalives" in name else "ms"
                size = _UNITS_MS[unit] / _UNITS_MS[setting_unit]
            self._assign(name, round(float(number) * size), local)
        else:
            self._assign(name, text, local)
        return self.show(name)

    def _assign(self, name: str, value: Any, local: bool) -> None:
        if local:
            self._change(self._settings, self._local | {name: value})
        else:
            others = {other: kept for other, kept in self._local.items() if other != name}
            self._change(self._settings | {name: value}, others)

    def _change(self, settings: dict[str, Any], local: dict[str, Any]) -> None:
        before = [*map(self.get, _TCP)]
        self._settings = settings
        self._local = local
        for (name, (option, default)), old in zip(_TCP.items(), before, strict=True):
            if self.get(name) != old:
                self._connection.setsockopt(socket.IPPROTO_TCP, option, self.get(name) or default)

    def _on_set(self, local: str | None, name: str, text: str) -> str:
        if local and self.status == "I":
            self.warnings.append(("25P01", "SET LOCAL can only be used in transaction blocks"))
        if text.lower() == "default":
            self._on_reset(name, bool(local))
        else:
            self.set(name, re.sub(r"^'(.*)'$", r"\1", text).replace("''", "'"), bool(local))
        return "SET"

    def _on_reset(self, name: str, local: bool = False) -> str:
        name = name.lower()
        if name == "all":
            self._change(self._initial, {})
        elif name in _DEFAULTS:
            self._assign(name, self._initial[name], local)
        else:
            self.show(name)
        return "RESET"

    def _on_show(self, name: str) -> list[list[str]]:
        return [[self.show(name)]]

    # Waiting and locks --------------------------------------------------------------------------

    def _after(self, timeout: str) -> float:
        return float(time.monotonic() + (self.get(timeout) / 1000 or math.inf))

    def _wait(self, ready: Callable[[], bool], until: float) -> bool:
        """Wait for `ready`, and return False at `until`. A backend does not read its socket meanwhile."""
        end = min(until, self._deadline)
        seconds = None if end == math.inf else max(0, end - time.monotonic())
        woken = program().wait_until(lambda: ready() or self.interrupt is not None, seconds)
        if self.interrupt is not None:
            interrupt = self.interrupt
            self.interrupt = None
            raise interrupt
        if not woken and self._deadline <= until:
            raise SqlError("57014", "canceling statement due to statement timeout")
        return woken

    def sleep(self, seconds: float) -> str:
        """Implement pg_sleep."""
        self._wait(lambda: False, time.monotonic() + seconds)
        return ""

    def cancel(self) -> None:
        """Have the running statement fail, unless the session is already being interrupted."""
        if self.interrupt is None:
            self.interrupt = SqlError("57014", "canceling statement due to user request")

    def signal(self, pid: int, terminate: bool) -> bool:
        """Cancel the statement of a session, or end that session. Return whether it exists."""
        if (other := self.server.sessions.get(pid)) is None:
            self.warnings.append(("01000", f"PID {pid} is not a PostgreSQL backend process"))
            return False
        if terminate:
            other.interrupt = Fatal("57P01", "terminating connection due to administrator command")
        else:
            other.cancel()
        program().notify()
        return self._wait(lambda: True, 0) if other is self else True

    def _key(self, numbers: tuple[int, ...]) -> tuple[int, int, int, int]:
        high, low = numbers if len(numbers) == 2 else (numbers[0] >> 32, numbers[0])
        return self._oid, high % (1 << 32), low % (1 << 32), len(numbers)

    def lock(self, numbers: tuple[int, ...], shared: bool, of_transaction: bool, wait: bool) -> bool:
        """Take an advisory lock, and return whether it was granted."""
        HostedProcess.uses_advisory_locks = True
        lock = LockRequest(self._key(numbers), shared, self.pid)
        self.server.locks.request(lock, wait)
        if wait and not lock.granted:
            try:
                self._await(lock)
            except SqlError:
                self._release([lock])
                raise
        if lock.granted:
            (self._levels[-1].locks if of_transaction else self._locks).append(lock)
        return lock.granted

    def _await(self, lock: LockRequest) -> None:
        timeout = self._after("lock_timeout")
        check = self._after("deadlock_timeout")
        if check < timeout and not self._wait(lambda: lock.granted, check):
            if self.server.locks.is_deadlocked(self.pid, through_queues=False):
                raise SqlError("40P01", "deadlock detected")
            if self.server.locks.is_deadlocked(self.pid, through_queues=True):
                raise UnsupportedSql("the reordering of wait queues to resolve a deadlock")
        self._wait_for_lock(lambda: lock.granted, timeout)

    def _wait_for_lock(self, granted: Callable[[], bool], until: float) -> None:
        if not self._wait(granted, until):
            raise SqlError("55P03", "canceling statement due to lock timeout")

    def unlock(self, numbers: tuple[int, ...], shared: bool) -> bool:
        """Release one acquisition of a lock of the session, and return whether there was one."""
        for lock in self._locks:
            if (lock.key, lock.shared) == (self._key(numbers), shared):
                self._locks.remove(lock)
                self._release([lock])
                return True
        self.warnings.append(("01000", f"you don't own a lock of type {_mode(shared)}"))
        return False

    def unlock_all(self) -> str:
        """Release the locks of the session, but not those of its transaction."""
        self._release(self._locks)
        self._locks = []
        return ""

    def _release(self, locks: list[LockRequest]) -> None:
        if locks:
            self.server.locks.release(locks)
            program().notify()


def _command_line(options: str) -> Iterator[tuple[str, str]]:
    """Yield the settings in the connection parameter `options`, such as `-c lock_timeout=5s`."""
    for option in re.findall(r"(?:-c\s*|--)?((?:\\.|\S)+)", options):
        name, _, value = re.sub(r"\\(.)", r"\1", option).partition("=")
        yield name.replace("-", "_"), value
