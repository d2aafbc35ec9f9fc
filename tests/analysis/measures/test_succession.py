"""Which elections replace a leader, on synthetic runs in which a leads from 5 on."""

from typing import Any

import pytest

from analysis.measures.fault_effects import Impairment
from analysis.measures.released_locks import LockRelease
from analysis.measures.succession import Leader, Replacement
from analysis.measures.timeline import Timeline, build_timeline
from protocols.quorum_rules import QuorumRules
from sim.trace.records import Crashed, FaultStarted, LostLeadership, Paused, Record, Resumed, Started
from tests.support.synthetic_runs import (
    END,
    TO_ELECT,
    TO_SERVE,
    crash,
    crash_fault,
    elected,
    fault,
    isolate_fault,
    isolation_ends,
    pause_fault,
    recorded,
)

A, B = Leader("a", 1, 5), Leader("b", 2, 30)
B_IS_ELECTED = elected(30, "b", 2)


def replayed(*events: Record, **cluster: Any) -> Timeline:
    """Return the timeline of a run whose leaders can act alone, unless `cluster` says otherwise."""
    cluster.setdefault("rules", TO_ELECT)
    return build_timeline(recorded(*elected(5, "a", 1), *events, **cluster))


def replacements(*events: Record, **cluster: Any) -> list[Replacement]:
    """Return the replacements of such a run."""
    return replayed(*events, **cluster).replacements


def test_the_first_election_replaces_nobody() -> None:
    assert replacements() == []
    assert build_timeline(recorded()).replacements == []


def test_a_leader_is_lost_when_it_steps_down_or_else_when_it_is_superseded() -> None:
    assert replacements(*crash(20, "a", 1), *B_IS_ELECTED) == [Replacement(A, B, 20)]
    assert replacements(LostLeadership(20, "a", 1, "lease lost"), *B_IS_ELECTED) == [Replacement(A, B, 20)]
    assert replacements(*B_IS_ELECTED, LostLeadership(40, "a", 1, "lease lost")) == [Replacement(A, B, 30)]


@pytest.mark.parametrize("term", [1, 2])
def test_a_node_that_is_elected_again_replaces_itself(term: int) -> None:
    events = [LostLeadership(20, "a", 1, "lease lost"), *elected(30, "a", term)]

    assert replacements(*events) == [Replacement(A, Leader("a", term, 30), 20)]


@pytest.mark.parametrize("term", [1, 2])
def test_a_leader_that_announces_itself_again_remains_the_same_leader(term: int) -> None:
    """It has led since 5 when it is replaced."""
    events = [*elected(10, "a", term), *crash(20, "a", term), *elected(30, "b", 3)]

    assert replacements(*events) == [Replacement(Leader("a", term, 5), Leader("b", 3, 30), 20)]


def test_a_rival_beside_a_sound_leader_replaces_nobody() -> None:
    """It is a rival if its term is no higher, or if it is impaired itself. Its stepping down is no loss."""
    assert replacements(*elected(30, "b", 1), LostLeadership(40, "b", 1, "x"), *elected(50, "c", 1)) == []
    assert replacements(*isolate_fault(20, "b"), *B_IS_ELECTED) == []


def test_even_a_lower_term_replaces_a_leader_that_is_impaired_or_has_stepped_down() -> None:
    """A lock server that has lost its table counts from the start again."""
    new = Leader("b", 0, 30)

    assert replacements(Paused(20, "a"), *elected(30, "b", 0)) == [Replacement(A, new, 30)]
    assert replacements(LostLeadership(20, "a", 1, "x"), *elected(30, "b", 0)) == [Replacement(A, new, 20)]


def test_a_split_brain_can_end_without_an_election() -> None:
    """The rival b is left when a steps down, so it is b that c replaces."""
    events = [*elected(30, "b", 1), LostLeadership(40, "a", 1, "x")]

    assert replacements(*events) == []
    assert replacements(*events, *crash(50, "b", 1), *elected(60, "c", 2)) == [
        Replacement(Leader("b", 1, 30), Leader("c", 2, 60), 50)
    ]


