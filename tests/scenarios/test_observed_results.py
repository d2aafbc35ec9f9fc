"""Whole runs in which a limit could be met, or a time be invented, because something went unobserved."""

from __future__ import annotations

from typing import Any

import pytest

import leadersim
from tests.support.runs import run

RAFT = {"name": "raft", "nodes": 3}
CLIENTS = {"name": "database-primary", "rate": "20/s"}


def test_a_run_does_not_end_before_hanging_requests_are_overdue() -> None:
    stall = {"at": "7s", "disk": {"of": "all", "stall": True}}
    result = run(RAFT, "10s", stall, workload=CLIENTS | {"deadline": "5s"}, client_timeout="5s")

    assert result.metrics["downtime"] == pytest.approx(3, abs=0.2)


def test_stalled_writes_with_short_pauses_between_them_are_one_outage() -> None:
    slow = {"at": "10s", "degrade": {"latency": "700ms"}, "for": "15s"}

    assert run("kubernetes", "30s", slow, workload="distributed-lock").metrics["outages"] == 1


def test_seconds_of_failed_requests_are_listed_however_long_the_client_timeout() -> None:
    slow = {"at": "2s", "degrade": {"latency": "2s", "to": "clients"}, "for": "4s"}

    assert run(RAFT, "10s", slow, workload=CLIENTS, client_timeout="10s").metrics["outages"] == 1


@pytest.mark.parametrize(
    "more",
    [
        pytest.param({"network": {"latency": "300ms"}}, id="slow network"),
        pytest.param({"network": {"bandwidth": "2kB/s"}}, id="narrow network"),
        pytest.param({"disk": {"fsync": "300ms"}}, id="slow disks"),
        pytest.param(
            {
                "workload": CLIENTS | {"rate": "1/h"},
                "faults": [{"at": "12s", "degrade": {"latency": "300ms"}, "for": "2s"}],
            },
            id="no request",
        ),
    ],
)
def test_a_limit_on_downtime_is_undecided_if_nothing_could_have_shown_any(more: dict[str, Any]) -> None:
    result = run("kubernetes", "20s", expect={"downtime": "< 1s"}, **more)

    assert result.status == "inconclusive"
    assert result.checks.set_index("name")["reason"]["downtime"] == "needs-workload"


def test_a_leader_whose_peers_are_down_has_not_lost_contact() -> None:
    """The node of higher rank takes over as soon as it returns, within one heartbeat of the last contact."""
    result = run({"name": "bully", "nodes": 2}, "20s", {"at": "2s", "crash": "leader", "restart_after": "9s"})

    assert result.metrics.facts.leader_changes[-1].onset_ns == pytest.approx(11e9, abs=0.1e9)


def test_a_crash_of_the_liveness_phase_is_the_onset() -> None:
    result = run(RAFT, "6s", liveness={"heal_at": "2s", "within": "3s", "crash": "leader"})

    assert result.leader_changes["onset"].tolist() == [2]


def test_a_leader_that_resumes_its_term_is_not_credited_with_the_answer_of_its_successor() -> None:
    protocol = {"name": "zookeeper", "session_timeout": "6s"}
    faults = {"at": "10s", "power_off": "service leader"}, {"at": "40s", "crash": "leader"}
    resumed, _ = run(protocol, "50s", *faults, workload=CLIENTS).metrics.facts.leader_changes

    assert resumed.new is not None
    assert resumed.new.term == resumed.old.term
    assert resumed.phases.answered_ns is None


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
    (summary,) = leadersim.sweep(written, seeds=30, jobs=1).summaries

    assert min(line.runs for line in summary.times("election_time")) < 30
    assert summary.status == "fail"
