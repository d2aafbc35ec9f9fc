"""Find the faults that could have no effect with the protocol of a run.

One scenario serves all protocols, but a fault that deposes Raft's leader may touch nothing that a lease uses.
That must not look as if the lease had withstood it.
"""

from collections.abc import Iterator, Sequence, Set

from protocols.api import EmptyStorage
from sim.faults.admin import DeleteLock
from sim.faults.base import Fault
from sim.faults.disk_and_clock import DiskFault, Drift
from sim.faults.network import Bridge, Cut, Flap, LinkFault, Partition, Ring
from sim.faults.process import Restart
from sim.syntax.selectors import resolve_static
from sim.trace.records import (
    Crashed,
    FaultContinued,
    FaultStarted,
    LinksCut,
    LinksHealed,
    LockDeleted,
    Paused,
    Record,
)
from sim.world import World

_EMPTY_WITH_FEW_SERVERS = {"minority", "minority without the leader"}


def find_idle_faults(world: World, faults: Sequence[Fault]) -> Iterator[tuple[int, str]]:
    """Yield the index of each entry of `faults:` that struck only in vain, and the reason as a sentence."""
    occurrences: dict[int, list[FaultStarted]] = {}
    for record in world.trace.events:
        if type(record) is FaultStarted:
            occurrences.setdefault(record.fault, []).append(record)
    for index, fault in enumerate(faults):
        if index in occurrences and (reason := _explain_idleness(world, fault, occurrences[index])):
            yield index, reason


def _explain_idleness(world: World, fault: Fault, occurrences: Sequence[FaultStarted]) -> str:
    """Return why no occurrence of a fault had an effect, or "" if one may have had."""
    hits = [record for record in occurrences if not record.missed]
    if isinstance(fault, Restart) and not occurrences[0].custom:
        return _explain_idle_restart(world, fault, hits)
    if not hits:
        return _explain_lack_of_targets(world, fault)
    if all(map(_was_unlucky, hits)):
        return "It drew a node that was already down or paused. Run it with more seeds."
    if hits[0].custom:
        return _explain_idle_own_fault(world, hits[0])
    if all(hit.changed_nothing for hit in hits):
        return (
            "The selected nodes were already down or paused when it began. Select other nodes or, if you "
            "meant to keep these out for longer, lengthen the earlier fault instead."
        )
    return _explain_idle_hits(world, fault, hits)


def _was_unlucky(hit: FaultStarted) -> bool:
    """Return whether a fault drew a node that was out of service anyway, and so tested no further loss."""
    # A restart is meant for such a node, and the built-in crashes know themselves whether they can act on it.
    suits_inactive_node = hit.category == "restart" or (hit.category == "crash" and not hit.custom)
    return hit.drew_inactive_node and not suits_inactive_node


def _explain_idle_own_fault(world: World, first: FaultStarted) -> str:
    """Return a reason if a user's fault changed nothing, in `begin` or in a process that it started."""
    if first.fault in world.effective_faults:
        return ""
    records = [record for record in world.trace.events if record.at_ns >= first.at_ns]
    steps = [record for record in records if isinstance(record, FaultStarted | FaultContinued)]
    explained_ns = {step.at_ns for step in steps if step.fault != first.fault}
    if any(_is_injected(record) and record.at_ns not in explained_ns for record in records):
        return ""
    return (
        "Its method `begin` changed no node and no link. Check that it makes a call such as `node.crash()`."
    )


def _is_injected(record: Record) -> bool:
    """Return whether a record is of a crash, pause or cut that a fault has made in the same instant."""
    if type(record) is Crashed:
        return not record.by_itself and record.cause not in ("stop", "disk full")
    return type(record) in (Paused, LinksCut)


def _explain_lack_of_targets(world: World, fault: Fault) -> str:
    words = {part for selector in fault.selectors for part in selector.parts}
    if len(world.servers) < 3 and words & _EMPTY_WITH_FEW_SERVERS:
        return (
            "A cluster of fewer than three servers has no minority. Select `a follower` or `a server` "
            "instead."
        )
    return ""


def _explain_idle_hits(world: World, fault: Fault, hits: Sequence[FaultStarted]) -> str:
    """Return why a fault had no effect although it found its targets, or "" if it may have had one."""
    records = world.trace.events
    times_ns = {hit.at_ns for hit in hits}
    targets = {node for hit in hits for node in hit.targets}
    match fault:
        case DeleteLock() if not any(type(r) is LockDeleted and r.fault == hits[0].fault for r in records):
            return (
                "No lock was deleted. Either the selected nodes held no lock at that time, or the store "
                "could not be changed."
            )
        case Drift() if fault.node and all(set(world.roles) <= set(hit.targets) for hit in hits):
            return (
                "If all clocks drift by the same amount, they still agree with each other. Leave out "
                "`node` to get the worst case."
            )
        case DiskFault() if _never_write(world, targets):
            return f"These nodes of {world.protocol.name} never write to their disks."
        case LinkFault() if hits[0].fault not in world.effective_faults:
            return "The links are already that slow. Lengthen the latency, or lower `network.latency`."
        case Ring() | Bridge() if not _is_any_link_cut(records, times_ns):
            return "There are too few servers for a partition of this shape."
        case Partition() | Cut() | Flap() if not _is_any_link_cut(records, times_ns):
            return "Both sides select the same nodes in this run. Use `others` for one of the sides."
        case Ring() | Bridge() if not world.machines and _are_unconnected(world, set(world.servers)):
            return "It separates the servers from each other, but they never exchange messages."
        case Partition() | Cut() | Flap() | LinkFault() if _are_unconnected(world, targets):
            return (
                "These nodes never talk to each other. To select both contenders and servers, use `others`."
            )
    return ""


def _never_write(world: World, nodes: Set[str]) -> bool:
    """Return whether these are all nodes of the protocol that keep nothing on disk."""
    if world.protocol.is_hosted or world.protocol.workload is not None:  # a program may write files
        return False
    return all(node in world.roles and world.roles[node].storage is EmptyStorage for node in nodes)


def _is_any_link_cut(records: Sequence[Record], times_ns: Set[int]) -> bool:
    """Return whether a link was cut at one of these times. One that was cut before gets no new record."""
    count = 0
    for record in records:
        if type(record) is LinksCut:
            count += len(record.links)
        elif type(record) is LinksHealed:
            count -= len(record.links)
        if count and record.at_ns in times_ns:
            return True
    return False


def _are_unconnected(world: World, nodes: Set[str]) -> bool:
    """Return whether these are only a service's clients or only its servers, who sent each other nothing."""
    role = set(world.servers if nodes.isdisjoint(world.contenders) else world.contenders)
    if not world.group.has_lock_service or not nodes <= role:
        return False
    return not any(link.sent for pair, link in world.network.links.items() if role.issuperset(pair))


def _explain_idle_restart(world: World, fault: Restart, hits: Sequence[FaultStarted]) -> str:
    """Return a reason if a word such as `leader` chose other nodes for the restart than for the crash."""
    if world.protocol.daemons or resolve_static(fault.restart, world.group, world.regions) is not None:
        return ""  # a daemon can be down on a node that is up, and `restart: all` may be a precaution
    if not all(hit.changed_nothing for hit in hits):
        return ""
    return "None of the selected nodes was down. To restart a crashed node, add `for:` to the crash instead."
