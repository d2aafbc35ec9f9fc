"""Zab's broadcast phase: an established leader proposes transactions, and commits them in order.

Sources: Zab §IV, phase 3; Leader.propose, Leader.tryToCommit, Leader.processSync, Follower.processPacket.
"""

import pytest

from protocols.api import Entry, Request
from protocols.testing import Saved, Sent
from protocols.zookeeper.history import Logged
from protocols.zookeeper.messages import Ack, AckEpoch, Commit, FollowerInfo, Forward, OwnAck, Proposal, Txn
from tests.support.zab import (
    A1,
    B0,
    B1,
    B2,
    OPERATION,
    Ensemble,
    RecordingService,
    ScriptedServer,
    disk,
    entries,
    entry,
)

SYNC = Forward(session=7, xid=1, operation=("sync",))

# The leader -------------------------------------------------------------------------------------


def test_a_leader_sends_a_proposal_to_its_followers_without_waiting_for_its_own_disk() -> None:
    server = ScriptedServer()
    server.lead("n1", "n3")

    server.leader.propose(7, 3, OPERATION)
    server.settle()

    proposed = Entry(2, Txn(B1, session=7, xid=3, operation=OPERATION))
    assert server.take() == [
        Sent("n1", Proposal(proposed)),
        Sent("n3", Proposal(proposed)),
        Saved(Logged((proposed,))),
    ]


def test_zxids_count_from_one_in_each_epoch() -> None:
    server = ScriptedServer(disk(A1))
    server.lead("n1")

    assert [server.propose(), server.propose()] == [2 * 2**32 + 1, 2 * 2**32 + 2]


def test_a_follower_receives_proposals_as_soon_as_it_has_been_sent_the_history() -> None:
    """An earlier proposal would overtake the history. Waiting for the follower's ACK would leave a gap."""
    server = ScriptedServer()
    server.lead("n1")
    server.tell("n3", FollowerInfo(1))
    server.take()

    server.propose()
    assert server.sent("n3") == []

    server.tell("n3", AckEpoch(1, 0))
    server.propose()
    assert server.sent("n3")[-1] == Proposal(entry(B2))


@pytest.mark.parametrize(("nodes", "followers"), [(3, ["n1"]), (4, ["n1", "n3"]), (5, ["n1", "n3"])])
def test_a_transaction_is_committed_when_a_quorum_has_logged_it(nodes: int, followers: list[str]) -> None:
    server = ScriptedServer(nodes=nodes)
    server.lead(*followers)
    server.propose()
    server.take()

    for node in followers:
        assert server.applied == []
        server.tell(node, Ack(B1), Ack(B1))  # a repeated ACK neither counts nor commits again

    assert server.applied == [B1]
    assert server.notes("committed") == [(1, 2)]
    assert server.take() == [Sent(node, Commit(B1)) for node in followers]


def test_a_leader_commits_only_as_far_as_a_quorum_has_acknowledged() -> None:
    server = ScriptedServer()
    server.lead("n1")
    server.propose()
    server.propose()
    server.take()

    server.tell("n1", Ack(B1))

    assert server.applied == [B1]
    assert server.take() == [Sent("n1", Commit(B1))]


def test_a_leader_counts_itself_only_once_the_transaction_is_on_its_disk() -> None:
    bench = Ensemble()
    bench.elect("n1", "n2")
    bench.stall_disk("n2")

    bench.tell("client", "n2", Request("client", 1, 1, ("put", "x", 1)))
    bench.settle()
    assert bench.server("n1").log.last_index == 1
    assert bench.server("n2").history.committed == 0

    bench.resume_disk("n2")
    assert bench.server("n2").history.committed == 1


def test_an_older_ack_does_not_take_back_a_newer_one() -> None:
    """A follower that reconnects acknowledges NEWLEADER again, whose zxid is the lowest of the epoch."""
    server = ScriptedServer(nodes=5)
    server.lead("n1", "n3")
    server.propose()

    server.tell("n1", Ack(B1), Ack(B0))
    server.tell("n3", Ack(B1))

    assert server.applied == [B1]


def test_a_disk_write_that_finishes_after_the_leader_stepped_down_is_ignored() -> None:
    server = ScriptedServer()
    server.lead("n1")
    server.peer.look("the test says so")
    on_own_ack = server.peer.handlers[OwnAck]

    on_own_ack("n2", OwnAck(2, B1))
    server.elect("n3")
    on_own_ack("n2", OwnAck(2, B1))

    assert server.applied == []


def test_the_reply_to_a_sync_follows_the_commit_that_it_waited_for() -> None:
    """Otherwise the follower would answer the next read from a state that lacks the transaction."""
    server = ScriptedServer()
    server.lead("n1")
    server.propose()
    server.leader.after_commit(lambda: server.leader.learners[0].connection.send(RecordingService.ANSWER))
    server.take()

    server.tell("n1", Ack(B1))

    assert server.sent("n1") == [Commit(B1), RecordingService.ANSWER]


def test_a_sync_completes_at_once_if_no_proposal_is_outstanding() -> None:
    server = ScriptedServer(disk(A1))
    server.lead("n1")
    applied_at_sync = []

    server.leader.after_commit(lambda: applied_at_sync.append(server.applied))

    assert applied_at_sync == [[A1]]


def test_a_sync_waits_for_all_earlier_proposals_and_for_no_later_ones() -> None:
    server = ScriptedServer()
    server.lead("n1")
    completed = []
    server.propose()
    server.leader.after_commit(lambda: completed.append(("first", server.applied)))
    server.leader.after_commit(lambda: completed.append(("second", server.applied)))
    server.propose()
    server.leader.after_commit(lambda: completed.append(("third", server.applied)))

    server.tell("n1", Ack(B1), Ack(B2))

    assert completed == [("first", [B1]), ("second", [B1]), ("third", [B1, B2])]


def test_a_leader_passes_a_followers_request_to_the_service_and_returns_the_answer() -> None:
    server = ScriptedServer()
    server.lead("n1", "n3")

    server.tell("n3", SYNC)

    assert server.service_calls[-1] == ("request", 3, SYNC)
    assert server.take() == [Sent("n3", RecordingService.ANSWER)]


def test_a_leader_handles_a_request_of_its_own_client_locally() -> None:
    server = ScriptedServer()
    server.lead("n1")

    server.leader.send(SYNC)

    assert server.service_calls[-2:] == [("request", 2, SYNC), ("answer", RecordingService.ANSWER)]


# The follower -----------------------------------------------------------------------------------


def test_a_follower_logs_a_proposal_before_it_acknowledges_it() -> None:
    server = ScriptedServer()
    server.follow()

    server.tell("n3", Proposal(entry(B1)))

    assert server.take() == [Saved(Logged(entries(B1))), Sent("n3", Ack(B1))]
    assert server.applied == []


def test_a_follower_applies_transactions_once_and_only_up_to_the_committed_zxid() -> None:
    server = ScriptedServer()
    server.follow()
    server.tell("n3", Proposal(entry(B1)), Proposal(entry(B2)))

    server.tell("n3", Commit(B1), Commit(B1))

    assert server.service_calls == [("apply", B1)]
    assert server.notes("committed") == [(1, 2)]


def test_a_follower_hands_the_reply_to_a_forwarded_request_to_its_client_service() -> None:
    server = ScriptedServer()
    server.follow()

    server.tell("n3", RecordingService.ANSWER)

    assert server.service_calls == [("answer", RecordingService.ANSWER)]
