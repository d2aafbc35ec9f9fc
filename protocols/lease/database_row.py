"""A row of a table as a lease: UPDATE ... WHERE expires_at < now. The term of the row is the fencing token.

Source for the database: PostgreSQL documentation, "Transaction Isolation" (Read Committed), "Date/Time
Functions: Current Date/Time" and "High Availability: Log-Shipping Standby Servers".
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Any

from protocols.api import (
    MS,
    SECOND,
    Assumptions,
    Group,
    Handler,
    Host,
    NodeId,
    Preset,
    ProtocolSpec,
    Setting,
    message,
    parameter,
    record,
)
from protocols.lease.base import (
    VALIDITY,
    Contender,
    Image,
    RequestId,
    assume_bounds,
    contender_role,
    one_of,
    rate_is_a_share,
    renewed_in_time,
    server_role,
    shortened,
)
from protocols.script import Script, Sleep

TIMES = ("statement", "transaction", "client")
METHODS = ("update", "select-then-update")


@dataclass(frozen=True, slots=True)
class DatabaseRowParameters:
    """The settings of the clients and of the database."""

    nodes: int = parameter(3, "count", "Number of contenders.", 1)
    ttl: int = parameter(30 * SECOND, "duration", "Length of the lease.", 1, kind="lease")
    renew_interval: int = parameter(10 * SECOND, "duration", "Time between two renewals.", 1, kind="renewal")
    poll_interval: int = parameter(
        SECOND, "duration", "Time between two tries to get the row.", 1, kind="poll"
    )
    request_timeout: int = parameter(SECOND, "duration", "A statement unanswered for so long failed.", 1)
    rate_bound: float = parameter(0.001, "ratio", "Largest error of a clock's rate. Shortens the lease.", 0)
    pause_bound: int = parameter(
        0, "duration", "Longest pause to tolerate. It is taken off the lease.", 0, kind="pause_bound"
    )
    clock_error: int = parameter(
        10 * MS,
        "duration",
        "Largest error of the database's wall clock. Twice as much is taken off the lease.",
        0,
    )
    time: str = parameter(
        "statement",
        "text",
        "Whose time: of the database when it runs the statement (clock_timestamp()), when its transaction "
        "began (transaction: now()), or of the client.",
        choices=TIMES,
        kind="validity",
        mitigation=("statement", "nothing"),
    )
    validity_from: str = parameter(
        "send",
        "text",
        "The holder counts its lease from the send, or the reply.",
        choices=VALIDITY,
        kind="validity",
        mitigation=("send", "nothing"),
    )
    method: str = parameter(
        "update", "text", "How the row is taken: update, or select-then-update.", choices=METHODS
    )
    replicas: int = parameter(0, "count", "A standby database that takes over when the primary is silent.", 0)
    synchronous: bool = parameter(
        True,
        "flag",
        "A commit waits for the standby that is connected.",
        kind="safeguard",
        mitigation=(True, "each write waits for the standby"),
    )
    replication_delay: int = parameter(0, "duration", "Time until a commit is sent to the standby.", 0)
    promote_after: int = parameter(5 * SECOND, "duration", "A standby takes over after so long a silence.", 1)
    hold_for: int = parameter(
        0, "duration", "The holder gives the row up after so long; 0: it keeps it.", 0, kind="hold_time"
    )
    unsafe: bool = parameter(False, "flag", "Accept settings that break the rules, to see what happens.")

    @property
    def validity(self) -> int:
        """Return how long a holder counts on the row, in ns on its own clock.

        Where clients write their own wall clock into the row, there is no margin.
        """
        if self.time == "client":
            return self.ttl
        return shortened(self.ttl, self.rate_bound) - self.pause_bound - 2 * self.clock_error


def check(parameters: DatabaseRowParameters) -> Iterator[str]:
    """Yield one sentence for each rule that the settings break."""
    yield from one_of("time", parameters.time, TIMES)
    yield from one_of("method", parameters.method, METHODS)
    yield from one_of("validity_from", parameters.validity_from, VALIDITY)
    yield from rate_is_a_share(parameters.rate_bound)
    if parameters.replicas > 1:
        yield f"replicas: there is one standby at most, not {parameters.replicas}"
    if parameters.unsafe:
        return
    yield from renewed_in_time(parameters.renew_interval, parameters.validity)
    if parameters.time == "client":
        yield "time: clients compare clocks that differ; let the database read its own"
    if parameters.validity_from == "reply":
        yield "validity_from: the lease begins in the database before the reply arrives; count from the send"
    if parameters.method == "select-then-update":
        yield (
            "method: two clients may both see a free row, and under READ COMMITTED both update it; "
            "let one UPDATE test and set"
        )
    if parameters.replicas and not parameters.synchronous:
        yield "synchronous: a standby that lacks the last commit takes over without the lease in it"


def assume(parameters: DatabaseRowParameters) -> Assumptions:
    """Return the bounds within which no two clients own the row at once."""
    if parameters.time == "client":
        return Assumptions(clock_rate_ppm=0, pause_ns=0, clock_error_ns=0)
    return replace(assume_bounds(parameters), clock_error_ns=parameters.clock_error)


# The row, and statements on it ----------------------------------------------------------------------
# `now` in a statement is the client's wall clock where its time is used, else None.


@record
class Row:
    """The row as it is committed; `expires_at` is a wall clock. `serial` counts commits."""

    owner: NodeId | None
    term: int
    expires_at: int
    serial: int

    def is_free(self, now: int) -> bool:
        """Return whether the row has no holder."""
        return self.owner is None or self.expires_at < now

    def updated(self, owner: NodeId | None, term: int, expires_at: int) -> Row:
        """Return the row after the next commit."""
        return Row(owner, term, expires_at, self.serial + 1)


EMPTY = Row(None, 0, 0, 0)


@message
class Claim:
    """UPDATE SET owner = :owner, term = term + 1, expires_at = now + :ttl WHERE expires_at < now.

    The row of the client itself matches too.
    """

    request: RequestId
    owner: NodeId
    ttl: int
    now: int | None

    def run(self, row: Row, now: int) -> Row | None:
        """Return the row taken, if it is free or the own one."""
        if row.owner == self.owner or row.is_free(now):
            return row.updated(self.owner, row.term + 1, now + self.ttl)
        return None


@message
class Extend:
    """UPDATE SET expires_at = now + :ttl WHERE owner = :owner AND term = :term AND expires_at > now."""

    request: RequestId
    owner: NodeId
    term: int
    ttl: int
    now: int | None

    def run(self, row: Row, now: int) -> Row | None:
        """Return the row with a later end, if it is still held under that term."""
        if (row.owner, row.term) == (self.owner, self.term) and row.expires_at > now:
            return row.updated(self.owner, self.term, now + self.ttl)
        return None


@message
class Select:
    """SELECT the row, and whether it is expired."""

    request: RequestId
    now: int | None

    def run(self, row: Row, now: int) -> Row | None:
        """Change nothing."""
        return None


@message
class Overwrite:
    """UPDATE SET owner = :owner, term = :term, expires_at = now + :ttl: whatever is in the row."""

    request: RequestId
    owner: NodeId
    term: int
    ttl: int
    now: int | None

    def run(self, row: Row, now: int) -> Row:
        """Return the row as the client wants it."""
        return row.updated(self.owner, self.term, now + self.ttl)


@message
class Surrender:
    """UPDATE SET owner = NULL WHERE owner = :owner AND term = :term."""

    request: RequestId
    owner: NodeId
    term: int

    def run(self, row: Row, now: int) -> Row | None:
        """Return the row without an owner, if it is held under that term."""
        if (row.owner, row.term) == (self.owner, self.term):
            return row.updated(None, row.term, row.expires_at)
        return None


Statement = Claim | Extend | Select | Overwrite | Surrender


@message
class RowReply:
    """The result: whether a row was changed (or, of a Select, is free), and the row after it.

    `row` is None where the server is no primary, and nothing was done.
    """

    request: RequestId
    changed: bool
    row: Row | None


# Messages between the servers ------------------------------------------------------------------------


@record
class Promoted:
    """This server is the primary from this timeline on; or, if not `primary`, follows it.

    `synced`: the primary waits for it with every commit, so that it may take over.
    """

    timeline: int
    primary: bool
    synced: bool


@message
class Committed:
    """A server tells itself that the commit of the row is durable: the lock on the row is free."""

    serial: int


@message
class Wal:
    """A commit on its way to the replica."""

    timeline: int
    row: Row


@message
class WalAck:
    """The replica has it on its disk."""

    timeline: int
    serial: int


@message
class KeepAlive:
    """The primary is there, has made so many commits, and the standby has them all or not yet."""

    timeline: int
    serial: int
    complete: bool


# The database -------------------------------------------------------------------------------------


class Database:
    """Runs statements on one row, one after the other, and ships commits to its standby."""

    def __init__(self, host: Host, group: Group, parameters: DatabaseRowParameters, image: Image) -> None:
        self.host = host
        self.parameters = parameters
        self.row = image.last(Row) or EMPTY
        place = image.last(Promoted) or Promoted(1, host.id == group.servers[0], True)
        self.timeline, self.primary, self.synced = place.timeline, place.primary, place.synced
        self.standby = next((server for server in group.servers if server != host.id), None)
        # After a restart the primary waits for its standby, which may take over, and may lack something.
        self.connected = self.primary  # whether commits wait for the standby
        self.complete = False  # whether the standby has all that was committed
        self._locked = False  # while a commit is on its way to the disk
        self._waiting: deque[tuple[NodeId, Statement, int]] = deque()  # for the lock, since when
        self._unacknowledged: deque[tuple[int, NodeId, RowReply]] = deque()  # by the standby
        self._unshipped: deque[tuple[int, Row]] = deque()  # commits, with when they are due to be sent
        self._ship = host.timer("ship", self._on_ship)
        self._alive = host.timer("keep alive", self._on_keep_alive)
        self._silence = host.timer("silence", self._promote)
        self.handlers: Mapping[type, Handler] = {
            **dict.fromkeys((Claim, Extend, Select, Overwrite, Surrender), self.on_statement),
            Committed: self.on_committed,
            Wal: self.on_wal,
            WalAck: self.on_wal_ack,
            KeepAlive: self.on_keep_alive,
        }

    def start(self) -> None:
        """Serve, or follow."""
        if self.standby is None:
            return
        if self.primary:
            self._lead()
        else:
            self._listen()

    # Statements ---------------------------------------------------------------------------------

    def on_statement(self, source: NodeId, statement: Statement) -> None:
        """Begin a transaction of one statement; it may have to wait for the lock on the row."""
        if not self.primary:
            self.host.send(source, RowReply(statement.request, False, None))
            return
        began = self.host.wall()
        if self._locked and not isinstance(statement, Select):
            self._waiting.append((source, statement, began))
        else:
            self._execute(source, statement, began)

    def _execute(self, source: NodeId, statement: Statement, began: int) -> None:
        now = self._time(statement, began)
        row = statement.run(self.row, now)
        if row is not None:
            self._commit(row)
        changed = self.row.is_free(now) if isinstance(statement, Select) else row is not None
        self._answer(source, RowReply(statement.request, changed, self.row), row is not None)

    def _time(self, statement: Any, began: int) -> int:
        """Return what the statement takes for the present."""
        if getattr(statement, "now", None) is not None:
            return int(statement.now)
        return began if self.parameters.time == "transaction" else self.host.wall()

    def _commit(self, row: Row) -> None:
        self.row = row
        self._locked = True
        self.host.save(row)
        self.host.send(self.host.id, Committed(row.serial))

    def on_committed(self, itself: NodeId, committed: Committed) -> None:
        """Let the next one have the lock on the row."""
        self._locked = False
        if self.standby is not None and self.primary:
            self._ship_later()
        while self._waiting and not self._locked:
            source, statement, began = self._waiting.popleft()
            if self.primary:
                self._execute(source, statement, began)

    def _answer(self, source: NodeId, reply: RowReply, written: bool) -> None:
        if written and self.connected and self.parameters.synchronous and self.standby is not None:
            self._unacknowledged.append((self.row.serial, source, reply))
        else:
            self.host.send(source, reply)

    # Replication --------------------------------------------------------------------------------

    def _ship_later(self) -> None:
        self._unshipped.append((self.host.now() + self.parameters.replication_delay, self.row))
        self._on_ship()

    def _on_ship(self) -> None:
        assert self.standby is not None
        now, unshipped = self.host.now(), self._unshipped
        while unshipped and unshipped[0][0] <= now:
            self.host.send(self.standby, Wal(self.timeline, unshipped.popleft()[1]))
        if unshipped:
            self._ship.set(unshipped[0][0] - now)

    def _on_keep_alive(self) -> None:
        if self.standby is not None and self.primary:
            self.host.send(self.standby, KeepAlive(self.timeline, self.row.serial, self.complete))
            self._alive.set(self.parameters.promote_after // 4)

    def on_keep_alive(self, source: NodeId, message: KeepAlive) -> None:
        """The primary is there: ask for what is missing. An older one is told nothing."""
        if not self._follow(message.timeline):
            return
        if message.complete and not self.synced:
            self.synced = True
            self.host.save(Promoted(self.timeline, False, True))
        if self.row.serial < message.serial:
            self.host.send(source, WalAck(self.timeline, self.row.serial))

    def on_wal(self, source: NodeId, wal: Wal) -> None:
        """Keep a commit of the primary, and tell it when it is durable."""
        if not self._follow(wal.timeline):
            return
        if wal.row.serial > self.row.serial:
            self.row = wal.row
            self.host.save(wal.row)
        self.host.send(source, WalAck(wal.timeline, wal.row.serial))

    def on_wal_ack(self, source: NodeId, ack: WalAck) -> None:
        """Answer the clients whose commits the standby has; send what it lacks."""
        if not self.primary or ack.timeline != self.timeline:
            return
        if ack.serial >= self.row.serial:
            self.connected = self.complete = True
        elif not self._unshipped:
            self._ship_later()
        while self._unacknowledged and self._unacknowledged[0][0] <= ack.serial:
            _, client, reply = self._unacknowledged.popleft()
            self.host.send(client, reply)

    # Fail-over ----------------------------------------------------------------------------------

    def _follow(self, timeline: int) -> bool:
        """Listen to the primary of that timeline; false, and nothing happens, if it is an older one."""
        if timeline < self.timeline or (self.primary and timeline == self.timeline):
            return False
        if timeline > self.timeline or self.primary:
            self._step_down(timeline)
        self._listen()
        return True

    def _step_down(self, timeline: int) -> None:
        """Rewind to the new primary: what only this server has is gone."""
        self.timeline, self.primary, self.synced = timeline, False, False
        self.connected = self.complete = False
        self._waiting.clear()
        self._unacknowledged.clear()
        self._unshipped.clear()
        self.row = EMPTY
        self.host.save(Promoted(timeline, False, False))
        self.host.save(EMPTY)
        self._alive.cancel()
        self.host.follow("newer timeline")

    def _listen(self) -> None:
        self._silence.set(self.parameters.promote_after)

    def _promote(self) -> None:
        """Become the primary, with what has arrived; the old one is not asked.

        Where commits are synchronous, only a standby that they wait for may.
        """
        if self.parameters.synchronous and not self.synced:
            self._listen()
            return
        self.timeline += 1
        self.primary, self.connected, self.complete = True, False, False
        self.host.save(Promoted(self.timeline, True, False))
        self._lead()

    def _lead(self) -> None:
        self.host.lead(self.timeline)
        self._on_keep_alive()


# The client ---------------------------------------------------------------------------------------


class RowContender(Contender):
    """Leads while it owns the row; the row's term is its token."""

    replies = (RowReply,)

    def __init__(self, host: Host, group: Group, parameters: DatabaseRowParameters, image: Any) -> None:
        super().__init__(host, "wall" if parameters.time == "client" else "monotonic")
        self.parameters = parameters
        self.servers = group.servers
        self._server = 0  # the server that it takes for the primary

    def run(self) -> Script:
        """Take the row, keep it, and start again when it is lost."""
        parameters = self.parameters
        retry = min(parameters.renew_interval, parameters.poll_interval)
        yield from self.stagger(parameters.poll_interval)
        while True:
            if not (yield from self._take()):
                yield Sleep(parameters.poll_interval)
            yield from self.keep(parameters.hold_for, parameters.renew_interval, lambda: retry)

    def _take(self) -> Script:
        """Claim the row, in one statement or in two; return whether that worked."""
        owner, ttl, sent = self.host.id, self.parameters.ttl, self.clock()
        if self.parameters.method == "update":
            reply = yield from self._ask(Claim(self.next_request(), owner, ttl, self._now()))
        else:
            reply = yield from self._ask(Select(self.next_request(), self._now()))
            if reply is not None and reply.changed:
                sent, term = self.clock(), reply.row.term + 1
                reply = yield from self._ask(Overwrite(self.next_request(), owner, term, ttl, self._now()))
        if reply is not None and reply.changed:
            self.hold(reply.row.term, self._valid_until(sent))
        elif reply is not None and reply.row.owner is not None:
            self.learn(reply.row.owner, reply.row.term)
        return self.term is not None

    def renew(self, term: int) -> Script:
        """Extend the lease; an unanswered statement failed."""
        sent = self.clock()
        extend = Extend(self.next_request(), self.host.id, term, self.parameters.ttl, self._now())
        reply = yield from self._ask(extend)
        return reply is not None and self.settle(term, reply.changed, self._valid_until(sent))

    def release(self, term: int | None) -> Script:
        """Give the row up, and let others have it first."""
        if term is not None:
            yield from self._ask(Surrender(self.next_request(), self.host.id, term))
            yield Sleep(self.parameters.poll_interval)

    def _ask(self, statement: Any) -> Script:
        """Return the primary's reply; without one, turn to the next server and return None."""
        server = self.servers[self._server]
        reply = yield self.call(server, statement, self.parameters.request_timeout)
        if reply is None or reply.row is None:
            self._server = (self._server + 1) % len(self.servers)
            return None
        return reply

    def _valid_until(self, sent: int) -> int:
        start = self.clock() if self.parameters.validity_from == "reply" else sent
        return start + self.parameters.validity

    def _now(self) -> int | None:
        return self.host.wall() if self.parameters.time == "client" else None


_MEASURED = "the measured fail-overs of experiment pg in failover.csv: 3 contenders on PostgreSQL"

POSTGRES_ROW = Preset(
    "postgres-row",
    "The row lease that was measured on PostgreSQL",
    {
        "nodes": Setting(3, _MEASURED),
        "ttl": Setting(3 * SECOND, _MEASURED),
        "renew_interval": Setting(SECOND, _MEASURED),
        "poll_interval": Setting(250 * MS, _MEASURED),
    },
)

SPEC = ProtocolSpec(
    name="database-row",
    summary="A row in a database: UPDATE ... WHERE expires_at < now, its term as the token",
    parameters=DatabaseRowParameters,
    roles=(contender_role(RowContender), server_role(Database, lambda parameters: 1 + parameters.replicas)),
    check=check,
    assume=assume,
    exclusive_leadership=True,
    presets=(POSTGRES_ROW,),
)
