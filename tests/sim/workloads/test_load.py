"""The workload is not the bottleneck, and a run in which it is says so."""

from __future__ import annotations

import pytest

import leadersim

pytestmark = pytest.mark.slow
LEASE = {"name": "lock-server", "ttl": "3s"}
DATABASE = {"name": "database-primary"}


def run(protocol: object = LEASE, workload: object = DATABASE, **keys: object) -> leadersim.Result:
    """Run a scenario of five seconds."""
    scenario = {"schema": 2, "duration": "5s", "protocol": protocol, "workload": workload}
    return leadersim.run(scenario | keys, seed=1)


@pytest.mark.parametrize("latency", ["25ms", "100ms"])
@pytest.mark.parametrize("workload", ["database-primary", "distributed-lock", "external-store"])
@pytest.mark.parametrize("protocol", ["lock-server", "redis-sentinel", "etcd-cluster"])
def test_latency_alone_causes_no_downtime(protocol: str, workload: str, latency: str) -> None:
    """The longest command takes four round trips: the client's, a handshake, the read and the write."""
    result = run({"name": protocol, "nodes": 5}, workload, network={"latency": latency})

    assert result.metrics["availability"] == 1
    assert result.verdict.status == "pass"


def test_clients_stay_with_a_leader_that_becomes_slower_than_their_attempt_timeout() -> None:
    slower = {"at": "2s", "degrade": {"from": "leader", "to": "r1", "latency": "200ms"}, "for": "2s"}

    assert run(LEASE | {"nodes": 7}, faults=[slower], network={"latency": "30ms"}).metrics["downtime"] == 0


def test_a_leaders_commands_on_one_key_neither_wait_for_nor_overwrite_each_other() -> None:
    result = run(workload=DATABASE | {"keys": 1, "work": "200ms"})

    assert result.metrics["availability"] == 1
    assert result.metrics["detail.anomalies.updates_overwritten"] == 0


def test_an_outage_of_the_store_leaves_no_backlog() -> None:
    """After the store's return, a command takes at most four round trips of 30 ms."""
    cut = {"at": "1s", "isolate": "r1", "for": "4s"}
    result = run(duration="8s", faults=[cut], network={"latency": "15ms"})

    assert result.metrics["downtime"] == pytest.approx(4, abs=0.25)


def test_latency_that_exceeds_the_deadline_is_a_result() -> None:
    """Three round trips take 1.2 s."""
    result = run(LEASE | {"ttl": "2s"}, DATABASE | {"rate": "10/s"}, network={"latency": "200ms"})

    assert result.metrics["availability"] == pytest.approx(0, abs=0.15)
    assert "workload-overloaded" not in result.verdict.reasons
