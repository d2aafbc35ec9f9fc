"""The demo is a controlled experiment, and the README and docs/tutorial/compare.md explain it correctly.

Each explanation is tested by removing its supposed cause, which must remove the effect.
"""

from collections.abc import Mapping
from functools import cache

import pandas as pd
import pytest
import yaml

import leadersim
from leadersim._arguments.checks import Protocol
from tests.support.paths import ROOT

THREE = ["raft", "lease", "zookeeper"]
WITH_A_STORE = ["lease", "zookeeper"]
EXTERNAL = {"workload.external": True}
TIMEOUT_S = 4
FAULT_S = 12

CRASH = {"at": "1s", "crash": "leader"}
PARTITION = {"at": "1s", "partition": ["leader", "others"]}


def simulate(
    scenario: str, protocol: Protocol, overrides: Mapping[str, object], seeds: int = 3
) -> pd.DataFrame:
    """Return a row for each run of a changed scenario."""
    return leadersim.sweep(scenario, protocols=[protocol], overrides=overrides, seeds=seeds, jobs=1).runs


@cache
def demo(scenario: str, protocol: str) -> pd.DataFrame:
    """Return the first runs of a row of the demo."""
    return simulate(scenario, protocol, {})


def read_settings(scenario: str) -> dict[str, object]:
    """Return the keys of a scenario that affect its runs."""
    keys = yaml.safe_load((ROOT / "scenarios" / "comparison" / f"{scenario}.yaml").read_text("utf-8"))
    return {key: value for key, value in keys.items() if key not in ("name", "title", "description")}


@pytest.mark.parametrize(
    ("scenario", "baseline", "change"),
    [
        ("high-latency", "crashed-leader", {"network": {"latency": "100ms"}}),
        ("partitioned-leader", "crashed-leader", {"faults": [PARTITION]}),
        (
            "partitioned-with-drift",
            "partitioned-leader",
            {"faults": [PARTITION, {"at": "1s", "drift": "-50%", "node": "leader"}]},
        ),
        ("paused-leader", "crashed-leader", {"faults": [{"at": "1s", "pause": "leader", "for": "12s"}]}),
        ("server-down", "crashed-leader", {"faults": [CRASH | {"crash": "service leader", "for": "12s"}]}),
    ],
)
def test_each_scenario_changes_one_thing(scenario: str, baseline: str, change: dict[str, object]) -> None:
    assert read_settings("crashed-leader")["faults"] == [CRASH]
    assert read_settings(scenario) == read_settings(baseline) | change


@pytest.mark.slow
@pytest.mark.parametrize(("protocol", "longest"), [("lease", 16 / 15), ("zookeeper", 16.5 / 15)])
def test_the_election_takes_what_is_left_of_the_timeout(protocol: str, longest: float) -> None:
    """Renewals are T/3 apart, so 2/3 T to T remain after a crash, and a poll or a tick adds up to T/15.

    A ZooKeeper follower also takes up to half a tick to report a ping to its leader.
    """
    halved = simulate("crashed-leader", protocol, {"timeout": "2s"})

    assert (demo("crashed-leader", protocol).election_time / TIMEOUT_S).between(2 / 3, longest).all()
    assert (halved.election_time / 2).between(2 / 3, longest).all()


@pytest.mark.slow
def test_raft_is_slower_because_it_draws_a_random_timeout() -> None:
    """Each write restarts the timers, and the last was some 0.1 s ago.

    The earlier of two random waits of up to T has the median (1 - 1/sqrt(2)) T, which n runs measure with a
    standard deviation of T / sqrt(8 n). The narrow range is 3.8 to 4.2 s after the crash, plus the vote.
    """
    narrow = {"protocol.election_timeout": ["4s", "4.2s"]}
    drawn = simulate("crashed-leader", "raft", {}, seeds=15).election_time.median()
    halved = simulate("crashed-leader", "raft", {"timeout": "2s"}, seeds=15).election_time.median()
    expected = pytest.approx(2 - 0.5**0.5, abs=3 / (8 * 15) ** 0.5)

    assert leadersim.load("crashed-leader").protocol.parameters.election_timeout == (4e9, 8e9)
    assert (drawn + 0.1) / TIMEOUT_S == expected
    assert (halved + 0.1) / 2 == expected
    assert 3.8 < simulate("crashed-leader", "raft", narrow).election_time.median() < 4.25 < drawn


