"""What counts as a leader change in a simulated run, and which changes are planned."""

import pytest

import leadersim
from leadersim.examples import lease
from protocols.api import MS, SECOND
from tests.support.reference_values import load_completed
from tests.support.runs import run_without_warm_up
from tests.support.short_scenarios import run_with_short_timeout

SHORT_LEASE = "leadersim.examples.lease:SPEC"


@pytest.mark.parametrize(("removed", "planned"), [("leader", True), ("a follower", False)])
def test_a_membership_change_is_a_handover_only_if_it_removes_the_leader(removed: str, planned: bool) -> None:
    """A removed follower hears no heartbeats, campaigns, and deposes the leader."""
    protocol = {"name": "raft", "nodes": 3, "membership": "single"}

    changes = run_without_warm_up(protocol, "3s", {"at": "1s", "members": {"remove": removed}}).leader_changes

    assert changes.cause[0] == "members"
    assert changes.planned[0] == planned


@pytest.mark.parametrize("reason", ["released", "crashed", "end"])
def test_no_figure_depends_on_the_reason_for_stepping_down(
    reason: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    def on_expiry(contender: lease.Contender) -> None:
        contender.token = None
        contender.host.follow(reason)

    keys = "workload: {name: distributed-lock, hold: 5s}, faults: [{at: 1s, crash: servers, for: 6s}]"
    original = dict(run_with_short_timeout(SHORT_LEASE, keys).metrics)
    monkeypatch.setattr(lease.Contender, "on_expiry", on_expiry)

    assert dict(run_with_short_timeout(SHORT_LEASE, keys).metrics) == original


def test_each_leader_that_is_stale_at_the_end_has_lost_its_leadership() -> None:
    result = run_with_short_timeout(
        "raft, nodes: 5", "faults: [{at: 1s, isolate: leader}, {at: 9s, isolate: leader}]"
    )

    assert result.metrics["leadership_lost"] == 2


def test_a_release_during_a_brief_pause_of_the_server_is_no_leader_change() -> None:
    pause = "{when: {event: leader_elected}, pause: servers, for: 300ms}"
    metrics = run_with_short_timeout(
        "lease", f"workload: {{name: distributed-lock, hold: 100ms}}, faults: [{pause}]"
    ).metrics

    assert metrics["leader_changes"] == 0
    assert (metrics["acquire_time"] or 0) > 0.15


@pytest.mark.slow
def test_stop_that_takes_the_successors_quorum_away_is_a_failure() -> None:
    """One member is still down after a crash when the leader hands over and exits."""
    faults = [{"at": "8s", "crash": "a follower", "for": "5s"}, {"at": "10s", "stop": "leader"}]
    result = leadersim.run(load_completed({"duration": "20s", "protocol": "etcd-cluster", "faults": faults}))
    handover, failure = result.metrics.facts.leader_changes

    assert handover.planned is True
    assert failure.planned is False
    assert handover.fault == failure.fault
    assert failure.old == handover.new
    assert failure.blocked_ns == pytest.approx(3 * SECOND, abs=20 * MS)
