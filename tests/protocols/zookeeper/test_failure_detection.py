"""How a leader notices that it has lost its quorum, and a follower that it has lost its leader.

Sources: Leader.lead, LearnerHandler.run, LearnerHandler.synced, Learner.connectToLeader. A *beat* is half a
tick. The clock stands still unless a test moves it, which keeps the socket timeouts out of the other tests.
"""

import pytest

from leadersim import Result, run
from protocols.api import MS, SECOND
from protocols.testing import Sent
from protocols.zookeeper.messages import (
    Ack,
    AckEpoch,
    FollowerInfo,
    LeaderInfo,
    NewLeader,
    QuorumPing,
    UpToDate,
)
from tests.support.zab import B0, RecordingService, ScriptedServer

TICK = 2 * SECOND
INIT_LIMIT = 10 * TICK
SYNC_LIMIT = 5 * TICK

# A leader that is not yet established -----------------------------------------------------------


def test_a_leader_has_init_limit_for_each_stage_and_no_limit_once_it_is_established() -> None:
    server = ScriptedServer()
    server.elect("n2")

    for packet in (FollowerInfo(1), AckEpoch(1, 0)):
        assert server.timer("limit") == INIT_LIMIT
        server.run_down("limit")
        server.tell("n1", packet)
    assert server.timer("limit") == INIT_LIMIT

    server.tell("n1", Ack(B0))
    assert server.timer("limit") is None


def test_a_leader_without_a_quorum_after_init_limit_starts_a_new_election() -> None:
    server = ScriptedServer()
    server.elect("n2")

    server.fire("limit")

    assert server.is_looking


# An established leader --------------------------------------------------------------------------


def count_beats_until_step_down(server: ScriptedServer) -> int:
    for beats in range(1, 100):
        server.fire("beat")
        if server.is_looking:
            return beats
    raise AssertionError("the leader did not step down")


def test_a_leader_pings_its_followers_twice_per_tick() -> None:
    """Half a tick is rounded down."""
    server = ScriptedServer(tick_time=TICK + 1)
    server.lead("n1", "n3")

    for _ in range(2):
        assert server.timer("beat") == TICK // 2
        server.fire("beat")
        assert server.take() == [Sent("n1", QuorumPing()), Sent("n3", QuorumPing())]


@pytest.mark.parametrize(("nodes", "followers"), [(3, ["n1"]), (4, ["n1", "n3"]), (5, ["n1", "n3"])])
def test_a_leader_keeps_leading_with_a_bare_quorum_and_steps_down_without_it(
    nodes: int, followers: list[str]
) -> None:
    """The leader checks its quorum only at the end of a tick, which is every second beat."""
    server = ScriptedServer(nodes=nodes, sync_limit=1)
    server.lead(*followers)
    for _ in range(30):
        server.host.now_ns += TICK // 2
        server.fire("beat")
        for node in followers:
            server.tell(node, QuorumPing())
    assert server.peer.leading

    server.disconnect("n1")

    assert count_beats_until_step_down(server) == 2
    assert server.timer("beat") is None


@pytest.mark.parametrize("packet", [QuorumPing(), Ack(B0)], ids=["ping", "ack"])
def test_a_silent_follower_counts_for_sync_limit_ticks_after_its_last_packet(packet: object) -> None:
    server = ScriptedServer(sync_limit=3)
    server.lead("n1")
    server.fire("beat")
    server.fire("beat")

    server.tell("n1", packet)

    # The follower was heard in tick 1 and counts up to tick 4, so the leader steps down four ticks from now.
    assert count_beats_until_step_down(server) == 2 * 4


def test_a_synchronising_follower_counts_for_init_limit_plus_sync_limit_ticks() -> None:
    """Leader.getTickOfInitialAckDeadline."""
    server = ScriptedServer(init_limit=4, sync_limit=2)
    server.lead("n1")
    server.fire("beat")
    server.fire("beat")

    server.tell("n3", FollowerInfo(1), AckEpoch(1, 0))
    server.disconnect("n1")

    # n3 connected in tick 1 and counts up to tick 7, so the leader steps down seven ticks from now.
    assert count_beats_until_step_down(server) == 2 * 7


