"""The plots of a comparison: curves against a varied setting, and the table with bars."""

from collections.abc import Iterable
from io import BytesIO
from itertools import pairwise
from typing import Any

import numpy as np
import pytest
from matplotlib.axes import Axes
from matplotlib.colors import to_hex
from scipy.stats import binomtest

import leadersim
from analysis import plots
from analysis.compare.cases import NOT_RUN
from analysis.compare.table import tabulate
from analysis.plots.style import ANOMALY, figure_of
from analysis.render import Finding
from analysis.results.sweep import Sweep
from analysis.summary.summary import Summary
from analysis.summary.varied import VariedNumber
from sim.errors import UserError
from sim.trace.records import Record, Started
from tests.support.cli_fakes import S
from tests.support.figures import find_defects
from tests.support.synthetic_runs import crash, elected
from tests.support.synthetic_summaries import failover, summary_of

LATENCY = "network.latency"


def at(label: str, latency_ms: int, *runs: Iterable[Record]) -> Summary:
    """Return a configuration with these runs, each of which has nine seconds with a first leader."""
    summary = summary_of(runs.__getitem__, len(runs), label, needs_quorum_to_serve=False)
    summary.varied = {LATENCY: f"{latency_ms}ms"}
    summary.numbers = {LATENCY: VariedNumber(latency_ms / 1000, "seconds")}
    return summary


def split_brain(seconds: int) -> list[Record]:
    """Return a second leader, which leads beside the first for this long, until the first crashes at 9 s."""
    return [*elected((9 - seconds) * S, "n2", 2), *crash(9 * S, "n1", 1)]


def draw(*summaries: Summary, **options: Any) -> Axes:
    return plots.draw_comparison(Sweep(list(summaries)), **options)


def read_lines(ax: Axes, label: str) -> list[Any]:
    return [np.asarray(line.get_ydata()).tolist() for line in ax.get_lines() if line.get_label() == label]


def read_words(ax: Axes) -> str:
    """Return the words of the figure outside its panels, in one line."""
    return " ".join(" ".join(text.get_text() for text in ax.figure.texts).split())


def list_titles(ax: Axes) -> list[str]:
    return [panel.get_title("left").replace("\n", " ") for panel in ax.figure.axes]


# Curves ------------------------------------------------------------------------------------------


def test_curves_show_the_results_in_the_order_of_the_values() -> None:
    """With elections of 2, 3 and 7 s in 9 s, the median is 3 s and the mean availability is 5/9."""
    steady = [at("A", ms, failover(2 * S), failover(3 * S), failover(7 * S, 2 * S)) for ms in (30, 10, 20)]
    split = [
        at("B", 10, [], []),
        at("B", 30, split_brain(3), split_brain(3)),
        at("B", 20, [], split_brain(2)),
    ]
    elections, availability, probability, length = draw(*steady, *split).figure.axes

    assert read_lines(elections, "A") == [[3, 3, 3]]
    assert read_lines(availability, "A") == [pytest.approx([5 / 9] * 3)]
    assert read_lines(probability, "B") == [[0, 0.5, 1]]
    np.testing.assert_array_equal(read_lines(length, "B"), [[np.nan, 2, 3]])
    assert "one leader or two" in availability.get_title("left")
    assert not any(ax.texts for ax in elections.figure.axes)


def test_the_probability_of_split_brain_has_exact_binomial_intervals() -> None:
    rare = at("A", 20, split_brain(1), split_brain(1), *[[]] * 5)
    ax = draw(at("A", 10, *[[]] * 7), rare, metric="split_brain_probability")
    whiskers: Any = ax.collections[0]
    expected = [tuple(binomtest(count, 7).proportion_ci(0.95, "exact")) for count in (0, 2)]

    np.testing.assert_allclose([segment[:, 1] for segment in whiskers.get_segments()], expected, atol=1e-9)


def test_the_mean_downtime_can_be_drawn_alone() -> None:
    ax = draw(at("A", 10, failover(S), failover(2 * S)), at("A", 20, failover(4 * S)), metric="downtime")

    assert read_lines(ax, "A") == [pytest.approx([1.5, 4])]


def test_a_metric_has_a_panel_for_each_scenario_in_which_a_protocol_looks_the_same() -> None:
    """B has no runs in the first scenario, and A none in the second."""
    summaries = []
    for scenario, protocols, seconds in [("first", "AC", 1), ("$second$", "BC", 2)]:
        for protocol in protocols:
            for latency_ms in (10, 20):
                summaries.append(at(protocol, latency_ms, failover(seconds * S)))
                summaries[-1].scenario = scenario
    ax = draw(*summaries, metric="election_time")
    panels = ax.figure.axes
    (legend,) = ax.figure.legends
    lines = [line for panel in panels for line in panel.get_lines() if line.get_label() == "C"]

    assert list_titles(ax) == ["first", r"\$second\$"]
    assert [read_lines(panel, "C") for panel in panels] == [[[1, 1]], [[2, 2]]]
    assert [text.get_text() for text in legend.get_texts()] == ["A", "C", "B"]
    assert len({(line.get_color(), line.get_marker(), line.get_linestyle()) for line in lines}) == 1


