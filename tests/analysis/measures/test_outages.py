"""Outages on synthetic runs: their weight, their cause, and the recovery bound."""

from dataclasses import replace
from typing import Any

import pytest

from analysis.measures.metrics import Metrics
from analysis.measures.outage_reasons import OutageReason
from analysis.measures.outages import Outage
from protocols.quorum_rules import NoQuorum, QuorumRules
from sim.trace.records import (
    BecameLeader,
    ClientFailed,
    FaultEnded,
    LinksCut,
    LostLeadership,
    Paused,
    ReadyToServe,
    Record,
    Resumed,
    RunEnded,
    Started,
    WriteStalled,
)
from tests.support.synthetic_runs import (
    BOUND,
    END,
    RECOVERY,
    TO_ELECT,
    TO_SERVE,
    crash,
    crash_fault,
    elected,
    fault,
    isolate_fault,
    isolation,
    isolation_ends,
    pause_fault,
    recorded,
    run,
)

SERVICE: list[Record] = [BecameLeader(5, "a", 1), ReadyToServe(8, "a", 1)]
SUCCESSOR: list[Record] = [BecameLeader(45, "b", 2), ReadyToServe(47, "b", 2)]
STEPS_DOWN = LostLeadership(40, "a", 1, "no majority")
UNRELATED = fault(9, 9, "disk", "c")


def measured(*events: Record, **cluster: Any) -> Metrics:
    """Return the metrics of a run in which a is effective from 8 on."""
    return Metrics(run(recorded(*SERVICE, *events, **cluster)))


def outages(*events: Record, **cluster: Any) -> list[Outage]:
    """Return the outages of such a run."""
    return measured(*events, **cluster).facts.outages


def test_an_outage_lasts_from_one_effective_leader_to_the_next() -> None:
    """The election at 45 does not end it."""
    assert outages(*crash_fault(40, "a", 1), *SUCCESSOR) == [
        Outage(
            from_ns=40, to_ns=47, recovered=True, unserved=1, downtime_ns=7,
            fault=fault(40, 0, "crash", "a"), cause="crash", leader_change=True,
        )
    ]  # fmt: skip


def test_the_start_of_a_run_is_not_an_outage() -> None:
    """A run without any leader has none either, but all of it is downtime."""
    never = Metrics(run(recorded()))

    assert outages() == never.facts.outages == []
    assert (never["downtime"], never["availability"], never["not_recovered"]) == (END / 1e9, 0, 1)


def test_a_leader_that_resumes_had_an_outage_but_no_failover() -> None:
    metrics = measured(*pause_fault(40, 50, "a"))

    assert [(outage.cause, outage.leader_change) for outage in metrics.facts.outages] == [("pause", False)]
    assert (metrics["failover_time"], metrics["longest_outage"], metrics["leadership_lost"]) == (
        None,
        10e-9,
        0,
    )


def test_outages_without_failed_requests_are_never_merged() -> None:
    """One unit of service separates the two."""
    flapping = outages(Paused(20, "a"), Resumed(30, "a"), Paused(31, "a"), Resumed(40, "a"))

    assert [(outage.from_ns, outage.to_ns) for outage in flapping] == [(20, 30), (31, 40)]


@pytest.mark.parametrize("extension", [0, 50, 5000])
def test_an_extension_does_not_change_downtime_or_availability(extension: int) -> None:
    """They count from the first leader at 8 to the duration of 100."""
    records = recorded(*SERVICE, *crash_fault(54, "a", 1))
    metrics = Metrics(run([*records[:-1], RunEnded(END + extension, "no leader")]))

    assert (metrics["downtime"], metrics["availability"]) == pytest.approx((46e-9, 0.5), rel=1e-9, abs=0)
    assert metrics.at_least("failover_time") == (46 + extension) / 1e9


def test_a_run_that_was_stopped_before_the_election_has_not_recovered() -> None:
    """Its failover is censored."""
    metrics = Metrics(run([*recorded(*SERVICE, *crash_fault(40, "a", 1))[:-1], RunEnded(45, "stop_when")]))

    assert (metrics["not_recovered"], metrics.at_least("failover_time")) == (1, 5e-9)


@pytest.mark.parametrize(("at", "count"), [(END, 1), (END + 1, 0)])
def test_an_outage_that_begins_during_the_extension_is_left_out(at: int, count: int) -> None:
    records = recorded(*SERVICE, *crash(at, "a", 1))[:-1]

    assert Metrics(run([*records, RunEnded(END + 20, "no leader")]))["outages"] == count


