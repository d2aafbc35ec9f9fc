"""The faults that a test case injects: the entries of `faults:`, followed by those of its liveness check."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass
from typing import Any

from leadersim._cases.editing import Case, without, without_faults
from protocols.api import SECOND
from sim.faults import fault_name
from sim.faults.wording import in_words
from sim.syntax.quantities import duration, write_duration
from sim.syntax.times import read_time_in
from sim.trace.node_names import NodeNames

_ACTIONS = ("crash", "isolate")
"""The keys of `liveness:` that inject the fault of the same name."""
_SHIFT_MAX_NS = 5 * SECOND
_EARLIEST_SHIFTED_NS = 2 * SECOND
"""Earlier faults are probably timed against the first election."""
_TIMING = ("at", "every", "rate", "seen", "when", "for", "restart_after")
"""The keys of a fault that tell it apart from others of the same name."""


@dataclass(frozen=True, slots=True)
class InjectedFault:
    """What the user calls a fault, and its timing as the scenario has it, such as "at 60s, for 40s"."""

    name: str
    timing: str


def liveness_faults(case: Case) -> dict[str, dict[str, Any]]:
    """Return the faults of the liveness check by their keys, in the form of entries of `faults:`."""
    liveness = case.get("liveness") or {}
    at_ns = sum(read_time_in(case, liveness[key]) for key in ("heal_at", "settle") if key in liveness)
    return {key: {"at": write_duration(at_ns), key: liveness[key]} for key in _ACTIONS if liveness.get(key)}


def injected_faults(case: Case) -> list[InjectedFault]:
    """Return the faults in the order in which an explanation numbers them."""
    timed = [
        (entry, in_words({key: entry[key] for key in _TIMING if key in entry}))
        for entry in case.get("faults", ())
    ]
    timed += [(entry, f"by liveness.{key}") for key, entry in liveness_faults(case).items()]
    names = NodeNames(case.get("names", {}))
    faults = []
    for entry, timing in timed:
        # A description is in the user's own words, which stay as they are.
        name = fault_name(entry) if entry.get("description") else names.in_text(fault_name(entry))
        faults.append(InjectedFault(name, names.in_text(timing)))
    return faults


def without_injected(case: Case, indexes: Collection[int]) -> Case:
    """Return the test case without the faults that have these indexes in `injected_faults`."""
    for index, key in enumerate(liveness_faults(case), len(case.get("faults", ()))):
        if index in indexes:
            case = without(case, ("liveness", key))
    return without_faults(case, *indexes) if case.get("faults") else case


def room_to_shift(case: Case) -> int:
    """Return by how many ns the faults may be delayed together, or 0 unless all strike at fixed times.

    A fixed time meets the protocol's timers in the same phase with every seed. A setting, or the removal of
    a fault, can then seem to prevent a harm merely because it changes that phase.
    """
    times = [entry.get("at") for entry in case.get("faults", ())]
    if case.get("liveness") or not times or any(at is None or ".." in at for at in times):
        return 0
    first_ns = min(read_time_in(case, at) for at in times)
    return min(first_ns // 2, _SHIFT_MAX_NS) if first_ns >= _EARLIEST_SHIFTED_NS else 0


def delayed(case: Case, delay_ns: int) -> Case:
    """Return a case whose faults all have fixed times, with these and the end of the run that much later."""
    faults = [
        {**entry, "at": write_duration(read_time_in(case, entry["at"]) + delay_ns)}
        for entry in case.get("faults", ())
    ]
    return {**case, "faults": faults, "duration": write_duration(duration(case["duration"]) + delay_ns)}
