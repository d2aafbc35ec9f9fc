"""What a plot needs in order to go into a paper: data coordinates, the user's style, and mathematics."""

from collections.abc import Iterable
from io import BytesIO
from itertools import product
from typing import Any

import matplotlib
import numpy as np
import pandas as pd
import pytest
from matplotlib.axes import Axes
from matplotlib.colors import to_hex
from matplotlib.figure import Figure
from matplotlib.rcsetup import cycler
from matplotlib.text import Text

import leadersim
from analysis import plots
from analysis.examples import split_brain, three_elections
from analysis.plots.style import figure_of
from analysis.results.sweep import Sweep
from analysis.summary.summary import Summary
from analysis.summary.varied import VariedNumber
from tests.support.cli_fakes import S
from tests.support.figures import find_defects
from tests.support.synthetic_summaries import failover, summary_of


def point(label: str, **seconds: float) -> Summary:
    """Return a configuration with one failover, in which these settings of the protocol were varied."""
    summary = summary_of(lambda _: failover(S), 1, label)
    summary.varied = {f"protocol.{name}": f"{value}s" for name, value in seconds.items()}
    summary.numbers = {f"protocol.{name}": VariedNumber(value, "seconds") for name, value in seconds.items()}
    return summary


def grid(points: Iterable[tuple[float, float]], **columns: Any) -> pd.DataFrame:
    """Return a table with a run at each point, whose downtime is x + 10 y."""
    rows = [{"scenario": "s", "protocol": "p", "x": x, "y": y, "seed": 0} for x, y in points]
    return pd.DataFrame(rows).assign(downtime=lambda runs: runs["x"] + 10 * runs["y"], **columns)


def read_cell(ax: Axes, x: float, y: float) -> Any:
    """Return the value that a heat map shows at a point of the data."""
    mesh: Any = ax.collections[0]
    corners = mesh.get_coordinates()
    column = np.searchsorted(corners[0, :, 0], x) - 1
    row = np.searchsorted(corners[:, 0, 1], y) - 1
    return mesh.get_array()[row, column]


def list_data(ax: Axes) -> dict[str, list[float]]:
    lines: Any = ax.get_legend_handles_labels()[0]
    return {line.get_label(): np.ravel(line.get_xdata()).tolist() for line in lines}


# Coordinates -------------------------------------------------------------------------------------


@pytest.mark.parametrize(("timeouts", "scale"), [([0.002, 0.004, 0.008], "linear"), ([0.01, 1, 100], "log")])
def test_lines_that_coincide_stand_at_their_values_in_seconds(timeouts: list[float], scale: str) -> None:
    ax = plots.comparison(Sweep([point(label, timeout=value) for label in "AB" for value in timeouts]))
    lines: Any = ax.get_legend_handles_labels()[0]
    first, second = lines

    assert (list_data(ax), ax.get_xscale()) == ({"A": timeouts, "B": timeouts}, scale)
    assert first.get_marker() != second.get_marker()
    assert second.get_markerfacecolor() == "none"


def test_a_setting_that_changes_with_the_x_axis_is_only_named() -> None:
    """The two values of `ttl` were run with different timeouts, and that leaves no gaps in their lines."""
    pairs = [(1, 5), (2, 5), (4, 5), (1, 6), (3, 6), (4, 6)]
    summaries = [point("A", timeout=timeout, heartbeat=timeout / 2, ttl=ttl) for timeout, ttl in pairs]
    ax = plots.comparison(Sweep(summaries))

    assert len(ax.figure.axes) == 6
    assert [list_data(panel) for panel in ax.figure.axes[:2]] == [{"A": [1, 2, 4]}, {"A": [1, 3, 4]}]
    assert "heartbeat" in ax.figure.texts[-1].get_text()


@pytest.mark.parametrize("values", [[0.3, 0.1, 0.2], [0.001, 0.1, 10], [0, 0.001, 0.1, 10], [3, 5, 7]])
def test_a_heat_map_has_each_cell_at_its_values_and_leaves_missing_ones_blank(values: list[float]) -> None:
    missing, *points = product(values, values)
    ax = plots.heat_map(grid(points), "downtime")

    assert [read_cell(ax, x, y) for x, y in points] == pytest.approx([x + 10 * y for x, y in points])
    assert read_cell(ax, *missing) is np.ma.masked
    assert not ax.yaxis_inverted()


def test_a_heat_map_gives_no_axis_to_a_setting_that_changes_with_x() -> None:
    ax = plots.heat_map(grid([(1, 10), (2, 20), (3, 30)]), "downtime")

    assert (ax.get_xlabel(), ax.get_ylabel()) == ("x", "protocol")


@pytest.mark.slow
def test_a_large_heat_map_has_fewer_labels_but_still_marks_what_was_unsafe() -> None:
    values = np.linspace(0, 1, 18)
    runs = grid(product(values, values), unsafe=lambda runs: (runs["x"] == 1) & (runs["y"] == 0))
    with matplotlib.rc_context({"figure.figsize": (4, 3)}):
        ax = plots.heat_map(runs, "downtime")

    assert not ax.texts
    assert [np.ravel(line.get_xydata()).tolist() for line in ax.get_lines()] == [[1, 0]]
    assert find_defects(figure_of(ax)) == []


# The user's style --------------------------------------------------------------------------------

