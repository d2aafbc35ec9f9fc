"""Find the intervals of split brain, and describe each as an incident.

*Split brain* is two running leaders, of which the older can act without anyone's consent.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from operator import attrgetter

from analysis.measures.election_time import LeaderChange
from analysis.measures.state_history import FaultHistory, FaultSpan
from analysis.measures.timeline import Moment, Timeline
from sim.trace.records import FaultStarted, RunStarted, WriteJudged


@dataclass(frozen=True, slots=True)
class SplitBrain:
    """A maximal interval of split brain. `analysis.measures.columns` describes the attributes."""

    from_ns: int
    to_ns: int
    recovered: bool
    nodes: tuple[str, ...]
    terms: tuple[int, ...]
    fault: FaultStarted | None
    cause: str
    stale_writes: int
    rejected_writes: int

    @property
    def duration_ns(self) -> int:
        """The duration of the incident."""
        return self.to_ns - self.from_ns


def is_split(start: RunStarted, moment: Moment) -> bool:
    """Return whether there is split brain. Two leaders in one term can both commit, in any protocol."""
    leaders = moment.leaders
    return len(leaders) > 1 and (start.leaders_act_alone or len(dict(leaders)) < len(leaders))


def split_brain(
    start: RunStarted,
    line: Timeline,
    faults: Sequence[FaultSpan],
    changes: Sequence[LeaderChange],
    writes: Sequence[WriteJudged],
) -> Iterator[SplitBrain]:
    """Yield the incidents in time order. `writes` are the stale and the rejected writes of the run.

    A write may arrive after its incident has ended, so it belongs to the latest one that its leader was in.
    """
    intervals = line.intervals(partial(is_split, start))
    starts = [since for since, _ in intervals]
    rivals: list[set[tuple[int, str]]] = []
    for since, to in intervals:
        moments = line.moments[line.index_at(since) : line.index_at(to) + 1]
        rivals.append({leader for each in moments if is_split(start, each) for leader in each.leaders})
    counts: Counter[tuple[int, bool]] = Counter()
    for write in writes:
        earlier = range(bisect_right(starts, write.at_ns) - 1, -1, -1)
        index = next((i for i in earlier if (write.term, write.node) in rivals[i]), -1)
        counts[index, write.accepted] += 1
    history = FaultHistory(start, faults)
    for index, (since, to) in enumerate(intervals):
        terms, nodes = zip(*sorted(rivals[index]), strict=True)
        fault = _fault_of(nodes, since, line, changes) or history.suspect(since, since)
        cause = history.cause(fault, since)
        recovered = to < line.to_ns or not is_split(start, line.moments[-1])
        yield SplitBrain(
            since, to, recovered, nodes, terms, fault, cause, counts[index, True], counts[index, False]
        )


def _fault_of(
    nodes: Sequence[str], since_ns: int, line: Timeline, changes: Sequence[LeaderChange]
) -> FaultStarted | None:
    """Return the fault that impairs one of the rivals, or else the one that got one of them replaced."""
    for node in nodes:
        impairment = line.impairments.latest(node, since_ns)
        if impairment and impairment.fault and impairment.lasts_until(since_ns):
            return impairment.fault
    for index in reversed(range(bisect_right(changes, since_ns, key=attrgetter("from_ns")))):
        change = changes[index]
        if change.new and change.new.since_ns <= since_ns and change.old.node in nodes:
            return change.fault if change.new.node in nodes else None
    return None
