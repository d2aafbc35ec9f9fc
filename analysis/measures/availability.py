"""When there was service, when there was a leader, when clients were answered; and why not.

There are three views:

- *system*: some running node thinks it leads, has served in its term, and can still serve. A replicated log
  needs a majority of the servers, a lease holder one of the resources, if there are any. A leader does not
  serve while one of its commands takes longer than the bound (`Stalled`).
- *leadership*: some running node thinks that it leads.
- *client*: commands are answered within the bound, as `sim.trace.client_stats` counts them.

A state holds from its instant to the next one, so what is over within an instant takes no time.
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
    "system": "there was no working leader (the start of the run is one)",
    "leadership": "no running node considered itself leader",
    "client": "client commands were not answered within client_timeout",
}
"""The three views of an outage, and what an outage is in each."""


@dataclass(frozen=True, slots=True)
class Timeline:
    """Maximal intervals [from, to) of one run, in order: the gaps in two views, and when a quorum existed.

    `quorum`: some contender ran and reached a majority, and so could have led (see `World.has_quorum`).
    `leaders`: (instant, node) for each change of the leader that serves; "" for none, and of several the one
    with the highest term.
    `split_brain`: two leaders of different terms ran and could both write to what is outside of the protocol.
    A replicated log is not: an old leader commits nothing there.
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
    """A maximal interval without service in one view: "system", "leadership" or "client".

    with_majority_ns: the part of it in which a quorum existed that could have led.
    """

    view: str
    from_ns: int
    to_ns: int
    no_majority_ns: int
    with_majority_ns: int
    cause: str

    @property
    def duration_ns(self) -> int:
        """How long it lasted."""
        return self.to_ns - self.from_ns


def timeline(records: Sequence[Record]) -> Timeline:
    """Return when service and a leader were missing, and when a quorum existed, over the whole run.

    Raises:
        ValueError: the records do not begin with RunStarted.
    """
    start, to_ns = started(records), records[-1].at_ns
    sweep = _Sweep(State.of(start), start.at_ns, _acts_at_once(records))
    at_ns, changed = start.at_ns, False
    for record in _with_stalls(records):
        if record.at_ns != at_ns and changed:
            sweep.look(at_ns)
            changed = False
        at_ns = record.at_ns
        changed |= sweep.apply(record)
    return sweep.finish(start.at_ns, to_ns)


def _acts_at_once(records: Sequence[Record]) -> bool:
    """Return whether a leader can act as soon as it leads; one with a replicated log has to commit first."""
    led = {(record.at_ns, record.node) for record in records if type(record) is Led}
    return any(type(record) is Served and (record.at_ns, record.node) in led for record in records)


@dataclass(frozen=True, slots=True)
class _StallBegan:
    """The beginning of a `Stalled`, which is written when it is over."""

    at_ns: int
    node: str
    term: int


def _with_stalls(records: Sequence[Record]) -> Sequence[Record]:
    stalls = [_StallBegan(r.since_ns, r.node, r.term) for r in records if type(r) is Stalled]
    return sorted([*records, *stalls], key=attrgetter("at_ns")) if stalls else records


