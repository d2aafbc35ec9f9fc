"""Kubernetes leader election: client-go's LeaderElector on a Lease in the API server.

kube-controller-manager, kube-scheduler and most operators use it. Source: k8s.io/client-go 0.37,
tools/leaderelection/leaderelection.go and resourcelock; the names are those of that code. The presets name
their own sources.

`check_timers` has client-go's rule for the timers: lease_duration > renew_deadline > 1.2 x retry_period. That
rule alone does not prevent split brain: `rules` warns if a leader can outlast a standby's wait.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace

from protocols.api import (
    SECOND,
    Assumptions,
    BrokenRule,
    DeleteLock,
    Environment,
    Group,
    Host,
    Invalid,
    NodeId,
    Preset,
    ProtocolSpec,
    Remark,
    Setting,
    Storage,
    Timers,
    message,
    parameter,
    record,
    require_timeout,
    scale_timers,
)
from protocols.common.image import Image
from protocols.common.script import Script, Sleep
from protocols.common.validation import seconds
from protocols.lease.base import (
    CLOCKS,
    NEVER,
    PPM,
    RequestId,
    clock_must_not_step,
    contender_role,
    reply_rules,
    server_role,
    unsafe_parameter,
)
from protocols.lease.connections import TcpContender, TcpServer

JITTER_FACTOR = 1.2
"""leaderelection.go: JitterFactor."""

DIAL_TIMEOUT = 30 * SECOND  # client-go transport/cache.go
READ_IDLE_TIMEOUT = 30 * SECOND  # apimachinery pkg/util/net/http.go
PING_TIMEOUT = 15 * SECOND  # the same
SERVER_TIMEOUT = 60 * SECOND  # kube-apiserver --request-timeout


@dataclass(frozen=True, slots=True)
class KubernetesParameters:
    """LeaderElectionConfig, with the defaults of controller-runtime and kube-controller-manager."""

    nodes: int = parameter(3, "count", "Number of replicas of the controller, which may be 1.", 1)
    lease_duration: int = parameter(
        15 * SECOND,
        "duration",
        "How long other contenders wait after the last observed renewal before they take over "
        "(LeaseDuration). Must be greater than renew_deadline, and is rounded down to whole seconds.",
        1,
        kind="lease",
    )
    renew_deadline: int = parameter(
        10 * SECOND,
        "duration",
        "How long the leader retries a renewal before it steps down (RenewDeadline). Must be greater than "
        "1.2 x retry_period.",
        1,
        kind="renew_deadline",
    )
    retry_period: int = parameter(
        2 * SECOND,
        "duration",
        "Interval between attempts to renew the Lease (RetryPeriod). A waiting contender tries to acquire "
        "the Lease at random intervals of 1 to 2.2 times this value.",
        1,
        kind="renewal",
    )
    request_timeout: int = parameter(
        0,
        "duration",
        "How long a contender waits for a reply (Timeout in rest.Config). With 0, leadersim chooses the "
        "value that the preset's program would use. Without a preset, that is half of renew_deadline, but "
        "at least 1 s.",
        0,
    )
    timeout_rule: str = parameter(
        "half-renew-deadline",
        "text",
        "How the program derives its request timeout: half of renew_deadline but at least 1 s, as "
        "Kubernetes' components and controller-runtime do (half-renew-deadline), all of it as OpenShift "
        "does (renew-deadline), or not at all, which leaves the API server's limit of 60 s (none).",
        one_of=("half-renew-deadline", "renew-deadline", "none"),
        requires="not request_timeout",
        internal=True,
    )
    http2: bool = parameter(
        True,
        "flag",
        "Use HTTP/2, which keeps its connection after a request has timed out, until a ping fails. HTTP/1.1 "
        "(DISABLE_HTTP2) opens a new one.",
    )
    release_on_cancel: bool = parameter(
        False,
        "flag",
        "Release the Lease when the leader gets SIGTERM or fails to renew (ReleaseOnCancel), so that its "
        "successor need not wait for it to expire.",
    )
    release_checks_holder: bool = parameter(
        False,
        "flag",
        "Release the Lease only if it still names this contender, as client-go 0.38 does. In 0.34 to 0.37, a "
        "replaced leader can release the Lease of its successor.",
        requires="release_on_cancel",
        kind="safeguard",
        mitigation=(True, "needs client-go 0.38"),
    )
    hold_for: int = parameter(
        0,
        "duration",
        "How long a leader runs before its context is cancelled. 0 means indefinitely.",
        0,
        kind="hold_time",
        internal=True,
    )
    identities: str = parameter(
        "",
        "text",
        "Comma-separated fixed identities of the contenders, which must be distinct. If the list is too "
        "short, each remaining contender generates a new identity at each start.",
    )
    is_leader: str = parameter(
        "callbacks",
        "text",
        "How the application decides that it is the leader: between OnStartedLeading and OnStoppedLeading "
        "(callbacks), or by calling IsLeader(), which compares identities and ignores expiry (identity).",
        one_of=("callbacks", "identity"),
        kind="validity",
        mitigation=("callbacks", "a component that loses its lease has to restart"),
    )
    clock: str = parameter(
        "monotonic",
        "text",
        "The clock on which contenders measure the lease: monotonic, or wall (unsafe).",
        one_of=CLOCKS,
        internal=True,
    )
    unsafe: bool = unsafe_parameter()

    @property
    def effective_values(self) -> dict[str, int]:
        """Return the duration that the Lease stores, which has whole seconds, in ns."""
        return {"lease_duration": self.lease_duration // SECOND * SECOND}

    @property
    def timeout(self) -> int:
        """Return how long one request may take, in ns."""
        derived = {
            "half-renew-deadline": max(self.renew_deadline // 2, SECOND),
            "renew-deadline": self.renew_deadline,
        }
        return self.request_timeout or derived.get(self.timeout_rule, SERVER_TIMEOUT)

    @property
    def acting(self) -> int:
        """Return how long a leader may act after the reply to its last renewal, in ns, without a release."""
        return self.retry_period + self.renew_deadline

    @property
    def acting_with_release(self) -> int:
        """Return `acting`, plus the time until a release that gets no reply is given up, in ns."""
        if self.release_on_cancel:
            return self.acting + min(self.timeout, self.renew_deadline)
        return self.acting

    @property
    def unnoticed(self) -> int:
        """Return for how long a standby may miss renewals, in ns, because it compares whole seconds."""
        return SECOND if self.retry_period < SECOND else 0

    @property
    def waiting(self) -> int:
        """Return the shortest time from the last renewal until a standby takes over, in ns."""
        return self.lease_duration // SECOND * SECOND - self.unnoticed

    def identity(self, number: int) -> str:
        """Return the fixed identity of the contender with this zero-based index, or "" if it has none."""
        names = [name.strip() for name in self.identities.split(",")] if self.identities else []
        return names[number] if number < len(names) else ""


def check_timers(lease: int, deadline: int, retry: int) -> Iterator[str]:
    """Yield the errors of NewLeaderElector: lease_duration > renew_deadline > 1.2 x retry_period, in ns."""
    if lease <= deadline:
        yield (
            f"lease_duration ({seconds(lease)}) must be greater than renew_deadline ({seconds(deadline)}), "
            "or others take over while the leader still tries to renew"
        )
    if deadline <= JITTER_FACTOR * retry:
        yield (
            f"renew_deadline ({seconds(deadline)}) must be greater than retry_period x {JITTER_FACTOR} "
            f"({seconds(int(JITTER_FACTOR * retry))}), or the leader cannot retry a failed renewal"
        )


def check(parameters: KubernetesParameters) -> Iterator[str]:
    """Yield an error message for each rule that the parameters break.

    What client-go and the API server accept runs, even if it is unsafe; see `rules`.
    """
    if parameters.lease_duration < SECOND:
        yield Invalid(
            "lease_duration must be at least 1 s, because the API server rejects a Lease of 0 whole seconds"
        )
    if parameters.unsafe:
        return
    yield from check_timers(parameters.lease_duration, parameters.renew_deadline, parameters.retry_period)
    yield from clock_must_not_step("clock", parameters.clock)
    names = [parameters.identity(number) or f"n{number + 1}" for number in range(parameters.nodes)]
    if len(dict.fromkeys(names)) < len(names):
        yield (
            f"identities must differ, or several contenders treat the Lease as their own: {', '.join(names)}"
        )


def derive_timers(parameters: KubernetesParameters, timeout_ns: int) -> Timers:
    """Return the timers for a `timeout`. A Lease stores its duration in whole seconds."""
    require_timeout(timeout_ns, step_ns=SECOND)
    return scale_timers(parameters, timeout_ns)


def notices(parameters: KubernetesParameters) -> Iterator[str]:
    """Yield a line for each value that is derived or rounded."""
    lease = parameters.lease_duration
    timeout = parameters.timeout
    if not parameters.request_timeout:
        origin = {
            "half-renew-deadline": "half of renew_deadline, and at least 1 s",
            "renew-deadline": "equal to renew_deadline",
            "none": "the API server's limit; this program sets none",
        }
        yield Remark(f"request_timeout is {seconds(timeout)} ({origin.get(parameters.timeout_rule)})")
    if lease % SECOND:
        yield f"lease_duration is rounded down to {lease // SECOND} s, because the Lease stores whole seconds"
    if parameters.release_on_cancel and not parameters.release_checks_holder:
        yield Remark("a replaced leader can release its successor's Lease, as in client-go 0.34 to 0.37")


def rules(parameters: KubernetesParameters, environment: Environment) -> Iterator[BrokenRule]:
    """Yield the rules that the timers break on this network."""
    yield from _margin_rules(parameters, environment)
    stated = replace(parameters, request_timeout=parameters.timeout)
    yield from reply_rules("request_timeout", check, stated, environment)


def _margin_rules(parameters: KubernetesParameters, environment: Environment) -> Iterator[BrokenRule]:
    """Yield a rule if a standby may take the Lease while its partitioned leader still acts."""
    acting = parameters.acting_with_release
    waiting = parameters.waiting
    latest = acting + environment.contender_round_trip_ns
    # A rolling update runs a second replica even if `nodes` is 1.
    if acting > waiting:
        code = "stale-leader-after-partition"
    elif latest >= waiting and parameters.nodes > 1:
        code = "no-safety-margin"
    else:
        return
    yield BrokenRule(
        code,
        ("lease_duration", "renew_deadline", "retry_period"),
        {"lease_duration": ((latest + parameters.unnoticed) // SECOND + 1) * SECOND},
        "client-go, tools/leaderelection/leaderelection.go: renew and release",
        {"acting": acting / SECOND, "waiting": waiting / SECOND},
    )


def _divide_margin(parameters: KubernetesParameters) -> Assumptions:
    """Return the assumptions under which at most one contender leads at a time.

    Half of the margin between `acting` and `waiting` is allotted to clock drift: two rates within p of true
    time have a ratio of at most (1 + p) / (1 - p). The rest is allotted to the delay of a reply. Without a
    margin, no bound on either makes the timers safe; see `assume`. The API server never judges an expiry, so
    its clock does not matter, and its pause only makes replies late.
    """
    acting = parameters.acting
    waiting = parameters.waiting
    if acting >= waiting:
        return Assumptions(pause_ns=0, roles=("contender",))
    ratio = (1 + waiting / acting) / 2
    rate = (ratio - 1) / (ratio + 1)
    delay = int(waiting / (1 + rate) - acting / (1 - rate))
    return Assumptions(
        clock_rate_ppm=int(rate * PPM), pause_ns=0, delay_ns=max(delay, 0), roles=("contender",)
    )


def assume(parameters: KubernetesParameters) -> Iterator[Assumptions]:
    """Yield the assumptions of exclusive leadership: a leader must stop before its Lease expires.

    IsLeader() only compares identities, so a partitioned leader that relies on it never stops. Otherwise, if
    the timers leave a margin, the guarantee holds until a leader uses it up by a release after a failed
    renewal (`LeaderElector.run`) or by a late reply (`LeaderElector._watch_margin`), releases the Lease of
    its successor (`LeaderElector.release`), or repeats a renewal time (`LeaderElector._watch_wall_clock`).
    """
    yield _divide_margin(parameters)
    if parameters.unsafe:
        return
    exclusive = ("exclusive_leadership", "token_order")
    if parameters.is_leader == "callbacks" and parameters.acting < parameters.waiting:
        yield Assumptions(properties=exclusive)
    else:
        yield Assumptions(
            properties=exclusive, unguaranteed_because="a leader may act after its Lease has expired"
        )


# Messages -----------------------------------------------------------------------------------------


@record
class LeaderElectionRecord:
    """The contents of a Lease. The times come from the writer's wall clock and are only informational."""

    holder_identity: str
    lease_duration_seconds: int
    acquire_time: int
    renew_time: int
    leader_transitions: int

    def round_for_comparison(self) -> LeaderElectionRecord:
        """Return the record as LeaseLock.Get serialises it for comparison, with times in whole seconds."""
        return LeaderElectionRecord(
            self.holder_identity,
            self.lease_duration_seconds,
            self.acquire_time // SECOND,
            self.renew_time // SECOND,
            self.leader_transitions,
        )


