"""The five conclusions of the shipped comparison, as docs/tutorial/compare.md states them."""

from __future__ import annotations

from collections.abc import Mapping
from statistics import median

import pytest

import leadersim
from analysis.summary.summary import Summary
from leadersim._arguments import Protocol

pytestmark = pytest.mark.slow

THREE = ["raft", "lease", "zookeeper"]
EXTERNAL = {"workload.external": True}
TIMEOUT_S, FAULT_S = 4, 20


def simulate(scenario: str, protocol: Protocol, overrides: Mapping[str, object], seeds: int = 4) -> Summary:
    return leadersim.sweep(
        scenario, protocols=[protocol], overrides=overrides, seeds=seeds, jobs=1
    ).summaries[0]


@pytest.mark.parametrize("timeout_s", [2, 4, 8])
def test_failover_is_proportional_to_the_timeout_and_raft_adds_a_random_wait(timeout_s: int) -> None:
    """Renewals are T/3 apart, so 2/3 T to T remain after a crash, and a poll or a tick adds up to T/15.

    In Raft, each write restarts the timers, and the last was some 0.25 s ago. The earlier of two random waits
    of up to T has the median (1 - 1/sqrt(2)) T, which n runs measure with a deviation of T / sqrt(8 n).
    """
    overrides = {"timeout": f"{timeout_s}s", "duration": f"{5 + 2 * timeout_s}s"}
    raft, lease, zookeeper = (
        median(simulate("crashed-leader", protocol, overrides, seeds).values("election_time").values())
        / timeout_s
        for protocol, seeds in zip(THREE, (16, 3, 3), strict=True)
    )

    assert 2 / 3 < lease < 16 / 15
    assert 2 / 3 < zookeeper < 16 / 15
    assert raft == pytest.approx(2 - 0.5**0.5 - 0.25 / timeout_s, abs=3 / (8 * 16) ** 0.5)


@pytest.mark.parametrize("scenario", ["paused-leader", "partitioned-leader"])
def test_all_three_need_fencing_with_an_external_store_but_rafts_log_does_not(scenario: str) -> None:
    for protocol in THREE:
        fenced = simulate(scenario, protocol, EXTERNAL)
        unfenced = simulate(scenario, protocol, EXTERNAL | {"workload.fenced": False})

        assert unfenced.runs_with("stale_writes")
        assert fenced.runs_with("rejected_writes")
        assert fenced.runs_with("stale_writes") == 0
    own_log = simulate(scenario, "raft", {})
    assert (own_log.status, own_log.setting("fencing"), own_log.runs_with("lost_writes")) == ("pass", "", 0)


def test_check_quorum_stops_a_partitioned_leader_too_late_and_a_leader_lease_in_time() -> None:
    """CheckQuorum acts at least T, 4/3 T or 5/3 T after the last heartbeat.

    One of two followers is quicker with the probability 0, 5/9 or 8/9, so in about half of the runs or more.
    """
    elector = EXTERNAL | {"drift": "0%"}
    check_quorum = simulate("partitioned-with-drift", "raft", elector, seeds=10)
    leader_lease = simulate(
        "partitioned-with-drift", "raft", elector | {"protocol.leader_lease_timeout": "3s"}, seeds=10
    )

    assert len(check_quorum.above_zero("split_brain_time")) > check_quorum.runs / 4
    assert leader_lease.runs_with("split_brain_time") == 0


@pytest.mark.parametrize(
    ("protocol", "overrides", "overlaps"),
    [
        ("lease", {"drift": "0.1%"}, False),
        ("lease", {"drift": "10%"}, True),
        ("lease", {"drift": "10%", "protocol.rate_bound": "10%"}, False),
        ("zookeeper", {"drift": "10%"}, False),
        ("zookeeper", {"drift": "30%"}, True),
    ],
)
def test_drift_beyond_the_margin_causes_split_brain(
    protocol: str, overrides: dict[str, str], overlaps: bool
) -> None:
    summary = simulate("partitioned-with-drift", protocol, overrides, seeds=2)

    assert summary.runs_with("split_brain_time") == (summary.runs if overlaps else 0)


@pytest.mark.parametrize(("protocol", "majority"), [("raft", "[n1, n2]"), ("zookeeper", "[s1, s2]")])
def test_a_majority_survives_the_loss_of_one_server_but_not_of_two(protocol: str, majority: str) -> None:
    one = simulate("server-down", protocol, {}, seeds=3)
    two = simulate("server-down", protocol, {"faults.0.crash": majority}, seeds=2)

    assert median(one.values("downtime").values()) < 2 * TIMEOUT_S  # a split vote takes a second round
    assert min(two.values("downtime").values()) > FAULT_S - 2 * TIMEOUT_S


def test_the_lease_is_lost_for_as_long_as_its_only_database() -> None:
    summary = simulate("server-down", "lease", {}, seeds=2)

    assert min(summary.values("downtime").values()) > FAULT_S - TIMEOUT_S
