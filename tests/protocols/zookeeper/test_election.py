"""Fast leader election: how votes are compared, and how one server reacts to them.

Sources: FastLeaderElection.java and Vote.java. The server under test is number 2, with zxid 10 in epoch 5.
"""

from dataclasses import replace

import pytest

from protocols.api import MS
from protocols.testing import Noted, TimerSet
from protocols.zookeeper.election import FOLLOWING, LEADING, LOOKING, Vote, agrees, beats, supporters
from tests.support.zab import Looking

OWN = Vote(leader=2, zxid=10, peer_epoch=5, election_epoch=1)
BETTER = replace(OWN, leader=3)
WORSE = replace(OWN, leader=1)


def in_round(number: int, vote: Vote, state: int = LOOKING) -> Vote:
    return replace(vote, election_epoch=number, state=state)


# Comparing votes --------------------------------------------------------------------------------


@pytest.mark.parametrize(
    "better",
    [Vote(1, 9, 6, 1), Vote(1, 11, 5, 1), Vote(3, 10, 5, 1)],
    ids=["newer epoch", "newer zxid", "higher server number"],
)
def test_votes_are_ordered_by_epoch_then_zxid_then_server_number(better: Vote) -> None:
    """totalOrderPredicate, ZOOKEEPER-1419."""
    assert beats(better, OWN)
    assert not beats(OWN, better)


def test_a_vote_does_not_beat_the_same_vote_from_an_earlier_round() -> None:
    assert not beats(in_round(2, OWN), OWN)


@pytest.mark.parametrize("field", ["leader", "zxid", "peer_epoch", "election_epoch"])
def test_the_vote_of_a_looking_server_agrees_only_with_an_identical_vote(field: str) -> None:
    """Vote.equals."""
    other = replace(OWN, **{field: 9})
    following = replace(other, state=FOLLOWING)

    assert supporters([OWN, other, following, replace(OWN, state=FOLLOWING)], OWN) == 2
    assert not agrees(OWN, following)


def test_servers_that_have_a_leader_agree_if_leader_and_epoch_match() -> None:
    """ZOOKEEPER-1805: a server that joined later has another round and another zxid in its vote."""
    following = replace(OWN, state=FOLLOWING)

    assert agrees(following, Vote(2, 0, 5, 3, LEADING))
    assert not agrees(following, replace(following, peer_epoch=6))
    assert not agrees(following, replace(following, leader=3))


# Votes of LOOKING servers (lookForLeader) -------------------------------------------------------


def test_a_server_starts_an_election_by_voting_for_itself() -> None:
    assert Looking().take() == [(1, OWN), (3, OWN)]


def test_each_election_has_a_new_round_and_uses_the_current_history() -> None:
    server = Looking()
    server.take()

    server.election.start(20, 6)

    assert server.take() == [(1, Vote(2, 20, 6, 2)), (3, Vote(2, 20, 6, 2))]


def test_a_better_vote_is_adopted_and_broadcast() -> None:
    server = Looking()
    server.take()

    server.hear(3, BETTER)

    assert server.take() == [(1, BETTER), (3, BETTER)]


def test_a_vote_that_is_worse_than_the_current_proposal_is_not_adopted() -> None:
    """The vote for server 3 beats the server's vote for itself, but it has already adopted a better one."""
    server = Looking(voters=5)
    server.hear(4, replace(OWN, leader=4))
    server.take()

    server.hear(3, BETTER)

    assert server.take() == []


def test_a_vote_from_an_older_round_is_ignored() -> None:
    server = Looking()
    server.election.start(10, 5)
    server.take()

    server.hear(3, BETTER)

    assert server.take() == []
    assert 3 not in server.election.received


@pytest.mark.parametrize(("heard", "proposed"), [(WORSE, OWN), (BETTER, BETTER)], ids=["worse", "better"])
def test_a_newer_round_is_entered_with_the_better_of_the_new_vote_and_the_own_vote(
    heard: Vote, proposed: Vote
) -> None:
    """The vote for server 4 is the best of all, but it belongs to the old round and is forgotten."""
    server = Looking(voters=5)
    server.hear(4, replace(OWN, leader=4))
    server.take()

    server.hear(1, in_round(7, heard))

    assert server.take() == [(peer, in_round(7, proposed)) for peer in (1, 3, 4, 5)]
    assert server.election.received == {1: in_round(7, heard), 2: in_round(7, proposed)}


@pytest.mark.parametrize(("voters", "quorum"), [(2, 2), (3, 2), (4, 3), (5, 3)])
def test_a_candidate_needs_the_votes_of_a_majority(voters: int, quorum: int) -> None:
    server = Looking(voters)

    for voter in (1, 3)[: quorum - 1]:
        assert server.timer("finalize") is None
        server.hear(voter, OWN)

    assert server.timer("finalize") is not None


def test_with_a_quorum_a_server_waits_finalize_wait_for_a_better_vote() -> None:
    server = Looking()

    server.hear(1, OWN)
    assert server.elected == []
    assert server.timer("finalize") == 200 * MS
    assert server.timer("notification") is None

    server.fire("finalize")
    assert server.elected == [OWN]
    assert not server.election.looking


@pytest.mark.parametrize("vote", [BETTER, WORSE, in_round(2, BETTER)], ids=["equal", "worse", "newer round"])
def test_a_vote_that_is_no_better_only_restarts_finalize_wait(vote: Vote) -> None:
    server = Looking()
    server.hear(3, BETTER)
    server.host.take()

    server.hear(1, vote)

    assert server.host.take() == [TimerSet("finalize", 200 * MS)]


