"""What a scenario acts on while it runs: a world, as selectors, triggers and faults see it."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Protocol

from protocols.api import Group, ProtocolSpec, ReplicatedLog, Role
from sim.engine.kernel import Kernel
from sim.engine.network.network import Network
from sim.engine.node import Node
from sim.engine.recorder import Trace
from sim.rng.streams import Seed


class World(Protocol):
    """A running world; `sim.cluster.cluster.Cluster` is one."""

    kernel: Kernel  # a SimPy environment: virtual time, in nanoseconds
    nodes: dict[str, Node]  # every machine by its name, clients and resources too
    network: Network
    trace: Trace
    seed: Seed
    scenario: Any  # a `sim.scenario.Scenario`, which is made of faults, and these act on a world
    regions: dict[str, str]  # node -> region
    protocol: ProtocolSpec
    parameters: Any  # of the protocol
    roles: dict[str, Role]  # of each node of the protocol
    group: Group
    torn: list[str]  # nodes whose crashes leave torn writes just now
    closing: list[Callable[[], None]]  # what is to be done at the end of the run

    @property
    def now(self) -> int:
        """True time."""

    @property
    def servers(self) -> tuple[str, ...]:
        """The nodes of which a majority decides."""

    @property
    def contenders(self) -> tuple[str, ...]:
        """The nodes that may lead."""

    def leader(self) -> str | None:
        """Return the live contender that thinks it leads, under the highest term if there are several."""

    def service_leader(self) -> str | None:
        """Return the same of the servers: in Raft the leader, else the leader of the service's members."""

    def believes(self, node: str) -> int | None:
        """Return the term under which the node thinks that it leads."""

    def log(self, node: str) -> ReplicatedLog | None:
        """Return the replicated log of a live process, if it has one."""

    def reserve_keys(self, count: int) -> Callable[[], int]:
        """Set aside the next `count` tie-breaking keys of the kernel, and return what hands them out."""

    def set_usual_disk_speed(self, node: Node, stream: str) -> None:
        """Let a disk be as fast as the scenario says; draws come from streams of that name."""

    def set_usual_service_time(self, node: Node) -> None:
        """Let a node's processor be as fast as the scenario says."""

    def broken(self, assumption: str) -> None:
        """Remember that an assumption of the protocol does not hold from here on."""

    def report(self, property: str, nodes: tuple[str, ...], evidence: str) -> None:
        """Record a violation."""

    def stop(self, reason: str) -> None:
        """End the run here."""
