"""Above the lanes: when faults struck, and what time it was."""

import pytest

from analysis.measures.fault_history import fault_spans
from analysis.render.lanes.text import Scale, fault_keys, fault_rows, sides, time_axis
from sim.trace.records import FaultEnded, FaultStarted, Record
from tests.support.cli_fakes import S

TEN = Scale(10 * S, 10)


def began(
    at_s: int, fault: int = 0, *targets: str, action: str = "crash", description: str = ""
) -> FaultStarted:
    """Return a fault that began."""
    return FaultStarted(at_s * S, fault, action, targets or ("n1",), description)


def ended(at_s: int, fault: int = 0, *targets: str, action: str = "crash") -> FaultEnded:
    """Return a fault that was undone."""
    return FaultEnded(at_s * S, fault, action, targets or ("n1",))


def rows(*records: Record) -> list[str]:
    """Return the rows of faults in 10 columns, a second each."""
    return [row.rstrip() for row in fault_rows(fault_spans(records), TEN, "-")]


def legend(*records: Record) -> list[str]:
    """Return the legend of the faults."""
    return fault_keys(fault_spans(records), records)


def test_fault_is_drawn_as_long_as_it_lasts() -> None:
    """From 2 s to 5 s are the columns 2, 3 and 4; a fault that nothing undoes is a letter."""
    assert rows(began(2), ended(5), began(8, 1)) == ["  a--   b"]


def test_faults_at_the_same_time_have_rows_of_their_own() -> None:
    """b begins while a lasts; c begins after a, so that the first row is free again."""
    assert rows(began(1), began(2, 1), ended(4), ended(6, 1), began(5, 2)) == [" a-- c", "  b---"]


def test_no_fault_has_no_row() -> None:
    """A run without faults needs no line for them."""
    assert rows() == []


def test_end_belongs_to_the_fault_with_the_same_targets() -> None:
    """A periodic fault strikes n1 and n2; that of n2 ends first."""
    found = fault_spans([began(1, 0, "n1"), began(2, 0, "n2"), ended(3, 0, "n2"), ended(9, 0, "n1")])

    assert [(span.from_ns // S, span.to_ns // S) for span in found] == [(1, 9), (2, 3)]


def test_overlapping_occurrences_of_a_fault_end_in_the_order_of_their_start() -> None:
    """A fault that strikes the same node again before it was undone."""
    found = fault_spans([began(1), began(2), ended(3), ended(9)])

    assert [(span.from_ns // S, span.to_ns // S) for span in found] == [(1, 3), (2, 9)]


def test_key_says_when_for_how_long_and_what() -> None:
    """One line per fault of the scenario, with its text if it has one."""
    records: list[Record] = [
        began(1, 1, "n2", action="pause", description="GC"),
        ended(3, 1, "n2"),
        began(4, 0, "n1", "n3"),
    ]

    assert legend(*records) == ["a  at 4s: crash n1 n3", "b  at 1s for 2s: pause n2 (GC)"]


def test_key_of_a_repeated_fault_counts_it() -> None:
    """A line per strike would fill the screen."""
    assert legend(began(1), began(3), began(5)) == ["a  3 times, first at 1s: crash n1"]


def test_keys_of_many_faults_are_cut() -> None:
    """Twelve lines, and how many more there are."""
    keys = legend(*(began(1, number) for number in range(15)))

    assert len(keys) == 13
    assert keys[-1] == "and 3 more faults"


@pytest.mark.parametrize(
    ("scale", "expected"),
    [
        # Labels are three wide with their bar; with a blank, 4 columns: 4 s, so the next round step is 5 s.
        (Scale(10 * S, 10), "|0s  |5s"),
        (Scale(10 * S, 30), "|0s   |2s   |4s   |6s   |8s"),
        (Scale(30_000_000, 30), "|0ms      |10ms     |20ms"),
        # A step of 200 s leaves 6 columns, one too few for "|1000s" and a blank. 1000 s is at column 30.
        (Scale(1200 * S, 36), "|0s            |500s          |1000s"),
        (Scale(0, 5), "|0s"),
    ],
)
def test_axis_has_round_times_that_do_not_touch(scale: Scale, expected: str) -> None:
    """Each bar stands in the column of its time."""
    assert time_axis(scale) == expected


@pytest.mark.parametrize(
    ("cut", "shown"),
    [
        ("12 21 13 31", "n1 | n2 n3"),
        ("12 21 13 31 23 32", "n1 | n2 | n3"),
        ("12 13", "n1 n2 n3"),  # n1 is mute, and hears the others
        ("12 21", "n1 n2 n3"),  # n3 is a bridge
    ],
)
def test_partition_is_shown_by_its_sides(cut: str, shown: str) -> None:
    """Links that are cut both ways part nodes; others leave one group."""
    assert sides(("n1", "n2", "n3"), [(f"n{pair[0]}", f"n{pair[1]}") for pair in cut.split()]) == shown
