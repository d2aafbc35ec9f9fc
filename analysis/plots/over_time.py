"""Plots of the fraction of runs that have a leader, or split brain, at each time."""

from __future__ import annotations

from collections.abc import Callable, Sequence

import pandas as pd
from matplotlib.axes import Axes
from matplotlib.ticker import PercentFormatter

from analysis import tables
from analysis.formatting import format_duration
from analysis.plots.captions import Captions
from analysis.plots.style import (
    HARMS,
    apply_style,
    axes_or_new,
    draw_faults,
    footnote,
    legend_below,
    line_style,
    placeholder,
    start_of,
    time_axis,
)
from analysis.result import Result
from analysis.sweep import Sweep
from analysis.tables.across_runs import By, group_columns, group_rows, is_censored
from analysis.tables.per_run import Source, run_columns, sweeps


@apply_style
def availability_over_time(source: Source, by: By = None, ax: Axes | None = None) -> Axes:
    """Plot the percentage of runs without an outage at each time, up to the scenario's `duration`.

    The legend gives the downtime and, because it can hide an outage, the split brain. It marks the groups
    that have unsafe runs.

    Args:
        source: A `Result`, a `Sweep`, a path for `read`, or a list of these.
        by: The column or columns that group the runs. By default each configuration gets a curve.
        ax: The axes to draw on. By default a new figure is created.

    Returns:
        The axes.

    Raises:
        UserError: There is no such column, or the source is a DataFrame.
        TraceError: A file is missing, corrupt or from another version.

    Example:
        >>> from leadersim import examples, plots
        >>> ax = plots.availability_over_time(examples.three_elections())
        >>> ax.get_legend().get_texts()[0].get_text()
        'raft: downtime 5.3 s per run, no split brain (n = 1)'
    """
    loaded = sweeps(source)
    runs, down = tables.runs(loaded).dropna(subset="availability"), tables.outages(loaded)
    led = runs[(runs["availability"] > 0) | (runs["outages"] > 0)]
    ended = down[down["recovered"]]
    # A run is up when its period begins. After a warm-up, a wait for the first leader is an outage.
    began_s = (led["period_end_s"] - led["period_s"]).round(9)
    up = pd.concat([led.assign(at_s=began_s), ended.assign(at_s=ended["to_s"])])
    changes = pd.concat([up.assign(step=1), down.assign(at_s=down["from_s"], step=-1)])
    runs = runs.assign(end_s=runs["period_end_s"])

    def remark(rows: pd.DataFrame) -> str:
        harms = [
            f"{words} in {count:,}" for metric, words in HARMS.items() if (count := (rows[metric] > 0).sum())
        ]
        if not (rows["split_brain_time"] > 0).any():
            harms.insert(0, "no split brain")
        if unsafe := rows["unsafe"].sum():
            harms.append(f"UNSAFE in {unsafe:,}")
        downtime = format_duration(rows["downtime"].mean() * 1e9)
        return f"downtime {downtime} per run, {', '.join(harms)} (n = {len(rows):,})"

    ax = _over_time(source, loaded, runs, changes, by, remark, "runs that serve all clients", ax)
    return footnote(ax, Captions(loaded).describe_omissions(tables.runs(loaded), "availability"))


@apply_style
def split_brain(source: Source, by: By = None, ax: Axes | None = None) -> Axes:
    """Plot the percentage of runs that had split brain at each time. The legend also counts stale writes.

    A curve ends with the longest of its runs. A shorter run stays in the state in which it ended.

    Args:
        source: A `Result`, a `Sweep`, a path for `read`, or a list of these.
        by: The column or columns that group the runs. By default each configuration gets a curve.
        ax: The axes to draw on. By default a new figure is created.

    Returns:
        The axes.

    Raises:
        UserError: There is no such column, or the source is a DataFrame.
        TraceError: A file is missing, corrupt or from another version.

    Example:
        >>> from leadersim import examples, plots
        >>> ax = plots.split_brain(examples.split_brain())
        >>> ax.get_legend().get_texts()[0].get_text()
        'raft: split brain in 1 of 1 runs, stale writes in 1'
    """
    loaded = sweeps(source)
    runs = tables.runs(loaded).dropna(subset="split_brain_time")
    runs, rows = runs.assign(end_s=runs["duration_s"]), tables.split_brain(loaded)
    ended = rows[rows["recovered"]]
    changes = pd.concat([rows.assign(at_s=rows["from_s"], step=1), ended.assign(at_s=ended["to_s"], step=-1)])

    def remark(rows: pd.DataFrame) -> str:
        split, stale = ((rows[name] > 0).sum() for name in ("split_brain_time", "stale_writes"))
        writes = f"in {stale:,}" if rows["stale_writes"].notna().any() else "not measured"
        text = f"split brain in {split:,} of {len(rows):,} runs"
        if unfinished := is_censored(rows, "split_brain_time").sum():
            text += f" (still going on at the end in {unfinished:,})"
        return f"{text}, stale writes {writes}"

    ax = _over_time(source, loaded, runs, changes, by, remark, "runs in split brain", ax)
    return footnote(ax, Captions(loaded).describe_omissions(tables.runs(loaded), "split_brain_time"))


def _over_time(
    source: Source,
    loaded: Sequence[Sweep],
    runs: pd.DataFrame,
    changes: pd.DataFrame,
    by: By,
    remark: Callable[[pd.DataFrame], str],
    quantity: str,
    ax: Axes | None,
) -> Axes:
    """Draw the fraction of runs in some state, which a run enters and leaves at `at_s` by a `step` of ±1."""
    if not len(runs):
        return placeholder(axes_or_new(ax), "no runs")
    keys, of_run = group_columns(runs, by), run_columns(changes)
    groups = list(group_rows(runs, keys))
    ax = axes_or_new(ax, 3.0 + 0.3 * len(groups))
    for number, (key, rows) in enumerate(groups):
        steps = (
            changes[[*of_run, "at_s", "step"]].merge(rows[run_columns(rows)]).groupby("at_s")["step"].sum()
        )
        end_s = rows["end_s"].max()
        steps = steps[steps.index < end_s]
        fractions = [0, *(steps.cumsum() / len(rows))]
        name = f"{Captions(loaded).label(keys, key)}: {remark(rows)}"
        ax.step(
            [0, *steps.index, end_s],
            [*fractions, fractions[-1]],
            where="post",
            label=name,
            **line_style(number),
        )
    legend_below(ax, list(ax.get_lines()))
    if isinstance(source, Result):
        draw_faults(ax, source.records)
    ax.yaxis.set_major_formatter(PercentFormatter(1))
    ax.set(ylim=(-0.03, 1.03), ylabel=quantity)
    time_axis(ax, runs["end_s"].max(), start_of(loaded))
    return ax
