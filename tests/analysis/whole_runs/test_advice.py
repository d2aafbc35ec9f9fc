"""An inconclusive run suggests the options that decide it."""

import json
import shlex
from pathlib import Path

import pytest

import leadersim
from analysis.summary.summary import IF_INTENDED, TO_DECIDE
from leadersim._cli.program import status
from tests.support.lease_lines import BUSY, IDLE, PAUSE, RAFT
from tests.support.runs import RAFT_CRASH
from tests.support.short_scenarios import raft_scenario, write_lease_scenario

CRASH = "faults: [{at: 5s, crash: leader, for: 10s}]"


@pytest.mark.parametrize(
    ("faults", "advice", "status"),
    [
        ("{at: 5s, crash: [n1, n2]}", {"expect.not_recovered": "1"}, "pass"),
        ("{at: 5s, crash: [n1, n2], for: 200s}", {"duration": 205}, "pass"),
        (
            "{at: 5s, crash: [n1, n2]}, {at: 5s, crash: n3, for: 200s}",
            {"duration": 205, "expect.not_recovered": "1"},
            "pass",
        ),
    ],
)
def test_advice_decides_a_lost_quorum_without_changing_a_fault(
    faults: str, advice: dict[str, object], status: str
) -> None:
    scenario = raft_scenario(f"faults: [{faults}]")
    (unknown,) = (check for check in leadersim.run(scenario).verdict.checks if check.outcome == "unknown")
    overrides = {path: f"{value}s" if path == "duration" else value for path, value in advice.items()}

    assert unknown.fix == advice
    assert leadersim.run(scenario, overrides=overrides).verdict.status == status


ADVICE: dict[str, tuple[int, *tuple[str, ...]]] = {
    "spared": (1, IDLE, PAUSE),
    "paused for good": (1, IDLE, "faults: [{at: 5s, pause: leader, for: 1h}]"),
    "isolated for good": (1, BUSY, "faults: [{at: 1s..5s, isolate: leader}]"),
    "isolated from ZooKeeper": (
        1,
        "protocol: {name: zookeeper, timeout: 4s}",
        IDLE,
        "faults: [{at: 5s, isolate: leader}]",
    ),
    "no quorum": (0, RAFT, "faults: [{at: 5s, crash: majority, for: 200s}]"),
    "no quorum for good": (0, RAFT, "faults: [{at: 5s, crash: majority}]"),
    "long outage": (1, "faults: [{at: 15s, crash: servers}]", "expect: {longest_outage: < 100s}"),
    "growing harm": (
        1,
        "protocol: raft",
        IDLE,
        "faults: [{at: 15s, partition: [leader, others]}]",
        "expect: {stale_writes: <= 50, split_brain_time: '>= 0'}",
    ),
    "spared database": (1, "workload: {name: database-primary, rate: 5/s}", PAUSE),
    "spared jobs": (
        1,
        "workload: job-scheduler",
        PAUSE,
        "expect: {stale_writes: '>= 0', anomalies.jobs_run_twice: 0}",
    ),
    "slow network": (1, "network: {latency: 200ms}", "duration: 5s", "expect: {availability: '>= 99%'}"),
    "loss and a deviation": (0, "network: {loss: 5%}", "duration: 5s", "expect: {availability: '>= 50%'}"),
    "rare fault": (0, "faults: [{rate: 1/year, crash: leader, for: 1s}]"),
    "no fault": (1, "expect: {election_time: < 1s}"),
    "no store": (0, CRASH, "expect: {stale_writes: 0}"),
    "jobs after the end": (
        1,
        "workload: {name: job-scheduler, catch_up: 5s}",
        "faults: [{at: 19s, crash: contenders, for: 15s}]",
        "expect: {anomalies.jobs_missed: <= 5}",
    ),
    "unfinished outage": (1, "faults: [{at: 19s, crash: contenders}]", "expect: {downtime: < 100s}"),
}