HOSTILE = r"$\nocommand$"
"""matplotlib raises an error if it parses this as mathematics."""


@pytest.fixture(scope="module")
def sources() -> dict[str, Any]:
    """Return a source for each kind of plot, with `HOSTILE` wherever a scenario can put text."""
    faults = [{"at": "1s", "crash": "leader", "description": HOSTILE}]
    scenario = {"title": HOSTILE, "duration": "2s", "protocol": "raft", "faults": faults}
    vary = {"description": [HOSTILE, "plain"], "network.latency": ["1ms", "2ms"]}
    protocols = {HOSTILE: "raft", "other": "raft"}
    sweep = leadersim.compare(scenario, protocols, seeds=1, vary=vary, jobs=1)
    yearly = leadersim.compare(scenario | {"occurs": "1/day"}, protocols, seeds=1, vary=vary, jobs=1)
    others = {"lanes": leadersim.run(scenario), "bars": sweep, "year": yearly}
    return dict.fromkeys(plots.KINDS, sweep) | others


def draw(kind: str, sources: dict[str, Any]) -> Axes:
    if kind == "bars":
        return plots.comparison(sources[kind], x="protocol")
    return plots.draw(kind, sources[kind])


@pytest.mark.slow
@pytest.mark.parametrize("size", [7, 16])
@pytest.mark.parametrize("kind", [*plots.KINDS, "bars"])
def test_all_text_follows_the_font_and_has_room(kind: str, size: int, sources: dict[str, Any]) -> None:
    """Drawing also fails if the scenario's text is parsed as mathematics, or is passed to LaTeX."""
    style: Any = {"font.size": size, "font.family": "monospace", "figure.dpi": 72, "text.usetex": True}
    with matplotlib.rc_context(style):
        figure = figure_of(draw(kind, sources))
    texts = figure.findobj(Text)

    assert find_defects(figure) == []
    assert all(0.8 * size < float(text.get_fontsize()) < 1.5 * size for text in texts)
    assert {tuple(text.get_fontfamily()) for text in texts} == {("monospace",)}


@pytest.mark.slow
@pytest.mark.parametrize("kind", sorted({*plots.KINDS} - {"comparison", "review"}))
def test_a_plot_in_the_users_axes_is_saved_completely(kind: str, sources: dict[str, Any]) -> None:
    """These axes were made with LaTeX on, and their figure has no layout engine."""
    with matplotlib.rc_context({"text.usetex": True}):
        figure = Figure(figsize=(7, 6))
        plots.KINDS[kind](sources[kind], ax=figure.subplots())

    assert find_defects(figure) == []


def test_the_users_size_and_colours_win() -> None:
    style: Any = {
        "figure.figsize": (9, 4),
        "figure.dpi": 50,
        "axes.prop_cycle": cycler(color=["#112233"]),
        "image.cmap": "magma",
    }
    with matplotlib.rc_context(style):
        lines = plots.comparison(Sweep([point("A", timeout=1), point("A", timeout=2)]))
        cdf = plots.failover_cdf(three_elections())
        heat_map = plots.heat_map(grid([(1, 1), (2, 1)]), "downtime")

    assert {tuple(ax.figure.bbox.size) for ax in (lines, cdf, heat_map)} == {(450, 200)}
    assert {to_hex(ax.get_lines()[0].get_color()) for ax in (lines, cdf)} == {"#112233"}
    assert heat_map.collections[0].get_cmap().name == "magma"


def test_a_comparison_grows_if_the_users_size_leaves_no_room_for_its_panels() -> None:
    with matplotlib.rc_context({"figure.figsize": (5, 0.5)}):
        ax = plots.comparison(Sweep([point("A", timeout=1), point("A", timeout=2)]))
    figure = figure_of(ax)
    figure.draw_without_rendering()

    assert figure.get_figwidth() == 5
    assert ax.bbox.height / figure.dpi > 0.5


def test_phases_can_be_told_apart_with_a_short_colour_cycle() -> None:
    style: Any = {"axes.prop_cycle": cycler(color=["black", "blue"])}
    with matplotlib.rc_context(style):
        legend = plots.failover_phases(leadersim.run("leader-crash")).get_legend()
    assert legend is not None
    looks = [(patch.get_facecolor(), patch.get_hatch()) for patch in legend.get_patches()]

    assert len(set(looks)) == len(looks) > 2


def test_a_heat_map_over_a_column_without_values_says_so() -> None:
    ax = plots.heat_map(three_elections(), "downtime", x="seed", y="stale_writes")

    assert "no run has a value" in ax.texts[0].get_text()


def test_the_users_labels_replace_ours_and_parse_mathematics() -> None:
    ax = plots.lanes(split_brain())
    labels = [ax.set_title("$T_e$"), ax.set_xlabel("$T_e$"), *ax.get_xticklabels()]

    assert all(label.get_parse_math() for label in labels)
    assert not any("seed" in text.get_text() for text in ax.findobj(Text))


def test_a_pdf_has_truetype_fonts() -> None:
    file = BytesIO()
    plots.save(Figure(figsize=(1, 1)).add_subplot(), file, kind="pdf")

    assert b"/CIDFontType2" in file.getvalue()  # what PDF calls an embedded TrueType font
    assert b"/Type3" not in file.getvalue()
