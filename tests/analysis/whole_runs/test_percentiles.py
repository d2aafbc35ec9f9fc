"""Expectations on percentiles: which values are pooled, and when the runs decide them."""

from __future__ import annotations

from statistics import median_low

import pytest

import leadersim
from leadersim import Summary
from tests.support.reference_values import swept
from tests.support.short_scenarios import lease_scenario

RAFT = {"name": "raft", "nodes": 3}
SPLIT = {
    "duration": "3s",
    "protocol": {"name": "bully", "nodes": 3},
    "faults": [{"at": "1s", "isolate": "leader", "for": "1500ms"}],
}


def test_a_percentile_that_one_fault_exceeds_fails_although_another_is_too_rare() -> None:
    """Raft's election timeout is at least 150 ms, of which a heartbeat interval of 50 ms may have passed."""
    faults = [
        {"at": "1s", "crash": "leader", "restart_after": "500ms"},
        {"rate": "12/min", "from": "2s", "until": "3s", "power_off": "leader"},
    ]
    written = {
        "protocol": RAFT,
        "duration": "3s",
        "faults": faults,
        "expect": {"election_time.p90": "< 0.1s"},
    }
    (summary,) = leadersim.sweep(written, seeds=30, jobs=1)._summaries

    assert min(line.runs for line in summary.times("election_time")) < 30
    assert summary.status == "fail"


@pytest.mark.parametrize(
    ("seeds", "threshold", "status"),
    [(4, "< 9s", "inconclusive"), (5, "< 9s", "pass"), (4, "< 1ms", "inconclusive"), (5, "< 1ms", "fail")],
)
@pytest.mark.parametrize("name", ["failover_time.p50", "downtime.p50"])
def test_a_median_needs_five_runs(name: str, seeds: int, threshold: str, status: str) -> None:
    """The chance that all runs are below the true median is 6% with four runs, and 3% with five."""
    written = {"protocol": RAFT, "duration": "3s", "faults": [{"at": "1s", "crash": "leader"}]}
    sweep = leadersim.sweep(written | {"expect": {name: threshold}}, seeds=seeds, jobs=1)

    assert sweep.status == status


def times_after(summary: Summary, fault: int, column: str = "election_time") -> list[float]:
    """Return one time of each change after a fault, in ascending order."""
    return sorted(row[column] for row in summary.rows("leader_changes") if row["fault"] == fault)


def measured(summary: Summary) -> dict[str, float | None]:
    """Return the value that each expectation on a percentile was checked against."""
    return {check.name: check.observed for check in summary._checks if check.kind == "expect"}


@pytest.mark.slow
def test_expected_percentile_is_over_changes_and_the_largest_of_any_fault() -> None:
    """ZooKeeper notices a crash at once, but a power failure only after `syncLimit` ticks, which is 10 s."""
    faults = [
        {"every": "30s", "crash": "leader", "restart_after": "2s"},
        {"at": "10s", "power_off": "leader", "restart_after": "15s"},
        {"at": "50s", "crash": "a follower", "restart_after": "2s"},
    ]
    written = {"duration": "100s", "protocol": "zookeeper-ensemble", "faults": faults}
    summary = swept(written | {"expect": {"election_time.p50": "< 2s"}}, 10)
    crashes, power_failures = times_after(summary, 0), times_after(summary, 1)

    assert median_low(crashes + power_failures) < 2 < median_low(power_failures)
    assert measured(summary) == {"election_time.p50": median_low(power_failures)}
    assert summary.status == "fail"


@pytest.mark.slow
def test_expected_percentile_is_not_over_the_longest_change_of_each_run() -> None:
    """With five changes in each of 300 runs, the p99 is the 1,485th of 1,500."""
    faults = [{"every": "1500ms", "crash": "leader", "restart_after": "700ms"}]
    expect = {"election_time.p50": "< 1s", "election_time.p99": "< 1s"}
    written = {"duration": "8s", "protocol": {"name": "raft", "nodes": 3}, "faults": faults, "expect": expect}
    summary = swept(written, 300)
    times = times_after(summary, 0)

    assert len(times) == 1500
    assert measured(summary) == {"election_time.p50": times[749], "election_time.p99": times[1484]}
    assert times[749] < median_low(summary.values("election_time").values())


@pytest.mark.slow
def test_handovers_are_not_pooled_with_failures() -> None:
    """Handovers are more frequent here and take milliseconds, so a pooled median would hide the crash."""
    faults = [
        {"at": "5s", "crash": "leader", "restart_after": "2s"},
        {"every": "10s", "stop": "leader", "restart_after": "2s"},
    ]
    expect = {"failover_time.p50": "> 0.9s", "handover_time.max": "< 0.1s"}
    scenario = {"duration": "42s", "protocol": "etcd-cluster", "faults": faults, "expect": expect}
    summary = swept(scenario | {"accept": ["instant-stop"]}, 10)
    failovers, handovers = (times_after(summary, fault, "failover_time") for fault in (0, 1))

    assert len(failovers) == 10 < len(handovers)
    assert measured(summary) == {"failover_time.p50": failovers[4], "handover_time.max": handovers[-1]}
    assert [(row.fault, row.metric) for row in summary.by_fault if row.metric] == [
        (0, "election_time"),
        (0, "failover_time"),
        (1, "handover_time"),
    ]
    assert summary.status == "pass"


def test_a_percentile_of_a_time_that_was_still_growing_is_unknown() -> None:
    lines = (
        "protocol: raft",
        "faults: [{at: 15s, isolate: leader}]",
        "expect: {stale_leader_time.p50: < 1min}",
    )

    assert leadersim.sweep(lease_scenario(*lines), seeds=5, jobs=1).status == "inconclusive"


def test_a_limit_on_a_percentile_does_not_allow_the_harm() -> None:
    sweep = leadersim.sweep(SPLIT | {"expect": {"split_brain_time.p50": "< 10s"}}, seeds=5, jobs=1)

    assert sweep.status == "fail"
    assert sweep.checks["reason"][0] == "split-brain"
