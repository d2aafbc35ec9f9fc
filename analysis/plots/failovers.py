"""Plots of results. They are public as `leadersim.plots`.

Each plot is a function that draws on the axes that it is given, or on new ones, and returns the axes.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from inspect import signature
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
from matplotlib.axes import Axes
from matplotlib.lines import Line2D
from matplotlib.ticker import PercentFormatter

from analysis import tables
from analysis.formatting import format_duration
from analysis.measures.columns import AT_LEAST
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
    label,
    label_rows,
    legend_below,
    line_style,
    placeholder,
    rows_of,
    styled,
    swatch,
    title,
    truncated,
)
from analysis.plots.style import save as save
from analysis.result import Result
from analysis.summary.distribution import Distribution, Observed
from analysis.summary.lanes import LOST_WRITES, first_anomalies, outages, parts, roles, strikes
from analysis.sweep import Sweep
from analysis.tables.across_runs import By, configuration_columns, group_columns, grouped
from analysis.tables.per_run import Source, require, run_columns, sweeps
from analysis.tables.phase_breakdown import PHASES
from sim.errors import UserError

# Leadership over time ----------------------------------------------------------------------------

CONDITIONS: dict[str, str] = {"partitioned": "////", "paused": "||||", "crashed": "xxx"}
"""The hatch pattern for each node condition."""
_ROLES = {
    # The name in the legend, and the height of the bar.
    "leads": ("leader", 0.7), "serves": ("leader of the servers", 0.3), "follows": ("follower", 0.14),
    "campaigns": ("candidate", 0.14), "none": ("", 0.3),
}  # fmt: skip


@styled
def lanes(source: Source, ax: Axes | None = None) -> Axes:
    """Plot the state of each node over one run, with time in seconds on the x axis.

    Each leadership has its own colour: the leader's bar is thick, and its followers' bars are thin. Hatching
    marks a node that is partitioned, paused or crashed, and faults are grey bands. The top row shows the
    outages, split brain and stale writes, and the first lost write, other anomaly or violation of each kind.

    Args:
        source: A `Result`, a `Sweep`, a path for `read`, or a list of these. Of several runs of one
            configuration, the worst is shown.
        ax: The axes to draw on. By default a new figure is created.

    Returns:
        The axes.

    Raises:
        UserError: The source has several configurations, or its worst run cannot be repeated.

    Example:
        >>> from leadersim import examples, plots
        >>> ax = plots.lanes(examples.split_brain())
        >>> [label.get_text() for label in ax.get_yticklabels()]
        ['cluster', 'n1', 'n2', 'n3']
    """
    found = sweeps(source)
    if [len(sweep.summaries) for sweep in found] != [1]:
        raise UserError("lanes shows one run: pass a single run, or the runs of one configuration")
    run = found[0].result()
    rows, facts = ["cluster", *nodes_of(run.records)], run.metrics.facts
    ax = axes_or_new(ax, 1.9 + 0.3 * len(rows))
    legend: dict[str, Any] = dict.fromkeys(("leader", "follower", "candidate"))

    def span(row: float, interval: Any, height: float, fill: str, hatch: str = "") -> None:
        # A short outage must stay visible in a long run.
        width_ns = max(interval.to_ns - interval.from_ns, facts.duration_ns / 400 * (row < 1))
        style: Any = {"color": fill, "hatch": hatch, "edgecolor": "white", "linewidth": 0, "zorder": 2}
        ax.barh(row, width_ns / 1e9, height, left=interval.from_ns / 1e9, **style)

    for part in (part for part in parts(run.records) if part.condition != "not started"):
        (name, height), hatch = _ROLES[part.role], CONDITIONS.get(part.condition, "")
        color = (
            INK
            if part.role == "campaigns"
            else QUIET
            if part.leadership < 0
            else HUES[part.leadership % len(HUES)]
        )
        span(rows.index(part.node), part, height, color, hatch)
        name = "not leading" if part.role == "follows" and part.leadership < 0 else name
        legend[name] = Line2D([], [], color=color, linewidth=12 * height, solid_capstyle="butt")
        legend[part.condition] = swatch("", QUIET, hatch)
    for outage in outages(facts):
        hatch = "" if outage.length else "\\\\\\"
        span(-0.17, outage, 0.3, SOFT, hatch)
        legend["outage" if outage.length else outage.what] = swatch("", SOFT, hatch)
    for incident in facts.split_brain:
        span(0.17, incident, 0.3, INK)
        legend["split brain"] = swatch("", INK)
    anomalies = list(first_anomalies(run.records))
    for name, marker, times_ns in (
        ("stale write", "|", [record.at_ns for record in facts.stale_writes]),
        (LOST_WRITES, ">", [at_ns for at_ns, what in anomalies if what == LOST_WRITES]),
        ("anomaly or violation", "x", [at_ns for at_ns, what in anomalies if what != LOST_WRITES]),
    ):
        if times_s := [at_ns / 1e9 for at_ns in times_ns]:
            (legend[name],) = ax.plot(times_s, [0.17] * len(times_s), marker, color=ANOMALY, markersize=5)
    legend["fault"] = swatch("", FAINT) if strikes(run.records) else None
    legend = {name: handle for name, handle in legend.items() if name and handle}
    for name, handle in legend.items():
        handle.set_label(name)
    label_rows(ax, [truncated(row) for row in rows])
    legend_below(
        ax, list(legend.values()), 4, ", ".join(roles(run.records)) + ". Each leadership has its own colour."
    )
    draw_faults(ax, run.records)
    ax.set_title(title(run.records), pad=16)
    ax.set(xlim=(0, max(1, facts.duration_ns) / 1e9), xlabel="time (s)")
    return ax


# Availability and split brain --------------------------------------------------------------------


@styled
def availability_over_time(source: Source, by: By = None, ax: Axes | None = None) -> Axes:
    """Plot the percentage of runs that had an effective leader at each time, up to the scenario's `duration`.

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
        'raft: downtime 5.3 s per run (n = 1)'
    """
    loaded = sweeps(source)
    runs, down = tables.runs(loaded).dropna(subset="availability"), tables.outages(loaded)
    led = runs[(runs["availability"] > 0) | (runs["outages"] > 0)]
    ended = down[down["recovered"] & (down["downtime_s"] == down["duration_s"])]
    up = pd.concat([led.assign(at_s=led["startup_time"]), ended.assign(at_s=ended["to_s"])])
    changes = pd.concat([up.assign(step=1), down.assign(at_s=down["from_s"], step=-1)])
    end_s = max([*runs["period_s"], *(led["startup_time"] + led["period_s"])], default=0)

    def remark(rows: pd.DataFrame) -> str:
        return f"downtime {format_duration(rows['downtime'].mean() * 1e9)} per run (n = {len(rows):,})"

    return _over_time(source, runs, changes, by, remark, end_s, "runs with an effective leader", ax)


@styled
def split_brain(source: Source, by: By = None, ax: Axes | None = None) -> Axes:
    """Plot the percentage of runs that had split brain at each time. The legend also counts stale writes.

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
    runs, rows = tables.runs(loaded).dropna(subset="split_brain_time"), tables.split_brain(loaded)
    changes = pd.concat([rows.assign(at_s=rows["from_s"], step=1), rows.assign(at_s=rows["to_s"], step=-1)])

    def remark(rows: pd.DataFrame) -> str:
        split, stale = ((rows[name] > 0).sum() for name in ("split_brain_time", "stale_writes"))
        writes = f"in {stale:,}" if rows["stale_writes"].notna().any() else "not measured"
        return f"split brain in {split:,} of {len(rows):,} runs, stale writes {writes}"

    return _over_time(source, runs, changes, by, remark, runs["duration_s"].max(), "runs in split brain", ax)


