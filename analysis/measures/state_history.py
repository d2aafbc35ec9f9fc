"""Replay a trace to find each node's state over time, the active faults, and the likely causes of events."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass

from sim.trace.cluster_state import State
from sim.trace.records import (
    Campaigned,
    ClockChanged,
    Crashed,
    FaultEnded,
    FaultStarted,
    Followed,
    LeaderKnown,
    Led,
    LinksCut,
    Paused,
    Record,
    Resumed,
    RunEnded,
    RunStarted,
    Served,
    ServiceFollowed,
    ServiceLed,
    Started,
)


def started(records: Sequence[Record]) -> RunStarted:
    """Return the `RunStarted` event, which names the nodes.

    Raises:
        ValueError: The records do not begin with RunStarted.
    """
    if not records or not isinstance(records[0], RunStarted):
        raise ValueError("the records of a run begin with RunStarted")
    return records[0]


def end_ns(records: Sequence[Record]) -> int:
    """Return when the run ended or, for an incomplete trace, when it was due to end."""
    last = records[-1]
    return last.at_ns if isinstance(last, RunEnded) else started(records).duration_ns


def nodes_of(records: Sequence[Record]) -> list[str]:
    """Return the contenders and then the servers, without duplicates."""
    start = started(records)
    return list(dict.fromkeys((*start.contenders, *start.servers)))


def instants(records: Sequence[Record]) -> Iterator[tuple[int, list[Record]]]:
    """Yield each instant's time and its events.

    Callers should inspect the state only between instants. A link that heals and is cut again within one
    instant was never usable, and a leader that steps down and crashes within one instant has simply crashed.
    """
    simultaneous: list[Record] = []
    for record in records:
        if simultaneous and record.at_ns != simultaneous[0].at_ns:
            yield simultaneous[0].at_ns, simultaneous
            simultaneous = []
        simultaneous.append(record)
    if simultaneous:
        yield simultaneous[0].at_ns, simultaneous


# What each node was over time --------------------------------------------------------------------

STATES = (
    "crashed",
    "paused",
    "leader, partitioned",
    "partitioned",
    "candidate",
    "leader",
    "service leader",
    "follower",
    "not started",
)
"""Node states, most notable first. A service leader leads the coordination service that contenders use."""


@dataclass(frozen=True, slots=True)
class Stay:
    """A maximal interval [from, to) in which a node was in one of `STATES`.

    `term` is the term in which it was leader, or 0.
    """

    node: str
    state: str
    term: int
    from_ns: int
    to_ns: int


def stays(records: Sequence[Record]) -> list[Stay]:
    """Return the states of every contender and server, node by node, covering the whole run.

    The state "partitioned" means that the node cannot reach a majority of the servers.
    """
    to_ns = end_ns(records)
    nodes = _Nodes(nodes_of(records), State.of(started(records)))
    changes: dict[str, list[tuple[int, tuple[str, int]]]] = {node: [] for node in nodes.now}
    for at_ns, simultaneous in instants(records):
        for node, now in nodes.after(simultaneous):
            changes[node].append((at_ns, now))
    return [stay for node, node_changes in changes.items() for stay in _between(node, node_changes, to_ns)]


def _between(node: str, changes: Sequence[tuple[int, tuple[str, int]]], to_ns: int) -> Iterator[Stay]:
    since, now = 0, ("not started", 0)
    for at_ns, new in changes:
        if at_ns > since:
            yield Stay(node, *now, since, at_ns)
        since, now = at_ns, new
    if to_ns > since:
        yield Stay(node, *now, since, to_ns)


class _Nodes:
    """The state and term of each node after the events applied so far."""

    def __init__(self, nodes: Sequence[str], cluster: State) -> None:
        self.now: dict[str, tuple[str, int]] = dict.fromkeys(nodes, ("not started", 0))
        self._cluster = cluster
        self._candidates: set[str] = set()
        self._crashed: set[str] = set()

    def after(self, simultaneous: Sequence[Record]) -> Iterator[tuple[str, tuple[str, int]]]:
        """Apply the events of one instant, and yield each node that changed with its new state and term."""
        if not any([self._apply(record) for record in simultaneous]):
            return
        cluster = self._cluster
        for node, before in self.now.items():
            now = self._state(node), cluster.leader_terms.get(node) or cluster.service_leaders.get(node, 0)
            if now != before:
                self.now[node] = now
                yield node, now

    def _apply(self, record: Record) -> bool:
        """Apply one event, and return whether it can change a state."""
        changed = self._cluster.apply(record)
        if isinstance(record, Campaigned):
            self._candidates.add(record.node)
        elif isinstance(record, Led | LeaderKnown | Crashed):
            self._candidates.discard(record.node)
            if isinstance(record, Crashed):
                self._crashed.add(record.node)
        else:
            return changed
        return True

    def _state(self, node: str) -> str:
        cluster = self._cluster
        if node not in cluster.live:
            return "crashed" if node in self._crashed else "not started"
        if node not in cluster.running:
            return "paused"
        leads = node in cluster.leader_terms or node in cluster.service_leaders
        if cluster.why_cannot_lead(node) == "partition":
            return "leader, partitioned" if leads else "partitioned"
        if leads:
            return "leader" if node in cluster.leader_terms else "service leader"
        return "candidate" if node in self._candidates else "follower"


# Faults ------------------------------------------------------------------------------------------


class ActiveFaults:
    """The active faults, newest last.

    A repeating fault can be active several times at once, with different targets.
    """

    __slots__ = ("on",)

    def __init__(self) -> None:
        self.on: dict[tuple[int, tuple[str, ...]], FaultStarted] = {}

    def apply(self, record: Record) -> None:
        """Apply one trace event. Events that do not concern faults are ignored."""
        if type(record) is FaultStarted:
            if not record.at_once:
                self.on.pop((record.fault, record.targets), None)
                self.on[record.fault, record.targets] = record
        elif type(record) is FaultEnded:
            self.on.pop((record.fault, record.targets), None)
        elif type(record) is ClockChanged and record.step_ns:
            # A clock step has no FaultEnded event, so it would otherwise stay active forever.
            self.on = {key: fault for key, fault in self.on.items() if not _stepped(fault, record)}

    def latest(self) -> FaultStarted | None:
        """Return the newest fault."""
        return self.on[next(reversed(self.on))] if self.on else None

    def latest_on(self, node: str) -> FaultStarted | None:
        """Return the newest fault on that node."""
        return next((fault for fault in reversed(self.on.values()) if node in fault.targets), None)


def _stepped(fault: FaultStarted, change: ClockChanged) -> bool:
    return fault.category == "clock" and fault.at_ns == change.at_ns and change.node in fault.targets


@dataclass(frozen=True, slots=True)
class Band:
    """One occurrence of a fault, from its start to its end or the end of the run."""

    number: int
    action: str
    description: str
    targets: tuple[str, ...]
    from_ns: int
    to_ns: int
    past: str
    category: str


def bands(records: Sequence[Record]) -> list[Band]:
    """Return every occurrence of a fault, ordered by its start. An instantaneous fault has no duration."""
    occurrences: list[Band] = []
    on: dict[tuple[int, tuple[str, ...]], FaultStarted] = {}
    for record in records:
        if type(record) is FaultStarted and record.at_once:
            occurrences.append(_band(record, record.at_ns))
        elif type(record) is FaultStarted:
            on[record.fault, record.targets] = record
        elif type(record) is FaultEnded and (record.fault, record.targets) in on:
            occurrences.append(_band(on.pop((record.fault, record.targets)), record.at_ns))
    occurrences += [_band(start, records[-1].at_ns) for start in on.values()]
    return sorted(occurrences, key=lambda band: (band.from_ns, band.number))


def _band(start: FaultStarted, to_ns: int) -> Band:
    description = start.description or " ".join([start.action, *start.targets])
    return Band(
        start.fault, start.action, description, start.targets, start.at_ns, to_ns, start.past, start.category
    )


# Causes ------------------------------------------------------------------------------------------

_EVENTS: dict[type, Callable[[Record], str]] = {
    RunStarted: lambda record: "start",
    Crashed: lambda record: f"crash of {record.node}",
    Paused: lambda record: f"pause of {record.node}",
    LinksCut: lambda record: "partition",
    Started: lambda record: f"start of {record.node}",
    Resumed: lambda record: f"resumption of {record.node}",
    Followed: lambda record: f"{record.node} stepped down: {record.reason}",
    Led: lambda record: f"{record.node} led",
    ServiceFollowed: lambda record: f"{record.node} stopped leading the service: {record.reason}",
    ServiceLed: lambda record: f"{record.node} led the service",
    Served: lambda record: f"{record.node} served",
}


def causes_at(records: Sequence[Record], at: Sequence[int], otherwise: str = "unknown") -> list[str]:
    """Return the most likely cause of something that began at each of the sorted times `at`.

    The cause is the first that applies: "start" at the start of the run, a fault that started at that
    instant, the newest active fault, another event at that instant, and finally `otherwise`.
    """
    if not at:
        return []
    faults = ActiveFaults()
    causes: list[str] = []
    for at_ns, simultaneous in instants(records):
        while len(causes) < len(at) and at[len(causes)] < at_ns:
            causes.append(named(faults.latest()) or otherwise)
        for record in simultaneous:
            faults.apply(record)
        while len(causes) < len(at) and at[len(causes)] == at_ns:
            causes.append(_cause(faults, simultaneous) or otherwise)
    return causes + [named(faults.latest()) or otherwise] * (len(at) - len(causes))


def named(fault: FaultStarted | None) -> str:
    """Format a fault as a cause, such as "partition (fault 1)". Return "" for None."""
    return "" if fault is None else f"{fault.action} (fault {fault.fault})"


def _cause(faults: ActiveFaults, simultaneous: Sequence[Record]) -> str:
    if type(simultaneous[0]) is RunStarted:
        return "start"
    started_fault = next((record for record in reversed(simultaneous) if type(record) is FaultStarted), None)
    events = (_EVENTS[type(record)](record) for record in simultaneous if type(record) in _EVENTS)
    return named(started_fault or faults.latest()) or next(events, "")
