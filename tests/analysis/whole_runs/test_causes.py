"""Which fault is named as the cause of a leader change, an outage or a split brain."""

import pytest

import leadersim
from tests.support.reference_values import CASES, load_completed
from tests.support.result_cases import MEASURES, run_case
from tests.support.runs import run_without_warm_up
from tests.support.short_scenarios import run_raft, run_with_short_timeout


@pytest.mark.parametrize("at_s", [29.9, 30])
def test_a_short_fault_just_before_a_crash_starts_the_clock_but_is_not_the_cause(at_s: float) -> None:
    blip, crash = {"at": f"{at_s}s", "pause": "servers", "for": "200ms"}, {"at": "30s", "crash": "leader"}

    (change,) = run_without_warm_up("kubernetes", "60s", blip, crash).leader_changes.itertuples()

    assert (change.cause, change.onset) == ("crash", at_s)


def test_a_long_fault_before_a_crash_keeps_the_onset() -> None:
    """The lease has not been renewed since the isolation began, and expires about 15 s after that.

    The machine dies, because its kernel would otherwise deliver the last renewal.
    """
    isolation = {"at": "30s", "isolate": "leader", "for": "9.5s"}

    (change,) = run_without_warm_up(
        "kubernetes", "60s", isolation, {"at": "39s", "power_off": "leader"}
    ).leader_changes.itertuples()

    assert (change.cause, change.onset) == ("power_off", 30)


def test_a_long_outage_is_not_blamed_on_the_short_failover_that_began_it() -> None:
    faults = {"at": "2s", "crash": "leader"}, {"at": "2.1s", "isolate": "c1", "for": "5s"}

    (outage,) = run_without_warm_up("raft", "10s", *faults, workload="database-primary").metrics.facts.outages

    assert outage.to_ns >= 7.1e9
    assert outage.cause == "unknown"


def test_the_only_fault_is_not_blamed_for_what_also_happened_before_it() -> None:
    """Heartbeats are so rare that followers keep timing out."""
    protocol = {"name": "raft", "nodes": 3, "heartbeat_interval": "149ms"}
    harmless = {"at": "15s", "clock": {"of": "a follower", "rate": "0%"}}

    result = run_without_warm_up(protocol, "30s", harmless, network={"latency": {"uniform": ["1ms", "40ms"]}})

    assert set(result.leader_changes.cause) == {"none", "unknown"}


def test_change_at_the_end_of_the_only_fault_has_a_time_and_that_cause() -> None:
    (change,) = run_case("etcd-one-link").leader_changes.to_dict("records")

    assert change["onset"] == pytest.approx(70, abs=1)  # within an election timeout of the end
    assert change["failover_time"] > 0
    assert change["cause"] == "partition"


@pytest.mark.parametrize("at_s", [12.2, 13])
def test_crash_that_the_leader_survived_is_not_charged(at_s: float) -> None:
    result = leadersim.run(MEASURES / "healed-fault-is-charged.yaml", overrides={"faults.1.at": f"{at_s}s"})
    (change,) = result.leader_changes.to_dict("records")

    assert change["onset"] == at_s
    assert change["cause"] == "degrade"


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


def test_the_cause_of_an_election_after_a_heal_is_the_partition() -> None:
    result = run_with_short_timeout(
        "raft", "faults: [{at: 1s, partition: [a follower, others]}, {at: 10s, heal: all}]"
    )

    assert list(result.leader_changes["cause"]) == ["partition"]
    assert "cause: partition" in " ".join(str(result).split())


@pytest.mark.slow
def test_split_brain_of_a_restarted_master_is_blamed_on_its_crash() -> None:
    """The run fails although no write is lost after the restart."""
    result = leadersim.run(load_completed(CASES["sentinel-restart"]["scenario"]))

    assert result.verdict.status == "fail"
    assert result.split_brain["fault"].tolist() == [0]
