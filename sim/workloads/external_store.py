"""External store: the leader writes to a store outside the cluster.

This is the most common use of leader election, and the one in which split brain corrupts data. The leader
checks that it leads, works for a while (during which it may be paused), and then writes with its term. The
anomaly is a stale write: the store accepts a write from an old leader. A store that checks fencing tokens
rejects it.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import TYPE_CHECKING

from protocols.api import MS, parameter
from sim.rng.distributions import Constant
from sim.workloads.application import Application, Applications
from sim.workloads.registry import BUILT_IN, RESOURCE, ExtraNode, WorkloadSpec
from sim.workloads.resource import AnomalyChecker, Resource, ResourceImage
from sim.workloads.timer_queue import Ticker

if TYPE_CHECKING:
    from sim.nodes.node import Node
    from sim.world import World


@dataclass(frozen=True, slots=True)
class Parameters:
    """The parameters of the external-store workload."""

    rate: int = parameter(
        100 * MS, "rate", "Writes per second from each node that believes it is the leader.", 1
    )
    work: int = parameter(
        0,
        "duration",
        "Time between a node checking that it is the leader and sending the write. If the node is paused "
        "in between, it may write after it has been replaced. Must be shorter than the interval between "
        "writes.",
        0,
    )
    fenced: bool = parameter(
        False, "flag", "The store checks fencing tokens and rejects writes from old leaders."
    )


def check(parameters: Parameters) -> Iterable[str]:
    """Yield a message for each invalid setting."""
    if parameters.work >= parameters.rate:
        yield "work must be shorter than the interval between two writes (1 / rate)"


class Writer(Application):
    """Writes at a fixed rate while the node believes that it leads."""

    def __init__(self, node: Node, world: World, parameters: Parameters) -> None:
        super().__init__(node, world, parameters.fenced, work=Constant(parameters.work))
        self._rate = parameters.rate
        self._next = Ticker(self.host, "next write", self._check, parameters.rate)

    def start(self, term: int) -> None:
        """Schedule the first write immediately."""
        self._next.start()

    def _check(self) -> None:
        """Check leadership, then write when the work is done."""
        term = self.node.leads()
        if term is not None:
            self._next.schedule_next()
            self.work(term, lambda: self._write(term))

    def _write(self, term: int) -> None:
        self.calls.write_once(term, ())
        self.calls.expect_next(2 * self._rate)  # a leader whose clock is frozen stops writing


def _attach(parameters: Parameters, world: World) -> dict[str, ExtraNode]:
    checker = AnomalyChecker(world, SPEC.anomalies)
    Applications(world, lambda node: Writer(node, world, parameters))
    return {RESOURCE: Resource.on_node(ResourceImage(), parameters.fenced, checker)}


SPEC = WorkloadSpec(
    name="external-store",
    summary="the leader writes to a store outside the cluster, with optional fencing; anomaly: stale writes",
    parameters=Parameters,
    check=check,
    attach=_attach,
    period=lambda parameters: parameters.rate,
    longest_work=lambda parameters: parameters.rate * 999 // 1000,
    anomalies=BUILT_IN["external-store"],
)
