"""What the end of a run, a stalled disk and a second fault do to the three results."""

from __future__ import annotations

from typing import Any

import pytest

import leadersim
from tests.support.runs import run_without_warm_up

SENTINEL = {"name": "redis-sentinel", "down_after_milliseconds": "5s"}
CUT_OFF = {"partition": [["leader"], ["others"]]}


def test_a_successor_that_no_client_uses_does_not_extend_the_run() -> None:
    """The clients stay with the old master, so all that they write from 20 s on is lost."""
    result = run_without_warm_up(SENTINEL, "60s", {"at": "20s", **CUT_OFF}, workload="database-primary")

    assert result.records[-1].at_ns == 60e9
    assert result.metrics["split_brain_time"] == pytest.approx(60 - result.leader_changes.elected_at[0])


def test_writes_that_are_lost_during_the_extension_are_not_failures_of_earlier_requests() -> None:
    """The partition begins 1 s before the end, and the replica is promoted about 6 s later."""
    workload = {"name": "database-primary", "rate": "10/s", "arrival": "steady"}
    metrics = run_without_warm_up(SENTINEL, "20s", {"at": "19s", **CUT_OFF}, workload=workload).metrics

    assert (metrics["lost_writes"] or 0) >= 50
    assert metrics["failed_writes"] == pytest.approx(1 / 20, abs=0.01)


@pytest.mark.parametrize(
    ("limit", "status"), [("< 5s", "inconclusive"), ("< 0.5s", "fail"), ("> 0.5s", "unsafe_as_expected")]
)
def test_split_brain_that_goes_on_at_the_end_is_a_lower_bound(limit: str, status: str) -> None:
    """The old holder resumes 1 s before the end, and would go on for its renew deadline of 10 s."""
    pause = {"at": "30s", "pause": "leader", "for": "29s"}
    result = run_without_warm_up("kubernetes", "60s", pause, expect={"split_brain_time": limit})

    assert result.verdict.status == status
    assert result.summary.percentile("split_brain_time", "max") == (1, True)


@pytest.mark.parametrize(("protocol", "servers"), [("kubernetes", "servers"), ("etcd-cluster", "followers")])
def test_a_stalled_disk_blocks_the_election(protocol: str, servers: str) -> None:
    """Apart from the stall, it takes at most as long as detecting the crash, plus one round."""
    stall = {"at": "20s", "disk": {"of": servers, "stall": True}, "for": "60s"}
    (change,) = run_without_warm_up(
        protocol, "120s", stall, {"at": "21s", "crash": "leader"}
    ).metrics.facts.leader_changes

    assert change.election.value >= 59
    assert change.election.value - change.blocked_ns / 1e9 < (25 if protocol == "kubernetes" else 5)


def test_a_fault_after_a_change_does_not_take_its_assumed_onset() -> None:
    slow = {"at": "8s", "degrade": {"from": "leader", "latency": "20s"}, "for": "20s"}
    protocol = {"name": "lock-server", "ttl": "6s"}

    alone = run_without_warm_up(protocol, "40s", slow).metrics["election_time"]
    followed = run_without_warm_up(protocol, "40s", slow, {"at": "35s", "pause": "a follower", "for": "1ms"})

    assert alone is not None
    assert followed.metrics["election_time"] == alone


@pytest.mark.parametrize("protocol", [SENTINEL, "bully"])
def test_restarting_an_isolated_leader_does_not_end_its_replacement(protocol: Any) -> None:
    """The restarted node leads again at once, but reaches nobody, so the others continue their election."""
    isolation = {"at": "10s", "isolate": "leader", "for": "20s"}
    restart = {"at": "10.2s", "crash": "leader", "restart_after": "50ms"}

    alone = run_without_warm_up(protocol, "20s", isolation).metrics["election_time"]
    restarted = run_without_warm_up(protocol, "20s", isolation, restart)

    assert restarted.leader_changes.election_time.tolist() == [alone]


@pytest.mark.parametrize("at", ["29.9s", "30s"])
def test_a_short_fault_just_before_a_crash_does_not_take_its_place(at: str) -> None:
    blip, crash = {"at": at, "pause": "servers", "for": "200ms"}, {"at": "30s", "crash": "leader"}

    (change,) = run_without_warm_up("kubernetes", "60s", blip, crash).leader_changes.itertuples()

    assert (change.cause, change.onset) == ("crash", 30)


def test_a_long_fault_before_a_crash_keeps_the_onset() -> None:
    """The lease has not been renewed since the isolation began, and expires about 15 s after that.

    The machine dies, because its kernel would otherwise deliver the last renewal.
    """
    isolation = {"at": "30s", "isolate": "leader", "for": "9.5s"}

    (change,) = run_without_warm_up(
        "kubernetes", "60s", isolation, {"at": "39s", "power_off": "leader"}
    ).leader_changes.itertuples()

    assert (change.cause, change.onset) == ("isolate", 30)


