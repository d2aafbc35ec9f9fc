"""Kubernetes leader election: client-go's LeaderElector on a Lease in the API server.

kube-controller-manager, kube-scheduler and most operators use it. Source: kubernetes/client-go,
tools/leaderelection/leaderelection.go and resourcelock; the names are those of that code.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Any

from protocols.api import (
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
    CLOCKS,
    PPM,
    Contender,
    Image,
    RequestId,
    clock_must_not_step,
    contender_role,
    one_of,
    seconds,
    server_role,
    unsafe_parameter,
)
from protocols.script import Call, Script, Sleep

JITTER_FACTOR = 1.2
"""leaderelection.go: JitterFactor."""


IS_LEADER = ("callbacks", "identity")


@dataclass(frozen=True, slots=True)
class KubernetesParameters:
    """LeaderElectionConfig, with the defaults of the core components."""

    nodes: int = parameter(3, "count", "Number of contenders.", 1)
    lease_duration: int = parameter(
        15 * SECOND,
        "duration",
        "How long other contenders wait after the last observed renewal before they take over "
        "(LeaseDuration). Must be whole seconds, and greater than renew_deadline.",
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
        "Interval between attempts to renew the Lease (RetryPeriod). Attempts to acquire it are 1 to 2.2 "
        "times as far apart.",
        1,
        kind="renewal",
    )
    request_timeout: int = parameter(
        5 * SECOND,
        "duration",
        "How long a contender waits for a reply before it treats the request as failed.",
        1,
    )
    release_on_cancel: bool = parameter(
        False,
        "flag",
        "Release the Lease when the leader shuts down or fails to renew (ReleaseOnCancel), so that its "
        "successor need not wait for it to expire.",
    )
    hold_for: int = parameter(
        0,
        "duration",
        "How long a leader runs before its context is cancelled. 0 means indefinitely.",
        0,
        kind="hold_time",
    )
    identities: str = parameter(
        "",
        "text",
        "Comma-separated fixed identities of the contenders, which must be distinct. If empty, each process "
        "start generates a new identity.",
    )
    is_leader: str = parameter(
        "callbacks",
        "text",
        "How the application decides that it is the leader: between OnStartedLeading and OnStoppedLeading "
        "(callbacks), or by calling IsLeader(), which compares identities and ignores expiry (identity).",
        choices=IS_LEADER,
        kind="validity",
        mitigation=("callbacks", "a component that loses its lease has to restart"),
    )
    clock: str = parameter(
        "monotonic",
        "text",
        "The clock on which contenders measure the lease: monotonic, or wall (unsafe).",
        choices=CLOCKS,
    )
    unsafe: bool = unsafe_parameter()

    def identity(self, number: int) -> str:
        """Return the fixed identity of the contender with this zero-based index, or "" if it has none."""
        names = [name.strip() for name in self.identities.split(",")] if self.identities else []
        return names[number] if number < len(names) else ""


def check(parameters: KubernetesParameters) -> Iterator[str]:
    """Yield an error message for each rule that the parameters break.

    NewLeaderElector enforces the two rules on renew_deadline too.
    """
    yield from one_of("is_leader", parameters.is_leader, IS_LEADER)
    yield from one_of("clock", parameters.clock, CLOCKS)
    if parameters.lease_duration < SECOND:
        yield ("lease_duration must be at least 1 s, because the Lease stores it in whole seconds")
    if parameters.unsafe:
        return
    lease, deadline, retry = parameters.lease_duration, parameters.renew_deadline, parameters.retry_period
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
    if lease % SECOND:
        yield (
            f"lease_duration ({seconds(lease)}) must be whole seconds, because the Lease stores it that way"
        )
    yield from clock_must_not_step("clock", parameters.clock)
    names = [parameters.identity(number) or f"n{number + 1}" for number in range(parameters.nodes)]
    if len(dict.fromkeys(names)) < len(names):
        yield (
            f"identities must differ, or several contenders treat the Lease as their own: {', '.join(names)}"
        )


def assume(parameters: KubernetesParameters) -> Assumptions:
    """Return the assumptions under which at most one contender leads at a time.

    A leader acts for up to retry_period + renew_deadline after its last successful renewal, while the others
    wait for lease_duration. Half of the difference is allotted to clock drift: two rates within p of true
    time have a ratio of at most (1 + p) / (1 - p). The rest is allotted to the delay of a reply.
    """
    acting = parameters.retry_period + parameters.renew_deadline
    if parameters.release_on_cancel:
        acting += min(parameters.request_timeout, parameters.renew_deadline)  # see LeaderElector.run
    ratio = max(1 + parameters.lease_duration / acting, 2) / 2
    rate = (ratio - 1) / (ratio + 1)
    delay = int(parameters.lease_duration / (1 + rate) - acting / (1 - rate))
    return Assumptions(clock_rate_ppm=int(rate * PPM), pause_ns=0, delay_ns=max(delay, 0))


def conditions(parameters: KubernetesParameters) -> dict[str, Assumptions | None]:
    """Return the conditions for exclusive leadership: a leader must stop before its Lease expires.

    IsLeader() only compares identities, so a partitioned leader that relies on it never stops. With
    `release_on_cancel`, a leader that failed to renew stops only when its release returns, and the reply may
    be lost. The guarantee then holds until the first such release (see `LeaderElector.run`).
    """
    if parameters.unsafe:
        return {}
    if parameters.is_leader == "identity":
        return {"exclusive_leadership": None}
    return {"exclusive_leadership": Assumptions()} if parameters.release_on_cancel else {}


# Messages -----------------------------------------------------------------------------------------


@record
class LeaderElectionRecord:
    """The contents of a Lease. The times come from the writer's wall clock and are only informational."""

    holder_identity: str
    lease_duration_seconds: int
    acquire_time: int
    renew_time: int
    leader_transitions: int


