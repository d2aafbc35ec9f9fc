"""A contender, which runs client-go's LeaderElector."""

from protocols.api import (
    SECOND,
    Group,
    Host,
    NodeId,
    Storage,
)
from protocols.common.script import Script, Sleep
from protocols.lease.connections import TcpContender
from protocols.lease.settings import NEVER
from protocols.products.kubernetes.messages import (
    CreateLease,
    GetLease,
    GetReply,
    LeaderElectionRecord,
    Ping,
    StoredLease,
    UpdateLease,
    WriteReply,
)
from protocols.products.kubernetes.parameters import (
    DIAL_TIMEOUT,
    JITTER_FACTOR,
    PING_TIMEOUT,
    READ_IDLE_TIMEOUT,
    KubernetesParameters,
    divide_margin,
)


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
        self._slack = parameters.unnoticed + (divide_margin(parameters).delay_ns or 0)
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
