"""The second phase of a run, in which everything is healed and must work, and the ends of a run."""

from collections.abc import Callable
from typing import Any

import pytest

from leadersim import run
from protocols.api import SECOND
from protocols.quorum_rules import ClusterView, ElectionBlocked, QuorumRules
from protocols.raft.server import Raft
from protocols.raft.timers import CheckQuorum
from sim.cluster.cluster import Cluster
from sim.faults.network import around
from sim.invariants import Report
from sim.nodes.node import Node
from sim.trace.records import (
    BecameLeader,
    Crashed,
    ElectionAssessed,
    FaultEnded,
    FaultStarted,
    Resumed,
    RunEnded,
    Started,
    Violated,
)
from tests.support.faults import at, of, scenario, world
from tests.support.synthetic_protocol import idle_cluster


def test_converge_ends_every_fault_and_starts_every_process() -> None:
    faults = [
        {"at": "1s", "crash": "n1"},
        {"at": "1s", "isolate": "n2"},
        {"at": "1s", "pause": "n3", "for": "8s"},
        {"every": "100ms", "first": "2s", "crash": "n2", "for": "1s"},
    ]
    cluster = at(world(faults, liveness={"heal_at": "5s", "within": "3s"}), 5100)

    assert [(node.up, node.paused) for node in cluster.nodes.values()] == [(True, False)] * 3
    assert not cluster.network.is_cut("n1", "n2")
    assert max(record.at_ns for record in of(cluster, FaultStarted)) < 5 * SECOND
    assert [r.node for r in of(cluster, Resumed)] == ["n3"]
    assert {r.at_ns for r in of(cluster, FaultEnded) if r.fault < 3} == {5 * SECOND}
    assert {r.node for r in of(cluster, Started) if r.at_ns == 5 * SECOND} == {"n1", "n2"}


def test_converge_revives_what_died_of_a_full_disk() -> None:
    """No fault killed it, so none starts it when it ends."""
    faults: list[dict[str, Any]] = [
        {"at": "1s", "disk": {"of": "all", "full": True}, "for": "2s"},
        {"at": "2s", "crash": "leader"},
    ]
    cluster = world(faults, liveness={"heal_at": "5s", "within": "3s"})

    assert [node.up for node in at(cluster, 4999).nodes.values()] == [False] * 3
    assert [node.up for node in at(cluster, 5001).nodes.values()] == [True] * 3


@pytest.mark.parametrize(
    ("dead", "count", "leads"),
    [("leader", 1, True), ("minority with the leader", 2, True), ("majority with the leader", 3, False)],
)
def test_nodes_that_the_liveness_check_crashes_stay_down(dead: str, count: int, leads: bool) -> None:
    """A majority is enough to lead; nothing is guaranteed without one."""
    liveness = {"heal_at": "3s", "within": "3s", "crash": dead}
    cluster = at(world(protocol={"name": "raft", "nodes": 5}, liveness=liveness), 9900)

    assert [node.up for node in cluster.nodes.values()].count(False) == count
    assert (of(cluster, BecameLeader)[-1].at_ns > 3 * SECOND) == leads
    assert of(cluster, Violated) == []


def test_trigger_during_convergence_does_nothing() -> None:
    fault = {"when": {"event": "leader_elected"}, "crash": "that node", "delay": "2900ms"}
    cluster = at(world([fault], liveness={"heal_at": "3s", "within": "3s"}), 10_000)

    assert of(cluster, Crashed) == []


Break = Callable[[Cluster], None]


def converged(until: str, broken: Break | None = None, **parts: Any) -> list[str]:
    """Return the violations of a run whose phase of convergence lasts from 3 s to `until`."""
    within = int(until.removesuffix("s")) - 3
    cluster = world(liveness={"heal_at": "3s", "within": f"{within}s"}, **parts)
    cluster.kernel.call_at(10 * SECOND, lambda _: cluster.stop("duration"))
    if broken is not None:
        broken(at(cluster, 3001))
    cluster.kernel.run()
    cluster.finish()
    return [record.property for record in of(cluster, Violated)]


def silence(cluster: Cluster) -> None:
    """Let nobody hear anybody any more, which no scenario can once its faults are over."""
    cluster.network.cut(
        "silence", [(a, b) for a in cluster.servers for b in cluster.servers if a != b], "drop"
    )


@pytest.mark.parametrize("until", ["8s", "10s"])
def test_cluster_that_does_not_come_back_is_a_violation(until: str) -> None:
    """The violation is reported even if the deadline for convergence is the end of the run."""
    clients = {"name": "database-primary", "rate": "50/s"}

    assert converged(until, silence, workload=clients) == ["convergence"]


