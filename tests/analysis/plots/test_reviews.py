"""How the plots of a year show estimates, ranges, lower bounds and limits. The totals are made up."""

import re
from base64 import b64decode
from typing import Any
from unittest.mock import Mock

import numpy as np
import pytest
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.text import Annotation

import leadersim
from analysis import plots
from analysis.compare.year.totals import Margin, Year
from analysis.plots.style import figure_of
from analysis.render import Finding
from analysis.results.sweep import Sweep
from analysis.summary.varied import VariedNumber
from sim.trace.records import YEAR_S
from tests.support.figures import find_defects
from tests.support.synthetic_summaries import summary_of

GAP = Finding("year-lacks-runs")
REASON = Mock(text="The downtime is a range.", fields={"hides_changes": False})


def design(
    protocol: str, timeout: int, downtime_s: float, above_s: float = 0, nodes: int = 3, **totals: Any
) -> Year:
    """Return a design whose upper confidence limit is `above_s` beyond its downtime."""
    row = summary_of(lambda _: [], 1, protocol)
    numbers = {"protocol.timeout": timeout, "protocol.nodes": nodes}
    row.varied = {path: str(value) for path, value in numbers.items()}
    row.numbers = {path: VariedNumber(value, "") for path, value in numbers.items()}
    margins = [Margin(Mock(runs=30), 0, above_s)]
    return Year({row: {}}, "pass", {"deploy": downtime_s}, margins, leader_changes=10)._replace(**totals)


def gather(*years: Year, allowed_s: float | None = None) -> Any:
    sweep = Sweep([year.first for year in years])
    vars(sweep).update(_years=list(years), _target=allowed_s and 1 - allowed_s / YEAR_S)
    return sweep


def read_lines(ax: Axes, label: str) -> list[Any]:
    return [np.ravel(line.get_ydata()).tolist() for line in ax.get_lines() if line.get_label() == label]


def read_legend(ax: Axes) -> list[str]:
    (legend,) = ax.figure.legends
    return [text.get_text() for text in legend.get_texts()]


def list_arrows(ax: Axes) -> list[Any]:
    """Return the row and the dashes of each arrow."""
    arrows = [text for text in ax.texts if isinstance(text, Annotation)]
    return [(each.xy[1], each.arrow_patch.get_linestyle()) for each in arrows if each.arrow_patch]


# Curves ------------------------------------------------------------------------------------------


def test_a_second_setting_gets_panels_that_all_have_the_target() -> None:
    years = [design(name, t, t * nodes, nodes=nodes) for name in "AB" for t in (1, 2) for nodes in (3, 5)]
    ax = plots.review(gather(*years, allowed_s=50))
    panels = ax.figure.axes

    assert [panel.get_title("left") for panel in panels] == ["nodes=3", "nodes=5"] * 2
    assert [read_lines(panel, "B") for panel in panels] == [[[3, 6]], [[5, 10]], [[10, 10]], [[10, 10]]]
    assert [label.split()[0] for label in read_legend(ax)] == ["A", "B", "best", "target"]
    assert [len(read_lines(panel, read_legend(ax)[-1])) for panel in panels] == [1, 1, 0, 0]
    assert panels[0].get_ylim() == panels[1].get_ylim()
    assert 50 < ax.get_ylim()[1] < 60


def test_a_line_joins_neither_a_range_nor_a_lower_bound() -> None:
    years = [
        design("A", 1, 10),
        design("A", 2, 20, doubt=15, reasons_for_range=[REASON]),
        design("A", 3, 30, gaps=[GAP]),
    ]
    downtime, changes = plots.review(gather(*years)).figure.axes

    np.testing.assert_array_equal(read_lines(downtime, "A"), [[10, np.nan, np.nan]])
    np.testing.assert_array_equal(read_lines(changes, "A"), [[10, 10, np.nan]])
    assert read_lines(downtime, "range") == [[20, 35]]
    assert [read_lines(ax, "lower bound") for ax in (downtime, changes)] == [[[30]], [[10]]]
    assert read_legend(downtime) == ["A", "range", "lower bound"]
    assert downtime.get_ylim()[1] > 35