@pytest.mark.parametrize("case", ADVICE)
def test_the_suggested_line_decides(case: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    exit_code, *lines = ADVICE[case]
    command = ["run", write_lease_scenario(tmp_path, *lines), "--seeds", "2", "--jobs", "1"]

    assert status([*command, "--json"]) == 3
    advice = json.loads(capsys.readouterr().out)["text"]["steps"][0]["command"]
    assert status([*command, *shlex.split(advice)]) == exit_code


def test_more_runs_are_not_advised_for_a_time_that_no_run_has() -> None:
    sweep = leadersim.sweep(RAFT_CRASH | {"expect": {"handover_time.p90": "< 1s"}}, seeds=2, jobs=1)

    assert sweep.checks["reason"][0] == "nothing-to-time"


@pytest.mark.parametrize("workload", ["database-primary", "external-store"])
def test_requests_that_the_latency_makes_late_get_a_longer_deadline(workload: str) -> None:
    """A round trip takes 1.2 s, and a request may take 1 s. The lease itself is renewed in time."""
    scenario = {
        "protocol": {"name": "lease", "timeout": "10s"},
        "duration": "5s",
        "network": {"latency": "600ms"},
        "workload": {"name": workload, "rate": "2/s"},
    }
    checks = leadersim.run(scenario).checks.set_index("name")
    overrides = shlex.split(checks["fix"]["not_recovered"])[1::2]

    assert overrides[0].startswith("client_timeout=")
    assert leadersim.run(scenario, overrides=overrides).metrics["not_recovered"] == 0


@pytest.mark.parametrize(
    ("metric", "threshold", "workload"),
    [
        ("lost_writes", "0", "database-primary"),
        ("stale_reads", "0", "database-primary"),
        ("latency.p99", "< 1s", "database-primary"),
        ("anomalies.jobs_missed", "0", "job-scheduler"),
    ],
)
def test_an_unmeasured_expectation_names_a_workload_that_measures_it(
    metric: str, threshold: str, workload: str
) -> None:
    scenario = {
        "protocol": "lease",
        "duration": "2s",
        "workload": "external-store",
        "expect": {metric: threshold},
    }
    findings = {finding.code: finding for finding in leadersim.run(scenario).findings}

    assert workload in findings["expectation-undecided"].fields["reason"]


def suggest(result: leadersim.Result | leadersim.Sweep, label: str = TO_DECIDE) -> list[str]:
    """Return the options that a result suggests to decide its verdict."""
    (step,) = (step for step in result._answer().steps if step.label == label)
    return shlex.split(step.command)


def test_an_outage_is_not_to_be_allowed_if_an_election_was_possible() -> None:
    """Under heavy packet loss all nodes are up, so nothing in the scenario says that the outage is meant."""
    scenario = raft_scenario("faults: [{at: 1s, loss: 99%}]")

    assert suggest(leadersim.run(scenario)) == ["--set", "expect.not_recovered=0"]


def test_the_advice_to_allow_an_outage_does_not_fail_the_configurations_that_recover() -> None:
    scenario = raft_scenario("faults: [{at: 1s, crash: [n1, n2]}]")
    sweep = leadersim.sweep(scenario, vary={"protocol.nodes": [3, 5]}, seeds=1, jobs=1)

    assert suggest(sweep, IF_INTENDED) == ["--set", "expect.not_recovered=<=1"]


@pytest.mark.parametrize(
    ("fault", "advice"),
    [
        ({"disk": {"of": "leader", "stall": True}, "for": "1s"}, "workload=database-primary"),
        ({"stop": "leader"}, "accept=[instant-stop]"),
    ],
)
def test_accepting_a_limitation_is_suggested_only_if_the_scenario_cannot_avoid_it(
    fault: dict[str, object], advice: str
) -> None:
    scenario = {"duration": "3s", "protocol": "etcd-cluster", "faults": [{"at": "1s", **fault}]}
    result = leadersim.run(scenario | {"expect": {"election_time": "< 3s"}})  # no grace_period is that short

    assert suggest(result) == ["--set", advice]
