"""Notice whether a user's own fault changes anything. A changed clock, disk or latency leaves no record."""

from collections.abc import Iterator
from contextlib import contextmanager

from sim.network.link import Link
from sim.nodes.clock import Clock
from sim.nodes.cpu import Cpu
from sim.nodes.disk import Disk
from sim.nodes.node import Node
from sim.trace.records import FaultStarted
from sim.world import World

_PARTS = (Node, Clock, Disk, Cpu, Link)


@contextmanager
def watch_step(world: World, fault: FaultStarted) -> Iterator[None]:
    """Add a user's fault to `world.effective_faults` if the enclosed step of it changes a node or a link."""
    if not fault.custom or fault.fault in world.effective_faults:
        yield
        return
    before = _copy_world(world)
    try:
        yield
    finally:  # the last step of a generator ends with an exception
        if _copy_world(world) != before:
            world.effective_faults.add(fault.fault)


def _copy_world(world: World) -> list[object]:
    parts = (*world.nodes.values(), *world.network.links.values())
    connections = [len(node.tcp.connections) for node in world.nodes.values()]
    return [len(world.trace.events), connections, *map(_copy_attributes, parts)]


def _copy_attributes(part: object) -> list[object]:
    """Return the values of an object's attributes. A table, such as a link's cuts, counts by its size."""
    copies: list[object] = []
    for name in getattr(part, "__slots__", None) or vars(part):
        value = getattr(part, name, None)
        if type(value) in _PARTS:
            value = _copy_attributes(value)
        elif type(value) is dict:
            value = len(value)
        copies.append(value)
    return copies
