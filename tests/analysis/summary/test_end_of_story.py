"""The events and the lanes of a run end as the run did."""

import pytest

import leadersim


@pytest.mark.slow
def test_a_successor_that_served_nothing_is_not_said_to_lead() -> None:
    """The second of four members hands over as it stops, and leaves its successor without a quorum."""
    result = leadersim.run(
        {
            "duration": "12s",
            "protocol": {"name": "etcd-cluster", "nodes": 4},
            "workload": {"name": "database-primary", "rate": "1/s"},
            "faults": [{"at": "1s", "stop": "a follower"}, {"at": "5s", "stop": "leader"}],
        }
    )
    successor = result.leader_changes["new_leader"].iloc[0]

    screen = " ".join(str(result).split())

    assert result.metrics["not_recovered"] == 1
    assert f"{successor} held the role for" in screen
    assert f"{successor} leads" not in screen


def test_a_leader_at_the_edge_of_the_picture_did_not_lead_for_only_a_moment() -> None:
    screens = [str(leadersim.run("raft-figure-16", seed=seed)) for seed in range(5)]

    assert not any("only a moment" in screen for screen in screens)
