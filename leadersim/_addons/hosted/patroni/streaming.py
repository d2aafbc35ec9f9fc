"""PostgreSQL's streaming replication: the walsenders of a server, and its walreceiver.

The rules are those of PostgreSQL 15 (src/backend/replication, and `WaitForWALToBecomeAvailable` in
xlogrecovery.c). WAL is flushed as soon as it arrives, bandwidth is unlimited, and no WAL is ever recycled.
"""

import re
from collections import deque
from collections.abc import Callable, Mapping
from dataclasses import dataclass

from leadersim._addons.hosted.patroni.database import Settings, StoredDatabase
from protocols.api import SECOND, Host, NodeId, Timer, message
from protocols.common.replication import Branch, Position
from protocols.common.tcp import Connection, Connections

NewTimer = Callable[[str, Callable[[], None]], Timer]
"""Returns a timer that waits while the server is paused."""

STATUS_INTERVAL_NS = 10 * SECOND  # wal_receiver_status_interval

SERVICE = "postgresql"
"""The port of PostgreSQL, which shares its machine with Patroni's REST API."""


@message
class StartReplication:
    """A standby asks for the WAL after `position`, through a replication slot unless that is ""."""

    slot: str
    position: Position

    label = "START_REPLICATION"


@message
class Wal:
    """The WAL up to `position`. Without new WAL, it is a keepalive.

    A real standby reports every flush. To save messages, this one does so only if the sender `waits` for it,
    and otherwise once in a second. A real sender asks for a reply after half of its `wal_sender_timeout`.
    This one tells the standby that timeout, which may differ from the standby's own.
    """

    position: Position
    sender_timeout_ns: int
    waits: bool = False

    label = "stream WAL"


@message
class StandbyStatus:
    """The offsets that a standby has flushed and replayed."""

    flushed: int
    replayed: int
    wants_reply: bool

    label = "standby status"


class Delay:
    """Passes positions on after a fixed time, in order."""

    def __init__(
        self, host: Host, new_timer: NewTimer, name: str, delay_ns: int, deliver: Callable[[Position], None]
    ) -> None:
        self._now = host.now
        self._delay_ns = delay_ns
        self._deliver = deliver
        self._timer = new_timer(name, self._on_due)
        self.pending: deque[tuple[int, Position]] = deque()

    def add(self, position: Position) -> None:
        """Deliver `position` after the delay."""
        if not self._delay_ns:
            self._deliver(position)
            return
        if not self.pending:
            self._timer.set(self._delay_ns)
        self.pending.append((self._now() + self._delay_ns, position))

    def _on_due(self) -> None:
        while self.pending and self.pending[0][0] <= self._now():
            self._deliver(self.pending.popleft()[1])
        if self.pending:
            self._timer.set(self.pending[0][0] - self._now())


@dataclass(slots=True)
class WalSender:
    """A walsender, with what its standby has reported."""

    connection: Connection
    slot: str
    flushed: int
    replayed: int