def test_a_long_outage_is_not_blamed_on_the_short_failover_that_began_it() -> None:
    faults = {"at": "2s", "crash": "leader"}, {"at": "2.1s", "isolate": "c1", "for": "5s"}

    (outage,) = run_without_warm_up("raft", "10s", *faults, workload="database-primary").metrics.facts.outages

    assert outage.to_ns >= 7.1e9
    assert outage.cause == "unknown"


LOCK = {"name": "distributed-lock", "hold": ["1s", "1s"]}


@pytest.mark.parametrize("ttl", ["5s", "20s"])
def test_a_released_lock_that_nobody_can_acquire_is_down_whatever_its_ttl(ttl: str) -> None:
    """Every reply takes longer than a Redlock client waits for it, for 50 s."""
    slow = {"at": "5s", "degrade": {"from": "servers", "latency": "100ms"}, "for": "50s"}

    metrics = run_without_warm_up({"name": "redlock", "ttl": ttl}, "60s", slow, workload=LOCK).metrics

    assert 45 < (metrics["downtime"] or 0) < 55


def test_a_standby_database_grants_no_lease_before_it_is_promoted() -> None:
    protocol = {"name": "lease", "replicas": 1}
    cut = {"at": "55s", "partition": [["contenders"], ["s1"]], "for": "60s"}

    (change,) = run_without_warm_up(protocol, "130s", cut).leader_changes.itertuples()

    assert (change.onset, change.blocked_time) == (55, 60)


@pytest.mark.parametrize(("lock_at_most_for", "missed"), [("30s", 0), ("150s", 2)])
def test_a_lost_unlock_costs_only_the_runs_that_it_blocks(lock_at_most_for: str, missed: int) -> None:
    """The run at 60 s ends at 70 s, while its node is cut off. The next runs are due at 120 s and 180 s."""
    protocol = {"name": "shedlock", "job_duration": "10s", "lock_at_most_for": lock_at_most_for}
    cut = {"at": "69s", "partition": [["leader"], ["s1"]], "for": "200s"}

    metrics = run_without_warm_up(protocol, "300s", cut).metrics

    assert metrics["anomalies.jobs_missed"] == missed
    assert metrics["leader_changes"] == (1 if missed else 0)
    assert bool(metrics["downtime"]) == bool(missed)


@pytest.mark.parametrize(("removed", "planned"), [("leader", True), ("a follower", False)])
def test_a_membership_change_is_a_handover_only_if_it_removes_the_leader(removed: str, planned: bool) -> None:
    """A removed follower hears no heartbeats, campaigns, and deposes the leader."""
    protocol = {"name": "raft", "nodes": 3, "membership": "single"}

    changes = run_without_warm_up(protocol, "3s", {"at": "1s", "members": {"remove": removed}}).leader_changes

    assert changes.cause[0] == "members"
    assert changes.planned[0] == planned


@pytest.mark.parametrize("protocol", ["etcd", "consul-lock"])
def test_ordinary_acquisitions_over_a_slow_network_are_not_downtime(protocol: str) -> None:
    workload, network = {"name": "distributed-lock", "retry": "1s"}, {"latency": "110ms"}
    harmless = {"at": "20s", "pause": "a follower", "for": "10ms"}

    assert (
        run_without_warm_up(protocol, "40s", harmless, workload=workload, network=network).metrics["downtime"]
        == 0
    )


def test_the_only_fault_is_not_blamed_for_what_also_happened_before_it() -> None:
    """Heartbeats are so rare that followers keep timing out."""
    protocol = {"name": "raft", "nodes": 3, "heartbeat_interval": "149ms"}
    harmless = {"at": "15s", "clock": {"of": "a follower", "rate": "0%"}}

    result = run_without_warm_up(protocol, "30s", harmless, network={"latency": {"uniform": ["1ms", "40ms"]}})

    assert set(result.leader_changes.cause) == {"none", "unknown"}


def test_a_database_that_is_down_between_two_runs_of_a_job_costs_nothing() -> None:
    down = {"at": "20s", "crash": "s1", "restart_after": "20s"}

    assert (
        run_without_warm_up({"name": "shedlock", "job_duration": "10s"}, "130s", down).metrics["downtime"]
        == 0
    )


@pytest.mark.slow
def test_an_hourly_job_misses_the_runs_at_which_its_database_is_down() -> None:
    """An outage of two hours meets two of the hourly runs."""
    protocol = {"name": "shedlock", "interval": "1h", "job_duration": "1min"}
    faults = [{"at": "90min", "crash": "s1", "restart_after": "2h"}]

    result = leadersim.run({"duration": "5h", "protocol": protocol, "faults": faults})

    assert result.metrics["anomalies.jobs_missed"] == 2
