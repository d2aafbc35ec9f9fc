"""Fast leader election: the order of votes, and one server at a time (FastLeaderElection.java, Vote.java)."""

from __future__ import annotations

from itertools import product

import pytest

from protocols.api import MS
from protocols.testing import TimerSet
from protocols.zookeeper.election import FOLLOWING, LEADING, LOOKING, Vote, agrees, beats, supporters
from protocols.zookeeper.parameters import ZabParameters, check_ensemble
from tests.support.zookeeper import Looking


def test_the_order_is_epoch_then_zxid_then_server() -> None:
    """totalOrderPredicate: each part decides only between equals in those before it."""
    old = Vote(leader=2, zxid=10, peer_epoch=5, election_epoch=1)

    assert beats(Vote(1, 0, 6, 1), old)
    assert beats(Vote(1, 11, 5, 1), old)
    assert beats(Vote(3, 10, 5, 1), old)
    assert not beats(Vote(9, 99, 4, 1), old)
    assert not beats(old, old)


def test_the_order_is_total() -> None:
    """Of two candidates exactly one is better, and better than better is better (ZOOKEEPER-1419)."""
    votes = [Vote(leader, zxid, epoch, 1) for leader, zxid, epoch in product((1, 2, 3), (0, 7), (1, 2))]
    for one, other in product(votes, votes):
        assert beats(one, other) + beats(other, one) == (one != other)
    for one, two, three in product(votes, votes, votes):
        assert beats(one, three) or not (beats(one, two) and beats(two, three))


def test_votes_of_looking_servers_agree_only_within_a_round() -> None:
    """Vote.equals: leader, zxid, round and epoch."""
    vote = Vote(2, 10, 5, 1)

    assert agrees(Vote(2, 10, 5, 1), vote)
    assert not agrees(Vote(2, 10, 5, 2), vote)
    assert not agrees(Vote(2, 9, 5, 1), vote)
    assert not agrees(Vote(1, 10, 5, 1), vote)


def test_votes_of_those_who_have_a_leader_agree_across_rounds() -> None:
    """A server that joined later has another round and an older zxid in its vote (ZOOKEEPER-1805)."""
    assert agrees(Vote(2, 10, 5, 1, FOLLOWING), Vote(2, 0, 5, 3, LEADING))
    assert not agrees(Vote(2, 10, 5, 1, FOLLOWING), Vote(2, 10, 6, 1, LEADING))
    assert not agrees(Vote(2, 10, 5, 1, FOLLOWING), Vote(2, 0, 5, 1, LOOKING))


def test_supporters_are_counted() -> None:
    vote = Vote(2, 10, 5, 1)

    assert supporters([vote, Vote(2, 10, 5, 1), Vote(3, 10, 5, 1)], vote) == 2


def own(number: int = 1) -> Vote:
    return Vote(2, 10, 5, number)


def test_a_server_begins_with_its_own_vote_in_a_new_round() -> None:
    """lookForLeader: logicalclock is incremented, the proposal is the own id, zxid and epoch."""
    server = Looking()

    assert server.take() == [(1, own()), (3, own())]
    assert server.election.round == 1


def test_a_better_vote_is_adopted_and_told() -> None:
    """Equal rounds, totalOrderPredicate true: updateProposal and sendNotifications."""
    server = Looking()
    server.take()
    server.hear(3, Vote(3, 10, 5, 1))

    assert server.take() == [(1, Vote(3, 10, 5, 1)), (3, Vote(3, 10, 5, 1))]


def test_a_worse_vote_is_counted_and_not_answered() -> None:
    """A worse vote is still put into recvset."""
    server = Looking()
    server.take()
    server.hear(1, Vote(1, 10, 5, 1))

    assert server.take() == []
    assert server.election.received[1] == Vote(1, 10, 5, 1)


def test_with_a_quorum_the_server_waits_for_a_better_vote() -> None:
    """finalizeWait: 200 ms; what is not better only makes it wait again."""
    server = Looking()
    server.hear(1, own())
    assert server.elected == []
    assert server.host.timers["finalize"].after_ns == 200 * MS
    server.host.take()
    server.hear(3, Vote(1, 10, 5, 1))
    assert server.host.take() == [TimerSet("finalize", 200 * MS)]
    server.fire("finalize")

    assert server.elected == [own()]


