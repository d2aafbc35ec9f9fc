"""One run, with the order of its clients' commands checked where the scenario speaks of it."""

from __future__ import annotations

from typing import Any

from analysis.linearizability import of_run
from sim import run
from sim.engine.recorder import Level
from sim.scenario import Scenario
from sim.trace.run_data import Run


def simulate(scenario: Scenario, seed: int, trace: Level = "digest", **how: Any) -> Run:
    """Return the run of a scenario under a seed, as `sim.run.simulate` does."""
    if trace == "off" or not of_run.is_expected(scenario.expect):
        return run.simulate(scenario, seed, trace, **how)
    made = run.simulate(scenario, seed, "summary" if trace == "digest" else trace, **how)
    of_run.judge_history(made)
    return made
