"""The rules of src/replication.c and src/server.c. Times are in seconds, and a write has 100 bytes."""

from typing import Any

import pytest

import leadersim
from analysis.render.lanes import NOBODY, parts
from leadersim._run.loading import from_dict
from leadersim.errors import UserError
from protocols.api import SECOND
from protocols.products.sentinel.messages import Changes, Synchronised
from tests.support.runs import make_scenario
from tests.support.sentinel import Deployment


def resynchronisations(redis: Deployment, replica: str) -> list[str]:
    """Return how a replica was synchronised after the first time."""
    replies = [sent for _, _, to, sent in redis.sent if to == replica and type(sent) is Synchronised]
    return ["full" if reply.is_full else "partial" for reply in replies[1:]]


def test_min_replicas_bounds_the_loss_of_writes_and_does_not_prevent_it() -> None:
    """The last acknowledgement is up to 1 s old, and lags are whole seconds, checked every second."""
    redis = Deployment(min_replicas_to_write=1, min_replicas_max_lag=3 * SECOND)
    redis.separate(["n1"])
    redis.wait(2)
    assert redis.write("n1") == "ok"
    redis.wait(3)
    assert redis.write("n1") == "not_leader"


def test_replicas_follow_the_master_that_they_replicate() -> None:
    """The lanes give a replica the colour of its master, and so they do to a master that was demoted."""
    lanes = parts(leadersim.run("sentinel-partition").records)
    before, after = (
        sorted(
            (part.role, part.leadership)
            for part in lanes
            if part.node[0] == "n" and part.from_ns < at <= part.to_ns
        )
        for at in (9 * SECOND, 35 * SECOND)
    )

    assert before == [("follows", 0), ("follows", 0), ("leads", 0)]
    assert after == [("follows", 1), ("follows", 1), ("leads", 1)]


def test_the_first_master_is_a_leader_although_its_term_is_zero() -> None:
    """While it is paused it considers itself leader, and once it is killed it has no leader's colour."""
    faults = [{"at": "1s", "pause": "n1", "for": "1s"}, {"at": "3s", "crash": "n1"}]
    lanes = parts(leadersim.run({"duration": "4s", "protocol": "redis-sentinel", "faults": faults}).records)

    assert [(part.role, part.leadership) for part in lanes if part.condition] == [
        ("leads", 0),
        ("none", NOBODY),
    ]


def test_a_killed_replica_stops_counting_at_once() -> None:
    redis = Deployment(min_replicas_to_write=2)
    assert redis.write("n1") == "ok"
    redis.kill("n2")
    assert redis.write("n1") == "not_leader"


def test_wait_holds_a_write_until_enough_replicas_have_it() -> None:
    redis = Deployment(wait_replicas=1)
    redis.separate(["n1"], ["n2"])
    assert redis.write("n1") == "ok"
    redis.separate(["n1"], ["n3"])
    assert redis.write("n1") is None
    redis.cut.clear()
    redis.wait(1)
    assert [each.message.outcome for each in redis.mail] == ["ok"]


@pytest.mark.parametrize(("missed", "kind"), [(10, "partial"), (11, "full")])
def test_a_replica_continues_if_the_backlog_has_what_it_missed(missed: int, kind: str) -> None:
    redis = Deployment(repl_backlog_size=1000)
    redis.kill("n2")
    redis.write("n1", missed)
    redis.restart("n2")
    took = redis.wait(7, lambda: redis["n2"].position == redis["n1"].position)
    assert resynchronisations(redis, "n2") == [kind]
    assert took == 0 if kind == "partial" else 4 < took <= 6  # repl-diskless-sync-delay


@pytest.mark.parametrize(("behind", "kind"), [("n3", "partial"), ("n2", "full")])
def test_a_replica_that_is_ahead_of_the_promoted_one_starts_afresh(behind: str, kind: str) -> None:
    redis = Deployment(replica_priority="100 1 2")
    redis.separate(["n1"], [behind])
    redis.write("n1")
    redis.kill("n1")
    redis.wait(14)
    assert resynchronisations(redis, "n3") == [kind]
    assert redis["n3"].position == redis["n2"].position


def test_the_stream_resumes_only_at_the_next_retransmission() -> None:
    """A probe follows after the timeout of 201 ms, and retransmissions after 2, 4, ..., 64 times that."""
    redis = Deployment()
    redis.separate(["n1"], ["n2"])
    redis.write("n1")
    redis.wait(7)
    redis.cut.clear()
    assert redis.wait(10, lambda: redis["n2"].position.offset) == pytest.approx(64 * 0.201 - 7)


def test_pings_keep_an_idle_link_up_and_silence_ends_it() -> None:
    redis = Deployment(repl_timeout=12 * SECOND)
    redis.wait(10)
    redis.separate(["n1"], ["n2"])
    last_ping = redis.times(Changes, "n1", "n2")[-1]
    redis.wait(20, lambda: not redis["n2"]._link_is_up)
    assert 12 < redis.now - last_ping <= 14
    assert resynchronisations(redis, "n3") == []


