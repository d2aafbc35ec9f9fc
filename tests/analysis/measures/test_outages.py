"""Outages on hand-made runs: their kind, their cause, and the recovery bound."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from analysis.measures.metrics import Metrics
from analysis.measures.outages import Transition
from sim.trace.records import (
    ClockChanged,
    FaultEnded,
    Followed,
    Led,
    LinksCut,
    Paused,
    Record,
    Resumed,
    RunEnded,
    Served,
    Stalled,
    Started,
)
from tests.support.handmade_runs import BOUND, END, RECOVERY, crash, fault, isolation, recorded, run

SERVICE: list[Record] = [Led(5, "a", 1), Served(8, "a", 1)]
SUCCESSOR: list[Record] = [Led(45, "b", 2), Served(47, "b", 2)]
STEPS_DOWN = Followed(40, "a", 1, "no majority")


def measured(*events: Record, **cluster: Any) -> Metrics:
    """Return the metrics of a run in which a is effective from 8 on."""
    return Metrics(run(recorded(*SERVICE, *events, **cluster)))


def outages(*events: Record, **cluster: Any) -> list[Transition]:
    """Return the outages of such a run."""
    return measured(*events, **cluster).facts.outages


def test_a_failover_lasts_from_one_effective_leader_to_the_next() -> None:
    """Its election is over when the next leader is elected."""
    (outage,) = outages(fault(40, 0, "crash", "a"), *crash(40, "a", 1), *SUCCESSOR)

    assert (outage.from_ns, outage.to_ns, outage.kind, outage.cause) == (40, 47, "failover", "crash")
    assert (outage.election_ns, outage.recovery_ns, outage.downtime_ns) == (5, 7, 7)


def test_the_start_of_a_run_is_not_an_outage() -> None:
    """A run without any leader has none either, but all of it is downtime."""
    never = Metrics(run(recorded()))

    assert outages() == never.facts.outages == []
    assert (never["downtime"], never["availability"], never["not_recovered"]) == (END / 1e9, 0, 1)


def test_the_same_leadership_resuming_is_no_failover() -> None:
    """The same node in a new leadership is one, even under the same term."""
    paused = measured(Paused(40, "a"), Resumed(50, "a"))
    regained = measured(STEPS_DOWN, Led(44, "a", 1))

    assert [outage.kind for outage in paused.facts.outages] == ["interruption"]
    assert (paused["failover_time"], paused["longest_outage"], paused["leadership_lost"]) == (None, 10e-9, 0)
    assert (regained["failover_time"], regained["leadership_lost"], regained["leader_changes"]) == (
        4e-9,
        1,
        0,
    )


def test_election_and_failover_are_censored_separately() -> None:
    """b is elected, but has not served when the run ends."""
    metrics = measured(*crash(40, "a", 1), Led(99, "b", 2))

    assert (metrics["election_time"], metrics["failover_time"]) == (59e-9, None)
    assert (metrics.at_least("failover_time"), metrics["not_recovered"]) == (60e-9, 1)


def test_outages_are_never_merged() -> None:
    """One unit of service separates the two."""
    flapping = outages(Paused(20, "a"), Resumed(30, "a"), Paused(31, "a"), Resumed(40, "a"))

    assert [(outage.from_ns, outage.to_ns) for outage in flapping] == [(20, 30), (31, 40)]


@pytest.mark.parametrize("extension", [0, 50, 5000])
def test_an_extension_does_not_change_downtime_or_availability(extension: int) -> None:
    """They count from the first leader at 8 to the duration of 100."""
    records = recorded(*SERVICE, *crash(54, "a", 1))
    metrics = Metrics(run([*records[:-1], RunEnded(END + extension, "no leader")]))

    assert (metrics["downtime"], metrics["availability"]) == pytest.approx((46e-9, 0.5), rel=1e-9, abs=0)
    assert metrics.at_least("failover_time") == (46 + extension) / 1e9


def test_a_run_that_was_stopped_has_not_failed_to_recover() -> None:
    """Its failover is censored all the same."""
    metrics = Metrics(run([*recorded(*SERVICE, *crash(40, "a", 1))[:-1], RunEnded(45, "stop_when")]))

    assert (metrics["not_recovered"], metrics.at_least("failover_time")) == (0, 5e-9)


def test_a_handover_is_begun_by_a_planned_fault_on_the_leader() -> None:
    """Releasing the lock on being stopped is a handover too, and not idle time."""
    released = Followed(40, "a", 1, "released")

    assert outages(fault(38, 0, "transfer", "a"), STEPS_DOWN, *SUCCESSOR)[0].kind == "handover"
    assert outages(fault(38, 0, "transfer", "b"), STEPS_DOWN, *SUCCESSOR)[0].kind == "failover"
    assert (
        outages(fault(40, 0, "transfer", "a"), released, Led(41, "b", 2), Served(42, "b", 2))[0].kind
        == "handover"
    )


def test_a_released_lock_is_idle_unless_a_fault_delays_the_next_holder() -> None:
    """A lock that is never acquired again is an outage in any case."""
    released, waiter_dies = Followed(40, "a", 1, "released"), [fault(39, 0, "crash", "c"), *crash(39, "c")]
    idle = measured(released, *SUCCESSOR)

    assert (idle["outages"], idle["downtime"], idle["acquire_time"], idle["leadership_lost"]) == (
        0,
        0,
        7e-9,
        0,
    )
    assert outages(*waiter_dies, released, Led(41, "b", 2), Served(40 + BOUND, "b", 2)) == []
    assert [outage.duration_ns for outage in outages(*waiter_dies, released, *SUCCESSOR)] == [7]
    assert [outage.recovered for outage in outages(released)] == [False]


DISK, DISK_ENDS = fault(12, 0, "disk", "a"), FaultEnded(30, 0, "disk", ("a",))
FOLLOWER, OTHER = fault(13, 1, "crash", "b"), fault(14, 2, "crash", "c")


@pytest.mark.parametrize(
    ("before", "cause"),
    [
        ([], "none"),
        ([DISK], "disk"),
        ([DISK, DISK_ENDS], "disk"),
        ([DISK, replace(DISK_ENDS, at_ns=13)], "unknown"),
        ([FOLLOWER], "unknown"),
        ([DISK, FOLLOWER], "disk"),
        ([DISK, FOLLOWER, OTHER], "crash"),
        ([fault(20, 0, "isolate", "b"), FaultEnded(39, 0, "isolate", ("b",))], "isolate"),
        ([replace(fault(39, 0, "crash"), missed=True)], "none"),
        ([fault(14, 0, "clock", "a"), ClockChanged(14, "a", 9, 0.0)], "unknown"),
        ([fault(14, 0, "clock", "a"), ClockChanged(14, "a", 0, 5.0)], "clock"),
    ],
)
def test_the_cause_of_an_outage(before: list[Record], cause: str) -> None:
    """A fault that ended recently counts. "none" needs a run that no fault has touched so far."""
    assert outages(*before, STEPS_DOWN, *SUCCESSOR)[0].cause == cause


def test_a_fault_is_not_the_cause_of_what_precedes_it_or_befalls_a_later_leader() -> None:
    """b is elected well after the disk fault has ended, and steps down shortly before a crash."""
    disk = [fault(20, 0, "disk", "b"), FaultEnded(33, 0, "disk", ("b",))]
    successor = [Followed(34, "a", 1, "x"), Led(40, "b", 2), Served(41, "b", 2), Followed(44, "b", 2, "x")]

    assert outages(*disk, *successor, fault(46, 1, "crash", "b"))[1].cause == "unknown"


def test_a_write_may_be_under_way_when_the_fault_strikes() -> None:
    """The outage is then dated from a moment before its cause."""
    disk = fault(22, 0, "disk", "a")
    (outage,) = outages(disk, Stalled(40, "a", 1, 20))

    assert (outage.from_ns, outage.to_ns, outage.fault) == (20, 40, disk)


DEAD = crash(20, "a", 1)
SLOW = fault(10, 0, "degrade", "a", "b", "c")


@pytest.mark.parametrize(
    ("events", "timeouts"),
    [
        (DEAD, 1),
        ([*DEAD, Led(65, "b", 2), Served(19 + RECOVERY, "b", 2)], 0),
        ([*DEAD, Led(65, "b", 2), Served(20 + RECOVERY, "b", 2)], 1),
        (crash(END - RECOVERY + 1, "a", 1), 0),
        ([*DEAD, *crash(20, "b")], 0),
        ([*DEAD, *crash(20, "b"), Started(END - RECOVERY, "b", 1)], 1),
        ([*DEAD, *crash(20, "b"), Started(END - RECOVERY + 1, "b", 1)], 0),
        ([SLOW, *DEAD], 0),
        ([SLOW, *DEAD, FaultEnded(END - RECOVERY, 0, "degrade", SLOW.targets)], 1),
        ([LinksCut(20, isolation("a"))], 1),
        ([LinksCut(20, (("b", "a"), ("c", "a")))], 0),
    ],
)
def test_the_recovery_bound_runs_only_while_no_fault_prevents_a_leader(
    events: list[Record], timeouts: int
) -> None:
    """A lost majority, a degraded network and a one-way partition all may prevent one."""
    assert measured(*events)["recovery_timeouts"] == timeouts


def test_a_bully_coordinator_needs_no_majority() -> None:
    """The last node serves on, and could be elected alone."""
    assert outages(*crash(20, "b"), *crash(20, "c"), quorum="none") == []
    assert measured(*DEAD, *crash(20, "b"), quorum="none")["recovery_timeouts"] == 1
