"""Find the outages of a run, their causes, and whether the protocol recovered in time.

An *outage* is a period without an effective leader (see `analysis.measures.timeline`) after the first one.
It is a *failover* if it ends with a new leadership, of another node or of the same one, and an *interruption*
if the same leadership resumes. A *handover* is a failover that a planned fault began, such as `stop`. A lock
that was released on purpose is *idle*, which is not an outage. Outages are never merged.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from operator import attrgetter
from typing import Literal

from analysis.measures.state_history import FaultSpan, started
from analysis.measures.timeline import Interval, Timeline, overlaps_ns
from protocols.api import RELEASED
from sim.trace.records import FaultStarted, Followed, Led, Record, RunStarted, Stalled

Kind = Literal["failover", "handover", "interruption", "idle"]


@dataclass(frozen=True, slots=True)
class Transition:
    """The period from one effective leader to the next. It has no duration if the two overlap.

    Attributes:
        kind: What the period is. One that had not ended with the run is a failover or a handover.
        fault: The fault that most likely caused it, if any.
        cause: The action of that fault, "none" if no fault had struck yet, or "unknown".
        old: The event that began the previous leadership.
        new: The same for the next effective leader, or None if the run ended first.
        winner: The first election of a new leader, which may fail before it serves.
        quorum_lost_ns: When the old leader lost contact with a majority, or `from_ns`.
        recovery_ns: The part of the period in which a leader could be elected.
        downtime_ns: The part of the period before the scenario's `duration`.
    """

    from_ns: int
    to_ns: int
    kind: Kind
    fault: FaultStarted | None
    cause: str
    old: Led
    new: Led | None
    winner: Led | None
    quorum_lost_ns: int
    recovery_ns: int
    downtime_ns: int

    @property
    def duration_ns(self) -> int:
        """The duration, which is only a lower bound unless the cluster `recovered`."""
        return self.to_ns - self.from_ns

    @property
    def recovered(self) -> bool:
        """Whether there was an effective leader again before the run ended."""
        return self.new is not None

    @property
    def election_ns(self) -> int | None:
        """The time until the next leader was elected, or None if none was."""
        return None if self.winner is None else max(0, self.winner.at_ns - self.from_ns)

    @property
    def until_outage_ns(self) -> int:
        """How long the old leader remained effective after the fault."""
        return 0 if self.fault is None else max(0, self.from_ns - self.fault.at_ns)


def transitions(
    records: Sequence[Record], line: Timeline, faults: Sequence[FaultSpan]
) -> Iterator[Transition]:
    """Yield the transitions that began within the scenario's `duration`, in time order."""
    start, changes, causes = started(records), line.changes, Causes(started(records), faults)
    led = [record for record in records if type(record) is Led]
    released = {(r.at_ns, r.node) for r in records if type(r) is Followed and r.reason in RELEASED}
    stalls = {record.since_ns for record in records if type(record) is Stalled}
    gaps = dict(zip(line.gaps, overlaps_ns(line.gaps, line.electable), strict=True))
    for i in range(1, len(changes)):
        old, (since, new, quorum_lost_ns) = changes[i - 1].leader, changes[i]
        if old is None or since > start.duration_ns:
            continue
        to = since
        if new is None:
            to, new, _ = changes[i + 1] if i + 1 < len(changes) else (line.to_ns, None, 0)
        fault, cause = causes.at(since, old.node, old.at_ns, since in stalls)
        is_planned = fault is not None and fault.planned and old.node in fault.targets
        kind: Kind
        if new is old:
            kind = "interruption"
        elif is_planned:
            kind = "handover"
        else:
            kind = "failover"
        # A slow acquisition after a fault is an outage, as when the next waiter has crashed.
        is_normal = to - since <= start.acquire_bound_ns or not causes.any_until(to)
        if (
            (since, old.node) in released
            and new
            and is_normal
            and not (is_planned and _is_recent(fault, since, start))
        ):
            kind, fault, cause = "idle", None, "none"
        first = bisect_left(led, since, key=attrgetter("at_ns"))
        winner = led[first] if first < len(led) and led[first].at_ns <= to else None
        if new is not None and new.at_ns < since:
            winner = None if new is old else new
        downtime_ns = 0 if kind == "idle" else min(to, start.duration_ns) - since
        recovery_ns = gaps.get((since, to), 0)
        yield Transition(
            since, to, kind, fault, cause, old, new, winner, quorum_lost_ns, recovery_ns, downtime_ns
        )


