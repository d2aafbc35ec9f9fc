"""The scenarios that `--out` writes. From the user's files they contain only the values of settings."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from leadersim._addons.check.measurements import CaseSample, Measurement
from leadersim._addons.check.systems.base import HARMS, FaultCase, System
from leadersim._addons.check.systems.database import DatabaseSystem
from protocols.api import SECOND
from sim.scenario.model import VERSION

_OUTCOMES = {
    "survives": ("", "the smallest that cost the leader its leadership", "leadership_lost >= 1"),
    "always": ("-survived", "the largest that the leader survived", "leadership_lost == 0"),
    "stale": ("-stale-leader", "the smallest that left a stale leader", "stale_leaders >= 1"),
}


def scenarios(measured: Measurement) -> Iterator[dict[str, Any]]:
    """Yield the worst run of each case, and the run that decided each limit."""
    system = measured.system
    for sample in measured.samples.values():
        yield from _worst_runs(system, sample)
    for (fault, kind), (_, beyond, number, _) in measured.limits.items():
        case = FaultCase(fault, beyond)
        (suffix, meaning, condition) = _OUTCOMES[kind]
        if case in measured.samples or (number is None and kind != "survives"):
            continue
        if number is None:
            meaning = "the largest that was tried"
            condition = _OUTCOMES["always"][2]
        values = _scenario(system, case, number or 0, fault + suffix, f"{case.size_text}, {meaning}")
        values["preconditions"] = [condition]
        if number is not None and kind != "always":  # the failed expectation is what `explain` explains
            values["expect"] = {condition.split()[0]: 0}
        yield values


def _worst_runs(system: System, sample: CaseSample) -> Iterator[dict[str, Any]]:
    """Yield the run behind each maximum. The names of all but the first end in their measure."""
    case = sample.case
    measures = ["failover"]
    if isinstance(system, DatabaseSystem):
        measures = [sample.field(measure) for measure in HARMS]
    name = f"{case.fault}-{case.size / SECOND:g}s" if case.size else case.fault
    figures: dict[int, list[str]] = {}
    for measure in measures:
        by_run = sample.distribution(measure).by_seed
        figures.setdefault(max([*figures, *by_run], key=by_run.__getitem__), []).append(measure)
    for index, (number, shown) in enumerate(figures.items()):
        listed = ", ".join(f"{measure} max = {sample.figure(measure).text}" for measure in shown)
        yield _scenario(system, case, number, f"{name}-{shown[0]}" if index else name, listed)


def _scenario(system: System, case: FaultCase, number: int, name: str, outcome: str) -> dict[str, Any]:
    return {
        "schema": VERSION,
        "name": name.replace("_", "-").replace(".", "-"),
        "description": f"{system.title}, {system.label(case)}: {outcome}.",
        "seed": system.seed(number),
        **system.scenario(case, number),
    }