def pass_beats(server: ScriptedServer, count: int) -> None:
    """Let time pass, in which the followers n1 and n3 answer pings for as long as they are connected."""
    for _ in range(count):
        server.host.now_ns += TICK // 2
        server.fire("beat")
        for node in filter(server.is_connected, ("n1", "n3")):
            server.tell(node, QuorumPing())


def test_a_leader_drops_a_follower_that_leaves_a_proposal_unacknowledged_for_sync_limit_ticks() -> None:
    server = ScriptedServer(sync_limit=2)
    server.lead("n1", "n3")
    server.tell("n3", Ack(server.propose()))

    pass_beats(server, 3)
    assert server.is_connected("n1")
    pass_beats(server, 1)

    assert not server.is_connected("n1")
    assert server.is_connected("n3")


def test_after_an_acknowledgement_a_leader_times_only_its_newest_proposal() -> None:
    """The proposals are sent after 0, 1 and 2 beats. The second is overdue after 5, and the third after 6."""
    server = ScriptedServer(sync_limit=2)
    server.lead("n1", "n3")
    zxids = []
    for _ in range(3):
        zxids.append(server.propose())
        pass_beats(server, 1)
    server.tell("n1", Ack(zxids[0]))

    pass_beats(server, 2)
    assert server.is_connected("n1")
    pass_beats(server, 1)

    assert not server.is_connected("n1")


def run_with_disk_fault(disk: dict[str, object], sync_limit: int) -> Result:
    protocol = {"name": "zookeeper-ensemble", "tick_time": "500ms", "sync_limit": sync_limit}
    workload = {"name": "database-primary", "rate": "3/s"}
    fault = {"at": "1s", "disk": disk, "for": "7s"}
    return run({"duration": "10s", "protocol": protocol, "workload": workload, "faults": [fault]})


@pytest.mark.parametrize(("sync_limit", "has_election"), [(2, True), (6, False)])
def test_syncs_of_almost_sync_limit_cause_an_election(sync_limit: int, has_election: bool) -> None:
    """A proposal waits for the sync under way and for its own, so for 1 to 2 s. Two ticks are 1 s."""
    result = run_with_disk_fault({"of": "all", "fsync": "980ms"}, sync_limit)

    assert bool(result.metrics["leadership_lost"]) is has_election


def test_a_leader_whose_disk_hangs_keeps_pinging_and_commits_through_its_followers() -> None:
    result = run_with_disk_fault({"of": "leader", "stall": True}, sync_limit=2)

    assert result.metrics["leadership_lost"] == 0
    assert result.metrics["downtime"] == 0


def test_a_rebooted_follower_counts_once_towards_the_quorum() -> None:
    """After a power failure, the leader still has n1's old connection. Two of five servers are no quorum."""
    server = ScriptedServer(nodes=5)
    server.lead("n1", "n3")
    server.connect("n1")
    server.tell("n1", FollowerInfo(2), AckEpoch(-1, 0), Ack(B0))

    server.disconnect("n3")

    assert server.notes("followed_by_quorum")[-1] == (False,)
    assert count_beats_until_step_down(server) == 2


@pytest.mark.parametrize(
    ("node", "timeout_ns"), [("n1", SYNC_LIMIT), ("n3", INIT_LIMIT)], ids=["up to date", "synchronising"]
)
def test_a_leader_drops_a_follower_whose_socket_times_out(node: str, timeout_ns: int) -> None:
    """The timeout runs from the follower's last packet. The other follower has already left."""
    server = ScriptedServer()
    server.lead("n1")
    server.tell("n3", FollowerInfo(1))
    server.host.now_ns = SECOND
    server.tell("n1", QuorumPing())
    server.tell("n3", AckEpoch(1, 0))
    server.disconnect("n3" if node == "n1" else "n1")

    server.host.now_ns += timeout_ns
    server.fire("beat")
    server.fire("beat")
    assert server.is_connected(node)

    server.host.now_ns += 1
    server.fire("beat")
    assert not server.is_connected(node)
    assert count_beats_until_step_down(server) == 1