def _over_time(
    source: Source,
    runs: pd.DataFrame,
    changes: pd.DataFrame,
    by: By,
    remark: Callable[[pd.DataFrame], str],
    end_s: float,
    quantity: str,
    ax: Axes | None,
) -> Axes:
    """Draw the fraction of runs in some state, which a run enters and leaves at `at_s` by a `step` of ±1."""
    if not len(runs):
        return placeholder(axes_or_new(ax), "no runs")
    keys, of_run = group_columns(runs, by), run_columns(changes)
    groups = list(grouped(runs, keys))
    ax = axes_or_new(ax, 3.0 + 0.3 * len(groups))
    for number, (key, rows) in enumerate(groups):
        steps = (
            changes[[*of_run, "at_s", "step"]].merge(rows[run_columns(rows)]).groupby("at_s")["step"].sum()
        )
        steps = steps[steps.index < end_s]
        fractions = [0, *(steps.cumsum() / len(rows))]
        name = f"{label(keys, key)}: {remark(rows)}"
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
    ax.set(xlim=(0, end_s or 1), ylim=(-0.03, 1.03), xlabel="time (s)", ylabel=quantity)
    return ax


# Failover times ----------------------------------------------------------------------------------

LOG_RATIO = 30
"""An axis of durations is logarithmic if the longest is this many times the shortest median."""


