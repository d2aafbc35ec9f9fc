"""What the paper leaves open, and this server decides."""

import pytest

import leadersim
from protocols.raft.messages import AppendEntries, AppendEntriesReply, RequestVoteReply
from protocols.raft.server import Raft
from protocols.testing import FollowedNow, LedNow, Sent
from tests.support.raft import (
    RaftBench,
    append,
    effects_of,
    leader,
    log_terms,
    notes,
    request,
    sent,
    server,
    storage,
    tell,
    vote,
)


def test_followers_with_equal_needs_get_the_very_same_message() -> None:
    """Sharing is safe, because a message is never changed after it was sent."""
    raft, host = leader()
    tell(raft, "n5", AppendEntriesReply(1, True, 1, 0, 0))
    host.take()

    host.timers["heartbeat"].fire()

    messages = dict(sent(host.take(), AppendEntries))
    assert messages["n2"] is messages["n3"] is messages["n4"]
    assert (len(messages["n2"].entries), len(messages["n5"].entries)) == (1, 0)


def test_a_leader_is_noted_once_per_term_and_follower() -> None:
    """The note `leader_known` says when a server first heard of it."""
    raft, host = server()
    noted = []
    for source, term in (("n2", 1), ("n2", 1), ("n3", 2), ("n3", 2)):
        noted += notes(effects_of(raft, host, source, append(term, (0, 0))), "leader_known")

    assert noted == [("leader_known", "n2", 1), ("leader_known", "n3", 2)]


def test_belief_begins_with_the_election_and_ends_with_stepping_down() -> None:
    """`lead` and `follow` alternate, and a follower or candidate never calls `follow`."""
    bench = RaftBench(3)
    bench.elect("n1")
    bench.elect("n2")
    bench.fire("n3", "election")
    bench.settle()

    beliefs = [(node, e) for node, e in bench.effects if isinstance(e, LedNow | FollowedNow)]
    assert beliefs == [
        ("n1", LedNow(1)),
        ("n1", FollowedNow("higher_term")),
        ("n2", LedNow(2)),
        ("n2", FollowedNow("higher_term")),
        ("n3", LedNow(3)),
    ]


def test_a_candidate_that_steps_down_keeps_its_timer() -> None:
    """An election is postponed only by a leader or a granted vote (Raft Figure 2, followers 2)."""
    raft, host = server(storage(1))
    host.timers["election"].fire()
    before = host.timers["election"].after_ns
    host.take()

    tell(raft, "n2", vote(9, 0, 0))

    assert raft.role == "follower"
    assert host.timers["election"].after_ns == before
    assert [e for e in host.take() if type(e).__name__ == "TimerSet"] == []


def test_a_second_leader_of_the_same_term_gets_no_help() -> None:
    """Two leaders of one term need a disk that lost synced writes. An acknowledgement would hide that."""
    raft, host = leader()

    assert effects_of(raft, host, "n2", append(1, (0, 0), commit=5)) == []
    assert (raft.role, raft.commit_index) == ("leader", 0)


def test_an_answer_beyond_the_log_commits_no_more_than_the_log_has() -> None:
    """Such a reply is for an earlier incarnation that led in this term, whose writes the disk lost."""
    raft, _ = leader()
    for follower in ("n2", "n3", "n4"):
        tell(raft, follower, AppendEntriesReply(1, True, 40, 0, 0))

    assert raft.commit_index == 1


def test_requests_that_an_earlier_leader_left_are_not_appended_again() -> None:
    """The new leader finds them in its log, and answers when they are applied."""
    bench = RaftBench(3)
    bench.elect("n1")
    bench.tell("c1", "n1", request(1))
    bench.deliver(*bench.pending(AppendEntries, target="n2"))
    bench.crash("n1")
    bench.drop()
    bench.fire("n2", "election")
    bench.deliver(*bench.pending(target="n3"))
    bench.deliver(*bench.pending(RequestVoteReply, target="n2"))
    bench.tell("c1", "n2", request(1))
    bench.settle()

    assert log_terms(bench.raft("n2")) == [1, 1, 2]
    assert [(reply.outcome, reply.term) for reply in bench.replies()] == [("ok", 2)]


