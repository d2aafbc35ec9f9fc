"""A model of a PostgreSQL 15 server: its postmaster, its WAL and timelines, and its clients' commits.

It knows nothing of Patroni. Like the real server, it is controlled through signals and the files in its data
directory. Every write to WAL or to a file is durable at once.
"""

import re
from collections.abc import Callable
from dataclasses import replace
from itertools import pairwise
from typing import Literal, Protocol

from leadersim._addons.hosted.patroni.database import DEFAULTS, Settings, StoredDatabase
from leadersim._addons.hosted.patroni.parameters import PatroniParameters
from leadersim._addons.hosted.patroni.streaming import (
    SERVICE,
    StandbyStatus,
    StartReplication,
    Wal,
    WalReceiver,
    WalSenders,
)
from protocols.api import MS, SECOND, Handler, Host, NodeId, Request, Timer, message
from protocols.common.replication import Branch, Commits, Position
from protocols.common.tcp import Connection, Connections

START_NS = 100 * MS
"""The time until a server that was shut down cleanly accepts connections."""
TICK_NS = SECOND
"""The resolution of the timeouts of replication."""
RECORD_SIZE = 120
"""The bytes of a checkpoint record, and of the record that ends a recovery."""


class Directory(Protocol):
    """The files of a data directory, by their relative paths."""

    def read(self, name: str) -> str | None:
        """Return the text of a file, or None if it does not exist."""

    def write(self, name: str, text: str | None) -> None:
        """Replace a file, or with None remove it."""


@message
class Inspect:
    """The queries of a session from another machine. One round trip stands for all of them."""

    label = "query status"


@message
class Snapshot:
    """The reply to `Inspect`: the state of the server that a remote session can query."""

    database: StoredDatabase
    is_standby: bool

    @property
    def label(self) -> str:
        """The name of this message in diagrams."""
        return "status: standby" if self.is_standby else "status: primary"


