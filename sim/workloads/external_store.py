"""External store: the leader writes to a store outside the group.

This is what leader election is mostly used for, and where two leaders do their damage. The leader checks that
it leads, works for a while (a pause may fall in between) and writes under its term. The harm is a write of
an old leader that the store accepts. A fenced store rejects it.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import TYPE_CHECKING

from protocols.api import MS, parameter
from sim.rng.distributions import Constant
from sim.workloads.application import Application, Applications
from sim.workloads.registry import BUILT_IN, RESOURCE, Added, WorkloadSpec
from sim.workloads.resource import Resource, ResourceImage, Truth

if TYPE_CHECKING:
    from sim.engine.node import Node
    from sim.engine.world import World


@dataclass(frozen=True, slots=True)
class Parameters:
    """What the leader does."""

    rate: int = parameter(100 * MS, "rate", "writes per second of a node that thinks that it leads", 1)
    work: int = parameter(0, "duration", "from the check of the belief to the sending of the write", 0)
    fenced: bool = parameter(False, "flag", "the store rejects writes of old leaders")


def check(parameters: Parameters) -> Iterable[str]:
    """Return the rules that the parameters break."""
    if parameters.work >= parameters.rate:
        yield "work takes as long as the gap between two writes, or longer"


class Writer(Application):
    """The leader: writes at its rate while it thinks that it leads."""

    def __init__(self, node: Node, world: World, parameters: Parameters) -> None:
        super().__init__(node, world, parameters.fenced, work=Constant(parameters.work))
        self._rate = parameters.rate
        self._next = self.host.timer("next write", self._check)

    def start(self, term: int) -> None:
        """Write as soon as possible."""
        self._next.set(0)

    def stop(self) -> None:
        """Finish the write under way all the same: the check was passed."""

    def _check(self) -> None:
        """Check the belief, then act on it: now, or when the work is done."""
        term = self.node.leads()
        if term is not None:
            self._next.set(self._rate)
            self.work(lambda: self.calls.tell(term, ()))


def _attach(parameters: Parameters, world: World) -> dict[str, Added]:
    truth = Truth(world, SPEC.anomalies)
    Applications(world, lambda node: Writer(node, world, parameters))
    return {
        RESOURCE: Added(lambda host, image: Resource(host, image, parameters.fenced, truth), ResourceImage())
    }


SPEC = WorkloadSpec(
    name="external-store",
    summary="the leader writes to a store outside the group, fenced or not; harm: stale writes",
    parameters=Parameters,
    check=check,
    attach=_attach,
    anomalies=BUILT_IN["external-store"],
)