def test_the_far_limit_of_an_undecided_design_is_cut_off_and_printed() -> None:
    ax = plots.review(gather(design("A", 1, 40, above_s=360), design("A", 2, 60), allowed_s=50))

    assert ax.get_ylim()[1] < 75
    assert read_lines(ax, "undecided") == [[40]]
    assert [text.get_text() for text in ax.texts] == ["400s"]


def test_the_best_design_and_an_unsafe_one_are_marked() -> None:
    years = [design("A", 1, 10, verdict="fail", unsafe_incidents=2), design("A", 2, 20), design("A", 3, 30)]
    ax = plots.review(gather(*years, allowed_s=50))

    assert read_lines(ax, "best") == [[20]]
    assert read_lines(ax, "unsafe") == [[10]]


def test_the_narrow_plot_has_one_column_and_no_text_collides() -> None:
    years = [design(name, t, 20 * t, above_s=300, split_brain_time=1) for name in "AB" for t in (1, 2)]
    figure = figure_of(plots.draw_review(gather(*years, allowed_s=50), plots.PHONE_WIDTH_EM))

    assert find_defects(figure) == []
    assert len({round(ax.bbox.x0) for ax in figure.axes}) == 1


@pytest.mark.slow
def test_the_page_gives_a_phone_a_plot_with_legible_text() -> None:
    faults = [{"at": "1s", "crash": "leader"}]
    scenario = {"duration": "2s", "protocol": {"name": "lease", "nodes": 2}, "faults": faults}
    scenarios = [scenario | {"name": name, "occurs": "1/day"} for name in ("one", "other")]
    page = leadersim.report(leadersim.sweep(scenarios, seeds=1, vary={"timeout": ["1s", "2s"]}, jobs=1))
    (source,) = re.findall(r'<source media="\(max-width: 560px\)" srcset="[^,]+,([^"]+)"', page)
    svg = b64decode(source).decode()
    (width,) = re.findall(r'viewBox="0 0 ([\d.]+)', svg)
    smallest = min(map(float, re.findall(r"font-size: ([\d.]+)px", svg)))

    assert smallest * 366 / float(width) > 10  # a screen of 390 px has 366 px between the page's margins


# Bars --------------------------------------------------------------------------------------------


@pytest.mark.parametrize(("above_s", "reach_s", "arrows"), [(20, 120, []), (200, 100, [(1, "-")])])
def test_only_a_near_limit_widens_the_axis_of_the_bars(above_s: int, reach_s: int, arrows: list[Any]) -> None:
    sweep = gather(design("A", 1, 10), design("A", 2, 100, above_s), allowed_s=50)
    ax = plots.year(sweep, ax=Figure().add_subplot())

    assert reach_s < ax.get_xlim()[1] < 1.15 * reach_s
    assert list_arrows(ax) == arrows
    assert f"100s, ≤ {100 + above_s}s\nmisses" in [text.get_text() for text in ax.texts]


def test_a_range_and_a_lower_bound_do_not_look_like_plain_bars() -> None:
    ranged = design("A", 1, 20, doubt=15, reasons_for_range=[REASON])
    ax = plots.year(gather(ranged, design("A", 2, 30, gaps=[GAP])))
    bars: Any = ax.patches

    assert [(bar.get_x(), bar.get_width()) for bar in bars if not bar.get_fill()] == [(20, 15)]
    assert list_arrows(ax) == [(1, ":")]
    assert ax.get_xlim()[1] > 35


def test_causes_differ_in_their_hatch_for_print_in_grey() -> None:
    ax = plots.year(gather(design("A", 1, 0, downtimes=dict.fromkeys("abcdef", 10))))

    assert len({bar.get_hatch() for bar in ax.patches}) == 6
