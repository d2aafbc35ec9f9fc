"""Ordinary scenarios whose screens once hid the answer."""

from __future__ import annotations

from typing import Any

import pytest

import leadersim
from analysis.summary.events import events
from leadersim._explain.mitigations import likely_mitigations
from sim.cluster.topology import Topology

CRASH = {
    "warm_up": "auto",
    "duration": "10s",
    "protocol": {"name": "raft", "nodes": 3, "timeout": "2s"},
    "faults": [{"at": "1s", "crash": "leader"}],
}


def read_limits(sweep: leadersim.Sweep) -> list[list[str]]:
    rows: list[list[str]] = sweep.summary.as_dict()["text"]["figures"][-1]["rows"]
    return rows


def test_each_limit_has_a_row_with_its_median_and_worst_run() -> None:
    times = sorted(leadersim.sweep(CRASH, seeds=5, jobs=1).runs["election_time"])
    limit = f"< {(times[2] + times[3]) / 2:.6f}s"
    expect = {"leader_changes": "<= 1", "election_time": limit, "stale_writes": ">= 0"}

    assert read_limits(leadersim.sweep(CRASH | {"expect": expect}, seeds=5, jobs=1)) == [
        ["FAILED", "election_time", limit, f"{times[2]:.3g}s", f"{times[4]:.3g}s", "2/5"],
        ["ok", "leader_changes", "<= 1", "1", "1", ""],
    ]


def test_the_worst_run_of_a_lower_limit_has_the_lowest_value() -> None:
    sweep = leadersim.sweep(CRASH | {"expect": {"election_time": "> 5s"}}, seeds=3, jobs=1)

    assert sweep.checks["observed"][0] == sweep.runs["election_time"].min()


def test_an_outage_shows_the_wait_that_prolonged_it() -> None:
    """The sentinels resume for the last time at 58 s, and TILT lasts 30 s."""
    scenario = {
        "duration": "100s",
        "protocol": {"name": "redis-sentinel", "down_after_milliseconds": "5s"},
        "faults": [
            {"at": "20s", "crash": "leader"},
            {"every": "20s", "first": "15s", "until": "60s", "pause": ["s1", "s2"], "for": "3s"},
        ],
    }
    (wait,) = (event for event in events(leadersim.run(scenario).metrics.facts) if "TILT" in event.what)

    assert wait.at_ns / 1e9 == pytest.approx(58, abs=0.1)


@pytest.mark.parametrize(
    ("protocol", "needs"),
    [
        ({"name": "raft", "nodes": 4}, "3 of 4 nodes"),
        ({"name": "raft", "membership": "single", "learners": 2}, ""),
        ({"name": "bully", "nodes": 3}, "1 of 3 nodes"),
        ({"name": "zookeeper", "servers": 5}, "3 of 5 servers"),
        ({"name": "redis-sentinel", "quorum": 3}, "3 of 3 servers"),
        ({"name": "lease"}, "its one server"),
    ],
)
def test_what_a_protocol_needs_follows_from_its_quorum_rules(protocol: dict[str, Any], needs: str) -> None:
    assert Topology(leadersim.load(CRASH | {"protocol": protocol})).start_record.needs == needs


def test_a_raft_that_elects_a_writer_is_told_of_check_quorum_and_the_leader_lease() -> None:
    cut_off = {"workload": "external-store", "faults": [{"at": "1s", "partition": ["leader", "others"]}]}
    scenario = leadersim.load(CRASH | cut_off)
    result = leadersim.run(scenario)
    (lease,) = (
        each for each in likely_mitigations(result, scenario) if "protocol.check_quorum" in each.paths
    )

    assert "check_quorum off" in str(result)
    assert leadersim.run(leadersim.load(scenario, lease.settings)).metrics["split_brain_time"] == 0


@pytest.mark.parametrize(("node", "status"), [({}, "inconclusive"), ({"node": "leader"}, "fail")])
def test_a_drift_that_slows_the_leader_does_not_test_for_early_jobs(
    node: dict[str, str], status: str
) -> None:
    changes = {
        "workload": "job-scheduler",
        "faults": [{"at": "1s", "drift": "30%", **node}],
        "expect": {"anomalies.early_starts": 0},
    }
    assert leadersim.run(CRASH | changes).status == status


@pytest.mark.parametrize(
    "later", [{"latency": "3ms"}, {"loss": "1%"}, {"degrade": {"from": "leader", "duplicate": "1%"}}]
)
@pytest.mark.parametrize("only", [{}, {"message": "append_entries"}])
def test_a_milder_fault_does_not_heal_a_link(only: dict[str, str], later: dict[str, Any]) -> None:
    """No heartbeat arrives for 8 s, and the election timeout is at most 4 s."""
    silence = {"at": "1s", "degrade": {"from": "leader", "loss": "100%", **only}, "for": "8s"}
    faults = [silence, {"at": "1100ms..1200ms", "for": "8s", **later}]

    assert leadersim.run(CRASH | {"faults": faults}).metrics["leader_changes"]


def test_a_comparison_has_a_column_for_a_limit_that_all_share_or_that_is_not_met() -> None:
    shared = {"leader_changes": 1}
    scenarios = [
        CRASH | {"name": "a", "expect": shared | {"downtime": "< 1min"}},
        CRASH | {"name": "b", "expect": shared | {"outages": 0}},
    ]
    table = leadersim.sweep(scenarios, seeds=2, jobs=1).summary.as_dict()["text"]["figures"][0]

    assert [title.split()[1] for title in table["columns"] if "limit" in title] == [
        "leader_changes",
        "outages",
    ]
    assert table["rows"][1][-2:] == ["1", "1, failed 2/2"]


def test_the_last_line_names_a_broken_limit_beside_the_harm() -> None:
    cut_off = {"workload": "external-store", "faults": [{"at": "1s", "partition": ["leader", "others"]}]}
    conclusion = leadersim.run(CRASH | cut_off | {"expect": {"leader_changes": 0}}).summary._conclusion()

    assert conclusion.text == "The run also had unfenced split brain, and broke the limit on leader_changes."
