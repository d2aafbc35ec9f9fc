"""Plots of results. They are public as `leadersim.plots`.

Each plot is a function that draws on the axes that it is given, or on new ones, and returns the axes.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from inspect import signature
from typing import Any

import numpy as np
import pandas as pd
from matplotlib.axes import Axes

from analysis import tables
from analysis.confidence import quantile
from analysis.formatting import format_value
from analysis.measures.availability import VIEWS
from analysis.measures.metrics import METRICS
from analysis.measures.state_history import nodes_of
from analysis.plots.style import (
    ANOMALY,
    FAINT,
    HUES,
    INK,
    QUIET,
    SERIES,
    SOFT,
    annotate_row,
    axes_or_new,
    bar,
    draw_faults,
    draw_heat_map,
    duration_axis,
    label,
    label_rows,
    legend_below,
    line_style,
    placeholder,
    rows_of,
    styled,
    title,
    truncated,
)
from analysis.plots.style import save as save
from analysis.result import Result
from analysis.summary.lanes import parts
from analysis.tables.across_runs import grouped
from analysis.tables.per_run import Source, run_columns
from analysis.tables.phase_breakdown import PHASES
from sim.errors import UserError
from sim.trace.records import Violated

# Leadership over time ----------------------------------------------------------------------------

CONDITIONS: dict[str, str] = {"partitioned": "////", "paused": "||||", "crashed": "xxx"}
"""The hatch pattern for each node condition."""


@styled
def lanes(run: Result, ax: Axes | None = None) -> Axes:
    """Plot the state of each node over one run, with time in seconds on the x axis.

    Each leadership has its own colour: the leader's bar is thick, and its followers' bars are thin. Hatching
    marks a node that is partitioned, paused or crashed. Faults are grey bands, and invariant violations are
    red lines.

    Args:
        run: The result of one run.
        ax: The axes to draw on. By default a new figure is created.

    Returns:
        The axes.

    Raises:
        UserError: `run` is not a single `Result`.

    Example:
        >>> from leadersim import examples, plots
        >>> ax = plots.lanes(examples.split_brain())
        >>> [label.get_text() for label in ax.get_yticklabels()]
        ['n1', 'n2', 'n3']
    """
    if not isinstance(run, Result):
        raise UserError("lanes shows one run: pass the directory or trace file of a single run")
    nodes = nodes_of(run.records)
    ax = axes_or_new(ax, 1.1 + 0.3 * len(nodes))
    duration_s = max(1, run.records[-1].at_ns - run.records[0].at_ns) / 1e9
    segments = [part for part in parts(run.records) if part.condition != "not started"]
    for part in segments:
        color = QUIET if part.reign < 0 else HUES[part.reign % len(HUES)]
        color = {"campaigns": INK, "none": "white"}.get(part.role, color)
        height = {"leads": 0.7, "serves": 0.3, "none": 0.3}.get(part.role, 0.14)
        row, since, to = nodes.index(part.node), part.from_ns / 1e9, part.to_ns / 1e9
        edge = SOFT if part.role == "none" else "white"
        hatch = CONDITIONS.get(part.condition, "")
        ax.barh(
            row,
            to - since,
            height,
            left=since,
            color=color,
            hatch=hatch,
            edgecolor=edge,
            linewidth=0,
            zorder=2,
        )
    for record in run.records:
        if type(record) is Violated:
            ax.axvline(record.at_ns / 1e9, color=ANOMALY, linewidth=1.2, zorder=4)
    label_rows(ax, [truncated(node) for node in nodes])
    present: set[str] = {part.condition for part in segments}
    styles: dict[str, tuple[str, str]] = {
        name: (QUIET, hatch) for name, hatch in CONDITIONS.items() if name in present
    }
    legend_below(ax, 5, styles)
    return _decorate(ax, run, duration_s)


def _decorate(ax: Axes, run: Result, duration_s: float) -> Axes:
    """Add the faults, title and time axis of a run."""
    draw_faults(ax, run.records)
    ax.set_title(title(run.records), pad=16)
    ax.set_xlim(0, duration_s)
    ax.set_xlabel("time (s)")
    return ax


# Availability ------------------------------------------------------------------------------------

_AVAILABLE, _NO_QUORUM, _WITH_QUORUM = (FAINT, ""), (SOFT, "////"), (INK, "")


@styled
def availability_over_time(source: Source, by: str = "protocol", ax: Axes | None = None) -> Axes:
    """Plot availability over time, in seconds since the start of the run.

    For one `Result` there is a bar for each view of `outages` (system, leadership and client), and faults
    are grey bands. Each outage is divided into the time without a quorum and the time with one; the two
    parts show amounts, not their order. For any other source, a curve per group shows the fraction of runs
    that had a working leader.

    Args:
        source: A `Result`, the path of a trace file or of a directory written by `--out`, or a list of
            these.
        by: The column that groups the runs, such as "protocol" or "vary.network.loss".
        ax: The axes to draw on. By default a new figure is created.

    Returns:
        The axes.

    Raises:
        TraceError: A file is missing, corrupt or from another version.

    Example:
        >>> from leadersim import examples, plots
        >>> ax = plots.availability_over_time(examples.three_elections())
        >>> [label.get_text() for label in ax.get_yticklabels()]
        ['system', 'leadership', 'client']
    """
    outages, elections = tables.outages(source), tables.elections(source)
    duration_s = float((elections["fault_at_s"] + elections["end_s"]).max()) if len(elections) else 0.0
    if duration_s <= 0:
        return placeholder(axes_or_new(ax), "no runs")
    if isinstance(source, Result):
        return _availability_of_run(outages, source, duration_s, axes_or_new(ax, 2.2))
    return _availability_of_runs(
        outages[outages["view"] == "system"], elections, duration_s, by, axes_or_new(ax)
    )


def _availability_of_run(outages: pd.DataFrame, run: Result, duration_s: float, ax: Axes) -> Axes:
    for y, view in enumerate(VIEWS):
        if view == "client" and not run.tally.ended:
            ax.text(duration_s / 2, y, "no client commands", ha="center", va="center", color=QUIET)
            continue
        bar(ax, y, 0, duration_s, _AVAILABLE)
        for outage in rows_of(outages[outages["view"] == view]):
            bar(ax, y, outage["from_s"], outage["no_majority_s"], _NO_QUORUM)
            bar(ax, y, outage["from_s"] + outage["no_majority_s"], outage["with_majority_s"], _WITH_QUORUM)
    label_rows(ax, list(VIEWS))
    styles = {
        "available": _AVAILABLE,
        "outage without a quorum": _NO_QUORUM,
        "outage despite a quorum": _WITH_QUORUM,
    }
    legend_below(ax, 3, styles)
    return _decorate(ax, run, duration_s)


def _availability_of_runs(
    outages: pd.DataFrame, elections: pd.DataFrame, duration_s: float, by: str, ax: Axes
) -> Axes:
    times_s = np.linspace(0, duration_s, 400, endpoint=False)
    for number, (group, group_rows) in enumerate(grouped(elections, [by])):
        count = int((group_rows["cause"] == "start").sum())  # one initial election per run
        starts, ends = (np.sort(outages[outages[by] == group[0]][side]) for side in ("from_s", "to_s"))
        down = np.searchsorted(starts, times_s, "right") - np.searchsorted(ends, times_s, "right")
        ax.plot(times_s, 1 - down / count, label=f"{label(group)} (n = {count} runs)", **line_style(number))
    ax.set_ylim(0, 1.02)
    ax.set_xlim(0, duration_s)
    ax.set_xlabel("time (s)")
    ax.set_ylabel("fraction of runs with a working leader")
    ax.legend(loc="lower right")
    return ax


# Split brain -------------------------------------------------------------------------------------

_INCIDENTS = {
    "overlap": ("overlapping leaders", INK, "o"),
    "same_term": ("two leaders in one term", ANOMALY, "D"),
    "stale_write": ("stale write accepted", ANOMALY, "X"),
    "lost_write": ("state lost or forked", ANOMALY, "P"),
}
TIME_BINS = 120


@styled
def split_brain(source: Source, ax: Axes | None = None) -> Axes:
    """Plot the split brain incidents over time in seconds, with a row for each kind of incident.

    The kinds are those of `incidents`: overlapping leaders, two leaders in one term, stale writes, and lost
    or forked state. If all incidents belong to one run, each is a marker with a line for its duration.
    Otherwise each row is a histogram of the number of runs that had such an incident at each time. The
    totals are on the right.

    Args:
        source: A `Result`, the path of a trace file or of a directory written by `--out`, or a list of
            these.
        ax: The axes to draw on. By default a new figure is created.

    Returns:
        The axes.

    Raises:
        TraceError: A file is missing, corrupt or from another version.

    Example:
        >>> from leadersim import examples, plots
        >>> ax = plots.split_brain(examples.split_brain())
        >>> ax.get_yticklabels()[0].get_text()
        'overlapping leaders'
    """
    incidents = tables.incidents(source)
    ax = axes_or_new(ax, 2.6)
    if not len(incidents):
        return placeholder(ax, "no split brain incidents")
    incidents = incidents.assign(
        run=incidents.groupby(run_columns(incidents), sort=False, dropna=False).ngroup()
    )
    several = incidents["run"].max() > 0
    heights = _incident_histograms(incidents) if several else {}
    for y, (kind, (_, color, marker)) in enumerate(_INCIDENTS.items()):
        rows = incidents[incidents["kind"] == kind]
        if several:
            edges, counts = heights[kind]
            ax.bar(edges[:-1], -0.8 * counts, np.diff(edges), y + 0.4, color=color, align="edge")
        else:
            ax.hlines([y] * len(rows), rows["from_s"], rows["to_s"], color=color, linewidth=3)
            ax.plot(rows["from_s"], [y] * len(rows), linestyle="", marker=marker, color=color, markersize=5)
        total = rows["duration_s"].sum()
        remark = f" ({format_value(total, 'seconds')})" if total else ""
        if several and len(rows):
            remark = f" in {rows['run'].nunique()} runs"
        annotate_row(ax, y, f"{len(rows)}{remark}")
    if isinstance(source, Result):
        draw_faults(ax, source.records)
    label_rows(ax, [name for name, _, _ in _INCIDENTS.values()])
    ax.set_xlim(left=0)
    ax.set_xlabel("time (s)")
    return ax


def _incident_histograms(incidents: pd.DataFrame) -> dict[str, tuple[Any, Any]]:
    """Return the bin edges and the number of affected runs per bin for each kind, scaled to a peak of 1."""
    edges = np.linspace(0, max(float(incidents["to_s"].max()), 1e-9), TIME_BINS + 1)
    counts = {kind: np.zeros(TIME_BINS) for kind in _INCIDENTS}
    for (kind, _), rows in incidents.groupby(["kind", "run"], sort=False):
        hit = np.zeros(TIME_BINS, dtype=bool)
        for since, to in zip(rows["from_s"], rows["to_s"], strict=True):
            first, last = np.searchsorted(edges, [since, to], "right")
            hit[max(0, first - 1) : last] = True
        counts[str(kind)] += hit
    peak = max(float(histogram.max()) for histogram in counts.values()) or 1.0
    return {kind: (edges, histogram / peak) for kind, histogram in counts.items()}


# Failover times ----------------------------------------------------------------------------------


@styled
def failover_cdf(
    source: Source,
    metric: str = "failover_time",
    by: str | Sequence[str] = "protocol",
    ax: Axes | None = None,
) -> Axes:
    """Plot the empirical cumulative distribution of failover times, in seconds.

    The legend gives the median of each group and, if there are enough runs, its 95% confidence interval. A
    failover that had not finished when its run ended counts with the time until then, a lower bound.

    Args:
        source: A `Result`, the path of a trace file or of a directory written by `--out`, or a list of
            these.
        metric: "failover_time", "election_time", "recovery_time" or "handover_time".
        by: The column or columns that group the failovers. Each group gets a curve.
        ax: The axes to draw on. By default a new figure is created.

    Returns:
        The axes.

    Raises:
        UserError: `metric` is not one of the four.
        TraceError: A file is missing, corrupt or from another version.

    Example:
        >>> from leadersim import examples, plots
        >>> ax = plots.failover_cdf(examples.three_elections())
        >>> ax.get_legend().get_texts()[0].get_text()
        'raft: median 280ms (n = 2)'
    """
    ax = axes_or_new(ax)
    if not _draw_distributions(ax, source, metric, by, tail=False):
        return placeholder(ax, "no failovers")
    ax.set_ylim(0, 1.02)
    ax.set_ylabel("fraction of failovers completed")
    return ax


@styled
def failover_tail(
    source: Source,
    metric: str = "failover_time",
    by: str | Sequence[str] = "protocol",
    ax: Axes | None = None,
) -> Axes:
    """Plot the fraction of failovers that took longer than each duration, on a logarithmic scale.

    This is the complement of `failover_cdf`, with the same data and legend. It shows the rare slow
    failovers.

    Args:
        source: A `Result`, the path of a trace file or of a directory written by `--out`, or a list of
            these.
        metric: "failover_time", "election_time", "recovery_time" or "handover_time".
        by: The column or columns that group the failovers. Each group gets a curve.
        ax: The axes to draw on. By default a new figure is created.

    Returns:
        The axes.

    Raises:
        UserError: `metric` is not one of the four.
        TraceError: A file is missing, corrupt or from another version.

    Example:
        >>> from leadersim import examples, plots
        >>> plots.failover_tail(examples.three_elections()).get_yscale()
        'log'
    """
    ax = axes_or_new(ax)
    if not _draw_distributions(ax, source, metric, by, tail=True):
        return placeholder(ax, "no failovers")
    ax.set_yscale("log")
    ax.yaxis.set_major_formatter(lambda p, _: "all" if p >= 1 else f"1 in {1 / p:,.0f}")
    ax.yaxis.set_minor_formatter("")
    ax.set_ylim(top=1.2)
    ax.set_ylabel("failovers that took longer")
    return ax


def _draw_distributions(ax: Axes, source: Source, metric: str, by: str | Sequence[str], tail: bool) -> bool:
    """Draw the CDF or the tail of each group. Return False if there are no failovers."""
    keys = [by] if isinstance(by, str) else list(by)
    durations = tables.durations(source, metric)
    for number, (key, rows) in enumerate(grouped(durations, keys)):
        x = np.sort(rows["lasted_s"].to_numpy(dtype="float64"))
        cdf = np.arange(1, len(x) + 1) / len(x)
        # The tail reaches 0 at the longest failover, which a log scale cannot show.
        y = np.where(cdf < 1, 1 - cdf, np.nan) if tail else cdf
        runs = [run["lasted_s"].tolist() for _, run in grouped(rows, run_columns(rows))]
        median = quantile(runs, 0.5)
        legend = f"{label(key)}: median {format_value(median.value, 'seconds')}"
        if median.low is not None and median.high is not None:
            low, high = format_value(median.low, "seconds"), format_value(median.high, "seconds")
            legend += f", 95% CI {low} to {high}"
        ax.step(
            [0.0, *x], [float(tail), *y], where="post", label=f"{legend} (n = {len(x)})", **line_style(number)
        )
    if not len(durations):
        return False
    ax.set_xlim(left=0)
    duration_axis(ax.xaxis)
    ax.set_xlabel(metric.replace("_", " "))
    ax.legend(loc="best")
    return True


# Failover phases ---------------------------------------------------------------------------------

_PHASES = dict(
    zip(PHASES, [(FAINT, "////"), *((str(grey), "") for grey in np.linspace(0.3, 0.88, 7))], strict=True)
)
"""The fill and hatch of each phase, from dark to light. The first is hatched because it is not downtime."""
MAX_FAILOVERS = 30
Row = tuple[str, dict[str, float], str]


@styled
def failover_phases(
    source: Source, by: str | Sequence[str] | None = "protocol", ax: Axes | None = None
) -> Axes:
    """Plot the phases of failovers as stacked bars, in seconds since the fault.

    The phases are the columns of the `failover_phases` table, and the initial election is left out. A phase
    that no failover of a group completed is not drawn. The text beside a bar gives its total, the number of
    failovers, and how many of them had not recovered by the end of their run.

    Args:
        source: A `Result`, the path of a trace file or of a directory written by `--out`, or a list of
            these.
        by: The column or columns that group the failovers. Each group gets a bar with the mean of each phase.
            With None, each of the first 30 failovers gets its own bar.
        ax: The axes to draw on. By default a new figure is created.

    Returns:
        The axes.

    Raises:
        TraceError: A file is missing, corrupt or from another version.

    Example:
        >>> from leadersim import examples, plots
        >>> ax = plots.failover_phases(examples.three_elections(), by=None)
        >>> ax.get_yticklabels()[0].get_text()
        'raft seed 1, crash at 10 s'
    """
    table = tables.failover_phases(source)
    table = table[table["cause"] != "start"]
    if not len(table):
        return placeholder(axes_or_new(ax), "no failovers")
    rows = (
        _individual_phases(table)
        if by is None
        else _mean_phases(table, [by] if isinstance(by, str) else list(by))
    )
    ax = axes_or_new(ax, 1.2 + 0.34 * len(rows))
    for y, (_, durations, remark) in enumerate(rows):
        left = 0.0
        for phase in PHASES:
            if durations[phase] > 0:
                bar(ax, y, left, durations[phase], _PHASES[phase])
                left += durations[phase]
        ax.text(left, y, f"  {format_value(left, 'seconds')}  {remark}", va="center", fontsize=8)
    label_rows(ax, [name for name, _, _ in rows])
    ax.margins(x=0.22)
    duration_axis(ax.xaxis)
    ax.set_xlabel("time since the fault")
    drawn = [phase for phase in PHASES if any(durations[phase] > 0 for _, durations, _ in rows)]
    legend_below(ax, 4, {phase.replace("_", " "): _PHASES[phase] for phase in drawn})
    return ax


def _mean_phases(table: pd.DataFrame, keys: list[str]) -> list[Row]:
    rows: list[Row] = []
    for key, phases in grouped(tables.phases(table, keys), keys):
        durations = dict(zip(phases["phase"], phases["mean_s"], strict=True))
        count, censored = int(phases["failovers"].max()), int(phases["not_recovered"].iloc[0])
        remark = f"n = {count}" + (f", {censored} not recovered" if censored else "")
        rows.append((label(key), durations, remark))
    return rows


def _individual_phases(table: pd.DataFrame) -> list[Row]:
    return [
        (
            label((row["protocol"], f"seed {row['seed']}, {row['cause']} at {row['fault_at_s']:.4g} s")),
            {phase: row[f"{phase}_s"] for phase in PHASES},
            "not recovered" if row["not_recovered"] else "",
        )
        for row in rows_of(table.head(MAX_FAILOVERS))
    ]


# Metrics -----------------------------------------------------------------------------------------


LINEAR_PERCENT = 10
"""The axis of differences is linear up to this percentage and logarithmic beyond it."""


@styled
def comparison_forest(source: Source, by: str = "protocol", ax: Axes | None = None) -> Axes:
    """Plot the paired differences from a baseline as a forest plot, with a row for each metric and group.

    A marker shows the mean difference as a percentage of the baseline's mean, and a line shows its 95%
    confidence interval, if `compare` gives one. The axis is linear within 10% and logarithmic beyond. The
    text on the right is the difference in the metric's own unit, and the number of pairs. If the baseline's
    mean is 0, the percentage is relative to 1.

    Args:
        source: A `Result`, the path of a trace file or of a directory written by `--out`, or a list of
            these. It may also be a table from `runs` or from `compare`.
        by: The column whose values are compared. The first value is the baseline.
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
        >>> ax = leadersim.plots.comparison_forest(leadersim.compare(runs, metrics=["downtime"]))
        >>> ax.get_yticklabels()[0].get_text()
        'downtime  zab'
    """
    is_comparison = isinstance(source, pd.DataFrame) and "lower_fraction" in source.columns
    table = source if isinstance(source, pd.DataFrame) and is_comparison else tables.compare(source, by=by)
    table = table[table["pairs"] > 0]
    ax = axes_or_new(ax, 1.2 + 0.3 * max(2, len(table)))
    if not len(table):
        return placeholder(ax, "nothing to compare: one protocol, or no common seeds")
    others = list(dict.fromkeys(table["other"]))
    order = list(dict.fromkeys(table["metric"]))
    rows = sorted(rows_of(table), key=lambda row: order.index(row["metric"]))
    for y, row in enumerate(rows):
        number, percent = others.index(row["other"]), 100 / (abs(row["baseline_mean"]) or 1.0)
        color = line_style(number)["color"]
        if not pd.isna(row["low"]):
            ax.hlines(y, percent * row["low"], percent * row["high"], color=color, linewidth=2)
        ax.plot(percent * row["difference"], y, marker="osD^v"[number % 5], color=color)
        text = _format_in_unit(row["difference"], row["unit"]).replace("%", " points")
        annotate_row(ax, y, f"{'+' if row['difference'] > 0 else ''}{text} (n = {row['pairs']})")
    ax.axvline(0, color=INK, linewidth=0.8)
    ax.set_xscale("symlog", linthresh=LINEAR_PERCENT, linscale=0.8)  # keeps outliers in check
    ax.xaxis.set_major_formatter(lambda value, _: f"{value:+,.0f}" if value else "0")
    ax.set_yticks(range(len(rows)), [f"{row['metric']}  {row['other']}" for row in rows])
    ax.set_ylim(len(rows) - 0.5, -0.5)
    ax.margins(x=0.1)
    baseline = table["baseline"].iloc[0]
    ax.set_xlabel(f"difference from {baseline}, % of its mean\n(95% confidence interval)")
    return ax


def _format_in_unit(value: float, unit: str) -> str:
    if unit == "seconds":
        return format_value(value, "seconds")
    return f"{value:.2%}" if unit == "fraction" else f"{value:.4g}"


@styled
def heat_map(
    source: Source,
    metric: str = "failover_time",
    x: str | None = None,
    y: str | None = None,
    ax: Axes | None = None,
) -> Axes:
    """Plot the mean of a metric over two settings of a sweep, such as a timeout and a latency.

    A cell shows "-" if none of its runs has a value for the metric.

    Args:
        source: A `Result`, the path of a trace file or of a directory written by `--out`, or a list of
            these. It may also be a table from `runs`.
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
    table = tables.runs(source)
    if not len(table):
        return placeholder(axes_or_new(ax), "no runs")
    x, y = _heat_map_columns(table, x, y)
    missing = next((name for name in (metric, x, y) if name not in table.columns), None)
    if missing is not None:
        raise UserError(f"no column {missing!r} in the table of runs")
    numeric = table.assign(**{metric: table[metric].astype("float64")})
    cells = numeric.pivot_table(index=y, columns=x, values=metric, aggfunc="mean", sort=False, dropna=False)
    unit = METRICS[metric].unit if metric in METRICS else ""
    ax = axes_or_new(ax, 1.6 + 0.42 * len(cells))
    draw_heat_map(ax, cells, lambda value: _format_in_unit(value, unit), unit, unit == "seconds")
    ax.set_xlabel(x.removeprefix("vary."))
    ax.set_ylabel(y.removeprefix("vary."))
    ax.set_title(f"{metric}, mean over runs")
    return ax


