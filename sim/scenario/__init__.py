"""Scenario files: YAML -> a validated `Scenario`, or every mistake with its line and column.

The only package that imports pydantic and the YAML library. `load`, `loads` and `from_dict` read;
`find` and `library` say where scenarios are; `json_schema` is for editors. What the engine reads
are the attributes of `Scenario`, which are integers, strings, and the frozen classes of `faults`,
`selectors`, `network`, `machines` and `sim.rng.distributions`.
"""

from __future__ import annotations

from sim.errors import Problem, ScenarioError
from sim.faults import Fault
from sim.scenario.loading import find, from_dict, library, load, loads
from sim.scenario.model import Scenario, json_schema

__all__ = [
    "Fault",
    "Problem",
    "Scenario",
    "ScenarioError",
    "find",
    "from_dict",
    "json_schema",
    "library",
    "load",
    "loads",
]