@pytest.mark.parametrize("until", ["8s", "10s"])
def test_cluster_that_serves_has_converged(until: str) -> None:
    assert converged(until, workload={"name": "database-primary", "rate": "50/s"}) == []


def test_cluster_that_answers_reads_has_converged() -> None:
    """The cluster commits nothing, since nobody writes."""
    clients = {"name": "database-primary", "rate": "50/s", "reads": "100%"}
    raft = {"name": "raft", "nodes": 3, "reads": "read_index"}

    assert converged("8s", workload=clients, protocol=raft) == []


def test_leader_without_clients_has_converged() -> None:
    """The leader has nothing to commit after healing, and need not be elected again."""
    assert converged("8s") == []


def test_cluster_without_clients_or_leader_has_not_converged() -> None:
    def kill(cluster: Cluster) -> None:
        for name in cluster.servers[:2]:
            cluster.nodes[name].crash()
        for name in cluster.servers[2:]:
            cluster.nodes[name].stop_leading("test")

    assert converged("8s", kill) == ["convergence"]


@pytest.mark.parametrize(
    ("event", "values", "violated"),
    [
        pytest.param("store_write", (False, True), ["convergence"], id="a rejected write"),
        pytest.param("store_write", (True, True), [], id="an accepted write"),
        pytest.param("answered_leader", (), [], id="a read"),
    ],
)
def test_a_leader_that_its_store_has_never_served_has_not_converged(
    event: str, values: tuple[bool, ...], violated: list[str]
) -> None:
    """Being elected is not enough. The store is out of reach, except for one request before the healing."""
    liveness = {"heal_at": "3s", "within": "5s"}
    cluster = world(protocol={"name": "lock-server"}, workload={"name": "external-store"}, liveness=liveness)
    (store,) = cluster.group.resources
    cluster.network.cut("no store", [(node, store) for node in cluster.contenders], "drop")
    leader = at(cluster, 2000).leader() or ""
    cluster.trace.emit(event, store, leader, cluster.leading_term(leader), *values)

    assert [record.property for record in of(at(cluster, 9900), Violated)] == violated


def test_two_leaders_long_after_the_heal_are_a_violation() -> None:
    """Nobody voted for the second one, nobody deposes it, and it serves nobody."""

    def split(cluster: Cluster) -> None:
        follower = next(node for node in cluster.nodes.values() if node.name != cluster.leader())
        assert follower.host is not None
        follower.host.lead(99)

    assert converged("8s", split) == ["majority_vote", "convergence", "lasting_split"]


def test_a_brief_second_leader_is_not_a_lasting_split() -> None:
    """The second leader appears just before the deadline, as happens in Bully when messages are lost."""
    cluster = world(liveness={"heal_at": "3s", "within": "5s"})
    follower = next(node for node in at(cluster, 7900).nodes.values() if node.name != cluster.leader())
    assert follower.host is not None
    follower.host.lead(1)
    at(cluster, 9900)

    assert "lasting_split" not in [record.property for record in of(cluster, Violated)]


@pytest.mark.parametrize(
    ("parts", "violated"),
    [
        ({}, ["left_behind"]),
        ({"faults": [{"at": "1s", "members": {"remove": "n3"}}]}, []),
        ({"workload": {"name": "external-store"}}, []),
    ],
)
def test_a_member_that_lacks_what_was_committed_is_left_behind(
    parts: dict[str, Any], violated: list[str]
) -> None:
    """Nobody waits for who was removed, and nothing is missed where nothing is committed."""

    def forget(cluster: Cluster) -> None:
        cluster.network.cut("forgotten", [("n1", "n3"), ("n2", "n3"), ("n3", "n1"), ("n3", "n2")], "drop")

    clients = {"name": "database-primary", "rate": "50/s"}
    raft = {"name": "raft", "nodes": 3, "pre_vote": True, "voter_stickiness": True, "membership": "joint"}

    assert converged("8s", forget, **{"protocol": raft, "workload": clients, **parts}) == violated


@pytest.mark.parametrize(("membership", "violated"), [("fixed", ["left_behind"]), ("single", [])])
def test_nobody_must_catch_up_without_a_leader_unless_one_is_guaranteed(
    membership: str, violated: list[str]
) -> None:
    """Without voter stickiness, Raft guarantees no leader if servers can be removed."""

    def lose_a_follower_and_then_the_leader(cluster: Cluster) -> None:
        follower = next(node for node in cluster.servers if node != cluster.leader())
        cluster.network.cut("behind", around((follower,), cluster.servers, "both"), "drop")
        silence(at(cluster, 6000))

    raft = {"name": "raft", "nodes": 3, "check_quorum": True, "membership": membership}
    clients = {"name": "database-primary", "rate": "50/s"}

    assert converged("8s", lose_a_follower_and_then_the_leader, protocol=raft, workload=clients) == violated


