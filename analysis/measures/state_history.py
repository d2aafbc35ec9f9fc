"""What follows from the state of the world at each instant (`sim.trace.cluster_state`).

What each node was over time, which faults were on, and what caused something that began at some instant.
"""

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
    """Return the first record, which names the nodes.

    Raises:
        ValueError: there is none, or it is of another kind.
    """
    if not records or not isinstance(records[0], RunStarted):
        raise ValueError("the records of a run begin with RunStarted")
    return records[0]


def end_ns(records: Sequence[Record]) -> int:
    """Return when the run ended, or would end if it has not."""
    last = records[-1]
    return last.at_ns if isinstance(last, RunEnded) else started(records).duration_ns


def nodes_of(records: Sequence[Record]) -> list[str]:
    """Return the contenders and the servers, in order, each once."""
    begun = started(records)
    return list(dict.fromkeys((*begun.contenders, *begun.servers)))


def instants(records: Sequence[Record]) -> Iterator[tuple[int, list[Record]]]:
    """Yield (at_ns, the records of that instant).

    What happens at one instant takes no time. A link that heals and is cut again was never whole, and a
    leader that steps down and crashes has crashed. So the state is looked at between instants only.
    """
    together: list[Record] = []
    for record in records:
        if together and record.at_ns != together[0].at_ns:
            yield together[0].at_ns, together
            together = []
        together.append(record)
    if together:
        yield together[0].at_ns, together


# What each node was over time --------------------------------------------------------------------

STATES = (
    "crashed",
    "paused",
    "leader, cut off",
    "cut off",
    "candidate",
    "leader",
    "service leader",
    "follower",
    "not started",
)
"""The most notable first. A service leader leads the servers that contenders ask, and is no contender."""


@dataclass(frozen=True, slots=True)
class Stay:
    """A maximal interval [from, to) in which a node was in one state.

    `term` is the term in which it led, 0 if it did not.
    """

    node: str
    state: str
    term: int
    from_ns: int
    to_ns: int


def stays(records: Sequence[Record]) -> list[Stay]:
    """Return what every contender and server was, node by node, each from 0 to the end of the run.

    A node is *cut off* if cut links keep it from a majority of the servers.
    """
    to_ns = end_ns(records)
    nodes = _Nodes(nodes_of(records), State.of(started(records)))
    changes: dict[str, list[tuple[int, tuple[str, int]]]] = {node: [] for node in nodes.now}
    for at_ns, together in instants(records):
        for node, now in nodes.after(together):
            changes[node].append((at_ns, now))
    return [stay for node, found in changes.items() for stay in _between(node, found, to_ns)]


def _between(node: str, changes: Sequence[tuple[int, tuple[str, int]]], to_ns: int) -> Iterator[Stay]:
    since, now = 0, ("not started", 0)
    for at_ns, new in changes:
        if at_ns > since:
            yield Stay(node, *now, since, at_ns)
        since, now = at_ns, new
    if to_ns > since:
        yield Stay(node, *now, since, to_ns)


class _Nodes:
    """The state and term of each node after the records so far."""

    def __init__(self, nodes: Sequence[str], world: State) -> None:
        self.now: dict[str, tuple[str, int]] = dict.fromkeys(nodes, ("not started", 0))
        self._world = world
        self._candidates: set[str] = set()
        self._crashed: set[str] = set()

    def after(self, together: Sequence[Record]) -> Iterator[tuple[str, tuple[str, int]]]:
        """Take in the records of one instant; yield each node that changed, and what it is now."""
        if not any([self._apply(record) for record in together]):
            return
        world = self._world
        for node, before in self.now.items():
            now = self._state(node), world.beliefs.get(node) or world.service_leaders.get(node, 0)
            if now != before:
                self.now[node] = now
                yield node, now

    def _apply(self, record: Record) -> bool:
        """Take in one record; return whether it can change a state."""
        changed = self._world.apply(record)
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
        world = self._world
        if node not in world.live:
            return "crashed" if node in self._crashed else "not started"
        if node not in world.running:
            return "paused"
        leads = node in world.beliefs or node in world.service_leaders
        if world.ailment(node) == "partition":
            return "leader, cut off" if leads else "cut off"
        if leads:
            return "leader" if node in world.beliefs else "service leader"
        return "candidate" if node in self._candidates else "follower"


# Faults ------------------------------------------------------------------------------------------


class FaultsOn:
    """The faults that were applied and have not ended, the newest last.

    A fault that comes periodically may be on several times, with other targets each time.
    """

    __slots__ = ("on",)

    def __init__(self) -> None:
        self.on: dict[tuple[int, tuple[str, ...]], FaultStarted] = {}

    def apply(self, record: Record) -> None:
        """Take in one record; other kinds change nothing."""
        if type(record) is FaultStarted:
            if not record.at_once:
                self.on.pop((record.fault, record.targets), None)
                self.on[record.fault, record.targets] = record
        elif type(record) is FaultEnded:
            self.on.pop((record.fault, record.targets), None)
        elif type(record) is ClockChanged and record.step_ns:
            # A clock that was stepped stays wrong, and no record will say that the fault has ended.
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
    """One application of a fault, from its start to its end or the end of the run."""

    number: int
    action: str
    about: str
    targets: tuple[str, ...]
    from_ns: int
    to_ns: int
    past: str
    category: str


def bands(records: Sequence[Record]) -> list[Band]:
    """Return every application of a fault, by its start; one that is over at once has no length."""
    found: list[Band] = []
    on: dict[tuple[int, tuple[str, ...]], FaultStarted] = {}
    for record in records:
        if type(record) is FaultStarted and record.at_once:
            found.append(_band(record, record.at_ns))
        elif type(record) is FaultStarted:
            on[record.fault, record.targets] = record
        elif type(record) is FaultEnded and (record.fault, record.targets) in on:
            found.append(_band(on.pop((record.fault, record.targets)), record.at_ns))
    found += [_band(begun, records[-1].at_ns) for begun in on.values()]
    return sorted(found, key=lambda band: (band.from_ns, band.number))


def _band(begun: FaultStarted, to_ns: int) -> Band:
    about = begun.about or " ".join([begun.action, *begun.targets])
    return Band(
        begun.fault, begun.action, about, begun.targets, begun.at_ns, to_ns, begun.past, begun.category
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
    """Return for each instant in `at`, in increasing order, the most likely cause of what began then.

    The first of these that there is: "start" at the start of the run; the fault that was applied at that
    instant; the newest fault still on; another event of that instant; `otherwise`. A fault is named as
    "partition (fault 1)".
    """
    if not at:
        return []
    faults = FaultsOn()
    found: list[str] = []
    for at_ns, together in instants(records):
        while len(found) < len(at) and at[len(found)] < at_ns:
            found.append(named(faults.latest()) or otherwise)
        for record in together:
            faults.apply(record)
        while len(found) < len(at) and at[len(found)] == at_ns:
            found.append(_cause(faults, together) or otherwise)
    return found + [named(faults.latest()) or otherwise] * (len(at) - len(found))


def named(fault: FaultStarted | None) -> str:
    """Return a fault as a cause: its action, and its number in the scenario; "" for none."""
    return "" if fault is None else f"{fault.action} (fault {fault.fault})"


def _cause(faults: FaultsOn, together: Sequence[Record]) -> str:
    if type(together[0]) is RunStarted:
        return "start"
    struck = next((record for record in reversed(together) if type(record) is FaultStarted), None)
    events = (_EVENTS[type(record)](record) for record in together if type(record) in _EVENTS)
    return named(struck or faults.latest()) or next(events, "")
