"""The heat map of a metric over two settings."""

from __future__ import annotations

import numpy as np
import pandas as pd
from matplotlib.axes import Axes

from analysis import tables
from analysis.measures.columns import AT_LEAST, KEY, column_name
from analysis.measures.metrics import METRICS
from analysis.plots.captions import Captions
from analysis.plots.style import (
    HARMS,
    apply_style,
    axes_or_new,
    draw_heat_map,
    footnote,
    placeholder,
)
from analysis.tables.across_runs import configuration_columns, group_rows
from analysis.tables.per_run import Source, require


@apply_style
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
    brain, lost writes or was unsafe. If only some of its runs have a value, it says how many.

    Args:
        source: A `Result`, a `Sweep`, a path for `read`, or a list of these. It may also be a table from
            `runs`.
        metric: The name of a metric, as listed by `leadersim show metrics`.
        x: The column of the `runs` table for the x axis. The default is the first of the varied settings,
            `protocol` and `scenario` that has several values.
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
    varied = sorted(configuration_columns(table), key=lambda name: name in KEY)
    free = [name for name in dict.fromkeys((*varied, "protocol", "scenario")) if name not in (x, y)]
    x = free.pop(0) if x is None else x
    y = free.pop(0) if y is None else y
    units = {column_name(name): declared.unit for name, declared in METRICS.items()}
    metric = column_name(str(metric))
    require(table, (x, y, metric))
    require(table.select_dtypes("number"), [metric])
    values = (
        table[metric].astype("float64").mask(table.filter([metric + AT_LEAST]).notna().any(axis=1), np.inf)
    )
    cells = pd.crosstab(
        table[y], table[x], values, aggfunc=lambda cell: cell.dropna().sum() / (cell.count() or np.nan)
    )
    cells = cells.reindex(index=table[y].dropna().unique(), columns=table[x].dropna().unique())
    notes = list(captions.describe_omissions(table, metric))
    for column in varied:
        if table[column].groupby([table[y], table[x]]).nunique().max() > 1:
            notes.append(
                f"Each cell also averages over {captions.name(column)}. To separate its values, filter "
                f"the table of runs."
            )
    ax = axes_or_new(ax, 1.6 + 0.6 * len(cells) + 0.2 * len(notes))
    remarks = {(cell[0], cell[1]): _cell_remark(rows, metric) for cell, rows in group_rows(table, [y, x])}
    draw_heat_map(ax, cells, units.get(metric, "count"), "mean over runs", remarks)
    ax.set_xticks(range(len(cells.columns)), [captions.value(x, value) for value in cells.columns])
    ax.set_yticks(range(len(cells.index)), [captions.value(y, value) for value in cells.index])
    ax.set(xlabel=captions.name(x), ylabel=captions.name(y), title=metric.replace("_", " "))
    return footnote(ax, notes)


def _cell_remark(runs: pd.DataFrame, metric: str) -> str:
    """Return what the mean of a cell hides: harm that raises the availability, and runs without a value."""
    remarks = []
    if metric in ("availability", "downtime"):
        remarks = [words for name, words in HARMS.items() if name in runs and (runs[name] > 0).any()]
        if "unsafe" in runs and runs["unsafe"].any():
            remarks.insert(0, "UNSAFE")
    measured = runs.filter([metric, metric + AT_LEAST]).notna().any(axis=1).sum()
    if measured < len(runs):
        remarks.append(f"{measured:,} of {len(runs):,} runs")
    return "\n".join(remarks)
