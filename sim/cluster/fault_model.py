"""Tracks whether a run stays within the fault model of its protocol.

A protocol assumes bounds on clocks, pauses and delays (`protocols.api.Assumptions`), and a scenario may state
bounds that it `must_tolerate`. A violation is *beyond the assumptions* if the run has exceeded both. If it
has exceeded only the protocol's bound, the violation counts, because the protocol does not fit the scenario.
A bound that the protocol does not assume cannot put a violation beyond the assumptions.

Parameters that break a rule, and lying disks under a protocol that needs stable storage, are also beyond the
assumptions. Two leaders in one term fail a run whatever assumption it has broken.

Only contenders and servers are measured, and only up to the time of the violation.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, fields
from typing import TYPE_CHECKING, Any

from protocols.api import SECOND, Assumptions, ProtocolSpec
from sim.syntax.quantities import write_duration
from sim.trace.records import BoundMeasured

if TYPE_CHECKING:
    from sim.engine.node import Node
    from sim.engine.world import World
    from sim.scenario import Scenario

PPB_PER_PPM = 1000
UNCONDITIONAL = "election_safety"
"""The property whose violation fails a run whatever assumption was broken before."""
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

    `must_tolerate` comes from the scenario. None means that no limit was stated.
    """

    name: str
    assumed: int | None
    must_tolerate: int | None

    @property
    def of_interest(self) -> bool:
        """True if the protocol or the scenario names this bound."""
        return self.assumed is not None or self.must_tolerate is not None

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


def strictest_assumptions(spec: ProtocolSpec, parameters: Any) -> Assumptions:
    """Return the fault model within which all guarantees of a protocol hold, also the conditional ones."""
    every = [spec.assumptions_for(parameters), *filter(None, spec.conditions(parameters).values())]
    strictest: dict[str, Any] = {}
    for limit in fields(Assumptions):
        values = [getattr(assumed, limit.name) for assumed in every]
        strictest[limit.name] = min((value for value in values if value is not None), default=None)
    return Assumptions(**strictest)


