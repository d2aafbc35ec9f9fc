"""The verdicts and the comparisons of scenarios whose faults occur at random."""

from pathlib import Path

import pytest
import yaml

import leadersim
from analysis.summary.summary import Summary
from leadersim._cli.output.console import Exit
from tests.support.reference_values import Written, completed, load_completed, swept
from tests.support.screens import command


def saved(written: Written, folder: Path) -> Path:
    """Write a scenario to a file, for the command line."""
    path = folder / "scenario.yaml"
    path.write_text(yaml.safe_dump(completed(written), sort_keys=False), "utf-8")
    return path


RANDOM = {
    "duration": "5min",
    "protocol": {"name": "kubernetes", "nodes": 3},
    "workload": {"name": "external-store", "rate": "2/s", "fenced": True},
    "faults": [
        {"rate": "1/min", "crash": "a contender", "for": "10s"},
        {"rate": "30/h", "isolate": "a contender", "for": "20s"},
        {"rate": "30/h", "pause": "leader", "for": "5s"},
    ],
}


def runs_that_a_fault_missed(summary: Summary) -> set[int]:
    """Return the seeds in which some fault struck, but never hit a node."""
    return {row["seed"] for row in summary.rows("faults") if row["occurrences"] and not row["hits"]}


@pytest.mark.slow
def test_random_fault_that_finds_no_leader_in_a_few_runs_is_a_valid_sample() -> None:
    sweep = leadersim.compare(load_completed(RANDOM), ["kubernetes", "lock-server"], seeds=30, jobs=1)

    assert runs_that_a_fault_missed(sweep._summaries[0])
    assert [summary.status for summary in sweep._summaries] == ["pass", "pass"]
    assert sweep.status == "pass"


@pytest.mark.slow
def test_random_faults_cost_raft_less_than_a_lease() -> None:
    """Raft elects within a second, and Kubernetes' lease lasts 15 s. Some runs end in an outage."""
    raft = {"name": "raft", "check_quorum": True, "leader_lease_timeout": "120ms"}  # against split brain
    sweep = leadersim.compare(
        load_completed(RANDOM), {"kubernetes": "kubernetes", "raft": raft}, seeds=5, jobs=1
    )

    assert sweep.configurations.set_index("protocol")["downtime"].idxmin() == "raft"
    assert sweep.status == "pass"


@pytest.mark.slow
def test_random_fault_that_never_hits_is_inconclusive(tmp_path: Path) -> None:
    """The fault strikes only while every contender is down."""
    faults = [
        {"at": "10s", "crash": "contenders", "for": "60s"},
        {"rate": "1/s", "from": "11s", "until": "20s", "pause": "leader", "for": "1s"},
    ]
    written = {"duration": "2min", "protocol": "kubernetes", "faults": faults}
    path = saved(written, tmp_path)

    assert runs_that_a_fault_missed(swept(written, 3)) == {0, 1, 2}
    assert command("run", path, "--seeds", 3).code is Exit.INCONCLUSIVE
    assert command("run", path, "--seed", 0).code is Exit.INCONCLUSIVE