class Postgres:
    """The server of one machine. It leads while it is a primary that accepts writes."""

    def __init__(
        self,
        host: Host,
        parameters: PatroniParameters,
        database: StoredDatabase,
        files: Directory,
        terms: dict[Branch, int],
        changed: Callable[[], None],
    ) -> None:
        """Create a server that is down.

        `terms` numbers the timelines of the whole cluster, because two servers can choose the same timeline
        ID. `changed` is called when something has happened that a local program may be waiting for.
        """
        self.host = host
        self.parameters = parameters
        self.database = database
        self.files = files
        self.terms = terms
        self._changed = changed
        self.on_position: Callable[[Position], None] = lambda position: None
        self.phase: Literal["down", "starting", "running", "stopping"] = "down"
        self.is_standby = self._is_promoting = False
        self.pid = self.started_at_ns = self._term = 0
        self.settings = Settings(DEFAULTS)
        self.reloads = 0
        self._options: dict[str, str] = {}
        self._backlog: list[Callable[[], None]] | None = None  # what is due while it is paused
        self._next_step: Callable[[], None] = lambda: None
        self._step = self.timer("postmaster", self._on_step)
        self._tick = self.timer("replication timeouts", self._on_tick)
        self._commits = Commits(host)
        self.connections = Connections(
            host,
            lambda connection, payload: self._run(self._on_payload, connection, payload),
            lambda connection: self._run(self._on_closed, connection),
            lambda service: service == SERVICE and self.phase != "down",
        )
        shared = host, self.connections, database, self.settings, self.timer
        self.senders = WalSenders(*shared, parameters.replication_lag)
        self.receiver = WalReceiver(*shared, parameters.replay_lag, terms, self.extend)
        self.handlers: dict[type, Handler] = {
            Request: lambda source, request: self._run(self._on_request, request),
        }

    @property
    def position(self) -> Position:
        """The end of its WAL."""
        return self.database.position

    @property
    def is_paused(self) -> bool:
        """Whether all of its processes have received SIGSTOP."""
        return self._backlog is not None

    def timer(self, name: str, callback: Callable[[], None]) -> Timer:
        """Return a timer that waits while the server is paused."""
        return self.host.timer(name, lambda: self._run(callback))

    def _run(self, action: Callable[..., None], *arguments: object) -> None:
        if self._backlog is None:
            action(*arguments)
        else:
            self._backlog.append(lambda: action(*arguments))

    def _after(self, delay_ns: int, step: Callable[[], None]) -> None:
        self._next_step = step
        self._step.set(delay_ns)

    def _on_step(self) -> None:
        self._next_step()
        self._changed()

    # Starting -----------------------------------------------------------------------------------

    def start(self, options: dict[str, str]) -> None:
        """Start the postmaster with these settings on its command line."""
        self.phase = "starting"
        self._options = options
        self.started_at_ns = self.host.wall()
        self.pid = self.host.random.randrange(100_000, 1 << 22)
        self.is_standby = self.files.read("standby.signal") is not None
        self._is_promoting = False
        self.files.write("postmaster.pid", f"{self.pid}\n\n{self.started_at_ns // SECOND}\n5432\n")
        self.files.write("postmaster.opts", "postgres")
        self.senders.reset()
        self._after(START_NS + self.recovery_ns, self._on_started)

    @property
    def recovery_ns(self) -> int:
        """The duration of the crash recovery that the next start needs."""
        return 0 if self.database.state.startswith("shut down") else self.parameters.recovery_time

    def _on_started(self) -> None:
        self.phase = "running"
        self.database.state = "in archive recovery"
        self.settings.load(self.read_settings())
        self._tick.set(TICK_NS)
        if self.is_standby:
            self.receiver.connect()
        else:
            self._accept_writes()

    def read_settings(self) -> dict[str, str]:
        """Return the settings that postgresql.conf and the command line give now."""
        lines = re.findall(r"(?m)^([\w.]+) = '(.*)'$", self.files.read("postgresql.conf") or "")
        return DEFAULTS | {name: value.replace("''", "'") for name, value in lines} | self._options

    def reload(self) -> None:
        """Handle SIGHUP."""
        self._run(self._reload)

    def _reload(self) -> None:
        if self.phase != "running":
            return
        self.reloads += 1
        old = dict(self.settings)
        self.settings.load(self.read_settings())
        moved = any(old[name] != self.settings[name] for name in ("primary_conninfo", "primary_slot_name"))
        if self.is_standby and not self._is_promoting and (moved or self.receiver.connection is None):
            self.receiver.connect()
        if old["wal_sender_timeout"] != self.settings["wal_sender_timeout"]:
            self.senders.send_keepalives()
        self._confirm()

    def promote(self) -> bool:
        """Begin a promotion, which first replays all WAL. Return False unless the server is a standby."""
        if self.phase != "running" or not self.is_standby:
            return False
        if not self._is_promoting:
            self._is_promoting = True
            self.receiver.disconnect()
            self._after(self.receiver.backlog_ns + self.parameters.promotion_time, self._on_promoted)
        return True

    def _on_promoted(self) -> None:
        self.is_standby = False
        self.files.write("standby.signal", None)
        self.extend(self.position.branch(self.host).advance(RECORD_SIZE))
        self._accept_writes()

    def _accept_writes(self) -> None:
        self.database.state = "in production"
        self.database.wal_log_hints = self.settings["wal_log_hints"].lower() in ("on", "true")
        self._term = self.terms.setdefault(self.position.history[-1], len(self.terms) + 1)
        self.host.lead(self._term)

    # Stopping -----------------------------------------------------------------------------------

    def stop(self, mode: Literal["fast", "immediate"]) -> None:
        """Handle SIGINT or SIGQUIT. Both disconnect the clients at once."""
        self._run(self._stop, mode)

    def _stop(self, mode: str) -> None:
        if self.phase == "down" or (self.phase == "stopping" and mode == "fast"):
            return
        was_running = self.phase == "running"
        self.phase = "stopping"
        self.senders.is_stopping = True
        self._refuse_writes("PostgreSQL was stopped")
        self.receiver.disconnect()
        if mode == "fast" and was_running:
            self._after(self.parameters.shutdown_time, self._on_checkpointed)
        else:
            self._after(10 * MS, self._exit)
        self._changed()

    def _on_checkpointed(self) -> None:
        self.shut_down_cleanly(self.is_standby)
        self._next_step = self._exit_if_replicated
        self._exit_if_replicated()

    def shut_down_cleanly(self, as_standby: bool) -> None:
        """Write the checkpoint of a shutdown. A standby writes no WAL."""
        database = self.database
        database.checkpoint = self.position
        database.state = "shut down in recovery" if as_standby else "shut down"
        if not as_standby:
            self.extend(self.position.advance(RECORD_SIZE))

    def _exit_if_replicated(self) -> None:
        """Exit once every standby has confirmed all WAL, or its walsender has timed out."""
        if all(sender.flushed >= self.position.offset for sender in self.senders.by_name.values()):
            self._exit()
        else:
            self._step.set(50 * MS)

    def _exit(self) -> None:
        self.files.write("postmaster.pid", None)
        self._end()

    def kill(self) -> None:
        """Handle SIGKILL for all of its processes."""
        self._backlog = None
        self._refuse_writes("PostgreSQL was killed")
        self._end()
        self._changed()

    def _end(self) -> None:
        self.phase = "down"
        self._step.cancel()
        self._tick.cancel()
        self.receiver.disconnect()
        self.senders.reset()
        for connection in self.connections:
            if connection.owner is None:  # the others are sessions of local programs
                self.connections.close(connection)

    def _refuse_writes(self, reason: str) -> None:
        self._term = 0
        self.host.follow(reason)
        self._commits.abandon()

    def pause(self) -> None:
        """Handle SIGSTOP for all of its processes. The kernel still accepts connections and data."""
        if self.phase != "down" and self._backlog is None:
            self._backlog = []
            self.host.follow("PostgreSQL was paused")

    def resume(self) -> None:
        """Handle SIGCONT."""
        backlog = self._backlog
        self._backlog = None
        if backlog is not None:
            if self._term:
                self.host.lead(self._term)
            for action in backlog:
                action()
            self._changed()

    # WAL ----------------------------------------------------------------------------------------

    def extend(self, position: Position) -> None:
        """Flush the WAL up to `position`, and pass it on to the standbys."""
        if position.history != self.position.history:
            self.files.write(f"pg_wal/{len(position.history):08X}.history", history_file(position))
        self.database.position = position
        self.on_position(position)
        self.senders.send(position, self.is_standby)

    def _on_request(self, request: Request) -> None:
        if not self._term:
            self._commits.refuse(request)
            return
        self.extend(self.position.advance(self.parameters.commit_size))
        self._commits.write(request, self.position, self._term)
        self._confirm()

    def _confirm(self) -> None:
        if self._commits:
            self._commits.confirm(self.senders.confirmed_offset())

    def _on_tick(self) -> None:
        if self.phase != "down":
            self._tick.set(TICK_NS)
            self.senders.tick()
            self.receiver.tick()
            self._confirm()

    # Connections --------------------------------------------------------------------------------

    def inspect(self, node: NodeId) -> Connection:
        """Connect a local program to another server. Its `Snapshot` is appended to the list `owner`."""
        connection = self.connections.open(node, SERVICE)
        connection.owner = []
        connection.send(Inspect())
        return connection

    def _on_payload(self, connection: Connection, payload: object) -> None:
        match payload:
            case Wal() if connection is self.receiver.connection:
                self.receiver.on_wal(payload)
            case StandbyStatus():
                self.senders.on_status(connection, payload)
                self._confirm()
            case StartReplication() if self.phase == "running":
                self.senders.on_start(connection, payload)
            case Inspect() if self.phase == "running":
                connection.send(Snapshot(replace(self.database, slots={}), self.is_standby))
            case StartReplication() | Inspect():
                self.connections.close(connection)
            case Snapshot():
                connection.owner.append(payload)
                self._changed()

    def _on_closed(self, connection: Connection) -> None:
        if connection is self.receiver.connection:
            self.receiver.on_closed()
        elif connection.owner is not None:
            self._changed()
        else:
            self.senders.tick()
            self._confirm()


def lsn(offset: int) -> str:
    """Return an offset as PostgreSQL writes it.

    >>> lsn(0x1_0300_0060)
    '1/3000060'
    """
    return f"{offset >> 32:X}/{offset & 0xFFFFFFFF:X}"


def history_file(position: Position) -> str:
    """Return the text of the history file of the newest timeline."""
    return "".join(
        f"{parent.number}\t{lsn(child.start)}\tno recovery target specified\n"
        for parent, child in pairwise(position.history)
    )
