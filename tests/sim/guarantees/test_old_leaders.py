"""The liveness phase does not accept a leader of an old term, unless the protocol may return to that term."""

from typing import Any

import pytest

import leadersim
from sim.cluster.cluster import Cluster
from sim.trace.records import BecameLeader, Violated
from tests.mutants.reported import REPORTED
from tests.support.faults import at, of, world
from tests.support.runs import make_scenario

LIVENESS = {"heal_at": "3s", "within": "5s"}


def test_a_leader_of_an_old_term_has_not_converged() -> None:
    """With seed 1, n2 is the first leader. It misses the whole term of its successor."""
    scenario = make_scenario(
        {"name": "leadersim.examples.raft:SPEC", "nodes": 3},
        "15s",
        {"at": "5s", "pause": "leader", "for": "3s"},
        {"at": "5.001s", "isolate": "n2", "for": "2.9985s"},
        {"at": "7.95s", "crash": "leader"},
        network={"latency": "1ms"},
        liveness={"heal_at": "10s", "within": "4s"},
    )
    with REPORTED["A04"].applied():
        failed = leadersim.run(scenario, seed=1)

    assert [each.property for each in failed.violations] == ["convergence"]
    assert leadersim.run(scenario, seed=1).status == "pass"


def lead_briefly(cluster: Cluster, term: int | None) -> str:
    """Let a follower lead for an instant, without the leader's knowledge, and return its name."""
    name = next(name for name in cluster.contenders if name != cluster.leader())
    cluster.nodes[name].start_leading(term)
    cluster.nodes[name].stop_leading("test")
    return name


def has_converged(cluster: Cluster) -> bool:
    violated = [record.property for record in of(at(cluster, 9900), Violated)]
    assert cluster.checks["convergence"]
    return "convergence" not in violated


@pytest.mark.parametrize(
    ("parts", "converges"),
    [
        pytest.param({"protocol": {"name": "raft"}}, False, id="with a log"),
        pytest.param({"protocol": {"name": "lock-server"}}, False, id="without a log"),
        pytest.param(
            {"protocol": {"name": "lock-server"}, "workload": {"name": "external-store"}},
            False,
            id="with a store that the successor has not written to",
        ),
        pytest.param({"protocol": {"name": "zookeeper", "recipe": "kazoo"}}, True, id="need not step down"),
    ],
)
def test_a_later_term_counts_if_the_leader_must_step_down(parts: dict[str, Any], converges: bool) -> None:
    cluster = at(world(liveness=LIVENESS, **parts), 2000)
    lead_briefly(cluster, 1 << 50)

    assert has_converged(cluster) == converges


@pytest.mark.parametrize(("crash", "converges"), [({}, False), ({"crash": "n1"}, True)])
def test_a_term_that_nobody_granted_counts_only_while_its_leader_runs(
    crash: dict[str, str], converges: bool
) -> None:
    cluster = at(world(protocol={"name": "bully"}, liveness=LIVENESS | crash), 2000)

    assert lead_briefly(cluster, 99) == "n1"
    assert has_converged(cluster) == converges


def test_an_invented_term_is_not_a_later_one() -> None:
    cluster = at(world(liveness=LIVENESS), 2000)
    for _ in range(10):  # more than the elections so far
        lead_briefly(cluster, None)

    assert has_converged(cluster)


def test_a_later_term_may_be_forgotten_with_lost_state() -> None:
    cluster = at(world(liveness=LIVENESS), 2000)
    cluster.lose_state((lead_briefly(cluster, 99),), "its disk was wiped")

    assert has_converged(cluster)


def test_sentinel_may_return_to_its_old_master() -> None:
    """The promoted replica dies before the sentinels have seen its new role, so they abandon the failover."""
    cluster = world(
        [
            {"at": "1s", "pause": "leader", "for": "8s"},
            {"when": {"event": "leader_elected"}, "crash": "that node"},
        ],
        protocol={
            "name": "redis-sentinel",
            "nodes": 2,
            "down_after_milliseconds": "3s",
            "failover_timeout": "10s",
        },
        liveness={"heal_at": "40s", "within": "60s"},
        duration="101s",
        warm_up="auto",
    )
    first, promoted = of(at(cluster, 100_500), BecameLeader)[:2]

    assert promoted.term > first.term == cluster.leading_term(first.node)
    assert cluster.checks["convergence"]
    assert of(cluster, Violated) == []
