"""A process that exits by itself, and its restart by a kubelet, by systemd or after a fixed delay."""

from typing import Any

import pytest

from protocols import registry
from protocols.api import MS, Stop
from sim.cluster.cluster import Cluster
from sim.trace.records import Crashed, Exited, FaultStarted, LostLeadership, Started
from tests.support.bench import Bench
from tests.support.faults import at, of, world


def alone(restart: str, faults: Any = ()) -> Cluster:
    """Return a world of one Raft server that has little to do."""
    protocol = {"name": "raft", "nodes": 1, "heartbeat_interval": "1s", "election_timeout": ["5s", "6s"]}
    return world(faults, nodes={"restart": restart}, duration="2h", protocol=protocol)


def leave(cluster: Cluster) -> None:
    host = cluster.nodes["n1"].host
    assert host is not None
    host.exit("lease lost")


def downtimes_ms(restart: str, lifetimes_ms: list[int]) -> list[int | None]:
    """Let the process exit after each of these lifetimes, and return how long it stayed down."""
    cluster, started_ms = alone(restart), 0
    result: list[int | None] = []
    for lifetime_ms in lifetimes_ms:
        leave(at(cluster, exit_ms := started_ms + lifetime_ms))
        while not at(cluster, cluster.now // MS + 100).nodes["n1"].up:
            if cluster.now // MS > exit_ms + 400_000:
                return [*result, None]
        started_ms = of(cluster, Started)[-1].at_ns // MS
        result.append(started_ms - exit_ms)
    return result


def test_the_kubelet_backs_off_up_to_five_minutes_and_forgets_after_ten() -> None:
    lifetimes_s = [1, 1, 1, 1, 1, 1, 1, 599, 601, 1]

    expected_s = [1, 10, 20, 40, 80, 160, 300, 300, 1, 10]
    assert downtimes_ms("kubelet", [1000 * s for s in lifetimes_s]) == [1000 * s for s in expected_s]


@pytest.mark.parametrize(
    ("restart", "lifetime_ms", "expected"),
    [
        ("systemd", 1000, [100, 100, 100, 100, None]),  # the sixth start within 10 s is refused
        ("systemd", 2500, [100] * 7),
        ("3s", 1000, [3000] * 7),
        ("never", 1000, [None]),
    ],
)
def test_each_restart_policy_has_its_own_delays(
    restart: str, lifetime_ms: int, expected: list[int | None]
) -> None:
    assert downtimes_ms(restart, [lifetime_ms] * 7) == expected


def test_an_exit_is_recorded_as_the_act_of_the_process() -> None:
    cluster = at(alone("2s"), 7000)
    leave(cluster)
    leave(cluster)
    at(cluster, 7001)

    assert of(cluster, Exited) == [Exited(7000 * MS, "n1", "lease lost", 2000 * MS)]
    assert [record.reason for record in of(cluster, LostLeadership)] == ["lease lost"]
    assert [record.cause for record in of(cluster, Crashed)] == ["exit"]
    assert of(cluster, FaultStarted) == []


@pytest.mark.parametrize("fault", ["crash", "power_off", "stop"])
def test_a_fault_keeps_down_a_process_that_awaits_its_restart(fault: str) -> None:
    cluster = at(alone("2s", [{"at": "2s", fault: "n1", "for": "5s"}]), 1000)
    leave(cluster)

    assert [record.at_ns // MS for record in of(at(cluster, 9000), Started)] == [0, 7000]


@pytest.mark.parametrize(("exits", "ended_ms"), [(True, 2000), (False, 31_000)])
def test_a_stopped_process_exits_or_is_killed_and_stays_down(exits: bool, ended_ms: int) -> None:
    cluster = alone("2s", [{"at": "1s", "stop": "n1"}])
    node: Any = cluster.nodes["n1"]
    node.process.handlers[Stop] = lambda source, stop: None
    node.attach(node.process.handlers)
    if exits:
        leave(at(cluster, 2000))

    assert [(end.at_ns // MS, end.cause) for end in of(at(cluster, 60_000), Crashed)] == [(ended_ms, "stop")]
    assert not node.up


def test_a_bench_removes_a_process_that_exits() -> None:
    raft = registry.get("raft")
    bench = Bench(raft, raft.parameters(nodes=3))
    bench.hosts["n1"].exit("lease lost")
    bench.fire("n1", "election")

    assert list(bench.processes) == ["n2", "n3"]
