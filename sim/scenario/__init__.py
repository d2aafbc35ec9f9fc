"""Scenario files: YAML -> a validated `Scenario`, or every mistake with its line and column.

The only package that imports pydantic and the YAML library. `leadersim.loading` loads scenarios;
`find` and `library` say where scenarios are. What the engine reads
are the attributes of `Scenario`, which are integers, strings, and the frozen classes of `faults`,
`selectors`, `network`, `machines` and `sim.rng.distributions`.
"""

from __future__ import annotations

from sim.errors import Problem, ScenarioError
from sim.faults import Fault
from sim.scenario.loading import find, library
from sim.scenario.model import Scenario

__all__ = [
    "Fault",
    "Problem",
    "Scenario",
    "ScenarioError",
    "find",
    "library",
]