@pytest.mark.parametrize(("persistence", "kept"), [("none", 0), ("rdb", 100), ("aof-always", 105)])
def test_a_master_that_restarts_quickly_imposes_its_data_on_the_replicas(persistence: str, kept: int) -> None:
    """The save point `300 100` has been reached once."""
    redis = Deployment(persistence=persistence, sentinels=1, quorum=1, replicas=1)
    redis.write("n1", 100)
    redis.wait(283 if persistence == "rdb" else 0)
    redis.write("n1", 5)
    redis.kill("n1")
    redis.restart("n1")
    redis.wait(8)
    assert redis.masters == ["n1"]
    assert resynchronisations(redis, "n2") == ["full"]
    assert redis["n2"].position.offset == 100 * kept


def test_sigterm_saves_a_snapshot_from_which_the_replicas_continue() -> None:
    redis = Deployment()
    redis.write("n1", 3)
    redis.stop("n1")
    assert redis.write("n1") is None
    assert redis.wait(2, lambda: "n1" not in redis.processes) <= 1
    redis.restart("n1")
    redis.wait(3)
    assert redis["n1"].position.offset == 300
    assert resynchronisations(redis, "n2") == ["partial"]


def test_sigterm_waits_ten_seconds_for_a_silent_replica() -> None:
    redis = Deployment()
    redis.separate(["n3"])
    redis.stop("n1")
    assert redis.wait(20, lambda: "n1" not in redis.processes) == pytest.approx(10)


def test_a_role_survives_a_restart() -> None:
    redis = Deployment(replica_priority="100 1 2")
    redis.kill("n1")
    redis.wait(8)
    for name in ("n2", "n3"):
        redis.kill(name)
        redis.restart(name)
    assert redis["n2"].master is None
    assert redis["n2"].term == 1
    assert redis["n3"].master == "n2"


def with_steady_writes(*faults: dict[str, Any], **settings: Any) -> dict[str, Any]:
    protocol = {"name": "redis-sentinel", **settings}
    workload = {"name": "database-primary", "rate": "20/s", "arrival": "steady", "clients": 1}
    return make_scenario(protocol, "6s", *faults, workload=workload)


@pytest.mark.parametrize(("fault", "lost"), [("crash", range(1)), ("power_off", range(1, 21))])
def test_everysec_loses_up_to_a_second_only_with_the_machine(fault: str, lost: range) -> None:
    case = with_steady_writes({"at": "3s", fault: "n1", "for": "1s"}, persistence="aof-everysec")
    assert leadersim.run(from_dict(case)).metrics["lost_writes"] in lost


def test_packet_loss_delays_a_reply_and_does_not_drop_it() -> None:
    redis = Deployment()
    master = redis["s1"].master
    redis.wait(2, lambda: master.last_pong > 20 * SECOND)
    redis.wait(0.95)  # until just before the next PING, so that nothing else is lost
    redis.cut = {("n1", "s1")}
    redis.wait(2, lambda: master.unanswered_since)
    redis.cut.clear()
    assert 0 < redis.wait(2, lambda: not master.unanswered_since) < 0.21  # the next PING follows after 0.5 s


@pytest.mark.parametrize(
    ("settings", "advice"),
    [
        ({"down-after-milliseconds": "5s"}, "down_after_milliseconds"),
        ({"min-slaves-to-write": 1}, "min_replicas_to_write"),
        ({"down_after_milliseconds": 5000}, "without a unit"),
        ({"appendonly": True}, "persistence"),
        ({"nodes": 3, "replicas": 3}, "replicas"),
        ({"quorum": 4}, "at most sentinels"),
        ({"replica_priority": "1 2"}, "3 whole numbers"),
    ],
)
def test_a_wrong_setting_names_the_right_one(settings: dict[str, Any], advice: str) -> None:
    with pytest.raises(UserError, match=advice):
        from_dict(with_steady_writes(**settings))


def test_a_confirmed_write_shows_that_the_deployment_has_recovered() -> None:
    liveness = {"heal_at": "2s", "within": "4s", "crash": "n3"}
    case = with_steady_writes(wait_replicas=1) | {"liveness": liveness}
    assert leadersim.run(from_dict(case)).verdict.status == "pass"


@pytest.mark.soak
def test_explain_recommends_wait_although_the_split_brain_remains() -> None:
    partition = {"at": "1s", "partition": [["n1", "c1"], ["others"]], "for": "2s"}
    case = from_dict(
        with_steady_writes(partition, down_after_milliseconds="500ms") | {"warm_up": "0s", "duration": "4s"}
    )
    assert "protocol.wait_replicas=1" in leadersim.explain(case, jobs=1).mitigations