# Clients -----------------------------------------------------------------------------------------


def test_an_outage_is_weighted_by_the_share_of_the_clients_that_it_affects() -> None:
    """One client of four is cut off from 20 to 60, and two more from 32 to 40: 40 / 4 + 8 * 2 / 4 = 14."""
    metrics = measured(
        *isolate_fault(20, "a", "k"), *isolate_fault(32, "a", "lm", number=1),
        *isolation_ends(40, "a", "lm", number=1), *isolation_ends(60, "a", "k"), clients="klmn",
    )  # fmt: skip
    (outage,) = metrics.facts.outages

    assert (outage.from_ns, outage.to_ns, outage.unserved, outage.downtime_ns) == (20, 60, 14 / 40, 14)
    assert (outage.fault, outage.leader_change) == (fault(20, 0, "isolate", "a"), False)
    assert (metrics["downtime"], metrics["longest_outage"]) == (14e-9, 40e-9)
    assert metrics["availability"] == pytest.approx(1 - 14 / 92)


@pytest.mark.parametrize(("rules", "downtime"), [(TO_SERVE, 28 + 12 * 3 / 4), (TO_ELECT, 28 / 4)])
def test_clients_that_stay_with_the_old_leader_are_served_only_if_it_can_act_alone(
    rules: QuorumRules, downtime: float
) -> None:
    """From 20 to 60, a and three clients of four are on one side of a partition. b is effective from 48."""
    sides = tuple(link for node in "aklm" for link in isolation(node, "bcn"))
    metrics = measured(LinksCut(20, sides), *elected(48, "b", 2), clients="klmn", rules=rules, end=60)

    assert metrics["downtime"] == downtime / 1e9


def test_a_run_has_recovered_if_some_client_is_served() -> None:
    metrics = measured(*isolate_fault(20, "a", "k"), clients="kl")

    assert (metrics["not_recovered"], metrics["downtime"]) == (0, 40e-9)
    assert (metrics["longest_outage"], metrics.at_least("longest_outage")) == (None, 80e-9)


def test_unreachable_clients_suspend_the_recovery_bound() -> None:
    """No protocol replaces a leader that has its quorum."""
    metrics = measured(*isolate_fault(20, "a", "k"), clients="k")

    assert (metrics["not_recovered"], metrics["recovery_timeouts"]) == (1, 0)


# Failed requests ---------------------------------------------------------------------------------


def failing(since: int, until: int, client: str = "k") -> ClientFailed:
    """Return the record of a client that fails between two times."""
    return ClientFailed(until, client, since, until)


def test_a_client_whose_requests_fail_is_not_served_although_it_reaches_the_leader() -> None:
    """One client of two fails from 20 to 60, and the other from 30 to 40: 40 / 2 + 10 / 2 = 25."""
    metrics = measured(failing(30, 40, "l"), failing(20, 60), clients="kl")
    (outage,) = metrics.facts.outages

    assert (outage.from_ns, outage.to_ns, outage.downtime_ns, outage.leader_change) == (20, 60, 25, False)
    assert (outage.reason, outage.reason_downtime_ns, metrics["downtime"]) == (
        OutageReason.FAILING,
        25,
        25e-9,
    )


def test_a_client_that_is_both_cut_off_and_failing_counts_once() -> None:
    """k is cut off from 20 to 40 and fails from 30 to 50. l fails from 24 to 28: 30 / 2 + 4 / 2 = 17."""
    events = [*isolate_fault(20, "a", "k"), failing(24, 28, "l"), *isolation_ends(40, "a", "k")]

    assert measured(*events, failing(30, 50), clients="kl")["downtime"] == 17e-9


@pytest.mark.parametrize(
    ("failures", "listed"),
    [
        pytest.param([(20, 20 + BOUND)], [], id="as long as the timeout"),
        pytest.param([(20, 21 + BOUND)], [(20, 21 + BOUND)], id="longer than the timeout"),
        pytest.param([(20, 22), (21 + BOUND, 30)], [(20, 30)], id="less than the timeout apart"),
        pytest.param([(20, 30), (30 + BOUND, 50)], [(20, 30), (30 + BOUND, 50)], id="the timeout apart"),
    ],
)
def test_close_failures_are_one_outage_and_a_short_one_only_adds_downtime(
    failures: list[tuple[int, int]], listed: list[tuple[int, int]]
) -> None:
    metrics = measured(*(failing(since, until) for since, until in failures), clients="k")

    assert [(outage.from_ns, outage.to_ns) for outage in metrics.facts.outages] == listed
    assert metrics["downtime"] == sum(until - since for since, until in failures) / 1e9