def test_a_better_vote_during_finalize_wait_reopens_the_election() -> None:
    """ZOOKEEPER-3109. Server 1 then changes its vote, which completes a quorum for the better candidate."""
    server = Looking(voters=5)
    server.hear(1, OWN)
    server.hear(4, OWN)

    server.hear(3, BETTER)
    assert server.timer("finalize") is None
    assert server.timer("notification") is not None

    server.hear(1, BETTER)
    server.fire("finalize")
    assert server.elected == [BETTER]


def test_a_server_reports_its_votes_until_it_votes_for_another_server() -> None:
    server = Looking(voters=5)

    server.hear(1, OWN)
    server.hear(4, WORSE)
    server.hear(3, BETTER)

    notes = [effect for effect in server.host.take() if isinstance(effect, Noted)]
    assert notes == [Noted("votes_counted", (votes, 5)) for votes in (1, 2, 2, 0)]


# Joining an established leader (checkLeader) ----------------------------------------------------

ROUNDS = pytest.mark.parametrize("number", [1, 2, 3], ids=["older round", "same round", "newer round"])


def looking_in_round_2(voters: int = 3) -> Looking:
    server = Looking(voters)
    server.election.start(10, 5)
    return server


@ROUNDS
def test_a_server_joins_a_leader_that_a_quorum_follows_without_waiting(number: int) -> None:
    """The server joins even though its own vote is better, and takes over the leader's round."""
    server = looking_in_round_2()

    server.hear(3, in_round(number, WORSE, FOLLOWING))
    server.hear(1, in_round(number, WORSE, LEADING))

    assert server.elected == [in_round(number, WORSE, LEADING)]
    assert server.election.round == number
    assert server.timer("notification") is None
    assert server.timer("finalize") is None
    assert server.host.take()[-1] == Noted("votes_counted", (0, 3))


@ROUNDS
def test_a_server_does_not_join_a_leader_without_a_quorum(number: int) -> None:
    server = looking_in_round_2()

    server.hear(3, in_round(number, BETTER, LEADING))

    assert server.elected == []


@pytest.mark.parametrize("state", [None, LOOKING, FOLLOWING], ids=["silent", "looking", "following"])
def test_a_server_does_not_join_a_leader_that_does_not_report_leading(state: int | None) -> None:
    """ZOOKEEPER-975: the followers may not have noticed yet that their leader has crashed or stepped down."""
    server = Looking(voters=5)
    if state is not None:
        server.hear(1, replace(WORSE, state=state))

    for follower in (3, 4, 5):
        server.hear(follower, replace(WORSE, state=FOLLOWING))

    assert server.elected == []


def test_a_server_leads_at_once_if_a_follower_from_its_round_completes_a_quorum() -> None:
    """Server 3 already follows this server, whose own vote completes the quorum."""
    server = Looking()
    server.hear(1, WORSE)
    server.hear(3, replace(OWN, state=FOLLOWING))

    assert server.elected == [replace(OWN, state=FOLLOWING)]
    assert server.timer("finalize") is None


@pytest.mark.parametrize("number", [1, 3], ids=["older round", "newer round"])
def test_a_server_does_not_lead_because_others_follow_it_from_another_round(number: int) -> None:
    """ZOOKEEPER-1514."""
    server = looking_in_round_2()

    for follower in (1, 3):
        server.hear(follower, in_round(number, OWN, FOLLOWING))

    assert server.elected == []


def test_joining_a_leader_cancels_finalize_wait() -> None:
    """Otherwise the election would end a second time, with another result."""
    server = Looking()
    server.hear(1, OWN)

    server.hear(1, in_round(3, BETTER, FOLLOWING))
    server.hear(3, in_round(3, BETTER, LEADING))

    assert len(server.elected) == 1
    assert server.timer("finalize") is None


@pytest.mark.parametrize("number", [1, 2], ids=["older round", "same round"])
def test_a_new_election_forgets_what_servers_reported_in_the_last_one(number: int) -> None:
    """Server 3 reported LEADING before this election began, and may have crashed since."""
    server = Looking()
    server.hear(3, replace(BETTER, state=LEADING))
    server.election.start(10, 5)

    server.hear(1, in_round(number, BETTER, FOLLOWING))

    assert server.elected == []


# Resending the vote (notTimeout) ----------------------------------------------------------------


def test_the_vote_is_resent_with_exponential_backoff_up_to_a_minute() -> None:
    """Without the upper bound, elections took too long to recover (ZOOKEEPER-3756)."""
    server = Looking()
    server.take()

    for wait_ms in (200, 400, 800, 1600, 3200, 6400, 12_800, 25_600, 51_200, 60_000, 60_000):
        assert server.timer("notification") == wait_ms * MS
        server.fire("notification")
        assert server.take() == [(1, OWN), (3, OWN)]


def test_the_backoff_is_reset_by_a_new_election_but_not_by_a_vote() -> None:
    server = Looking()
    server.fire("notification")

    server.hear(1, WORSE)
    assert server.timer("notification") == 400 * MS

    server.election.start(10, 5)
    assert server.timer("notification") == 200 * MS


@pytest.mark.parametrize("state", [LOOKING, LEADING], ids=["looking", "leading"])
def test_a_new_vote_postpones_the_resend(state: int) -> None:
    server = Looking()
    server.host.take()

    server.hear(1, replace(WORSE, state=state))

    assert TimerSet("notification", 200 * MS) in server.host.take()


def test_a_repeated_vote_does_not_postpone_the_resend() -> None:
    """Otherwise a server with a fast clock would keep the others from resending a lost vote."""
    server = Looking()
    server.hear(1, WORSE)
    server.host.take()

    server.hear(1, WORSE)

    assert server.host.take() == []
