"""Curves of a sweep over two settings, and whiskers that overlap or leave the axes."""

from collections.abc import Sequence
from itertools import product
from typing import Any

import matplotlib
import numpy as np
import pytest
from matplotlib.axes import Axes
from matplotlib.markers import CARETDOWN, CARETUP

from analysis import plots
from analysis.plots.style import figure_of
from analysis.results.sweep import Sweep
from analysis.summary.summary import Summary
from analysis.summary.varied import VariedNumber
from tests.support.cli_fakes import S
from tests.support.figures import find_defects
from tests.support.synthetic_summaries import failover, summary_of


def configure(protocol: str, elections_s: Sequence[float], **settings: int) -> Summary:
    """Return a configuration with a run for each election time, or one run without any election."""
    runs = [failover(round(seconds * S), 2 * S) for seconds in elections_s] or [[]]
    summary = summary_of(runs.__getitem__, len(runs), protocol)
    summary.varied = {f"protocol.{name}": str(value) for name, value in settings.items()}
    summary.numbers = {f"protocol.{name}": VariedNumber(value, "") for name, value in settings.items()}
    return summary


def cross(protocols: str, ttls: Sequence[int]) -> Sweep:
    """Return a sweep over `nodes` and `ttl`, in which an election takes `ttl` seconds."""
    combinations = product((3, 5), ttls, protocols)
    return Sweep([configure(name, [ttl], nodes=nodes, ttl=ttl) for nodes, ttl, name in combinations])


def draw(*summaries: Summary) -> Axes:
    return plots.comparison(Sweep(list(summaries)), metric="election_time")


def list_titles(ax: Axes) -> list[str]:
    return [panel.get_title("left") for panel in ax.figure.axes]


def list_places(ax: Axes) -> list[tuple[int, int]]:
    """Return the row and the column of each panel."""
    cells: Any = [panel.get_subplotspec() for panel in ax.figure.axes]
    return [(cell.rowspan.start, cell.colspan.start) for cell in cells]


def locate_whiskers_px(ax: Axes) -> list[float]:
    """Return how far the first whisker of each line is drawn from the x in its data."""
    distances = []
    whiskers: Any
    for whiskers in ax.collections:
        start = whiskers.get_segments()[0][0]
        distances.append(whiskers.get_transform().transform(start)[0] - ax.transData.transform(start)[0])
    return distances


# Panels ------------------------------------------------------------------------------------------


def test_a_second_setting_gets_panels_with_shared_axes_and_one_legend() -> None:
    ax = plots.comparison(cross("ABC", [1, 4]), metric="election_time")
    left, right = ax.figure.axes
    (legend,) = ax.figure.legends

    assert list_titles(ax) == ["ttl=1", "ttl=4"]
    assert [text.get_text() for text in legend.get_texts()] == ["A", "B", "C"]
    assert np.asarray(right.get_lines()[0].get_xydata()).tolist() == [[3, 4], [5, 4]]
    assert ax is left
    assert left.get_shared_x_axes().joined(left, right)
    assert left.get_ylim() == right.get_ylim()
    assert left.get_ylim()[1] > 4
    assert figure_of(ax).get_figwidth() <= 7  # inches, the text of a paper's page
    assert find_defects(figure_of(ax)) == []


def test_x_chooses_which_setting_gets_the_panels() -> None:
    ax = plots.comparison(cross("A", [1, 4]), x="protocol.ttl", metric="election_time")

    assert (ax.get_xlabel(), list_titles(ax)) == ("ttl", ["nodes=3", "nodes=5"])


def test_each_result_has_its_own_row_and_y_axis() -> None:
    ax = plots.comparison(cross("A", [1, 4]))
    limits = [panel.get_ylim() for panel in ax.figure.axes]

    assert list_places(ax) == list(product(range(3), range(2)))
    assert limits[::2] == limits[1::2]
    assert len(set(limits)) == 3