def test_a_forgotten_campaign_does_not_give_two_leaders() -> None:
    """With `overlap_own_vote` a crash may forget the own vote; it was not counted yet either.

    n1 asks for votes in term 1, loses its power before its own vote is durable, restarts in term 0, and
    votes for n3 in term 1. n2's vote for the first campaign arrives later, and counts for nothing.
    """
    bench = RaftBench(3)
    bench.stall_disk("n1")
    bench.fire("n1", "election")
    bench.deliver(*bench.pending(target="n2"))
    bench.crash("n1")
    bench.restart("n1")
    assert bench.raft("n1").current_term == 0

    bench.fire("n3", "election")
    bench.deliver(*bench.pending(source="n3", target="n1"))
    bench.deliver(*bench.pending(RequestVoteReply, target="n3"))
    bench.deliver(*bench.pending(RequestVoteReply, target="n1"))

    assert bench.led() == [("n3", 1)]


def test_nobody_leads_in_a_term_that_a_crash_would_make_it_forget() -> None:
    """All others have voted, which is a majority; the own vote must be durable all the same."""
    bench = RaftBench(5)
    bench.stall_disk("n1")
    bench.fire("n1", "election")
    bench.settle()
    assert bench.led() == []

    bench.resume_disk("n1")
    bench.settle()
    assert bench.led() == [("n1", 1)]


def test_requests_for_votes_wait_for_the_log_that_they_speak_of() -> None:
    """What overlaps is the own vote only: everything saved before it is a barrier."""
    bench = RaftBench(3)
    bench.stall_disk("n1")
    bench.tell("n2", "n1", append(1, (0, 0), *storage(1).log.slice(1, 1)))
    bench.fire("n1", "election")

    assert [e for e in bench.network if e.source == "n1"] == []
    bench.resume_disk("n1")
    assert [e.message.last_log_index for e in bench.pending(source="n1", target="n3")] == [1]


@pytest.mark.parametrize("overlap", [True, False])
def test_a_slow_disk_delays_a_lone_candidate_until_its_vote_is_durable(overlap: bool) -> None:
    """One of two others votes; the own vote makes the majority, and it counts when it is written."""
    bench = RaftBench(3, overlap_own_vote=overlap)
    bench.stall_disk("n1")
    bench.fire("n1", "election")
    assert (bench.pending(target="n2") != []) == overlap
    bench.settle(among=("n1", "n2"))
    assert bench.led() == []

    bench.resume_disk("n1")
    bench.settle(among=("n1", "n2"))
    assert bench.led() == [("n1", 1)]


def test_messages_of_other_kinds_are_not_listened_to() -> None:
    """The host ignores what has no handler."""
    raft, _ = server()

    assert Sent not in raft.handlers


def run_with_rare_heartbeats(**keys: object) -> leadersim.Result:
    """Run three servers whose heartbeats are 10 s apart, with five writes a second."""
    protocol = {"name": "raft", "nodes": 3, "timeout": "30s"}
    workload = {"name": "database-primary", "rate": "5/s"}
    scenario = {"warm_up": "auto", "duration": "10s", "protocol": protocol, "workload": workload}
    return leadersim.run(scenario | keys, seed=1)


def test_a_lost_entry_does_not_wait_for_the_next_heartbeat() -> None:
    """It is sent again after 0.2 s and 0.6 s, before its client gives up after 1 s."""
    lossy = {"from": "leader", "to": "followers", "loss": "99.9%"}

    result = run_with_rare_heartbeats(faults=[{"every": "2s", "degrade": lossy, "for": "400ms"}])

    assert result.metrics["downtime"] == 0


@pytest.mark.slow
def test_a_new_leader_sends_its_first_entry_again() -> None:
    lossy = {"from": "followers", "to": "leader", "loss": "99.9%"}
    loss = {"when": {"event": "leader_elected"}, "degrade": lossy, "for": "100ms"}

    metrics = run_with_rare_heartbeats(duration="70s", faults=[{"at": "1s", "crash": "leader"}, loss]).metrics

    (change,) = metrics.facts.leader_changes
    assert 0.2 < change.failover.value - change.election.value < 0.25


def test_a_slow_network_causes_no_retransmission(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Raft, "_retransmit", lambda _: pytest.fail("an entry was sent again"))

    assert run_with_rare_heartbeats(network={"latency": "150ms"}).metrics["downtime"] == 0
