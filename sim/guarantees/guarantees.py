"""Decides whether a violation counts. The modules beside it report which assumptions a run has broken.

A protocol guarantees properties under assumptions.

1. A property that does not apply is not recorded. Liveness applies only while its own assumptions hold. The
   leaders of a program that relies on terms or on fencing may overlap.
2. A violation counts unless an assumption was broken before it: by a setting or an event (`conditions`), by a
   wiped disk or a deleted lock (`lost_state`), or by a clock, a pause or a delay (`bounds`).
3. Consensus rests on no timing. Of those in rule 2, only lost state and the assumptions that name the
   property matter for it.
4. A user's program also assumes that only the kinds of fault happen that it tolerates (`programs`).
5. What stays within the scenario's `must_tolerate` is left out of rules 2 to 4, and so is a late reply within
   twice its `delay`. The protocol does not fit the scenario then, so the violation counts.

For a lock that assumes pauses of at most 200 ms:

    longest pause   must_tolerate   two leaders at a time   two leaders in one term
    100 ms                          counts                  counts
    1 s                             does not count          counts
    1 s             pause: 1s       counts                  counts
    1 s             pause: 900ms    does not count          counts

The step engine has no scenario, programs or lost state, and refuses steps that exceed a bound. All that
is left for it is `counts_in_steps`. Linearizability is checked after a run, whatever was broken; `fuzz` and
`explain` first ask `list_unguaranteed`.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

from sim.guarantees.bounds import Bounds
from sim.guarantees.conditions import Conditions
from sim.guarantees.lost_state import OF_CONSENSUS, LostState
from sim.guarantees.programs import ProgramAssumptions
from sim.invariants.registry import OF_LIVENESS, OF_OWN_WRITES
from sim.trace.records import BrokenAssumption, RunStarted, Violated

if TYPE_CHECKING:
    from sim.scenario import Scenario
    from sim.world import World

_DESPITE_LOST_STATE = OF_CONSENSUS | {"exclusive_leadership", "linearizability", *OF_OWN_WRITES}
"""What `must_tolerate.lost_state` demands. Properties of the mechanism, as of votes on disk, cannot hold."""


def counts_in_steps(conditions: Conditions, property: str) -> bool:
    """Return whether a violation of this property would count now in the step engine."""
    return not any(broken.is_specific for broken in conditions.list_broken(property))


class GuaranteeMonitor:
    """What the protocol still guarantees, after all that has happened in a run."""

    def __init__(self, world: World, scenario: Scenario, start: RunStarted) -> None:
        self._world = world
        self._start = start
        self._required = scenario.must_tolerate
        blocks = filter(None, (scenario.protocol, scenario.workload))
        broken_rules = [rule for block in blocks for rule in block.broken_rules]
        self.conditions = Conditions(world.protocol, world.parameters, broken_rules, self._required.delay_ns)
        self.conditions.watch(
            world.trace.listen, world.roles, lambda node: world.leading_term(node) is not None
        )
        self.bounds = Bounds(world, self.conditions.assumptions, self._required)
        self.lost_state = LostState(world)
        self._program = ProgramAssumptions(world, scenario.faults, self.bounds)

    def judge(self, property: str, nodes: tuple[str, ...], evidence: str) -> Violated | None:
        """Return the record of what an invariant has just found, or None if that is no violation."""
        if not self.applies(property) or self._program.is_late_leader(property, nodes):  # rule 1
            return None
        # `found` has all broken assumptions, and `broken` those that keep the violation from counting.
        found = self._list_broken(property, nodes)  # rule 2
        broken = self._drop_tolerated(found, property)  # rule 5
        if broken and property in OF_CONSENSUS and not any(each.is_specific for each in broken):  # rule 3
            evidence += f" (counts despite the broken assumption: {_describe(broken)})"
            found = []
            broken = []
        if not broken and self._world.protocol.is_service:  # rule 4
            found += self._program.list_broken(property, nodes)
            broken = self._drop_tolerated(found, property)[:1]  # `fuzz` groups its test cases by this reason
        # In the third row of the table above, the evidence says why a pause of 1 s is no excuse.
        exceeded = _describe(each for each in found if each.key in self.bounds.required)
        if exceeded and not broken:
            evidence += f" (within must_tolerate, but beyond the protocol's assumptions: {exceeded})"
        return Violated(self._world.now, property, nodes, evidence, _describe(broken), tuple(broken))

    def applies(self, property: str) -> bool:
        """Return whether violations of a property are recorded at all (rule 1)."""
        if property == "exclusive_leadership" and self._world.protocol.is_service:
            # Otherwise the service relies on its tokens. Its split brain is still measured.
            return not (self._program.allows_overlap or self._start.has_fenced_store)
        return property not in OF_LIVENESS or self.is_guaranteed(property)

    def is_guaranteed(self, property: str) -> bool:
        """Return whether the assumptions that name this property have held so far.

        Those that all properties share are left to `describe_broken`. If only exclusive leadership assumes
        pauses of at most 200 ms, a pause of 300 ms ends that guarantee, and `describe_broken` returns "".
        """
        broken = [*self.conditions.list_broken(property), *self.bounds.list_broken(property)]
        if property not in OF_LIVENESS:  # `must_tolerate` demands safety, and not progress
            broken = self._drop_tolerated(broken, property)
        return not any(each.is_specific for each in broken)

    def list_unguaranteed(self) -> frozenset[str]:
        """Return the properties whose own assumptions no longer hold."""
        return frozenset(name for name in self.conditions.named if not self.is_guaranteed(name))

    def describe_broken(self) -> str:
        """Return how the run has broken the assumptions that all properties share, or "" if it has not."""
        return _describe(self._drop_tolerated(self._list_broken(None, ()), None))

    def _list_broken(self, property: str | None, nodes: tuple[str, ...]) -> list[BrokenAssumption]:
        found = list(self.conditions.list_broken(property))
        if loss := self.lost_state.find_cause(property, nodes):
            found.append(BrokenAssumption(loss, "lost_state", is_specific=True))
        return [*found, *self.bounds.list_broken(property)]

    def _drop_tolerated(self, found: list[BrokenAssumption], property: str | None) -> list[BrokenAssumption]:
        return [broken for broken in found if not self._must_tolerate(broken, property)]

    def _must_tolerate(self, broken: BrokenAssumption, property: str | None) -> bool:
        """Return whether the scenario demands the property despite this broken assumption (rule 5)."""
        if broken.key == "lost_state":
            return self._required.lost_state and (property is None or property in _DESPITE_LOST_STATE)
        limit = self.bounds.required.get(broken.key)
        return limit is not None and broken.measured <= limit


def _describe(broken: Iterable[BrokenAssumption]) -> str:
    return "; ".join(each.text for each in broken)
