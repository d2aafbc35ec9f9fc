"""The faults `latency`, `loss` and `drift` act where they should, combine, and end."""

from itertools import islice
from typing import Any

import pytest

import leadersim
from protocols.api import MS
from sim.cluster.cluster import Cluster
from sim.errors import ScenarioError
from sim.network.spec import Loss
from tests.support.faults import at, scenario, world

PERCENT = 10_000_000
CRASH = {
    "warm_up": "auto",
    "duration": "10s",
    "protocol": {"name": "raft", "nodes": 3, "timeout": "2s"},
    "faults": [{"at": "1s", "crash": "leader"}],
}


def read_link(cluster: Cluster, source: str, target: str) -> tuple[float, float]:
    """Return the latency in milliseconds and the loss that a message would meet now."""
    spec = cluster.network.link(source, target)._lane_of(object()).spec
    return max(latency.value for latency in (spec.latency, *spec.slowed_to)) / MS, spec.loss.fraction


def draw_delays_ms(network, faults):
    """Return the delays of 200 messages from n1 to n2 and of their copies, while the faults last."""
    cluster = at(world([{"at": "1s", "for": "2s", **fault} for fault in faults], network=network), 1500)
    lane = cluster.network.link("n1", "n2")._lane_of(object())
    return [delay_ns / MS for delays in islice(lane.delays, 200) for delay_ns in delays]


def read_drifts(cluster: Cluster) -> dict[str, float]:
    return {name: node.clock.rate_ppb / PERCENT for name, node in cluster.nodes.items()}


def test_a_node_is_hit_in_both_directions_until_the_network_heals() -> None:
    cluster = at(world([{"at": "1s", "loss": "100%", "node": "n1"}, {"at": "2s", "heal": "all"}]), 1500)
    links = ("n1", "n2"), ("n2", "n1"), ("n2", "n3")

    assert [cluster.network.is_cut(*link) for link in links] == [True, True, False]
    at(cluster, 2500)
    assert not any(cluster.network.is_cut(*link) for link in links)


def test_latency_and_loss_combine_and_each_ends_alone() -> None:
    cluster = world([{"at": "1s", "latency": "9ms", "for": "2s"}, {"at": "2s", "loss": "25%", "for": "2s"}])
    seen = [read_link(at(cluster, time_ms), "n1", "n2") for time_ms in (1500, 2500, 3500, 4500)]

    assert seen == [(9, 0), (9, 0.25), (1, 0.25), (1, 0)]


REGIONS = {"place": {"all": "a", "n2": "b"}, "matrix": {"a": {"b": "160ms"}}, "jitter": "5ms"}


@pytest.mark.parametrize("fault", [{"latency": "20ms"}, {"degrade": {"latency": "82ms", "duplicate": "50%"}}])
@pytest.mark.parametrize(
    "network",
    [{"latency": "85ms"}, {"regions": REGIONS}, {"links": [{"from": "n1", "to": "n2", "latency": "85ms"}]}],
)
def test_a_fault_never_makes_a_link_faster(network, fault):
    assert set(draw_delays_ms(network, [fault])) == {85}


def test_each_message_takes_the_longest_of_the_latencies():
    faults = [{"latency": "0ms..100ms"}, {"degrade": {"latency": "60ms", "duplicate": "50%"}}]
    delays = draw_delays_ms({"latency": "30ms"}, faults)

    assert min(delays) == 60
    assert 90 < max(delays) <= 100


def test_a_fault_that_is_slower_at_every_percentile_alone_decides_the_delays():
    fault = {"latency": "10ms..30ms"}

    assert draw_delays_ms({"latency": "5ms..25ms"}, [fault]) == draw_delays_ms({"latency": "1ms"}, [fault])


def test_a_second_latency_is_refused_only_for_the_same_nodes() -> None:
    first = {"at": "1s", "latency": "9ms", "node": "n1"}

    world([first, first | {"node": "n2"}])
    with pytest.raises(ScenarioError, match="still active"):
        world([first, first | {"at": "2s", "latency": "1ms"}])


