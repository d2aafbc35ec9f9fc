"""Locating and drawing the operation that cannot be linearized."""

from __future__ import annotations

import pytest

from analysis.linearizability import Check, Violation, check, draw
from tests.support.linearizability_cases import history, op

WRITE, SEEN, STALE = op("write", 200, None, 0, 5), op("read", None, 200, 1, 2), op("read", None, 0, 3, 4)


def violation(found: Check) -> Violation:
    """Return the violation of a history that must not be linearizable."""
    assert found.violation is not None
    return found.violation


def test_stale_read_is_named_with_what_is_concurrent_to_it() -> None:
    """The write has been seen, so that the old value cannot be read afterwards."""
    found = violation(check(history("register", WRITE, SEEN, STALE, initial=0)))

    assert found == Violation(
        key=None, operation=STALE, concurrent=(WRITE,), prefix=(WRITE, SEEN), states=(200,), certain=True
    )


def test_first_return_without_an_order_is_named() -> None:
    """Later violations are ignored."""
    later = op("read", None, 99, 6, 7)
    found = violation(check(history("register", WRITE, SEEN, STALE, later, initial=0)))

    assert found.operation == STALE


def test_indeterminate_operations_are_concurrent_once_called() -> None:
    """Those that were called later could not have helped."""
    early = op("write", 3, None, 0, None, "pending")
    read = op("read", None, 7, 1, 2)
    late = op("write", 7, None, 3, None, "pending")
    found = violation(check(history("register", early, read, late, initial=0)))

    assert (found.operation, found.concurrent, found.prefix) == (read, (early,), ())


def test_object_that_fails_is_named() -> None:
    """Only its own operations are part of the reason."""
    good = op("append", "a", None, 0, 9, key="good")
    append, get = op("append", "a", None, 0, 1, key="bad"), op("get", None, "", 2, 3, key="bad")
    found = violation(check(history("kv-append", good, append, get)))

    assert (found.key, found.operation, found.concurrent, found.prefix) == ("bad", get, (), (append,))
    assert found.states == ("a",)


def test_search_that_looks_ahead_still_names_the_first_return() -> None:
    """Both gets are impossible after the put; that is certain at once, but the first return is at 3."""
    put = op("put", "x", None, 0, 1)
    append = op("append", "y", None, 2, 3)
    get = op("get", None, "zz", 2, 5)
    found = violation(check(history("kv-append", put, append, get)))

    assert (found.operation, found.prefix, found.states) == (get, (put, append), ("xy",))


def test_overwritten_operation_has_its_place_in_the_order() -> None:
    """The first write is unobserved but completed, so it is placed before the write that overwrote it."""
    first, second = op("write", 1, None, 0, 4), op("write", 2, None, 1, 5)
    read, wrong = op("read", None, 2, 2, 3), op("read", None, 5, 6, 7)
    found = violation(check(history("register", first, second, read, wrong, initial=0)))

    assert found.operation == wrong
    assert found.prefix == (first, second, read)


PICTURE = """\
cannot be linearized: process 2, read -> 0 (3 to 4)
process 0  |========== write 200 ===========|
process 1   |- read -> 200 -|
process 2                    |# read -> 0 #|
possible states before it: 200
end of the longest linearizable prefix: write 200, read -> 200
"""


def test_drawing_marks_the_violation() -> None:
    """Each process has a lane. `#` is the violation, `=` is concurrent, and `-` is linearized."""
    operations = (
        op("write", 200, None, 0, 5, process=0),
        op("read", None, 200, 1, 2, process=1),
        op("read", None, 0, 3, 4, process=2),
    )

    assert draw(violation(check(history("register", *operations, initial=0)))) == PICTURE


OPEN_PICTURE = """\
key "k": cannot be linearized: process 1, get -> "z" (1 to 4)
process 0  |== append "a" -> ? ==>
process 1   |# get -> "z" #|
             |= get -> "" ==|
possible states before it: ""
"""


def test_drawing_of_pending_and_overlapping_operations() -> None:
    """An open interval ends in an arrow; overlapping operations of one process get a line each."""
    operations = (
        op("append", "a", None, 0, None, "pending", process=0, key="k"),
        op("get", None, "z", 1, 4, process=1, key="k"),
        op("get", None, "", 2, 5, process=1, key="k"),
    )

    assert draw(violation(check(history("kv-append", *operations)))) == OPEN_PICTURE


@pytest.mark.parametrize("before", [0, 1, 2])
def test_drawing_limits_the_prefix(before: int) -> None:
    """The last operations of the prefix are drawn, and the others are counted."""
    found = violation(check(history("register", WRITE, SEEN, STALE, initial=0)))
    text = draw(found, before)

    assert text.count("read -> 200") == 2 * (before > 0)
    assert (f"{2 - before} before" in text) is (before < 2)