def test_a_short_outage_is_listed_if_a_leader_was_lacking_in_any_part_of_it() -> None:
    (outage,) = outages(failing(20, 21), Paused(22, "a"), Resumed(23, "a"), failing(22, 24), clients="k")

    assert (outage.from_ns, outage.to_ns, outage.downtime_ns) == (20, 24, 3)


def test_failures_that_last_to_the_end_are_a_censored_outage_and_no_recovery() -> None:
    """An outage that is still going on counts, however short it is so far."""
    metrics = measured(failing(END - 2, END), clients="k")

    assert (metrics["longest_outage"], metrics.at_least("longest_outage")) == (None, 2e-9)
    assert (metrics["not_recovered"], metrics["recovery_timeouts"]) == (1, 0)


# Released locks ----------------------------------------------------------------------------------

RELEASED = LostLeadership(40, "a", 1, "released", released=True)


def test_a_released_lock_is_available() -> None:
    metrics = measured(RELEASED, *elected(44, "b", 2))

    assert (metrics["outages"], metrics["downtime"], metrics["acquire_time"]) == (0, 0, 4e-9)
    assert (metrics["leadership_lost"], metrics["leader_changes"]) == (0, 0)


@pytest.mark.parametrize(
    ("events", "expected"),
    [
        pytest.param([RELEASED, *elected(42, "b", 2), Paused(43, "b")], [(43, END)], id="acquired again"),
        pytest.param([RELEASED], [(40, END)], id="never acquired"),
        pytest.param(
            [fault(39, 0, "disk", "c"), RELEASED, *elected(40 + BOUND, "b", 2)], [], id="at the acquire bound"
        ),
        pytest.param(
            [fault(39, 0, "disk", "c"), RELEASED, *elected(47, "b", 2)],
            [(40, 47)],
            id="beyond that bound",
        ),
        pytest.param([RELEASED, *elected(47, "b", 2)], [], id="as long as is usual without a fault"),
        pytest.param([RELEASED, *crash(42, "b"), *crash(42, "c")], [(40, END)], id="without a majority"),
    ],
)
def test_a_released_lock_is_available_only_for_a_while(
    events: list[Record], expected: list[tuple[int, int]]
) -> None:
    assert [(outage.from_ns, outage.to_ns) for outage in outages(*events)] == expected


def test_the_wait_for_a_lock_that_is_never_acquired_again_is_censored() -> None:
    assert measured(RELEASED).at_least("acquire_time") == (END - 40) / 1e9


# Causes ------------------------------------------------------------------------------------------

DISK, DISK_ENDS = fault(12, 0, "disk", "a"), FaultEnded(30, 0, "disk", ("a",))
STALL = WriteStalled(90, "a", 1, 70, 90)


@pytest.mark.parametrize(
    ("before", "cause"),
    [
        pytest.param([], "none", id="no fault"),
        pytest.param([replace(fault(39, 0, "crash"), missed=True)], "none", id="a fault that missed"),
        pytest.param([DISK], "disk", id="the only fault"),
        pytest.param([DISK, replace(DISK_ENDS, at_ns=70 - RECOVERY)], "disk", id="ended recently"),
        pytest.param([DISK, replace(DISK_ENDS, at_ns=69 - RECOVERY)], "unknown", id="ended long ago"),
        pytest.param([UNRELATED, DISK], "unknown", id="two faults"),
        pytest.param([UNRELATED, *crash_fault(71, "c")], "unknown", id="a harmless fault at that time"),
        pytest.param([fault(70 + BOUND, 0, "disk", "a")], "disk", id="during the write"),
        pytest.param([fault(71 + BOUND, 0, "disk", "a")], "none", id="after the write was overdue"),
    ],
)
def test_a_stall_is_blamed_on_a_fault_only_if_there_is_no_other(before: list[Record], cause: str) -> None:
    """The trace shows only that a write from 70 was late, so a fault is named only if there is no other."""
    (outage,) = outages(*before, STALL)

    assert (outage.from_ns, outage.to_ns, outage.cause, outage.leader_change) == (70, 90, cause, False)


def test_an_outage_is_caused_by_the_fault_that_began_it() -> None:
    """The crash of b leaves a majority, and that of c does not."""
    (outage,) = outages(*crash_fault(38, "b"), *crash_fault(40, "c", number=1), Started(60, "c", 1))

    assert (outage.from_ns, outage.to_ns, outage.fault) == (40, 60, fault(40, 1, "crash", "c"))


