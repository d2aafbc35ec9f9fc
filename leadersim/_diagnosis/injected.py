"""The faults that a test case injects: the entries of `faults:`, followed by those of its liveness check."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass
from typing import Any

from analysis.answers import say
from leadersim._cases.editing import Case, without, without_faults
from sim.faults import fault_name
from sim.faults.wording import in_words
from sim.schema.quantities import written_duration
from sim.schema.times import time_in
from sim.trace.node_names import NodeNames

_ACTIONS = ("crash", "isolate")
"""The keys of `liveness:` that inject the fault of the same name."""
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
    at_ns = sum(time_in(case, liveness[key]) for key in ("heal_at", "settle") if key in liveness)
    return {key: {"at": written_duration(at_ns), key: liveness[key]} for key in _ACTIONS if liveness.get(key)}


def injected_faults(case: Case) -> list[InjectedFault]:
    """Return the faults in the order in which an explanation numbers them."""
    timed = [
        (entry, in_words({key: entry[key] for key in _TIMING if key in entry}))
        for entry in case.get("faults", ())
    ]
    timed += [(entry, say("by-liveness", key=key)) for key, entry in liveness_faults(case).items()]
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
