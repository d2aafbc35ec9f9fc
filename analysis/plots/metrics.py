"""Plots that compare the metrics of several configurations."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import numpy as np
import pandas as pd
from matplotlib.axes import Axes

from analysis import tables
from analysis.formatting import counted, format_duration
from analysis.measures.columns import AT_LEAST
from analysis.measures.metrics import METRICS
from analysis.plots.captions import Captions
from analysis.plots.style import (
    HARMS,
    INK,
    annotate_row,
    axes_or_new,
    draw_heat_map,
    footnote,
    label_rows,
    line_style,
    placeholder,
    rows_of,
    styled,
)
from analysis.tables.across_runs import compared_column, configuration_columns, grouped, is_censored
from analysis.tables.per_run import Source, require

LINEAR_PERCENT = 10
"""The axis of differences is linear up to this percentage and logarithmic beyond it."""


@styled
def comparison_forest(source: Source, by: str | None = None, ax: Axes | None = None) -> Axes:
    """Plot the paired differences from a baseline as a forest plot, with a row for each metric and group.

    A marker shows the mean difference as a percentage of the baseline's mean, and a line shows its 95%
    confidence interval, if `differences` gives one. The axis is linear within 10% and logarithmic beyond. The
    text on the right is the difference in the metric's own unit, and the number of pairs. If the baseline's
    mean is 0 and the other is not, or a run did not recover, the row has only this text.

    Args:
        source: A `Result`, a `Sweep`, a path for `read`, or a list of these. It may also be a table from
            `runs` or from `differences`.
        by: The column whose values are compared. The first value is the baseline. See `differences`.
        ax: The axes to draw on. By default a new figure is created.

    Returns:
        The axes.

    Raises:
        TraceError: A file is missing, corrupt or from another version.

    Example:
        >>> import leadersim
        >>> import pandas as pd
        >>> runs = pd.DataFrame({"scenario": "s", "protocol": ["raft", "zab"] * 2, "seed": [1, 1, 2, 2]})
        >>> runs["downtime"] = [1.0, 1.5, 2.0, 2.6]
        >>> ax = leadersim.plots.comparison_forest(leadersim.differences(runs, metrics=["downtime"]))
        >>> ax.get_yticklabels()[0].get_text()
        'downtime: zab'
    """
    table, notes = _differences(source, by)
    table = table[(table["pairs"] > 0) | (table["censored"] > 0)]
    ax = axes_or_new(ax, 1.2 + 0.4 * max(2, len(table)) + 0.2 * len(notes))
    if not len(table):
        return footnote(placeholder(ax, "nothing to compare: one configuration, or no common seeds"), notes)
    others = list(dict.fromkeys(table["other"]))
    order = list(dict.fromkeys(table["metric"]))
    rows = sorted(rows_of(table), key=lambda row: order.index(row["metric"]))
    for y, row in enumerate(rows):
        text = _format_difference(row["difference"], row["unit"])
        if row["difference"] > 0:
            text = f"+{text}"
        is_from_zero = row["baseline_mean"] == 0 and row["difference"] != 0
        if is_from_zero:
            text += " from 0"
        text += f" (n = {row['pairs']:,})"
        annotate_row(ax, y, f"unfinished in {row['censored']:,} pairs" if row["censored"] else text)
        if not is_from_zero:
            number, percent = others.index(row["other"]), row["baseline_mean"] and 100 / row["baseline_mean"]
            color = line_style(number)["color"]
            ax.plot([percent * row["low"], percent * row["high"]], [y, y], color=color, linewidth=2)
            ax.plot(percent * row["difference"], y, marker="osD^v"[number % 5], color=color)
    ax.axvline(0, color=INK, linewidth=0.8)
    ax.set_xscale("symlog", linthresh=LINEAR_PERCENT, linscale=0.8)  # keeps outliers in check
    ax.xaxis.set_major_formatter(lambda value, _: f"{value:+,.0f}" if value else "0")
    label_rows(ax, [_row_name(row) for row in rows])
    ax.margins(x=0.1)
    baseline = table["baseline"].iloc[0]
    if table["low"].notna().any():
        ax.set_xlabel(f"difference from {baseline} (%), with 95% confidence interval")
    else:
        ax.set_xlabel(f"difference from {baseline} (%)")
    return footnote(ax, notes)


def _differences(source: Source, by: str | None) -> tuple[pd.DataFrame, list[str]]:
    """Return the table of differences, and the sentences on the runs that it leaves out."""
    notes: list[str] = []
    if isinstance(source, pd.DataFrame) and "lower_fraction" in source.columns:
        table = source
        require(table, tables.differences([]).columns)
    else:
        captions = Captions(source)
        runs = tables.runs(captions.source)
        table = tables.differences(captions.source, by=by)
        for side in ("baseline", "other"):
            table[side] = [captions.label([compared_column(runs, by)], [each]) for each in table[side]]
        for metric in table.query("pairs + unpaired + censored > 0")["metric"].unique():
            notes += captions.left_out(runs, metric)
    for row in rows_of(table.query("unpaired > 0 and censored == 0")):
        name, count = _row_name(row), counted(row["unpaired"], "run")
        notes.append(
            f'Left out of the row "{name}": {count} without a value of the same seed to compare with.'
        )
    return table, notes


def _row_name(row: Mapping[str, Any]) -> str:
    return f"{row['metric'].replace('_', ' ')}: {row['other']}, {row['within']}".removesuffix(", ")


def _format_difference(value: float, unit: str) -> str:
    if unit == "seconds" and not np.isnan(value):
        return format_duration(value * 1e9)
    return f"{100 * value:.2f} points" if unit == "fraction" else f"{value:.4g}"


@styled
def heat_map(
    source: Source,
    metric: str = "failover_time",
    x: str | None = None,
    y: str | None = None,
    ax: Axes | None = None,
) -> Axes:
    """Plot the mean of a metric over two settings of a sweep, such as a timeout and a latency.

    A cell shows "-" if none of its runs has a value for the metric, and "unfinished" if any run ended
    before the measured duration did. For `availability` and `downtime`, it also says if any run had split
    brain or lost writes. If only some of its runs have a value, it says how many.

    Args:
        source: A `Result`, a `Sweep`, a path for `read`, or a list of these. It may also be a table from
            `runs`.
        metric: The name of a metric, as listed by `leadersim show metrics`.
        x: The column of the `runs` table for the x axis. The default is the first of `vary.*`, `protocol` and
            `scenario` that has several values.
        y: The column for the y axis. The default is the next such column.
        ax: The axes to draw on. By default a new figure is created.

    Returns:
        The axes.

    Raises:
        UserError: The `runs` table has no such column or metric.
        TraceError: A file is missing, corrupt or from another version.

    Example:
        >>> from leadersim import examples, plots
        >>> ax = plots.heat_map(examples.three_elections(), "downtime", x="seed", y="protocol")
        >>> ax.get_xlabel(), ax.get_ylabel()
        ('seed', 'protocol')
    """
    captions = Captions(source)
    table = tables.runs(captions.source, details=True)
    if not len(table):
        return placeholder(axes_or_new(ax), "no runs")
    varied = sorted(configuration_columns(table), key=lambda name: not name.startswith("vary."))
    free = [name for name in dict.fromkeys((*varied, "protocol", "scenario")) if name not in (x, y)]
    x = free.pop(0) if x is None else x
    y = free.pop(0) if y is None else y
    require(table, (x, y, metric))
    require(table.select_dtypes("number"), [metric])
    values = table[metric].astype("float64").mask(is_censored(table, metric), np.inf)
    cells = pd.crosstab(
        table[y], table[x], values, aggfunc=lambda cell: cell.dropna().sum() / (cell.count() or np.nan)
    )
    cells = cells.reindex(index=table[y].dropna().unique(), columns=table[x].dropna().unique())
    notes = list(captions.left_out(table, metric))
    for column in varied:
        if table[column].groupby([table[y], table[x]]).nunique().max() > 1:
            notes.append(
                f"Each cell also averages over {captions.name(column)}. To separate its values, filter "
                f"the table of runs."
            )
    ax = axes_or_new(ax, 1.6 + 0.42 * len(cells) + 0.2 * len(notes))
    remarks = {(cell[0], cell[1]): _cell_remark(rows, metric) for cell, rows in grouped(table, [y, x])}
    draw_heat_map(
        ax, cells, METRICS[metric].unit if metric in METRICS else "count", "mean over runs", remarks
    )
    ax.set(xlabel=captions.name(x), ylabel=captions.name(y), title=metric.replace("_", " "))
    return footnote(ax, notes)


def _cell_remark(runs: pd.DataFrame, metric: str) -> str:
    """Return what the mean of a cell hides: harm that raises the availability, and runs without a value."""
    remarks = []
    if metric in ("availability", "downtime"):
        remarks = [words for name, words in HARMS.items() if name in runs and (runs[name] > 0).any()]
    measured = runs.filter([metric, metric + AT_LEAST]).notna().any(axis=1).sum()
    if measured < len(runs):
        remarks.append(f"{measured:,} of {len(runs):,} runs")
    return ", ".join(remarks)
