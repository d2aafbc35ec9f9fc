"""When the election time of a simulated run starts, and how long it is."""

from typing import Any

import pytest

import leadersim
from tests.support.reference_values import CASES, swept
from tests.support.result_cases import MEASURES, digits, run_case
from tests.support.runs import run, run_without_warm_up
from tests.support.short_scenarios import run_raft

SENTINEL = {"name": "redis-sentinel", "down_after_milliseconds": "5s"}
RAFT = {"name": "raft", "nodes": 3}
CLIENTS = {"name": "database-primary", "rate": "20/s"}


@pytest.mark.parametrize(("protocol", "servers"), [("kubernetes", "servers"), ("etcd-cluster", "followers")])
def test_a_stalled_disk_blocks_the_election(protocol: str, servers: str) -> None:
    """Apart from the stall, it takes at most as long as detecting the crash, plus one round."""
    stall = {"at": "20s", "disk": {"of": servers, "stall": True}, "for": "60s"}
    crash = {"at": "21s", "crash": "leader"}
    (change,) = run_without_warm_up(protocol, "120s", stall, crash).metrics.facts.leader_changes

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
    restart = {"at": "10.2s", "crash": "leader", "for": "50ms"}

    alone = run_without_warm_up(protocol, "20s", isolation).metrics["election_time"]
    restarted = run_without_warm_up(protocol, "20s", isolation, restart)

    assert restarted.leader_changes.election_time.tolist() == [alone]


def test_a_leader_whose_peers_are_down_has_not_lost_contact() -> None:
    """The node of higher rank takes over as soon as it returns, within one heartbeat of the last contact."""
    result = run({"name": "bully", "nodes": 2}, "20s", {"at": "2s", "crash": "leader", "for": "9s"})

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


def test_earlier_crash_does_not_hide_the_failover_of_a_slow_network() -> None:
    result = run_case("crash-then-slow-network")
    after_crash, after_slowdown = result.leader_changes.failover_time

    assert after_crash < 3  # so it is the second that fails the expectation
    assert 20 < after_slowdown < 22  # the fault lasts 20 s, and an election timer at most 2 s
    assert result.verdict.status == "fail"


def test_returning_follower_does_not_date_the_change_back_to_its_isolation() -> None:
    assert digits(run_case("follower-returns").metrics["failover_time"], 2) == 0.13


def test_failover_of_a_holder_that_writes_on_begins_with_the_fault() -> None:
    metrics = run_case("holder-writes-on").metrics

    # Its lease of 15 s was last renewed 5 s before the fault, and the others poll every second.
    failover_s = digits(metrics["failover_time"], 4)
    assert 10 < failover_s < 11
    assert metrics["downtime"] == pytest.approx(failover_s - 10, abs=0.05)


def test_slow_and_dead_api_server_give_alike_election_times() -> None:
    """Either lasts a minute. Then the successor waits for at most a lease of 15 s, and a few retries."""
    dead = {"faults": [{"at": "60s", "crash": "s1", "for": "60s"}]}

    assert 60 < digits(run_case("slow-api-or-dead-api").metrics["election_time"]) < 85
    assert 60 < digits(run_case("slow-api-or-dead-api", dead).metrics["election_time"]) < 85


@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(1, 5))])
def test_tiny_loss_leaves_the_election_time_after_a_stalled_disk(seed: int) -> None:
    """The loss draws other latencies, which move the election by a millisecond. The onset stays."""
    lossy = run_case("stalled-disk-and-tiny-loss", seed=seed).leader_changes
    lossless = run_case("stalled-disk-and-tiny-loss", {"network.loss": "0%"}, seed).leader_changes

    assert list(lossy.cause) == list(lossless.cause) == ["disk"]
    assert list(lossy.onset) == list(lossless.onset)
    assert list(lossy.election_time) == pytest.approx(list(lossy.elected_at - lossless.onset))


@pytest.mark.parametrize("timeout", ["10s", "40s"])
def test_election_time_does_not_start_before_the_crash_of_a_server(timeout: str) -> None:
    overrides = {"protocol.session_timeout": timeout}
    result = leadersim.run(MEASURES / "election-starts-before-the-crash.yaml", overrides=overrides, seed=0)

    assert result.metrics["election_time"] == pytest.approx(0.75, abs=0.05)


def test_drifting_clock_does_not_move_the_onset_before_the_latency() -> None:
    drift, latency = (
        "{at: 1s, clock: {of: leader, rate: 1%}}",
        "{at: 5s, degrade: {from: leader, latency: 2s}, for: 1h}",
    )

    assert run_raft(f"faults: [{drift}, {latency}]").leader_changes.onset[0] == 5


@pytest.mark.parametrize("latency", ["1ms", "{uniform: [1ms, 3ms]}"])
def test_winners_of_one_bully_election_do_not_replace_each_other(latency: str) -> None:
    fault = "faults: [{at: 5s, degrade: {latency: 60s}, for: 1h}]"
    result = run_raft("protocol: bully", f"network: {{latency: {latency}}}", fault)
    (election_s,) = result.leader_changes.election_time

    assert 0.6 <= election_s <= 0.71  # failure_timeout and answer_timeout, less at most one heartbeat


@pytest.mark.slow
def test_partitioned_raft_leader_has_the_same_election_time_at_any_write_rate() -> None:
    """Raft cannot elect in less than its timeout of 150 ms minus a heartbeat of 50 ms."""
    written = CASES["raft-store-fenced"]["scenario"]
    sparse, dense = (
        swept(written | {"workload": written["workload"] | {"rate": rate}}, 5).values("election_time")
        for rate in ("2/s", "200/s")
    )

    assert len(sparse) == 5
    assert min(sparse.values()) > 0.1
    assert dense == sparse


@pytest.mark.slow
def test_slow_clock_of_a_partitioned_holder_keeps_the_election_time() -> None:
    """The server's clock ends the lease. Availability rises only because both leaders serve."""
    written = CASES["holder-slow-clock"]["scenario"]
    clock, partition = written["faults"]
    healthy = swept(written | {"faults": [clock | {"clock": {"of": "leader", "rate": "0%"}}, partition]}, 10)
    slow = swept(written, 10)

    # The lease of 6 s was last renewed up to a third of it earlier, and a waiter polls once a second.
    for summary in (healthy, slow):
        assert [4 < value < 7.1 for value in summary.values("election_time").values()] == [True] * 10
    assert (healthy.runs_with("downtime"), healthy.runs_with("split_brain_time")) == (10, 0)
    assert (slow.runs_with("downtime"), slow.runs_with("split_brain_time")) == (0, 10)


@pytest.mark.slow
def test_quiet_database_fails_over_as_fast_as_a_busy_one() -> None:
    """A ready leader is effective before a client calls."""
    written = CASES["quiet-database"]["scenario"]
    quiet = swept(written, 5)
    busy = swept(written | {"workload": written["workload"] | {"rate": "2/s"}}, 5)

    assert len(quiet.values("failover_time")) == 5
    assert quiet.values("failover_time") == busy.values("failover_time")