class WalSenders:
    """The walsenders of a server. A standby has them too, and keeps them when it is promoted."""

    def __init__(
        self,
        host: Host,
        connections: Connections,
        database: StoredDatabase,
        settings: Settings,
        new_timer: NewTimer,
        lag_ns: int,
    ) -> None:
        self._host = host
        self._connections = connections
        self._database = database
        self._settings = settings
        self.is_stopping = False  # a shutdown waits until the standbys have flushed everything
        self.by_name: dict[NodeId, WalSender] = {}
        self._sent = self._database.position
        self._lag = Delay(host, new_timer, "walsender", lag_ns, self._send)

    @property
    def _timeout_ns(self) -> int:
        return self._settings.duration("wal_sender_timeout")

    def send(self, position: Position, is_standby: bool) -> None:
        """Send the WAL up to `position`. The replication lag applies only to what a primary has written."""
        if is_standby and not self._lag.pending:
            self._send(position)
        else:
            self._lag.add(position)

    def reset(self) -> None:
        """Forget all standbys and the WAL that has not left yet."""
        self.is_stopping = False
        self.by_name.clear()
        self._lag.pending.clear()
        self._sent = self._database.position

    def _send(self, position: Position) -> None:
        self._sent = position
        waits = self.is_stopping or bool(self._settings["synchronous_standby_names"])
        wal = Wal(position, self._timeout_ns, waits)
        for sender in self.by_name.values():
            sender.connection.send(wal)

    def send_keepalives(self) -> None:
        """Tell the standbys the present `wal_sender_timeout`."""
        self._send(self._sent)

    def on_start(self, connection: Connection, request: StartReplication) -> None:
        """Accept a standby, unless its slot is missing or it has WAL that this server lacks."""
        has_slot = not request.slot or request.slot in self._database.slots
        if not has_slot or not self._database.position.includes(request.position):
            self._connections.close(connection)
            return
        if (old := self.by_name.get(connection.peer)) is not None:
            self._connections.close(old.connection)
        offset = request.position.offset
        self.by_name[connection.peer] = WalSender(connection, request.slot, offset, offset)
        connection.send(Wal(self._sent, self._timeout_ns))

    def on_status(self, connection: Connection, status: StandbyStatus) -> None:
        """Note how far a standby has got."""
        sender = self.by_name.get(connection.peer)
        if sender is not None and sender.connection is connection:
            sender.flushed = status.flushed
            sender.replayed = status.replayed
            if sender.slot:
                self._database.slots[sender.slot] = status.flushed
            if status.wants_reply:
                connection.send(Wal(self._sent, self._timeout_ns))

    def tick(self) -> None:
        """End the walsenders whose connection has ended, or has been silent for `wal_sender_timeout`."""
        timeout_ns = self._timeout_ns
        for name, sender in list(self.by_name.items()):
            if 0 < timeout_ns <= self._host.now() - sender.connection.heard_at:
                self._connections.close(sender.connection)
            if not sender.connection.is_open:
                del self.by_name[name]

    def find_synchronous(self) -> tuple[int, dict[NodeId, str]]:
        """Return for how many standbys a commit waits, and `sync_state` of those that are not async."""
        text = self._settings["synchronous_standby_names"].replace('"', "")
        if found := re.fullmatch(r"(?i)(ANY|FIRST)? *(\d+) *\((.*)\)", text):  # such as "ANY 2 (n2, n3)"
            is_quorum = (found[1] or "").upper() == "ANY"
            count = int(found[2])
            names = found[3]
        else:  # "n2, n3" means "FIRST 1 (n2, n3)"
            is_quorum = False
            count = 1 if text else 0
            names = text
        listed = []
        for name in names.split(","):
            listed += [node for node in self.by_name if name.strip() in ("*", node)]
        if is_quorum:
            return count, dict.fromkeys(listed, "quorum")
        return count, dict.fromkeys(listed[:count], "sync") | dict.fromkeys(listed[count:], "potential")

    def confirmed_offset(self) -> int:
        """Return the offset up to which commits may be confirmed to their clients."""
        level = self._settings["synchronous_commit"].lower()
        if not self._settings["synchronous_standby_names"] or level in ("off", "false", "local"):
            return self._database.position.offset
        count, states = self.find_synchronous()
        offsets = []
        for name, state in states.items():
            if state != "potential":
                sender = self.by_name[name]
                offsets.append(sender.replayed if level == "remote_apply" else sender.flushed)
        if len(offsets) < count:
            return 0
        return sorted(offsets)[-count]  # the highest that `count` standbys have reached


