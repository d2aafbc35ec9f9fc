"""The rules of src/sentinel.c. Times are in seconds, and a tick takes at most 0.1 s."""

from dataclasses import replace
from itertools import pairwise
from typing import Any

import pytest

from protocols.api import MS, SECOND
from protocols.common.replication import FindPrimary, PrimaryIs
from protocols.products.sentinel.messages import Hello, Info, InfoReply, IsMasterDown, Ping, ReplicaOf
from protocols.products.sentinel.parameters import SentinelParameters
from protocols.products.sentinel.sentinel import TICKS
from tests.support.sentinel import Deployment


def gaps(times: list[float]) -> list[float]:
    assert len(times) > 1
    return [later - earlier for earlier, later in pairwise(times)]


def ask(redis: Deployment, voter: str, candidate: str, epoch: int) -> Any:
    """Return a sentinel's reply to a request for its vote."""
    reply = redis[voter]._execute(candidate, IsMasterDown("n1", epoch, True), redis.now_ns)
    redis.wait(0.1)  # the bench performs the saves
    return reply


def fail_over(redis: Deployment) -> str:
    """Kill the first master, and return the replica that is promoted."""
    redis.kill("n1")
    redis.wait(8, lambda: redis.masters)
    [master] = redis.masters
    return master


def test_the_defaults_and_the_frequency_of_the_timer() -> None:
    default = SentinelParameters()
    assert (default.down_after_milliseconds, default.failover_timeout) == (30 * SECOND, 180 * SECOND)
    assert (default.min_replicas_to_write, default.min_replicas_max_lag) == (0, 10 * SECOND)
    assert len(TICKS) == 10
    assert max(TICKS) == 100 * MS
    assert min(TICKS) == 52 * MS


@pytest.mark.parametrize(
    ("kind", "down_after_ms", "period"),
    [(Ping, 5000, 1), (Ping, 300, 0.3), (Info, 5000, 10), (Hello, 5000, 2)],
)
def test_periodic_commands_are_sent_at_their_intervals(kind: type, down_after_ms: int, period: float) -> None:
    redis = Deployment(down_after_milliseconds=down_after_ms * MS)
    for server in ("n1", "n2"):
        assert all(
            period - 1e-9 <= gap <= period + 0.101 for gap in gaps(redis.times(kind, "s1", server, 0)[-2:])
        )


def test_replicas_get_info_every_second_while_the_master_is_down() -> None:
    redis = Deployment(replica_priority="100 0 0")
    redis.separate(["n1"])
    redis.wait(12)
    assert max(gaps(redis.times(Info, "s1", "n2", since=28))) <= 1.101


@pytest.mark.parametrize(("pause", "tilts"), [(1.8, False), (2.1, True)])
def test_a_gap_of_two_seconds_means_tilt_for_thirty(pause: float, tilts: bool) -> None:
    redis = Deployment()
    redis.paused = {"s1", "s2", "s3"}
    redis.wait(pause)
    redis.paused.clear()
    redis.kill("n1")
    assert redis.wait(40, lambda: redis.masters) == pytest.approx(30.5 if tilts else 5.5, abs=0.9)


def test_a_clock_that_steps_back_means_tilt_in_which_a_sentinel_votes_but_sees_no_failure() -> None:
    redis = Deployment(quorum=3)
    redis.separate(["n1"], ["s1"])
    redis.wait(7)
    assert ask(redis, "s1", "s2", 1).is_down
    redis.hosts["s1"].wall_ns -= SECOND
    redis.wait(0.1)
    reply = ask(redis, "s1", "s3", 2)
    assert reply.is_down is False
    assert reply.leader == "s3"


def test_sdown_counts_from_the_oldest_unanswered_ping() -> None:
    redis = Deployment()
    redis.separate(["n1"], ["s1"])
    # The ping may never reach the network, if TCP is already retransmitting an earlier command.
    ends = [end for end in redis.hosts["s1"].tcp.connections.values() if end.peer == "n1"]
    redis.wait(2, lambda: any(type(sent) is Ping for end in ends for sent in end.unacknowledged))
    assert 5 < redis.wait(7, lambda: redis["s1"].master.is_down) <= 5.101


@pytest.mark.parametrize(("quorum", "is_down"), [(2, True), (3, False)])
def test_odown_needs_the_quorum(quorum: int, is_down: bool) -> None:
    redis = Deployment(quorum=quorum, replica_priority="100 0 0")
    redis.separate(["n1"], ["s1", "s2"])
    redis.wait(12)
    assert [redis[name].is_objectively_down for name in ("s1", "s2", "s3")] == [is_down, is_down, False]
    assert all(1 <= gap <= 1.101 for gap in gaps(redis.times(IsMasterDown, "s1", "s3", since=29)))


