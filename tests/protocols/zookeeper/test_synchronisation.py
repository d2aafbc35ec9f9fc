"""Zab's synchronisation phase: the followers take over the leader's history, and the leader is established.

Sources: Zab §IV, phase 2; LearnerHandler.syncFollower, Leader.lead, Learner.syncWithLeader.
"""

import pytest

from protocols.testing import LedNow, Saved, Sent
from protocols.zookeeper.history import CurrentEpoch, Logged, Truncated
from protocols.zookeeper.messages import (
    Ack,
    AckEpoch,
    Diff,
    FollowerInfo,
    LeaderInfo,
    NewLeader,
    OwnAck,
    Snap,
    Trunc,
    UpToDate,
    zxid_of,
)
from tests.support.zab import A1, A2, A3, B0, B1, B2, Ensemble, ScriptedServer, disk, entries, snapshot

# What the leader sends --------------------------------------------------------------------------


def history_sent_to_n3(server: ScriptedServer, last_zxid: int) -> list[object]:
    """Connect n3 to an established leader, and return what n3 gets between LEADERINFO and NEWLEADER."""
    server.tell("n3", FollowerInfo(1))
    server.take()
    server.tell("n3", AckEpoch(1, last_zxid))
    *history, last = server.sent("n3")
    assert last == NewLeader(zxid_of(server.disk.current_epoch, 0))
    return history


def snap(*zxids: int) -> Snap:
    received = snapshot(*zxids)
    return Snap(received.index, received.zxid, received.state)


@pytest.mark.parametrize(("last_zxid", "missing"), [(0, (A1, A2)), (A1, (A2,)), (A2, ())])
def test_a_follower_is_sent_a_diff_of_the_transactions_that_it_lacks(
    last_zxid: int, missing: tuple[int, ...]
) -> None:
    server = ScriptedServer(disk(A1, A2))
    server.lead("n1")

    assert history_sent_to_n3(server, last_zxid) == [Diff(entries(*missing))]


@pytest.mark.parametrize("newer", [(), (B1,)], ids=["nothing newer", "a newer epoch"])
def test_a_follower_is_told_to_truncate_transactions_that_the_leader_lacks(newer: tuple[int, ...]) -> None:
    """The leader of epoch 1 crashed before A2 had reached a quorum."""
    server = ScriptedServer(disk(A1, *newer, epoch=2))
    server.lead("n1")

    assert history_sent_to_n3(server, A2) == [Trunc(A1), Diff(entries(*newer))]


def test_a_follower_that_lacks_more_than_commit_log_transactions_is_sent_a_snapshot() -> None:
    """The snapshot holds only what is committed. The outstanding proposal follows as a DIFF."""
    server = ScriptedServer(disk(A1, A2, A3), commit_log=2)
    server.lead("n1")
    server.propose()

    assert history_sent_to_n3(server, 0) == [snap(A1, A2, A3), Diff(entries(B1))]
    server.disconnect("n3")
    assert history_sent_to_n3(server, A1) == [Diff(entries(A2, A3, B1))]


def test_a_follower_that_is_behind_the_start_of_the_leaders_log_is_sent_a_snapshot() -> None:
    server = ScriptedServer(disk(A3, after=snapshot(A1, A2)))
    server.lead("n1")

    assert history_sent_to_n3(server, A1) == [snap(A1, A2, A3), Diff(())]
    server.disconnect("n3")
    assert history_sent_to_n3(server, A2) == [Diff(entries(A3))]


def test_a_leader_saves_its_current_epoch_and_then_synchronises_the_followers_that_accepted_it() -> None:
    """n3 has connected, but has yet to accept the epoch."""
    server = ScriptedServer(disk(A1))
    server.elect("n2")
    server.tell("n1", FollowerInfo(1))
    server.tell("n3", FollowerInfo(1))
    server.take()

    server.tell("n1", AckEpoch(1, 0))

    assert server.take() == [Saved(CurrentEpoch(2)), Sent("n1", Diff(entries(A1))), Sent("n1", NewLeader(B0))]


def test_a_leader_acknowledges_its_own_new_leader_only_after_saving_the_epoch() -> None:
    """A single server has no followers whose acknowledgements would wait for that save anyway."""
    bench = Ensemble(nodes=1)

    bench.elect("n1")

    effects = [effect for _, effect in bench.effects]
    assert effects.index(Saved(CurrentEpoch(1))) < effects.index(Sent("n1", OwnAck(1, zxid_of(1, 0))))


# Establishing the leader ------------------------------------------------------------------------


def leader_awaiting_new_leader_acks() -> ScriptedServer:
    """Return the leader of five servers, which has sent A1, A2 and NEWLEADER to n1, n3 and n4."""
    server = ScriptedServer(disk(A1, A2), nodes=5)
    server.elect("n2")
    for packet in (FollowerInfo(1), AckEpoch(1, 0)):
        for node in ("n1", "n3", "n4"):
            server.tell(node, packet)
    server.take()
    return server