def _heat_map_columns(table: pd.DataFrame, x: str | None, y: str | None) -> tuple[str, str]:
    varied = [name for name in table.columns if name.startswith("vary.")]
    several = [name for name in (*varied, "protocol", "scenario") if table[name].nunique() > 1]
    free = [name for name in (*several, "protocol", "scenario") if name not in (x, y)]
    x = free.pop(0) if x is None else x
    return x, next(name for name in free if name != x) if y is None else y


# Messages ----------------------------------------------------------------------------------------

_HATCHES = ("", "///", "...", "\\\\\\", "xxx", "++")
MAX_MESSAGE_TYPES = 8


@styled
def message_cost(source: Source, by: str = "protocol", ax: Axes | None = None) -> Axes:
    """Plot the mean number of messages per simulated second, with a bar for each group of runs.

    If the runs have trace level `full`, the bars are divided into the eight most frequent message types and
    the rest.

    Args:
        source: A `Result`, the path of a trace file or of a directory written by `--out`, or a list of
            these.
        by: The column that groups the runs, such as "protocol" or "vary.network.loss".
        ax: The axes to draw on. By default a new figure is created.

    Returns:
        The axes.

    Raises:
        TraceError: A file is missing, corrupt or from another version.

    Example:
        >>> from leadersim import examples, plots
        >>> plots.message_cost(examples.split_brain()).get_xlabel()
        'messages per simulated second'
    """
    table = tables.runs(source)
    if not len(table):
        return placeholder(axes_or_new(ax, 3), "no runs")
    groups = list(grouped(table, [by]))
    ax = axes_or_new(ax, 1.4 + 0.45 * len(groups))
    fractions = _type_fractions(source, by)
    kinds = dict.fromkeys(kind for by_type in fractions.values() for kind in by_type)
    styles = {kind: (SERIES[i % len(SERIES)], _HATCHES[i % len(_HATCHES)]) for i, kind in enumerate(kinds)}
    for y, (key, rows) in enumerate(groups):
        mean, left = rows["messages_per_second"].mean(), 0.0
        for kind, fraction in fractions.get(key[0], {"": 1.0}).items():
            bar(ax, y, left, mean * fraction, styles.get(kind, (SOFT, "")))
            left += mean * fraction
        ax.text(left, y, f"  {mean:.4g}/s (n = {len(rows)})", va="center", fontsize=8)
    label_rows(ax, [label(key) for key, _ in groups])
    ax.margins(x=0.25)
    ax.set_xlabel("messages per simulated second")
    legend_below(ax, 4, styles)
    return ax


