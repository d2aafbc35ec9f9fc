"""The table of a comparison as a plot, with a bar and one dot per run beside each time.

The words and numbers are those of `analysis.compare.table`. Nothing is squeezed to fit: each column is as
wide as its texts, and the figure gets its size last. Lengths are in em unless they end in `_s`.
"""

from collections.abc import Mapping, Sequence
from functools import partial
from itertools import chain, groupby
from operator import attrgetter
from typing import NamedTuple

import numpy as np
from matplotlib.axes import Axes
from matplotlib.text import Text

from analysis.compare.bars import METRICS_WITH_BARS, measure_bar
from analysis.compare.cases import NOT_RUN, Cases, describe_only_protocol, tabulate_protocols
from analysis.compare.table import Quantity, choose_quantities, label_rows, list_footnotes
from analysis.plots.series import choose_colors
from analysis.plots.sheet import GAP, LINE, MARGIN, ROW, Sheet
from analysis.plots.style import (
    ANOMALY,
    FAINT,
    INK,
    QUIET,
    SOFT,
    darken,
    em,
    grey,
    tint,
    truncate,
)
from analysis.render import Alarming, Column
from analysis.render.blocks import Bar
from analysis.summary.run_findings import ANOMALY_CODES
from analysis.summary.summary import Summary

MAX_ROWS = 200
_LONGEST_BAR = 14
_BAR_HEIGHT = 1.15
_MIDDLE = 0.45
"""The distance from the top of a line of text to the middle of its digits."""
_MANY_DOTS = 100
"""More dots than this are fainter, and are one image in an SVG or PDF, which would otherwise be huge."""
_PROBLEMS = ("split_brain_time", "stale_writes", "rejected_writes", *ANOMALY_CODES, "not_recovered")


class _Row(NamedTuple):
    y: float
    color: str
    summary: Summary


def draw_table(cases: Cases, title: str, warnings: Sequence[str], has_year: bool) -> Axes:
    """Draw the table, and return the axes of its election times."""
    sheet = Sheet()
    summaries = cases.list_summaries()
    quantities = choose_quantities(summaries, has_year)
    colors = choose_colors(cases.protocols)

    _write_conditions(sheet, cases, title, colors)
    sheet.y += 2 + LINE * max(map(_count_heading_lines, quantities))
    top = sheet.y
    rows, (first_rule, *rules) = _write_labels(sheet, cases, colors)
    _write_results(sheet, top, quantities, rows)
    sheet.draw_rule(MARGIN, first_rule, INK)
    for y in rules:
        sheet.draw_rule(MARGIN, y, FAINT)

    numbers = [quantity.format(row.summary) for row in rows for quantity in quantities]
    footnotes = map(" ".join, list_footnotes(numbers))
    sheet.finish([*footnotes, *warnings])
    return sheet.figure.axes[0]


def _write_results(sheet: Sheet, top: float, quantities: Sequence[Quantity], rows: Sequence[_Row]) -> None:
    """Write a column for each quantity with its heading above `top`, and draw the bars."""
    bars = {}
    for quantity in quantities:
        if metric := METRICS_WITH_BARS.get(quantity.key):
            bars[quantity.key] = [measure_bar(metric, row.summary) for row in rows]
    scale_s = max(bar.end_s for bar in chain(*bars.values())) or 1

    for shared, alike in groupby(quantities, _get_shared_title):
        left = sheet.x
        shared_heading = sheet.write(top - 2.3 * LINE, shared, weight="bold")
        sheet.align([shared_heading], "left")
        after_heading = sheet.x
        sheet.x = left
        for quantity in alike:
            cells = [_write_cell(sheet, quantity, row) for row in rows]
            sheet.align([_write_heading(sheet, top, quantity.column), *cells], "right")
            if quantity.key in bars:
                _draw_bars(sheet, top, rows, bars[quantity.key], scale_s)
        sheet.x = max(sheet.x, after_heading)
        if shared:
            sheet.draw_rule(left, top - 1.25 * LINE, QUIET)


# The words ---------------------------------------------------------------------------------------


def _write_conditions(sheet: Sheet, cases: Cases, title: str, colors: Mapping[str, str]) -> None:
    """Write the title and the conditions, and to their right how each protocol is set up."""
    y = sheet.y
    if title:
        sheet.write_paragraph(title, 44, size="x-large", weight="bold", gid="title")
        sheet.y += 0.5
    protocols = tabulate_protocols(cases)
    system = "" if protocols else describe_only_protocol(cases)
    for text in (system, cases.conditions, "Each dot is a run. All bars have the same scale."):
        sheet.write_paragraph(text, 76, color=grey(SOFT))
    if protocols is None:
        return
    sheet.x = sheet.find_right_edge() + 2 * GAP
    for number, column in enumerate(protocols.columns):
        texts = [sheet.write(y, column.title, color=grey(SOFT), size="small")]
        for line, cells in enumerate(protocols.rows, start=1):
            texts.append(sheet.write(y + line * LINE, cells[number], size="small"))
            if number == 0:
                texts[-1].set(color=darken(colors[cells[0]]), weight="bold")
        sheet.align(texts, "left")
    sheet.y = max(sheet.y, y + LINE * (len(protocols.rows) + 1))