def test_panels_that_do_not_fit_continue_in_the_next_row() -> None:
    with matplotlib.rc_context({"figure.figsize": (5, 4)}):
        ax = plots.comparison(cross("A", [1, 2, 4]), metric="election_time")

    assert list_places(ax) == [(0, 0), (0, 1), (1, 0)]
    assert [bool(panel.get_ylabel()) for panel in ax.figure.axes] == [True, False, True]


def test_an_empty_panel_says_so_and_keeps_the_shared_ticks() -> None:
    summaries = [configure("A", [2] * ttl, nodes=nodes, ttl=ttl) for nodes in (3, 5) for ttl in (0, 1)]
    empty, full = draw(*summaries).figure.axes

    assert [text.get_text() for text in empty.texts] == ["none in any run"]
    assert list(full.get_xticks()) == [3, 5]


def test_the_limit_on_lines_applies_to_each_panel_and_to_their_number(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("analysis.plots.comparisons.MAX_LINES", 2)

    assert plots.has_curves(cross("AB", [1, 2]))
    assert not plots.has_curves(cross("A", [1, 2, 3]))


@pytest.mark.parametrize(("protocols", "scale"), [("AB", "log"), ("AA", "linear")])
def test_a_much_faster_protocol_gets_a_logarithmic_axis(protocols: str, scale: str) -> None:
    """One protocol whose own times span as much stays on a linear axis, which does not bend its line."""
    fast, slow = protocols

    assert draw(configure(fast, [0.1], nodes=3), configure(slow, [5], nodes=5)).get_yscale() == scale


# Whiskers ----------------------------------------------------------------------------------------
# With six runs, the interval of the median reaches from the shortest election to the longest.


def test_whiskers_that_overlap_are_drawn_side_by_side_but_keep_their_data() -> None:
    ax = draw(*[configure(name, [2, 3] * 3, nodes=nodes) for name in "AB" for nodes in (3, 5)])
    left, right = locate_whiskers_px(ax)

    assert left == pytest.approx(-right)
    assert right > 4
    assert np.ravel(ax.get_lines()[0].get_xdata()).tolist() == [3, 5]


def test_whiskers_that_do_not_overlap_stay_at_their_value() -> None:
    times = {"A": [1, 2] * 3, "B": [3, 4] * 3}
    ax = draw(*[configure(name, times[name], nodes=nodes) for name in "AB" for nodes in (3, 5)])

    assert locate_whiskers_px(ax) == pytest.approx([0, 0])


def test_a_far_limit_is_cut_off_with_an_arrowhead_and_its_value() -> None:
    longest = {("A", 3): 7, ("B", 3): 6.5, ("A", 5): 1.4, ("B", 5): 1}
    ax = draw(*[configure(name, [1] * 5 + [high], nodes=nodes) for (name, nodes), high in longest.items()])
    top = ax.get_ylim()[1]
    heads: Any = [line.get_xydata() for line in ax.get_lines() if line.get_marker() == CARETUP]

    assert 1.4 < top < 2
    assert np.ravel(heads).tolist() == [3, top, 3, top]
    assert [text.get_text() for text in ax.texts] == ["7", "6.5"]
    assert find_defects(figure_of(ax)) == []


def test_a_heading_makes_room_for_the_value_of_a_limit() -> None:
    summaries = [configure("A", [1] * 5 + [7], nodes=nodes, ttl=ttl) for nodes in (3, 5) for ttl in (1, 2)]

    assert find_defects(figure_of(draw(*summaries))) == []


def test_a_far_lower_limit_is_cut_off_too() -> None:
    ax = draw(configure("A", [0.001] + [0.1] * 5, nodes=3), configure("B", [5], nodes=5))

    assert ax.get_ylim()[0] > 0.01
    assert CARETDOWN in [line.get_marker() for line in ax.get_lines()]
    assert [text.get_text() for text in ax.texts] == ["0.001"]
