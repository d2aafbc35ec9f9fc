"""A summary with other runs is a new one, whatever was read of the old one."""

from functools import cached_property

from analysis.results.sweep import Sweep
from analysis.summary.summary import Summary
from sim.trace.records import LostLeadership, Paused, Record, Resumed
from tests.support.cli_fakes import S
from tests.support.synthetic_runs import elected, fault, pause_fault
from tests.support.synthetic_summaries import summary_of, ten_seconds


def outage(seed: int) -> list[Record]:
    """Return a pause that the leader survives."""
    return pause_fault(2 * S, 3 * S, "n1")


def add_worse_run(summary: Summary) -> Summary:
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
    return summary.with_runs([*summary.tables.chunks, *worse.tables.chunks])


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


def test_a_copy_with_further_runs_shows_them_and_leaves_the_original_alone():
    summary = summary_of(outage, 1)
    before = read_properties(summary)
    longer = read_properties(add_worse_run(summary))

    assert longer == read_properties(add_worse_run(summary_of(outage, 1))) != before
    assert read_properties(summary) == before


def test_a_table_is_built_once() -> None:
    """A column that a user assigns to it must stay."""
    sweep = Sweep([summary_of(outage, 1)])

    assert sweep.runs is sweep.runs
