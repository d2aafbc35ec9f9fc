"""Leaderships, split-brain incidents and their causes, on synthetic runs."""

import pytest

from analysis.measures.leaderships import Leadership, find_leaderships
from analysis.measures.split_brain import SplitBrain
from sim.trace.records import (
    BecameLeader,
    FaultEnded,
    LeadershipChecked,
    LinksCut,
    LostLeadership,
    Paused,
    Record,
    Resumed,
    Started,
    WriteReachedStore,
)
from tests.support.synthetic_runs import (
    END,
    TO_ELECT,
    crash,
    crash_fault,
    fault,
    isolate_fault,
    isolation,
    isolation_ends,
    pause_fault,
    recorded,
    run,
)


def test_leaderships_end_by_reason_crash_new_term_or_end() -> None:
    """In order of their beginning; a crash is named as one whatever was written before it."""
    records = recorded(
        BecameLeader(1, "a", 1),
        LostLeadership(3, "a", 1, "higher term"),
        BecameLeader(4, "b", 2),
        BecameLeader(5, "b", 3),
        *crash(7, "b", 3),
        BecameLeader(8, "c", 4),
        *crash(9, "c"),
        BecameLeader(10, "a", 5),
    )

    assert find_leaderships(records) == [
        Leadership("a", 1, 1, 3, "higher term"),
        Leadership("b", 2, 4, 5, "new term"),
        Leadership("b", 3, 5, 7, "crash"),
        Leadership("c", 4, 8, 9, "crash"),
        Leadership("a", 5, 10, END, "end"),
    ]


def test_a_pause_does_not_end_a_leadership() -> None:
    """The process may wake up in mid-step, so the pause ends no leadership."""
    records = recorded(
        BecameLeader(1, "a", 1), Paused(2, "a"), Resumed(8, "a"), LostLeadership(9, "a", 1, "x")
    )

    assert find_leaderships(records) == [Leadership("a", 1, 1, 9, "x")]


def test_saying_twice_that_one_leads_is_one_leadership() -> None:
    """A second `BecameLeader` begins no leadership, and a second `LostLeadership` ends none."""
    records = recorded(
        BecameLeader(1, "a", 1),
        BecameLeader(2, "a", 1),
        LostLeadership(3, "a", 1, "x"),
        LostLeadership(4, "a", 1, "y"),
    )

    assert find_leaderships(records) == [Leadership("a", 1, 1, 3, "x")]


def test_a_leadership_of_one_instant_has_length_zero() -> None:
    """Its term was won."""
    assert find_leaderships(recorded(BecameLeader(1, "a", 1), LostLeadership(1, "a", 1, "x"))) == [
        Leadership("a", 1, 1, 1, "x")
    ]


def test_a_leadership_that_ended_before_a_crash_keeps_its_own_reason() -> None:
    """Only a LostLeadership of the very instant of the crash belongs to it."""
    records = recorded(BecameLeader(1, "a", 1), LostLeadership(3, "a", 1, "x"), *crash(4, "a"))

    assert find_leaderships(records) == [Leadership("a", 1, 1, 3, "x")]


def incidents(*events: Record) -> list[SplitBrain]:
    """Return the incidents of a run of lease holders, after checking that the metric counts the same."""
    result = run(recorded(*events, rules=TO_ELECT))
    assert result.metrics["split_brain_incidents"] == len(result.split_brain)
    return result.metrics.facts.split_brain


def test_an_incident_has_its_cause_and_its_writes() -> None:
    """One write arrives after a has stepped down. Another is from a leadership outside the incident."""
    partition = fault(10, 1, "partition", "a")
    events: list[Record] = [
        BecameLeader(1, "a", 1), partition, LinksCut(10, isolation("a")), BecameLeader(20, "b", 2),
        WriteReachedStore(25, "r", "a", 1, False, 2), FaultEnded(30, 1, "partition", ("a",)),
        LostLeadership(33, "a", 1, "x"), WriteReachedStore(35, "r", "a", 1, True, 2),
        WriteReachedStore(36, "r", "c", 0, True, 2),
    ]  # fmt: skip

    assert incidents(*events) == [SplitBrain(20, 33, True, ("a", "b"), (1, 2), partition, "partition", 1, 1)]


UNRELATED = fault(2, 9, "disk", "c")
SUCCESSOR = BecameLeader(20, "b", 2)