@pytest.mark.parametrize(("crash_ms", "violated"), [(7000, ["stability"]), (9500, [])])
def test_leader_that_stops_without_a_reason_is_a_violation(crash_ms: int, violated: list[str]) -> None:
    """Within the time in which it must be steady."""
    cluster = world(liveness={"heal_at": "3s", "within": "3s", "steady": "3s"})
    cluster.kernel.call_at(
        crash_ms * 1_000_000, lambda _: cluster.nodes[cluster.leader() or ""].stop_leading("a whim")
    )
    at(cluster, 9900)

    assert [record.property for record in of(cluster, Violated)] == violated


def violations(faults: list[dict[str, Any]], protocol: dict[str, Any], **ending: str) -> list[str]:
    """Return what is broken in a cluster that is healed after 3 s."""
    clients: dict[str, Any] = {}
    if protocol["name"] == "raft":
        clients["workload"] = {"name": "database-primary", "rate": "20/s"}
    liveness = {"heal_at": "3s", "within": "4s", **ending}
    cluster = at(world(faults, protocol=protocol, liveness=liveness, **clients), 9900)
    return [record.property for record in of(cluster, Violated)]


def test_a_leader_that_is_isolated_must_step_down_where_guaranteed(monkeypatch: pytest.MonkeyPatch) -> None:
    """CheckQuorum guarantees the step-down. Without it, the old leader may continue beside the new one."""
    checking = {"name": "raft", "check_quorum": True}
    assert violations([], {"name": "raft"}, isolate="leader") == []
    assert violations([], checking, isolate="leader") == []

    monkeypatch.setattr(CheckQuorum, "start", lambda self: None)
    assert violations([], checking, isolate="leader") == ["step_down"]


JOINT = {"name": "raft", "membership": "joint", "voter_stickiness": True, "voters": 2}


def test_a_change_of_members_must_end(monkeypatch: pytest.MonkeyPatch) -> None:
    """A leader that does nothing when the joint configuration is committed needs both sets for ever."""
    change = [{"at": "2s", "members": {"voters": "n3"}}]
    assert violations(change, JOINT) == []

    monkeypatch.setattr(Raft, "_continue_change", lambda self, membership: None)
    assert violations(change, JOINT) == ["unfinished_change"]


def test_no_leader_is_asked_for_without_a_majority_of_the_voters() -> None:
    """Four of five servers live, but only one of the two that vote."""
    assert violations([], JOINT, crash="n1") == []


@pytest.mark.parametrize(
    ("quorum", "status"), [(2, "pass"), pytest.param(3, "inconclusive", marks=pytest.mark.slow)]
)
def test_sentinel_guarantees_a_failover_only_if_its_quorum_can_be_met(quorum: int, status: str) -> None:
    """The master and one of three sentinels stay down."""
    sentinel = {"name": "redis-sentinel", "down_after_milliseconds": "1s", "sentinels": 3, "quorum": quorum}
    sentinel["failover_timeout"] = "30s"  # a run without a master waits ten times as long
    liveness = {"heal_at": "10s", "within": "30s", "crash": ["n1", "s1"]}
    result = run(scenario(duration="40s", protocol=sentinel, liveness=liveness))

    assert result.verdict.status == status
    assert list(result.violations) == []


def test_bully_must_recover_without_a_majority(monkeypatch: pytest.MonkeyPatch) -> None:
    """The liveness check finds a bug with which the only survivor never leads."""
    liveness = {"heal_at": "3s", "within": "6s", "crash": ["n2", "n3"]}
    alone = scenario(protocol={"name": "bully", "nodes": 3}, liveness=liveness)
    assert run(alone).verdict.status == "pass"

    monkeypatch.setattr(Node, "start_leading", lambda self, token: None)
    assert [each.property for each in run(alone).violations] == ["convergence"]


class NeedsWitness(QuorumRules):
    """The rules of a protocol in which nobody is elected without n3."""

    def election_blocked(self, view: ClusterView) -> ElectionBlocked | None:
        """Block the election while the witness is down, and otherwise apply the usual rules."""
        return (
            super().election_blocked(view)
            if "n3" in view.running
            else ElectionBlocked("no server", "No witness.")
        )