def _is_recent(fault: FaultStarted | None, at_ns: int, start: RunStarted) -> bool:
    return fault is not None and 0 <= at_ns - fault.at_ns <= start.acquire_bound_ns


class Causes:
    """Finds the fault that most likely caused an event. It must be asked in time order.

    A fault that has ended can still be the cause, for example of a lease that expires afterwards. It is
    considered for a fifth of the recovery bound, which by default is twice the protocol's longest timer.
    """

    def __init__(self, start: RunStarted, faults: Sequence[FaultSpan]) -> None:
        self._start = start
        self._memory_ns = start.recovery_bound_ns // 5 + start.client_timeout_ns
        self._later = [span for span in reversed(faults) if not span.start.missed]
        self._first_ns = self._later[-1].from_ns if self._later else None
        self._near: list[FaultSpan] = []

    def at(
        self, at_ns: int, leader: str, elected_ns: int = 0, is_stall: bool = False
    ) -> tuple[FaultStarted | None, str]:
        """Return the fault and the name of the cause (see `Transition`) of something that befell `leader`.

        Faults that hit the leader, a majority or all stores come first: those that have just started, then
        the active ones, those about to start, and those that have ended. A later fault can be the cause of a
        stall, which is dated from the start of the write that the fault interrupted. A fault that had ended
        well before the leader was elected, at `elected_ns`, is not the cause.
        """
        start, timeout_ns = self._start, self._start.client_timeout_ns
        while self._later and self._later[-1].from_ns <= at_ns + timeout_ns:
            self._near.append(self._later.pop())
        self._near = [span for span in self._near if span.to_ns >= at_ns - self._memory_ns]
        hit = {node for span in self._near for node in span.start.targets}
        vital = {leader}
        if 2 * len(hit.intersection(start.servers) - vital) >= len(start.servers):
            vital.update(start.servers)
        if hit.issuperset(start.resources):
            vital.update(start.resources)

        def rank(span: FaultSpan) -> tuple[int, int]:
            fault = span.start
            if span.to_ns < elected_ns - timeout_ns or (span.from_ns > at_ns and not is_stall):
                return 5, 0
            if vital.isdisjoint(fault.targets):
                is_history = fault.category in _GONE and span.from_ns < max(
                    at_ns - self._memory_ns, elected_ns
                )
                return 5 if span.from_ns > at_ns or (is_history and span.to_ns > at_ns) else 4, -span.from_ns
            if span.from_ns > at_ns:
                return 2, span.from_ns
            if span.from_ns >= at_ns - timeout_ns:
                return -(leader in fault.targets), -span.from_ns
            return (1, -span.from_ns) if span.to_ns > at_ns else (3, -span.to_ns)

        best = min(self._near, key=rank, default=None)
        if best is not None and rank(best)[0] < 5:
            return best.start, best.start.action
        # Until the first fault, the run is identical to the fault-free run of its seed.
        return None, "none" if self._first_ns is None or self._first_ns > at_ns else "unknown"

    def any_until(self, to: int) -> bool:
        """Return whether a fault was active between shortly before the last time asked and `to`."""
        return bool(self._near) or (bool(self._later) and self._later[-1].from_ns < to)


_GONE = ("crash", "stop")
_IN_TIMELINE = (*_GONE, "pause", "partition")
"""The categories of faults whose whole effect the timeline sees. Any other fault may prevent a leader."""


def recovery_timeouts(start: RunStarted, line: Timeline, faults: Sequence[FaultSpan]) -> Iterator[Interval]:
    """Yield each period without an effective leader or an obstacle that lasted for the recovery bound."""
    obstacles = [span for span in faults if span.start.category not in _IN_TIMELINE and not span.start.missed]
    for since, to in line.unobstructed:
        if to - since < start.recovery_bound_ns:
            continue
        for span in obstacles:
            if span.to_ns > max(since, span.from_ns) and span.from_ns < to:
                if span.from_ns - since >= start.recovery_bound_ns:
                    yield since, span.from_ns
                since = span.to_ns
        if to - since >= start.recovery_bound_ns:
            yield since, to