@pytest.mark.slow
@pytest.mark.parametrize("protocol", THREE)
def test_latency_delays_the_election_and_the_client_but_is_no_outage_by_itself(protocol: str) -> None:
    """The client needs at least one round trip of 200 ms to have a write confirmed by the new leader.

    The means need all 15 seeds of the demo, because the time of the last renewal varies by T/3.
    """
    fast = simulate("crashed-leader", protocol, {}, seeds=15)
    slow = simulate("high-latency", protocol, {}, seeds=15)
    added_after_election = (slow.downtime - slow.election_time) - (fast.downtime - fast.election_time)

    assert slow.election_time.mean() < fast.election_time.mean() + 1
    assert added_after_election.min() > 0.2
    assert simulate("high-latency", protocol, {"faults": []}, seeds=1).downtime.max() == 0


@pytest.mark.slow
@pytest.mark.parametrize("protocol", THREE)
@pytest.mark.parametrize("scenario", ["partitioned-leader", "paused-leader"])
def test_a_silent_leader_is_replaced_as_if_it_had_crashed(scenario: str, protocol: str) -> None:
    after_crash = demo("crashed-leader", protocol).election_time

    assert list(demo(scenario, protocol).election_time) == pytest.approx(list(after_crash), abs=0.01)


@pytest.mark.slow
@pytest.mark.parametrize("protocol", WITH_A_STORE)
def test_a_partitioned_leader_serves_only_because_it_reaches_its_client_and_store(protocol: str) -> None:
    """Outages are measured by requests, which are 0.2 s apart."""
    after_crash = demo("crashed-leader", protocol).downtime
    isolated = simulate("partitioned-leader", protocol, {"faults": [{"at": "1s", "isolate": "leader"}]})

    assert (demo("partitioned-leader", protocol).downtime < after_crash - 1).all()
    assert list(isolated.downtime) == pytest.approx(list(after_crash), abs=0.2)


@pytest.mark.slow
def test_zookeeper_is_down_for_longer_than_the_lease_because_of_its_margin() -> None:
    """Given the same margin of T/3, so is the lease. A poll or a tick adds T/15, and requests up to 0.3 s."""
    wary_lease = simulate("partitioned-leader", "lease", {"protocol.pause_bound": "1333ms"})
    noticing_s = TIMEOUT_S / 15 + 0.3

    assert demo("partitioned-leader", "lease").downtime.max() < noticing_s
    for runs in (demo("partitioned-leader", "zookeeper"), wary_lease):
        assert (runs.downtime - TIMEOUT_S / 3).between(0, noticing_s).all()


@pytest.mark.slow
def test_only_its_log_keeps_a_partitioned_raft_leader_from_serving() -> None:
    """CheckQuorum acts at least T, 4/3 T or 5/3 T after the last heartbeat, so a follower is often first."""
    external = simulate("partitioned-leader", "raft", EXTERNAL, seeds=20)
    leased = simulate("partitioned-leader", "raft", EXTERNAL | {"protocol.leader_lease_timeout": "3s"})
    overlaps = (external.split_brain_incidents > 0).sum()

    for scenario in ("partitioned-leader", "partitioned-with-drift"):
        own_log = demo(scenario, "raft")
        assert own_log.split_brain_incidents.max() == 0
        assert (own_log.downtime >= own_log.election_time).all()
    assert external.downtime.median() < 1
    assert overlaps > 10
    assert leased.split_brain_incidents.max() == 0
    tutorial = (ROOT / "docs" / "tutorial" / "compare.md").read_text("utf-8")
    assert f"in {overlaps} of 20 runs" in " ".join(tutorial.split())


@pytest.mark.slow
@pytest.mark.parametrize("protocol", WITH_A_STORE)
def test_a_slow_clock_raises_the_availability_by_causing_split_brain(protocol: str) -> None:
    accurate = demo("partitioned-leader", protocol)
    slow = demo("partitioned-with-drift", protocol)

    assert accurate.split_brain_time.max() == 0
    assert slow.split_brain_time.median() > 0
    assert (slow.downtime < accurate.downtime).all()


@pytest.mark.slow
def test_fencing_rejects_writes_in_a_split_brain_only_if_both_leaders_write() -> None:
    both_write = {"workload": {"name": "external-store", "fenced": True}}

    assert demo("partitioned-with-drift", "lease").rejected_writes.max() == 0
    assert simulate("partitioned-with-drift", "lease", both_write).rejected_writes.min() > 0


@pytest.mark.slow
@pytest.mark.parametrize(
    ("protocol", "overrides", "overlaps"),
    [
        ("lease", {"drift": "0.01%"}, False),
        ("lease", {"drift": "10%"}, True),
        ("lease", {"drift": "10%", "protocol.rate_bound": "10%"}, False),
        ("zookeeper", {"drift": "10%"}, False),
        ("zookeeper", {"drift": "30%"}, True),
    ],
)
def test_drift_beyond_the_margin_causes_split_brain(
    protocol: str, overrides: dict[str, str], overlaps: bool
) -> None:
    runs = simulate("partitioned-leader", protocol, overrides, seeds=2)

    assert set(runs.split_brain_time > 0) == {overlaps}