def _write_labels(sheet: Sheet, cases: Cases, colors: Mapping[str, str]) -> tuple[list[_Row], list[float]]:
    """Write the names of the groups and rows. Return the rows that ran, and where each group begins."""
    names, labelled = label_rows(cases)
    sheet.x = MARGIN
    columns = [[sheet.write(sheet.y, name, va="bottom", color=grey(SOFT))] for name in names]
    rows = []
    rules = []
    refusals = []
    for group, members in groupby(labelled[:MAX_ROWS], attrgetter("group")):
        rules.append(sheet.y + 0.3)
        sheet.y += 0.9
        if group:
            sheet.write_paragraph(group, weight="bold")
            sheet.y += 0.4
        for _, labels, summary in members:
            color = grey(SOFT)
            if summary is None:
                refusals.append(sheet.y)
            else:
                color = colors[summary.protocol]
                rows.append(_Row(sheet.y, color, summary))
            for column, label in zip(columns, labels, strict=True):
                column.append(sheet.write(sheet.y, truncate(label, 40), color=darken(color), weight="bold"))
            sheet.y += ROW
    if len(labelled) > MAX_ROWS:
        sheet.write_paragraph(
            f"Only the first {MAX_ROWS} of {len(labelled):,} rows are shown.", weight="bold"
        )
    sheet.x += 1
    for column in columns:
        sheet.align(column, "left")
    for y in refusals:
        sheet.write(y, NOT_RUN, style="italic")
    return rows, rules


def _get_shared_title(quantity: Quantity) -> str:
    shared, _ = quantity.column.shared_title or ("", "")
    return shared


def _count_heading_lines(quantity: Quantity) -> int:
    return len(quantity.column.shared_title or quantity.column.title.splitlines())


def _write_heading(sheet: Sheet, bottom: float, column: Column) -> Text:
    if column.shared_title:
        return sheet.write(bottom, column.shared_title[1], va="bottom", color=grey(SOFT))
    return sheet.write(bottom, column.title, va="bottom", weight="bold")


def _write_cell(sheet: Sheet, quantity: Quantity, row: _Row) -> Text:
    """Write a cell, so that a problem stands out."""
    cell = quantity.format(row.summary)
    text = sheet.write(row.y, cell)
    metric = METRICS_WITH_BARS.get(quantity.key, quantity.key)
    if metric == "verdict":
        is_problem = row.summary.status != "pass"
    elif metric in _PROBLEMS:
        is_problem = bool(row.summary.runs_with(metric))
    else:
        return text
    if is_problem:
        is_red = isinstance(cell, Alarming) and metric != "verdict"  # here, red means an anomaly
        text.set(color=ANOMALY if is_red else grey(INK), weight="bold")
    else:
        text.set(color=grey(SOFT))
    return text


# The bars ----------------------------------------------------------------------------------------


def _draw_bars(sheet: Sheet, top: float, rows: Sequence[_Row], bars: Sequence[Bar], scale_s: float) -> None:
    """Add a column of bars, in which `scale_s` seconds are as long as in any other."""
    shown_s = max(bar.end_s for bar in bars) + 0.02 * scale_s
    ax = sheet.add_axes(top, _LONGEST_BAR * shown_s / scale_s)
    ax.set_xlim(0, shown_s)
    for row, bar in zip(rows, bars, strict=True):
        if not bar.runs:
            continue
        y = row.y + _MIDDLE
        color = ANOMALY if bar.hue is None else row.color
        ax.barh(y, bar.length_s, _BAR_HEIGHT, color=tint(color, 0.25))
        if bar.hatched_s:
            ax.barh(
                y, bar.hatched_s, _BAR_HEIGHT, bar.length_s, label="available, but in split brain",
                fill=False, hatch="//////", edgecolor=ANOMALY, linewidth=0.4,
            )  # fmt: skip
        _draw_runs(ax, bar, y, darken(color))


def _draw_runs(ax: Axes, bar: Bar, y: float, color: str) -> None:
    """Draw a dot for each run, and a stroke at the end of the bar."""
    seconds, censored = np.array(bar.runs).T
    is_bound = censored > 0
    # Multiples of the golden ratio spread the dots evenly over the height of the bar, the same way each time.
    offsets = (0.5 + 0.618034 * np.arange(len(seconds))) % 1 - 0.5
    ys = y + 0.75 * _BAR_HEIGHT * offsets
    is_crowded = len(seconds) > _MANY_DOTS
    plot = partial(ax.plot, color=color, linestyle="", clip_on=False, rasterized=is_crowded)
    alpha = 0.3 if is_crowded else 0.75
    plot(seconds[~is_bound], ys[~is_bound], marker="o", markersize=em(0.28), mew=0, alpha=alpha)
    if is_bound.any():
        label = "a run whose time is only a lower bound"
        plot(seconds[is_bound], ys[is_bound], marker=">", markersize=em(0.5), mfc="none", label=label)
    stroke_color = grey(INK) if is_crowded else color
    plot(bar.length_s, y, marker="|", markersize=em(_BAR_HEIGHT), mew=1.5, color=stroke_color)
