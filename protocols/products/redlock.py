"""Redlock: a lock held on a majority of independent Redis nodes.

Source: Redis documentation, "Distributed Locks with Redis", "The Redlock Algorithm", steps 1 to 5. A lock's
random value identifies its holder but is unordered. A resource therefore cannot fence by comparing tokens
(Kleppmann, "How to do distributed locking", 2016), only by compare-and-set (Sanfilippo, "Is Redlock safe?",
2016; `sim/workloads/fencing.py`).
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass

from protocols.api import (
    MS,
    SECOND,
    Assumptions,
    BrokenRule,
    DeleteLock,
    Environment,
    Group,
    Handler,
    Host,
    NodeId,
    ProtocolSpec,
    Remark,
    Stop,
    Storage,
    message,
    parameter,
    record,
)
from protocols.common.image import Image
from protocols.common.script import Script, Sleep
from protocols.common.validation import seconds
from protocols.lease.base import (
    CLOCKS,
    NEVER,
    PPM,
    RequestId,
    check_fraction,
    check_renew_fraction,
    clock_must_not_step,
    contender_role,
    hold_for_parameter,
    latency_rules,
    release_on_stop_parameter,
    server_role,
    unsafe_parameter,
)
from protocols.lease.connections import TcpContender, TcpServer
from protocols.quorum_rules import IndependentServers

PRECISION = 2 * MS
"""Added to the drift: 1 ms for Redis' expiry precision and 1 ms for short leases (redlock-rb, redlock.rb)."""


@dataclass(frozen=True, slots=True)
class RedlockParameters:
    """The settings of the clients and of the Redis nodes."""

    nodes: int = parameter(3, "count", "Number of contenders.", 1)
    servers: int = parameter(5, "count", "Number of independent Redis nodes. Must be odd.", 1)
    ttl: int = parameter(
        10 * SECOND,
        "duration",
        "Lock duration: each Redis node expires the key this long after it was set or extended.",
        1,
        kind="lease",
    )
    node_timeout: int = parameter(
        50 * MS,
        "duration",
        "How long a client waits for each Redis node. servers x node_timeout must be shorter than ttl; "
        "Redis suggests 5 to 50 ms for a 10 s lock.",
        1,
    )
    drift_factor: float = parameter(
        0.01,
        "ratio",
        "Allowance for clock drift, as a fraction of ttl. The holder stops using the lock this much "
        "before it expires.",
        0,
    )
    count_elapsed: bool = parameter(
        True,
        "flag",
        "Subtract the time spent acquiring the lock, and the drift allowance, from its validity. Disabling "
        "this is unsafe.",
        internal=True,
    )
    quorum: int = parameter(
        0,
        "count",
        "Number of Redis nodes that must grant the lock. Must be at least a majority; 0 means exactly a "
        "majority.",
        0,
        internal=True,
    )
    retry_delay: int = parameter(
        200 * MS,
        "duration",
        "Upper bound on the random delay before a client retries a failed acquisition.",
        1,
    )
    renew_fraction: float = parameter(
        1 / 3,
        "ratio",
        "Interval between extensions of the lock, as a fraction of ttl. The interval must end before the "
        "holder stops using the lock (see drift_factor).",
        0,
        kind="renewal",
    )
    release_failed: bool = parameter(
        True,
        "flag",
        "After a failed acquisition, unlock all nodes. Otherwise partial locks can block every client "
        "indefinitely.",
        internal=True,
    )
    persistence: str = parameter(
        "snapshot",
        "text",
        "What a Redis node persists across a restart: nothing (none), a snapshot on SIGTERM only, as stock "
        "Redis does (snapshot), or an append-only file with all but the last second (everysec) or with every "
        "write (always).",
        one_of=("none", "snapshot", "everysec", "always"),
        kind="safeguard",
        mitigation=("always", "each write waits for the disk"),
    )
    restart_wait: bool = parameter(
        False,
        "flag",
        "After a restart, a Redis node ignores requests for ttl (delayed restart). Redis has no such "
        "setting, so the operator must arrange it. Redlock is unsafe without this wait, unless you set "
        "`persistence: always`.",
        kind="safeguard",
        mitigation=(True, "a restarted node stays out for one ttl"),
    )
    client_clock: str = parameter(
        "monotonic",
        "text",
        "The clock on which the holder measures the lock's validity: monotonic, or wall (unsafe).",
        one_of=CLOCKS,
    )
    hold_for: int = hold_for_parameter()
    release_on_stop: bool = release_on_stop_parameter(False)
    unsafe: bool = unsafe_parameter()

    @property
    def majority(self) -> int:
        """Return how many nodes must agree."""
        return self.quorum or self.servers // 2 + 1

    @property
    def forgets(self) -> bool:
        """Return whether a node that has crashed may grant a lock again that is still held."""
        return not self.restart_wait and self.persistence != "always"

    @property
    def drift(self) -> int:
        """Return the allowance for clock drift that is subtracted from the validity, in ns."""
        return int(self.ttl * self.drift_factor) + PRECISION

    @property
    def validity(self) -> int:
        """Return how long a holder treats its lock as valid, in ns from its first request."""
        return self.ttl - self.drift

    @property
    def renew_interval(self) -> int:
        """Return the time between two extensions, in ns."""
        return int(self.ttl * self.renew_fraction)


