"""A lease stored in a database row, acquired with UPDATE ... WHERE expires_at < now.

The row's term is the fencing token. If the row is missing, a claim inserts it, and the terms start again.

Source for the database: PostgreSQL documentation, "Transaction Isolation" (Read Committed), "Date/Time
Functions: Current Date/Time" and "High Availability: Log-Shipping Standby Servers".
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import partial

from protocols.api import (
    MS,
    SECOND,
    Assumptions,
    DeleteLock,
    Group,
    Host,
    Invalid,
    NodeId,
    ProtocolSpec,
    Storage,
    message,
    parameter,
    record,
)
from protocols.common.image import Image
from protocols.common.script import Script, Sleep
from protocols.lease.base import (
    VALIDITY,
    RequestId,
    assume_bounds,
    check_fraction,
    check_renewal,
    contender_role,
    derive_timers,
    hold_for_parameter,
    latency_rules,
    pause_bound_parameter,
    rate_bound_parameter,
    release_on_stop_parameter,
    server_role,
    shorten_for_drift,
    unsafe_parameter,
)
from protocols.lease.connections import TcpContender, TcpServer
from protocols.quorum_rules import ClusterView, ElectionBlocked, IndependentServers, QuorumRules

NEED_EVERY_COMMIT = ("exclusive_leadership", "election_safety", "token_order", "monotone_term", "convergence")
"""The guarantees that end when an asynchronous standby is promoted, because it may have an old term."""


@dataclass(frozen=True, slots=True)
class DatabaseRowParameters:
    """The settings of the clients and of the database."""

    nodes: int = parameter(3, "count", "Number of contenders.", 1)
    ttl: int = parameter(
        30 * SECOND,
        "duration",
        "Lease duration: the row expires this long after each acquisition or renewal.",
        1,
        kind="lease",
    )
    renew_interval: int = parameter(
        10 * SECOND,
        "duration",
        "Interval between renewals. Must be shorter than what is left of ttl after the holder has allowed "
        "for rate_bound, pause_bound and clock_error; a third of ttl is typical.",
        1,
        kind="renewal",
    )
    poll_interval: int = parameter(
        SECOND,
        "duration",
        "Interval between a waiting contender's attempts to acquire the row.",
        1,
        kind="poll",
    )
    request_timeout: int = parameter(
        SECOND,
        "duration",
        "How long a contender waits for a statement's result before it treats the statement as failed. If "
        "you set the protocol's `timeout`, leadersim raises request_timeout to at least a quarter of "
        "`timeout`.",
        1,
    )
    rate_bound: float = rate_bound_parameter()
    pause_bound: int = pause_bound_parameter()
    clock_error: int = parameter(
        10 * MS,
        "duration",
        "Largest error of the database's wall clock to tolerate. The holder subtracts twice this from its "
        "lease.",
        0,
    )
    time: str = parameter(
        "statement",
        "text",
        "Which time the statements compare with expires_at: the database's at execution (statement, as "
        "clock_timestamp()), the database's at transaction start (transaction, as now()), or the client's "
        "wall clock (client, unsafe).",
        one_of=("statement", "transaction", "client"),
        kind="validity",
        mitigation=("statement", "each statement has to read the clock of the database"),
    )
    validity_from: str = parameter(
        "send",
        "text",
        "When the holder starts counting its lease: when it sends the request (send), or when the reply "
        "arrives (reply, unsafe).",
        one_of=VALIDITY,
        kind="validity",
        mitigation=("send", "the holder counts on its lease for one round trip less"),
    )
    method: str = parameter(
        "update",
        "text",
        "How the row is acquired: with one conditional UPDATE (update), or with a SELECT followed by an "
        "unconditional UPDATE (select-then-update, unsafe).",
        one_of=("update", "select-then-update"),
    )
    replicas: int = parameter(
        0,
        "count",
        "Number of standby databases, 0 or 1. The standby is promoted if it stops hearing from the primary.",
        0,
    )
    synchronous: bool = parameter(
        False,
        "flag",
        "Use synchronous replication: the primary acknowledges a commit only after the connected standby "
        "has stored it. PostgreSQL does not wait for the standby by default, so a failover can lose the "
        "lease.",
        requires="replicas",
        kind="safeguard",
        mitigation=(True, "each write waits for the standby"),
    )
    replication_delay: int = parameter(
        0, "duration", "Delay before the primary sends a commit to the standby.", 0
    )
    promote_after: int = parameter(
        5 * SECOND,
        "duration",
        "How long the standby waits without hearing from the primary before it promotes itself.",
        1,
    )
    hold_for: int = hold_for_parameter()
    release_on_stop: bool = release_on_stop_parameter(True)
    unsafe: bool = unsafe_parameter()

    @property
    def validity(self) -> int:
        """Return how long a holder treats its lease as valid, in ns on its own clock.

        With `time: client`, no safety margin is subtracted.
        """
        if self.time == "client":
            return self.ttl
        return shorten_for_drift(self.ttl, self.rate_bound) - self.pause_bound - 2 * self.clock_error


def check(parameters: DatabaseRowParameters) -> Iterator[str]:
    """Yield an error message for each rule that the parameters break."""
    yield from check_fraction("rate_bound", parameters.rate_bound)
    if parameters.replicas > 1:
        yield Invalid(f"replicas must be 0 or 1, not {parameters.replicas}")
    if parameters.unsafe:
        return
    yield from check_renewal("renew_interval", parameters.renew_interval, parameters.validity)
    if parameters.time == "client":
        yield (
            "time: client is unsafe because the clients' clocks differ; use the database's clock (statement)"
        )
    if parameters.validity_from == "reply":
        yield (
            "validity_from: reply is unsafe because the lease starts in the database before the reply "
            "arrives; use send"
        )
    if parameters.method == "select-then-update":
        yield (
            "method: under READ COMMITTED, two clients may both see a free row and both update it; use a "
            "single conditional UPDATE (update)"
        )


def notices(parameters: DatabaseRowParameters) -> Iterator[str]:
    """Yield a warning if a failover of the database can lose the lease."""
    if parameters.replicas and not parameters.synchronous:
        yield (
            "replication is asynchronous, as by default in PostgreSQL: a promoted standby may lack the "
            "current lease, and grant it again with the same term; synchronous: true prevents this"
        )


def assume(parameters: DatabaseRowParameters) -> Iterator[Assumptions]:
    """Yield the assumptions under which at most one client owns the row at a time."""
    if parameters.time == "client":
        yield Assumptions(clock_rate_ppm=0, pause_ns=0, clock_error_ns=0, roles=("contender",))
    else:
        yield from assume_bounds(parameters)
        yield Assumptions(
            clock_error_ns=parameters.clock_error, compares_clocks=parameters.replicas > 0, roles=("server",)
        )
    if parameters.replicas and not (parameters.synchronous or parameters.unsafe):
        yield Assumptions(properties=NEED_EVERY_COMMIT)  # until the standby is promoted
    patience_ns = shorten_for_drift(parameters.request_timeout, parameters.rate_bound)
    if parameters.replicas and parameters.synchronous and parameters.replication_delay >= patience_ns:
        yield Assumptions(
            properties=("convergence", "stability"),
            unguaranteed_because="requests time out before they commit",
        )


# The row, and statements on it ----------------------------------------------------------------------
# The `now` field of a statement is the client's wall clock with `time: client`, and None otherwise.


@record
class Row:
    """The committed row. `expires_at` is a wall-clock time, and `serial` counts commits."""

    owner: NodeId | None
    term: int
    expires_at: int
    serial: int

    def is_free(self, now: int) -> bool:
        """Return whether the row has no holder."""
        return self.owner is None or self.expires_at < now

    def build_successor(self, owner: NodeId | None, term: int, expires_at: int) -> Row:
        """Return the row after the next commit."""
        return Row(owner, term, expires_at, self.serial + 1)


EMPTY = Row(None, 0, 0, 0)


@message
class Claim:
    """UPDATE SET owner = :owner, term = term + 1, expires_at = now + :ttl WHERE expires_at < now.

    The statement also matches a row that the client already owns.
    """

    request: RequestId
    owner: NodeId
    ttl: int
    now: int | None

    label = "claim lease"

    def run(self, row: Row, now: int) -> Row | None:
        """Return the claimed row, or None if another client holds it."""
        if row.owner == self.owner or row.is_free(now):
            return row.build_successor(self.owner, row.term + 1, now + self.ttl)
        return None


@message
class Extend:
    """UPDATE SET expires_at = now + :ttl WHERE owner = :owner AND term = :term AND expires_at > now."""

    request: RequestId
    owner: NodeId
    term: int
    ttl: int
    now: int | None

    label = "renew lease"

    def run(self, row: Row, now: int) -> Row | None:
        """Return the extended row, or None if it is no longer held in this term."""
        if (row.owner, row.term) == (self.owner, self.term) and row.expires_at > now:
            return row.build_successor(self.owner, self.term, now + self.ttl)
        return None


@message
class Select:
    """SELECT the row, and whether it is expired."""

    request: RequestId
    now: int | None

    label = "read lease"

    def run(self, row: Row, now: int) -> Row | None:
        """Return None, because a SELECT does not change the row."""
        return None


@message
class Overwrite:
    """UPDATE SET owner = :owner, term = :term, expires_at = now + :ttl, without a condition."""

    request: RequestId
    owner: NodeId
    term: int
    ttl: int
    now: int | None

    label = "overwrite lease"

    def run(self, row: Row, now: int) -> Row:
        """Return the overwritten row."""
        return row.build_successor(self.owner, self.term, now + self.ttl)


@message
class Surrender:
    """UPDATE SET owner = NULL WHERE owner = :owner AND term = :term."""

    request: RequestId
    owner: NodeId
    term: int

    label = "release lease"

    def run(self, row: Row, now: int) -> Row | None:
        """Return the row without an owner, if it is held under that term."""
        if (row.owner, row.term) == (self.owner, self.term):
            return row.build_successor(None, row.term, row.expires_at)
        return None


Statement = Claim | Extend | Select | Overwrite | Surrender


@message
class RowReply:
    """A statement's result: whether it changed the row (for `Select`: whether it is free), and the row.

    `row` is None if the server is not the primary and did not execute the statement.
    """

    request: RequestId
    changed: bool
    row: Row | None

    @property
    def label(self) -> str:
        """The name of this message in diagrams."""
        return "row matched" if self.changed else "no row matched"


# Messages between the servers ------------------------------------------------------------------------


@record
class Promoted:
    """A server's durable replication role: primary of this timeline, or its standby.

    `synced` means that the primary waits for this standby on every commit, so it can be promoted safely.
    Saving the role of a standby that is not synced also discards the row (see `DatabaseImage`).
    """

    timeline: int
    primary: bool
    synced: bool


@message
class Committed:
    """Sent by a server to itself when a commit is durable, to release the row lock."""

    serial: int

    label = "commit durable"


@message
class Wal:
    """A commit that the primary ships to the standby."""

    timeline: int
    row: Row

    label = "ship WAL"


@message
class WalAck:
    """The standby's acknowledgement that the commits up to `serial` are durable."""

    timeline: int
    serial: int

    label = "WAL flushed"


