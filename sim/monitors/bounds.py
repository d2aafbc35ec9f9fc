"""Tracks whether a run stays within the fault model of its protocol.

A protocol assumes bounds on clocks, pauses and delays (`protocols.api.Assumptions`), and a scenario may state
bounds that it `must_tolerate`. A violation is *beyond the assumptions* if the run has exceeded both. If it
has exceeded only the protocol's bound, the violation counts, because the protocol does not fit the scenario.
A bound that the protocol does not assume cannot put a violation beyond the assumptions.

Parameters that break a rule are also beyond the assumptions. So is a property that the settings waive,
whatever the scenario must tolerate.

Lost state is beyond the assumptions too (`lost_state`). It is the only fault that excuses two leaders in one
term or a lost commit, because those rest on no timing.

Only the roles that an assumption names are measured, and only up to the time of the violation.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from protocols.api import SECOND, Assumptions, ProtocolSpec
from sim.invariants.registry import OF_LIVENESS
from sim.monitors.lost_renewals import watch_lost_renewals
from sim.monitors.lost_state import LostState
from sim.syntax.quantities import write_duration
from sim.trace.records import BoundMeasured
from sim.trace.wording import join_words

if TYPE_CHECKING:
    from sim.engine.world import World
    from sim.scenario import Scenario
    from sim.scenario.model import MustTolerate

PPB_PER_PPM = 1000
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

    def is_outside(self, measured: int) -> bool:
        """Return whether `measured` exceeds both the assumption and `must_tolerate`."""
        return self.is_broken(measured) and (self.must_tolerate is None or measured > self.must_tolerate)


def _limits(assumed: Assumptions) -> dict[str, int | None]:
    """Return the limits of a fault model by the name of their bound, in ppb or nanoseconds."""
    return {
        "clock_rate": assumed.clock_rate_ppm and assumed.clock_rate_ppm * PPB_PER_PPM,
        "clock_error": assumed.clock_error_ns,
        "pause": assumed.pause_ns,
        "delay": assumed.delay_ns,
    }


def combine(assumptions: Sequence[Assumptions]) -> Assumptions:
    """Return the lowest limit of each kind, for all roles and properties."""

    def find_lowest(limits: Iterable[int | None]) -> int | None:
        return min((limit for limit in limits if limit is not None), default=None)

    return Assumptions(
        clock_rate_ppm=find_lowest(assumed.clock_rate_ppm for assumed in assumptions),
        pause_ns=find_lowest(assumed.pause_ns for assumed in assumptions),
        stable_storage=all(assumed.stable_storage for assumed in assumptions),
        clock_error_ns=find_lowest(assumed.clock_error_ns for assumed in assumptions),
        delay_ns=find_lowest(assumed.delay_ns for assumed in assumptions),
        down_at_once=find_lowest(assumed.down_at_once for assumed in assumptions),
    )


def strictest_assumptions(spec: ProtocolSpec, parameters: object) -> Assumptions:
    """Return the fault model within which all guarantees of a protocol hold."""
    waived = spec.find_waived(parameters)
    stated = spec.assumptions_for(parameters)
    return combine(
        [assumed for assumed in stated if not assumed.properties or set(assumed.properties) - waived]
    )


def find_common_assumptions(spec: ProtocolSpec, parameters: object) -> Assumptions:
    """Return the fault model beyond which a protocol guarantees nothing."""
    return combine([assumed for assumed in spec.assumptions_for(parameters) if not assumed.properties])


def _list_bounds(world: World, assumptions: Sequence[Assumptions], required: MustTolerate) -> Iterator[Bound]:
    """Yield each limit of the protocol, and those that only the scenario states."""
    members = {"contender": world.contenders, "server": world.servers}
    required_limits = {
        "clock_rate": required.clock_rate_ppb,
        "clock_error": required.clock_error_ns,
        "pause": required.pause_ns,
        "delay": required.delay_ns,
    }
    for name, must_tolerate in required_limits.items():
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


class FaultModel:
    """Measures the faults of one run, and compares them with the protocol's assumptions."""

    def __init__(self, world: World, scenario: Scenario) -> None:
        self._world = world
        self._assumptions = world.protocol.assumptions_for(world.parameters)
        self._required = scenario.must_tolerate
        self._bounds = tuple(_list_bounds(world, self._assumptions, self._required))
        self._named = {name for assumed in self._assumptions for name in assumed.properties}
        self.stable_storage = all(assumed.stable_storage for assumed in self._assumptions)
        self._has_delay_bound = any(bound.name == "delay" for bound in self._bounds)
        # What, apart from a bound, has first ended the guarantee of a property. The key None stands for all.
        self._lapses: dict[str | None, str] = {}
        self.lost_state = LostState(world, self._required.lost_state)
        self._down: set[str] = set()
        self._paused_at: dict[str, int] = {}
        self._longest_pauses = dict.fromkeys(world.roles, 0)  # of those that have ended
        self._delay: Measured = (0, "")
        for block in (scenario.protocol, scenario.workload):
            if block and block.broken_rules:
                self._lapse((), f"the parameters break a rule: {block.broken_rules[0]}")
        for assumed in self._assumptions:
            if assumed.waived_because:
                self._lapse(assumed.properties, f"with these settings, {assumed.waived_because}")
        world.finalizers.append(self._close)
        world.trace.listen("paused", self._on_paused)
        world.trace.listen("resumed", self._on_resumed)
        world.trace.listen("crashed", self._on_resumed)
        world.trace.listen("condition_broken", self._on_condition_broken)
        world.trace.listen("reply_late", self._on_reply_late)
        watch_lost_renewals(
            world.trace.listen, lambda node: world.leading_term(node) is not None, self._on_condition_broken
        )
        if any(assumed.down_at_once is not None for assumed in self._assumptions):
            self._track_down_nodes(not self.stable_storage)

    def excuses_consensus(self, property: str, nodes: tuple[str, ...]) -> bool:
        """Return whether state was lost, or an assumption that names this property is broken."""
        return bool(self.lost_state.find_excuse(property, nodes)) or not self.is_guaranteed(property)

    def make_delay_listener(self, source: str, target: str) -> Callable[[int], None] | None:
        """Return the callback for the message delays of a link, or None if no delay bound applies.

        Timing messages is slow, so runs without such a bound skip it.
        """
        roles, link = self._world.roles, f"{source}>{target}"
        if not (self._has_delay_bound and source in roles and target in roles):
            return None

        def took(delay_ns: int) -> None:
            if delay_ns > self._delay[0]:
                self._delay = delay_ns, link

        return took

    def broken_assumptions(self, property: str | None = None, nodes: tuple[str, ...] = ()) -> tuple[str, str]:
        """Describe the assumptions that the run has broken so far.

        Args:
            property: The property whose own assumptions count, besides those that all properties share.
            nodes: The nodes that have violated it.

        Returns:
            Two strings, each of which may be empty. The first lists what puts a violation beyond the
            assumptions. The second lists exceeded bounds that do not, because the scenario requires the
            protocol to tolerate them.
        """
        outside = [reason for name, reason in self._lapses.items() if name in (None, property)]
        if loss := self.lost_state.find_excuse(property, nodes):
            outside.append(loss)
        tolerated = []
        for bound in self._bounds:
            if not bound.properties or property in bound.properties:
                measured, where = self._measure(bound)
                if bound.is_outside(measured):
                    outside.append(self._describe(bound, measured, where))
                elif bound.is_broken(measured):
                    tolerated.append(self._describe(bound, measured, where))
        return "; ".join(outside), "" if outside else "; ".join(tolerated)

    @property
    def lapsed(self) -> frozenset[str]:
        """The properties whose own assumptions no longer hold."""
        return frozenset(name for name in self._named if not self.is_guaranteed(name))

    def is_guaranteed(self, property: str) -> bool:
        """Return whether the assumptions that name this property have held so far."""
        own_bounds = (bound for bound in self._bounds if property in bound.properties)
        # `must_tolerate` demands safety, and not that the cluster makes progress.
        is_exceeded = Bound.is_broken if property in OF_LIVENESS else Bound.is_outside
        if any(is_exceeded(bound, self._measure(bound)[0]) for bound in own_bounds):
            return False
        return property not in self._lapses

    def _lapse(self, properties: tuple[str, ...], reason: str) -> None:
        """End the guarantee of these properties or, if there are none, of all."""
        for name in properties or (None,):
            self._lapses.setdefault(name, reason)

    def _on_condition_broken(self, node: str, property: str, reason: str) -> None:
        if property in self._named:  # a process cannot take back any other guarantee
            self._lapse((property,), f"{node} {reason}")

    def _on_reply_late(self, node: str, property: str, round_trip_ns: int) -> None:
        if round_trip_ns > 2 * (self._required.delay_ns or 0):
            self._on_condition_broken(node, property, f"waited {_duration(round_trip_ns)} for a reply")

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
                return self._measure_longest_pause(node)
        return 0

    def _list_others(self, bound: Bound, worst_node: str) -> tuple[str, ...]:
        """Return the further nodes that exceeded a limit. The worst need not be the one that did harm."""
        others = sorted(set(bound.nodes) - {worst_node})
        return tuple(node for node in others if bound.is_broken(self._measure_node(bound, node)))

    def _describe(self, bound: Bound, measured: int, where: str) -> str:
        assert bound.assumed is not None
        show = ratio if bound.name == "clock_rate" else _duration
        protocol, excess = self._world.protocol.name, show(measured - bound.assumed)
        meaning = _MEANINGS[bound.name].format(where)
        text = (
            f"{meaning} {show(measured)}; {protocol} tolerates {show(bound.assumed)} (exceeded by {excess})"
        )
        if others := self._list_others(bound, where):
            text += f", which {join_words(others)} also exceeded"
        if bound.must_tolerate is not None:
            text += f", must_tolerate is {show(bound.must_tolerate)}"
        return f"{bound.name}: {text}"

    def _track_down_nodes(self, until_led: bool) -> None:
        """Track how many nodes are down. With `until_led`, a node counts until it knows a leader."""
        listen, roles = self._world.trace.listen, self._world.roles

        def down(node: str) -> None:
            if node in roles:
                self._down.add(node)
            count, protocol = len(self._down), self._world.protocol.name
            for assumed in self._assumptions:
                if assumed.down_at_once is not None and count > assumed.down_at_once:
                    reason = f"{count} nodes were down at once; {protocol} tolerates {assumed.down_at_once}"
                    self._lapse(assumed.properties, reason)

        listen("crashed", down)
        for kind in ("led", "leader_known") if until_led else ("started",):
            listen(kind, lambda node, *values: self._down.discard(node))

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


def ratio(ppb: int) -> str:
    """Format a clock rate error.

    >>> ratio(250_000_000), ratio(100_000), ratio(1)
    ('25%', '100ppm', '0.001ppm')
    """
    return f"{ppb / 1e7:g}%" if ppb >= 1_000_000 else f"{ppb / 1000:g}ppm"


def _duration(duration_ns: int) -> str:
    """Format a duration with four significant digits."""
    resolution_ns = 10 ** max(0, len(str(duration_ns)) - 4)
    return write_duration(duration_ns, "s" if duration_ns >= SECOND else "ms", resolution_ns)