@pytest.mark.parametrize(("stale", "rules"), [([Paused(20, "a")], TO_ELECT), ([], TO_SERVE)])
def test_a_stale_leader_that_cannot_act_does_not_take_over_again(
    stale: list[Record], rules: QuorumRules
) -> None:
    """a still considers itself leader when b steps down, but it is paused or has lost its quorum to b."""
    events = [*stale, *B_IS_ELECTED, LostLeadership(40, "b", 2, "x"), *elected(50, "c", 3)]

    assert replacements(*events, rules=rules) == [
        Replacement(A, B, 30),
        Replacement(B, Leader("c", 3, 50), 40),
    ]


def test_the_acquisition_of_a_released_lock_replaces_nobody() -> None:
    line = replayed(
        LostLeadership(20, "a", 1, "x", released=True),
        *B_IS_ELECTED,
        LostLeadership(40, "b", 2, "x", released=True),
    )

    allowed = 5 + 3 * 10  # the acquire bound, and three times the usual wait
    assert line.replacements == []
    assert line.releases == [LockRelease(20, 20 + allowed, 30), LockRelease(40, 40, None)]


@pytest.mark.parametrize("reason", ["released", "resigned"])
def test_no_word_releases_a_lock(reason: str) -> None:
    line = replayed(LostLeadership(20, "a", 1, reason), *B_IS_ELECTED)

    assert (len(line.replacements), line.releases) == (1, [])


def test_a_holder_that_releases_its_lock_because_it_is_stopped_is_replaced() -> None:
    line = replayed(
        fault(18, 0, "stop", "a"), LostLeadership(20, "a", 1, "released", released=True), *B_IS_ELECTED
    )

    assert (line.replacements, line.releases) == ([Replacement(A, B, 20)], [])


def test_a_replaced_leader_that_steps_down_is_no_second_loss() -> None:
    """b is lost at 50, and not at 40."""
    events = [*B_IS_ELECTED, LostLeadership(40, "a", 1, "higher term"), *elected(50, "c", 3)]

    assert replacements(*events, rules=TO_SERVE)[1] == Replacement(B, Leader("c", 3, 50), 50)


def test_a_replaced_holder_has_nothing_to_release() -> None:
    assert replayed(*B_IS_ELECTED, LostLeadership(40, "a", 1, "released", released=True)).releases == []


@pytest.mark.parametrize(
    ("events", "due"),
    [
        pytest.param(crash(20, "a", 1), [Replacement(A, None, 20)], id="crashed"),
        pytest.param([LostLeadership(20, "a", 1, "x")], [Replacement(A, None, 20)], id="stepped down"),
        pytest.param([Paused(20, "a")], [Replacement(A, None, END)], id="paused"),
        pytest.param([Paused(20, "a"), Resumed(30, "a")], [], id="resumed"),
        pytest.param(isolate_fault(20, "a"), [], id="impaired but effective"),
        pytest.param(isolate_fault(20, "a", "k"), [], id="not effective but not impaired"),
    ],
)
def test_a_replacement_may_still_be_due_when_the_run_ends(
    events: list[Record], due: list[Replacement]
) -> None:
    assert replacements(*events, clients="k") == due


# Impairments -------------------------------------------------------------------------------------


def test_the_latest_impairment_is_the_last_that_had_begun() -> None:
    impairments = replayed(*pause_fault(10, 15, "a"), *crash_fault(20, "a", 1, number=1)).impairments

    assert impairments.latest("a", 19) == Impairment(10, fault(10, 0, "pause", "a"), is_exit=False, to_ns=15)
    assert impairments.latest("a", 20) == Impairment(20, fault(20, 1, "crash", "a"), is_exit=False)


def test_a_recovery_that_lasts_no_time_does_not_end_an_impairment() -> None:
    """One partition replaces another at 20."""
    events = [*isolate_fault(10, "a"), *isolation_ends(20, "a"), *isolate_fault(20, "a", number=1)]

    assert isinstance(events[0], FaultStarted)
    assert replayed(*events).impairments.latest("a", 30) == Impairment(10, events[0], is_exit=False)


@pytest.mark.parametrize("cause", ["exit", "watchdog"])
def test_a_leader_that_ends_its_own_process_is_not_impaired_by_that(cause: str) -> None:
    """It exits because it finds that it has lost its lease during the pause."""
    events: list[Record] = [
        *pause_fault(10, 15, "a"),
        Crashed(16, "a", cause, True, by_itself=True),
        Started(17, "a", 1),
    ]

    assert isinstance(events[0], FaultStarted)
    assert replayed(*events).impairments.latest("a", 16) == Impairment(10, events[0], is_exit=False, to_ns=15)
