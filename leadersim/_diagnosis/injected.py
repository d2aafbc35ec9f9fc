"""The faults that a test case injects: the entries of `faults:`, followed by those of its liveness check."""

from __future__ import annotations

from collections.abc import Collection
from typing import Any

from leadersim._cases.editing import Case, without, without_faults
from leadersim._wording import phrase
from sim.schema.quantities import written_duration
from sim.schema.times import time_in
from sim.trace.node_names import NodeNames

_ACTIONS = ("crash", "isolate")
"""The keys of `liveness:` that inject the fault of the same name."""


def liveness_faults(case: Case) -> dict[str, dict[str, Any]]:
    """Return the faults of the liveness check by their keys, in the form of entries of `faults:`."""
    liveness = case.get("liveness") or {}
    at_ns = sum(time_in(case, liveness[key]) for key in ("heal_at", "settle") if key in liveness)
    return {key: {"at": written_duration(at_ns), key: liveness[key]} for key in _ACTIONS if liveness.get(key)}


def injected_faults(case: Case) -> list[str]:
    """Return each fault in words."""
    by_check = [phrase(entry, f"by liveness.{key}") for key, entry in liveness_faults(case).items()]
    names = NodeNames(case.get("names", {}))
    return [names.in_text(text) for text in (*map(phrase, case.get("faults", ())), *by_check)]


def without_injected(case: Case, indexes: Collection[int]) -> Case:
    """Return the test case without the faults that have these indexes in `injected_faults`."""
    for index, key in enumerate(liveness_faults(case), len(case.get("faults", ()))):
        case = without(case, ("liveness", key)) if index in indexes else case
    return without_faults(case, *indexes) if case.get("faults") else case