def test_lines_differ_in_marker_and_dashes() -> None:
    ax = draw(*[at(label, ms, failover(S)) for label in "ABC" for ms in (10, 20)])
    lines = [line for line in ax.get_lines() if line.get_label() in ("A", "B", "C")]

    assert len({line.get_marker() for line in lines}) == len({line.get_linestyle() for line in lines}) == 3


def test_a_missing_value_is_a_gap_with_a_note_and_a_lower_bound_has_an_arrow() -> None:
    """The leader crashes at 4 s, so an election that never ends has lasted 6 s."""
    ax = draw(at("A", 10, []), at("A", 20, failover(S)), at("A", 30, failover(None)), metric="election_time")

    np.testing.assert_array_equal(read_lines(ax, "A"), [[np.nan, 1, 6]])
    assert read_lines(ax, "lower bound") == [[6]]
    assert "For latency=10ms, some or all runs had no election." in read_words(ax)


def test_a_configuration_that_did_not_pass_is_marked_in_every_panel_and_in_the_legend() -> None:
    ax = draw(at("A", 10, failover(S)), at("A", 20, failover(None)))
    (legend,) = ax.figure.legends

    assert [len(read_lines(panel, "INCONCLUSIVE")) for panel in ax.figure.axes] == [1, 1, 1]
    assert "INCONCLUSIVE" in [text.get_text() for text in legend.get_texts()]


def test_a_refused_combination_is_a_gap_in_a_line_and_a_row_without_a_bar() -> None:
    fields = {"protocol": "B", "vary": {LATENCY: "20ms"}, "reason": "too slow"}
    summaries = [at("A", ms, failover(S)) for ms in (10, 20, 30)]
    summaries += [at("B", ms, failover(S)) for ms in (10, 30)]
    sweep = Sweep(summaries, notices=[Finding("setting-refused", fields, place="B at 20ms")])
    panel = plots.draw_comparison(sweep, metric="election_time")
    table = plots.comparison(sweep, x="protocol")

    np.testing.assert_array_equal(read_lines(panel, "B"), [[1, np.nan, 1]])
    assert "B at 20ms" in read_words(panel)
    assert [text.get_text() for text in table.figure.texts].count(NOT_RUN) == 1
    assert len(table.patches) == 5


def test_a_wrong_axis_or_metric_is_refused_with_the_choices() -> None:
    summaries = [at("A", 10, failover(S)), at("A", 20, failover(S))]

    with pytest.raises(UserError, match=f"choose from {LATENCY}"):
        draw(*summaries, x="latency")
    with pytest.raises(UserError, match=r"choose from split_brain_probability, .*election_time"):
        draw(*summaries, metric="speed")


@pytest.mark.slow
def test_a_problem_gets_a_panel_if_it_occurred_and_metric_draws_it_alone() -> None:
    """The old leader still reaches the store, so it writes on after a partition that outlasts the timeout."""
    faults = [{"at": "500ms", "partition": ["leader", "others"], "for": "1s"}]
    workload = {"name": "external-store", "rate": "20/s"}
    scenario = {"duration": "2s", "protocol": "raft", "workload": workload, "faults": faults}
    sweep = leadersim.sweep(scenario, seeds=2, vary={"faults.0.for": ["10ms", "1s"]}, jobs=1)
    harmless = leadersim.sweep(scenario, seeds=2, vary={"faults.0.for": ["10ms", "20ms"]}, jobs=1)
    alone = sweep.plot(metric="stale_writes")

    assert "Probability of stale writes" in list_titles(sweep.plot())
    assert "Probability of stale writes" not in list_titles(harmless.plot())
    assert (alone.figure.axes, read_lines(alone, "raft")) == ([alone], [[0, 1]])
    assert figure_of(alone).get_figwidth() < 3.5  # inches, the column of a paper
    assert find_defects(figure_of(alone)) == []


@pytest.mark.parametrize("latencies", [(1, 100, 1000), (1, 125, 500, 1250)])
def test_tick_labels_do_not_overlap(latencies: tuple[int, ...]) -> None:
    ax = draw(*[at("A", ms, failover(S)) for ms in latencies])
    boxes = [label.get_window_extent() for label in ax.get_xticklabels()]

    assert not any(left.overlaps(right) for left, right in pairwise(boxes))


