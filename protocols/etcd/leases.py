"""When a lease of etcd expires, and how it is renewed.

All members know which leases there are (`store.py`). Only the Raft leader, the *primary*, knows when
they expire: it keeps a deadline for each on its own clock. After a change of leaders the new primary
gives each lease its whole TTL again, and an election timeout more. If a checkpoint recorded how much
of the TTL remained, the lease gets that instead of the whole.

Source: `server/lease/lessor.go`; `server/etcdserver/v3_server.go` (LeaseRenew), `server.go`
(revokeExpiredLeases).
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass

from protocols.api import MS, SECOND, NodeId
from protocols.etcd.messages import LeaseCheckpoint, LeaseId, LeaseRevoke, Renew, RenewReply
from protocols.etcd.parameters import EtcdParameters
from protocols.raft.service import Member

SCAN_INTERVAL = 500 * MS
RETRY_INTERVAL = 50 * MS
"""How long a member waits before it hands a renewal to the leader again."""
NOT_FOUND, NOT_PRIMARY = 0, -1

Answer = Callable[[int], None]
"""Called with the TTL in ns, `NOT_FOUND` or `NOT_PRIMARY`."""


@dataclass(slots=True)
class Lease:
    """A lease in the replicated state. `remaining_ns` is from the last checkpoint; 0: the whole TTL."""

    ttl_ns: int
    remaining_ns: int = 0


class Lessor:
    """The deadlines of all leases while this member is the primary, and what happens at them."""

    def __init__(self, member: Member, parameters: EtcdParameters, leases: dict[LeaseId, Lease]) -> None:
        self._member = member
        self._parameters = parameters
        self._leases = leases
        self.primary = False
        # Times on the local clock.
        self.expiry: dict[LeaseId, int] = {}
        self._retry_at: dict[LeaseId, int] = {}  # when to propose again that a lease is revoked
        self._checkpoint_at: dict[LeaseId, int] = {}
        self._waiting: dict[LeaseId, list[Answer]] = {}  # renewals, until a lease is revoked or recorded
        self._phase = 0
        self._scan_at = 0  # 0: no scan is planned
        self._scan = member.host.timer("lease scan", self._on_scan)

    def start(self) -> None:
        """Draw the phase of the scans, which a process keeps for its life."""
        self._phase = self._member.host.random.randrange(0, SCAN_INTERVAL)

    def promote(self) -> None:
        """Become the primary: each lease gets what remains of it and an election timeout more."""
        self.primary = True
        for lease in self._leases:
            self._begin(lease, self._parameters.election)
        self._plan_scan(self._leases)

    def demote(self) -> None:
        """Stop being the primary: forget all deadlines, and send waiting renewals elsewhere."""
        self.primary = False
        for times in (self.expiry, self._retry_at, self._checkpoint_at):
            times.clear()
        self._scan.cancel()
        self._scan_at = 0
        waiting, self._waiting = self._waiting, {}
        for answers in waiting.values():
            for answer in answers:
                answer(NOT_PRIMARY)

    # What was applied ----------------------------------------------------------------------------

    def granted(self, lease: LeaseId) -> None:
        """Set the deadline of a new lease."""
        if self.primary:
            self._begin(lease, 0)
            self._plan_scan([lease])

    def revoked(self, lease: LeaseId) -> None:
        """Forget a lease that is gone, and say so to those that wanted to renew it."""
        for times in (self.expiry, self._retry_at, self._checkpoint_at):
            times.pop(lease, None)
        for answer in self._waiting.pop(lease, ()):
            answer(NOT_FOUND)

    def recorded(self, lease: LeaseId) -> None:
        """Plan the next checkpoint after one, or go on with the renewals that cleared the last one."""
        if not self._leases[lease].remaining_ns:
            for answer in self._waiting.pop(lease, ()):
                self._renew(lease, answer)
        elif self.primary:
            self._plan_checkpoint(lease)
            self._plan_scan([lease])

    # Renewals ------------------------------------------------------------------------------------

    def renew(self, lease: LeaseId, answer: Answer) -> None:
        """Give a lease its whole TTL again, if this member still leads."""

        def renewed(ttl_ns: int) -> None:
            if ttl_ns > 0:
                self._member.host.note("session_renewed", lease, ttl_ns)
            answer(ttl_ns)

        def then(certain: bool) -> None:
            if certain:
                self._renew(lease, renewed)
            else:
                answer(NOT_PRIMARY)

        self._ensure_leadership(then)

    def _renew(self, lease: LeaseId, answer: Answer) -> None:
        if lease not in self._leases:
            answer(NOT_FOUND)
        elif self.expiry[lease] <= self._member.host.now():
            self._waiting.setdefault(lease, []).append(answer)
        elif self._leases[lease].remaining_ns:
            # The next leader must not go on from the old checkpoint. The lease may end meanwhile.
            self._waiting.setdefault(lease, []).append(answer)
            self._member.propose(LeaseCheckpoint(((lease, 0),)))
        else:
            ttl_ns = self._leases[lease].ttl_ns
            self.expiry[lease] = self._member.host.now() + ttl_ns
            answer(ttl_ns)
            self._plan_scan([lease])

    def _ensure_leadership(self, then: Callable[[bool], None]) -> None:
        """Call `then(True)` if this member still leads and has applied what was committed so far."""
        if self._parameters.ensure_leadership:
            self._member.read_index(lambda certain: then(certain and self.primary))
        else:
            then(True)

    # Deadlines -----------------------------------------------------------------------------------

    def _begin(self, lease: LeaseId, extra_ns: int) -> None:
        known = self._leases[lease]
        self.expiry[lease] = self._member.host.now() + (known.remaining_ns or known.ttl_ns) + extra_ns
        self._plan_checkpoint(lease)

    def _plan_checkpoint(self, lease: LeaseId) -> None:
        """Plan a checkpoint if the lease lives longer than the interval between them."""
        known, every = self._leases[lease], self._parameters.lease_checkpoint_interval
        if every and (known.remaining_ns or known.ttl_ns) > every:
            self._checkpoint_at[lease] = self._member.host.now() + every

    def _due_at(self, lease: LeaseId) -> int:
        end = max(self.expiry[lease], self._retry_at.get(lease, 0))
        return min(end, self._checkpoint_at.get(lease, end))

    def _plan_scan(self, leases: Iterable[LeaseId]) -> None:
        """Scan at the first turn of the loop at which something is due about one of these leases.

        The loop of a real member turns all the time. The turns left out here would find nothing.
        """
        at = min(map(self._due_at, leases), default=0)
        if not at or 0 < self._scan_at <= at:
            return
        self._scan_at = at
        now = self._member.host.now()
        first = SCAN_INTERVAL - (now - self._phase) % SCAN_INTERVAL
        later = max(0, at - now - first)
        self._scan.set(first - (-later // SCAN_INTERVAL) * SCAN_INTERVAL)

    def _on_scan(self) -> None:
        """Revoke the leases that have expired, and replicate what remains of long ones."""
        self._scan_at, now = 0, self._member.host.now()
        expired = [id for id, at in self.expiry.items() if max(at, self._retry_at.get(id, 0)) <= now]
        if expired:
            self._retry_at.update(dict.fromkeys(expired, now + self._parameters.member_timeout))
            self._revoke(expired)
        remaining = self._due_checkpoints(now)
        if remaining:
            self._member.propose(LeaseCheckpoint(remaining))
        self._plan_scan(self.expiry)

    def _revoke(self, leases: list[LeaseId]) -> None:
        def then(certain: bool) -> None:
            if certain:
                for lease in leases:
                    self._member.propose(LeaseRevoke(lease))

        for lease in leases:
            self._member.host.note("session_expired", lease)
        self._ensure_leadership(then)

    def _due_checkpoints(self, now: int) -> tuple[tuple[LeaseId, int], ...]:
        """Return what remains of the leases whose checkpoint is due, rounded up to whole seconds."""
        due = [id for id, at in self._checkpoint_at.items() if at <= now]
        for id in due:
            del self._checkpoint_at[id]
        rest = ((id, -(-(self.expiry[id] - now) // SECOND) * SECOND) for id in due)
        return tuple((id, ns) for id, ns in rest if 0 < ns < self._leases[id].ttl_ns)


@dataclass(slots=True)
class Forwarded:
    """A renewal that was handed to `leader`; None: it waits until a leader is known."""

    lease: LeaseId
    answer: Answer
    deadline: int  # on the local clock
    leader: NodeId | None = None


class Renewals:
    """The renewals that clients ask of one member. The primary does them, another member hands them on."""

    def __init__(self, member: Member, parameters: EtcdParameters, lessor: Lessor) -> None:
        self._member = member
        self._timeout = parameters.member_timeout
        self._lessor = lessor
        self._forwarded: dict[int, Forwarded] = {}
        self._ticket = member.host.now()  # above those of earlier incarnations
        self._retry_at = 0  # 0: not set
        self._retry = member.host.timer("renewal retry", self._on_retry)

    def renew(self, lease: LeaseId, answer: Answer) -> None:
        """Renew a lease here or at the leader; `answer` is called when it is done or timed out."""
        if self._lessor.primary:
            self._lessor.renew(lease, answer)
            return
        self._ticket += 1
        forwarded = Forwarded(lease, answer, self._member.host.now() + self._timeout)
        self._forwarded[self._ticket] = forwarded
        self._forward(self._ticket, forwarded)
        self._plan_retry()

    def on_renew(self, source: NodeId, message: Renew) -> None:
        """Renew a lease for another member."""

        def answer(ttl_ns: int) -> None:
            self._member.host.send(source, RenewReply(message.ticket, ttl_ns))

        if self._lessor.primary:
            self._lessor.renew(message.lease, answer)
        else:
            answer(NOT_PRIMARY)

    def on_renew_reply(self, source: NodeId, message: RenewReply) -> None:
        """Pass the answer on; try again if it did not come from the primary."""
        forwarded = self._forwarded.get(message.ticket)
        if forwarded is None:
            return
        if message.ttl_ns == NOT_PRIMARY:
            forwarded.leader = None
            self._plan_retry()
        else:
            del self._forwarded[message.ticket]
            forwarded.answer(message.ttl_ns)

    def on_refused(self, leader: NodeId) -> None:
        """Ask the next leader for what was handed to a process that has ended."""
        for forwarded in self._forwarded.values():
            if forwarded.leader == leader:
                forwarded.leader = None
                self._plan_retry()

    def _forward(self, ticket: int, forwarded: Forwarded) -> None:
        leader = self._member.leader_id
        if leader is not None and leader != self._member.id:
            forwarded.leader = leader
            self._member.host.send(leader, Renew(ticket, forwarded.lease))

    def _plan_retry(self) -> None:
        """Look soon if a renewal has no leader, else now and then for those that time out."""
        if not self._forwarded:
            return
        unsent = any(forwarded.leader is None for forwarded in self._forwarded.values())
        length = RETRY_INTERVAL if unsent else SCAN_INTERVAL
        at = self._member.host.now() + length
        if not self._retry_at or at < self._retry_at:
            self._retry_at = at
            self._retry.set(length)

    def _on_retry(self) -> None:
        now, self._retry_at = self._member.host.now(), 0
        for ticket, forwarded in list(self._forwarded.items()):
            if forwarded.deadline <= now:
                del self._forwarded[ticket]
                forwarded.answer(NOT_PRIMARY)
            elif forwarded.leader is None and self._lessor.primary:
                del self._forwarded[ticket]
                self._lessor.renew(forwarded.lease, forwarded.answer)
            elif forwarded.leader is None:
                self._forward(ticket, forwarded)
        self._plan_retry()
