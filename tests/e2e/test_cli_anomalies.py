"""`leadersim run` reports the anomalies of a split brain, and whether they are a bug in the protocol."""

import json
import re

import pytest

from tests.support.program import leadersim
from tests.support.scenarios import scenario_file


def test_run_prints_the_anomalies_and_the_exceeded_assumption() -> None:
    """A holder is paused for two leases: stale writes are accepted, and the pause is the cause."""
    done = leadersim("run", "tests/data/scenarios/leases/pause-two-leases-unfenced.yaml", "-v")
    lines = done.stdout.splitlines()

    assert done.returncode == 0
    assert re.search(r"\bstale_writes +[1-9]", done.stdout)
    assert any(line.split()[:1] == ["pause"] and line.split()[-2] == "4s" for line in lines)


def test_json_has_anomalies_bounds_and_cause() -> None:
    """With fencing, the JSON reports no anomalies, although two leaders overlap."""
    done = leadersim("run", "tests/data/scenarios/leases/pause-two-leases-fenced.yaml", "--json")
    found = json.loads(done.stdout)
    pause = next(bound for bound in found["assumptions"] if bound["bound"] == "pause")

    assert found["metrics"]["stale_writes"] == 0
    assert found["metrics"]["rejected_writes"] >= 1
    assert (pause["assumed"], pause["measured"], pause["exceeded_by"], pause["unit"]) == (0, 4, 4, "s")
    assert {each["property"] for each in found["violations"]} == {"exclusive_leadership"}
    assert all(each["broken_assumption"].startswith("pause: ") for each in found["violations"])


def test_granted_pause_makes_it_a_failure() -> None:
    """A run fails if `must_tolerate:` names a pause that is longer than the protocol assumes."""
    done = leadersim(
        "run",
        "tests/data/scenarios/leases/pause-two-leases-fenced.yaml",
        "--set",
        "must_tolerate.pause=4s",
        "--json",
    )

    assert done.returncode == 1
    assert json.loads(done.stdout)["verdict"] == "fail"


def test_workloads_are_listed_with_what_they_measure() -> None:
    """With units and defaults, as scenarios have them."""
    done = leadersim("show", "workloads", "--json")
    listed = {each["name"]: each for each in json.loads(done.stdout)}

    assert set(listed) >= {"database-primary", "job-scheduler", "distributed-lock", "config-updates"}
    assert "anomalies.jobs_run_twice" in listed["job-scheduler"]["metrics"]
    interval = next(each for each in listed["job-scheduler"]["parameters"] if each["name"] == "interval")
    assert (interval["default"], interval["unit"]) == ("500ms", "duration")


def test_run_says_how_the_store_fences_writes() -> None:
    done = leadersim("run", str(scenario_file("pause-two-leases-fenced")), "-v")

    assert done.returncode == 0
    assert "The store fences writes by rejecting any token lower" in " ".join(done.stdout.split())


@pytest.mark.slow
def test_a_run_without_a_fenced_store_does_not_mention_fencing() -> None:
    """Fencing is also not mentioned if the leader's own log is its store."""
    unfenced = leadersim("run", str(scenario_file("pause-two-leases-unfenced")), "-v")
    log = leadersim("run", "scenarios/basics/leader-crash.yaml", "--set", "workload.fenced=true", "-v")

    assert unfenced.returncode == 0
    assert log.returncode == 0
    assert "fences writes" not in unfenced.stdout + log.stdout
