"""What a reader sees of a comparison who reads only its table and its last line."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

import pytest

from analysis import plots
from analysis.compare.comparison import Comparison
from analysis.render import Finding, terminal
from analysis.summary.summary import Summary
from analysis.sweep import Sweep
from sim.trace.records import Record, Started, WriteReachedStore
from tests.support.answers import main_table
from tests.support.cli_fakes import S
from tests.support.handmade_runs import crash, elected
from tests.support.handmade_summaries import failover, summary_of

FENCED: dict[str, Any] = {"needs_quorum_to_serve": False, "resources": ("r1",), "fenced": True}
SPLIT = [*elected(5 * S, "n2", 2), *crash(8 * S, "n1", 1)]
"""Two nodes lead for three of the nine seconds that count."""
LATE = [*failover(S), WriteReachedStore(7 * S, "r1", "n1", 1, False, 2)]


def configure(scenario: str, protocol: str, *runs: Iterable[Record]) -> Summary:
    summary = summary_of(runs.__getitem__, len(runs), protocol, **FENCED)
    summary.scenario = summary.title = scenario
    return summary


def read_column(comparison: Comparison, title: str) -> list[str]:
    """Return the cells of the one column whose heading begins with these words."""
    table = main_table(comparison)
    titles = [" ".join(column.title.split()) for column in table.columns]
    (index,) = (index for index, own in enumerate(titles) if own.startswith(title))
    return [row[index] for row in table.rows]


def test_each_configuration_is_a_row_under_the_name_and_title_of_its_scenario() -> None:
    crashes = [configure("crash", "A", failover(S)), configure("crash", "B", failover(3 * S))]
    pauses = [configure("pause", "A", LATE), configure("pause", "B", SPLIT)]
    for summary in (*crashes, *pauses):
        summary.title = f"A {summary.scenario}"
    comparison = Comparison([*crashes, *pauses])

    assert [row[:2] for row in main_table(comparison).rows] == [
        ["crash: A crash", "A"],
        ["crash: A crash", "B"],
        ["pause: A pause", "A"],
        ["pause: A pause", "B"],
    ]
    assert read_column(comparison, "median election time")[:2] == ["1.0 s", "3.0 s"]
    assert read_column(comparison, "fencing rejected a write") == ["0/1", "0/1", "1/1", "0/1"]


def test_split_brain_has_a_count_and_a_length_and_is_no_gain() -> None:
    comparison = Comparison([configure("x", "A", SPLIT, [], []), configure("x", "B", [], [], [])])

    assert read_column(comparison, "runs with split brain") == ["1/3", "0/3"]
    assert read_column(comparison, "median split brain length") == ["3.0 s", "-"]
    assert read_column(comparison, "mean availability") == ["100% *", "100%"]
    assert "Includes time with two leaders" in str(comparison)


def test_a_median_has_an_interval_and_a_mean_of_few_runs_a_range() -> None:
    """The second and the eighth of nine values enclose the median with a probability of 1 - 20/512."""
    runs = [failover(half_seconds * S // 2) for half_seconds in range(2, 11)]
    comparison = Comparison([configure("x", label, *runs) for label in "AB"])

    assert read_column(comparison, "median election time (95% confidence interval)")[0] == "3.0 s (1.5-4.5)"
    assert read_column(comparison, "mean availability (worst and best run)")[0] == (
        f"{6 / 9:.0%} ({400 / 9:.0f}-{800 / 9:.0f})"
    )


BLOCKED = [*failover(None), *crash(4 * S, "n3"), Started(6 * S, "n3", 1), *elected(7 * S, "n2", 2)]
REELECTED = [*failover(None), Started(4 * S, "n1", 1), *elected(7 * S, "n1", 2)]


@pytest.mark.parametrize(
    ("runs", "cell", "footnote"),
    [
        ([BLOCKED], "3.0 s [a]", "made any election impossible"),
        ([REELECTED, failover(3 * S)], "3.0 s [b]", "the same node became leader again"),
        ([REELECTED, failover(3 * S), failover(3 * S)], "3.0 s", None),
    ],
)
def test_an_election_time_that_is_no_plain_failover_has_a_footnote(
    runs: list[list[Record]], cell: str, footnote: str | None
) -> None:
    comparison = Comparison([summary_of(runs.__getitem__, len(runs), label) for label in "AB"])
    tables = [block for block in comparison.as_dict()["text"]["figures"] if "rows" in block]

    assert read_column(comparison, "median election time") == [cell, cell]
    if footnote is None:
        assert len(tables) == 1
    else:
        ((mark, meaning),) = tables[1]["rows"]
        assert (mark, footnote in meaning) == (cell[-3:], True)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("run", "remark"),
    [
        (BLOCKED, "For A, the election time includes a wait"),
        (REELECTED, "For A, the same node became leader"),
    ],
)
def test_the_plot_also_says_which_election_time_is_no_plain_failover(run: list[Record], remark: str) -> None:
    sweep = Sweep([configure("x", "A", run), configure("x", "B", failover(S))])
    texts = [text.get_text() for text in plots.comparison(sweep).figure.texts]

    assert remark in " ".join(" ".join(texts).split())


def test_the_table_the_frame_and_the_plot_show_the_same_statistics() -> None:
    """The elections take 1, 1, 1 and 5 s. The fifth run has 3 s of split brain, and no downtime."""
    runs = [failover(S), failover(S), failover(S), failover(5 * S), SPLIT]
    sweep = Sweep([configure("x", label, *runs) for label in "AB"])
    comparison = Comparison(sweep._summaries)
    availability = 1 - 8 / 45
    in_frame = sweep.configurations[["election_time", "split_brain_median", "availability"]].iloc[0]
    in_plot = [ax.texts[0].get_text() for ax in plots.comparison(sweep).figure.axes]

    assert in_frame.tolist() == pytest.approx([1, 3, availability])
    assert in_plot == ["1.0 s", "1/5, 3.0 s", f"{availability:.0%}"]
    assert read_column(comparison, "median election time")[0].startswith("1.0 s")
    assert read_column(comparison, "median split brain")[0] == "3.0 s"
    assert read_column(comparison, "mean availability")[0].startswith(f"{availability:.0%}")


def test_a_narrow_terminal_continues_in_a_second_table_with_the_same_rows() -> None:
    comparison = Comparison([configure("x", "A", LATE), configure("x", "B", SPLIT)])
    screen = terminal.render(comparison._answer(), terminal.OutputCapabilities(width=50))

    for protocol, *cells in main_table(comparison).rows:
        first, second = (
            line.split()[1:] for line in screen.splitlines() if line.startswith(f"  {protocol} ")
        )
        assert first + second == " ".join(cells).split()
    assert max(map(len, screen.splitlines())) <= 50


def test_scenarios_with_their_own_protocols_leave_no_gaps() -> None:
    comparison = Comparison([configure("x", "A", failover(S)), configure("y", "B", failover(S))])

    assert [row[:2] for row in main_table(comparison).rows] == [["x", "A"], ["y", "B"]]


def test_the_last_line_names_a_warning_and_the_heading_an_unequal_number_of_runs() -> None:
    warning = Finding("clients-cut-off", {"share": 0.5})
    comparison = Comparison([configure("x", "A", [], [])._with_notices([warning]), configure("x", "B", [])])

    assert f"warning about {warning.title}" in comparison._conclusion().text
    assert "1 to 2 runs" in str(comparison)
