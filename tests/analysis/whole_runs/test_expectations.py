"""When a run meets an entry of `expect:`, when it fails one, and when it cannot decide one."""

from pathlib import Path
from typing import Any

import pytest
import yaml

import leadersim
from sim.scenario import loading
from tests.support.lease_lines import BUSY, PAUSE
from tests.support.result_cases import MEASURES
from tests.support.runs import run
from tests.support.short_scenarios import (
    lease_scenario,
    raft_scenario,
    run_raft,
    run_with_short_timeout,
    write_lease_scenario,
)
from tests.support.verdicts import list_expected, list_reasons

CLIENTS = {"name": "database-primary", "rate": "20/s"}
DATABASE = "workload: {name: database-primary, rate: 20/s}"
LATE_OUTAGE = "faults: [{at: 9s, crash: all, for: 3s}]"
"""One second of this outage lies within the duration, and over two after it."""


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


@pytest.mark.parametrize(("limit", "status"), [("< 30s", "inconclusive"), ("< 100ms", "fail")])
def test_slow_network_without_a_workload_cannot_meet_a_limit_on_downtime(limit: str, status: str) -> None:
    """Only the downtime of the crash can be seen, which is about a second."""
    written = yaml.safe_load((MEASURES / "slow-network.yaml").read_text("utf-8"))
    del written["workload"]
    written["faults"].append({"at": "50s", "crash": "leader"})

    assert leadersim.run(written | {"expect": {"downtime": limit}}).verdict.status == status


@pytest.mark.parametrize(
    ("limit", "status"),
    [
        ("downtime: < 0.5s", "fail"),
        ("downtime: < 2s", "fail"),
        ("downtime.p50: < 2s", "fail"),
        ("downtime: < 5s", "pass"),
        ("downtime.p50: < 5s", "pass"),
        ("availability: '> 85%'", "fail"),
        ("availability: '> 50%'", "pass"),
    ],
)
def test_rest_of_the_last_outage_counts_against_a_limit_on_downtime(limit: str, status: str) -> None:
    assert (
        leadersim.sweep(raft_scenario(LATE_OUTAGE, f"expect: {{{limit}}}"), seeds=5, jobs=1).status == status
    )


def test_fault_that_delays_the_first_leader_leaves_the_availability_undecided() -> None:
    assert list_reasons(leadersim.run(MEASURES / "late-first-leader-meets-gate.yaml").verdict) == (
        "startup-not-counted",
    )


def test_harmless_fault_before_the_first_leader_leaves_no_doubt() -> None:
    assert (
        run_raft("faults: [{at: 0s, clock: {of: n1, rate: 1%}}]", "expect: {downtime: 0s}").verdict.status
        == "pass"
    )


def test_leader_that_never_resumes_leaves_split_brain_undecided() -> None:
    lease = "protocol: {name: lock-server, ttl: 3s}"
    result = run_raft(
        lease, "faults: [{at: 5s, pause: leader, for: 1h}]", "expect: {split_brain_incidents: 0}"
    )

    assert list_reasons(result.verdict) == ("ended-too-early",)


@pytest.mark.slow
def test_fault_that_the_model_ignores_is_inconclusive() -> None:
    assert list_reasons(leadersim.run(MEASURES / "patroni-disk-meets-gate.yaml").verdict) == (
        "harm-not-simulated",
    )


@pytest.mark.parametrize(("workload", "status"), [("", "inconclusive"), (DATABASE, "fail")])
def test_primary_without_its_replicas_meets_no_limit_on_availability(workload: str, status: str) -> None:
    result = run_raft(
        "duration: 40s",
        "protocol: {name: redis-sentinel, min_replicas_to_write: 1}",
        workload,
        "faults: [{at: 10s, crash: followers, for: 20s}]",
        "expect: {availability: '> 99%'}",
    )

    assert result.verdict.status == status


@pytest.mark.parametrize(("limit", "outcome"), [("< 1s", "failed"), ("< 1h", "unknown")])
@pytest.mark.parametrize(
    ("workload", "wait"), [("distributed-lock", "hand_over"), ("config-updates", "staleness")]
)
def test_a_wait_that_never_ends_is_a_lower_bound(workload: str, wait: str, limit: str, outcome: str) -> None:
    keys = f"workload: {workload}, faults: [{{at: 1s, crash: contenders}}]"
    (check,) = list_expected(
        run_with_short_timeout("lease", f"{keys}, expect: {{anomalies.{wait}.max: {limit}}}").verdict
    )

    assert check.outcome == outcome


@pytest.mark.parametrize(
    ("fault", "expected"),
    [
        ("{at: 2s, pause: leader, for: 100ms}", "pass"),
        ("{at: 2s, crash: a follower}", "inconclusive"),
        ("{at: 2s, crash: leader}", "fail"),
        ("{at: 2s, stop: leader}", "pass"),  # the lock is released, so the election is quick
        ("", "inconclusive"),
    ],
)
def test_a_limit_on_election_time_is_met_if_the_leader_survives_a_fault(fault: str, expected: str) -> None:
    for name in ("election_time", "election_time.p50"):
        scenario = lease_scenario(f"faults: [{fault}]", f"expect: {{{name}: < 1s}}")
        assert leadersim.sweep(scenario, seeds=5, jobs=1).status == expected


@pytest.mark.parametrize(
    ("expected", "lines"),
    [
        ("fail", [BUSY, PAUSE, "expect: {violations.stale_write: <= 9}"]),
        ("fail", [BUSY, PAUSE, "expect: {stale_writes.p50: '>= 0'}"]),
        ("unsafe_as_expected", [BUSY, PAUSE, "expect: {stale_writes: <= 9}"]),
        ("inconclusive", ["faults: [{rate: 1/year, crash: leader}]", "expect: {missed_faults: < 1}"]),
        ("inconclusive", ["network: {loss: 0.001%}", "expect: {election_time: < 1ms}"]),
    ],
)
def test_an_entry_of_expect_covers_only_what_it_measures(expected: str, lines: list[str]) -> None:
    assert leadersim.run(lease_scenario(*lines)).status == expected


def test_the_expectations_of_an_example_apply_only_to_its_own_protocol() -> None:
    own = leadersim.load("ring-crash")
    limited = leadersim.load(own, {"expect.downtime": "< 1s"})
    restated = leadersim.load("ring-crash", {"expect.election_time": "< 1s"}, protocol="raft")

    for other in (leadersim.load(own, protocol="raft"), leadersim.load("ring-crash", {"protocol": "raft"})):
        assert (len(other.expect), len(other.preconditions)) == (0, 1)
        assert any("`expect:`" in notice for notice in other.notices)
    assert leadersim.load("ring-crash", protocol="ring").expect == own.expect
    assert [each.name for each in leadersim.load(limited, protocol="raft").expect] == ["downtime"]
    assert [each.name for each in leadersim.load(restated, {"seed": 3}).expect] == ["election_time"]


def test_a_users_file_among_the_examples_keeps_its_limits(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(loading, "folder", lambda: tmp_path)
    (tmp_path / "README.md").write_text("[other](other.yaml)")

    assert leadersim.load(write_lease_scenario(tmp_path, "expect: {downtime: < 1s}"), protocol="raft").expect
