"""Expectations on percentiles: that they are over one value of each run, and when the runs decide them."""

import pytest

import leadersim
from tests.support.short_scenarios import lease_scenario

RAFT = {"name": "raft", "nodes": 3}
SPLIT = {
    "duration": "3s",
    "protocol": {"name": "bully", "nodes": 3},
    "faults": [{"at": "1s", "isolate": "leader", "for": "1500ms"}],
}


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


def test_the_same_crashes_have_one_median_however_they_are_written() -> None:
    """The limit lies between the median of all elections and that of the longest of each run."""
    repeated = [{"every": "1s", "crash": "leader", "for": "500ms"}]
    listed = [{"at": f"{second}s", "crash": "leader", "for": "500ms"} for second in range(1, 7)]
    written = {"duration": "6.9s", "protocol": RAFT, "expect": {"election_time.p50": "< 190ms"}}

    for faults in (repeated, listed):
        sweep = leadersim.sweep(written | {"faults": faults}, seeds=5, jobs=1)
        changes = sweep.leader_changes
        longest = changes.groupby("seed")["election_time"].max()
        assert changes["election_time"].median() < 0.19 < longest.median()
        assert sweep.checks.query("kind == 'expect'")["observed"].tolist() == [longest.median()]
        assert sweep.status == "fail"


def test_a_handover_in_every_run_does_not_hide_the_failovers_of_some() -> None:
    faults = [{"at": "1s", "transfer": "leader"}, {"at": "2s", "pause": "leader", "for": "1ms..300ms"}]
    protocol = RAFT | {"leadership_transfer": True}
    written = {"duration": "3s", "protocol": protocol, "faults": faults}
    sweep = leadersim.sweep(written | {"expect": {"election_time.p50": "< 1s"}}, seeds=9, jobs=1)

    assert 0 < sweep.runs["failover_time"].count() < 9
    assert (sweep.status, sweep.findings[0].code) == ("inconclusive", "diluted-by-handovers")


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


def test_a_quick_transfer_does_not_hide_a_stop_without_handover() -> None:
    """A Consul server just exits, and the others notice that only after their timeout of at least 5 s."""
    faults = [{"at": "1s", "transfer": "leader"}, {"at": "2s", "stop": "leader"}]
    result = leadersim.run({"duration": "3s", "protocol": "consul-cluster", "faults": faults})

    assert result.leader_changes[["graceful", "planned"]].values.tolist() == [[True, True], [True, False]]
    assert result.metrics["handover_time"] == result.metrics["failover_time"]


def test_a_stop_counts_as_a_handover_although_a_partition_began_before_it() -> None:
    """The leader cannot release its lease, so the others have to wait for it to expire."""
    faults = "[{at: 3s, stop: leader, for: 1s}, {at: 9.9s, isolate: leader}, {at: 10s, stop: leader}]"
    result = leadersim.run(lease_scenario(f"faults: {faults}"))

    assert result.leader_changes["graceful"].tolist() == [True, True]
    assert result.metrics["handover_time"] == result.metrics["failover_time"]


@pytest.mark.parametrize(("successor", "status"), [("n3", "inconclusive"), ("n2", "pass"), ("n1", "pass")])
def test_a_quick_transfer_does_not_hide_one_to_a_node_that_is_down(successor: str, status: str) -> None:
    """n1 leads when the last transfer is asked for, so a transfer to n1 needs no leader change."""
    faults = [
        {"at": "1s", "transfer": "leader", "to": "n2"},
        {"at": "2s", "transfer": "leader", "to": "n1"},
        {"at": "3s", "crash": "n3"},
        {"at": "4s", "transfer": "leader", "to": successor},
    ]
    written = {"duration": "5s", "protocol": RAFT | {"leadership_transfer": True}, "faults": faults}

    assert leadersim.run(written | {"expect": {"handover_time": "< 100ms"}}).status == status
