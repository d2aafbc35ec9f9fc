"""Notices about combinations of settings that have less effect than their names suggest."""

from __future__ import annotations

from collections.abc import Iterator

from protocols.api import EmptyStorage, Group, Remark
from protocols.tcp import ORPHAN_RETRY_LIMIT
from sim.faults.base import Fault
from sim.faults.disk_and_clock import DiskFault
from sim.faults.network import Degrade, Isolate
from sim.faults.process import SLOW_BASE_NS, Crash, Freeze, Restart, Slow
from sim.rng.distributions import Constant
from sim.scenario.components import Component
from sim.scenario.hardware import Nodes
from sim.schema.links import Network
from sim.schema.quantities import written_duration
from sim.schema.selectors import candidates
from sim.workloads.fencing import fence_for
from sim.workloads.registry import RESOURCE, keeps_log


def has_packet_loss(network: Network, faults: tuple[Fault, ...]) -> bool:
    """Return whether any link loses packets at random at some time. Partitions do not count."""
    degraded = (fault.degrade for fault in faults if isinstance(fault, Degrade))
    links = (network, *network.links, *degraded)
    return any(each.loss and each.loss.fraction for each in links)


def of_combinations(
    protocol: Component, workload: Component | None, faults: tuple[Fault, ...], network: Network, nodes: Nodes
) -> Iterator[str]:
    """Yield the notices that depend on more than one block of the scenario."""
    spec = protocol.spec
    if has_packet_loss(network, faults) and (line := spec.loss_notice(protocol.parameters)):
        yield line
    if workload is not None and spec.workload is None:
        yield from workload.spec.notices(workload.parameters, spec, protocol.parameters)
        if getattr(workload.parameters, "fenced", False) and workload.spec.resources(
            workload.parameters, spec
        ):
            yield Remark(f"the store does its fencing {fence_for(True, spec.ordered_terms).meaning}")
    yield from _late_writes(protocol, workload, faults)
    is_restarted = any(isinstance(fault, Restart) for fault in faults)
    for fault in faults:
        match fault:
            case Slow() if nodes.service_time == Constant(0):
                yield (
                    f"slow: nodes.service_time is not set, so the factor multiplies an assumed "
                    f"{written_duration(SLOW_BASE_NS)} per message, which gives "
                    f"{written_duration(round(fault.factor * SLOW_BASE_NS))}; for a server that answers "
                    "slowly, use `degrade` with a latency"
                )
            case Crash(restart_after=None) if nodes.restart not in (None, "never") and not is_restarted:
                yield (
                    "crash: the killed process stays down, because nodes.restart applies only to a process "
                    "that exits by itself; a real supervisor restarts it, so give the crash a restart_after"
                )
            case Isolate(direction="both") if _has_database_clients(protocol, workload):
                yield (
                    "isolate: an isolated primary is cut off from its clients too, so it confirms no writes "
                    "that could be lost; `partition: [[leader, c1], [others, c2]]` leaves it a client"
                )
            case DiskFault() if fault.disk.kind in ("stall", "fsync", "next_fsync") and spec.workload is None:
                yield from _idle_disks(protocol, workload, fault)


def _late_writes(protocol: Component, workload: Component | None, faults: tuple[Fault, ...]) -> Iterator[str]:
    """Yield a line for each reason why the absence of stale writes would show less than it seems to."""
    spec = protocol.spec
    if spec.workload is not None:
        stores = spec.workload.resources(None, spec)
    elif workload is not None:
        stores = workload.spec.resources(workload.parameters, spec)
    else:
        return
    if workload is not None and getattr(workload.parameters, "fenced", False):
        if spec.workload is not None and stores != (RESOURCE,):
            yield (
                "workload.fenced: a server of your own is assumed to reject outdated tokens, which is not "
                "checked; with one of leadersim's, your request must compare the token, as in a WHERE clause"
            )
        return
    last_retransmission_ns = ORPHAN_RETRY_LIMIT // 2
    isolations = [fault.for_ for fault in faults if isinstance(fault, Isolate) and fault.mode == "drop"]
    if (
        stores
        and isolations
        and all(isinstance(ns, int) and ns > last_retransmission_ns for ns in isolations)
    ):
        yield (
            "isolate: Linux gives up the writes of a closed connection after about 50 s, so a shorter "
            "partition can cause stale writes where this one does not"
        )
    frozen = (
        candidates(fault.freeze, Group((), (), (), stores)) for fault in faults if isinstance(fault, Freeze)
    )
    if any(node in stores for nodes in frozen for node in nodes):
        yield (
            "freeze: the store keeps all packets and handles them in order afterwards; if it dropped them, "
            "as under `isolate`, an old leader's write could arrive after its successor's"
        )


def _has_database_clients(protocol: Component, workload: Component | None) -> bool:
    spec = protocol.spec
    return (
        spec.replication and workload is not None and not workload.spec.resources(workload.parameters, spec)
    )


def _idle_disks(protocol: Component, workload: Component | None, fault: DiskFault) -> Iterator[str]:
    """Yield a line if the targets of a fault that delays writes have none, or only those of elections."""
    from protocols.testing import group_of

    spec = protocol.spec
    group = group_of(spec, protocol.parameters)
    targets = set(candidates(fault.disk.of, group))
    if spec.is_service or not targets or not targets <= set(group.contenders):  # a service may write files
        return
    if keeps_log(spec):
        if workload is None or workload.spec.resources(workload.parameters, spec):
            yield (
                "disk: no client writes to the log in this scenario, so a slow disk delays only elections "
                "and changes of membership; the workload database-primary writes to it"
            )
    elif all(role.storage is EmptyStorage for role in spec.roles if role.name == "contender"):
        yield f"disk: a contender of {spec.name} writes nothing to its disk, so this fault has no effect"
