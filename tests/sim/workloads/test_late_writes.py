"""Requests to a store travel over TCP, so a partition delays a write instead of dropping it."""

from typing import Any

import pytest

from leadersim import Result, load, run
from leadersim._explain.chain import causal_chain
from protocols.api import SECOND
from sim.workloads.connection_pool import MAX_IDLE
from tests.support.faults import scenario
from tests.support.verdicts import list_reasons
from tests.support.workload_bench import Bench

LEASE = {"name": "lock-server", "nodes": 2, "ttl": "3s"}
ISOLATION = {"at": "5s", "isolate": "leader", "for": "8s"}
"""TCP retransmits 0.2, 0.4, 0.8, ... and 12.8 s after it first sent, so a write arrives at about 18 s."""
FOR_GOOD = {"at": "5s", "isolate": "leader"}
WORKLOADS: dict[str, dict[str, Any]] = {  # in each, the first request after 5 s is a write
    "external-store": {},
    "job-scheduler": {},
    "config-updates": {},
    "distributed-lock": {"hold": ["700ms", "700ms"], "gap": "1ms", "resign": False},
    "rate-limiter": {"work": "400ms", "limit": 100},
    "database-primary": {"work": "400ms", "rate": "10/s", "keys": 100},
}


def isolated(
    name: str = "external-store", duration: str = "20s", fenced: bool = False, **parts: Any
) -> Result:
    """Run a workload whose leader is isolated for longer than its lease."""
    workload = {"name": name, "fenced": fenced, **WORKLOADS[name]}
    return run(scenario([ISOLATION], duration=duration, protocol=LEASE, workload=workload) | parts)


def codes(result: Result) -> set[str]:
    """Return the codes of the findings."""
    return {finding.code for finding in result.findings}


@pytest.mark.parametrize("name", WORKLOADS)
def test_write_arrives_after_the_partition_and_a_run_that_ends_before_is_inconclusive(name: str) -> None:
    """A run waits for the write beyond its duration, unless the partition never ends."""
    short, long = isolated(name, "15s", faults=[FOR_GOOD]), isolated(name, "15s")

    assert short.metrics["stale_writes"] == long.metrics["split_brain_time"] == 0
    assert short.metrics["at_end.pending_writes"] == (long.metrics["stale_writes"] or 0) > 0
    assert "stale-writes-pending" in codes(short) - codes(long)
    assert short.status == "inconclusive"
    assert "stale-write" in list_reasons(long.verdict)


@pytest.mark.parametrize("name", WORKLOADS)
def test_fenced_store_rejects_the_late_write_and_needs_no_warning(name: str) -> None:
    short, long = isolated(name, "15s", fenced=True), isolated(name, fenced=True)

    assert "stale-writes-pending" not in codes(short)
    assert long.verdict.status == "pass"
    assert (long.metrics["rejected_writes"] or 0) > 0


@pytest.mark.parametrize(("end", "stale"), [("crash", 1), ("power_off", 0)])
def test_write_outlives_its_process_but_not_its_machine(end: str, stale: int) -> None:
    faults = [ISOLATION, {"at": "5500ms", end: "leader"}]

    assert isolated(faults=[FOR_GOOD, faults[1]]).metrics["at_end.pending_writes"] == stale
    assert isolated(faults=faults).metrics["stale_writes"] == stale


@pytest.mark.parametrize(("length", "stale"), [("45s", 1), ("60s", 0)])
def test_closed_connection_is_given_up_as_on_linux(length: str, stale: int) -> None:
    result = isolated(duration="120s", faults=[{**ISOLATION, "for": length}])

    assert (result.metrics["stale_writes"], result.metrics["at_end.pending_writes"]) == (stale, 0)


def test_write_that_has_arrived_is_not_pending_although_it_was_never_acknowledged() -> None:
    deaf = {"at": "5s", "cut": {"from": ["r1"], "to": "leader"}}
    result = isolated(faults=[deaf, {"at": "6s", "crash": "leader"}])

    assert result.metrics["leader_changes"] == 1
    assert "stale-writes-pending" not in codes(result)


def test_late_writes_are_few_even_after_the_pool_has_grown() -> None:
    slow_store = {"at": "3s", "pause": "r1", "for": "1s"}
    result = isolated(workload={"name": "external-store", "rate": "100/s"}, faults=[slow_store, ISOLATION])

    assert 1 <= (result.metrics["stale_writes"] or 0) <= MAX_IDLE + 1  # one may be in use


def test_leader_that_survives_a_partition_does_not_wait_for_the_back_off() -> None:
    """The leader writes every 0.1 s."""
    result = isolated(protocol={**LEASE, "ttl": "60s"})

    assert result.metrics["leader_changes"] == 0
    assert result.metrics["downtime"] == pytest.approx(8, abs=0.2)


def test_timeouts_allow_for_a_slow_network() -> None:
    """Electing takes under 1 s, and the first write one and a half round trips. Ten a second follow."""
    result = isolated(
        duration="40s", faults=[], protocol={"name": "raft", "nodes": 1}, network={"latency": "3s"}
    )

    assert (result.metrics["accepted_writes"] or 0) >= 10 * (40 - 1 - 9)


def test_stale_writes_can_be_allowed_without_being_required() -> None:
    assert isolated(expect={"stale_writes": ">= 0"}).verdict.status == "unsafe_as_expected"


def test_late_write_of_a_lock_holder_is_applied_although_it_has_held_the_lock_again() -> None:
    bench = Bench("distributed-lock", False)
    bench.write(10, "n1", 1, "enter", 1)
    bench.write(20, "n1", 3, "enter", 2)
    bench.write(30, "n1", 3, "leave", 2, 0)
    bench.write(40, "n1", 1, "leave", 1, 0)

    assert bench.anomalies()["updates_lost"] == 1


def test_late_copy_of_an_executed_request_is_no_stale_write() -> None:
    bench = Bench("config-updates", False)
    bench.write(10, "n1", 1, 1)
    bench.write(20, "n2", 2, 2)
    bench.write(30, "n1", 1, 1)

    assert bench.judged == [(1, True), (2, True)]
    assert bench.read(40, "n2", 2).result == 2


def test_explanation_tells_that_the_write_was_sent_in_time_and_arrived_late() -> None:
    values = scenario([ISOLATION], duration="20s", protocol=LEASE, workload={"name": "external-store"})
    facts = run(values, trace="full").metrics.facts
    steps = {step.key: step for step in causal_chain(facts.run, facts.stale_writes[0])}

    assert 5 <= steps["chain-write-sent"].at_ns / SECOND <= 5.1
    assert steps["chain-write-retransmitted"].fields["delay"] == pytest.approx(12.8, rel=0.05)


@pytest.mark.parametrize(
    ("protocol", "status"), [("zookeeper", "unsafe_as_expected"), ("lock-server", "fail")]
)
def test_another_protocol_does_not_inherit_the_allowances_of_an_example(protocol: str, status: str) -> None:
    assert run(load("killed-and-cut-off", protocol=protocol)).verdict.status == status