@record
class StoredLease:
    """A Lease as the API server stores it, with the version used for compare-and-swap."""

    record: LeaderElectionRecord
    resource_version: int


@record
class DeletedLease:
    """Records a deletion. It has a version too, so that a new Lease never repeats one of the old."""

    resource_version: int


@message
class GetLease:
    """Read the Lease."""

    request: RequestId

    label = "get Lease"


@message
class GetReply:
    """The Lease, or None if it does not exist."""

    request: RequestId
    lease: StoredLease | None

    @property
    def label(self) -> str:
        """The name of this message in diagrams."""
        if self.lease is None:
            return "Lease not found"
        return "Lease is held" if self.lease.record.holder_identity else "Lease is free"


@message
class CreateLease:
    """Create the Lease, unless there is one."""

    request: RequestId
    record: LeaderElectionRecord

    label = "create Lease"


@message
class UpdateLease:
    """Replace the Lease if it still has `resource_version`, or unconditionally if that is None."""

    request: RequestId
    record: LeaderElectionRecord
    resource_version: int | None

    @property
    def label(self) -> str:
        """The name of this message in diagrams."""
        if not self.record.holder_identity:
            return "release Lease"
        return "acquire Lease" if self.record.acquire_time == self.record.renew_time else "renew Lease"


@message
class WriteReply:
    """The Lease as written, or None on a conflict (it already exists, or its version has changed)."""

    request: RequestId
    lease: StoredLease | None

    @property
    def label(self) -> str:
        """The name of this message in diagrams."""
        return "conflict" if self.lease is None else "Lease written"


