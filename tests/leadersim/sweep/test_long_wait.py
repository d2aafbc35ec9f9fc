"""A long wait says what takes the time, with or without a terminal."""

from pathlib import Path
from threading import Event

import pytest
import yaml

from analysis.summary.chunks import Chunk
from leadersim._cli import status
from leadersim._sweep import long_wait, plan, worker
from leadersim._sweep.collector import Collector
from leadersim._sweep.running import Batch
from tests.support.nested_pytest import pytest_in
from tests.support.runs import make_scenario

LEASE = {"name": "lease", "nodes": 2, "timeout": "1s"}
CRASH = {"at": "1s", "crash": "leader", "for": "1s"}
IDLE = make_scenario(LEASE, "3s", CRASH)


def describe(scenario):
    return long_wait.describe_wait(130, 26, plan(scenario, seeds=None, is_plain=True).configurations[0])


@pytest.mark.parametrize(
    ("changes", "advice"),
    [
        ({"workload": {"name": "database-primary", "rate": "80/s"}}, "80 requests a second"),
        ({"faults": [CRASH, CRASH | {"at": "8s"}], "duration": "9s"}, "a range of times"),
        ({"expect": {"downtime.p99": "< 9s"}}, "a lower percentile"),
    ],
)
def test_the_line_names_only_the_costs_that_a_scenario_has(changes, advice):
    assert advice in describe(IDLE | changes)
    assert advice not in describe(IDLE)


def test_the_estimate_follows_the_typical_run_and_not_the_slow_first_one():
    collector = Collector(plan(IDLE, seeds=None, is_plain=True))
    (row,) = collector.plan.configurations
    assert not collector.estimate_waits_s()

    for runs, wait_s in (1, 5.0), (9, 0.5):
        collector.add(Batch(row, Chunk({"runs": [{"verdict": "pass"}] * runs}), True, (), wait_s))
    assert collector.estimate_waits_s() == {row.key: 20 * 0.5}


def test_a_row_without_runs_is_expected_to_take_longer_if_it_simulates_more():
    collector = Collector(plan(IDLE, seeds=range(10), vary={"duration": ["10s", "1min"]}))
    short, long = collector.plan.configurations

    collector.add(Batch(short, Chunk({"runs": [{"verdict": "pass"}] * 10}), True, (), 0.5))
    assert collector.estimate_waits_s() == pytest.approx({short.key: 0, long.key: 10 * 6 * 0.5})


@pytest.fixture
def slow_file(tmp_path, monkeypatch):
    """Write a scenario whose seed 9 takes until the wait has been described."""
    described = Event()
    describe_wait = long_wait.describe_wait
    run_one = worker.run_one

    def run_slowly(run, scenario, seed):
        assert seed != 9 or described.wait(20)
        return run_one(run, scenario, seed)

    monkeypatch.setattr(long_wait, "describe_wait", lambda *given: described.set() or describe_wait(*given))
    monkeypatch.setattr(worker, "run_one", run_slowly)
    monkeypatch.setattr("leadersim._sweep.running.PROBE_S", 1e-9)
    for name in "LONG_S", "FIRST_LOOK_S", "_LOOK_EVERY_S":
        monkeypatch.setattr(long_wait, name, 0.001)
    monkeypatch.chdir(tmp_path)
    Path("slow.yaml").write_text(yaml.safe_dump(IDLE))
    return "slow.yaml"


@pytest.mark.parametrize("options", [[], ["--seeds", "20"], ["--json"]], ids=str)
def test_a_command_says_it_once_without_a_terminal(options, slow_file, capsys):
    assert status(["run", slow_file, "--jobs=1", *options]) == 0
    assert capsys.readouterr().err.count("To wait less") == 1


def test_pytest_shows_it_for_a_test_that_passes(slow_file):
    done = pytest_in(Path.cwd(), "-q", slow_file)
    assert done.returncode == 0
    assert done.stderr.count("To wait less") == 1