def check(parameters: RedlockParameters) -> Iterator[str]:
    """Yield an error message for each rule that the parameters break."""
    yield from check_renew_fraction(parameters.renew_fraction, parameters.renew_interval)
    yield from check_fraction("drift_factor", parameters.drift_factor)
    if parameters.unsafe:
        return
    yield from clock_must_not_step("client_clock", parameters.client_clock)
    ttl = parameters.ttl
    count = parameters.servers
    needed = parameters.majority
    left = parameters.validity
    slowest = count * parameters.node_timeout
    if count % 2 == 0:
        yield f"servers: {count} is even, and tolerates no more failures than {count - 1}"
    if 2 * needed <= count:
        yield f"quorum: {needed} of {count} is not a majority, so two clients can each have a quorum"
    if needed > count:
        yield f"quorum: {needed} servers can never agree, because there are only {count}"
    if parameters.renew_interval >= left:
        yield (
            f"renew_fraction: the lock is valid for at most {seconds(left)}, so it expires before it is "
            f"extended after {seconds(parameters.renew_interval)}"
        )
    if slowest >= left:
        yield (
            f"node_timeout must be small compared with ttl: {count} unresponsive nodes take "
            f"{seconds(slowest)} of {seconds(ttl)}"
        )
    if not parameters.count_elapsed:
        yield (
            "count_elapsed: the key starts to expire on the first node before the last node is asked, so "
            "the elapsed time must be subtracted"
        )


def rules(parameters: RedlockParameters, environment: Environment) -> Iterator[BrokenRule]:
    """Yield the rules that the latency breaks. A client asks the servers one after another."""
    yield from latency_rules("node_timeout", check, parameters, environment, requests=parameters.servers)


def notices(parameters: RedlockParameters) -> Iterator[str]:
    """Yield a warning if the Redis nodes are set up as they are by default."""
    if parameters.forgets:
        yield Remark(
            "a Redis node that crashes forgets its locks and grants them again at once, as stock Redis does, "
            "which allows split brain; restart_wait: true or persistence: always prevents this"
        )


def assume(parameters: RedlockParameters) -> Iterator[Assumptions]:
    """Yield the assumptions under which at most one client, and eventually one, holds the lock.

    A node that `forgets` ends the first guarantee when it restarts. A quorum larger than a majority tolerates
    fewer crashed nodes. Clients that do not release partial locks can block each other indefinitely.
    """
    yield from _divide_margin(parameters)
    yield Assumptions(pause_ns=0, roles=("contender",), stable_storage=parameters.persistence == "always")
    if parameters.forgets and not parameters.unsafe:
        yield Assumptions(properties=("exclusive_leadership",))
    if not parameters.release_failed:
        yield Assumptions(properties=("convergence",), unguaranteed_because="clients keep partial locks")
    elif parameters.quorum > parameters.servers // 2 + 1:
        yield Assumptions(properties=("convergence",), down_at_once=parameters.servers - parameters.quorum)


