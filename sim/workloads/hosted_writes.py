"""The workload that checks a hosted service's own writes. It replaces the scenario's workload."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from protocols.api import NodeId
from sim.workloads.registry import BUILT_IN, RESOURCE, ExtraNode, WorkloadSpec
from sim.workloads.resource import Action, AnomalyChecker, Resource, ResourceImage

if TYPE_CHECKING:
    from sim.engine.world import World


class _SourceLineChecker(AnomalyChecker):
    """Adds the source line that issued the write to each stale write that it reports."""

    def on_write(self, resource: NodeId, node: NodeId, term: int, action: Action, result: Any) -> None:
        """Check a write. Its action holds the source line that issued it."""
        self.made_at = action[0]
        super().on_write(resource, node, term, action, result)


def _attach(parameters: None, world: World) -> dict[str, ExtraNode]:
    fenced = getattr(getattr(world.scenario.workload, "parameters", None), "fenced", False)
    checker = _SourceLineChecker(world, BUILT_IN["external-store"])
    return {RESOURCE: ExtraNode(lambda host, image: Resource(host, image, fenced, checker), ResourceImage())}


OWN_WRITES = WorkloadSpec("own-writes", "the service's own writes", type(None), _attach)
"""The workload of a service that declares which of its functions write."""