def _type_fractions(source: Source, by: str) -> dict[object, dict[str, float]]:
    """Return the fraction of each message type by group, or {} if the traces have no messages."""
    try:
        sent = tables.messages(source)
    except UserError:
        return {}
    if not len(sent) or by not in sent.columns or "type" not in sent.columns:
        return {}
    order = sent["type"].value_counts().index[:MAX_MESSAGE_TYPES]
    fractions: dict[object, dict[str, float]] = {}
    for key, rows in grouped(sent, [by]):
        counts = rows["type"].value_counts(normalize=True)
        fractions[key[0]] = {str(kind): float(counts.get(kind, 0.0)) for kind in order}
        rest = 1 - sum(fractions[key[0]].values())
        if rest > 1e-9:
            fractions[key[0]]["others"] = rest
    return fractions


@styled
def latency_matrix(source: Source, ax: Axes | None = None) -> Axes:
    """Plot the median latency of delivered messages, with senders as rows and receivers as columns.

    Args:
        source: A `Result`, the path of a trace file or of a directory written by `--out`, or a list of
            these.
        ax: The axes to draw on. By default a new figure is created.

    Returns:
        The axes.

    Raises:
        UserError: A run does not have trace level `full`.
        TraceError: A file is missing, corrupt or from another version.

    Example:
        >>> from leadersim import examples, plots
        >>> ax = plots.latency_matrix(examples.split_brain())
        >>> ax.get_ylabel(), ax.get_xlabel()
        ('from', 'to')
    """
    sent = tables.messages(source)
    arrived = sent[sent["outcome"] == "delivered"]
    if not len(arrived):
        return placeholder(axes_or_new(ax), "no messages were delivered")
    table = arrived.pivot_table(index="source", columns="target", values="latency_s", aggfunc="median")
    nodes = sorted({*table.index, *table.columns}, key=_natural_sort_key)
    ax = axes_or_new(ax, 1.2 + 0.42 * len(nodes))
    draw_heat_map(
        ax,
        table.reindex(index=nodes, columns=nodes),
        partial(format_value, unit="seconds"),
        "median latency",
        in_seconds=True,
    )
    ax.set_xlabel("to")
    ax.set_ylabel("from")
    return ax


