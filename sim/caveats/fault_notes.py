"""Notes on faults that have done less than their names suggest."""

from collections.abc import Iterator, Sequence, Set

from protocols.api import ProtocolSpec, fields_of_kind
from protocols.common.tcp import ORPHAN_RETRY_LIMIT
from sim.faults.base import Fault
from sim.faults.disk_and_clock import DiskFault
from sim.faults.network import Isolate
from sim.faults.process import SLOW_BASE_NS, Crash, Freeze, Slow
from sim.rng.distributions import Constant
from sim.scenario import Scenario
from sim.syntax.quantities import write_duration
from sim.trace.records import FaultEnded, FaultStarted, Record, RunStarted
from sim.workloads.registry import keeps_log


def find_notes(
    scenario: Scenario,
    start: RunStarted,
    fault: Fault,
    targets: Set[str],
    has_stale_writes: bool,
    limitations: Set[str],
) -> Iterator[str]:
    """Yield a clause for each way in which a fault that has struck did less than its name suggests.

    `targets` tells what the nodes that it hit were at that time; see `sim.accuracy.Target`. `limitations`
    names the known limitations that the run has met, whose warnings need no repetition.
    """
    if start.resources and not start.fenced and not has_stale_writes:
        yield from _late_writes(fault, targets)
    nodes = scenario.nodes
    parameters = scenario.protocol.parameters
    is_supervised = nodes.restart not in (None, "never")
    has_restart = any(other.category == "restart" for other in scenario.faults)
    match fault:
        case Fault(graceful=True) if "leader" in targets:
            yield from _missing_handovers(parameters)
        case Slow() if nodes.service_time == Constant(0):
            yield (
                f"the slow node took {write_duration(round(fault.factor * SLOW_BASE_NS))} per message. "
                "Because nodes.service_time is not set, its normal time was assumed to be "
                f"{write_duration(SLOW_BASE_NS)}. To simulate a server that answers slowly, use a `latency` "
                "fault"
            )
        case Crash(for_=None) if is_supervised and not has_restart:
            yield (
                "a killed process stayed down, because nodes.restart applies only to processes that exit "
                "by themselves. A real supervisor would restart it. To simulate that, add `for:` to the "
                "crash"
            )
        case Isolate(direction="both") if "leader" in targets and start.replication and start.clients:
            yield (
                "the isolated primary was also partitioned from its clients, so it confirmed no writes "
                "that could be lost. To let one client reach it, use `partition: [[leader, c1], [others, "
                "c2]]`"
            )
        case DiskFault() if fault.disk.delays_writes and "contender" in targets:
            if "idle-disk" not in limitations:
                yield from _idle_disks(scenario.protocol.spec, start, targets)


def _missing_handovers(parameters: object) -> Iterator[str]:
    for field in fields_of_kind(parameters, "handover"):
        if not getattr(parameters, field.name):
            note = f"the leader was stopped without a handover, because {field.name} is false"
            is_advised, _ = field.metadata["mitigation"]
            yield note if is_advised else f"{note}. That is safer: true allows two leaders under a partition"


def find_unseen_ends(scenario: Scenario, records: Sequence[Record]) -> Iterator[int]:
    """Yield the index of each fault that was meant to end, but that outlasted even the extended run."""
    started: set[int] = set()
    ended: set[int] = set()
    for record in records:
        if type(record) is FaultStarted and not (record.missed or record.at_once or record.random):
            started.add(record.fault)
        elif type(record) is FaultEnded:
            ended.add(record.fault)

    for index, fault in enumerate(scenario.faults):
        if fault.duration_ns is not None and index in started - ended:
            yield index


def _late_writes(fault: Fault, targets: Set[str]) -> Iterator[str]:
    """Yield a clause if the absence of stale writes shows less than it seems to."""
    limit_ns = ORPHAN_RETRY_LIMIT // 2  # the last retransmission
    match fault:
        case Isolate(mode="drop", for_=int(for_ns)) if "leader" in targets and for_ns > limit_ns:
            yield (
                "the leader was isolated for more than 50 s, after which Linux stops retransmitting the "
                "writes of a closed connection. With a shorter isolation, those writes can still arrive "
                "and be stale"
            )
        case Freeze() if "store" in targets:
            yield (
                "the frozen store kept all packets, and handled them in order afterwards. If it dropped "
                "them, as under `isolate`, an old leader's write could arrive after its successor's"
            )


def _idle_disks(spec: ProtocolSpec, start: RunStarted, targets: Set[str]) -> Iterator[str]:
    """Yield a clause if the contenders whose disks are slow write only during elections."""
    hits_others = "store" in targets or ("server" in targets and start.has_lock_service)
    if hits_others or spec.is_hosted or spec.workload is not None:  # a program may write files
        return
    if keeps_log(spec) and (start.resources or not start.clients):
        yield (
            "no client wrote to the log, so the slow disk delayed only elections and membership changes. "
            "To write to the log, use the workload database-primary"
        )
