"""Find when each node considered itself leader, and describe the split-brain incidents of a timeline."""

from __future__ import annotations

from bisect import bisect_right
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from operator import attrgetter

from analysis.measures.leader_changes import LeaderChange
from analysis.measures.state_history import FaultHistory, FaultSpan
from analysis.measures.timeline import Timeline
from sim.trace.records import Crashed, FaultStarted, Followed, Led, Record, RunStarted, WriteJudged


@dataclass(frozen=True, slots=True)
class Leadership:
    """A maximal interval in which `node` considered itself leader in `term`.

    `ended_by` is "crash", "new term" if the node continued as leader of another term, "end" if the run ended,
    or the reason that the protocol gave for stepping down.
    """

    node: str
    term: int
    from_ns: int
    to_ns: int
    ended_by: str

    @property
    def duration_ns(self) -> int:
        """The duration of the leadership."""
        return self.to_ns - self.from_ns


def leaderships(records: Sequence[Record]) -> list[Leadership]:
    """Return the leaderships of a run, ordered by their start.

    A crash ends a leadership. A pause does not, because the process may resume in the middle of an action. A
    leadership that starts and ends at the same instant is included, since its term was won.
    """
    tracker = _LeadershipTracker()
    for record in records:
        kind = type(record)
        if kind is Led:
            tracker.begin(record)
        elif kind is Followed:
            tracker.end(record.node, record.at_ns, record.reason)
        elif kind is Crashed:
            tracker.crash(record)
    for node in list(tracker.open):
        tracker.end(node, records[-1].at_ns, "end")
    return sorted(
        tracker.closed, key=lambda leadership: (leadership.from_ns, leadership.term, leadership.node)
    )


class _LeadershipTracker:
    __slots__ = ("closed", "open")

    def __init__(self) -> None:
        self.open: dict[str, Led] = {}
        self.closed: list[Leadership] = []

    def begin(self, led: Led) -> None:
        before = self.open.get(led.node)
        if before is None or before.term != led.term:
            self.end(led.node, led.at_ns, "new term")
            self.open[led.node] = led

    def end(self, node: str, at_ns: int, reason: str) -> None:
        led = self.open.pop(node, None)
        if led is not None:
            self.closed.append(Leadership(node, led.term, led.at_ns, at_ns, reason))

    def crash(self, record: Crashed) -> None:
        self.end(record.node, record.at_ns, "crash")
        # A crash often comes right after a Followed at the same instant, which has closed the leadership.
        for i in range(len(self.closed) - 1, -1, -1):
            if self.closed[i].to_ns != record.at_ns:
                break
            if self.closed[i].node == record.node:
                self.closed[i] = replace(self.closed[i], ended_by="crash")


# Split brain -------------------------------------------------------------------------------------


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
    starts = [since for since, _ in line.split_brain]
    counts: Counter[tuple[int, bool]] = Counter()
    for write in writes:
        earlier = range(bisect_right(starts, write.at_ns) - 1, -1, -1)
        index = next((i for i in earlier if (write.term, write.node) in line.rivals[starts[i]]), -1)
        counts[index, write.accepted] += 1
    history = FaultHistory(start, faults)
    for index, (since, to) in enumerate(line.split_brain):
        terms, nodes = zip(*sorted(line.rivals[since]), strict=True)
        fault = _fault_of(nodes, since, line, changes) or history.suspect(since, since)
        cause = history.cause(fault, since)
        recovered = to < line.to_ns or not line.ends_split
        yield SplitBrain(
            since, to, recovered, nodes, terms, fault, cause, counts[index, True], counts[index, False]
        )


def _fault_of(
    nodes: Sequence[str], since_ns: int, line: Timeline, changes: Sequence[LeaderChange]
) -> FaultStarted | None:
    """Return the fault that impairs one of the rivals, or else that for which one of them was replaced."""
    for node in nodes:
        impairment = line.impairments.latest(node, since_ns)
        if impairment and impairment.fault and impairment.lasts_until(since_ns):
            return impairment.fault
    for index in reversed(range(bisect_right(changes, since_ns, key=attrgetter("from_ns")))):
        change = changes[index]
        if change.new and change.new.since_ns <= since_ns and change.old.node in nodes:
            return change.fault if change.new.node in nodes else None
    return None