@record
class StoredLease:
    """A Lease as the API server stores it, with the version used for compare-and-swap."""

    record: LeaderElectionRecord
    resource_version: int


@message
class GetLease:
    """Read the Lease."""

    request: RequestId


@message
class GetReply:
    """The Lease, or None if it does not exist."""

    request: RequestId
    lease: StoredLease | None


@message
class CreateLease:
    """Create the Lease, unless there is one."""

    request: RequestId
    record: LeaderElectionRecord


@message
class UpdateLease:
    """Replace the Lease if it still has `resource_version`, or unconditionally if that is None."""

    request: RequestId
    record: LeaderElectionRecord
    resource_version: int | None


@message
class WriteReply:
    """The Lease as written, or None on a conflict (it already exists, or its version has changed)."""

    request: RequestId
    lease: StoredLease | None


# The API server -----------------------------------------------------------------------------------


class ApiServer:
    """An API server that stores one Lease durably without interpreting it."""

    def __init__(self, host: Host, group: Group, parameters: KubernetesParameters, image: Image) -> None:
        self.host = host
        self.lease = image.last(StoredLease)
        self.handlers: Mapping[type, Handler] = {
            GetLease: self.on_get,
            CreateLease: self.on_create,
            UpdateLease: self.on_update,
        }

    def start(self) -> None:
        """Do nothing: the server only reacts to requests."""

    def on_get(self, source: NodeId, asked: GetLease) -> None:
        """Answer with the Lease."""
        self.host.send(source, GetReply(asked.request, self.lease))

    def on_create(self, source: NodeId, asked: CreateLease) -> None:
        """Create the Lease, or answer that it exists."""
        written = self._write(asked.record) if self.lease is None else None
        self.host.send(source, WriteReply(asked.request, written))

    def on_update(self, source: NodeId, asked: UpdateLease) -> None:
        """Replace the Lease, or report a version conflict."""
        lease = self.lease
        current = lease is not None and asked.resource_version in (None, lease.resource_version)
        self.host.send(source, WriteReply(asked.request, self._write(asked.record) if current else None))

    def _write(self, record: LeaderElectionRecord) -> StoredLease:
        version = self.lease.resource_version + 1 if self.lease else 1
        self.lease = StoredLease(record, version)
        self.host.save(self.lease)
        return self.lease