def test_the_crash_of_a_replaced_leader_is_the_cause_of_the_outage_of_its_clients() -> None:
    """The client k reaches only a, which goes on serving it beside b. The crash begins no leader change."""
    split = [*isolate_fault(20, "a"), *isolate_fault(20, "k", "bc", number=1), *elected(30, "b", 2)]
    (outage,) = outages(*split, *crash_fault(60, "a", 1, number=2), clients="kl", rules=TO_ELECT)

    assert (outage.from_ns, outage.unserved, outage.fault) == (60, 0.5, fault(60, 2, "crash", "a"))


def test_a_fault_that_adds_to_an_outage_is_not_its_cause() -> None:
    second = replace(UNRELATED, fault=UNRELATED.fault + 1)
    (outage,) = outages(UNRELATED, second, WriteStalled(30, "a", 1, 20, 30), *pause_fault(30, 40, "a"))

    assert (outage.from_ns, outage.to_ns, outage.cause) == (20, 40, "unknown")


def test_an_outage_during_a_leader_change_has_the_fault_of_that_change() -> None:
    """The holder is cut off from the lock servers at 20, and serves its client until it steps down."""
    events = [UNRELATED, *isolate_fault(20, "a"), STEPS_DOWN, *SUCCESSOR]
    (outage,) = outages(*events, clients="k", rules=TO_ELECT)

    assert (outage.from_ns, outage.to_ns, outage.cause, outage.leader_change) == (40, 47, "isolate", True)


def test_an_outage_during_a_change_of_unknown_cause_has_no_cause_either() -> None:
    """Two faults are in effect, and neither has impaired the leader."""
    (outage,) = outages(UNRELATED, DISK, STEPS_DOWN, *SUCCESSOR)

    assert (outage.fault, outage.cause, outage.leader_change) == (None, "unknown", True)


def test_an_outage_before_a_leader_change_is_not_part_of_it() -> None:
    """The crash comes only one unit after the pause has ended."""
    found = outages(*pause_fault(37, 39, "a"), *crash_fault(40, "a", 1, number=1), *SUCCESSOR)

    assert [(outage.cause, outage.leader_change, outage.downtime_ns) for outage in found] == [
        ("pause", False, 2),
        ("crash", True, 7),
    ]


def test_a_stall_within_the_client_timeout_of_a_failover_continues_its_outage() -> None:
    (outage,) = outages(*crash_fault(40, "a", 1), *SUCCESSOR, WriteStalled(60, "b", 2, 46 + BOUND, 60))

    assert (outage.from_ns, outage.to_ns, outage.downtime_ns) == (40, 60, 20 - (BOUND - 1))


def test_an_outage_after_a_leader_change_is_not_part_of_it() -> None:
    events = [UNRELATED, *crash_fault(40, "a", 1), *SUCCESSOR, WriteStalled(60, "b", 2, 47 + BOUND, 60)]

    assert [(outage.cause, outage.leader_change) for outage in outages(*events)] == [
        ("crash", True),
        ("unknown", False),
    ]


@pytest.mark.parametrize(("healed", "leader_change"), [(47 + BOUND, True), (48 + BOUND, False)])
def test_an_outage_that_outlasts_its_leader_change_is_not_part_of_it(
    healed: int, leader_change: bool
) -> None:
    """b is effective from 47, but the client k reaches it only later."""
    cut, heals = isolate_fault(30, "b", "k", number=1), isolation_ends(healed, "b", "k", number=1)
    (outage,) = outages(*cut, *crash_fault(40, "a", 1), *SUCCESSOR, *heals, clients="kl")

    assert (outage.to_ns, outage.cause, outage.leader_change) == (healed, "crash", leader_change)


# The recovery bound ------------------------------------------------------------------------------

DEAD = crash(20, "a", 1)
SLOW = fault(10, 0, "degrade", "a", "b", "c")


@pytest.mark.parametrize(
    ("events", "timeouts"),
    [
        (DEAD, 1),
        ([*DEAD, BecameLeader(65, "b", 2), ReadyToServe(19 + RECOVERY, "b", 2)], 0),
        ([*DEAD, BecameLeader(65, "b", 2), ReadyToServe(20 + RECOVERY, "b", 2)], 1),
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
    assert outages(*crash(20, "b"), *crash(20, "c"), rules=NoQuorum()) == []
    assert measured(*DEAD, *crash(20, "b"), rules=NoQuorum())["recovery_timeouts"] == 1