@pytest.mark.parametrize(("closed_for_ns", "still_counts"), [(2 * MS - 1, True), (2 * MS, False)])
def test_a_closed_connection_counts_until_its_handler_thread_has_ended(
    closed_for_ns: int, still_counts: bool
) -> None:
    """The thread needs the shortest processing time of a step, which is 2 ms here."""
    server = ScriptedServer(warm_step=(2 * MS, 8 * MS))
    server.lead("n1")
    server.host.now_ns = SECOND
    server.disconnect("n1")

    server.host.now_ns += closed_for_ns
    server.fire("beat")
    server.fire("beat")

    assert server.peer.serving == still_counts


def test_a_leader_reports_whether_a_quorum_is_connected_and_up_to_date() -> None:
    server = ScriptedServer()
    server.lead("n1")

    server.tell("n3", FollowerInfo(1), AckEpoch(1, 0))
    server.disconnect("n1")
    server.tell("n3", Ack(B0))
    server.tell("n1", FollowerInfo(2), AckEpoch(-1, 0), Ack(B0))

    assert server.notes("followed_by_quorum") == [(False,), (True,), (True,)]


def test_a_leader_reports_no_loss_of_quorum_before_it_has_begun_to_serve() -> None:
    """One follower leaves during discovery, and the other before it has sent any packet."""
    server = ScriptedServer()
    server.elect("n2")
    server.tell("n1", FollowerInfo(1))
    server.connect("n3")

    server.disconnect("n1")
    server.disconnect("n3")

    assert server.notes("followed_by_quorum") == []


def test_a_leader_without_a_quorum_counts_as_downtime_even_without_a_workload() -> None:
    """The server still claims to lead, as in ZooKeeper 3.8.0. Losing one follower of two is harmless."""

    def measure_downtime(seed: int, **keys: str) -> float | None:
        faults = [{"at": "10s..12s", "reset_connections": "leader", **keys}]
        scenario = {"duration": "16s", "protocol": "zookeeper-ensemble", "faults": faults}
        return run(scenario, seed=seed).metrics["downtime"]

    assert all(measure_downtime(seed) for seed in range(6))
    assert measure_downtime(0, to="a follower") == 0


# A follower -------------------------------------------------------------------------------------


def test_a_follower_waits_init_limit_while_it_synchronises_and_sync_limit_afterwards() -> None:
    """Each packet restarts the timeout, as on a socket."""
    server = ScriptedServer()
    server.elect("n3")
    assert server.timer("limit") == INIT_LIMIT

    server.run_down("limit")
    server.tell("n3", LeaderInfo(2))
    assert server.timer("limit") == INIT_LIMIT

    server.tell("n3", NewLeader(B0), UpToDate(0))
    assert server.timer("limit") == SYNC_LIMIT

    server.run_down("limit")
    server.tell("n3", QuorumPing())
    assert server.timer("limit") == SYNC_LIMIT


def test_a_follower_leaves_a_silent_leader() -> None:
    server = ScriptedServer()
    server.follow()

    server.fire("limit")

    assert server.is_looking
    assert not server.is_connected("n3")


def test_a_follower_starts_an_election_at_once_when_the_leader_closes_the_connection() -> None:
    server = ScriptedServer()
    server.follow()

    server.disconnect("n3")

    assert server.is_looking
    assert server.timer("limit") is None


def test_a_follower_answers_a_ping_with_the_sessions_that_it_heard_from() -> None:
    server = ScriptedServer()
    server.follow()

    server.tell("n3", QuorumPing())

    assert server.take() == [Sent("n3", QuorumPing(RecordingService.TOUCHED))]


def test_a_follower_retries_a_leader_that_is_not_listening_yet() -> None:
    """The follower's election may have ended before the leader's. A retry does not extend initLimit."""
    server = ScriptedServer()
    server.refusing.add("n3")
    server.elect("n3")
    assert server.timer("beat") == 100 * MS

    server.run_down("limit")
    server.refusing.clear()
    server.fire("beat")

    assert server.take() == [Sent("n3", FollowerInfo(1))]
    assert server.timer("limit") == 1


def test_a_follower_starts_a_new_election_after_five_refused_connections() -> None:
    server = ScriptedServer()
    server.refusing.add("n3")
    server.elect("n3")

    assert count_beats_until_step_down(server) == 4  # the first attempt needs no timer
