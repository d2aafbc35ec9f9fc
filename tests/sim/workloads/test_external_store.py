"""The external store: the leader's writes, fencing tokens, and their durability."""

from dataclasses import replace
from typing import Any

import pytest

from protocols.api import MS
from sim.cluster.cluster import Cluster
from sim.trace.records import BecameLeader, Violated, WriteReachedStore
from sim.workloads.external_store import Parameters, check
from sim.workloads.resource import StoreReply, StoreWrite
from tests.support.faults import at, of, world
from tests.support.workload_bench import Bench

WRITES: dict[str, Any] = {"name": "external-store", "rate": "10/s"}


def test_unfenced_store_accepts_a_stale_write() -> None:
    """The anomaly that split brain causes is reported as stale_write."""
    bench = Bench("external-store", False)
    for time, term in ((10, 1), (20, 2), (30, 1), (40, 1)):
        bench.write(time, "n1", term)

    assert bench.judged == [(1, True), (2, True), (1, True), (1, True)]
    assert [record.property for record in of(bench.cluster, Violated)] == ["stale_write"]
    stale = of(bench.cluster, WriteReachedStore)
    assert [(record.term, record.highest, record.accepted) for record in stale] == [(1, 2, True)] * 2
    assert bench.anomalies() == {"stale_writes": 2}


def test_write_is_stale_from_the_successors_first_read_on() -> None:
    """The new leader acts on what it has read; it would miss a later write by the old one."""
    bench = Bench("external-store", False)
    bench.write(10, "n1", 1)
    bench.read(20, "n2", 2)
    bench.write(30, "n1", 1)

    assert [record.property for record in of(bench.cluster, Violated)] == ["stale_write"]
    assert [(record.term, record.highest) for record in of(bench.cluster, WriteReachedStore)] == [(1, 2)]
    assert bench.anomalies() == {"stale_writes": 1}


def test_fenced_store_rejects_a_stale_write_and_says_so() -> None:
    bench = Bench("external-store", True)
    answers = [bench.write(time, "n1", term) for time, term in ((10, 1), (20, 2), (30, 1), (40, 2))]

    assert answers == [
        StoreReply(1, True),
        StoreReply(2, True),
        StoreReply(3, False),
        StoreReply(4, True),
    ]
    assert bench.judged == [(1, True), (2, True), (1, False), (2, True)]
    assert of(bench.cluster, Violated) == []
    assert bench.cluster.writes_accepted == 3
    assert bench.anomalies() == {"stale_writes": 0}


def test_fence_waits_for_the_disk_before_a_write_takes_effect() -> None:
    """A write under a new term takes effect when the term is durable, later ones in their order."""
    bench = Bench("external-store", True, fsync="20ms")
    for time, term in ((10, 5), (15, 5), (20, 4)):
        bench.send(time, "n1", StoreWrite, term)

    assert at(bench.cluster, 29).writes_accepted == 0
    at(bench.cluster, 31)
    assert bench.judged == [(5, True), (5, True), (4, False)]
    assert bench.answered == [30, 30, 30]


def test_fence_survives_a_crash_of_the_store() -> None:
    bench = Bench("external-store", True, {"at": "50ms", "crash": "r1", "for": "10ms"})
    bench.write(10, "n1", 5)
    bench.write(70, "n1", 4)

    assert bench.judged == [(5, True), (4, False)]


def test_store_that_crashes_before_its_fsync_loses_write_and_term_together() -> None:
    """Had the write counted and the term been lost, the older term would be accepted after the newer."""
    saving = {"event": "saving", "record": "admitted"}
    crash = {"when": saving, "crash": "that node", "for": "10ms"}
    bench = Bench("external-store", True, crash, fsync="20ms")
    bench.send(10, "n1", StoreWrite, 5)
    bench.send(50, "n1", StoreWrite, 4)
    at(bench.cluster, 100)

    assert bench.judged == [(4, True)]
    assert of(bench.cluster, Violated) == []


# Who writes ------------------------------------------------------------------------------------------


def effects(cluster: Cluster) -> list[tuple[int, str, int]]:
    """Collect (time in ms, node, term) of all that the store judges from now on."""
    found: list[tuple[int, str, int]] = []
    cluster.trace.listen(
        "store_write", lambda store, node, term, *rest: found.append((cluster.now // MS, node, term))
    )
    return found


def test_leader_writes_at_its_rate_under_its_term() -> None:
    cluster = world(workload=WRITES)
    found = effects(cluster)
    at(cluster, 5000)
    led = of(cluster, BecameLeader)[0]
    expected = [led.at_ns // MS + 1 + 100 * number for number in range(len(found))]

    assert {(node, term) for _, node, term in found} == {(led.node, led.term)}
    assert [time for time, _, _ in found] == expected
    assert len(found) >= 40


def test_work_lies_between_the_check_and_the_write() -> None:
    """A crash in between loses the write; a pause in between delays it, even past the end of leadership."""
    cluster = world([{"at": "4s", "pause": "leader", "for": "2s"}], workload={**WRITES, "work": "90ms"})
    found = effects(cluster)
    at(cluster, 3999)
    first = of(cluster, BecameLeader)[0]
    at(cluster, 7000)
    late = [time for time, node, term in found if term == first.term and time > 4100]

    assert found[0][0] == first.at_ns // MS + 91
    # One that was at work when the pause began; a second one if it wakes up to its own timer first.
    assert 1 <= len(late) <= 2
    assert late[0] == 6001


def test_deposed_leader_stops_writing() -> None:
    cluster = world([{"at": "4s", "isolate": "leader", "for": "2s"}], workload=WRITES)
    found = effects(cluster)
    at(cluster, 10_000)
    first = of(cluster, BecameLeader)[0]
    *_, last, retransmitted = (time for time, _, term in found if term == first.term)

    assert {term for _, _, term in found} == {record.term for record in of(cluster, BecameLeader)}
    assert len(of(cluster, BecameLeader)) == 2
    assert last < 6100
    assert 7200 < retransmitted < 7400  # sent at about 4 s, and again after 0.2, 0.4, ... and 3.2 s


@pytest.mark.parametrize(("work", "mistakes"), [(0, 0), (99, 0), (100, 1), (200, 1)])
def test_work_must_fit_between_two_writes(work: int, mistakes: int) -> None:
    assert len(list(check(replace(Parameters(), work=work * MS)))) == mistakes