@message
class KeepAlive:
    """The primary's heartbeat, with its commit count and whether the standby has caught up."""

    timeline: int
    serial: int
    complete: bool

    label = "keep-alive"


# The database -------------------------------------------------------------------------------------


class DatabaseImage(Image):
    """The disk of a database server. A server that steps down loses its row in the same write.

    With two writes, a crash between them would leave a standby with commits of the old timeline. It would
    then acknowledge the new primary's commits with the same serial numbers, without storing them.
    """

    def apply(self, record: object) -> None:
        """Store a record in place of the previous one of its class."""
        super().apply(record)
        has_stepped_down = isinstance(record, Promoted) and not record.primary and not record.synced
        if has_stepped_down:
            super().apply(EMPTY)

    def copy(self) -> DatabaseImage:
        """Return an independent copy."""
        return DatabaseImage(*self._last.values())


class Database(TcpServer):
    """A database server that executes statements on one row serially and ships commits to its standby."""

    def __init__(self, host: Host, group: Group, parameters: DatabaseRowParameters, image: Image) -> None:
        super().__init__(
            host, dict.fromkeys((Claim, Extend, Select, Overwrite, Surrender), self.on_statement)
        )
        self.parameters = parameters
        self.row = image.last(Row) or EMPTY
        place = image.last(Promoted) or Promoted(1, host.id == group.servers[0], True)
        self.timeline = place.timeline
        self.primary = place.primary
        self.synced = place.synced
        self.standby = next((server for server in group.servers if server != host.id), None)
        # A restarted primary waits for its standby, which may be missing commits and may be promoted.
        self.connected = self.primary  # whether commits wait for the standby
        self.complete = False  # whether the standby has caught up
        self._locked = False  # true until the current commit is durable
        self._waiting: deque[Callable[[], None]] = deque()  # the statements that wait for the row lock
        self._unacknowledged: deque[tuple[int, NodeId, RowReply]] = deque()  # replies awaiting WalAck
        self._unshipped: deque[tuple[int, Row]] = deque()  # (time to send, commit)
        self._ship = host.timer("ship", self._on_ship)
        self._alive = host.timer("keep alive", self._on_keep_alive)
        self._silence = host.timer("silence", self._promote)
        self.handlers = {
            Committed: self.on_committed,
            DeleteLock: self.on_delete_lock,
            Wal: self.on_wal,
            WalAck: self.on_wal_ack,
            KeepAlive: self.on_keep_alive,
        }

    def start(self) -> None:
        """Start sending heartbeats as the primary, or monitoring them as the standby."""
        if self.standby is None:
            return
        if self.primary:
            self._lead()
        else:
            self._listen()

    # Statements ---------------------------------------------------------------------------------

    def on_statement(self, source: NodeId, statement: Statement) -> None:
        """Begin a single-statement transaction, queueing it if the row is locked."""
        if not self.primary:
            self.reply(source, RowReply(statement.request, False, None))
            return
        began = self.host.wall()
        if self._locked and not isinstance(statement, Select):
            self._waiting.append(partial(self._execute, source, statement, began))
        else:
            self._execute(source, statement, began)

    def _execute(self, source: NodeId, statement: Statement, began: int) -> None:
        now = self._time(statement, began)
        if isinstance(statement, Claim | Select) and self.row.owner is not None:
            self._narrate_row(now, source if self.parameters.time == "client" else self.host.id)
        row = statement.run(self.row, now)
        if row is not None:
            self._commit(row)
        changed = self.row.is_free(now) if isinstance(statement, Select) else row is not None
        self._answer(source, RowReply(statement.request, changed, self.row), row is not None)

    def on_delete_lock(self, source: NodeId, command: DeleteLock) -> None:
        """DELETE the row if it names one of the owners. Its term is lost with it."""
        if self._locked:
            self._waiting.append(partial(self.on_delete_lock, source, command))
        elif self.primary and self.row.owner in command.owners:
            self.host.note("lock_deleted", command.serial, self.row.owner)
            self._commit(self.row.build_successor(EMPTY.owner, EMPTY.term, EMPTY.expires_at))

    def _narrate_row(self, now: int, clock: NodeId) -> None:
        """Tell what a contender's statement finds in a row that has an owner, by the clock of a node."""
        holder = self.row.owner
        left_ns = self.row.expires_at - now
        narrate = self.host.narrate
        if self.row.is_free(now):
            narrate(
                "found that the lease of {holder} had expired {ago_ns} earlier by the clock of {clock}",
                clock=clock,
                holder=holder,
                ago_ns=-left_ns,
            )
        else:
            narrate("found that the lease of {holder} had {left_ns} left", holder=holder, left_ns=left_ns)

    def _time(self, statement: object, began: int) -> int:
        """Return the current time as the statement sees it."""
        client_time: int | None = getattr(statement, "now", None)
        if client_time is not None:
            return client_time
        return began if self.parameters.time == "transaction" else self.host.wall()

    def _commit(self, row: Row) -> None:
        if self.row.owner not in (None, row.owner):
            self.host.note("lease_observed", self.row.owner, 0)
        if row.owner is not None:
            self.host.note("lease_observed", row.owner, max(0, row.expires_at - self.host.wall()))
        self.row = row
        self._locked = True
        self.host.save(row)
        self.host.send(self.host.id, Committed(row.serial))

    def on_committed(self, itself: NodeId, committed: Committed) -> None:
        """Release the row lock, replicate the commit and execute queued statements."""
        self._locked = False
        if self.standby is not None and self.primary:
            self._ship_later()
        while self._waiting and not self._locked:
            execute = self._waiting.popleft()
            if self.primary:
                execute()

    def _answer(self, source: NodeId, reply: RowReply, written: bool) -> None:
        waits_for_standby = self.parameters.synchronous and self.standby is not None and self.connected
        if written and waits_for_standby:
            self._unacknowledged.append((self.row.serial, source, reply))
        else:
            self.reply(source, reply)

    # Replication --------------------------------------------------------------------------------

    def _ship_later(self) -> None:
        self._unshipped.append((self.host.now() + self.parameters.replication_delay, self.row))
        self._on_ship()

    def _on_ship(self) -> None:
        assert self.standby is not None
        now = self.host.now()
        unshipped = self._unshipped
        while unshipped and unshipped[0][0] <= now:
            self.host.send(self.standby, Wal(self.timeline, unshipped.popleft()[1]))
        if unshipped:
            self._ship.set(unshipped[0][0] - now)

    def _on_keep_alive(self) -> None:
        if self.standby is not None and self.primary:
            self.host.send(self.standby, KeepAlive(self.timeline, self.row.serial, self.complete))
            self._alive.set(self.parameters.promote_after // 4)

    def on_keep_alive(self, source: NodeId, message: KeepAlive) -> None:
        """Handle the primary's heartbeat and request missing commits. Older timelines are ignored."""
        if not self._follow(message.timeline):
            return
        if message.complete and not self.synced:
            self.synced = True
            self.host.save(Promoted(self.timeline, False, True))
        if self.row.serial < message.serial:
            self.host.send(source, WalAck(self.timeline, self.row.serial))

    def on_wal(self, source: NodeId, wal: Wal) -> None:
        """Store a commit from the primary and acknowledge it once it is durable."""
        if not self._follow(wal.timeline):
            return
        if wal.row.serial > self.row.serial:
            self.row = wal.row
            self.host.save(wal.row)
        self.host.send(source, WalAck(wal.timeline, wal.row.serial))

    def on_wal_ack(self, source: NodeId, ack: WalAck) -> None:
        """Reply to the clients whose commits are now replicated, and resend what the standby is missing."""
        if not self.primary or ack.timeline != self.timeline:
            return
        if ack.serial >= self.row.serial:
            self.connected = self.complete = True
        elif not self._unshipped:
            self._ship_later()
        while self._unacknowledged and self._unacknowledged[0][0] <= ack.serial:
            _, client, reply = self._unacknowledged.popleft()
            self.reply(client, reply)

    # Failover -----------------------------------------------------------------------------------

    def _follow(self, timeline: int) -> bool:
        """Follow the primary of `timeline`. Return False, changing nothing, if that primary is stale."""
        if timeline < self.timeline or (self.primary and timeline == self.timeline):
            return False
        if timeline > self.timeline or self.primary:
            self._step_down(timeline)
        self._listen()
        return True

    def _step_down(self, timeline: int) -> None:
        """Become the standby of a newer primary, discarding the local state."""
        self.timeline = timeline
        self.primary = False
        self.synced = False
        self.connected = self.complete = False
        self._waiting.clear()
        self._unacknowledged.clear()
        self._unshipped.clear()
        self.row = EMPTY
        self.host.save(Promoted(timeline, False, False))  # `DatabaseImage` discards the row with it
        self._alive.cancel()
        self.host.follow("newer timeline")

    def _listen(self) -> None:
        self._silence.set(self.parameters.promote_after)

    def _promote(self) -> None:
        """Become the primary with the commits received so far, without fencing the old primary.

        With synchronous replication, only a synced standby is promoted.
        """
        self.host.narrate(
            "heard nothing from the primary for {silence_ns}", silence_ns=self.parameters.promote_after
        )
        if self.parameters.synchronous and not self.synced:
            self.host.narrate("could not be promoted, because it was not in sync")
            self._listen()
            return
        if not self.parameters.synchronous:
            for guarantee in NEED_EVERY_COMMIT:
                self.host.note("condition_broken", guarantee, "was promoted, and may lack commits")
        self.timeline += 1
        self.primary = True
        self.connected = False
        self.complete = False
        self.host.save(Promoted(self.timeline, True, False))
        self._lead()

    def _lead(self) -> None:
        self.host.lead(self.timeline)
        self._on_keep_alive()


# The client ---------------------------------------------------------------------------------------


class RowContender(TcpContender):
    """A contender that leads while it owns the row. The row's term is its fencing token."""

    def __init__(self, host: Host, group: Group, parameters: DatabaseRowParameters, image: Storage) -> None:
        super().__init__(
            host, "wall" if parameters.time == "client" else "monotonic", parameters.release_on_stop
        )
        self.parameters = parameters
        self.servers = group.servers
        self._server = 0  # index of the presumed primary

    def run(self) -> Script:
        """Acquire the row, renew it until the lease is lost, and repeat."""
        parameters = self.parameters
        retry = min(parameters.renew_interval, parameters.poll_interval)
        yield from self.stagger(parameters.poll_interval)
        while True:
            taken: bool = yield from self._take()
            if not taken or (
                yield from self.keep(parameters.hold_for, parameters.renew_interval, lambda: retry)
            ):
                yield Sleep(parameters.poll_interval)

    def _take(self) -> Script:
        """Try to claim the row with the configured method, and return whether that succeeded."""
        owner = self.host.id
        ttl = self.parameters.ttl
        sent = self.clock()
        reply: RowReply | None
        if self.parameters.method == "update":
            reply = yield from self._ask(Claim(self.next_request(), owner, ttl, self._now()))
        else:
            reply = yield from self._ask(Select(self.next_request(), self._now()))
            if reply is not None and reply.row is not None and reply.changed:
                sent = self.clock()
                term = reply.row.term + 1
                reply = yield from self._ask(Overwrite(self.next_request(), owner, term, ttl, self._now()))
        if reply is None or reply.row is None:
            self.host.narrate("got no answer from a primary when it tried to claim the row")
        elif reply.changed:
            self.host.narrate("claimed the row")
            self.hold(reply.row.term, self._valid_until(sent))
        elif reply.row.owner is not None:
            self.learn(reply.row.owner, reply.row.term)
        return self.term is not None

    def renew(self, term: int) -> Script:
        """Extend the lease. A timeout counts as a failure."""
        sent = self.clock()
        extend = Extend(self.next_request(), self.host.id, term, self.parameters.ttl, self._now())
        reply: RowReply | None = yield from self._ask(extend)
        return reply is not None and self.settle(term, reply.changed, self._valid_until(sent))

    def release(self, term: int | None) -> Script:
        """Release the row."""
        if term is not None:
            yield from self._ask(Surrender(self.next_request(), self.host.id, term))

    def _ask(self, statement: object) -> Script:
        """Return the primary's reply. If there is none, switch to the next server and return None."""
        server = self.servers[self._server]
        reply: RowReply | None = yield from self.ask(server, statement, self.parameters.request_timeout)
        if reply is None or reply.row is None:
            self._server = (self._server + 1) % len(self.servers)
            return None
        return reply

    def _valid_until(self, sent: int) -> int:
        start = self.clock() if self.parameters.validity_from == "reply" else sent
        return start + self.parameters.validity

    def _now(self) -> int | None:
        return self.host.wall() if self.parameters.time == "client" else None


class PrimaryAndStandby(IndependentServers):
    """A contender needs the database that is the primary. Its standby answers no statement."""

    servers_have_leader = True

    def has_quorum(self, view: ClusterView, node: str) -> bool:
        """Return whether the node reaches a running primary."""
        return not (view.connected_servers(node) & view.running).isdisjoint(view.primaries)

    def is_partitioned(self, view: ClusterView, node: str) -> bool:
        """Return whether there is a running primary, which the node must then be cut off from."""
        return not view.running.isdisjoint(view.primaries)

    def election_blocked(self, view: ClusterView) -> ElectionBlocked | None:
        """Return why nobody can be elected. The databases do not vote, so they have no quorum to lose."""
        blocked = super().election_blocked(view)
        if blocked and blocked.reason == "no quorum":
            return ElectionBlocked("no server")
        return blocked

    def must_recover(self, view: ClusterView) -> bool:
        """Return whether a contender and both databases run. Either may have to wait for the other."""
        return view.running >= set(view.servers) and not view.running.isdisjoint(view.contenders)


SPEC = ProtocolSpec(
    name="lease",
    deviations_of="lease",
    summary="A lease in a database row (UPDATE ... WHERE expires_at < now), with a fencing token",
    parameters=DatabaseRowParameters,
    roles=(
        contender_role(RowContender),
        replace(server_role(Database, lambda parameters: 1 + parameters.replicas), storage=DatabaseImage),
    ),
    check=check,
    derive_timers=derive_timers,
    rules=partial(latency_rules, "request_timeout", check),
    assumptions=assume,
    exclusive_leadership=True,
    releases_lock=True,
    quorum_rules=lambda parameters: PrimaryAndStandby(needed=1) if parameters.replicas else QuorumRules(),
    notices=notices,
)
