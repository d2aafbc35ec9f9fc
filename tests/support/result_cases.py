"""The scenario files in tests/data/results, and short forms of their results."""

from pathlib import Path
from typing import Any

import leadersim
from leadersim import Result
from tests.support.paths import ROOT
from tests.support.screens import command

FOLDER = ROOT / "tests" / "data" / "results"
THREE = ("raft", "kubernetes", "zookeeper")
MEASURES = ROOT / "tests" / "data" / "results" / "measures"


def case(name: str) -> Path:
    """Return the file of a scenario."""
    return FOLDER / f"{name}.yaml"


def results(name: str, seeds: int, *overrides: str) -> list[leadersim.Result]:
    """Return the results of the seeds from 0."""
    scenario = leadersim.load(case(name), overrides)
    return [leadersim.run(scenario, seed=seed) for seed in range(seeds)]


def values(metric: str, runs: list[leadersim.Result]) -> list[Any]:
    """Return the value of a metric in each run."""
    return [result.metrics[metric] for result in runs]


def explained_code(file: Path) -> str:
    """Return the code of the finding that `explain` explains."""
    return str(command("explain", file, "--json").json["finding"]["code"])


def run_case(name: str, overrides: dict[str, Any] | None = None, seed: int | None = None) -> Result:
    """Run the file of that name in tests/data/results/measures."""
    return leadersim.run(MEASURES / f"{name}.yaml", overrides=overrides or {}, seed=seed)


def digits(value: float | None, count: int = 3) -> float:
    """Return the value with so many significant digits."""
    assert value is not None
    return float(f"{value:.{count}g}")
