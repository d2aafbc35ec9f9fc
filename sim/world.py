"""The interface through which faults, selectors, triggers and workloads access a running simulation."""

from collections.abc import Callable, Iterable
from typing import Any, Protocol

from protocols.api import Group, ProtocolSpec, ReplicatedLog, Role
from protocols.quorum_rules import ClusterView, QuorumRules
from sim.kernel.kernel import Kernel
from sim.kernel.recorder import Trace
from sim.network.network import Network
from sim.nodes.node import Node
from sim.rng.distributions import PerNode
from sim.rng.streams import Seed
from sim.trace.client_stats import OperationTally
from sim.trace.records import WritePending


class DiskSettings(Protocol):
    """The `disk:` block of a scenario."""

    @property
    def write(self) -> PerNode:
        """The time to write one record, in nanoseconds."""

    @property
    def fsync(self) -> PerNode:
        """The time of one fsync, in nanoseconds."""

    @property
    def torn_writes(self) -> float:
        """The probability that a crash leaves some of the unsynced records on the disk."""


class ClockSettings(Protocol):
    """The `clocks:` block of a scenario."""

    @property
    def ntp(self) -> object | None:
        """How the wall clocks are corrected, or None if they are not."""


class NodeSettings(Protocol):
    """The `nodes:` block of a scenario."""

    @property
    def service_time(self) -> PerNode:
        """The time to handle one message, in nanoseconds."""


class WorkloadSettings(Protocol):
    """The `workload:` block of a scenario."""

    @property
    def spec(self) -> Any:
        """The workload's `WorkloadSpec`."""

    @property
    def parameters(self) -> Any:
        """An instance of the workload's parameters dataclass."""


class ScenarioSettings(Protocol):
    """The parts of a scenario that faults and workloads read. `sim.scenario.Scenario` implements it."""

    @property
    def duration_ns(self) -> int:
        """The planned duration of the run."""

    @property
    def written(self) -> dict[str, Any]:
        """The keys that the scenario states itself."""

    @property
    def is_fenced(self) -> bool:
        """Whether the store of the workload checks fencing tokens."""

    @property
    def client_timeout_ns(self) -> int:
        """How long a write may wait before its leader counts as stalled."""

    @property
    def clocks(self) -> ClockSettings:
        """How clocks behave without faults."""

    @property
    def disk(self) -> DiskSettings:
        """How disks behave without faults."""

    @property
    def nodes(self) -> NodeSettings:
        """How processors behave without faults."""

    @property
    def workload(self) -> WorkloadSettings | None:
        """The workload, if the scenario has one."""


class AnswerLog(Protocol):
    """Receives the reports of clients on which leader has answered them, and on which requests still wait."""

    newest_answer: int  # the highest term that has answered a client, or -1

    def on_answered(self, client: str, node: str, term: int) -> None:
        """Report that `client` received a successful answer from `node`, the leader of `term`."""

    def on_store_requested(
        self, node: str, number: int, due_in_ns: int = 0, patience_ns: int | None = None
    ) -> None:
        """Report that `node`, if it leads, waits up to `patience_ns` for the confirmation of a request."""

    def on_store_confirmed(self, node: str, number: int) -> None:
        """Report that the requests up to `number` no longer wait."""


class AwaitedDeliveries(Protocol):
    """What a node expects from the leader at regular intervals, such as jobs."""

    interval_ns: int

    def is_overdue(self) -> bool:
        """Return whether the next one should have arrived by now."""


class World(Protocol):
    """A running simulation. `sim.cluster.cluster.Cluster` implements it."""

    kernel: Kernel  # a SimPy environment: virtual time, in nanoseconds
    nodes: dict[str, Node]  # all nodes by name, including clients and resources
    network: Network
    has_duplication_begun: bool  # whether a fault has begun that duplicates messages
    effective_faults: set[int]  # the indexes of the link faults and users' faults that have changed something
    trace: Trace
    seed: Seed
    regions: dict[str, str]  # node -> region
    protocol: ProtocolSpec
    parameters: Any  # of the protocol
    quorum_rules: QuorumRules
    view: ClusterView  # what those rules see now
    roles: dict[str, Role]  # of each node of the protocol
    group: Group
    tally: OperationTally
    writes_accepted: int
    torn_write_nodes: list[str]  # nodes on which a crash currently leaves a torn write
    finalizers: list[Callable[[], None]]  # called at the end of the run
    deliveries: dict[str, AwaitedDeliveries]  # by the node that waits for them
    list_pending_writes: Callable[[], Iterable[WritePending]]  # those on their way that would arrive stale
    checks: dict[str, bool]  # whether each property that no invariant watches has been checked yet

    @property
    def machines(self) -> dict[str, tuple[str, ...]]:
        """For each node that `machines:` lists, all nodes of its machine."""

    @property
    def scenario(self) -> ScenarioSettings:
        """The scenario that is being run."""

    @property
    def leader_events(self) -> AnswerLog:
        """Where clients report successful answers."""

    @property
    def now(self) -> int:
        """The true simulated time, in nanoseconds."""

    @property
    def servers(self) -> tuple[str, ...]:
        """The nodes whose majority decides."""

    @property
    def contenders(self) -> tuple[str, ...]:
        """The nodes that may lead."""

    def leader(self) -> str | None:
        """Return the live contender that considers itself leader in the highest term, if any."""

    def service_leader(self) -> str | None:
        """Return the leader among the servers. In Raft this is the same as `leader`."""

    def leading_term(self, node: str) -> int | None:
        """Return the term in which the node considers itself leader, or None."""

    def log(self, node: str) -> ReplicatedLog | None:
        """Return the replicated log of a live process, if it has one."""

    def may_duplicate(self, client: str) -> bool:
        """Return whether the network may have duplicated a message from this client to a contender."""

    def reserve_keys(self, count: int) -> Callable[[], int]:
        """Reserve the kernel's next `count` tie-breaking keys, and return a function that yields them."""

    def reset_disk_speed(self, node: Node, stream: str) -> None:
        """Give a node's disk the scenario's latencies, drawn from streams named after `stream`."""

    def reset_service_time(self, node: Node) -> None:
        """Give a node's processor the scenario's service time."""

    @property
    def assumes_stable_storage(self) -> bool:
        """Whether the protocol relies on what a disk has reported as durable."""

    def lose_state(self, nodes: tuple[str, ...], event: str) -> None:
        """Record that stored state is gone, which breaks an assumption of the protocol; see `StateLost`."""

    def delete_locks(self, fault: int, owners: tuple[str, ...], prefix: str, only_holder: bool) -> None:
        """Ask the servers to delete the locks of some contenders, for that entry of `faults:`."""

    def report(self, property: str, nodes: tuple[str, ...], evidence: str) -> None:
        """Record a violation."""

    def stop(self, reason: str) -> None:
        """End the run before the next event."""
