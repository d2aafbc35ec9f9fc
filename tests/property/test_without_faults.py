"""Without faults, every protocol that is not marked UNSAFE serves every workload without any damage."""

from itertools import cycle
from typing import Any

import pytest

import leadersim
from protocols import registry
from protocols.api import SECOND
from sim.run import topology_of
from sim.trace.records import BecameLeader, LostLeadership
from sim.workloads import registry as workloads
from tests.support.answers import serious_codes

Entry = dict[str, Any]

PROTOCOLS = [name for name in registry.BUILT_IN if not registry.get(name).summary.startswith("UNSAFE")]
WORKLOADS = [None, *workloads.BUILT_IN]
NETWORKS: list[Entry] = [{}, {"latency": {"uniform": ["1ms", "3ms"]}}]
LOCK_SERVICES = {"consul-lock", "lease", "etcd", "lock-server", "zk-create-watch", "zookeeper"}


def run_without_faults(
    protocol: str | Entry, workload: str | Entry | None, seed: int = 1, **keys: Any
) -> leadersim.Result:
    """Run for longer than the slowest first election, and end in the middle of a second."""
    scenario = {"duration": "12.7s", "protocol": protocol, "network": NETWORKS[1], **keys}
    if workload is not None:
        scenario["workload"] = workload
    return leadersim.run(scenario, seed=seed)


def assert_undamaged(result: leadersim.Result) -> None:
    """Assert that a run passed, and that nothing in it could be read as the effect of a fault."""
    metrics = result.metrics

    assert result.status == "pass"
    # Some take long for so short a run, and the other warning is of ZooKeeper's default settings.
    assert {*serious_codes(result._summary)} <= {"first-leader-late", "session-too-short"}
    assert metrics["availability"] == 1
    assert all(followed.released for followed in metrics.facts.of(LostLeadership))
    for name in (
        "outages",
        "leader_changes",
        "leadership_lost",
        "stale_leader_time",
        "failed_writes",
        "anomalies",
    ):
        assert not metrics[name], name


@pytest.mark.soak
@pytest.mark.parametrize("workload", WORKLOADS)
@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_every_protocol_with_every_workload(protocol: str, workload: str | None) -> None:
    duration = "70s"  # longer than any lease
    for network in NETWORKS:
        assert_undamaged(run_without_faults(protocol, workload, network=network, duration=duration))


@pytest.mark.parametrize(
    ("protocol", "workload"),
    list(zip([name for name in PROTOCOLS if not registry.get(name).is_hosted], cycle(WORKLOADS))),
)
def test_each_protocol_with_one_workload(protocol: str, workload: str | None) -> None:
    assert_undamaged(run_without_faults(protocol, workload))


@pytest.mark.slow
@pytest.mark.parametrize("workload", WORKLOADS)
@pytest.mark.parametrize("protocol", [name for name in PROTOCOLS if not registry.get(name).is_hosted])
def test_a_healthy_run_ends_promptly(protocol: str, workload: str | None) -> None:
    """It may wait one client timeout for a slow request, and another for a lock to change hands.

    On this network, every request takes more than a tenth of the client timeout.
    """
    settings: Entry | None = None
    if workload == "database-primary":
        settings = {"name": workload, "clients": 20, "rate": "40/s"}
    slow = {"latency": "80ms"}
    result = run_without_faults(protocol, settings or workload, network=slow, warm_up="auto", duration="3s")

    assert result.records[-1].at_ns <= 5 * SECOND


@pytest.mark.parametrize("workload", WORKLOADS)
def test_each_workload_after_a_slow_first_election(workload: str | None) -> None:
    assert_undamaged(run_without_faults("consul-cluster", workload))


@pytest.mark.parametrize(
    ("protocol", "workload", "duration"),
    [
        ("lock-server", {"name": "job-scheduler", "interval": "2s", "work": "500ms"}, "10.3s"),
        ("consul-cluster", {"name": "job-scheduler", "catch_up": "1s"}, "20s"),
        ("lock-server", {"name": "config-updates", "interval": "10s", "work": "5s"}, "30s"),
        ("lock-server", {"name": "rate-limiter", "rate": "100/s", "work": "250ms"}, "5.2s"),
        ({"name": "lock-server", "nodes": 1, "poll_interval": "20s"}, "distributed-lock", "2min"),
        ("redis-sentinel", {"name": "database-primary", "health_check": "10s"}, "20s"),
    ],
)
def test_configured_delays_are_not_anomalies(protocol: str | Entry, workload: Entry, duration: str) -> None:
    assert_undamaged(run_without_faults(protocol, workload, duration=duration))


@pytest.mark.parametrize("protocol", [name for name in PROTOCOLS if not registry.get(name).is_hosted])
def test_only_a_lock_service_releases_the_lock_and_the_result_says_so(protocol: str) -> None:
    result = run_without_faults(protocol, "distributed-lock")
    was_released = any(isinstance(record, LostLeadership) for record in result.records)

    assert_undamaged(result)
    assert was_released == (protocol in LOCK_SERVICES)
    assert result._summary.system.endswith("(never released)") != was_released
    if not was_released:
        assert sum(isinstance(record, BecameLeader) for record in result.records) == 1


@pytest.mark.parametrize(
    ("protocol", "external", "store"),
    [
        ("raft", False, "stored in the log"),
        ("raft", True, "external store"),
        ("redis-sentinel", False, "stored by the primary"),
        ("kubernetes", False, "external store"),
    ],
)
def test_the_result_names_the_store(protocol: str, external: bool, store: str) -> None:
    result = run_without_faults(protocol, {"name": "database-primary", "external": external}, duration="1s")

    assert result._summary.system.endswith(f"database-primary ({store})")


def test_the_result_says_that_a_service_replaces_the_workload() -> None:
    scenario = {
        "duration": "1s",
        "protocol": "tests.addons.hosted.lock:PAYING",
        "workload": "job-scheduler",
    }

    assert topology_of(leadersim.load(scenario)).start_record.system.endswith("instead of job-scheduler")