def test_too_many_lines_become_the_table_unless_x_is_given(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("analysis.plots.comparisons.MAX_LINES", 2)
    summaries = [at(label, ms, failover(S)) for label in "ABC" for ms in (10, 20)]

    assert len(draw(*summaries).patches) == 6
    assert draw(*summaries, x=LATENCY).get_xlabel() == "latency"


# The table ---------------------------------------------------------------------------------------


def test_the_plot_has_every_cell_of_the_table_and_a_dot_for_each_run() -> None:
    sweep = Sweep([at("A", 10, failover(S), failover(2 * S), failover(5 * S)), at("B", 10, split_brain(2))])
    ax = plots.comparison(sweep)
    written = {text.get_text() for text in ax.figure.texts}
    dots = next(line for line in ax.get_lines() if line.get_marker() == "o")

    for row in tabulate(sweep._summary.cases).rows:  # type: ignore[union-attr]
        assert set(row) <= written
    assert np.ravel(dots.get_xdata()).tolist() == [1, 2, 5]


def test_all_bars_have_the_same_scale() -> None:
    figure = figure_of(draw(at("A", 10, failover(5 * S), failover(S)), at("B", 10, split_brain(2))))
    figure.draw_without_rendering()
    pixels_per_second = [ax.bbox.width / ax.get_xlim()[1] for ax in figure.axes]

    assert pixels_per_second == pytest.approx([pixels_per_second[0]] * 3)


def test_only_split_brain_is_red_and_the_service_during_it_is_hatched() -> None:
    ax = draw(at("A", 10, failover(None)), at("B", 10, split_brain(3)))
    red = [text.get_text() for text in ax.figure.texts if to_hex(text.get_color()) == ANOMALY]
    bars: Any = ax.figure.axes[2].patches

    assert red == ["1/1", "3.0 s"]
    assert [bar.get_width() for bar in bars if bar.get_hatch()] == [pytest.approx(3)]


def test_a_run_that_ended_during_its_election_is_no_ordinary_dot() -> None:
    ax = draw(at("A", 10, failover(S), failover(None), failover(2 * S)))
    by_marker = {line.get_marker(): np.ravel(line.get_xdata()).tolist() for line in ax.get_lines()}

    assert (by_marker["o"], by_marker[">"]) == ([1, 2], [6])


@pytest.mark.slow
@pytest.mark.parametrize(("scenarios", "protocols"), [(1, 1), (1, 7), (12, 2)])
def test_no_text_of_the_table_collides_or_is_cut_off(scenarios: int, protocols: int) -> None:
    runs = [failover(S), failover(None), split_brain(2), []]
    summaries = []
    for scenario in range(scenarios):
        for protocol in range(protocols):
            summary = at(f"protocol number {protocol}", 10, runs[(scenario + protocol) % len(runs)])
            summary.scenario = f"s{scenario}"
            summary.title = "A LONG TITLE " * (12 - scenario)
            summaries.append(summary)

    assert find_defects(figure_of(draw(*summaries))) == []


@pytest.mark.slow
def test_many_runs_do_not_make_a_huge_svg() -> None:
    file = BytesIO()
    plots.save(draw(at("A", 10, *[failover(S)] * 300)), file, kind="svg")

    assert file.getvalue().count(b"<use") < 300


def test_a_table_that_is_cut_short_says_so(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("analysis.plots.bar_table.MAX_ROWS", 2)

    assert "first 2 of 3 rows" in read_words(draw(*[at(label, 10, failover(S)) for label in "ABC"]))


# Warnings ----------------------------------------------------------------------------------------


@pytest.mark.parametrize("metric", [None, "availability"])
def test_the_plot_says_which_result_a_limitation_of_the_model_affects(metric: str | None) -> None:
    limited = at("etcd", 1, failover(S))
    limited.notices = (Finding("model-limit", {"notice": "Elections are too rare."}),)

    assert "etcd: Elections are too rare." in read_words(
        draw(limited, at("raft", 1, failover(S)), metric=metric)
    )


@pytest.mark.parametrize("metric", [None, "election_time"])
def test_the_plot_says_which_election_time_is_no_plain_failover(metric: str | None) -> None:
    """Two of three nodes are down from 4 s to 6 s, and n1 is the leader that restarts and wins again."""
    blocked = [*failover(None), *crash(4 * S, "n3"), Started(6 * S, "n3", 1), *elected(7 * S, "n2", 2)]
    reelected = [*failover(None), Started(4 * S, "n1", 1), *elected(7 * S, "n1", 2)]
    words = read_words(draw(at("A", 10, blocked), at("B", 10, reelected), metric=metric))

    assert "ncludes a wait" in words
    assert "the same node became leader again" in words


def test_the_caption_admits_that_it_leaves_out_warnings() -> None:
    summaries = [at(label, 10, failover(S)) for label in "ABCDEF"]
    for summary in summaries:
        summary.notices = (Finding("model-limit", {"notice": f"{summary.protocol} is off."}),)
    words = read_words(draw(*summaries))

    assert "F is off" not in words
    assert words.endswith("further warnings.")