def test_drift_without_a_node_slows_each_leader_while_it_lasts() -> None:
    crash = {"every": "2s", "crash": "leader", "for": "1s"}
    cluster = world([{"at": "1s", "drift": "5%", "for": "2800ms"}, crash])
    leaders = set()
    for time_ms in (1500, 3500):
        leaders.add(leader := at(cluster, time_ms).leader())
        assert read_drifts(cluster) == {"n1": 5, "n2": 5, "n3": 5, leader: -5}

    assert len(leaders) == 2
    assert set(read_drifts(at(cluster, 5500)).values()) == {0}


def test_drift_of_a_node_is_the_rate_error_of_its_clock_alone() -> None:
    cluster = at(world([{"at": "1s", "drift": "5%", "node": "leader"}]), 1500)

    assert read_drifts(cluster) == {"n1": 0, "n2": 0, "n3": 0, cluster.leader(): 5}


@pytest.mark.parametrize(("keys", "is_idle"), [({"node": "all"}, True), ({"node": "n1"}, False), ({}, False)])
def test_the_same_drift_on_all_clocks_tests_nothing(keys: dict[str, str], is_idle: bool) -> None:
    result = leadersim.run(scenario([{"at": "1s", "drift": "5%", **keys}], duration="2s"))

    assert ("fault-without-effect" in [finding.code for finding in result.verdict.findings]) == is_idle


@pytest.mark.parametrize(("node", "status"), [({}, "inconclusive"), ({"node": "leader"}, "fail")])
def test_a_drift_that_slows_the_leader_does_not_test_for_early_jobs(
    node: dict[str, str], status: str
) -> None:
    changes = {
        "workload": "job-scheduler",
        "faults": [{"at": "1s", "drift": "30%", **node}],
        "expect": {"anomalies.early_starts": 0},
    }
    assert leadersim.run(CRASH | changes).status == status


@pytest.mark.parametrize(
    "later", [{"latency": "3ms"}, {"loss": "1%"}, {"degrade": {"from": "leader", "duplicate": "1%"}}]
)
@pytest.mark.parametrize("only", [{}, {"message": "append_entries"}])
def test_a_milder_fault_does_not_heal_a_link(only: dict[str, str], later: dict[str, Any]) -> None:
    """No heartbeat arrives for 8 s, and the election timeout is at most 4 s."""
    silence = {"at": "1s", "degrade": {"from": "leader", "loss": "100%", **only}, "for": "8s"}
    faults = [silence, {"at": "1100ms..1200ms", "for": "8s", **later}]

    assert leadersim.run(CRASH | {"faults": faults}).metrics["leader_changes"]


@pytest.mark.parametrize(
    ("usual", "fault", "field", "worse"),
    [
        ({"loss": "20%"}, {"loss": "1%"}, "loss", Loss(0.2)),
        ({"loss": "1%"}, {"loss": "20%"}, "loss", Loss(0.2)),
        ({"bandwidth": "1kB/s"}, {"degrade": {"bandwidth": "9kB/s"}}, "bytes_per_second", 1000),
        ({"bandwidth": "9kB/s"}, {"degrade": {"bandwidth": "1kB/s"}}, "bytes_per_second", 1000),
    ],
)
def test_a_link_keeps_its_own_loss_or_bandwidth_if_that_is_worse(usual, fault, field, worse):
    cluster = at(world([{"at": "1s", "for": "2s", **fault}], network=usual), 1500)

    assert getattr(cluster.network.link("n1", "n2")._lane_of(object()).spec, field) == worse


@pytest.mark.parametrize(
    ("latency", "status"), [("20ms", "inconclusive"), ("30ms", "inconclusive"), ("0ms..40ms", "pass")]
)
def test_a_latency_that_slows_no_link_is_without_effect(latency, status):
    changes = {"network": {"latency": "30ms"}, "faults": [{"at": "1s", "latency": latency}]}

    assert leadersim.run(CRASH | changes).status == status
