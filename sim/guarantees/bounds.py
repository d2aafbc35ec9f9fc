"""Measures the clocks, pauses and delays of a run, and compares them with what its protocol assumes.

Only the roles that an assumption names are measured, and only up to the time of the violation.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from protocols.api import Assumptions
from sim.guarantees.assumptions import PPB_PER_PPM, ratio, write_rounded_duration
from sim.trace.records import BoundMeasured, BrokenAssumption
from sim.trace.wording import join_words

if TYPE_CHECKING:
    from sim.scenario.model import MustTolerate
    from sim.world import World

Measured = tuple[int, str]
"""The worst value so far, and its node or link ("n1>n2"). The name may be empty if the value is 0."""
_MEANINGS = {
    "clock_rate": "the clock of {} had a rate error of",
    "clock_error": "the wall clock of {} was off by",
    "pause": "{} was paused for",
    "delay": "a message on {} took",
}


@dataclass(frozen=True, slots=True)
class Bound:
    """A limit in ppb or nanoseconds, as the protocol assumes it and as the scenario requires it.

    `must_tolerate` comes from the scenario. None means that no limit was stated. The clocks and pauses of
    `nodes` are limited, for the sake of `properties` or, if that is empty, of all.
    """

    name: str
    assumed: int | None
    must_tolerate: int | None
    nodes: tuple[str, ...] = ()
    properties: tuple[str, ...] = ()
    compares_clocks: bool = True

    def is_broken(self, measured: int) -> bool:
        """Return whether `measured` exceeds the protocol's assumption."""
        return self.assumed is not None and measured > self.assumed


def _limits(assumed: Assumptions) -> dict[str, int | None]:
    """Return the limits of a fault model by the name of their bound, in ppb or nanoseconds."""
    return {
        "clock_rate": assumed.clock_rate_ppm and assumed.clock_rate_ppm * PPB_PER_PPM,
        "clock_error": assumed.clock_error_ns,
        "pause": assumed.pause_ns,
        "delay": assumed.delay_ns,
    }


def _list_bounds(
    world: World, assumptions: Sequence[Assumptions], required: Mapping[str, int | None]
) -> Iterator[Bound]:
    """Yield each limit of the protocol, and those that only the scenario states."""
    members = {"contender": world.contenders, "server": world.servers}
    for name, must_tolerate in required.items():
        limiting = [assumed for assumed in assumptions if _limits(assumed)[name] is not None]
        for assumed in limiting:
            nodes = tuple(node for role in assumed.roles for node in members[role])
            yield Bound(
                name,
                _limits(assumed)[name],
                must_tolerate,
                nodes,
                assumed.properties,
                assumed.compares_clocks,
            )
        if must_tolerate is not None and not limiting:
            yield Bound(name, None, must_tolerate, tuple(world.roles))