def _natural_sort_key(name: str) -> tuple[str, int]:
    digits = name[len(name.rstrip("0123456789")) :]
    return name.removesuffix(digits), int(digits or 0)


# By name -----------------------------------------------------------------------------------------

KINDS: dict[str, Callable[..., Axes]] = {
    "lanes": lanes,
    "cdf": failover_cdf,
    "tail": failover_tail,
    "phases": failover_phases,
    "availability": availability_over_time,
    "incidents": split_brain,
    "messages": message_cost,
    "heatmap": heat_map,
    "forest": comparison_forest,
    "latency": latency_matrix,
}
"""The plots by their names in `leadersim report --kind`."""


def draw(name: str, source: Any, **options: Any) -> Axes:
    """Draw the plot that has this name in `KINDS`. Options that are None keep their defaults.

    Raises:
        UserError: The plot has no such option, or it shows one run and `source` has several.
    """
    parameters = signature(KINDS[name]).parameters
    known = [f"--{option}" for option in parameters if option not in ("run", "source", "ax")]
    given = {option: value for option, value in options.items() if value is not None}
    unknown = next((option for option in given if f"--{option}" not in known), None)
    if unknown is not None:
        raise UserError(f"{name} takes {', '.join(known) or 'no options'}, not --{unknown}")
    return KINDS[name](source, **given)
