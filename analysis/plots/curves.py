"""Results against a varied setting: a panel for each result or scenario, and a line for each protocol."""

from collections.abc import Mapping, Sequence
from functools import partial
from math import ceil, nan
from textwrap import fill
from typing import Any, NamedTuple

import numpy as np
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.font_manager import FontProperties

from analysis.compare.dimensions import Dimension
from analysis.plots.panels import Panel
from analysis.plots.series import Series, choose_styles
from analysis.plots.setting_axis import SettingAxis
from analysis.plots.style import (
    INK,
    SOFT,
    em,
    grey,
    is_set_by_user,
    literal,
    make_legend,
    new_figure,
    placeholder,
    wrap,
)
from analysis.render import LABELS
from analysis.summary.summary import Summary

_LOWER_BOUND = "lower bound"
_ARROW = [(0, 0), (0, 1), (-0.25, 0.7), (0, 1), (0.25, 0.7), (0, 1), (0, 0)]
_OUTLINES = {"crashed": "D", "fail": "o", "inconclusive": "s", "unsafe_as_expected": "h"}
"""The marker around each point of a configuration that has this verdict."""


class Line(NamedTuple):
    """A line, with its configuration at each value of the setting, or None if that was refused."""

    series: Series
    points: dict[str, Summary | None]


Lines = Mapping[str, Line]
"""The lines by their labels."""


class View(NamedTuple):
    """A panel with its lines. `scenario` is its heading if every panel shows the same result."""

    panel: Panel
    lines: Lines
    scenario: str = ""


def draw_curves(views: Sequence[View], across: Dimension, title: str, caption: str) -> Axes:
    """Draw the panels in a grid. A single panel gets the width of a column of a paper."""
    columns = 2 if len(views) == 4 else min(len(views), 3)
    rows = ceil(len(views) / columns)
    is_single = len(views) == 1
    axis, positions = _build_axis(across)
    row_em = 19.0 if axis.is_numeric else 24  # names may have to be slanted
    figure = new_figure(25 if is_single else 76, row_em * rows)
    figure.set_layout_engine("constrained", h_pad=em(0.6) / 72, w_pad=em(0.6) / 72)
    series = {label: line.series for view in views for label, line in view.lines.items()}
    styles = dict(zip(series, choose_styles(list(series.values())), strict=True))
    for number, view in enumerate(views, start=1):
        ax = figure.add_subplot(rows, columns, number)
        _draw_panel(ax, view, axis, positions, styles)
        panel = view.panel
        if is_single or view.scenario:
            ax.set_ylabel(f"{fill(panel.title, 28)}\n{panel.statistic}")
        else:
            ax.set_ylabel(panel.statistic)
        if not is_single:
            title_text = ax.set_title(literal(view.scenario) or panel.title, loc="left", weight="bold")
            wrap(title_text, 0.75 * figure.bbox.width / columns)
    words_inches = _add_words(figure, [*map(literal, series)], title, caption)
    if is_set_by_user("figure.figsize"):  # it is kept, unless it leaves hardly any room for the panels
        row_em *= 0.7
    figure.set_figheight(max(figure.get_figheight(), words_inches + rows * em(row_em) / 72))
    axis.slant_if_crowded(figure.axes)
    return figure.axes[0]


def _build_axis(across: Dimension) -> tuple[SettingAxis, dict[str, float]]:
    """Return the x axis, and the position of each value on it."""
    texts = across.values
    numbers = []
    # One number can have two names, such as 1s and 1000ms, and these cannot both stand at its value.
    if len(set(across.numbers.values())) == len(texts):
        texts.sort(key=across.numbers.__getitem__)
        numbers = [across.numbers[text] for text in texts]
    unit = numbers[0].unit if numbers else ""
    axis = SettingAxis(across.name, texts, [number.value for number in numbers], unit)
    return axis, dict(zip(texts, axis.positions, strict=True))


