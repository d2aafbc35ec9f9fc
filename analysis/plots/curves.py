"""Results against a varied setting: a grid of panels, with a line for each protocol."""

from collections.abc import Mapping, Sequence
from itertools import chain
from math import ceil
from textwrap import fill
from typing import Any, NamedTuple

import matplotlib
import numpy as np
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.font_manager import FontProperties
from matplotlib.transforms import ScaledTranslation

from analysis.compare.dimensions import Dimension
from analysis.plots.panels import Panel
from analysis.plots.points import Point, draw_line, hide_each_other, mark_cut_limits
from analysis.plots.series import choose_styles
from analysis.plots.setting_axis import SettingAxis
from analysis.plots.style import (
    FURTHEST_LIMIT,
    SOFT,
    TARGET_LINE,
    em,
    grey,
    is_set_by_user,
    literal,
    make_legend,
    new_figure,
    placeholder,
    wrap,
)
from analysis.plots.views import View

_NARROWEST_PANEL_EM = 15
_SPREAD_EM = 9
"""Points that stand side by side take up no more than this in a panel, so that their groups stay apart."""


class Multiples(NamedTuple):
    """One result in one or more panels, which share their axes."""

    panel: Panel
    views: Sequence[View]


_Curves = Mapping[str, Mapping[float, Point]]
"""The points of one panel, by the label of their line and by their x."""


def draw_curves(
    results: Sequence[Multiples], across: Dimension, title: str, caption: str, width_em: float
) -> Axes:
    """Draw the panels in a grid, and return the first. A result with several panels begins a new row."""
    axis, positions = _build_axis(across)
    row_em = 19.0 if axis.is_numeric else 24  # names may have to be slanted
    figure = new_figure(width_em, row_em)
    figure.set_layout_engine("constrained", h_pad=em(0.6) / 72, w_pad=em(0.6) / 72)
    series = {
        label: line.series for _, views in results for view in views for label, line in view.lines.items()
    }
    styles = dict(zip(series, choose_styles(list(series.values())), strict=True))
    grid, rows = _add_panels(figure, results)
    for axes, (panel, views) in zip(grid, results, strict=True):
        curves = {ax: _measure(view, panel, positions) for ax, view in zip(axes, views, strict=True)}
        _draw_result(curves, panel, axis, styles)
        _label_panels(axes, panel, [view.heading for view in views], is_only=len(results) == 1)
    words_inches = _add_words(figure, [*map(literal, series)], title, caption)
    if is_set_by_user("figure.figsize"):  # it is kept, unless it leaves hardly any room for the panels
        row_em *= 0.7
    figure.set_figheight(max(figure.get_figheight(), words_inches + rows * em(row_em) / 72))
    figure.align_ylabels()
    axis.slant_if_crowded(figure.axes)
    return figure.axes[0]


def _add_panels(figure: Figure, results: Sequence[Multiples]) -> tuple[list[list[Axes]], int]:
    """Return the axes of each result, and the number of rows."""
    most_views = max(len(result.views) for result in results)
    count = most_views if most_views > 1 else len(results)
    fitting = int(figure.get_figwidth() * 72 / em(_NARROWEST_PANEL_EM)) or 1
    columns = min(2 if count == 4 else 3, count, fitting)
    cells_each = columns * ceil(most_views / columns) if most_views > 1 else 1
    rows = ceil(len(results) * cells_each / columns)
    cells = figure.add_gridspec(rows, columns)

    grid = []
    for number, result in enumerate(results):
        start = number * cells_each
        axes = [figure.add_subplot(cells[start])]
        for cell in range(start + 1, start + len(result.views)):
            axes.append(figure.add_subplot(cells[cell], sharex=axes[0], sharey=axes[0]))
        grid.append(axes)
    return grid, rows


def _label_panels(axes: Sequence[Axes], panel: Panel, headings: Sequence[str], is_only: bool) -> None:
    """Give the panels of a result their headings, and label the y axis once in each row."""
    label = f"{fill(panel.title, 28)}\n{panel.statistic}".strip()
    if not is_only and not any(headings):
        headings, label = [panel.title], panel.statistic
    # The value of a limit that is cut off stands between its panel and the heading.
    overhangs_px = [text.get_window_extent().y1 - ax.bbox.y1 for ax in axes for text in ax.texts]
    pad = matplotlib.rcParams["axes.titlepad"] + max([0, *overhangs_px]) * 72 / axes[0].figure.dpi
    for ax, heading in zip(axes, headings, strict=True):
        cell = ax.get_subplotspec()
        assert cell is not None
        title = ax.set_title(literal(heading), loc="left", weight="bold", pad=pad)
        wrap(title, 0.75 * ax.figure.bbox.width / cell.get_gridspec().ncols)
        if ax is axes[0] or cell.is_first_col():
            ax.set_ylabel(label)
        else:
            ax.tick_params(labelleft=False)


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


