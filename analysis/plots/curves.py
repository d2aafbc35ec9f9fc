"""Results against a varied setting: a panel for each result, and in it a line for each protocol."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from math import ceil, nan
from textwrap import fill
from typing import NamedTuple

import numpy as np
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.font_manager import FontProperties
from matplotlib.ticker import NullFormatter, PercentFormatter

from analysis.compare.dimensions import Dimension
from analysis.compare.three_results import Spread, election_time, per_run, probability, split_brain_time
from analysis.findings import ANOMALY_CODES
from analysis.plots.setting_axis import SettingAxis
from analysis.plots.style import (
    INK,
    LOG_RATIO,
    SOFT,
    collect_handles,
    em,
    grey,
    is_set_by_user,
    line_style,
    literal,
    new_figure,
    placeholder,
    wrap,
)
from analysis.render import LABELS
from analysis.summary.figures import availability_title, has_lasting_split, has_several_elections
from analysis.summary.runs import anomaly_title
from analysis.summary.summary import Summary
from sim.errors import UserError

Lines = Mapping[str, Mapping[str, Summary | None]]
"""For each line's label, its configuration at each value of the setting, or None if that was refused."""

_MARKERS = "os^DvPX"
_LOWER_BOUND = "lower bound"
_ARROW = [(0, 0), (0, 1), (-0.25, 0.7), (0, 1), (0.25, 0.7), (0, 1), (0, 0)]
_OUTLINES = {"crashed": "D", "fail": "o", "inconclusive": "s", "unsafe_as_expected": "h"}
"""The marker around each point of a configuration that has this verdict."""


class Panel(NamedTuple):
    """One result. `statistic` says how `measure` sums up the runs of a configuration."""

    title: str
    statistic: str
    measure: Callable[[Summary], Spread | None]
    scale: Callable[[Axes], None]


def choose_panels(summaries: Sequence[Summary], metric: str | None) -> list[Panel]:
    """Return the panel for `metric`, or else those for the main results and the problems that occurred."""
    election = "Longest election" if any(map(has_several_elections, summaries)) else "Election time"
    availability = availability_title(summaries).capitalize()
    if any(map(has_lasting_split, summaries)):
        availability += ", with one leader or two"
    panels = {
        "election_time": Panel(election, "median (s)", election_time, _scale_elections),
        "availability": Panel(
            availability, "mean", partial(per_run, metric="availability"), _scale_availability
        ),
        "split_brain_probability": _count_runs_with("split_brain_time", "split brain"),
        "split_brain_time": Panel(
            "Length of split brain", "median, if any (s)", split_brain_time, _start_at_zero
        ),
    }
    problems = {name: _count_runs_with(name, anomaly_title(name)) for name in ANOMALY_CODES}
    problems["rejected_writes"] = _count_runs_with("rejected_writes", "a write rejected by fencing")
    shown = list(panels.values())
    if not any(summary.runs_with("split_brain_time") for summary in summaries):
        shown.remove(panels["split_brain_time"])
    panels["downtime"] = Panel("Downtime", "mean (s)", partial(per_run, metric="downtime"), _start_at_zero)
    for name, panel in problems.items():
        counts = {summary.runs_with(name) for summary in summaries} - {None}
        if counts:
            panels[name] = panel
        if any(counts):
            shown.append(panel)

    if metric is None:
        return shown
    if metric not in list(panels):
        raise UserError(
            f"metric: {metric!r} cannot be plotted for this sweep; choose from {', '.join(panels)}"
        )
    return [panels[metric]]


def _count_runs_with(metric: str, problem: str) -> Panel:
    measure = partial(probability, metric=metric)
    return Panel(f"Probability of {problem}", "fraction of runs", measure, _scale_probability)


# The y axes --------------------------------------------------------------------------------------


def _start_at_zero(ax: Axes) -> None:
    ax.set_ylim(0, 1.15 * ax.dataLim.y1 or 1)