class FaultModel:
    """Measures the faults of one run, and compares them with the protocol's assumptions."""

    def __init__(self, world: World, scenario: Scenario) -> None:
        self._world = world
        self._nodes: list[Node] = [world.nodes[name] for name in world.roles]
        assumed, required = world.protocol.assumptions_for(world.parameters), scenario.must_tolerate
        limits = _limits(assumed)
        self._bounds = (
            Bound("clock_rate", limits["clock_rate"], required.clock_rate_ppb),
            Bound("clock_error", limits["clock_error"], required.clock_error_ns),
            Bound("pause", limits["pause"], required.pause_ns),
            Bound("delay", limits["delay"], required.delay_ns),
        )
        self._stable_storage, self._down_at_once = assumed.stable_storage, assumed.down_at_once
        self._conditions = dict(world.protocol.conditions(world.parameters))
        self._down: set[str] = set()
        self._most_down = 0
        rules = [
            rule for block in (scenario.protocol, scenario.workload) if block for rule in block.broken_rules
        ]
        self._broken = f"the parameters break a rule: {rules[0]}" if rules else ""
        self._paused_at: dict[str, int] = {}
        self._pause: Measured = (0, "")
        self._delay: Measured = (0, "")
        self._measures: dict[str, Callable[[], Measured]] = {
            "clock_rate": lambda: max((node.clock.worst_ppb, node.name) for node in self._nodes),
            "clock_error": lambda: max((node.clock.worst_error_ns(), node.name) for node in self._nodes),
            "pause": self._longest_pause,
            "delay": lambda: self._delay,
        }
        world.finalizers.append(self._close)
        world.trace.listen("paused", self._on_paused)
        world.trace.listen("resumed", self._on_resumed)
        world.trace.listen("crashed", self._on_resumed)
        world.trace.listen("condition_broken", self._lapse)
        every = [assumed, *filter(None, self._conditions.values())]
        self._has_delay_bound = required.delay_ns is not None or any(
            assumed.delay_ns is not None for assumed in every
        )
        if any(assumed.down_at_once is not None for assumed in every):
            self._track_down_nodes(not self._stable_storage)

    def break_assumption(self, assumption: str) -> None:
        """Record that storage was not stable, if the protocol assumes that it is."""
        if self._stable_storage:
            self._broken = self._broken or assumption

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

    def broken_assumptions(self) -> tuple[str, str]:
        """Describe the assumptions that the run has broken so far.

        Returns:
            Two strings, each of which may be empty. The first lists what puts a violation beyond the
            assumptions. The second lists exceeded bounds that do not, because the scenario requires the
            protocol to tolerate them.
        """
        measured = [(bound, *self._measures[bound.name]()) for bound in self._bounds]
        outside = [self._describe(*row) for row in measured if row[0].is_outside(row[1])]
        tolerated = [self._describe(*row) for row in measured if row[0].is_broken(row[1])]
        return "; ".join(filter(None, (self._broken, *outside))), "" if outside else "; ".join(tolerated)

    @property
    def lapsed(self) -> frozenset[str]:
        """The conditional guarantees that are no longer checked."""
        return frozenset(name for name in self._conditions if not self.is_guaranteed(name))

    def is_guaranteed(self, property: str) -> bool:
        """Return whether the property's condition, if it has one, has held so far."""
        if property not in self._conditions:
            return True
        condition = self._conditions[property]
        if condition is None:
            return False
        limits = _limits(condition).items()
        kept = all(self._measures[name]()[0] <= limit for name, limit in limits if limit is not None)
        return kept and (condition.down_at_once is None or self._most_down <= condition.down_at_once)

    def _lapse(self, node: str, property: str) -> None:
        if property in self._conditions:  # an unconditional guarantee cannot lapse
            self._conditions[property] = None

    def _describe(self, bound: Bound, measured: int, where: str) -> str:
        assert bound.assumed is not None
        show = ratio if bound.name == "clock_rate" else _duration
        protocol, excess = self._world.protocol.name, show(measured - bound.assumed)
        meaning = _MEANINGS[bound.name].format(where)
        text = f"{meaning} {show(measured)}; {protocol} tolerates {show(bound.assumed)}"
        if bound.must_tolerate is not None:
            text += f", must_tolerate is {show(bound.must_tolerate)}"
        return f"{bound.name}: {text} (exceeded by {excess})"

    def _track_down_nodes(self, until_led: bool) -> None:
        """Track how many nodes are down. With `until_led`, a node counts until it knows a leader."""
        listen, roles = self._world.trace.listen, self._world.roles

        def down(node: str) -> None:
            if node in roles:
                self._down.add(node)
                self._most_down = max(self._most_down, len(self._down))
            if self._down_at_once is not None and self._most_down > self._down_at_once:
                self._broken = self._broken or (
                    f"{self._most_down} nodes were down at once; "
                    f"{self._world.protocol.name} tolerates {self._down_at_once}"
                )

        listen("crashed", down)
        for kind in ("led", "leader_known") if until_led else ("started",):
            listen(kind, lambda node, *values: self._down.discard(node))

    def _on_paused(self, node: str) -> None:
        if node in self._world.roles:
            self._paused_at[node] = self._world.now

    def _on_resumed(self, node: str) -> None:
        if node in self._paused_at:
            pause_ns = self._world.now - self._paused_at.pop(node)
            self._pause = max(self._pause, (pause_ns, node))

    def _longest_pause(self) -> Measured:
        lasting = [(self._world.now - since, node) for node, since in self._paused_at.items()]
        return max([self._pause, *lasting])

    def _close(self) -> None:
        """Record the worst value of each bound that the protocol or the scenario names."""
        for bound in self._bounds:
            if bound.of_interest:
                worst, where = self._measures[bound.name]()
                record = BoundMeasured(
                    self._world.now,
                    bound.name,
                    bound.assumed,
                    bound.must_tolerate,
                    worst,
                    where if worst else "",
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
