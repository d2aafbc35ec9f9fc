"""Declaring a metric takes one function, and it is then available everywhere."""

import subprocess
import sys
from pathlib import Path

import pytest

from analysis.measures.metrics import METRICS, metric
from leadersim._run.loading import json_schema, loads
from sim.errors import ScenarioError

SCENARIO = "duration: 2s\nprotocol: raft\nexpect: {%s: == 2s}\n"

# A separate process declares the metric before anything reads the catalogue, as if it were in metrics.py.
PROGRAM = '''
from analysis.measures.metrics import metric

@metric("run_duration", unit="seconds", label="length", is_main=False)
def run_duration(facts):
    """Simulated duration of the run."""
    return facts.duration_ns / 1e9

import leadersim
from leadersim._cli import status

def table(summary):
    return summary.as_dict()["text"]["figures"][0]

assert table(leadersim.run("own.yaml")._summary)["rows"][-1] == ["length", "2.0 s"]
assert table(leadersim.sweep("own.yaml", seeds=2, jobs=1)._summary)["rows"][-1][:2] == ["length", "2/2"]
compared = table(leadersim.compare("own.yaml", ["raft", "bully"], seeds=2, jobs=1)._summary)
assert [row[compared["columns"].index("mean length")] for row in compared["rows"]] == ["2.0 s", "2.0 s"]

assert status(["show", "metrics"]) == 0
assert status(["run", "own.yaml", "--verbose"]) == 0
assert status(["run", "own.yaml", "--set", "expect.run_duration=< 2s"]) == 1
assert status(["run", "own.yaml", "--seeds", "2", "--jobs", "1", "--out", "sweep"]) == 0
assert leadersim.read("sweep").table("runs")["run_duration"].tolist() == [2.0, 2.0]
assert leadersim.run("own.yaml").metrics["run_duration"] == 2.0
'''


@pytest.mark.slow
def test_one_function_is_listed_checked_and_tabulated(tmp_path: Path) -> None:
    """The metric is in the three main tables, `show metrics`, `run --verbose`, `expect:` and sweeps."""
    (tmp_path / "own.yaml").write_text(SCENARIO % "run_duration", encoding="utf-8")
    program = f"import os, sys; sys.path.insert(0, os.getcwd()); os.chdir({str(tmp_path)!r})\n{PROGRAM}"
    root = Path(__file__).parents[2]
    done = subprocess.run(
        [sys.executable, "-c", program], cwd=root, capture_output=True, encoding="utf-8", check=False
    )
    assert done.returncode == 0, done.stderr
    words = " ".join(done.stdout.split())
    assert "simulated duration of the run" in words
    assert "run_duration == 2s" in words


def test_a_name_cannot_be_declared_twice() -> None:
    """A second declaration would silently replace the first."""
    with pytest.raises(ValueError, match="downtime is declared twice"):
        metric("downtime", unit="count")(lambda facts: 0)


@pytest.mark.slow
def test_the_loader_gets_the_whole_catalogue() -> None:
    """The loader suggests the nearest name, and the schema describes every metric."""
    with pytest.raises(ScenarioError, match=r"unknown metric 'failover_tim'.*'failover_time'"):
        loads(SCENARIO % "failover_tim")
    assert list(json_schema()["properties"]["expect"]["anyOf"][1]["properties"]) == list(METRICS)