def test_an_answer_counts_for_five_seconds() -> None:
    redis = Deployment(replica_priority="100 0 0")
    redis.kill("n1")
    redis.wait(10)
    redis.separate(["s1"])
    last_answer = redis.times(IsMasterDown, "s1", "s2")[-1]
    redis.wait(7, lambda: not redis["s1"].is_objectively_down)
    assert 5 < redis.now - last_answer <= 5.101


def test_after_a_split_vote_all_wait_for_twice_the_failover_timeout() -> None:
    redis = Deployment(failover_timeout=15 * SECOND)
    for voter, candidate in (("s1", "s2"), ("s2", "s3"), ("s3", "s1")):
        ask(redis, voter, candidate, 1)
    redis.kill("n1")
    assert 29.7 < redis.wait(40, lambda: redis.masters) < 31.5


def test_one_vote_for_each_epoch_even_after_a_restart() -> None:
    redis = Deployment()
    assert [ask(redis, "s1", candidate, 1).leader for candidate in ("s2", "s3")] == ["s2", "s2"]
    redis.kill("s1")
    redis.restart("s1")
    assert [ask(redis, "s1", "s3", epoch).leader for epoch in (1, 2)] == [None, "s3"]


@pytest.mark.parametrize(("timeout", "gives_up"), [(180, 10), (4, 4)])
def test_a_minority_reaches_odown_but_is_not_elected(timeout: int, gives_up: int) -> None:
    redis = Deployment(quorum=1, failover_timeout=timeout * SECOND)
    redis.separate(["s1", "n2"])
    redis.wait(7, lambda: redis["s1"].state)
    assert gives_up < redis.wait(20, lambda: not redis["s1"].state) <= gives_up + 1.1
    assert redis.masters == ["n1"]


@pytest.mark.parametrize(("quorum", "is_elected"), [(2, True), (3, False)])
def test_a_majority_is_not_enough_if_the_quorum_is_larger(quorum: int, is_elected: bool) -> None:
    candidate = Deployment(quorum=quorum)["s1"]
    candidate.current_epoch = candidate._failover_epoch = 1
    candidate.sentinels[0].leader, candidate.sentinels[0].leader_epoch = "s1", 1
    assert candidate._is_elected(0) == is_elected


@pytest.mark.parametrize(
    ("n2", "n3", "chosen"),
    [
        ({"priority": 10, "offset": 1}, {"priority": 20, "offset": 2}, "n2"),
        ({"offset": 1, "run_id": 1}, {"offset": 2, "run_id": 2}, "n3"),
        ({"run_id": 2}, {"run_id": 1}, "n3"),
        ({"priority": 0}, {}, "n3"),
        ({"priority": 1, "link_down_seconds": 53}, {}, "n2"),  # 10 x 5 s, and 3 s in SDOWN
        ({"priority": 1, "link_down_seconds": 54}, {}, "n3"),
        ({"priority": 0}, {"priority": 0}, None),
    ],
)
def test_the_order_of_replicas(n2: dict[str, Any], n3: dict[str, Any], chosen: str | None) -> None:
    redis = Deployment()
    sentinel, now = redis["s1"], redis.now_ns
    sentinel.master.is_down, sentinel.master.s_down_since = True, now - 3 * SECOND
    for replica, fields in zip(sentinel.replicas, (n2, n3), strict=True):
        replica.record_info(replace(InfoReply(0, "n1"), **fields), now)
    assert getattr(sentinel.select_replica(now), "name", None) == chosen


@pytest.mark.parametrize("flaw", ["is_down", "is_disconnected", "last_pong", "info_refresh"])
def test_a_replica_that_does_not_answer_is_not_chosen(flaw: str) -> None:
    redis = Deployment(replica_priority="100 1 2")
    sentinel, now = redis["s1"], redis.now_ns
    sentinel.master.is_down, sentinel.master.s_down_since = True, now
    for replica in sentinel.replicas:
        replica.last_pong = replica.info_refresh = now - 5 * SECOND
    assert sentinel.select_replica(now).name == "n2"
    setattr(sentinel.replicas[0], flaw, flaw.startswith("is") or now - 5 * SECOND - 1)
    assert sentinel.select_replica(now).name == "n3"