@message
class Ping:
    """An HTTP/2 health check, which the server echoes."""

    request: RequestId

    label = "ping"
    is_contact = False


# The API server -----------------------------------------------------------------------------------


class ApiServer(TcpServer):
    """An API server that stores one Lease durably without interpreting it."""

    def __init__(self, host: Host, group: Group, parameters: KubernetesParameters, image: Image) -> None:
        super().__init__(
            host,
            {
                GetLease: self.on_get,
                CreateLease: self.on_create,
                UpdateLease: self.on_update,
                Ping: self.on_ping,
            },
        )
        self.handlers = {DeleteLock: self.on_delete_lock}
        self._identities = {node: parameters.identity(number) for number, node in enumerate(group.contenders)}
        self.lease = image.last(StoredLease)
        self._version = self.lease.resource_version if self.lease else 0
        deleted = image.last(DeletedLease)
        if deleted is not None and deleted.resource_version > self._version:
            self.lease = None
            self._version = deleted.resource_version

    def on_get(self, source: NodeId, asked: GetLease) -> None:
        """Answer with the Lease."""
        self.reply(source, GetReply(asked.request, self.lease))

    def on_create(self, source: NodeId, asked: CreateLease) -> None:
        """Create the Lease, or answer that it exists."""
        written = self._write(asked.record) if self.lease is None else None
        self.reply(source, WriteReply(asked.request, written))

    def on_update(self, source: NodeId, asked: UpdateLease) -> None:
        """Replace the Lease, or report a conflict: its version has changed, or none has its UID any more."""
        lease = self.lease
        current = lease is not None and asked.resource_version in (None, lease.resource_version)
        self.reply(source, WriteReply(asked.request, self._write(asked.record) if current else None))

    def on_ping(self, source: NodeId, ping: Ping) -> None:
        """Echo the ping."""
        self.reply(source, ping)

    def on_delete_lock(self, source: NodeId, command: DeleteLock) -> None:
        """Delete the Lease if it names one of the owners, as `kubectl delete lease` does."""
        holders = [node for node in command.owners if self._is_held_by(node)]
        if holders:
            self.lease = None
            self._version += 1
            self.host.save(DeletedLease(self._version))
        for holder in holders:
            self.host.note("lock_deleted", command.serial, holder)

    def _is_held_by(self, node: NodeId) -> bool:
        if self.lease is None:
            return False
        holder = self.lease.record.holder_identity
        return holder == self._identities[node] if self._identities[node] else holder.startswith(f"{node}_")

    def _write(self, record: LeaderElectionRecord) -> StoredLease:
        self._version += 1
        self.lease = StoredLease(record, self._version)
        self.host.save(self.lease)
        return self.lease


