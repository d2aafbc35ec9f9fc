"""The scenarios that `--out` writes. From the user's files they contain only the values of settings."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from leadersim._checking import battery
from leadersim._checking.measurements import Measurements, size_text
from leadersim._checking.systems.base import System
from sim.scenario.model import VERSION

_OUTCOMES = {
    "survives": ("", "the smallest that cost the leader its leadership", "leadership_lost >= 1"),
    "always": ("-survived", "the largest that the leader survived", "leadership_lost == 0"),
    "stale": ("-stale-leader", "the smallest that left a stale leader", "detail.stale_leaders >= 1"),
}


def scenarios(system: System, measured: Measurements) -> Iterator[dict[str, Any]]:
    """Yield the run that decided each figure, with its outcome as a precondition, and one for `year`."""
    for probe in battery.probes(system):
        label = f"{system.title}, {probe.label.format(system.coordinator)}"
        if not probe.noun and (by_seed := measured.failover(system, probe.name).by_seed):
            slowest = max(by_seed, key=by_seed.__getitem__)
            head = {
                "schema": VERSION,
                "name": "",
                "description": f"{label}: the slowest failover.",
                "seed": slowest,
            }
            yield head | battery.scenario(system, probe)
        for kind in battery.kinds(system, probe):
            size, beyond, seed = measured.limit(system, probe.name, kind)
            suffix, meaning, condition = _OUTCOMES[kind]
            if seed is None and kind != "survives":
                continue
            if seed is None:
                meaning, condition = "the largest that was tried", _OUTCOMES["always"][2]
            values = battery.scenario(system, probe, size if seed is None else beyond)
            description = f"{label}: {size_text(probe.name, beyond)}, {meaning}."
            head = {"schema": VERSION, "name": "", "description": description, "seed": seed or 0}
            values |= {"name": values["name"] + suffix, "preconditions": [condition]}
            # The failed expectation is what `explain` explains.
            yield head | values | ({"expect": {condition.split()[0]: 0}} if ">=" in condition else {})
    yield year(battery.scenario(system, battery.probes(system)[0])["duration"], battery.environment(system))


def year(duration: str, environment: dict[str, Any]) -> dict[str, Any]:
    """Return a scenario with example fault rates."""
    return {
        "schema": VERSION,
        "name": "year",
        "description": "For `leadersim year`. The rates and durations are examples: put in your own.",
        "duration": duration,
        **environment,
        "faults": [
            {"rate": "machine-fails", "power_off": "each contender", "restart_after": "10min"},
            {"rate": "12/year", "stop": "each contender", "restart_after": "30s"},
            {
                "rate": "4/year",
                "pause": "each contender",
                "for": {"lognormal": {"median": "2s", "p99": "30s"}},
            },
        ],
    }
