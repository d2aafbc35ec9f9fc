"""Reading a summary, or an object that holds one, does not change what it shows after `add`."""

from collections.abc import Callable
from functools import cached_property

import pytest

from analysis.compare.comparison import Comparison
from analysis.summary.runs import TABLES
from analysis.summary.summary import Summary
from analysis.sweep import Sweep
from sim.trace.records import LostLeadership, Paused, Record, Resumed
from tests.support.cli_fakes import S
from tests.support.synthetic_runs import elected, fault, pause_fault
from tests.support.synthetic_summaries import summary_of, ten_seconds

HOLDERS: dict[str, Callable[[Summary], object]] = {
    "summary": lambda summary: summary,
    "comparison": lambda summary: Comparison([summary, summary_of(outage, 1, "lease")]),
    "sweep": lambda summary: Sweep([summary]),
    "unfinished sweep": lambda summary: Sweep([summary], planned=2),
}


def outage(seed: int) -> list[Record]:
    """Return a pause that the leader survives."""
    return pause_fault(2 * S, 3 * S, "n1")


def add_worse_run(summary: Summary) -> None:
    """Add a run that has the same outage, followed by a leader change and two leaders in one term."""
    worse = ten_seconds(
        *outage(1),
        fault(4 * S, 1, "pause", "n1"),
        Paused(4 * S, "n1"),
        *elected(5 * S, "n2", 1),
        Resumed(6 * S, "n1"),
        LostLeadership(7 * S, "n1", 1, "deposed"),
        seed=1,
    )._summary
    summary.add({table: list(worse.rows(table)) for table in ("runs", *TABLES)})


def read_properties(holder: object) -> dict[str, str]:
    """Return all public properties as text, so that one that is added later is tested too."""
    values = {"text": str(holder)}
    for name in dir(type(holder)):
        is_property = isinstance(getattr(type(holder), name), property | cached_property)
        if is_property and not name.startswith("_"):
            value = getattr(holder, name)
            shows_only_address = repr(value) == object.__repr__(value)
            values[name] = str(vars(value) if shows_only_address else value)
    return values


@pytest.mark.slow
@pytest.mark.parametrize("kind", HOLDERS)
def test_added_runs_show_even_if_everything_was_read_before(kind: str) -> None:
    summary = summary_of(outage, 1)
    holder = HOLDERS[kind](summary)
    before = read_properties(holder)
    add_worse_run(summary)

    unread = summary_of(outage, 1)
    add_worse_run(unread)

    assert read_properties(holder) == read_properties(HOLDERS[kind](unread)) != before


def test_the_verdict_of_a_result_follows_its_summary() -> None:
    result = ten_seconds(*outage(0))
    assert result.verdict.status == "pass"

    add_worse_run(result._summary)

    assert result.verdict.status == "fail"


def test_a_table_is_built_once_while_no_run_is_added() -> None:
    """A column that a user assigns to it must stay."""
    sweep = Sweep([summary_of(outage, 1)])

    assert sweep.runs is sweep.runs
