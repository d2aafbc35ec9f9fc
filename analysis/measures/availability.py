"""Find when a run had a working leader, and the outages in between with their causes.

A *working leader* is a running node that considers itself leader, has served in its term, and can still
serve. With a replicated log it must reach a majority of the servers. A lease holder must reach one of the
resources, if there are any. A leader is not working while one of its commands is pending for longer than the
client timeout (`Stalled`).

`VIEWS` defines three kinds of outage. A state holds from one instant to the next, so a state that begins and
ends within an instant has no duration.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Sequence
from dataclasses import dataclass
from operator import attrgetter

from analysis.measures.state_history import causes_at, named, started
from sim.trace.client_stats import OperationTally
from sim.trace.cluster_state import State
from sim.trace.records import FaultStarted, Led, Record, Served, Stalled

Interval = tuple[int, int]
VIEWS = {
    "system": "there was no working leader (as at the start of the run)",
    "leadership": "no running node considered itself leader",
    "client": "client commands were not answered within client_timeout",
}
"""The three views of an outage, and what an outage is in each."""


@dataclass(frozen=True, slots=True)
class Timeline:
    """The state of one run over time. Intervals are maximal, half-open and in time order.

    Attributes:
        system_gaps: There was no working leader.
        leadership_gaps: No running node considered itself leader.
        quorum: Some running contender reached a majority, and so could have been leader.
        leaders: The time and node of each change of the working leader, with "" for none. If several work,
            the one with the highest term counts.
        split_brain: Two running leaders of different terms could both write to something outside the
            protocol. A replicated log does not count, because an old leader cannot commit to it.
    """

    from_ns: int
    to_ns: int
    system_gaps: tuple[Interval, ...]
    leadership_gaps: tuple[Interval, ...]
    quorum: tuple[Interval, ...]
    leaders: tuple[tuple[int, str], ...]
    split_brain: tuple[Interval, ...]


@dataclass(frozen=True, slots=True)
class Outage:
    """A maximal interval without service in one of `VIEWS`.

    `with_majority_ns` is the part in which a quorum existed, and `no_majority_ns` is the rest.
    """

    view: str
    from_ns: int
    to_ns: int
    no_majority_ns: int
    with_majority_ns: int
    cause: str

    @property
    def duration_ns(self) -> int:
        """The duration of the outage."""
        return self.to_ns - self.from_ns


def timeline(records: Sequence[Record]) -> Timeline:
    """Compute the timeline of a whole run.

    Raises:
        ValueError: The records do not begin with RunStarted.
    """
    start, to_ns = started(records), records[-1].at_ns
    scan = _Scan(State.of(start), start.at_ns, _acts_at_once(records))
    at_ns, changed = start.at_ns, False
    for record in _with_stalls(records):
        if record.at_ns != at_ns and changed:
            scan.look(at_ns)
            changed = False
        at_ns = record.at_ns
        changed |= scan.apply(record)
    return scan.finish(start.at_ns, to_ns)


def _acts_at_once(records: Sequence[Record]) -> bool:
    """Return whether leaders can act as soon as they are elected, without committing first."""
    led = {(record.at_ns, record.node) for record in records if type(record) is Led}
    return any(type(record) is Served and (record.at_ns, record.node) in led for record in records)


@dataclass(frozen=True, slots=True)
class _StallBegan:
    """The start of a stall. The trace has only `Stalled`, which is recorded when the stall ends."""

    at_ns: int
    node: str
    term: int


def _with_stalls(records: Sequence[Record]) -> Sequence[Record]:
    stalls = [_StallBegan(r.since_ns, r.node, r.term) for r in records if type(r) is Stalled]
    return sorted([*records, *stalls], key=attrgetter("at_ns")) if stalls else records


class _Scan:
    """Replays the trace and collects the intervals of a `Timeline`."""

    __slots__ = (
        "_acts_at_once",
        "_gaps",
        "_leaderless",
        "_quorate",
        "_two_writers",
        "cluster",
        "leaders",
        "stalled",
    )  # fmt: skip

    def __init__(self, cluster: State, from_ns: int, acts_at_once: bool) -> None:
        self.cluster = cluster
        self._acts_at_once = acts_at_once
        self.stalled: dict[tuple[str, int], int] = {}  # stalled commands by (node, term)
        self.leaders = [(from_ns, "")]
        self._gaps = _Spans(from_ns)
        self._leaderless = _Spans(from_ns)
        self._quorate = _Spans(None)
        self._two_writers = _Spans(None)

    def apply(self, record: Record) -> bool:
        kind = type(record)
        if kind is _StallBegan or kind is Stalled:
            leader = record.node, record.term
            self.stalled[leader] = self.stalled.get(leader, 0) + (1 if kind is _StallBegan else -1)
        else:
            return self.cluster.apply(record)
        return True

    def look(self, at_ns: int) -> None:
        cluster = self.cluster
        leaders = [leader for leader in cluster.leader_terms.items() if leader[0] in cluster.running]
        serving = [
            (term, node)
            for node, term in leaders
            if not self.stalled.get((node, term)) and cluster.works(node)
        ]
        leader = max(serving)[1] if serving else ""
        if leader != self.leaders[-1][1]:
            self.leaders.append((at_ns, leader))
        self._gaps.now(at_ns, not serving)
        self._leaderless.now(at_ns, not leaders)
        self._quorate.now(at_ns, cluster.any_quorum())
        self._two_writers.now(
            at_ns, len(leaders) > 1 and len({term for node, term in leaders if self._acts(node)}) > 1
        )

    def _acts(self, node: str) -> bool:
        return self.cluster.reaches_resource(node) if self.cluster.resources else self._acts_at_once

    def finish(self, from_ns: int, to_ns: int) -> Timeline:
        return Timeline(
            from_ns,
            to_ns,
            system_gaps=self._gaps.closed(to_ns),
            leadership_gaps=self._leaderless.closed(to_ns),
            quorum=self._quorate.closed(to_ns),
            leaders=tuple(self.leaders),
            split_brain=self._two_writers.closed(to_ns),
        )


class _Spans:
    """Collects the maximal intervals in which a condition holds."""

    __slots__ = ("intervals", "since")

    def __init__(self, since: int | None) -> None:
        self.since = since  # None while the condition does not hold
        self.intervals: list[Interval] = []

    def now(self, at_ns: int, holds: bool) -> None:
        if holds:
            if self.since is None:
                self.since = at_ns
        elif self.since is not None:
            if at_ns > self.since:
                self.intervals.append((self.since, at_ns))
            self.since = None

    def closed(self, to_ns: int) -> tuple[Interval, ...]:
        self.now(to_ns, False)
        return tuple(self.intervals)


def total_ns(intervals: Sequence[Interval]) -> int:
    """Return the total duration of the intervals."""
    return sum(to - since for since, to in intervals)


def overlaps_ns(gaps: Sequence[Interval], others: Sequence[Interval]) -> list[int]:
    """Return, for each gap, how much of it lies within `others`. Both must be sorted and disjoint."""
    overlaps, first = [], 0
    for since, to in gaps:
        while first < len(others) and others[first][1] <= since:
            first += 1
        inside, i = 0, first
        while i < len(others) and others[i][0] < to:
            inside += min(to, others[i][1]) - max(since, others[i][0])
            i += 1
        overlaps.append(inside)
    return overlaps


def outages(records: Sequence[Record], tally: OperationTally, line: Timeline | None = None) -> list[Outage]:
    """Return the outages, by view and then by time. Pass the timeline as `line` to avoid recomputing it.

    The time before the first working leader is an outage with the cause "start". If nothing explains the
    start of an outage, its cause is the first fault during it, because that fault may have interrupted an
    earlier command. Without a fault the cause is "stall". A client outage runs from one invocation to another
    (see `OperationTally`), and takes the cause of the first system outage that it overlaps, if any.
    """
    line = timeline(records) if line is None else line
    system = _outages("system", line.system_gaps, line, _causes(records, line.system_gaps))
    leadership = _causes(records, line.leadership_gaps)
    client = _client_causes(records, tally.outages, system)
    return [
        *system,
        *_outages("leadership", line.leadership_gaps, line, leadership),
        *_outages("client", tally.outages, line, client),
    ]


def _outages(view: str, gaps: Sequence[Interval], line: Timeline, causes: Sequence[str]) -> list[Outage]:
    return [
        Outage(view, since, to, to - since - with_majority_ns, with_majority_ns, cause)
        for (since, to), with_majority_ns, cause in zip(
            gaps, overlaps_ns(gaps, line.quorum), causes, strict=True
        )
    ]


def _causes(records: Sequence[Record], gaps: Sequence[Interval]) -> list[str]:
    causes = causes_at(records, [since for since, _ in gaps], "")
    faults = [record for record in records if type(record) is FaultStarted]
    for i, (since, to) in enumerate(gaps):
        if not causes[i]:
            first = bisect_left(faults, since, key=attrgetter("at_ns"))
            during = first < len(faults) and faults[first].at_ns < to
            causes[i] = named(faults[first]) if during else "stall"
    return causes


def _client_causes(
    records: Sequence[Record], gaps: Sequence[Interval], system: Sequence[Outage]
) -> list[str]:
    causes, first = _causes(records, gaps), 0
    for i, (since, to) in enumerate(gaps):
        while first < len(system) and system[first].to_ns <= since:
            first += 1
        if first < len(system) and system[first].from_ns < to:
            causes[i] = system[first].cause
    return causes