@pytest.mark.slow
def test_only_the_zookeeper_leader_believes_that_it_leads_on_resuming() -> None:
    (overlap,) = leadersim.run("paused-leader", protocol="zookeeper").split_brain.itertuples()
    never_replaced = simulate("paused-leader", "zookeeper", {"faults.0.for": "1s"}, seeds=1)

    assert (overlap.start, overlap.end) == pytest.approx((1 + FAULT_S, 1.2 + FAULT_S), abs=0.01)
    assert never_replaced.split_brain_incidents.max() == 0
    assert demo("paused-leader", "lease").split_brain_incidents.max() == 0


@pytest.mark.slow
@pytest.mark.parametrize("protocol", WITH_A_STORE)
def test_fencing_rejects_the_write_that_a_paused_leader_was_preparing(protocol: str) -> None:
    """The leader is preparing a write for half of the time.

    On resuming, ZooKeeper's leader also begins the requests that have queued up. A fenced store refuses their
    reads, but an unfenced one lets them go on to a stale write.
    """
    fenced = demo("paused-leader", protocol)
    unfenced = simulate("paused-leader", protocol, {"workload.fenced": False})
    without_work = simulate("paused-leader", protocol, {"workload.work": "0ms"})

    assert fenced.rejected_writes.sum() > 0
    assert fenced.lost_writes.sum() == 0
    if protocol == "lease":
        assert list(unfenced.stale_writes) == list(fenced.rejected_writes)
    else:
        assert (unfenced.stale_writes > fenced.rejected_writes).all()
    assert unfenced.lost_writes.sum() > 0
    assert without_work.rejected_writes.sum() == 0


@pytest.mark.slow
def test_a_paused_raft_leader_needs_fencing_only_with_an_external_store() -> None:
    unfenced = {"workload.fenced": False}

    assert set(simulate("paused-leader", "raft", unfenced).verdict) == {"pass"}
    assert simulate("paused-leader", "raft", unfenced | EXTERNAL, seeds=5).lost_writes.sum() > 0


@pytest.mark.slow
def test_the_server_that_raft_loses_is_its_leader() -> None:
    assert list(demo("server-down", "raft").downtime) == list(demo("crashed-leader", "raft").downtime)


@pytest.mark.slow
def test_the_election_of_the_lease_waits_for_its_database() -> None:
    shorter = simulate("server-down", "lease", {"faults.0.for": "6s"})

    assert (demo("server-down", "lease").election_time - FAULT_S).between(0, 0.5).all()
    assert (shorter.election_time - 6).between(0, 0.5).all()


@pytest.mark.slow
def test_zookeeper_is_faster_than_raft_only_with_its_short_tick() -> None:
    """A session expires at the next tick, so a tick of 2 s adds 1 s on average instead of 0.13 s."""
    tuned = simulate("crashed-leader", "zookeeper", {}, seeds=8)
    stock = simulate("crashed-leader", "zookeeper", {"protocol.tick_time": "2s"}, seeds=8)

    assert tuned.election_time.mean() < TIMEOUT_S < stock.election_time.mean()


@pytest.mark.slow
def test_losing_another_zookeeper_server_disturbs_only_its_own_clients() -> None:
    """The application's leader is connected to one of three servers, so most runs have no downtime."""
    runs = simulate("server-down", "zookeeper", {"faults.0.crash": "s1"}, seeds=8)

    assert runs.downtime.median() == 0


@pytest.mark.slow
def test_the_zookeeper_leader_returns_once_it_has_reconnected() -> None:
    leaderships = leadersim.run("server-down", protocol="zookeeper").leaderships

    assert leaderships.node.nunique() == 1
    assert list(leaderships.ended_by) == ["disconnected", "end"]


@pytest.mark.slow
@pytest.mark.parametrize(("protocol", "majority"), [("raft", "[n1, n2]"), ("zookeeper", "[s1, s2]")])
def test_a_majority_survives_the_loss_of_one_server_but_not_of_two(protocol: str, majority: str) -> None:
    two = simulate("server-down", protocol, {"faults.0.crash": majority}, seeds=2)

    assert demo("server-down", protocol).downtime.median() < 2 * TIMEOUT_S
    assert two.downtime.min() > FAULT_S - TIMEOUT_S
