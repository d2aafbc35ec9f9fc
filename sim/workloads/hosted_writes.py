"""Judges what a service writes by itself, in place of the scenario's workload."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from protocols.api import NodeId
from sim.trace.records import MADE_AT
from sim.workloads.registry import BUILT_IN, RESOURCE, Added, WorkloadSpec
from sim.workloads.resource import Action, Resource, ResourceImage, Truth

if TYPE_CHECKING:
    from sim.engine.world import World


class _Lines(Truth):
    """Names the line of code that made each stale write."""

    _line = ""

    def happened(self, resource: NodeId, node: NodeId, term: int, action: Action, result: Any) -> None:
        """Take note of a write; its action is the line that made it."""
        self._line = action[0]
        super().happened(resource, node, term, action, result)

    def count(self, harm: str, resource: str, node: str, term: int, detail: str, amount: int = 1) -> None:
        """Record a harm, and who did it."""
        super().count(harm, resource, node, term, detail + MADE_AT + self._line, amount)


def _attach(parameters: None, world: World) -> dict[str, Added]:
    fenced = getattr(getattr(world.scenario.workload, "parameters", None), "fenced", False)
    truth = _Lines(world, BUILT_IN["external-store"])
    return {RESOURCE: Added(lambda host, image: Resource(host, image, fenced, truth), ResourceImage())}


OWN_WRITES = WorkloadSpec("own-writes", "what the service itself writes", type(None), _attach)
"""The workload of a service that declares which of its functions write."""
