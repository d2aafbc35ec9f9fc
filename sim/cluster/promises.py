"""Decides whether a service has promised a property under the faults that a run has had so far.

A hosted program has no declared bounds on pauses and delays, as a model has. Instead, it names the kinds of
fault under which it has at most one leader (`ProtocolSpec.tolerates`). A program that states a deadline has
promised that under partitions and pauses too. Progress and the absence of programming errors are promised
under all faults.

As for models, a fault excuses all that follows it. That can hide a bug, but never blames a correct program.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from sim.accuracy import NOTABLE_DRIFT_PPB
from sim.faults import Fault
from sim.faults.network import Heal, ResetConnections
from sim.faults.process import Restart
from sim.faults.requests import Lose
from sim.invariants.registry import OF_OWN_WRITES
from sim.trace.records import FaultStarted

if TYPE_CHECKING:
    from sim.engine.world import World

_OF_THE_LOCK = ("exclusive_leadership", "election_safety", "token_order", "fencing", *OF_OWN_WRITES)
"""The properties that depend on the lock, so that a fault which costs the lock can violate them."""
_KINDS = {
    "restart": "the restart of a server",
    "clock": "a wrong clock",
    "pause": "a pause",
    "partition": "a partition or a delay",
    "reset": "a connection reset",
}


def find_excuse(world: World, faults: Sequence[Fault], property: str, nodes: tuple[str, ...]) -> str:
    """Return why the service does not promise a property that these nodes violate now, or "" if it does."""
    if property == "progress" and _has_half_open_connection(world):
        return "a connection is half-open, and TCP may take hours to notice that"
    if property not in _OF_THE_LOCK:
        return ""
    tolerated = tolerated_by(world, () if property in OF_OWN_WRITES else nodes)  # no deadline stops a write
    happened: set[str] = set()
    if any(world.nodes[name].clock.worst_ppb > NOTABLE_DRIFT_PPB for name in world.roles):
        happened.add("clock")
    for record in world.trace.events:
        if type(record) is FaultStarted and not record.missed:
            happened |= _kinds_of(faults[record.fault], record, world)
    words = (text for kind, text in _KINDS.items() if kind in happened - tolerated)
    return next((f"{world.protocol.name} does not promise to tolerate {text}" for text in words), "")


def tolerated_by(world: World, nodes: tuple[str, ...]) -> set[str]:
    """Return the kinds of fault that the service tolerates, given the deadlines that these nodes state."""
    tolerated = set(world.protocol.tolerates)
    for process in (world.nodes[node].process for node in nodes):
        if getattr(process, "has_deadline", False):
            tolerated |= {"partition", "pause"}
            if not getattr(process, "uses_advisory_locks", False):  # a lease outlasts its connection
                tolerated.add("reset")
    return tolerated


def _kinds_of(fault: Fault, record: FaultStarted, world: World) -> set[str]:
    """Return the keys of `_KINDS` that an occurrence of a fault amounts to."""
    only_contenders = set(record.targets) <= set(world.contenders)
    match fault:
        case Heal() | Restart():
            return set()
        case Lose(isolate_for=int()):
            return {"reset", "partition"}
        case Lose() | ResetConnections():
            return {"reset"}
    if record.category == "crash":  # a server that is down is unreachable too
        return set() if only_contenders else {"restart", "reset", "partition"}
    if record.category in ("pause", "slow") and only_contenders:
        return {"pause"}
    return {"clock"} if record.category == "clock" else {"partition"}


def _has_half_open_connection(world: World) -> bool:
    """Return whether a contender may be waiting because of a connection that one end has silently lost.

    The end that a server keeps matters only if the lock ends with its connection, as an advisory lock does.
    """
    for name in world.contenders if "reset" in world.protocol.tolerates else world.nodes:
        for own in world.nodes[name].tcp.connections.values():
            is_lost = (name, own.id, not own.opener) not in world.nodes[own.peer].tcp.connections
            if own.opened and own.is_open and is_lost and {name, own.peer} & set(world.contenders):
                return True
    return False
