"""What a member does while its Ready loop waits for the disk."""

import pytest

import leadersim
from leadersim._run.loading import load
from leadersim._steps.replay import Replayer, load_steps
from protocols.products.etcd.client import Endpoint, EtcdClient
from tests.support.scenarios import scenario_file
from tests.support.verdicts import list_failed_properties


@pytest.mark.parametrize(("preset", "violated"), [("etcd-3.4", {"session_lifetime"}), ("etcd-3.5", set())])
def test_a_stalled_leader_revokes_live_leases_only_before_the_fix(preset: str, violated: set[str]) -> None:
    """etcd issue 15247."""
    scenario = load(scenario_file("etcd-leader-disk-hangs"), [f"protocol.preset={preset}"])
    result = leadersim.run(scenario)

    assert {violation.property for violation in result.violations} == violated
    assert bool(result.metrics["leader_changes"]) == bool(violated)


def hang(preset: str, seed: int) -> leadersim.Result:
    """Run a single contender on a busy etcd, whose leader's disk hangs for good."""
    protocol = {"name": "etcd", "preset": preset, "nodes": 1, "ttl": "3s", "write_interval": "1s"}
    stall = {"at": "4s", "disk": {"of": "service leader", "stall": True}}
    return leadersim.run({"duration": "14s", "protocol": protocol, "faults": [stall]}, seed=seed)


def test_a_stalled_leader_renews_an_expired_lease_only_before_the_fix() -> None:
    """In the seeds in which the holder renews at that member, it loses its role only with the fix."""
    before = [hang("etcd-3.4", seed) for seed in range(6)]
    blamed = [
        seed
        for seed, result in enumerate(before)
        if list_failed_properties(result.verdict) == ("session_lifetime",)
    ]

    assert blamed
    after = hang("etcd-3.5", blamed[0])
    assert not after.violations
    assert before[blamed[0]].metrics["leadership_lost"] == 0
    assert after.metrics["leadership_lost"]


def test_a_follower_whose_disk_hangs_starts_no_election() -> None:
    """It counts no ticks, so it misses no heartbeats. Without pre-vote, it would depose the leader."""
    scenario = {
        "warm_up": "0s",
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


def test_the_member_that_granted_the_first_lease_may_get_its_keep_alives(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The client that asks etcd's leader tends to win, so otherwise few holders would meet its stall."""
    picks: dict[EtcdClient, list[Endpoint | None]] = {}
    pick = EtcdClient._pick

    def record_pick(client: EtcdClient) -> Endpoint | None:
        picks.setdefault(client, []).append(pick(client))
        return picks[client][-1]

    monkeypatch.setattr(EtcdClient, "_pick", record_pick)
    leadersim.run({"duration": "4s", "protocol": {"name": "etcd", "nodes": 15}, "nodes": {"start": "3s"}})

    assert any(grant is stream for grant, stream, *_ in picks.values())


def test_a_commit_that_waits_for_the_disk_needs_the_voters_that_were_added_meanwhile() -> None:
    """n1 and n2 have the first write, and are a majority until n3 and n4 become voters."""
    replicate = [
        {"node": "n2", "receive": "AppendEntries", "from": "n1"},
        {"node": "n1", "receive": "AppendEntriesReply", "from": "n2"},
    ]
    steps = [
        {"node": "n1", "timer": "election"},
        {"node": "n2", "receive": "RequestVote", "from": "n1"},
        {"node": "n1", "receive": "RequestVoteReply", "from": "n2"},
        *replicate,
        {"node": "n1", "request": "put"},
        {"node": "n1", "do": "stall_disk"},
        {"node": "n1", "request": "put"},
        *replicate,
        {"node": "n1", "members": {"voters": ["n1", "n2", "n3", "n4"]}},
        {"node": "n1", "do": "resume_disk"},
    ]
    protocol = {"name": "tests.support.raft:ETCD_RAFT", "nodes": 4, "voters": 2, "membership": "joint"}

    assert Replayer(load_steps({"protocol": protocol, "steps": steps})).finding is None
