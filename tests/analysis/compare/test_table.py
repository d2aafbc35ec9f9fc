"""What a reader sees of a comparison who reads only its table and its last line."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from analysis.compare.comparison import Comparison
from analysis.render import Finding, terminal
from analysis.summary.summary import Summary
from sim.trace.records import Record, WriteReachedStore
from tests.support.cli_fakes import S
from tests.support.handmade_runs import crash, elected
from tests.support.handmade_summaries import failover, summary_of

FENCED: dict[str, Any] = {"needs_quorum_to_serve": False, "resources": ("r1",), "fenced": True}
SPLIT = [*elected(5 * S, "n2", 2), *crash(8 * S, "n1", 1)]
"""Two nodes lead for three of the nine seconds that count."""
LATE = [*failover(S), WriteReachedStore(7 * S, "r1", "n1", 1, False, 2)]


def configure(scenario: str, protocol: str, *runs: Iterable[Record]) -> Summary:
    summary = summary_of(runs.__getitem__, len(runs), protocol, **FENCED)
    summary.scenario = scenario
    return summary


def read_column(comparison: Comparison, title: str) -> list[str]:
    table = comparison._tabulate()
    titles = [" ".join(column.title.split()) for column in table.columns]
    return [row[titles.index(title)] for row in table.rows]


def test_faults_go_down_and_a_harm_has_a_line_only_where_it_occurred() -> None:
    crashes = [configure("crash", "A", failover(S)), configure("crash", "B", failover(3 * S))]
    comparison = Comparison([*crashes, configure("pause", "A", LATE), configure("pause", "B", SPLIT)])

    assert [title.strip() for title in read_column(comparison, "")] == [
        "writes to", "crash", "pause", "late writes, fenced", "split brain (runs, median)",
        "served by one leader",
    ]  # fmt: skip
    assert read_column(comparison, "B")[1].split() == ["3.0", "s", f"{6 / 9:.0%}"]
    assert "B in pause relied on fencing against split brain" in comparison._conclusion().text
    assert "A in pause relied on fencing against late writes" in comparison._conclusion().text


def test_split_brain_has_a_count_and_a_length_and_is_no_gain() -> None:
    comparison = Comparison([configure("x", "A", SPLIT, [], []), configure("x", "B", [], [], [])])

    assert read_column(comparison, "split brain (runs, median)") == ["1/3, 3.0 s", "0/3"]
    assert read_column(comparison, "mean availability") == ["100%", "100%"]
    assert read_column(comparison, "served by one leader") == [f"{1 - 3 / 27:.0%}", "100%"]


def test_a_median_has_an_interval_and_a_mean_of_few_runs_a_range() -> None:
    """The second and the eighth of nine values enclose the median with a probability of 1 - 20/512."""
    runs = [failover(half_seconds * S // 2) for half_seconds in range(2, 11)]
    comparison = Comparison([configure("x", label, *runs) for label in "AB"])

    assert read_column(comparison, "median election time")[0] == "3.0 s (1.5-4.5)"
    assert read_column(comparison, "mean availability")[0] == f"{6 / 9:.0%} ({400 / 9:.0f}-{800 / 9:.0f})"


def test_a_narrow_terminal_drops_nothing_and_keeps_one_table() -> None:
    comparison = Comparison([configure("x", "A", LATE), configure("x", "B", SPLIT)])
    table = terminal.render(comparison._answer(), terminal.OutputCapabilities(width=50)).split("\n\n")[1]

    assert all(cell in table for row in comparison._tabulate().rows for cell in row)
    assert max(map(len, table.splitlines())) <= 50


def test_scenarios_with_their_own_protocols_leave_no_gaps() -> None:
    comparison = Comparison([configure("x", "A", failover(S)), configure("y", "B", failover(S))])

    assert [row[:2] for row in comparison._tabulate().rows] == [["x", "A"], ["y", "B"]]


def test_the_last_line_names_a_warning_and_the_heading_an_unequal_number_of_runs() -> None:
    warning = Finding("clients-cut-off", {"share": 0.5})
    comparison = Comparison([configure("x", "A", [], [])._with_notices([warning]), configure("x", "B", [])])

    assert f"A got a warning: {warning.title}" in comparison._conclusion().text
    assert "1 to 2 runs" in str(comparison)