def _scale_elections(ax: Axes) -> None:
    shortest, longest = ax.dataLim.intervaly
    # Against a linear x axis, a logarithmic one would bend a time that grows in step with the timeout.
    if ax.get_xscale() != "linear" and 0 < LOG_RATIO * shortest < longest:
        ax.set(yscale="log", ylim=(shortest / 1.5, longest * 2))
        ax.yaxis.set_major_formatter("{x:g}")
        ax.yaxis.set_minor_formatter(NullFormatter())
    else:
        _start_at_zero(ax)


def _scale_availability(ax: Axes) -> None:
    depth = 1 - ax.dataLim.y0 or 0.01
    ax.set_ylim(1 - 1.1 * depth, 1 + 0.04 * depth)
    ax.yaxis.set_major_formatter(PercentFormatter(1))


def _scale_probability(ax: Axes) -> None:
    ax.set_ylim(-0.04, 1.04)


# Drawing -----------------------------------------------------------------------------------------


def draw_curves(panels: Sequence[Panel], across: Dimension, lines: Lines, title: str, caption: str) -> Axes:
    """Draw the panels in a grid. A single panel gets the width of a column of a paper."""
    columns = 2 if len(panels) == 4 else min(len(panels), 3)
    rows = ceil(len(panels) / columns)
    is_single = len(panels) == 1
    axis, positions = _build_axis(across)
    row_em = 19.0 if axis.is_numeric else 24  # names may have to be slanted
    figure = new_figure(25 if is_single else 76, row_em * rows)
    figure.set_layout_engine("constrained", h_pad=em(0.6) / 72, w_pad=em(0.6) / 72)
    for number, panel in enumerate(panels, start=1):
        ax = figure.add_subplot(rows, columns, number)
        _draw_panel(ax, panel, axis, positions, lines)
        if is_single:
            ax.set_ylabel(f"{fill(panel.title, 28)}\n{panel.statistic}")
        else:
            ax.set_ylabel(panel.statistic)
            title_text = ax.set_title(panel.title, loc="left", weight="bold")
            wrap(title_text, 0.75 * figure.bbox.width / columns)
    words_inches = _add_words(figure, title, caption)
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
    ax: Axes, panel: Panel, axis: SettingAxis, positions: Mapping[str, float], lines: Lines
) -> None:
    axis.apply(ax.xaxis)
    for number, (label, line) in enumerate(lines.items()):
        texts = [text for text in positions if text in line]
        xs = np.array([positions[text] for text in texts])
        style = line_style(number)
        if not axis.is_numeric:  # the points of the lines stand side by side, and are not joined
            xs += 0.6 * ((number + 0.5) / len(lines) - 0.5)
            style["linestyle"] = ""
        # The markers are hollow, so that lines which coincide all show.
        style |= {"marker": _MARKERS[number % len(_MARKERS)], "markerfacecolor": "none", "clip_on": False}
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
        placeholder(ax, "none in any run")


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


def _add_words(figure: Figure, title: str, caption: str) -> float:
    """Put the title and the legend above the panels and the caption below. Return their height in inches."""
    handles = collect_handles(figure)
    labels = sorted(handles, key=lambda label: label in (_LOWER_BOUND, *LABELS.values()))  # the lines first
    width_em = figure.get_figwidth() * 72 / em(1)
    columns = int(width_em / (0.55 * max(map(len, labels)) + 4)) or 1
    legend = figure.legend(
        [handles[label] for label in labels], labels, loc="outside upper left", ncols=columns,
        alignment="left", handlelength=2.6, columnspacing=1.4, borderpad=0, labelspacing=0.7,
    )  # fmt: skip
    legend.set_title(literal(title), FontProperties(weight="bold", size="large"))
    note = figure.supxlabel(literal(caption), x=0.008, ha="left", size="small", color=grey(SOFT))
    note.set_in_layout(bool(caption))
    for text in (legend.get_title(), *legend.get_texts(), note):
        wrap(text, 0.88 * figure.bbox.width)
    return (legend.get_window_extent().height + note.get_window_extent().height) / figure.dpi
