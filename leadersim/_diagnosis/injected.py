"""The faults that a test case injects: the entries of `faults:`, followed by those of its liveness check."""

from __future__ import annotations

from collections.abc import Collection
from typing import Any

from leadersim._cases.editing import Case, without, without_faults
from leadersim._wording import phrase
from sim.schema.quantities import duration, written_duration

_ACTIONS = ("crash", "isolate")
"""The keys of `liveness:` that inject the fault of the same name."""


def liveness_faults(case: Case) -> dict[str, dict[str, Any]]:
    """Return the faults of the liveness check by their keys, in the form of entries of `faults:`."""
    liveness = case.get("liveness") or {}
    at = written_duration(sum(duration(liveness[key]) for key in ("heal_at", "settle") if key in liveness))
    return {key: {"at": at, key: liveness[key]} for key in _ACTIONS if liveness.get(key)}


def injected_faults(case: Case) -> list[str]:
    """Return each fault in words."""
    by_check = [phrase(entry, f"by liveness.{key}") for key, entry in liveness_faults(case).items()]
    return [*map(phrase, case.get("faults", ())), *by_check]


def without_injected(case: Case, indexes: Collection[int]) -> Case:
    """Return the test case without the faults that have these indexes in `injected_faults`."""
    for index, key in enumerate(liveness_faults(case), len(case.get("faults", ()))):
        case = without(case, ("liveness", key)) if index in indexes else case
    return without_faults(case, *indexes) if case.get("faults") else case
