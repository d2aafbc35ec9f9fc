"""What a failure may need, whichever fault or block brings it: restarts, wrong clocks, late messages.

Each comes with the same world without it, which `explain` tries, and with what code commonly gets wrong
about it.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

from leadersim.fuzzing.shrink import Case, is_duration, put, walk, without, without_faults
from sim.faults import Fault, fault_type
from sim.schema.quantities import duration, written_duration

FASTER = 20


@dataclass(frozen=True, slots=True)
class Hardship:
    """Something that protocols have to cope with. `eased` returns a world without it; `instead` says how."""

    name: str
    instead: str
    advice: str
    eased: Callable[[Case], Case]


def _cut_off_instead(category: str, world: Case) -> Case:
    """Return the world in which those nodes run on, and are cut off for as long."""
    common = {field.alias or name for name, field in Fault.model_fields.items()}
    for index, fault in enumerate(world.get("faults", ())):
        kind = fault_type(fault)
        length = fault.get("for", fault.get("restart_after"))
        if kind.category == category and kind.main_key() in fault and length:
            timing = {key: value for key, value in fault.items() if key in common}
            world = put(
                world, ("faults", index), {**timing, "isolate": fault[kind.main_key()], "for": length}
            )
    return world


def _without_faults(category: str, world: Case) -> Case:
    faults = enumerate(world.get("faults", ()))
    numbers = [index for index, fault in faults if fault_type(fault).category == category]
    return without_faults(world, *numbers) if numbers else world


def _perfect(block: str, category: str, world: Case) -> Case:
    """Return the world without that block, and without faults of that kind."""
    return _without_faults(category, without(world, (block,)) if world.get(block) else world)


def _never(key: str, world: Case) -> Case:
    """Return the world in which that happens to no message."""
    for path, _ in walk(world):
        if path[-1] == key and path[0] in ("network", "faults"):
            world = put(world, path, "0%")
    return world


def _lossless(world: Case) -> Case:
    return _without_faults("partition", _never("loss", world))


def _faster(world: Case) -> Case:
    for path, value in walk(world):
        if "latency" in path and is_duration(value):
            world = put(world, path, written_duration(duration(value) // FASTER))
    return world


HARDSHIPS = (
    # The most telling ones first: nearly every race needs some latency.
    Hardship(
        "restarts",
        "nodes that restart are only cut off for as long",
        "Look for what a restart forgets. Save it before others rely on it, or wait until it has run out.",
        partial(_cut_off_instead, "crash"),
    ),
    Hardship(
        "clocks",
        "all clocks are right",
        "Leave a margin for clocks that drift, and compare no times of different clocks.",
        partial(_perfect, "clocks", "clock"),
    ),
    Hardship(
        "disks",
        "saves take no time",
        "Rely on a record only when it is durable: save first, then send.",
        partial(_perfect, "disk", "disk"),
    ),
    Hardship(
        "pauses",
        "nodes that stand still are only cut off for as long",
        "Time passes between a check and the act. Read the clock again, or let the receiver check the term.",
        partial(_cut_off_instead, "pause"),
    ),
    Hardship(
        "duplicates",
        "no message comes twice",
        "Make a second copy harmless. Count senders, not messages.",
        partial(_never, "duplicate"),
    ),
    Hardship(
        "reordering",
        "no message is held back",
        "Tell a late message from a fresh one, by its term or by the request that it answers.",
        partial(_never, "reorder"),
    ),
    Hardship(
        "loss",
        "no message is lost",
        "Look at what a node does when it hears nothing. It has to ask again, and to give up in time.",
        _lossless,
    ),
    Hardship(
        "latency",
        f"the network is {FASTER} times as fast",
        "A message is old when it arrives. Count time from the request, and check that the news still holds.",
        _faster,
    ),
)
