"""Zab's discovery phase: a new leader and a quorum of followers agree on a new epoch.

Sources: Zab §IV, phase 1; Leader.getEpochToPropose, Leader.waitForEpochAck, Learner.registerWithLeader.
"""

import pytest

from protocols.api import MS
from protocols.testing import Saved, Sent
from protocols.zookeeper.history import AcceptedEpoch
from protocols.zookeeper.messages import (
    Ack,
    AckEpoch,
    Diff,
    FollowerInfo,
    LeaderInfo,
    NewLeader,
    UpToDate,
    zxid_of,
)
from tests.support.zab import A1, A2, B0, B1, ScriptedServer, disk

# The leader proposes an epoch -------------------------------------------------------------------


@pytest.mark.parametrize("accepted", [(7, 2, 3), (2, 7, 3), (2, 3, 7)], ids=["leader", "first", "last"])
def test_the_new_epoch_exceeds_every_epoch_that_the_quorum_has_accepted(accepted: tuple[int, ...]) -> None:
    """The leader saves the epoch before it proposes it, so that it cannot reuse the epoch after a crash."""
    own, first, last = accepted
    server = ScriptedServer(disk(accepted=own), nodes=5)
    server.elect("n2")

    server.tell("n1", FollowerInfo(first))
    server.tell("n3", FollowerInfo(last))

    assert server.take() == [Saved(AcceptedEpoch(8)), Sent("n1", LeaderInfo(8)), Sent("n3", LeaderInfo(8))]


def test_no_epoch_is_proposed_until_a_quorum_of_different_servers_has_connected() -> None:
    server = ScriptedServer(nodes=5)
    server.elect("n2")

    for _ in range(2):
        server.connect("n1")
        server.tell("n1", FollowerInfo(1))

    assert server.take() == []


def test_a_late_follower_is_told_the_epoch_that_was_already_proposed() -> None:
    server = ScriptedServer()
    server.elect("n2")
    server.tell("n1", FollowerInfo(1))
    server.take()

    server.tell("n3", FollowerInfo(7))

    assert server.take() == [Sent("n3", LeaderInfo(2))]


# The leader counts the promises -----------------------------------------------------------------


def leader_awaiting_epoch_acks(nodes: int = 3) -> ScriptedServer:
    """Return a leader that has the transaction A1, and has proposed epoch 3 to n1 and n3."""
    server = ScriptedServer(disk(A1, epoch=1, accepted=2), nodes)
    server.elect("n2")
    server.tell("n1", FollowerInfo(2))
    server.tell("n3", FollowerInfo(2))
    server.take()
    return server


def test_the_epoch_begins_when_a_quorum_of_different_servers_has_accepted_it() -> None:
    server = leader_awaiting_epoch_acks(nodes=5)

    server.tell("n1", AckEpoch(1, A1))
    server.connect("n1")
    server.tell("n1", FollowerInfo(2), AckEpoch(1, A1))
    assert server.disk.current_epoch == 1

    server.tell("n3", AckEpoch(1, A1))
    assert server.disk.current_epoch == 3


def test_a_follower_that_had_already_accepted_the_epoch_does_not_count_but_is_synchronised() -> None:
    """The follower may have made its promise to another leader that proposed the same epoch."""
    server = leader_awaiting_epoch_acks()

    server.tell("n1", AckEpoch(-1, A1))
    assert server.take() == []

    server.tell("n3", AckEpoch(1, A1))
    assert server.sent("n1") == server.sent("n3") != []


@pytest.mark.parametrize(
    ("ack", "is_ahead"),
    [
        pytest.param(AckEpoch(1, A2), True, id="newer zxid"),
        pytest.param(AckEpoch(2, 0), True, id="newer epoch with an older zxid"),
        pytest.param(AckEpoch(1, A1), False, id="same history"),
        pytest.param(AckEpoch(0, A2), False, id="older epoch with a newer zxid"),
    ],
)
def test_a_leader_rejects_a_follower_whose_history_is_newer(ack: AckEpoch, is_ahead: bool) -> None:
    """Synchronising such a follower could remove a committed transaction."""
    server = leader_awaiting_epoch_acks()

    server.tell("n1", ack)

    assert server.is_connected("n1") != is_ahead
    assert server.disk.current_epoch == (1 if is_ahead else 3)


def test_a_rejected_follower_does_not_count_towards_the_quorum_of_the_established_leader() -> None:
    server = leader_awaiting_epoch_acks()
    server.tell("n1", AckEpoch(2, B1))
    server.tell("n3", AckEpoch(1, A1), Ack(zxid_of(3, 0)))

    server.disconnect("n3")
    server.fire("beat")
    server.fire("beat")

    assert server.is_looking


def test_an_epoch_ack_does_not_begin_an_epoch_that_is_yet_to_be_proposed() -> None:
    """A network that duplicates packets can replay a connection to an earlier leadership."""
    server = ScriptedServer(cold_step=(MS, MS))
    server.elect("n2")
    server.fire("step")

    server.tell("n1", FollowerInfo(1), AckEpoch(1, 0))
    server.fire("step")

    assert server.take() == [Saved(AcceptedEpoch(2)), Sent("n1", LeaderInfo(2))]


def test_followers_that_answer_while_the_leader_is_busy_are_handled_once_with_the_others() -> None:
    """In each stage, n1 completes the quorum, and n3 answers during the leader's processing time."""
    server = ScriptedServer(cold_step=(MS, MS))
    server.elect("n2")
    server.fire("step")

    for packet in (FollowerInfo(1), AckEpoch(1, 0), Ack(B0)):
        server.tell("n1", packet)
        server.run_down("step")
        sent_before = server.sent("n3")
        server.tell("n3", packet)
        assert server.sent("n3") == sent_before
        assert server.timer("step") == 1
        server.fire("step")

    assert server.sent("n3") == [LeaderInfo(2), Diff(()), NewLeader(B0), UpToDate(0)]


# The follower -----------------------------------------------------------------------------------


def test_a_follower_first_tells_its_leader_the_highest_epoch_that_it_has_accepted() -> None:
    server = ScriptedServer(disk(epoch=1, accepted=4))

    server.elect("n3")

    assert server.take() == [Sent("n3", FollowerInfo(4))]


def follower_that_accepted_epoch_4() -> ScriptedServer:
    """Return a follower of n3 that has two transactions, and last synchronised in epoch 1."""
    server = ScriptedServer(disk(A1, A2, epoch=1, accepted=4))
    server.elect("n3")
    server.take()
    return server


def test_a_follower_saves_a_newer_epoch_before_it_acknowledges_the_epoch() -> None:
    server = follower_that_accepted_epoch_4()

    server.tell("n3", LeaderInfo(5))

    assert server.take() == [Saved(AcceptedEpoch(5)), Sent("n3", AckEpoch(current_epoch=1, last_zxid=A2))]


def test_a_follower_does_not_promise_the_same_epoch_twice() -> None:
    server = follower_that_accepted_epoch_4()

    server.tell("n3", LeaderInfo(4))

    assert server.take() == [Sent("n3", AckEpoch(current_epoch=-1, last_zxid=A2))]


def test_a_follower_rejects_an_older_epoch_and_starts_a_new_election() -> None:
    """Epoch 3 is newer than the follower's current epoch, but the follower has promised epoch 4."""
    server = follower_that_accepted_epoch_4()

    server.tell("n3", LeaderInfo(3))

    assert server.is_looking
    assert not server.is_connected("n3")
    assert not any(isinstance(message, AckEpoch) for message in server.sent("n3"))
    assert server.disk.accepted_epoch == 4