@pytest.mark.parametrize(
    ("events", "cause"),
    [
        pytest.param([SUCCESSOR], "none", id="no fault"),
        pytest.param([SUCCESSOR, fault(21, 0, "disk", "a")], "none", id="a later fault"),
        pytest.param([fault(10, 0, "clock", "a"), SUCCESSOR], "clock", id="the only fault"),
        pytest.param(
            [fault(10, 0, "clock", "b"), BecameLeader(20, "b", 1)], "clock", id="the only fault, no change"
        ),
        pytest.param([UNRELATED, fault(10, 0, "clock", "a"), SUCCESSOR], "unknown", id="two faults"),
        pytest.param([UNRELATED, *isolate_fault(10, "b"), SUCCESSOR], "isolate", id="an impaired rival"),
        pytest.param(
            [fault(2, 9, "clock", "a"), *isolate_fault(10, "b"), *isolation_ends(15, "b"), SUCCESSOR],
            "unknown",
            id="a wrong clock does not clear a later fault",
        ),
        pytest.param(
            [UNRELATED, *isolate_fault(10, "b"), *isolation_ends(15, "b"), SUCCESSOR],
            "disk",
            id="a rival that is no longer impaired",
        ),
        pytest.param(
            sorted([UNRELATED, *pause_fault(10, 30, "a"), SUCCESSOR], key=lambda record: record.at_ns),
            "pause",
            id="a leader that resumes",
        ),
        pytest.param(
            [UNRELATED, *isolate_fault(10, "a"), *isolation_ends(18, "a"), SUCCESSOR],
            "isolate",
            id="the fault of the change",
        ),
        pytest.param(
            [
                UNRELATED,
                *crash_fault(5, "a", 1),
                Started(6, "a", 1),
                BecameLeader(8, "c", 2),
                LostLeadership(9, "c", 2, "released", released=True),
                BecameLeader(10, "a", 3),
                BecameLeader(20, "b", 3),
            ],
            "unknown",
            id="an earlier change to another leader",
        ),
    ],
)
def test_the_cause_of_an_incident_is_named_only_if_it_is_known(events: list[Record], cause: str) -> None:
    """a leads from 1 on, and b joins it at 20."""
    (incident,) = incidents(BecameLeader(1, "a", 1), *events)

    assert incident.cause == cause


def test_an_incident_has_the_fault_of_the_last_change_between_its_leaders() -> None:
    """b replaces a twice, and is replaced itself after the incident. Another change is due at the end."""
    first: list[Record] = [
        *crash_fault(5, "a", 1),
        Started(6, "a", 1),
        BecameLeader(7, "b", 2),
        LostLeadership(8, "b", 2, "x"),
    ]
    second: list[Record] = [
        BecameLeader(9, "a", 3),
        fault(10, 1, "transfer", "a"),
        BecameLeader(20, "b", 4),
        LostLeadership(25, "a", 3, "x"),
    ]
    later: list[Record] = [*crash_fault(30, "b", 4), BecameLeader(35, "a", 5), *crash_fault(40, "a", 5)]
    (incident,) = incidents(BecameLeader(1, "a", 1), *first, *second, *later)

    assert (incident.from_ns, incident.cause) == (20, "transfer")


def test_changing_leaders_are_one_incident() -> None:
    """There are two leaders from 2 to 9, though not the same ones."""
    (incident,) = incidents(
        BecameLeader(1, "a", 1),
        BecameLeader(2, "b", 2),
        BecameLeader(4, "c", 3),
        LostLeadership(5, "a", 1, "x"),
        LostLeadership(6, "b", 2, "x"),
        BecameLeader(6, "a", 4),
        LostLeadership(9, "c", 3, "x"),
    )

    assert (incident.from_ns, incident.to_ns, incident.nodes) == (2, 9, ("a", "b", "c", "a"))


def test_leaders_that_take_turns_are_no_incident() -> None:
    """The old leader steps down before the election, or just before it, or fails its check on waking."""
    assert not incidents(
        BecameLeader(1, "a", 1),
        LostLeadership(2, "a", 1, "x"),
        BecameLeader(3, "b", 2),
        LostLeadership(5, "b", 2, "x"),
        BecameLeader(5, "c", 3),
        Paused(8, "c"),
        BecameLeader(9, "a", 4),
        LeadershipChecked(20, "c", False),
        Resumed(20, "c"),
        LostLeadership(25, "c", 3, "x"),
    )


def test_a_leader_that_steps_down_as_soon_as_it_wakes_is_an_incident() -> None:
    (incident,) = incidents(
        BecameLeader(1, "a", 1),
        Paused(8, "a"),
        BecameLeader(9, "b", 2),
        Resumed(20, "a"),
        LostLeadership(20, "a", 1, "x"),
    )
    assert (incident.from_ns, incident.duration_ns, incident.nodes) == (20, 1, ("a", "b"))


def test_two_leaders_in_one_term_count_even_one_after_the_other() -> None:
    """`same_term` counts two nodes in one term, but not one node that leads twice."""
    first: list[Record] = [BecameLeader(1, "a", 1), LostLeadership(3, "a", 1, "x")]

    assert run(recorded(*first, BecameLeader(5, "b", 1), BecameLeader(6, "c", 1))).metrics["same_term"] == 1
    assert run(recorded(*first, BecameLeader(5, "a", 1))).metrics["same_term"] == 0


def test_a_stale_write_needs_no_overlap() -> None:
    """A rejected write is not stale, and neither is one of the newest term."""
    writes = [WriteReachedStore(3, "r", "a", 1, False, 2), WriteReachedStore(4, "r", "b", 2, True, 2)]

    assert (
        run(recorded(*writes, WriteReachedStore(5, "r", "a", 1, True, 2), resources="r")).metrics[
            "stale_writes"
        ]
        == 1
    )