def _draw_panel(
    ax: Axes, view: View, axis: SettingAxis, positions: Mapping[str, float], styles: Mapping[str, Any]
) -> None:
    panel, lines, _ = view
    axis.apply(ax.xaxis)
    for number, (label, (_, line)) in enumerate(lines.items()):
        texts = [text for text in positions if text in line]
        xs = np.array([positions[text] for text in texts])
        style = dict(styles[label])
        if not axis.is_numeric:  # the points of the lines stand side by side, and are not joined
            xs += 0.6 * ((number + 0.5) / len(lines) - 0.5)
            style["linestyle"] = ""
        # The markers are hollow, so that lines which coincide all show.
        style |= {"markerfacecolor": "none", "clip_on": False}
        points = [_mark_point(ax, panel, x, line[text]) for x, text in zip(xs, texts, strict=True)]
        ys, lows, highs = np.array(points).T
        ax.plot(xs, ys, label=literal(label), markeredgewidth=em(0.12), zorder=3, **style)
        whiskers = np.abs([ys - lows, highs - ys])
        ax.errorbar(xs, ys, whiskers, fmt="none", color=style["color"], linewidth=0.8, capsize=em(0.2))

    ax.grid(axis="x", visible=False)
    # Every panel has room for every value, even if it has no point there.
    ends = axis.positions if axis.is_numeric else axis.edges
    ax.update_datalim(np.column_stack([ends, ends]), updatey=False)
    ax.autoscale_view()
    if axis.is_numeric and axis.positions[-1] <= 0:  # a drift of -50% is more than one of -1%
        ax.invert_xaxis()
    if np.isfinite(ax.dataLim.y1):
        panel.scale(ax)
    else:
        placeholder(ax, panel.if_empty)


def _mark_point(ax: Axes, panel: Panel, x: float, summary: Summary | None) -> tuple[float, float, float]:
    """Mark a point if it is a lower bound or did not pass. Return its y and the ends of its whiskers."""
    if summary is None or (spread := panel.measure(summary)) is None:
        return nan, nan, nan
    y, is_lower_bound = spread.typical
    mark = partial(ax.plot, x, y, color=grey(INK), mfc="none", linestyle="", clip_on=False, zorder=4)
    if is_lower_bound:
        mark(marker=_ARROW, markersize=em(2.6), label=_LOWER_BOUND)
    if summary.status in _OUTLINES:
        mark(marker=_OUTLINES[summary.status], markersize=em(1.35), label=LABELS[summary.status])
    low, high = spread.interval or (nan, nan)
    return y, low, high


def _add_words(figure: Figure, line_labels: Sequence[str], title: str, caption: str) -> float:
    """Put the title and the legend above the panels and the caption below. Return their height in inches."""
    handles = {str(line.get_label()): line for ax in figure.axes for line in ax.get_lines()}
    marks = [label for label in handles if label in (_LOWER_BOUND, *LABELS.values())]
    labels = list(dict.fromkeys([*line_labels, *marks]))
    width_em = figure.get_figwidth() * 72 / em(1)
    columns = int(width_em / (0.55 * max(map(len, labels)) + 4)) or 1
    legend = make_legend(
        figure, [handles[label] for label in labels], loc="outside upper left", ncols=columns,
        alignment="left", handlelength=2.6, columnspacing=1.4, borderpad=0, labelspacing=0.7,
    )  # fmt: skip
    legend.set_title(literal(title), FontProperties(weight="bold", size="large"))
    legend.get_title().set_gid("title")
    note = figure.supxlabel(literal(caption), x=0.008, ha="left", size="small", color=grey(SOFT))
    note.set_in_layout(bool(caption))
    for text in (legend.get_title(), *legend.get_texts(), note):
        wrap(text, 0.88 * figure.bbox.width)
    return (legend.get_window_extent().height + note.get_window_extent().height) / figure.dpi
