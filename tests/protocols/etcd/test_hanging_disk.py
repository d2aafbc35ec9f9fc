"""What a member does while its Ready loop waits for the disk."""

from __future__ import annotations

import pytest

import leadersim
from leadersim._run.loading import load
from tests.support.scenarios import scenario_file


@pytest.mark.parametrize(("preset", "violated"), [("etcd-3.4", {"session_lifetime"}), ("etcd-3.5", set())])
def test_a_stalled_leader_revokes_live_leases_only_before_the_fix(preset: str, violated: set[str]) -> None:
    """etcd issue 15247."""
    scenario = load(scenario_file("etcd-leader-disk-hangs"), [f"protocol.preset={preset}"])
    result = leadersim.run(scenario)

    assert {violation.property for violation in result.violations} == violated
    assert bool(result.metrics["leader_changes"]) == bool(violated)


def test_a_follower_whose_disk_hangs_starts_no_election() -> None:
    """It counts no ticks, so it misses no heartbeats. Without pre-vote, it would depose the leader."""
    scenario = {
        "duration": "10s",
        "protocol": {"name": "etcd-cluster", "preset": "etcd-3.4"},
        "workload": {"name": "database-primary", "rate": "20/s"},
        "faults": [
            {"at": "0s", "campaign": "n1"},
            {"at": "2s", "disk": {"of": "n3", "stall": True}, "for": "6s"},
            {"at": "3s", "cut": {"from": "n1", "to": "n3"}, "for": "2500ms"},
        ],
    }

    assert leadersim.run(scenario).metrics["leadership_lost"] == 0
