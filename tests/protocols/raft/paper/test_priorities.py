"""How priorities change the election timer."""

from typing import Any

import pytest

from protocols.api import MS
from protocols.raft.messages import RequestVoteReply
from tests.support.raft import RaftBench, append, election_due, server, tell


@pytest.mark.parametrize("priorities", ["3 2 1", "100 10 1"])
def test_a_server_of_lower_priority_waits_longer(priorities: str) -> None:
    """Each rank adds the shortest timeout, so that the preferred server comes first unless it is down."""
    bench = RaftBench(3, priorities=priorities)

    assert [bench.timers_set(node)[0] for node in bench.group.servers] == [150 * MS, 300 * MS, 450 * MS]


@pytest.mark.parametrize("switches", [{}, {"pre_vote": True}])
def test_whoever_campaigned_in_vain_waits_no_longer_than_the_preferred_ones(switches: dict[str, Any]) -> None:
    """NuRaft decay_target_priority: a timeout without a leader lowers the priority that a server waits for.

    Terms that rise meanwhile do not change that, only a leader does.
    """
    raft, host = server(priorities="1 2 2", **switches)
    assert election_due(host) == 300 * MS
    host.timers["election"].fire()
    assert election_due(host) == 150 * MS
    tell(raft, "n2", RequestVoteReply(9, False))
    assert (raft.role, election_due(host)) == ("follower", 150 * MS)
    host.timers["election"].fire()
    assert election_due(host) == 150 * MS
    tell(raft, "n2", append(11, (0, 0)))

    assert election_due(host) == 300 * MS


def test_a_server_of_priority_0_never_campaigns() -> None:
    """A server of priority 0 still votes, and counts towards the quorum."""
    bench = RaftBench(3, priorities="0 1 1")
    bench.fire("n1", "election")
    assert (bench.pending(), bench.raft("n1").role) == ([], "follower")
    bench.fire("n2", "election")
    bench.deliver(*bench.pending(target="n1"))
    bench.deliver(*bench.pending(RequestVoteReply))

    assert bench.led() == [("n2", 1)]


def test_a_server_that_cannot_campaign_forgets_a_silent_leader() -> None:
    """The server would otherwise redirect clients to that leader forever."""
    raft, host = server(priorities="0")
    tell(raft, "n2", append(1, (0, 0)))
    host.timers["election"].fire()
    assert raft.leader_id is None
    tell(raft, "n2", append(1, (0, 0)))

    assert raft.leader_id == "n2"