# The contender ------------------------------------------------------------------------------------


class LeaderElector(TcpContender):
    """A contender that acquires the Lease, renews it, and steps down after renew_deadline without success.

    It leads from OnStartedLeading until its context is cancelled. Leadership does not expire by the clock, so
    a leader that resumes from a pause keeps leading until its renewal loop fails.
    """

    def __init__(self, host: Host, group: Group, parameters: KubernetesParameters, image: Storage) -> None:
        super().__init__(host, clock=parameters.clock, release_on_stop=parameters.release_on_cancel)
        self.parameters = parameters
        self.server = group.servers[0]
        self.fixed_identity = parameters.identity(group.contenders.index(host.id))
        self.node_of = {parameters.identity(number): node for number, node in enumerate(group.contenders)}
        self.identity = ""
        self.observed: StoredLease | None = None  # observedRecord, with its resourceVersion
        self.observed_time = 0
        self._compared: LeaderElectionRecord | None = None  # observedRawRecord
        self._noted_holder: NodeId | None = None  # of the last `lease_observed`
        self._pinged_at: int | None = None
        self._health = host.timer("health check", self._check_health)
        self._slack = parameters.unnoticed + (_divide_margin(parameters).delay_ns or 0)
        self._changed: tuple[LeaderElectionRecord | None, int] = None, 0  # see `_watch_margin`
        self._latest_renewal_s = 0  # see `_watch_wall_clock`
        self._round_trip = 0  # from that change to the latest successful write
        self._margin = host.timer("margin", self._on_margin_used)

    def run(self) -> Script:
        """Call client-go's Run, and exit when the lease is lost, as every program in the presets does.

        After a voluntary release, and with `is_leader: identity`, the program calls Run again instead.
        """
        parameters = self.parameters
        if parameters.http2:
            self._health.set(READ_IDLE_TIMEOUT)
        while True:
            if not self.identity or parameters.is_leader == "callbacks":
                self._start_anew()
            yield from self._acquire()
            self._on_started_leading()
            cancelled: bool = yield from self._renew()
            if cancelled:
                self._on_stopped_leading("cancelled")
            else:
                self.host.narrate(
                    "could not renew the Lease within the renew deadline of {deadline_ns}",
                    deadline_ns=parameters.renew_deadline,
                )
            if parameters.release_on_cancel:
                if not cancelled:
                    self.host.note(
                        "condition_broken", "exclusive_leadership", "went on leading during its release"
                    )
                yield from self.release(self.term)
            if not cancelled and parameters.is_leader == "callbacks":
                # The context of a leader that failed to renew is cancelled only here, after the release.
                self._on_lease_lost()
                return
            yield Sleep(self._jitter())

    def _start_anew(self) -> None:
        """Adopt the fixed identity, or a new one (hostname_uuid) that must wait for the old lease to end."""
        new = f"{self.host.id}_{self.host.random.randrange(0, 1 << 62):x}"
        self.identity = self.fixed_identity or new
        self.observed = self._compared = None

    def _acquire(self) -> Script:
        while not (yield from self._try_acquire_or_renew(None)):
            yield Sleep(self._jitter())

    def _renew(self) -> Script:
        """Renew until renew_deadline is missed (return False) or the context is cancelled (return True).

        The first renewal is immediate, and each later one starts retry_period after the last success. The
        deadline is counted from the start of each renewal.
        """
        self.begin_tenure(self.parameters.hold_for)
        while (yield from self._renew_until(self.host.now() + self.parameters.renew_deadline)):
            yield from self.rest(self.parameters.retry_period)
        return self.is_tenure_over()

    def _renew_until(self, deadline: int) -> Script:
        """Try immediately, then every retry_period. Return whether a try succeeded before `deadline`."""
        now = self.host.now
        period = self.parameters.retry_period
        first = now()
        while (began := now()) < deadline and not self.is_tenure_over():
            if (yield from self._try_acquire_or_renew(deadline)):
                return True
            # As with a Go ticker, a tick that passed during a slow attempt fires immediately.
            tick = began + period - (began - first) % period
            yield from self.rest(max(min(tick, deadline) - now(), 0))
        return False

    def _try_acquire_or_renew(self, deadline: int | None) -> Script:
        """Return whether this contender now holds the Lease. Requests time out at `deadline`."""
        now = self.clock()
        wall = self.host.wall()
        # Fast path: skip the read, because the Lease has usually not changed.
        if self._is_leader() and self._is_lease_valid(now) and (yield from self._update(wall, deadline)):
            return True
        reply: GetReply | None = yield from self._ask(GetLease(self.next_request()), deadline)
        if reply is None:
            self.host.narrate("failed to read the Lease from {server}", server=self.server)
            return False
        if reply.lease is None:
            if self.observed is not None:
                self.host.narrate("found that the Lease no longer existed, and tried to create it")
            create = CreateLease(self.next_request(), self._record(wall, wall, 0))
            return (yield from self._write(create, deadline))
        self._observe(reply.lease)
        if not self._is_leader():
            self._narrate_lease(reply.lease.record, now)
            if reply.lease.record.holder_identity and self._is_lease_valid(now):
                return False
            self.host.note("campaigned", reply.lease.record.leader_transitions + 2)
        return (yield from self._update(wall, deadline))

    def _narrate_lease(self, record: LeaderElectionRecord, now: int) -> None:
        """Tell how this contender judges a Lease that it does not hold."""
        holder = self._node_of(record.holder_identity)
        narrate = self.host.narrate
        lease_ns = record.lease_duration_seconds * SECOND
        if not holder:
            narrate("found the Lease released")
        elif self.term is not None:
            narrate("found the Lease held by {holder} when it tried to renew it", holder=holder)
        elif self._is_lease_valid(now):
            sentence = (
                "found the Lease held by {holder}, and had to wait until it was unchanged for {lease_ns}"
            )
            narrate(sentence, holder=holder, lease_ns=lease_ns)
        else:
            sentence = "had seen no renewal by {holder} for {silence_ns}, and tried to take the Lease"
            narrate(sentence, holder=holder, silence_ns=now - self.observed_time)

    def _node_of(self, identity: str) -> NodeId:
        return self.node_of.get(identity) or identity.partition("_")[0]

    def _update(self, wall: int, deadline: int | None) -> Script:
        """Replace the observed record with this contender's. A change of holder counts as a transition."""
        assert self.observed is not None
        old = self.observed.record
        if self._is_leader():
            record = self._record(old.acquire_time, wall, old.leader_transitions)
        else:
            record = self._record(wall, wall, old.leader_transitions + 1)
        version = self.observed.resource_version
        return (yield from self._write(UpdateLease(self.next_request(), record, version), deadline))

    def release(self, term: int | None) -> Script:
        """Write a one-second record without a holder, if this contender last saw itself lead (tryRelease)."""
        deadline = self.host.now() + self.parameters.renew_deadline
        while True:
            reply: GetReply | None = yield from self._ask(GetLease(self.next_request()), deadline)
            if reply is None or reply.lease is None or not self._is_leader():
                return
            lease = reply.lease
            if lease.record.holder_identity != self.identity:
                if self.parameters.release_checks_holder:
                    return
                self.host.note(
                    "condition_broken", "exclusive_leadership", "released the Lease of its successor"
                )
            wall = self.host.wall()
            record = LeaderElectionRecord("", 1, wall, wall, lease.record.leader_transitions)
            update = UpdateLease(self.next_request(), record, lease.resource_version)
            outcome: WriteReply | None = yield from self._ask(update, deadline)
            if outcome is None or self._accept_write(outcome):  # only a conflict is retried
                return

    def _write(self, request: CreateLease | UpdateLease, deadline: int | None) -> Script:
        """Acquire or renew the Lease with this request, and return whether that succeeded."""
        compared = request.record.round_for_comparison()
        if compared != self._changed[0]:
            self._changed = compared, self.host.now()
        self._watch_wall_clock(compared)
        reply: WriteReply | None = yield from self._ask(request, deadline)
        written = self._accept_write(reply)
        if written:
            self._watch_margin()
        return written

    def _accept_write(self, reply: WriteReply | None) -> bool:
        if reply is None or reply.lease is None:
            return False
        self.observed = reply.lease
        self._note_observation()
        return True

    def _watch_wall_clock(self, compared: LeaderElectionRecord) -> None:
        """Report a renewal whose time this leader may have written before, as its wall clock was set back.

        This is not part of client-go. A standby that last read the earlier record sees no change, and takes
        the Lease while the leader still renews it.
        """
        renewal_s = compared.renew_time
        if not self._is_leader() or renewal_s >= self._latest_renewal_s:
            self._latest_renewal_s = renewal_s
        elif renewal_s >= compared.acquire_time:
            for property in ("exclusive_leadership", "token_order"):
                self.host.note("condition_broken", property, "renewed after its wall clock was set back")

    def _watch_margin(self) -> None:
        """Report if this leadership outlasts the Lease because a write succeeded late.

        This is not part of client-go. The simulator measures the delay of packets, but a write is also late
        if TCP retransmits its reply, or if it repeats the renewal time of a write that timed out. A standby
        counts from the first write that looks like this one.
        """
        self._round_trip = self.host.now() - self._changed[1]
        late = self._round_trip - self._slack
        if late <= 0:
            self._margin.cancel()
        elif late < self.parameters.acting:
            self._margin.set(self.parameters.acting - late)
        else:  # a successor may lead already
            self.host.note("reply_late", "exclusive_leadership", self._round_trip)
            self.host.note("reply_late", "token_order", self._round_trip)

    def _on_margin_used(self) -> None:
        if self.term is not None:
            self.host.note("reply_late", "exclusive_leadership", self._round_trip)

    def _observe(self, lease: StoredLease) -> None:
        """Record the Lease that was read. The observation time advances only if it looks different."""
        self.observed = lease
        compared = lease.record.round_for_comparison()
        if compared != self._compared:
            self._compared = compared
            self._note_observation()
        holder = lease.record.holder_identity
        if holder not in ("", self.identity):
            self.learn(self._node_of(holder), lease.record.leader_transitions + 1)

    def _note_observation(self) -> None:
        assert self.observed is not None
        self.observed_time = self.clock()
        record = self.observed.record
        holder = self._node_of(record.holder_identity) if record.holder_identity else None
        if self._noted_holder not in (None, holder):
            self.host.note("lease_observed", self._noted_holder, 0)
        if self._is_leader():  # it gives up if the next renewal misses its deadline
            self.host.note(
                "lease_observed", holder, self.parameters.retry_period + self.parameters.renew_deadline
            )
        elif holder is not None:
            self.host.note("lease_observed", holder, record.lease_duration_seconds * SECOND)
        self._noted_holder = holder
        if self.parameters.is_leader == "identity":
            if self._is_leader():
                self._lead()
            else:
                self.lose("observed another holder")

    def _is_leader(self) -> bool:
        """Return IsLeader(): whether the last observed holder has this contender's identity."""
        return self.observed is not None and self.observed.record.holder_identity == self.identity

    def _is_lease_valid(self, now: int) -> bool:
        """Return whether the duration stored in the record has not yet elapsed since it was observed."""
        assert self.observed is not None
        return self.observed_time + self.observed.record.lease_duration_seconds * SECOND > now

    def _on_started_leading(self) -> None:
        if self.parameters.is_leader == "callbacks":
            self._lead()

    def _on_stopped_leading(self, reason: str) -> None:
        if self.parameters.is_leader == "callbacks":
            self.lose(reason)

    def _on_lease_lost(self) -> None:
        self.lose("renewal failed")
        self.host.exit("leader election lost")

    def _lead(self) -> None:
        assert self.observed is not None
        self.lead(self.observed.record.leader_transitions + 1)

    def _record(self, acquire_time: int, renew_time: int, transitions: int) -> LeaderElectionRecord:
        lasts = self.parameters.lease_duration // SECOND
        return LeaderElectionRecord(self.identity, lasts, acquire_time, renew_time, transitions)

    def _ask(self, request: object, deadline: int | None) -> Script:
        """Return the reply, or None. The request timeout includes the time to connect."""
        now = self.host.now
        end = min(now() + self.parameters.timeout, NEVER if deadline is None else deadline)
        if now() >= end or not (yield from self.connect(self.server, min(end - now(), DIAL_TIMEOUT))):
            return None
        reply = yield self.call(self.server, request, max(end - now(), 0))
        if reply is None and not self.parameters.http2:
            self.disconnect(self.server)
        return reply

    def _check_health(self) -> None:
        """Ping an idle HTTP/2 connection, and close it if nothing arrives in time."""
        connection = self.connection(self.server)
        now = self.host.now()
        pinged_at = self._pinged_at
        self._pinged_at = None
        if connection is None:
            self._health.set(READ_IDLE_TIMEOUT)
        elif pinged_at is not None and connection.heard_at < pinged_at:
            self._health.set(READ_IDLE_TIMEOUT)
            self.disconnect(self.server)
            self._script.on_refused(self.server)
        elif now < connection.heard_at + READ_IDLE_TIMEOUT:
            self._health.set(connection.heard_at + READ_IDLE_TIMEOUT - now)
        else:
            self._pinged_at = now
            self._health.set(PING_TIMEOUT)
            connection.send(Ping(self.next_request()))

    def _jitter(self) -> int:
        """Return the delay between attempts to acquire, in ns: retry_period x (1 + U(0, 1.2))."""
        period = self.parameters.retry_period
        return period + self.host.random.randrange(0, int(JITTER_FACTOR * period))