def test_a_leader_is_established_when_a_quorum_has_acknowledged_new_leader() -> None:
    """Only the followers that have acknowledged are told to serve clients."""
    server = leader_awaiting_new_leader_acks()

    server.tell("n1", Ack(B0), Ack(B0))
    assert server.take() == []
    assert server.peer.leading is None

    server.tell("n3", Ack(B0))
    assert server.notes("leader_known") == [("n2", 2)]
    assert server.take() == [LedNow(2), Sent("n1", UpToDate(2)), Sent("n3", UpToDate(2))]
    assert server.peer.leading is server.leader


def test_a_leader_commits_its_initial_history_before_it_serves_clients() -> None:
    """The service needs the sessions in that history, to start their timeouts."""
    server = leader_awaiting_new_leader_acks()
    server.tell("n1", Ack(B0))
    assert server.service_calls == []

    server.tell("n3", Ack(B0))

    assert server.service_calls == [("apply", A1), ("apply", A2), ("lead",)]
    assert server.notes("committed") == [(2, 2)]


def test_a_slow_follower_is_sent_up_to_date_once_when_it_acknowledges_new_leader() -> None:
    server = leader_awaiting_new_leader_acks()
    server.tell("n1", Ack(B0))
    server.tell("n3", Ack(B0))
    server.take()

    server.tell("n4", Ack(B0), Ack(B0))

    assert server.take() == [Sent("n4", UpToDate(2))]


def test_up_to_date_does_not_commit_outstanding_proposals() -> None:
    server = ScriptedServer(disk(A1))
    server.lead("n1")
    server.propose()

    server.tell("n3", FollowerInfo(1), AckEpoch(1, A1), Ack(B0))

    assert server.sent("n3")[-1] == UpToDate(index=1)


def test_a_follower_that_reconnects_is_not_up_to_date_before_it_has_been_synchronised_again() -> None:
    """The acknowledgement on its first connection still counts towards establishing the leader."""
    server = leader_awaiting_new_leader_acks()
    server.tell("n1", Ack(B0))
    server.disconnect("n1")
    server.tell("n1", FollowerInfo(2))

    server.tell("n3", Ack(B0))

    assert server.peer.leading
    assert server.sent("n1") == [LeaderInfo(2)]


def test_a_follower_that_reconnects_during_the_epoch_is_brought_up_to_date_again() -> None:
    server = ScriptedServer()
    server.lead("n1")
    server.tell("n1", Ack(server.propose()))
    server.disconnect("n1")
    server.take()

    server.tell("n1", FollowerInfo(2), AckEpoch(-1, B1), Ack(B0))

    assert server.sent("n1") == [LeaderInfo(2), Diff(()), NewLeader(B0), UpToDate(1)]


# The follower -----------------------------------------------------------------------------------


def synchronising_follower(*zxids: int) -> ScriptedServer:
    """Return a follower of n3 that has these transactions, and has accepted epoch 2."""
    server = ScriptedServer(disk(*zxids))
    server.elect("n3")
    server.tell("n3", LeaderInfo(2))
    server.take()
    return server


def test_a_follower_saves_the_history_and_then_the_epoch_before_it_acknowledges_new_leader() -> None:
    """ZOOKEEPER-3911. With the new epoch but not its history, a server could wrongly win an election."""
    server = synchronising_follower(A1)

    server.tell("n3", Diff(entries(A2)), NewLeader(B0))

    assert server.take() == [Saved(Logged(entries(A2))), Saved(CurrentEpoch(2)), Sent("n3", Ack(B0))]


def test_a_follower_truncates_its_log_on_trunc() -> None:
    server = synchronising_follower(A1, A2, A3)

    server.tell("n3", Trunc(A1))

    assert server.take() == [Saved(Truncated(from_index=2))]


def test_a_follower_replaces_its_state_on_snap() -> None:
    server = synchronising_follower(A1)

    server.tell("n3", snap(A1, A2, A3))

    assert server.take() == [Saved(snapshot(A1, A2, A3))]
    assert server.applied == [A1, A2, A3]


def test_a_follower_also_acknowledges_the_outstanding_proposals_in_its_diff() -> None:
    """The leader does not send these proposals again, and may need this follower for their quorum."""
    server = synchronising_follower()

    server.tell("n3", Diff(entries(B1, B2)), NewLeader(B0))

    assert server.sent("n3") == [Ack(B0), Ack(B2)]


def test_on_up_to_date_a_follower_applies_only_what_is_committed_and_starts_serving() -> None:
    server = synchronising_follower(A1)
    server.tell("n3", Diff(entries(A2, B1)), NewLeader(B0))
    assert server.applied == []
    assert not server.peer.serving

    server.tell("n3", UpToDate(index=2))

    assert server.applied == [A1, A2]
    assert server.notes("leader_known") == [("n3", 2)]
    assert server.peer.serving
    assert server.peer.leading is None


def test_a_follower_that_had_already_accepted_the_epoch_still_makes_it_its_current_epoch() -> None:
    server = ScriptedServer(disk(epoch=1, accepted=2))
    server.elect("n3")

    server.tell("n3", LeaderInfo(2), NewLeader(B0))

    assert server.disk.current_epoch == 2