def test_a_better_vote_opens_the_election_again() -> None:
    """The better vote removes the quorum, so the election has no result yet (ZOOKEEPER-3109)."""
    server = Looking(voters=5)
    server.hear(1, own())
    server.hear(4, own())
    assert server.host.timers["finalize"].after_ns == 200 * MS
    server.hear(3, Vote(3, 11, 5, 1))

    assert server.host.timers["finalize"].after_ns is None
    assert server.election.proposal == Vote(3, 11, 5, 1)
    server.hear(1, Vote(3, 11, 5, 1))
    server.fire("finalize")
    assert server.elected == [Vote(3, 11, 5, 1)]


def test_an_older_round_is_ignored() -> None:
    """n.electionEpoch < logicalclock: break."""
    server = Looking()
    server.election.round = 4
    server.take()
    server.hear(3, Vote(3, 99, 9, 3), 3)

    assert server.take() == []
    assert 3 not in server.election.received


def test_a_newer_round_is_entered_with_the_better_of_both_votes() -> None:
    """logicalclock is set, recvset cleared; the vote is compared with the initial one, not the proposal."""
    server = Looking(voters=5)
    server.hear(1, own())
    server.hear(3, Vote(3, 9, 5, 7), 7)

    assert server.election.round == 7
    assert server.election.proposal == own(7)
    assert 1 not in server.election.received


def test_a_quorum_alone_is_not_an_ensemble_to_join() -> None:
    """checkLeader: the leader itself must say that it leads (and ZOOKEEPER-1514: in its own round)."""
    server = Looking(voters=5)
    server.hear(1, Vote(5, 10, 6, 3, FOLLOWING), 3)
    server.hear(3, Vote(5, 10, 6, 3, FOLLOWING), 3)
    server.hear(4, Vote(5, 10, 6, 3, FOLLOWING), 3)
    assert server.elected == []
    server.hear(5, Vote(5, 10, 6, 3, LEADING), 3)

    assert server.elected == [Vote(5, 10, 6, 3, LEADING)]
    assert server.election.round == 3


def test_an_ensemble_takes_me_for_its_leader_only_in_my_round() -> None:
    """checkLeader: leader == self and logicalclock == electionEpoch."""
    server = Looking()
    server.hear(1, Vote(2, 10, 5, 9, FOLLOWING), 9)
    server.hear(3, Vote(2, 10, 5, 9, FOLLOWING), 9)

    assert server.elected == []


def test_silence_is_answered_by_repetition_with_growing_pauses() -> None:
    """notTimeout doubles from 200 ms to 60 s (ZOOKEEPER-3756: without end it never settled)."""
    server = Looking()
    waits = []
    for _ in range(12):
        server.take()
        waits.append(server.host.timers["notification"].after_ns)
        server.fire("notification")
        assert len(server.take()) == 2

    assert waits[:4] == [200 * MS, 400 * MS, 800 * MS, 1600 * MS]
    assert waits[-1] == 60_000 * MS


def test_a_vote_that_is_sent_again_does_not_put_off_the_own_one() -> None:
    """A server with a fast clock would otherwise keep the others from resending a lost, better vote."""
    server, worse = Looking(voters=5), Vote(1, 10, 5, 1)
    server.hear(1, worse)
    waiting = server.host.timers["notification"]
    waiting.cancel()
    server.hear(1, worse)
    assert waiting.after_ns is None

    server.hear(3, Vote(1, 9, 5, 1))
    assert waiting.after_ns is not None


def test_a_server_alone_elects_itself() -> None:
    server = Looking(voters=1)
    server.fire("finalize")
    # Its number is 2 here, which is all the same to it.
    assert server.elected == [own()]


def test_votes_sent_again_must_leave_time_to_finish() -> None:
    """Each one begins the wait for a better vote anew, so that servers could wait for ever."""
    (sentence,) = check_ensemble(ZabParameters(notification_max=200 * MS))

    assert "must be longer than finalize_wait" in sentence
    assert list(check_ensemble(ZabParameters(notification_max=201 * MS))) == []


def test_followers_must_wait_for_a_leader_that_is_not_ready() -> None:
    """Followers may finish the election before the leader, and would otherwise keep restarting it."""
    (sentence,) = check_ensemble(ZabParameters(connect_tries=2))

    assert "followers give up" in sentence
    assert list(check_ensemble(ZabParameters(connect_tries=3))) == []


@pytest.mark.parametrize("number", [1, 3], ids=["same round", "later round"])
def test_a_server_that_has_joined_a_leader_does_not_finish_its_election_again(number: int) -> None:
    server = Looking()
    server.hear(1, Vote(3, 10, 6, number, FOLLOWING), number)
    server.hear(3, Vote(3, 10, 6, number, LEADING), number)

    assert len(server.elected) == 1
    assert [timer.after_ns for timer in server.host.timers.values()] == [None, None]