@pytest.mark.parametrize(
    ("rules", "dead", "violated"),
    [
        (QuorumRules(), "n3", ["convergence"]),
        (NeedsWitness(), "n1", ["convergence"]),
        (NeedsWitness(), "n3", []),
    ],
)
def test_a_protocol_that_never_elects_passes_only_if_its_own_rules_allow_it(
    rules: QuorumRules, dead: str, violated: list[str]
) -> None:
    """The trace has the same answer as the check."""
    cluster = at(idle_cluster(rules, liveness={"heal_at": "3s", "within": "3s", "crash": dead}), 9900)
    latest = of(cluster, ElectionAssessed)[-1:]

    assert [record.property for record in of(cluster, Violated)] == violated
    assert latest == ([] if violated else [ElectionAssessed(3 * SECOND, "no server", "No witness.")])


def test_leaders_that_take_turns_have_converged() -> None:
    """Each holds the lock for a millisecond, so that none does when the time is over."""
    assert violations([], {"name": "lock-server", "hold_for": "1ms"}) == []


def test_a_leader_that_comes_back_in_its_term_has_converged() -> None:
    """A ZooKeeper client that reconnects leads again in its old term, and may be gone at the deadline."""

    def flicker(cluster: Cluster) -> None:
        leader = cluster.nodes[cluster.leader() or ""]
        term = leader.leading_term or 0
        leader.stop_leading("disconnected")
        leader.start_leading(term)
        leader.stop_leading("disconnected")

    assert converged("8s", flicker, protocol={"name": "zookeeper"}) == []


def test_a_ring_guarantees_no_leader_where_elections_overtake_each_other() -> None:
    """To skip two dead members takes 100 ms, and the next election begins after 60."""
    ring = {"name": "ring", "heartbeat_interval": "20ms", "failure_timeout": "60ms"}

    assert violations([], ring, crash="minority with the leader") == []


@pytest.mark.parametrize(("promised", "violated"), [(9, []), (1, ["left_behind"])])
def test_a_zookeeper_that_promised_a_newer_epoch_may_stay_behind(promised: int, violated: list[str]) -> None:
    """The server could not follow the leader of epoch 1 even if it heard of it."""

    def keep_out(cluster: Cluster) -> None:
        server: Any = cluster.nodes["n1"].process
        server.history.accept(promised)
        cluster.network.cut("out", [("n2", "n1"), ("n3", "n1")], "drop")

    clients = {"name": "database-primary", "rate": "50/s"}

    assert converged("8s", keep_out, protocol={"name": "zookeeper-ensemble"}, workload=clients) == violated


def test_zookeeper_guarantees_no_leader_where_followers_connect_only_once() -> None:
    """A leader listens after 50 ms. Followers come at once, and give up before they would try again."""
    slow = {"tick_time": "50ms", "connect_retry": "1s", "cold_step": ["50ms", "50ms"]}

    assert violations([], {"name": "zookeeper-ensemble", **slow}) == []


def test_one_follower_stays_dead_and_another_is_isolated() -> None:
    liveness = {"heal_at": "3s", "within": "3s", "crash": "a follower", "isolate": "another follower"}
    cluster = at(world(liveness=liveness), 3001)
    leader = cluster.leader() or ""

    assert [node.up for name, node in cluster.nodes.items() if cluster.network.is_cut(leader, name)] == [True]


def test_a_cluster_settles_before_its_leader_dies() -> None:
    """At the heal there is none, as all are down."""
    liveness = {"heal_at": "3s", "settle": "2s", "within": "3s", "crash": "leader"}
    cluster = at(world([{"at": "1s", "crash": "all"}], liveness=liveness), 9900)

    assert [record.at_ns for record in of(cluster, Crashed)] == [SECOND] * 3 + [5 * SECOND]
    assert of(cluster, Violated) == []


def test_run_stops_when_something_happens() -> None:
    stopped = run(
        scenario([{"at": "2s", "crash": "leader"}], stop_when={"event": "leader_elected", "nth": 2})
    )
    elected = [record for record in stopped.records if type(record) is BecameLeader]

    assert len(elected) == 2
    assert stopped.records[-1] == RunEnded(elected[1].at_ns, "stop_when")


def test_run_that_is_not_stopped_ends_after_its_duration() -> None:
    result = run(scenario(stop_when={"event": "crashed"}))

    assert result.records[-1] == RunEnded(10 * SECOND, "duration")


def test_report_of_a_violation_names_the_assumption_that_was_broken() -> None:
    cluster = world()
    report: Report = cluster.report
    report("a property", ("n1",), "before")
    cluster.lose_state(("n1",), "stable storage")
    report("a property", ("n1",), "after")

    assert [record.broken_assumption for record in of(cluster, Violated)] == ["", "stable storage"]
