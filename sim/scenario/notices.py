"""Notices about settings that have less effect than their names suggest."""

from __future__ import annotations

from collections.abc import Iterator

from protocols.api import Remark
from sim.faults.base import Fault
from sim.faults.network import Degrade
from sim.scenario.components import ProtocolBlock, WorkloadBlock
from sim.syntax.links import Network
from sim.workloads.fencing import choose_fence
from sim.workloads.registry import RESOURCE


def has_packet_loss(network: Network, faults: tuple[Fault, ...]) -> bool:
    """Return whether any link loses packets at random at some time. Partitions do not count."""
    degraded = (fault.degrade for fault in faults if isinstance(fault, Degrade))
    links = (network, *network.links, *degraded)
    return any(link.loss and link.loss.fraction for link in links)


def list_workload_notices(protocol: ProtocolBlock, workload: WorkloadBlock | None) -> Iterator[str]:
    """Yield the notices on the settings of the workload, which depend on the protocol."""
    if workload is None:
        return
    spec, is_fenced = protocol.spec, getattr(workload.parameters, "fenced", False)
    if spec.workload is None:
        yield from workload.spec.notices(workload.parameters, spec, protocol.parameters)
        if is_fenced and workload.spec.resources(workload.parameters, spec):
            yield Remark(f"the store does its fencing {choose_fence(True, spec.ordered_terms).meaning}")
    elif is_fenced and spec.workload.resources(None, spec) != (RESOURCE,):
        yield (
            "workload.fenced: a server of your own is assumed to reject outdated tokens, which is not "
            "checked; with one of leadersim's, your request must compare the token, as in a WHERE clause"
        )