def test_the_new_configuration_spreads_and_the_replicas_follow() -> None:
    redis = Deployment(replica_priority="100 2 1")
    assert fail_over(redis) == "n3"
    redis.wait(3)
    redis.mail.clear()
    for name in redis.group.servers:
        redis.tell("c1", name, FindPrimary())
    assert [each.message for each in redis.mail] == [PrimaryIs("n3", 1, is_lasting=True)] * 3
    assert redis["n2"].master == "n3"


def test_a_configuration_also_spreads_through_the_redis_servers() -> None:
    redis = Deployment()
    redis.separate(["s3"], ["s1", "s2"])
    master = fail_over(redis)
    redis.wait(4)
    assert redis["s3"].master.name == master


@pytest.mark.parametrize(("parallel_syncs", "is_together"), [(1, False), (2, True)])
def test_parallel_syncs_limits_how_many_replicas_are_reconfigured_at_once(
    parallel_syncs: int, is_together: bool
) -> None:
    redis = Deployment(replicas=3, replica_priority="100 1 2 2", parallel_syncs=parallel_syncs)
    fail_over(redis)
    redis.wait(5)
    first, second = (at for at, _, _, sent in redis.sent if type(sent) is ReplicaOf and sent.master)
    assert (first == second) == is_together


def test_the_old_master_takes_writes_until_the_second_info_and_loses_them() -> None:
    """The old master must be seen as a master for 8 s, and INFO is sent every 10 s."""
    redis = Deployment()
    redis.separate(["n1"])
    redis.wait(8)
    redis.cut.clear()
    assert redis.write("n1") == "ok"
    written = redis["n1"].position
    assert 10 < redis.wait(20, lambda: redis["n1"].master) < 11.2
    assert redis.write("n1") == "not_leader"
    redis.wait(7)
    assert not redis["n1"].position.includes(written)


def test_a_replica_that_missed_the_failover_is_corrected_after_the_failover_timeout() -> None:
    redis = Deployment(failover_timeout=15 * SECOND)
    redis.separate(["n3"])
    fail_over(redis)
    redis.wait(3)
    redis.cut.clear()
    assert 15 < redis.wait(30, lambda: redis["n3"].master == "n2") < 18


def test_a_master_that_reports_to_be_a_replica_is_down_after_twenty_more_seconds() -> None:
    redis = Deployment(replica_priority="100 0 0")
    redis["n1"].master = "n9"
    redis["n1"]._connect = lambda: None
    redis.wait(11, lambda: not redis["s1"].master.reports_master)
    assert 25 < redis.wait(30, lambda: redis["s1"].master.is_down) <= 25.101


@pytest.mark.parametrize(("period", "masters"), [(0, ["n1"]), (SECOND, ["n1", "n2"])])
def test_a_loading_master_is_alive_unless_a_reboot_period_is_set(period: int, masters: list[str]) -> None:
    redis = Deployment(
        load_time=30 * SECOND, master_reboot_down_after_period=period, replica_priority="9 1 9"
    )
    redis.kill("n1")
    redis.restart("n1")
    redis["n1"]._run_id = 1  # the bench's random numbers are all 0
    redis.wait(15)
    assert redis.masters == masters
    assert redis.write("n1") == "not_leader"


@pytest.mark.parametrize(
    ("epochs_of_votes", "own_vote_epoch", "is_elected"),
    [((2, 2), 0, True), ((2,), 0, False), ((2, 1), 0, False), ((2, 2), 3, False)],
)
def test_a_candidate_needs_a_majority_of_votes_from_its_own_epoch(
    epochs_of_votes: tuple[int, ...], own_vote_epoch: int, is_elected: bool
) -> None:
    """Three of five sentinels are needed although the quorum is two. The candidate's own vote is one."""
    candidate = Deployment(sentinels=5, quorum=2)["s1"]
    candidate.current_epoch = candidate._failover_epoch = 2
    candidate.leader, candidate.leader_epoch = "s1", own_vote_epoch
    for voter, epoch in zip(candidate.sentinels, epochs_of_votes, strict=False):
        voter.leader, voter.leader_epoch = "s1", epoch
    assert candidate._is_elected(0) == is_elected


@pytest.mark.parametrize(("master", "wants_vote"), [("n1", False), ("n2", True)])
def test_a_sentinel_votes_only_on_request_and_about_its_own_master(master: str, wants_vote: bool) -> None:
    voter = Deployment()["s1"]
    assert voter._execute("s2", IsMasterDown(master, 1, wants_vote), 0).leader is None
