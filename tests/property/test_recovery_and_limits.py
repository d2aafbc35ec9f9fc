"""When an election time starts, when a cluster has recovered, and which limits a run can decide."""

from __future__ import annotations

import pytest

import leadersim
from tests.support.result_cases import MEASURES
from tests.support.short_scenarios import list_codes, raft_scenario, run_raft
from tests.support.verdicts import list_reasons

DATABASE = "workload: {name: database-primary, rate: 20/s}"


# The onset of a leader change --------------------------------------------------------------------


@pytest.mark.parametrize("timeout", ["10s", "40s"])
def test_election_time_does_not_start_before_the_crash_of_a_server(timeout: str) -> None:
    overrides = {"protocol.session_timeout": timeout}
    result = leadersim.run(MEASURES / "election-starts-before-the-crash.yaml", overrides=overrides, seed=0)

    assert result.metrics["election_time"] == pytest.approx(0.65, abs=0.05)


def test_drifting_clock_does_not_move_the_onset_before_the_latency() -> None:
    drift, latency = (
        "{at: 1s, clock: {of: leader, rate: 1%}}",
        "{at: 5s, degrade: {from: leader, latency: 2s}, for: 1h}",
    )

    assert run_raft(f"faults: [{drift}, {latency}]").leader_changes.onset[0] == 5


@pytest.mark.parametrize("at_s", [12.2, 13])
def test_crash_that_the_leader_survived_is_not_charged(at_s: float) -> None:
    result = leadersim.run(MEASURES / "healed-fault-is-charged.yaml", overrides={"faults.1.at": f"{at_s}s"})
    (change,) = result.leader_changes.to_dict("records")

    assert change["onset"] == at_s
    assert change["cause"] == "degrade"


@pytest.mark.parametrize("latency", ["1ms", "{uniform: [1ms, 3ms]}"])
def test_winners_of_one_bully_election_do_not_replace_each_other(latency: str) -> None:
    fault = "faults: [{at: 5s, degrade: {latency: 60s}, for: 1h}]"
    result = run_raft("protocol: bully", f"network: {{latency: {latency}}}", fault)
    (election_s,) = result.leader_changes.election_time

    assert 0.6 <= election_s <= 0.71  # failure_timeout and answer_timeout, less at most one heartbeat


# Recovery ----------------------------------------------------------------------------------------


def test_cluster_whose_requests_keep_failing_has_not_recovered() -> None:
    verdict = leadersim.run(MEASURES / "outage-never-ends-passes.yaml").verdict

    assert verdict.status == "inconclusive"
    assert list_reasons(verdict) == ("not-recovered",)
    assert verdict.findings[0].fields["duration"] == pytest.approx(5, abs=0.5)


@pytest.mark.parametrize(
    ("faults", "advice", "status"),
    [
        ("{at: 5s, crash: [n1, n2]}", {"expect.not_recovered": "0"}, "fail"),
        ("{at: 5s, crash: [n1, n2], for: 200s}", {"duration": 205}, "pass"),
        (
            "{at: 5s, crash: [n1, n2]}, {at: 5s, crash: n3, for: 200s}",
            {"duration": 205, "expect.not_recovered": "0"},
            "fail",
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


def test_client_behind_a_lasting_partition_is_only_named() -> None:
    summary = run_raft(DATABASE, "faults: [{at: 5s, isolate: c1}]").summary

    assert summary.status == "pass"
    assert summary._main_finding is not None
    assert summary._main_finding.code == "clients-cut-off"


def test_quorum_that_has_returned_is_no_reason_for_the_end() -> None:
    crash, latency = (
        "{at: 2s, crash: [leader, n1, n2], restart_after: 1s}",
        "{at: 2s, degrade: {latency: 60s}, for: 1h}",
    )
    codes = list_codes(run_raft("protocol: {name: raft, nodes: 4}", f"faults: [{crash}, {latency}]"))

    assert "not-recovered" in codes
    assert "quorum-lost" not in codes


# Limits that hold only for a clipped figure ------------------------------------------------------

LATE_OUTAGE = "faults: [{at: 9s, crash: all, restart_after: 3s}]"
"""One second of this outage lies within the duration, and over two after it."""


@pytest.mark.parametrize(
    ("limit", "status"),
    [
        ("downtime: < 0.5s", "fail"),
        ("downtime: < 2s", "inconclusive"),
        ("downtime.p50: < 2s", "inconclusive"),
        ("downtime: < 5s", "pass"),
        ("downtime.p50: < 5s", "pass"),
        ("availability: '> 85%'", "pass"),
    ],
)
def test_rest_of_the_last_outage_counts_against_a_limit_on_downtime(limit: str, status: str) -> None:
    assert (
        leadersim.sweep(raft_scenario(LATE_OUTAGE, f"expect: {{{limit}}}"), seeds=2, jobs=1).summary.status
        == status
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


def test_run_does_not_stop_before_its_split_brain_is_seen() -> None:
    assert leadersim.run(MEASURES / "stop-when-hides-split-brain.yaml").metrics["split_brain_incidents"] == 1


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
        "faults: [{at: 10s, crash: followers, restart_after: 20s}]",
        "expect: {availability: '> 99%'}",
    )

    assert result.verdict.status == status


# Settings as causes ------------------------------------------------------------------------------


# Clocks as causes --------------------------------------------------------------------------------


def test_drift_is_not_blamed_for_what_a_partition_does_when_it_heals() -> None:
    """The old leader has campaigned meanwhile, and its higher term deposes its successor."""
    result = run_raft(
        "protocol: {name: raft, nodes: 3, check_quorum: true}",
        "faults: [{at: 3s, clock: {of: leader, rate: -10ppm}}, {at: 6s, isolate: leader, for: 3s}]",
        "seed: 8",
    )

    assert len(result.leader_changes) > 1
    assert "clock" not in set(result.leader_changes.cause)


def test_healed_fault_is_not_blamed_for_the_crash_of_the_liveness_check() -> None:
    result = run_raft(
        "protocol: {name: raft, nodes: 3, pre_vote: true}",
        "faults: [{at: 1s, isolate: a follower}]",
        "liveness: {heal_at: 3s, within: 5s, crash: leader}",
    )

    assert list(result.leader_changes.cause) == ["unknown"]


@pytest.mark.parametrize(
    ("protocol", "clocks", "is_risky"),
    [
        ("lease", "{offset: 1h}", False),
        ("redlock", "{offset: {uniform: [-5s, 5s]}}", False),
        ("redlock", "{drift: 0.4%}", False),  # which adds up to more than the limit of 26 ms
        ("redlock", "{offset: 5s, ntp: {every: 4s, mode: step}}", True),
        ("{name: lease, replicas: 1}", "{offset: {s2: 5s}}", True),
    ],
)
def test_wall_clock_is_a_risk_only_if_it_steps_or_is_compared_with_another(
    protocol: str, clocks: str, is_risky: bool
) -> None:
    result = run_raft(f"protocol: {protocol}", f"clocks: {clocks}")

    assert ("safety-not-guaranteed" in list_codes(result)) == is_risky


def test_worst_clock_does_not_hide_the_others_that_exceed_the_limit() -> None:
    result = run_raft(
        "protocol: lock-server", "names: {n2: east}", "clocks: {drift: {n1: 8%, east: -5%, n3: 1ppm}}"
    )

    assert "8% (n1; east also exceeded the limit)" in result.summary.findings[0].text