class _Sweep:
    """Follows the world through a run and notes when one of four conditions changes."""

    __slots__ = (
        "_acts_at_once", "_double", "_gaps", "_leaderless", "_quorate", "leaders", "stalled", "world",
    )  # fmt: skip

    def __init__(self, world: State, from_ns: int, acts_at_once: bool) -> None:
        self.world = world
        self._acts_at_once = acts_at_once
        self.stalled: dict[tuple[str, int], int] = {}  # commands under way for too long
        self.leaders = [(from_ns, "")]
        self._gaps = _Spans(from_ns)
        self._leaderless = _Spans(from_ns)
        self._quorate = _Spans(None)
        self._double = _Spans(None)

    def apply(self, record: Record) -> bool:
        kind = type(record)
        if kind is _StallBegan or kind is Stalled:
            leader = record.node, record.term
            self.stalled[leader] = self.stalled.get(leader, 0) + (1 if kind is _StallBegan else -1)
        else:
            return self.world.apply(record)
        return True

    def look(self, at_ns: int) -> None:
        world = self.world
        leaders = [leader for leader in world.beliefs.items() if leader[0] in world.running]
        serving = [
            (term, node) for node, term in leaders if not self.stalled.get((node, term)) and world.works(node)
        ]
        leader = max(serving)[1] if serving else ""
        if leader != self.leaders[-1][1]:
            self.leaders.append((at_ns, leader))
        self._gaps.now(at_ns, not serving)
        self._leaderless.now(at_ns, not leaders)
        self._quorate.now(at_ns, world.any_quorum())
        self._double.now(
            at_ns, len(leaders) > 1 and len({term for node, term in leaders if self._acts(node)}) > 1
        )

    def _acts(self, node: str) -> bool:
        return self.world.reaches_resource(node) if self.world.resources else self._acts_at_once

    def finish(self, from_ns: int, to_ns: int) -> Timeline:
        return Timeline(
            from_ns,
            to_ns,
            system_gaps=self._gaps.closed(to_ns),
            leadership_gaps=self._leaderless.closed(to_ns),
            quorum=self._quorate.closed(to_ns),
            leaders=tuple(self.leaders),
            split_brain=self._double.closed(to_ns),
        )


class _Spans:
    """Collects the maximal intervals in which a condition holds."""

    __slots__ = ("found", "since")

    def __init__(self, since: int | None) -> None:
        self.since = since  # None: it does not hold now
        self.found: list[Interval] = []

    def now(self, at_ns: int, holds: bool) -> None:
        if holds:
            if self.since is None:
                self.since = at_ns
        elif self.since is not None:
            if at_ns > self.since:
                self.found.append((self.since, at_ns))
            self.since = None

    def closed(self, to_ns: int) -> tuple[Interval, ...]:
        self.now(to_ns, False)
        return tuple(self.found)


def total_ns(intervals: Sequence[Interval]) -> int:
    """Return the sum of the lengths."""
    return sum(to - since for since, to in intervals)


def overlaps_ns(gaps: Sequence[Interval], others: Sequence[Interval]) -> list[int]:
    """Return for each gap how much of it lies within `others`; both disjoint and in order."""
    found, first = [], 0
    for since, to in gaps:
        while first < len(others) and others[first][1] <= since:
            first += 1
        inside, i = 0, first
        while i < len(others) and others[i][0] < to:
            inside += min(to, others[i][1]) - max(since, others[i][0])
            i += 1
        found.append(inside)
    return found


def outages(records: Sequence[Record], tally: OperationTally, line: Timeline | None = None) -> list[Outage]:
    """Return the outages of all views, view by view, each in order of time.

    The time before the first service is one, with the cause "start". If there is nothing to blame at its
    beginning, the cause is the first fault applied during it, since a command may be under way when a fault
    strikes; without a fault it is "stall". A client outage lies between two invocations (see
    `OperationTally`); it has the cause of the first system outage that it overlaps, if there is one.
    `line` is the timeline of the records, if it is known already.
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
        Outage(view, since, to, to - since - unjustified, unjustified, cause)
        for (since, to), unjustified, cause in zip(gaps, overlaps_ns(gaps, line.quorum), causes, strict=True)
    ]


def _causes(records: Sequence[Record], gaps: Sequence[Interval]) -> list[str]:
    found = causes_at(records, [since for since, _ in gaps], "")
    faults = [record for record in records if type(record) is FaultStarted]
    for i, (since, to) in enumerate(gaps):
        if not found[i]:
            first = bisect_left(faults, since, key=attrgetter("at_ns"))
            during = first < len(faults) and faults[first].at_ns < to
            found[i] = named(faults[first]) if during else "stall"
    return found


def _client_causes(
    records: Sequence[Record], gaps: Sequence[Interval], system: Sequence[Outage]
) -> list[str]:
    found, first = _causes(records, gaps), 0
    for i, (since, to) in enumerate(gaps):
        while first < len(system) and system[first].to_ns <= since:
            first += 1
        if first < len(system) and system[first].from_ns < to:
            found[i] = system[first].cause
    return found