class WalReceiver:
    """The walreceiver of a standby, and the replay of what it receives."""

    def __init__(
        self,
        host: Host,
        connections: Connections,
        database: StoredDatabase,
        settings: Settings,
        new_timer: NewTimer,
        lag_ns: int,
        terms: Mapping[Branch, int],
        flush: Callable[[Position], None],
    ) -> None:
        self._host = host
        self._connections = connections
        self._database = database
        self._settings = settings
        self._terms = terms
        self._flush = flush
        self.connection: Connection | None = None
        self._is_accepted = self._is_awaited = False
        self._reported = (0, 0)
        self._attempted_at_ns: int | None = None
        self._reported_at_ns = self._replayed = 0
        self._sender_timeout_ns = 0
        self._retry = new_timer("walreceiver", self.connect)
        self._replay = Delay(host, new_timer, "replay", lag_ns, self._on_replayed)

    @property
    def is_streaming(self) -> bool:
        """Whether its source has accepted it, and the connection is not known to have ended."""
        return self._is_accepted and self.connection is not None and self.connection.is_open

    @property
    def replayed(self) -> int:
        """The offset up to which the WAL has been replayed."""
        return self._replayed if self._replay.pending else self._database.position.offset

    @property
    def backlog_ns(self) -> int:
        """The time until all WAL that has arrived is replayed."""
        pending = self._replay.pending
        return max(0, pending[-1][0] - self._host.now()) if pending else 0

    def disconnect(self) -> None:
        """End the walreceiver. The replay goes on."""
        if self.connection is not None:
            self._connections.close(self.connection)
        self.connection = None
        self._is_accepted = False
        self._retry.cancel()

    def connect(self) -> None:
        """Start a walreceiver for `primary_conninfo`, as soon as there is no more WAL to replay."""
        self.disconnect()
        source = re.search(r"\bhost=(\S+)", self._settings["primary_conninfo"])
        if self.backlog_ns:
            self._retry.set(self.backlog_ns)
        elif source:
            self._attempted_at_ns = self._host.now()
            self.connection = self._connections.open(source[1], SERVICE)
            self.connection.send(
                StartReplication(self._settings["primary_slot_name"], self._database.position)
            )

    def on_closed(self) -> None:
        """Try again, at most once in `wal_retrieve_retry_interval`."""
        self.disconnect()
        due_ns = (self._attempted_at_ns or 0) + self._settings.duration("wal_retrieve_retry_interval")
        self._retry.set(max(0, due_ns - self._host.now()))

    def on_wal(self, wal: Wal) -> None:
        """Flush new WAL, and report that."""
        was_accepted = self._is_accepted
        self._is_accepted = True
        self._sender_timeout_ns = wal.sender_timeout_ns
        new = wal.position
        old = self._database.position
        if self.connection is not None and (not was_accepted or new.history[-1] != old.history[-1]):
            self._host.note("leader_known", self.connection.peer, self._terms[new.history[-1]])
        if new.offset > old.offset and (new.history == old.history or new.includes(old)):
            self._replayed = self.replayed
            self._is_awaited = wal.waits
            self._flush(new)
            self._replay.add(new)
            if self._replay.pending and wal.waits:
                self._report()

    def _on_replayed(self, position: Position) -> None:
        self._replayed = position.offset
        if self._is_awaited:
            self._report()

    def _report(self, wants_reply: bool = False) -> None:
        if self.connection is not None:
            self._reported_at_ns = self._host.now()
            self._reported = self._database.position.offset, self.replayed
            self.connection.send(StandbyStatus(*self._reported, wants_reply))

    def tick(self) -> None:
        """Report to an idle source, and give up one that has been silent for `wal_receiver_timeout`."""
        if self.connection is None:
            return
        now_ns = self._host.now()
        limits = self._settings.duration("wal_receiver_timeout"), self._sender_timeout_ns
        # Either side asks for a reply after half of its timeout. Here the standby does so for both.
        interval_ns = min(STATUS_INTERVAL_NS, *(limit // 2 or STATUS_INTERVAL_NS for limit in limits))
        if 0 < limits[0] <= now_ns - self.connection.heard_at:
            self.on_closed()
        elif self._is_accepted and now_ns - self._reported_at_ns >= interval_ns:
            self._report(wants_reply=True)
        elif self._is_accepted and self._reported != (self._database.position.offset, self.replayed):
            self._report()