def _measure(view: View, panel: Panel, positions: Mapping[str, float]) -> _Curves:
    curves: dict[str, dict[float, Point]] = {}
    for label, line in view.lines.items():
        curves[label] = {}
        for text in filter(line.points.__contains__, positions):
            summary = line.points[text]
            curves[label][positions[text]] = Point() if summary is None else panel.measure(summary)
    return curves


def _draw_result(
    by_axes: Mapping[Axes, _Curves], panel: Panel, axis: SettingAxis, styles: Mapping[str, Any]
) -> None:
    """Draw the panels that share their axes."""
    stacks = [_list_points(curves, [x]) for curves in by_axes.values() for x in axis.positions]
    points = list(chain(*stacks))
    is_spread = not axis.is_numeric or any(map(hide_each_other, stacks))
    has_values = any(point.values for point in points)
    first = next(iter(by_axes))
    for ax in by_axes:
        _scale_x(ax, axis)
    if has_values:
        _scale_y(first, panel, points)

    for ax, curves in by_axes.items():
        step_em = min(0.7, _SPREAD_EM / (len(axis.positions) * len(curves))) if is_spread else 0
        _draw_panel(ax, curves, panel, axis, styles, step_em)
        if not has_values:
            placeholder(ax, panel.if_empty)
        elif not any(point.values for point in _list_points(curves, axis.positions)):
            ax.text(0.5, 0.5, panel.if_empty, transform=ax.transAxes, ha="center", color=grey(SOFT))


def _list_points(curves: _Curves, xs: Sequence[float]) -> list[Point]:
    return [points[x] for points in curves.values() for x in xs if x in points]


def _scale_x(ax: Axes, axis: SettingAxis) -> None:
    """Make room for every value of the setting, even if the panel has no point there."""
    axis.apply(ax.xaxis)
    ax.grid(axis="x", visible=False)
    ends = axis.positions if axis.is_numeric else axis.edges
    ax.update_datalim(np.column_stack([ends, ends]), updatey=False)
    ax.margins(x=0.15 if axis.is_numeric else 0)
    ax.autoscale_view()
    # A drift of -50% is more than one of -1%.
    ax.xaxis.set_inverted(axis.is_numeric and axis.positions[-1] <= 0)


def _scale_y(ax: Axes, panel: Panel, points: Sequence[Point]) -> None:
    """Fit the y axis to the results and the target, and then to the confidence limits that are near."""

    def include(ys: Sequence[float]) -> None:
        ax.update_datalim([(0, y) for y in ys], updatex=False)
        panel.scale(ax)

    def is_near(y: float) -> bool:
        _, height = (ax.transScale + ax.transLimits).transform((1, y))  # from 0 to 1 within the axes
        return bool(1 - FURTHEST_LIMIT <= height <= FURTHEST_LIMIT)

    include([*panel.targets.values(), *(value for point in points for value in point.values)])
    include([limit for point in points for limit in point.limits if is_near(limit)])


def _draw_panel(
    ax: Axes, curves: _Curves, panel: Panel, axis: SettingAxis, styles: Mapping[str, Any], step_em: float
) -> None:
    """Draw the lines `step_em` apart. A transform moves them, so their data keep the true coordinates."""
    own = {}
    for number, (label, points) in enumerate(curves.items()):
        shift_inches = em(step_em) * (number - (len(curves) - 1) / 2) / 72
        shift = ScaledTranslation(shift_inches, 0, ax.figure.dpi_scale_trans)
        own[label] = styles[label] | {"transform": ax.transData + shift}
        if not axis.is_numeric:
            own[label]["linestyle"] = ""
        draw_line(ax, points, literal(label), own[label])
    for x in axis.positions:
        stack = [(points[x], own[label]) for label, points in curves.items() if x in points]
        mark_cut_limits(ax, x, stack, panel.format_limit)
    for label, y in panel.targets.items():
        ax.axhline(y, label=label, **TARGET_LINE)


def _add_words(figure: Figure, line_labels: Sequence[str], title: str, caption: str) -> float:
    """Put the title and the legend above the panels and the caption below. Return their height in inches."""
    handles = {str(line.get_label()): line for ax in figure.axes for line in ax.get_lines()}
    marks = [label for label in handles if not label.startswith("_")]  # as matplotlib names all other lines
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