@styled
def failover_cdf(
    source: Source, metric: str = "failover_time", by: By = None, ax: Axes | None = None
) -> Axes:
    """Plot the empirical cumulative distribution of failover times, in seconds.

    A failover that had not ended with its run is never drawn as completed, so the curve stays below 100%. The
    legend counts those, and gives the median and the maximum as the `Summary` does.

    Args:
        source: A `Result`, a `Sweep`, a path for `read`, a list of these, or a table from `failovers`.
        metric: "failover_time", "election_time", "recovery_time" or "handover_time".
        by: The column or columns that group the failovers. By default each fault of each configuration gets
            a curve.
        ax: The axes to draw on. By default a new figure is created.

    Returns:
        The axes.

    Raises:
        UserError: `metric` is not one of the four, or there is no such column.
        TraceError: A file is missing, corrupt or from another version.

    Example:
        >>> from leadersim import examples, plots
        >>> ax = plots.failover_cdf(examples.three_elections(), by="protocol")
        >>> ax.get_legend().get_texts()[0].get_text()
        'raft: median 0.28 s, max > 5.0 s, 1 of 2 not recovered'
    """
    return cdf(_failover_times(source, metric, by), metric.replace("_", " "), ax)


@styled
def failover_tail(
    source: Source, metric: str = "failover_time", by: By = None, ax: Axes | None = None
) -> Axes:
    """Plot the fraction of failovers that took longer than each duration, on a logarithmic scale.

    This is the complement of `failover_cdf`, with the same data and legend. It shows the rare slow
    failovers.

    Args:
        source: As for `failover_cdf`.
        metric: As for `failover_cdf`.
        by: As for `failover_cdf`.
        ax: The axes to draw on. By default a new figure is created.

    Returns:
        The axes.

    Raises:
        UserError: `metric` is not one of the four, or there is no such column.
        TraceError: A file is missing, corrupt or from another version.

    Example:
        >>> from leadersim import examples, plots
        >>> plots.failover_tail(examples.three_elections()).get_yscale()
        'log'
    """
    return cdf(_failover_times(source, metric, by), metric.replace("_", " "), ax, tail=True)


def _failover_times(source: Source, metric: str, by: By) -> dict[str, Distribution]:
    table = tables.durations(source, metric)
    keys = group_columns(table, by)
    absent: dict[str, Distribution] = {}
    if by is None and len(table) and isinstance(source, Sweep | str | Path):
        runs = tables.runs(source)
        keys = group_columns(runs, by)
        others = runs.merge(table[keys].drop_duplicates(), how="left", indicator=True).query(
            "_merge != 'both'"
        )
        absent = {label(keys, key): Distribution(metric, "seconds") for key, _ in grouped(others, keys)}
    if by is None and table["fault"].nunique(dropna=False) > 1:
        keys += ["cause", *["fault"] * bool(table.groupby("cause")["fault"].nunique().max() > 1)]
    curves = {}
    for key, rows in grouped(table, keys):
        observed = map(Observed, rows["value_s"].fillna(rows["at_least_s"]), rows["value_s"].isna())
        curves[label(keys, key)] = Distribution(metric, "seconds", {i: [o] for i, o in enumerate(observed)})
    return curves | absent