# The contender ------------------------------------------------------------------------------------


class LeaderElector(Contender):
    """A contender that acquires the Lease, renews it, and steps down after renew_deadline without success.

    It leads from OnStartedLeading until its context is cancelled. Leadership does not expire by the clock, so
    a leader that resumes from a pause keeps leading until its renewal loop fails.
    """

    replies = (GetReply, WriteReply)

    def __init__(self, host: Host, group: Group, parameters: KubernetesParameters, image: Any) -> None:
        super().__init__(host, parameters.clock)
        self.parameters = parameters
        self.server = group.servers[0]
        self.fixed_identity = parameters.identity(group.contenders.index(host.id))
        self.node_of = {parameters.identity(number): node for number, node in enumerate(group.contenders)}
        self.identity = ""
        self.observed: StoredLease | None = None  # observedRecord, with its resourceVersion
        self.observed_time = 0

    def run(self) -> Script:
        """Call client-go's Run in a loop, modelling a component that is restarted after it stops leading.

        With `is_leader: identity`, the component does not exit and keeps its identity.
        """
        while True:
            if not self.identity or self.parameters.is_leader == "callbacks":
                self._start_anew()
            yield from self._acquire()
            self._started_leading()
            cancelled = yield from self._renew()
            if cancelled:
                self._stopped_leading("cancelled")
            if self.parameters.release_on_cancel:
                if not cancelled:
                    self.host.note("condition_broken", "exclusive_leadership")
                yield from self._release()
            # The context of a leader that failed to renew is cancelled only here, after the release.
            self._stopped_leading("renewal failed")
            yield Sleep(self._jitter())

    def _start_anew(self) -> None:
        """Adopt the fixed identity, or a new one (hostname_uuid) that must wait for the old lease to end."""
        new = f"{self.host.id}_{self.host.random.randrange(0, 1 << 62):x}"
        self.identity = self.fixed_identity or new
        self.observed = None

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
        tick = now()
        while now() < deadline and not self.is_tenure_over():
            if (yield from self._try_acquire_or_renew(deadline)):
                return True
            # As with a Go ticker, a tick that passed during a slow attempt fires immediately.
            tick = max(tick + self.parameters.retry_period, now())
            yield from self.rest(max(min(tick, deadline) - now(), 0))
        return False

    def _try_acquire_or_renew(self, deadline: int | None) -> Script:
        """Return whether this contender now holds the Lease. Requests time out at `deadline`."""
        now = self.clock()
        if self._is_leader() and self._is_lease_valid(now):
            # Fast path: skip the read, because the Lease has usually not changed.
            if (yield from self._update(deadline)):
                return True
            if deadline is not None and self.host.now() >= deadline:
                return False
        reply = yield self._ask(GetLease(self.next_request()), deadline)
        if reply is None:
            return False
        if reply.lease is None:
            record = self._record(self.host.wall(), 0)
            return self._written((yield self._ask(CreateLease(self.next_request(), record), deadline)))
        self._observe(reply.lease)
        if not self._is_leader():
            if reply.lease.record.holder_identity and self._is_lease_valid(now):
                return False
            self.host.note("campaigned", reply.lease.record.leader_transitions + 2)
        return (yield from self._update(deadline))

    def _update(self, deadline: int | None) -> Script:
        """Replace the observed record with this contender's. A change of holder counts as a transition."""
        assert self.observed is not None
        old = self.observed.record
        if self._is_leader():
            record = self._record(old.acquire_time, old.leader_transitions)
        else:
            record = self._record(self.host.wall(), old.leader_transitions + 1)
        version = self.observed.resource_version
        return self._written((yield self._ask(UpdateLease(self.next_request(), record, version), deadline)))

    def _release(self) -> Script:
        """Release the latest version of the Lease by writing a one-second record without a holder."""
        deadline = self.host.now() + self.parameters.renew_deadline
        reply = yield self._ask(GetLease(self.next_request()), deadline)
        if reply is None or reply.lease is None or not self._is_leader():
            return
        wall, transitions = self.host.wall(), reply.lease.record.leader_transitions
        record = LeaderElectionRecord("", 1, wall, wall, transitions)
        version = reply.lease.resource_version
        self._written((yield self._ask(UpdateLease(self.next_request(), record, version), deadline)))

    def _written(self, reply: WriteReply | None) -> bool:
        if reply is None or reply.lease is None:
            return False
        self.observed = reply.lease
        self._observed_now()
        return True

    def _observe(self, lease: StoredLease) -> None:
        """Record the Lease that was read. The observation time advances only if its contents changed."""
        changed = self.observed is None or self.observed.record != lease.record
        self.observed = lease
        if changed:
            self._observed_now()
        holder = lease.record.holder_identity
        if holder not in ("", self.identity):
            node = self.node_of.get(holder) or holder.partition("_")[0]
            self.learn(node, lease.record.leader_transitions + 1)

    def _observed_now(self) -> None:
        self.observed_time = self.clock()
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

    def _started_leading(self) -> None:
        if self.parameters.is_leader == "callbacks":
            self._lead()

    def _stopped_leading(self, reason: str) -> None:
        if self.parameters.is_leader == "callbacks":
            self.lose(reason)

    def _lead(self) -> None:
        assert self.observed is not None
        self.lead(self.observed.record.leader_transitions + 1)

    def _record(self, acquire_time: int, transitions: int) -> LeaderElectionRecord:
        lasts = self.parameters.lease_duration // SECOND
        return LeaderElectionRecord(self.identity, lasts, acquire_time, self.host.wall(), transitions)

    def _ask(self, message: Any, deadline: int | None) -> Call:
        timeout = self.parameters.request_timeout
        if deadline is not None:
            timeout = min(timeout, deadline - self.host.now())
        return self.call(self.server, message, max(timeout, 0))

    def _jitter(self) -> int:
        """Return the delay between attempts to acquire, in ns: retry_period x (1 + U(0, 1.2))."""
        period = self.parameters.retry_period
        return period + self.host.random.randrange(0, int(JITTER_FACTOR * period))


_CLIENT_GO = "client-go tools/leaderelection/leaderelection.go, LeaderElectionConfig"
_COMPONENT_BASE = "client-go resourcelock.NewFromKubeconfig: RenewDeadline / 2"

DEFAULTS = Preset(
    "kubernetes-defaults",
    "The defaults of the Kubernetes core components",
    {
        "lease_duration": Setting(15 * SECOND, f"{_CLIENT_GO}: core clients default to 15 seconds"),
        "renew_deadline": Setting(10 * SECOND, f"{_CLIENT_GO}: core clients default to 10 seconds"),
        "retry_period": Setting(2 * SECOND, f"{_CLIENT_GO}: core clients default to 2 seconds"),
        "request_timeout": Setting(5 * SECOND, _COMPONENT_BASE),
    },
)

SPEC = ProtocolSpec(
    name="kubernetes",
    summary="Kubernetes client-go leaderelection: compare-and-swap on a Lease, timed by local clocks",
    parameters=KubernetesParameters,
    roles=(contender_role(LeaderElector), server_role(ApiServer)),
    check=check,
    term_name="transition",
    assume=assume,
    exclusive_leadership=True,
    conditions=conditions,
    presets=(DEFAULTS, replace(DEFAULTS, name="kubernetes")),
)
