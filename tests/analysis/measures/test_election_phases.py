"""The phases of an election, on synthetic runs in which a leads in term 3 and crashes at 40."""

import pytest

from analysis.measures.election_phases import Phases
from analysis.measures.facts import Facts
from sim.trace.records import (
    BecameLeader,
    Campaigned,
    FirstAnswerReceived,
    LeaderKnown,
    ReadyToServe,
    Record,
    Started,
)
from tests.support.synthetic_runs import crash, crash_fault, elected, recorded, run

FIRST: list[Record] = [Campaigned(4, "a", 3), *elected(6, "a", 3), LeaderKnown(8, "b", "a", 3)]
ELECTION: list[Record] = [
    Campaigned(43, "c", 4), Campaigned(50, "c", 5), Campaigned(52, "b", 5), BecameLeader(57, "b", 5),
]  # fmt: skip
"""Term 4 has no winner. In term 5, c campaigns first, and b wins."""


def phases(*events: Record) -> Phases:
    """Return the phases of the only change, which with the blocked time must add up to its election time."""
    in_order = sorted([*FIRST, *crash_fault(40, "a", 3), *events], key=lambda record: record.at_ns)
    (change,) = Facts(run(recorded(*in_order))).leader_changes
    if change.new is not None:
        parts_ns = sum(part or 0 for part in change.phases[:4])
        assert (parts_ns + change.blocked_ns) / 1e9 == change.election.value
    return change.phases


def test_a_split_vote_counts_as_a_failed_round() -> None:
    known: list[Record] = [
        LeaderKnown(59, "c", "b", 5),
        ReadyToServe(61, "b", 5),
        FirstAnswerReceived(64, "k", "b", 5),
    ]

    assert phases(*ELECTION, *known) == Phases(
        detection_ns=3, failed_rounds_ns=7, candidacy_ns=2, votes_ns=5, announced_ns=19, answered_ns=24,
        campaigned_ns=52,
    )  # fmt: skip


@pytest.mark.parametrize(
    ("blocked_from", "expected"),
    [(41, (2, 7, 2, 5)), (45, (3, 6, 2, 5)), (50, (3, 7, 1, 5)), (54, (3, 7, 2, 4))],
)
def test_blocked_time_is_left_out_of_the_phase_in_which_it_lies(
    blocked_from: int, expected: tuple[int, ...]
) -> None:
    """There is no majority for one unit."""
    assert phases(*ELECTION, *crash(blocked_from, "c"), Started(blocked_from + 1, "c", 1))[:4] == expected


def test_without_a_candidacy_of_the_winner_all_of_it_is_detection() -> None:
    """One from before the old leadership, or after the election, cannot have won it."""
    assert phases(BecameLeader(57, "b", 5)) == Phases(detection_ns=17)
    assert phases(Campaigned(5, "b", 5), BecameLeader(57, "b", 5)) == Phases(detection_ns=17)
    assert phases(BecameLeader(57, "b", 5), Campaigned(58, "b", 5)) == Phases(detection_ns=17)


def test_a_candidacy_that_began_before_the_onset_counts_from_there() -> None:
    assert phases(Campaigned(38, "b", 4), BecameLeader(47, "b", 4))[:4] == (0, 0, 0, 7)


def test_a_candidacy_in_an_old_term_does_not_end_the_detection() -> None:
    assert phases(Campaigned(42, "c", 3), Campaigned(45, "b", 4), BecameLeader(47, "b", 4))[:4] == (
        5,
        0,
        0,
        2,
    )


def test_a_repeated_candidacy_counts_from_its_start() -> None:
    assert phases(Campaigned(42, "b", 4), Campaigned(45, "b", 4), BecameLeader(47, "b", 4))[:4] == (
        2,
        0,
        0,
        5,
    )


def test_an_election_without_a_winner_has_no_phases() -> None:
    assert phases(Campaigned(43, "c", 4)) == Phases()


def test_a_leader_is_announced_when_a_majority_of_the_contenders_know_it() -> None:
    """It counts itself. x is not a contender, and c first learns of another leader."""
    known = [LeaderKnown(58, "x", "b", 5), LeaderKnown(59, "c", "a", 5), LeaderKnown(62, "c", "b", 5)]

    assert phases(*ELECTION, *known).announced_ns == 22
    assert phases(*ELECTION, *known[:2]).announced_ns is None


def test_a_late_answer_of_the_old_leader_is_not_one_of_the_new() -> None:
    assert phases(*ELECTION, FirstAnswerReceived(41, "k", "a", 3)).answered_ns is None