@styled
def cdf(
    curves: Mapping[str, Distribution], quantity: str, ax: Axes | None = None, tail: bool = False
) -> Axes:
    """Draw the CDF, or its complement, of each distribution of durations. The keys are their labels."""
    ax = axes_or_new(ax, 3.0 + 0.3 * len(curves))
    if not curves:
        return placeholder(ax, f"no {quantity} was measured")
    ended = [[value for value, censored in row.observations if not censored] for row in curves.values()]
    longest = max((values[-1] for values in ended if values), default=0)
    is_log = any(0 < values[len(values) // 2] * LOG_RATIO < longest for values in ended if values)
    left = min(value for values in ended for value in values if value) / 1.5 if is_log else 0
    right = longest * (1.5 if is_log else 1.05) or 1
    for number, ((name, row), values) in enumerate(zip(curves.items(), ended, strict=True)):
        if not (count := len(row.observations)):
            ax.plot([], [], " ", label=f"{name}: none in any run")
            continue
        y = np.append(np.arange(len(values) + 1), len(values)) / count
        median, most = (row.format(row.percentile(percentile)) for percentile in ("p50", "max"))
        counted = (
            f", {count - len(values):,} of {count:,} not recovered"
            if len(values) < count
            else f" (n = {count:,})"
        )
        text = f"{name}: median {median}, max {most}{counted}"
        ax.step([left, *values, right], 1 - y if tail else y, where="post", label=text, **line_style(number))
    if tail:
        ax.set(yscale="log", ylim=(0.5 / max(len(row.observations) for row in curves.values()), 1.2))
        ax.yaxis.set_major_formatter(lambda p, _: "all" if p >= 1 else f"1 in {1 / p:,.0f}")
        ax.yaxis.set_minor_formatter("")
    else:
        ax.set_ylim(-0.03, 1.03)
        ax.yaxis.set_major_formatter(PercentFormatter(1))
    ax.set(xscale="log" if is_log else "linear", xlim=(left, right), xlabel=f"{quantity} (s)")
    ax.set_ylabel("fraction that took longer" if tail else "cumulative fraction")
    ax.xaxis.set_major_formatter("{x:g}")
    if not longest:
        ax.set_xticks([])
    legend_below(ax, ax.get_lines())
    return ax


# Failover phases ---------------------------------------------------------------------------------

_PHASES = dict(zip(PHASES, [(QUIET, "////"), *((color, "") for color in SERIES[:7])], strict=True))
"""The fill and hatch of each phase. The first is hatched because it is not downtime."""
MAX_FAILOVERS = 30


@styled
def failover_phases(source: Source, by: By = None, ax: Axes | None = None) -> Axes:
    """Plot the phases of failovers as stacked bars, in seconds since the fault.

    The phases are the columns of the `failover_phases` table, and the initial election is left out. Only
    finished phases are drawn. The text beside a bar counts the failovers that had not ended with their run.

    Args:
        source: A `Result`, a `Sweep`, a path for `read`, or a list of these.
        by: The column or columns that group the failovers. Each group gets a bar with the mean of each phase.
            By default each configuration is a group, or each of the first 30 failovers of a single run.
        ax: The axes to draw on. By default a new figure is created.

    Returns:
        The axes.

    Raises:
        TraceError: A file is missing, corrupt or from another version.

    Example:
        >>> from leadersim import examples, plots
        >>> ax = plots.failover_phases(examples.three_elections())
        >>> ax.get_yticklabels()[0].get_text()
        'crash at 10 s'
    """
    table = tables.failover_phases(source)
    table = table[table["cause"] != "start"]
    if not len(table):
        return placeholder(axes_or_new(ax), "no failovers")
    keys = group_columns(table, by)
    if by is None and len(table[run_columns(table)].drop_duplicates()) <= 1:
        table, keys = table.head(MAX_FAILOVERS), ["cause"]
        table = table.assign(cause=[f"{row['cause']} at {row['fault_at_s']:.4g} s" for row in rows_of(table)])
    groups = list(grouped(tables.phases(table, keys), keys))
    ax = axes_or_new(ax, 1.5 + 0.42 * len(groups))
    drawn = set()
    for y, (_, phases) in enumerate(groups):
        left, count, lost = 0.0, phases["failovers"].max(), phases["not_recovered"].max()
        for row in rows_of(phases[phases["mean_s"] > 0]):
            bar(ax, y, left, row["mean_s"], _PHASES[row["phase"]])
            left += row["mean_s"]
            drawn.add(row["phase"])
        remarks = [f"{'finished phases ' * bool(lost)}{format_duration(left * 1e9)} (n = {count:,})"] * bool(
            count
        )
        annotate_row(ax, y, ", ".join(remarks + [f"{lost:,} not recovered"] * bool(lost)))
    label_rows(ax, [label(keys, key) for key, _ in groups])
    ax.set(xlim=(0, None), xlabel="time since the fault (s)")
    legend_below(ax, [swatch(name.replace("_", " "), *_PHASES[name]) for name in PHASES if name in drawn], 3)
    return ax


# Metrics -----------------------------------------------------------------------------------------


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
    is_table = isinstance(source, pd.DataFrame) and "lower_fraction" in source.columns
    table = source if isinstance(source, pd.DataFrame) and is_table else tables.differences(source, by=by)
    require(table, tables.differences([]).columns)
    table = table[(table["pairs"] > 0) | (table["censored"] > 0)]
    ax = axes_or_new(ax, 1.2 + 0.4 * max(2, len(table)))
    if not len(table):
        return placeholder(ax, "nothing to compare: one configuration, or no common seeds")
    others = list(dict.fromkeys(table["other"]))
    order = list(dict.fromkeys(table["metric"]))
    rows = sorted(rows_of(table), key=lambda row: order.index(row["metric"]))
    for y, row in enumerate(rows):
        text = f"{'+' * (row['difference'] > 0)}{_format_difference(row['difference'], row['unit'])}"
        is_from_zero = row["baseline_mean"] == 0 != row["difference"]
        text += f"{' from 0' * is_from_zero} (n = {row['pairs']:,})"
        annotate_row(ax, y, f"not recovered in {row['censored']:,} pairs" if row["censored"] else text)
        if not is_from_zero:
            number, percent = others.index(row["other"]), row["baseline_mean"] and 100 / row["baseline_mean"]
            color = line_style(number)["color"]
            ax.plot([percent * row["low"], percent * row["high"]], [y, y], color=color, linewidth=2)
            ax.plot(percent * row["difference"], y, marker="osD^v"[number % 5], color=color)
    ax.axvline(0, color=INK, linewidth=0.8)
    ax.set_xscale("symlog", linthresh=LINEAR_PERCENT, linscale=0.8)  # keeps outliers in check
    ax.xaxis.set_major_formatter(lambda value, _: f"{value:+,.0f}" if value else "0")
    names = [f"{row['metric'].replace('_', ' ')}: {row['other']}, {row['within']}" for row in rows]
    label_rows(ax, [name.removesuffix(", ") for name in names])
    ax.margins(x=0.1)
    baseline = table["baseline"].iloc[0]
    interval = ", with 95% confidence interval" * bool(table["low"].notna().any())
    ax.set_xlabel(f"difference from {baseline} (%){interval}")
    return ax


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

    A cell shows "-" if none of its runs has a value for the metric, and "not recovered" if any run ended
    before the measured duration did.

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
    table = tables.runs(source)
    if not len(table):
        return placeholder(axes_or_new(ax), "no runs")
    varied = sorted(configuration_columns(table), key=lambda name: not name.startswith("vary."))
    free = [name for name in dict.fromkeys((*varied, "protocol", "scenario")) if name not in (x, y)]
    x = free.pop(0) if x is None else x
    y = free.pop(0) if y is None else y
    require(table, (x, y, metric))
    require(table.select_dtypes("number"), [metric])
    censored = table.filter([metric + AT_LEAST]).notna().any(axis=1)
    values = table[metric].astype("float64").mask(censored, np.inf)
    cells = pd.crosstab(
        table[y], table[x], values, aggfunc=lambda cell: cell.dropna().sum() / (cell.count() or np.nan)
    )
    cells = cells.reindex(index=table[y].dropna().unique(), columns=table[x].dropna().unique())
    ax = axes_or_new(ax, 1.6 + 0.42 * len(cells))
    draw_heat_map(ax, cells, METRICS[metric].unit if metric in METRICS else "count", "mean over runs")
    ax.set(xlabel=x.removeprefix("vary."), ylabel=y.removeprefix("vary."), title=metric.replace("_", " "))
    return ax


# Messages ----------------------------------------------------------------------------------------

_HATCHES = ("", "///", "...", "\\\\\\", "xxx", "++")
MAX_MESSAGE_TYPES = 8


@styled
def message_cost(source: Source, by: By = None, ax: Axes | None = None) -> Axes:
    """Plot the mean number of messages per simulated second, with a bar for each group of runs.

    If the runs have trace level `full`, the bars are divided into the eight most frequent message types and
    the rest.

    Args:
        source: A `Result`, a `Sweep`, a path for `read`, or a list of these.
        by: The column or columns that group the runs. By default each configuration gets a bar.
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
    require(table, ["messages_per_second"])
    keys = group_columns(table, by)
    groups = list(grouped(table, keys))
    ax = axes_or_new(ax, 1.4 + 0.45 * len(groups))
    try:
        sent = tables.messages(source)
        kinds = sent["type"].where(
            sent["type"].isin(sent["type"].value_counts().index[:MAX_MESSAGE_TYPES]), "others"
        )
        by_group = grouped(sent.assign(type=kinds), group_columns(sent, keys))
        fractions = {key: rows["type"].value_counts(normalize=True).to_dict() for key, rows in by_group}
    except UserError:  # the runs have no full traces
        fractions = {}
    names = dict.fromkeys(kind for by_type in fractions.values() for kind in by_type)
    styles = {kind: (SERIES[i % len(SERIES)], _HATCHES[i % len(_HATCHES)]) for i, kind in enumerate(names)}
    for y, (key, rows) in enumerate(groups):
        mean, left = rows["messages_per_second"].astype("float64").mean(), 0.0
        for kind, fraction in fractions.get(key, {"": 1.0}).items():
            bar(ax, y, left, mean * fraction, styles.get(kind, (SOFT, "")))
            left += mean * fraction
        annotate_row(ax, y, f"{mean:.4g}/s (n = {len(rows):,})")
    label_rows(ax, [label(keys, key) for key, _ in groups])
    ax.set_xlabel("messages per simulated second")
    legend_below(ax, [swatch(str(kind), *style) for kind, style in styles.items()], 3)
    return ax


@styled
def latency_matrix(source: Source, ax: Axes | None = None) -> Axes:
    """Plot the median latency of delivered messages, with senders as rows and receivers as columns.

    Args:
        source: A `Result`, a `Sweep`, a path for `read`, or a list of these.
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
        ('sender', 'receiver')
    """
    sent = tables.messages(source)
    arrived = sent[sent["outcome"] == "delivered"]
    if not len(arrived):
        return placeholder(axes_or_new(ax), "no messages were delivered")
    table = arrived.pivot_table(index="source", columns="target", values="latency_s", aggfunc="median")
    nodes = sorted({*table.index, *table.columns}, key=_natural_sort_key)
    ax = axes_or_new(ax, 1.2 + 0.42 * len(nodes))
    draw_heat_map(ax, table.reindex(index=nodes, columns=nodes), "seconds", "median latency")
    ax.set(xlabel="receiver", ylabel="sender")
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
    "split-brain": split_brain,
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
    known = [f"--{option}" for option in parameters if option not in ("source", "ax")]
    given = {option: value for option, value in options.items() if value is not None}
    unknown = next((option for option in given if f"--{option}" not in known), None)
    if unknown is not None:
        raise UserError(f"{name} takes {', '.join(known) or 'no options'}, not --{unknown}")
    return KINDS[name](source, **given)