def _divide_margin(parameters: RedlockParameters) -> Iterator[Assumptions]:
    """Yield the limits on clocks.

    With drift factor f and TTL T, half of the margin f T is allotted to the rate error r of the holder's
    clock: (1 - f) / (1 - r) <= 1 - f / 2. The other half is allotted to the nodes' wall clocks, which expire
    a key early by at most twice their error.
    """
    factor = parameters.drift_factor if parameters.count_elapsed else 0
    rate = factor / 2 / (1 - factor / 2)
    error = int(parameters.ttl * factor / 4) + (PRECISION // 2 if parameters.count_elapsed else 0)
    yield Assumptions(clock_rate_ppm=int(rate * PPM))
    yield Assumptions(clock_error_ns=error, compares_clocks=False, roles=("server",))


# Messages: `value` is the random value of a lock, `ttl` is in ns --------------------------------------


@message
class SetIfAbsent:
    """SET key value NX PX ttl."""

    request: RequestId
    value: int
    ttl: int

    label = "SET lock NX"


@message
class ExtendIfEqual:
    """The Lua script that resets the key's expiry if the key has this value."""

    request: RequestId
    value: int
    ttl: int

    label = "extend lock"


@message
class DeleteIfEqual:
    """The Lua script that deletes the key if it has this value."""

    request: RequestId
    value: int

    label = "release lock"


@message
class Done:
    """Whether the command succeeded."""

    request: RequestId
    ok: bool

    @property
    def label(self) -> str:
        """The name of this message in diagrams."""
        return "ok" if self.ok else "refused"


@message
class Flushed:
    """Sent by a node to itself on shutdown, to learn when its key is durable."""

    label = "key saved"


@record
class Key:
    """The key's value (None if the key is absent), its expiry on the node's wall clock, and who set it."""

    value: int | None
    expires_at: int
    owner: NodeId | None = None


# One Redis node -----------------------------------------------------------------------------------

NO_KEY = Key(None, 0)


class RedisNode(TcpServer):
    """A Redis master without a replica: one key, which expires on the wall clock."""

    def __init__(self, host: Host, group: Group, parameters: RedlockParameters, image: Image) -> None:
        super().__init__(
            host,
            {
                SetIfAbsent: self.on_set_if_absent,
                ExtendIfEqual: self.on_extend_if_equal,
                DeleteIfEqual: self.on_delete_if_equal,
            },
        )
        saved = image.last(Key)
        self.parameters = parameters
        self.key = NO_KEY if saved is None or parameters.persistence == "none" else saved
        self._restarted = saved is not None
        self._silent_until = 0
        self._fsync = host.timer("fsync", self._on_fsync)
        self._dirty = False
        self.handlers: dict[type, Handler] = {DeleteLock: self.on_delete_lock}
        if parameters.persistence in ("snapshot", "everysec"):
            self.handlers |= {
                Stop: self.on_stop,
                Flushed: lambda source, _: host.exit("stopped"),
            }

    def start(self) -> None:
        """After a restart that may have lost a lock, ignore requests for one TTL."""
        parameters = self.parameters
        if not self._restarted:
            self.host.save(self.key)  # marks later starts as restarts, even without persistence
        elif parameters.forgets:
            self.host.narrate("served at once after its restart, which may have lost a lock")
            self.host.note("condition_broken", "exclusive_leadership", "may have lost a lock in its restart")
        elif parameters.persistence != "always":
            self._silent_until = self.host.now() + parameters.ttl
            self.host.narrate(
                "began to ignore requests for {lasts_ns} after its restart", lasts_ns=parameters.ttl
            )
        if parameters.persistence == "everysec":
            self._fsync.set(SECOND)

    def on_stop(self, source: NodeId, stop: Stop) -> None:
        """Stop serving, and write the snapshot or flush the append-only file before exiting."""
        self._silent_until = NEVER
        self.host.save(self.key)
        self.host.send(self.host.id, Flushed())

    def on_set_if_absent(self, source: NodeId, asked: SetIfAbsent) -> None:
        """Set the key if there is none."""
        now = self.host.wall()
        if self._value(now) is not None and self.host.now() >= self._silent_until:
            self.host.narrate(
                "refused the lock, whose key had {left_ns} left", left_ns=self.key.expires_at - now
            )
        self._answer(
            source, asked.request, self._value(now) is None, Key(asked.value, now + asked.ttl, source)
        )

    def on_extend_if_equal(self, source: NodeId, asked: ExtendIfEqual) -> None:
        """Extend the key's expiry if it has the given value."""
        now = self.host.wall()
        self._answer(
            source, asked.request, self._value(now) == asked.value, Key(asked.value, now + asked.ttl, source)
        )

    def on_delete_if_equal(self, source: NodeId, asked: DeleteIfEqual) -> None:
        """Delete the key if it has that value."""
        self._answer(source, asked.request, self._value(self.host.wall()) == asked.value, NO_KEY)

    def on_delete_lock(self, source: NodeId, command: DeleteLock) -> None:
        """DEL the key if one of the owners has set it."""
        if self._value(self.host.wall()) is not None and self.key.owner in command.owners:
            self.host.note("lock_deleted", command.serial, self.key.owner)
            self._write(NO_KEY)

    def _answer(self, source: NodeId, request: RequestId, ok: bool, key: Key) -> None:
        if self.host.now() < self._silent_until:
            return
        if ok:
            self._write(key)
        self.reply(source, Done(request, ok))

    def _write(self, key: Key) -> None:
        self.key = key
        self._dirty = True
        if self.parameters.persistence == "always":
            self.host.save(key)

    def _value(self, now: int) -> int | None:
        return self.key.value if now < self.key.expires_at else None

    def _on_fsync(self) -> None:
        if self._dirty:
            self.host.save(self.key)
            self._dirty = False
        self._fsync.set(SECOND)


# The client ---------------------------------------------------------------------------------------


class RedlockContender(TcpContender):
    """A contender that leads while its lock on a majority is valid. The lock's value is its term."""

    def __init__(self, host: Host, group: Group, parameters: RedlockParameters, image: Storage) -> None:
        super().__init__(host, parameters.client_clock, parameters.release_on_stop)
        self.parameters = parameters
        self.servers = group.servers

    def run(self) -> Script:
        """Acquire the lock, extend it until it is lost, and repeat."""
        parameters = self.parameters
        retry = min(parameters.renew_interval, parameters.retry_delay)
        yield from self.stagger(parameters.retry_delay)
        while True:
            yield from self._lock()
            value = self.term
            if value is None:
                # A random delay keeps clients from splitting the nodes between them repeatedly (step 5).
                yield from self.stagger(parameters.retry_delay)
            else:
                if not (yield from self.keep(parameters.hold_for, parameters.renew_interval, lambda: retry)):
                    yield from self.release(value)
                yield Sleep(parameters.retry_delay)

    def _lock(self) -> Script:
        """Make one attempt to acquire the lock (steps 1 to 5)."""
        value = self.host.random.randrange(1, 1 << 62)
        self.host.note("acquiring", value)
        start = self.clock()
        locked = yield from self._ask_all(lambda request: SetIfAbsent(request, value, self.parameters.ttl))
        if locked >= self.parameters.majority:
            self.host.narrate("locked {locked} of {nodes} nodes", locked=locked, nodes=len(self.servers))
            self.hold(value, self._valid_until(start))
        else:
            self.host.narrate(
                "locked {locked} of {nodes} nodes, which was not a majority",
                locked=locked,
                nodes=len(self.servers),
            )
        if self.term is None and self.parameters.release_failed:
            yield from self.release(value)

    def renew(self, value: int) -> Script:
        """Extend the lock on a majority of the nodes."""
        start = self.clock()
        ttl = self.parameters.ttl
        extended = yield from self._ask_all(lambda request: ExtendIfEqual(request, value, ttl))
        return extended >= self.parameters.majority and self.settle(value, True, self._valid_until(start))

    def release(self, value: int | None) -> Script:
        """Unlock all nodes, including those that seemed not to grant the lock: a reply may have been lost."""
        if value is not None:
            yield from self._ask_all(lambda request: DeleteIfEqual(request, value))

    def _ask_all(self, command: Callable[[RequestId], object]) -> Script:
        """Send the command to each node in turn (step 2), and return the number of successes."""
        agreed = 0
        for server in self.servers:
            reply = yield from self.ask(server, command(self.next_request()), self.parameters.node_timeout)
            if reply is not None and reply.ok:
                agreed += 1
        return agreed

    def _valid_until(self, start: int) -> int:
        """Return the local expiry time of a lock whose first node was asked at `start` (step 4)."""
        if self.parameters.count_elapsed:
            return start + self.parameters.ttl - self.parameters.drift
        return self.clock() + self.parameters.ttl


SPEC = ProtocolSpec(
    name="redlock",
    deviations_of="redlock",
    summary="Redlock: a lock on a majority of independent Redis nodes, without fencing tokens",
    parameters=RedlockParameters,
    roles=(contender_role(RedlockContender), server_role(RedisNode, lambda parameters: parameters.servers)),
    check=check,
    rules=rules,
    term_name="value",
    assumptions=assume,
    exclusive_leadership=True,
    releases_lock=True,
    notices=notices,
    ordered_terms=False,
    quorum_rules=lambda parameters: IndependentServers(needed=parameters.majority),
)