def _preset(
    name: str,
    summary: str,
    release: str,
    files: str,
    timers: tuple[int, int, int],
    rule: str,
    releases_lease: bool,
    fixed: tuple[str, ...] = (),
) -> Preset:
    names = "lease_duration", "renew_deadline", "retry_period"
    values: dict[str, object] = {key: length * SECOND for key, length in zip(names, timers, strict=True)}
    values |= {"timeout_rule": rule, "release_on_cancel": releases_lease}
    settings = {key: Setting(value, f"{release}: {files}") for key, value in values.items()}
    return Preset(name, summary, settings, release, fixed)


_COMPILED_IN = ("release_checks_holder",)
"""What the flags --leader-elect-* of Kubernetes' own components cannot change."""
_LIBRARY_GO = "openshift/library-go of October 2026"
_LIBRARY_GO_FILES = "pkg/config/leaderelection and controllercmd/builder.go"

PRESETS = (
    _preset(
        "controller-runtime", "Operators built with controller-runtime, Kubebuilder or the Operator SDK",
        "controller-runtime 0.25", "pkg/manager/internal.go and pkg/leaderelection",
        (15, 10, 2), "half-renew-deadline", False,
    ),
    _preset(
        "kube-controller-manager", "kube-controller-manager, which does not release its Lease on SIGTERM",
        "Kubernetes 1.37", "cmd/kube-controller-manager/app and resourcelock.NewFromKubeconfig",
        (15, 10, 2), "half-renew-deadline", False, _COMPILED_IN,
    ),
    _preset(
        "kube-scheduler", "kube-scheduler, which releases its Lease on SIGTERM",
        "Kubernetes 1.37", "cmd/kube-scheduler/app/options and resourcelock.NewFromKubeconfig",
        (15, 10, 2), "half-renew-deadline", True, _COMPILED_IN,
    ),
    _preset(
        "client-go", "The example program of client-go; the library itself has no defaults",
        "client-go 0.37", "examples/leader-election/main.go",
        (60, 15, 5), "none", True,
    ),
    _preset(
        "openshift", "OpenShift's operators", _LIBRARY_GO, _LIBRARY_GO_FILES,
        (137, 107, 26), "renew-deadline", True,
    ),
    _preset(
        "openshift-single-node", "OpenShift's operators on a single-node cluster", _LIBRARY_GO,
        _LIBRARY_GO_FILES,
        (270, 240, 60), "renew-deadline", True,
    ),
)  # fmt: skip

SPEC = ProtocolSpec(
    name="kubernetes",
    deviations_of="kubernetes",
    summary="Kubernetes client-go leaderelection: compare-and-swap on a Lease, timed by local clocks",
    parameters=KubernetesParameters,
    roles=(contender_role(LeaderElector), server_role(ApiServer)),
    check=check,
    derive_timers=derive_timers,
    term_name="transition",
    assumptions=assume,
    exclusive_leadership=True,
    presets=PRESETS,
    rules=rules,
    notices=notices,
    not_modelled=(
        ("servers", "the model has one API server, and `nodes` counts the controller's replicas"),
        ("grace_period", "to model a leader that steps down late, add the delay to renew_deadline"),
    ),
    restart="kubelet",
)
