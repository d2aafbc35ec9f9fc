"""Find the outages of a run, and whether the protocol recovered in time.

An *outage* is a period in which some running client reaches no effective leader or, without clients, in which
there is none. The time before the first effective leader is not an outage, and neither is the time in which a
lock that was released on purpose can be acquired. Outages are never merged.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import dropwhile
from operator import attrgetter

from analysis.measures.leader_changes import LeaderChange
from analysis.measures.state_history import FaultHistory, FaultSpan
from analysis.measures.timeline import Hindrance, Interval, Timeline
from sim.trace.records import FaultStarted, RunStarted


@dataclass(frozen=True, slots=True)
class Outage:
    """One outage. `analysis.measures.columns` describes the attributes."""

    from_ns: int
    to_ns: int
    recovered: bool
    unserved: float
    downtime_ns: int
    fault: FaultStarted | None
    cause: str
    leader_change: bool
    hindrance: Hindrance | None = None
    hindered_ns: int = 0

    @property
    def duration_ns(self) -> int:
        """The duration, which is only a lower bound unless the cluster `recovered`."""
        return self.to_ns - self.from_ns

    @property
    def main_hindrance(self) -> Hindrance | None:
        """The `hindrance`, if it accounts for most of the downtime."""
        return self.hindrance if 2 * self.hindered_ns > self.downtime_ns else None


def outages(
    start: RunStarted, line: Timeline, faults: Sequence[FaultSpan], changes: Sequence[LeaderChange]
) -> Iterator[Outage]:
    """Yield the outages that began within the scenario's `duration`, in time order."""
    # A stall is dated from the start of its write, which may be that much earlier than the fault.
    margin_ns = start.client_timeout_ns
    history = FaultHistory(start, faults)
    was_healthy = True  # whether the run was free of outages until the first fault
    for from_ns, end_ns in _unserved(line):
        if from_ns > start.duration_ns:
            return
        to_ns = line.to_ns if end_ns is None else end_ns
        latest_ns = min(to_ns, from_ns + margin_ns)
        first = bisect_left(changes, from_ns, key=attrgetter("to_ns"))
        during = changes[first : bisect_right(changes, latest_ns, lo=first, key=attrgetter("from_ns"))]
        is_within = any(to_ns <= change.to_ns + margin_ns for change in during)
        fault = next((change.fault for change in during if change.fault), None)
        fault = fault or line.first_setback(from_ns, latest_ns)
        was_healthy = was_healthy and history.has_hit(latest_ns)
        if fault is None and not during and was_healthy:
            fault = history.only(from_ns - start.recovery_bound_ns, latest_ns)
        if fault and during and not is_within:
            # It has outlasted the change, which another fault that began in the meantime may explain.
            meanwhile = history.started(from_ns, during[-1].to_ns)
            if any(span.start.fault != fault.fault for span in meanwhile):
                fault = None
        hindrances = line.hindrances_ns(from_ns, min(to_ns, start.duration_ns))
        hindrance = max(hindrances, key=hindrances.__getitem__, default=None)
        yield Outage(
            from_ns,
            to_ns,
            recovered=end_ns is not None,
            unserved=line.downtime_ns(from_ns, to_ns) / (to_ns - from_ns) if to_ns > from_ns else 1.0,
            downtime_ns=line.downtime_ns(from_ns, min(to_ns, start.duration_ns)),
            fault=fault,
            cause=history.cause(fault, latest_ns),
            leader_change=is_within,
            hindrance=hindrance,
            hindered_ns=hindrances[hindrance] if hindrance else 0,
        )


def _unserved(line: Timeline) -> Iterator[tuple[int, int | None]]:
    """Yield the start of each outage, and its end or None."""
    since_ns = None
    for moment in dropwhile(lambda moment: not moment.effective, line.moments):
        if moment.served < 1 and since_ns is None:
            since_ns = moment.at_ns
        elif moment.served == 1 and since_ns is not None:
            yield since_ns, moment.at_ns
            since_ns = None
    if since_ns is not None:
        yield since_ns, None


_IN_TIMELINE = ("crash", "stop", "pause", "partition")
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
