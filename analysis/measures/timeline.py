"""Replay a trace to find which clients were served, and which nodes considered themselves leader.

`sim.trace.cluster_state` defines an *effective* and an *impaired* leader. A client is *served* while it
reaches an effective leader and is not *failing*. A client is failing from when it sends a request that does
not succeed in time until its next timely success. After a holder has released a lock on purpose, clients
still count as served until the next holder is overdue.

A *stale leader* is any node, paused or running, that still considers itself leader after a successor was
elected. `split_brain` finds the intervals of split brain in the moments of a timeline.

A state holds from one instant to the next, so a state that begins and ends within an instant has no duration.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from functools import cached_property
from itertools import pairwise
from operator import attrgetter, itemgetter
from typing import NamedTuple

from analysis.measures.interruptions import Interruption
from analysis.measures.state_history import instants, started
from analysis.measures.succession import (
    Impairments,
    Leader,
    LockRelease,
    Replacement,
    Succession,
    possible_releases,
)
from sim.trace.cluster_state import DISTURBANCES, State
from sim.trace.records import (
    ClientFailed,
    Crashed,
    FaultContinued,
    FaultStarted,
    Followed,
    Led,
    NodeAssessed,
    Paused,
    Record,
    Resumed,
    Stalled,
    Started,
)

Interval = tuple[int, int]
_AT = attrgetter("at_ns")


class OutageReason(StrEnum):
    """Why clients are not served, other than that an election has yet to take place."""

    NO_QUORUM = "no quorum"  # no contender reaches a working majority of the servers
    NO_CANDIDATE = "no candidate"  # as when all contenders are down
    NO_ELECTION = "no election possible"  # as when the only lock server is down
    UNREACHABLE = "leader unreachable"  # there is a leader, but clients do not reach it
    NO_STORE = "store unreachable"  # there is a leader, but it does not reach the store
    STALLED = "leader stalled"  # there is a leader, but its writes take longer than the client timeout
    FAILING = "requests failed"  # clients reach an effective leader, but get no timely success


class Moment(NamedTuple):
    """What holds from `at_ns` until the next moment.

    Attributes:
        effective: The effective leaders.
        reached: The fraction of the clients that reach one of them. Without clients it is 0 or 1.
        served: The part of `reached` that is not failing.
        leaders: The term and name of each running node that considers itself leader.
        has_stale_leader: Whether there is a stale leader.
        is_unobstructed: Whether no leader is effective, although no crash, pause or partition prevents one.
        can_elect: Whether any contender could be elected.
        reason: Why some clients are not served, if it is not merely for want of an election.
    """

    at_ns: int
    effective: tuple[Leader, ...]
    reached: float
    served: float
    leaders: tuple[tuple[int, str], ...]
    has_stale_leader: bool
    is_unobstructed: bool
    can_elect: bool
    reason: OutageReason | None = None


@dataclass
class Timeline:
    """The state of one run over time.

    Attributes:
        moments: The states in time order. The last one holds when the run ends.
        replacements: The leaders that were replaced, or were due to be when the run ended.
        releases: The times that a lock was released on purpose.
        impairments: When each contender was impaired.
        harmful_faults: The faults that directly left more clients unserved, each with its time.
        interruptions: The crashes and pauses that faults and the liveness check made.
        paused_leaders: The leaders that are paused at the end, if they can act alone when they resume.
        blocked_reason: Why nobody can be elected at the end, if the settings are responsible, or else "".
    """

    to_ns: int
    moments: list[Moment] = field(default_factory=list)
    replacements: list[Replacement] = field(default_factory=list)
    releases: list[LockRelease] = field(default_factory=list)
    impairments: Impairments = field(default_factory=Impairments)
    harmful_faults: list[tuple[int, FaultStarted]] = field(default_factory=list)
    interruptions: list[Interruption] = field(default_factory=list)
    paused_leaders: tuple[str, ...] = ()
    blocked_reason: str = ""

    def intervals(self, holds: Callable[[Moment], object]) -> list[Interval]:
        """Return the maximal, half-open intervals in which a condition holds, in time order."""
        found, since_ns = [], None
        for moment in self.moments:
            if holds(moment):
                if since_ns is None:
                    since_ns = moment.at_ns
            elif since_ns is not None:
                found.append((since_ns, moment.at_ns))
                since_ns = None
        if since_ns is not None and since_ns < self.to_ns:
            found.append((since_ns, self.to_ns))
        return found

    @cached_property
    def gaps(self) -> list[Interval]:
        """When there was no effective leader, including before the first one and while a lock was idle."""
        return self.intervals(lambda moment: not moment.effective)

    @cached_property
    def unclaimed(self) -> list[Interval]:
        """When no running node considered itself leader."""
        return self.intervals(lambda moment: not moment.leaders)

    @cached_property
    def unobstructed(self) -> list[Interval]:
        """The parts of `gaps` in which no crash, pause or partition prevented a leader."""
        return self.intervals(attrgetter("is_unobstructed"))

    @cached_property
    def blocked(self) -> list[Interval]:
        """When nobody could be elected."""
        return self.intervals(lambda moment: not moment.can_elect)

    @cached_property
    def stale_leader(self) -> list[Interval]:
        """When there was a stale leader."""
        return self.intervals(attrgetter("has_stale_leader"))

    def between(self, from_ns: int, to_ns: int) -> list[tuple[Moment, int]]:
        """Return the moments between two times, each with its duration within them."""
        if from_ns >= to_ns:
            return []
        moments = self.moments[self.index_at(from_ns) : bisect_left(self.moments, to_ns, key=_AT)]
        limits = [from_ns, *map(_AT, moments[1:]), min(to_ns, self.to_ns)]
        return [(moment, to - since) for moment, (since, to) in zip(moments, pairwise(limits), strict=True)]

    def index_at(self, at_ns: int) -> int:
        """Return the position in `moments` of the one that holds at a time."""
        return bisect_right(self.moments, at_ns, key=_AT) - 1

    def first_harmful_fault(self, from_ns: int, to_ns: int) -> FaultStarted | None:
        """Return the first of `harmful_faults` between two times, inclusive, if there is any."""
        index = bisect_left(self.harmful_faults, from_ns, key=itemgetter(0))
        if index < len(self.harmful_faults) and self.harmful_faults[index][0] <= to_ns:
            return self.harmful_faults[index][1]
        return None

    def downtime_ns(self, from_ns: int, to_ns: int) -> int:
        """Return for how long the average client was not served between two times."""
        parts = self.between(from_ns, to_ns)
        return sum(round((1 - moment.served) * duration_ns) for moment, duration_ns in parts)

    def reasons_ns(self, from_ns: int, to_ns: int) -> Counter[OutageReason]:
        """Return the part of `downtime_ns` that each reason accounts for."""
        times: Counter[OutageReason] = Counter()
        for moment, duration_ns in self.between(from_ns, to_ns):
            if moment.reason:
                times[moment.reason] += round((1 - moment.served) * duration_ns)
        return times

    def electable_ns(self, from_ns: int, to_ns: int) -> int:
        """Return for how long a leader could be elected between two times."""
        return max(0, to_ns - from_ns) - overlap_ns(self.blocked, from_ns, to_ns)


def timeline(records: Sequence[Record]) -> Timeline:
    """Compute the timeline of a whole run.

    Raises:
        ValueError: The records do not begin with RunStarted.
    """
    releases = possible_releases(records)
    scan = _Scan(State(started(records)), Timeline(records[-1].at_ns), releases)
    for at_ns, simultaneous in instants(_with_marks(records, releases.values())):
        changed = [scan.apply(record) for record in simultaneous]
        if any(changed) or at_ns == 0:
            scan.evaluate(at_ns)
    return scan.finish()


class _Overdue(NamedTuple):
    """The stalled writes of a leadership, or the failures of a client, go up or down by `step`."""

    at_ns: int
    of: tuple[str, int] | str
    step: int


class _Deadline(NamedTuple):
    """A time at which a released lock becomes overdue unless it was acquired."""

    at_ns: int


def _with_marks(records: Sequence[Record], releases: Iterable[LockRelease]) -> Sequence[Record]:
    """Insert the start and end of each stall and failure, and the deadline of each released lock."""
    end = records[-1]
    marks: list[_Overdue | _Deadline] = [
        _Deadline(each.due_ns) for each in releases if each.due_ns <= end.at_ns
    ]
    for record in records:
        if type(record) is Stalled:
            marks.append(_Overdue(record.since_ns, (record.node, record.term), 1))
            # Unless the run ended with an effective leader, its end has only cut the stall short.
            if record.until_ns < end.at_ns or getattr(end, "reason", "") == "duration":
                marks.append(_Overdue(record.until_ns, (record.node, record.term), -1))
        elif type(record) is ClientFailed:
            marks.append(_Overdue(record.since_ns, record.node, 1))
            if record.until_ns < end.at_ns:
                marks.append(_Overdue(record.until_ns, record.node, -1))
    return sorted([*records, *marks], key=_AT) if marks else records


class _Scan:
    """Applies trace events to the state of the cluster, and extends a `Timeline`."""

    def __init__(
        self, cluster: State, line: Timeline, releases: Mapping[tuple[int, str], LockRelease]
    ) -> None:
        self._cluster, self._line, self._releases = cluster, line, releases
        self._succession = Succession(cluster)
        self._overdue: Counter[tuple[str, int] | str] = Counter()  # by (node, term), or by client
        self._stale: set[str] = set()
        self._interrupted: dict[str, Interruption] = {}
        self._faults: list[FaultStarted] = []  # those that have hit a node so far
        self._acting: tuple[int, FaultStarted | None] = -1, None  # when a fault last acted, and which
        self._cause: FaultStarted | None = None  # of the latest disturbance, whose assessments follow it
        self._exited = ""  # the node that ended its own process in that disturbance
        self._reached_before = 0.0  # just before `_cause` acted

    def apply(self, record: Record) -> bool:
        """Apply one event, and return whether it can change the timeline."""
        kind = type(record)
        if kind is _Overdue:
            self._overdue[record.of] += record.step
        if kind is _Overdue or kind is _Deadline:
            return True
        if kind is NodeAssessed:
            self._line.impairments.update(record, self._cause, record.node == self._exited)
        elif kind is Led:
            self._elected(record)
        elif kind is Followed or kind is Crashed:
            self._stale.discard(record.node)
            release = self._releases.get((record.at_ns, record.node))
            self._succession.stepped_down(record.at_ns, record.node, release)
        elif kind is FaultStarted and not record.missed:
            self._faults.append(record)
            self._acting = record.at_ns, record
        elif kind is FaultContinued:
            self._acting = record.at_ns, self._continued(record)
        # A leader that crashes steps down first, and that is when its clients lose it.
        if kind in DISTURBANCES or (kind is Followed and record.reason == "crashed"):
            self._attribute_to(self._cause_of(record), record.at_ns)
            self._exited = record.node if _is_own_exit(record) else ""
        if kind in (Crashed, Paused, Started, Resumed):
            self._note_interruption(record)
        return self._cluster.apply(record)

    def _note_interruption(self, record: Crashed | Paused | Started | Resumed) -> None:
        """End the node's interruption, and begin one if a fault or the liveness check has hit it."""
        if not isinstance(record, Paused) and record.node in self._interrupted:
            self._interrupted.pop(record.node).end = record
        if isinstance(record, Started | Resumed):
            return
        if isinstance(record, Paused) or record.cause == "crash" or self._cause is not None:
            interruption = Interruption(record, self._cause)
            self._interrupted[record.node] = interruption
            self._line.interruptions.append(interruption)

    def _elected(self, led: Led) -> None:
        terms = self._cluster.leader_terms
        if terms.get(led.node) == led.term:
            return
        self._succession.elected(led)
        self._stale.discard(led.node)
        for node, term in terms.items():
            if node != led.node:
                self._stale.add(node if term <= led.term else led.node)

    def _continued(self, step: FaultContinued) -> FaultStarted | None:
        """Return the fault that a step continues, or None for a later flap, whose effect is ambiguous."""
        started_by = (f for f in reversed(self._faults) if (f.fault, f.targets) == (step.fault, step.targets))
        fault = next(started_by, None)
        if fault and fault.intermittent and fault.at_ns < step.at_ns:
            return None
        return fault

    def _attribute_to(self, fault: FaultStarted | None, at_ns: int) -> None:
        """Attribute what follows to a fault, and record the previous one if it left clients unserved."""
        if fault is self._cause:
            return
        reached = self._reached(at_ns, self._cluster.effective_leaders())
        if self._cause and reached < self._reached_before:
            self._line.harmful_faults.append((at_ns, self._cause))
        self._cause, self._reached_before = fault, reached

    def _cause_of(self, record: Record) -> FaultStarted | None:
        """Return the fault that directly brought an event about, if any.

        A fault acts right after its `FaultStarted` or `FaultContinued`. Only SIGTERM and a full disk end a
        process later.
        """
        if type(record) is Crashed:
            if record.cause == "stop" and record.node in self._cluster.stopping:
                return self._cluster.stopping[record.node]
            if record.cause == "disk full":
                of_disk = (
                    f for f in reversed(self._faults) if f.category == "disk" and record.node in f.targets
                )
                return next(of_disk, None)
        at_ns, fault = self._acting
        return fault if at_ns == record.at_ns and not _is_own_exit(record) else None

    def evaluate(self, at_ns: int) -> None:
        """Record the state that holds from `at_ns` on."""
        self._attribute_to(None, at_ns)
        cluster, line = self._cluster, self._line
        stalled = [node for node, term in cluster.leader_terms.items() if self._overdue[node, term]]
        cluster.raise_fence(stalled)
        effective, can_elect = cluster.effective_leaders(stalled), cluster.can_elect()
        named = tuple(self._succession.leaders[node] for node in effective)
        reached = self._reached(at_ns, effective)
        served = self._served(reached, effective)
        reason = self._reason(reached, stalled) if served < 1 else None
        leaders = tuple(
            (term, node) for node, term in cluster.leader_terms.items() if node in cluster.running
        )
        is_unobstructed = not effective and can_elect and not self._is_obstructed(leaders)
        line.moments.append(
            Moment(
                at_ns, named, reached, served, leaders, bool(self._stale), is_unobstructed, can_elect, reason
            )
        )

    def _served(self, reached: float, effective: Collection[str]) -> float:
        clients = self._cluster.running_clients
        if not any(self._overdue[client] for client in clients):
            return reached
        reaching = [each for each in clients if reached == 1 or self._cluster.reaches_any(each, effective)]
        return sum(not self._overdue[client] for client in reaching) / len(clients)

    def _reason(self, reached: float, stalled: Collection[str]) -> OutageReason | None:
        cluster = self._cluster
        if reached:
            return OutageReason.FAILING if reached == 1 else OutageReason.UNREACHABLE
        if not cluster.can_elect():
            if cluster.election.blocked == "no quorum":
                return OutageReason.NO_QUORUM
            if cluster.election.blocked == "no candidate":
                return OutageReason.NO_CANDIDATE
            return OutageReason.NO_ELECTION
        newest = max(cluster.leader_terms, key=cluster.leader_terms.__getitem__, default=None)
        if newest is None or newest in self._stale or cluster.is_impaired(newest):
            return None
        if cluster.start.resources and not cluster.reaches_resource(newest):
            return OutageReason.NO_STORE
        if not cluster.share_reaching([newest]):
            return OutageReason.UNREACHABLE
        return OutageReason.STALLED if newest in stalled else None

    def _reached(self, at_ns: int, effective: Collection[str]) -> float:
        # Between two runs of a scheduled job, nobody tries to acquire the lock.
        if self._succession.is_free(at_ns) and (self._cluster.start.schedule_ns or self._cluster.can_elect()):
            return 1.0
        return self._cluster.share_reaching(effective)

    def _is_obstructed(self, leaders: Sequence[tuple[int, str]]) -> bool:
        """Return whether something other than the protocol may be why there is no effective leader.

        Many correct protocols cannot elect during a partial partition. None replaces a leader that keeps its
        quorum but reaches no client or not the store. A primary may have to wait for its replicas.
        """
        cluster, start = self._cluster, self._cluster.start
        sound = [(term, node) for term, node in leaders if cluster.nodes[node].has_quorum]
        if any(not cluster.share_reaching([node]) for _, node in sound):
            return True
        if start.replication and sound:
            return bool(cluster.cut) or not cluster.running >= {*start.contenders, *start.clients}
        if start.resources:
            if not any(map(cluster.reaches_resource, cluster.running.intersection(start.contenders))):
                return True
            if any(not self._is_slow(node, term) for term, node in sound):
                return True
        return cluster.has_partial_partition()

    def _is_slow(self, node: str, term: int) -> bool:
        return bool(self._overdue[node, term]) and self._cluster.reaches_resource(node)

    def finish(self) -> Timeline:
        """Close what is open at the end of the run, and return the timeline."""
        cluster, line = self._cluster, self._line
        self._succession.finish(line.to_ns, line.moments[-1].effective)
        line.replacements, line.releases = self._succession.replacements, self._succession.releases
        line.blocked_reason = cluster.election.explanation
        if cluster.start.leaders_act_alone:
            line.paused_leaders = tuple(node for node in cluster.leader_terms if node not in cluster.running)
        return line


def _is_own_exit(record: Record) -> bool:
    return type(record) is Crashed and record.cause in ("exit", "watchdog")


def total_ns(intervals: Sequence[Interval]) -> int:
    """Return the total duration of the intervals."""
    return sum(to - since for since, to in intervals)


def overlap_ns(intervals: Sequence[Interval], from_ns: int, to_ns: int) -> int:
    """Return how much of some sorted and disjoint intervals lies between two times."""
    if not intervals:
        return 0
    first = bisect_right(intervals, from_ns, key=itemgetter(1))
    within = intervals[first : bisect_left(intervals, to_ns, key=itemgetter(0))]
    return sum(max(0, min(to, to_ns) - max(since, from_ns)) for since, to in within)