class Bounds:
    """The worst values of one run. `required` has the limits of `must_tolerate`, by their keys."""

    def __init__(self, world: World, assumptions: Sequence[Assumptions], required: MustTolerate) -> None:
        self._world = world
        self.required = {
            "clock_rate": required.clock_rate_ppb,
            "clock_error": required.clock_error_ns,
            "pause": required.pause_ns,
            "delay": required.delay_ns,
        }
        self._bounds = tuple(_list_bounds(world, assumptions, self.required))
        self._has_delay_bound = any(bound.name == "delay" for bound in self._bounds)
        self._paused_at: dict[str, int] = {}
        self._longest_pauses = dict.fromkeys(world.roles, 0)  # of those that have ended
        self._delay: Measured = (0, "")
        world.finalizers.append(self._close)
        world.trace.listen("paused", self._on_paused)
        world.trace.listen("resumed", self._on_resumed)
        world.trace.listen("crashed", self._on_resumed)

    def make_delay_listener(self, source: str, target: str) -> Callable[[int], None] | None:
        """Return the callback for the message delays of a link, or None if no delay bound applies.

        Timing messages is slow, so runs without such a bound skip it.
        """
        roles = self._world.roles
        link = f"{source}>{target}"
        if not (self._has_delay_bound and source in roles and target in roles):
            return None

        def took(delay_ns: int) -> None:
            if delay_ns > self._delay[0]:
                self._delay = delay_ns, link

        return took

    def list_broken(self, property: str | None) -> Iterator[BrokenAssumption]:
        """Yield the exceeded bounds of this property, and those that all share."""
        for bound in self._bounds:
            applies = not bound.properties or property in bound.properties
            if not applies or bound.assumed is None:
                continue
            measured, where = self._measure(bound)
            if bound.is_broken(measured):
                text = self._describe(bound, measured, where)
                is_specific = bool(bound.properties)
                yield BrokenAssumption(text, bound.name, measured, is_specific, where, bound.assumed)

    def measure_worst(self, key: str) -> int:
        """Return the worst value so far, among all nodes of the protocol, of what this key limits."""
        return self._measure(Bound(key, None, None, tuple(self._world.roles)))[0]

    def _measure(self, bound: Bound) -> Measured:
        if bound.name == "delay":
            return self._delay
        return max((self._measure_node(bound, node), node) for node in bound.nodes)

    def _measure_node(self, bound: Bound, node: str) -> int:
        clock = self._world.nodes[node].clock
        match bound.name:
            case "clock_rate":
                return clock.worst_ppb
            case "clock_error" if bound.compares_clocks or clock.has_stepped:
                return clock.worst_error_ns()
            case "pause":
                return max(self._measure_longest_pause(node), self._measure_backlog(node))
        return 0

    def _measure_backlog(self, node: str) -> int:
        """Return for how long a slowdown has held up a node's timers, as a pause does, or 0 if only briefly.

        Some protocols tolerate no pause at all, and a backlog of 20 µs must not excuse their bugs.
        """
        backlog_ns = self._world.nodes[node].longest_backlog_ns
        is_long = 10 * backlog_ns > self._world.scenario.client_timeout_ns
        return backlog_ns if is_long else 0

    def _list_others(self, bound: Bound, worst_node: str) -> tuple[str, ...]:
        """Return the further nodes that exceeded a limit. The worst need not be the one that did harm."""
        others = sorted(set(bound.nodes) - {worst_node})
        return tuple(node for node in others if bound.is_broken(self._measure_node(bound, node)))

    def _describe(self, bound: Bound, measured: int, where: str) -> str:
        assert bound.assumed is not None
        show = ratio if bound.name == "clock_rate" else write_rounded_duration
        protocol = self._world.protocol.name
        excess = show(measured - bound.assumed)
        meaning = _MEANINGS[bound.name].format(where)
        text = (
            f"{meaning} {show(measured)}; {protocol} tolerates {show(bound.assumed)} (exceeded by {excess})"
        )
        if others := self._list_others(bound, where):
            text += f", which {join_words(others)} also exceeded"
        if bound.must_tolerate is not None:
            text += f", must_tolerate is {show(bound.must_tolerate)}"
        return f"{bound.name}: {text}"

    def _on_paused(self, node: str) -> None:
        if node in self._world.roles:
            self._paused_at[node] = self._world.now

    def _on_resumed(self, node: str) -> None:
        if node in self._paused_at:
            self._longest_pauses[node] = self._measure_longest_pause(node)
            del self._paused_at[node]

    def _measure_longest_pause(self, node: str) -> int:
        now = self._world.now
        return max(self._longest_pauses[node], now - self._paused_at.get(node, now))

    def _close(self) -> None:
        """Record the worst value of each bound."""
        for bound in self._bounds:
            worst, where = self._measure(bound)
            record = BoundMeasured(
                self._world.now,
                bound.name,
                bound.assumed,
                bound.must_tolerate,
                worst,
                where if worst else "",
                next(iter(bound.properties), ""),
                self._list_others(bound, where),
            )
            self._world.trace.add_event(record)
