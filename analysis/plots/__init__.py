"""Pictures: one function per figure, which draws on the axes it is given, or on new ones, and returns them.

Every function takes a *source* as the tables do (see `analysis.tables`); `lanes` takes one run. Save a
picture with `save(ax, path)`; in a notebook it shows itself.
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
    DAMAGE,
    FAINT,
    HUES,
    INK,
    QUIET,
    SERIES,
    SOFT,
    axes,
    bar,
    beside,
    draw_cells,
    draw_faults,
    label,
    legend_below,
    line_style,
    name_rows,
    nothing,
    picture,
    rows_of,
    seconds,
    shortened,
    title,
)
from analysis.plots.style import save as save
from analysis.result import Result
from analysis.summary.lanes import parts
from analysis.tables.across_runs import grouped
from analysis.tables.per_run import Source, run_columns
from analysis.tables.phase_breakdown import PHASES
from sim.errors import UserError
from sim.trace.records import Violated

# Which node led when -----------------------------------------------------------------------------

CONDITIONS: dict[str, str] = {"partitioned": "////", "paused": "||||", "crashed": "xxx"}
"""The hatching of each condition of a node."""


@picture
def lanes(run: Result, ax: Axes | None = None) -> Axes:
    """Draw who led whom over the run; faults are bands, violations red lines.

    A leader has a thick bar in a colour of its own, and who follows it a thin one in the same colour. The
    hatching is the condition of a node. x: seconds since the start of the run.
    """
    if not isinstance(run, Result):
        raise UserError("lanes shows one run: name its directory or trace file")
    nodes = nodes_of(run.records)
    ax = axes(ax, 1.1 + 0.3 * len(nodes))
    length = max(1, run.records[-1].at_ns - run.records[0].at_ns) / 1e9
    found = [part for part in parts(run.records) if part.condition != "not started"]
    for part in found:
        color = QUIET if part.reign < 0 else HUES[part.reign % len(HUES)]
        color = {"campaigns": INK, "none": "white"}.get(part.role, color)
        height = {"leads": 0.7, "serves": 0.3, "none": 0.3}.get(part.role, 0.14)
        place, since, to = nodes.index(part.node), part.from_ns / 1e9, part.to_ns / 1e9
        edge = SOFT if part.role == "none" else "white"
        hatch = CONDITIONS.get(part.condition, "")
        ax.barh(
            place,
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
            ax.axvline(record.at_ns / 1e9, color=DAMAGE, linewidth=1.2, zorder=4)
    name_rows(ax, [shortened(node) for node in nodes])
    there: set[str] = {part.condition for part in found}
    looks: dict[str, tuple[str, str]] = {
        name: (QUIET, hatch) for name, hatch in CONDITIONS.items() if name in there
    }
    legend_below(ax, 5, looks)
    return _finished(ax, run, length)


def _finished(ax: Axes, run: Result, length: float) -> Axes:
    draw_faults(ax, run.records)
    ax.set_title(title(run.records), pad=16)
    ax.set_xlim(0, length)
    ax.set_xlabel("time (s)")
    return ax


# Service -----------------------------------------------------------------------------------------

_SERVED, _JUSTIFIED, _UNJUSTIFIED = (FAINT, ""), (SOFT, "////"), (INK, "")


@picture
def availability_over_time(source: Source, by: str = "protocol", ax: Axes | None = None) -> Axes:
    """Draw when system, leadership and clients were served, with the faults of the run as bands.

    The bar of an outage shows how much of it no majority ran and was connected, and how much one did; not in
    what order. Of several runs: the share of them in which the system was available at each time.
    """
    found, rows = tables.outages(source), tables.elections(source)
    length = float((rows["fault_at_s"] + rows["end_s"]).max()) if len(rows) else 0.0
    if length <= 0:
        return nothing(axes(ax), "no run")
    if isinstance(source, Result):
        return _of_one(found, source, length, axes(ax, 2.2))
    return _of_many(found[found["view"] == "system"], rows, length, by, axes(ax))


def _of_one(found: pd.DataFrame, run: Result, length: float, ax: Axes) -> Axes:
    for place, view in enumerate(VIEWS):
        if view == "client" and not run.tally.ended:
            ax.text(length / 2, place, "no client commands", ha="center", va="center", color=QUIET)
            continue
        bar(ax, place, 0, length, _SERVED)
        for row in rows_of(found[found["view"] == view]):
            bar(ax, place, row["from_s"], row["no_majority_s"], _JUSTIFIED)
            bar(ax, place, row["from_s"] + row["no_majority_s"], row["with_majority_s"], _UNJUSTIFIED)
    name_rows(ax, list(VIEWS))
    looks = {"served": _SERVED, "outage, no majority": _JUSTIFIED, "outage, a majority existed": _UNJUSTIFIED}
    legend_below(ax, 3, looks)
    return _finished(ax, run, length)


def _of_many(gaps: pd.DataFrame, rows: pd.DataFrame, length: float, by: str, ax: Axes) -> Axes:
    at = np.linspace(0, length, 400, endpoint=False)
    for number, (group, runs) in enumerate(grouped(rows, [by])):
        count = int((runs["cause"] == "start").sum())  # each run begins with one
        begun, over = (np.sort(gaps[gaps[by] == group[0]][side]) for side in ("from_s", "to_s"))
        down = np.searchsorted(begun, at, "right") - np.searchsorted(over, at, "right")
        ax.plot(at, 1 - down / count, label=f"{label(group)} (n = {count} runs)", **line_style(number))
    ax.set_ylim(0, 1.02)
    ax.set_xlim(0, length)
    ax.set_xlabel("time (s)")
    ax.set_ylabel("share of runs with service")
    ax.legend(loc="lower right")
    return ax


# Split brain -------------------------------------------------------------------------------------

_INCIDENTS = {
    "overlap": ("two leaders", INK, "o"),
    "same_term": ("two leaders in one term", DAMAGE, "D"),
    "stale_write": ("stale write accepted", DAMAGE, "X"),
    "lost_write": ("state lost or forked", DAMAGE, "P"),
}
SLICES = 120


@picture
def split_brain(source: Source, ax: Axes | None = None) -> Axes:
    """Draw every incident of split brain as an interval on the line of its kind, an instant as a marker.

    Of several runs, each line has a column for each slice of time: the more runs had such an incident then,
    the higher it is.
    """
    found = tables.incidents(source)
    ax = axes(ax, 2.6)
    if not len(found):
        return nothing(ax, "no incidents of split brain")
    found = found.assign(run=found.groupby(run_columns(found), sort=False, dropna=False).ngroup())
    several = found["run"].max() > 0
    heights = _runs_by_slice(found) if several else {}
    for place, (kind, (_, color, marker)) in enumerate(_INCIDENTS.items()):
        rows = found[found["kind"] == kind]
        if several:
            edges, counts = heights[kind]
            ax.bar(edges[:-1], -0.8 * counts, np.diff(edges), place + 0.4, color=color, align="edge")
        else:
            ax.hlines([place] * len(rows), rows["from_s"], rows["to_s"], color=color, linewidth=3)
            ax.plot(
                rows["from_s"], [place] * len(rows), linestyle="", marker=marker, color=color, markersize=5
            )
        total = rows["duration_s"].sum()
        told = (
            f" in {rows['run'].nunique()} runs"
            if several and len(rows)
            else f" ({format_value(total, 'seconds')})"
            if total
            else ""
        )
        beside(ax, place, f"{len(rows)}{told}")
    if isinstance(source, Result):
        draw_faults(ax, source.records)
    name_rows(ax, [name for name, _, _ in _INCIDENTS.values()])
    ax.set_xlim(left=0)
    ax.set_xlabel("time (s)")
    return ax


def _runs_by_slice(found: pd.DataFrame) -> dict[str, tuple[Any, Any]]:
    """Return for each kind the edges of slices of time, and its share of the most runs that had one."""
    edges = np.linspace(0, max(float(found["to_s"].max()), 1e-9), SLICES + 1)
    counts = {kind: np.zeros(SLICES) for kind in _INCIDENTS}
    for (kind, _), rows in found.groupby(["kind", "run"], sort=False):
        hit = np.zeros(SLICES, dtype=bool)
        for since, to in zip(rows["from_s"], rows["to_s"], strict=True):
            hit[max(0, np.searchsorted(edges, since, "right") - 1) : np.searchsorted(edges, to, "right")] = (
                True
            )
        counts[str(kind)] += hit
    most = max(float(each.max()) for each in counts.values()) or 1.0
    return {kind: (edges, each / most) for kind, each in counts.items()}


# Fail-over times ---------------------------------------------------------------------------------


@picture
def failover_cdf(
    source: Source,
    metric: str = "failover_time",
    by: str | Sequence[str] = "protocol",
    ax: Axes | None = None,
) -> Axes:
    """Draw which share of the losses of a leader was over after how long.

    The legend has the median with its 95 % interval. metric: "failover_time", "election_time",
    "recovery_time" or "handover_time".
    """
    ax = axes(ax)
    if not _curves(ax, source, metric, by, tail=False):
        return nothing(ax, "no leader was lost")
    ax.set_ylim(0, 1.02)
    ax.set_ylabel("share of losses that were over")
    return ax


@picture
def failover_tail(
    source: Source,
    metric: str = "failover_time",
    by: str | Sequence[str] = "protocol",
    ax: Axes | None = None,
) -> Axes:
    """Draw which share of the losses lasted longer than each length, on a log scale: the tail."""
    ax = axes(ax)
    if not _curves(ax, source, metric, by, tail=True):
        return nothing(ax, "no leader was lost")
    ax.set_yscale("log")
    ax.yaxis.set_major_formatter(lambda share, _: "all" if share >= 1 else f"1 in {1 / share:,.0f}")
    ax.yaxis.set_minor_formatter("")
    ax.set_ylim(top=1.2)
    ax.set_ylabel("losses that lasted longer")
    return ax


def _curves(ax: Axes, source: Source, metric: str, by: str | Sequence[str], tail: bool) -> bool:
    """Draw a curve for each group; return whether there is any."""
    keys = [by] if isinstance(by, str) else list(by)
    found = tables.durations(source, metric)
    for number, (key, rows) in enumerate(grouped(found, keys)):
        x = np.sort(rows["lasted_s"].to_numpy(dtype="float64"))
        over = np.arange(1, len(x) + 1) / len(x)
        # The last loss is over at the end of the curve: on a log scale there is no 0.
        y = np.where(over < 1, 1 - over, np.nan) if tail else over
        runs = [each["lasted_s"].tolist() for _, each in grouped(rows, run_columns(rows))]
        median = quantile(runs, 0.5)
        limits = (
            ""
            if median.low is None or median.high is None
            else (f", {format_value(median.low, 'seconds')} to {format_value(median.high, 'seconds')}")
        )
        told = f"{label(key)}: median {format_value(median.value, 'seconds')}{limits} (n = {len(x)})"
        ax.step([0.0, *x], [float(tail), *y], where="post", label=told, **line_style(number))
    if not len(found):
        return False
    ax.set_xlim(left=0)
    seconds(ax.xaxis)
    ax.set_xlabel(metric.replace("_", " "))
    ax.legend(loc="best")
    return True


# Fail-overs --------------------------------------------------------------------------------------

_PHASES = dict(
    zip(PHASES, [(FAINT, "////"), *((str(grey), "") for grey in np.linspace(0.3, 0.88, 7))], strict=True)
)
"""While the old leader works on nobody waits. Then the shades go from dark to light, in the order of time."""
MOST_FAILOVERS = 30
Row = tuple[str, dict[str, float], str]


@picture
def failover_phases(
    source: Source, by: str | Sequence[str] | None = "protocol", ax: Axes | None = None
) -> Axes:
    """Draw the phases of fail-overs end to end: the mean of each by group, or, with `by` None, every one.

    A phase that no fail-over of the group completed is not drawn. The remark says how many were not finished.
    """
    table = tables.failover_phases(source)
    table = table[table["cause"] != "start"]
    if not len(table):
        return nothing(axes(ax), "no fail-overs")
    rows = _every(table) if by is None else _means(table, [by] if isinstance(by, str) else list(by))
    ax = axes(ax, 1.2 + 0.34 * len(rows))
    for place, (_, lengths, remark) in enumerate(rows):
        left = 0.0
        for phase in PHASES:
            if lengths[phase] > 0:
                bar(ax, place, left, lengths[phase], _PHASES[phase])
                left += lengths[phase]
        ax.text(left, place, f"  {format_value(left, 'seconds')}  {remark}", va="center", fontsize=8)
    name_rows(ax, [name for name, _, _ in rows])
    ax.margins(x=0.22)
    seconds(ax.xaxis)
    ax.set_xlabel("time from the fault")
    drawn = [phase for phase in PHASES if any(lengths[phase] > 0 for _, lengths, _ in rows)]
    legend_below(ax, 4, {phase.replace("_", " "): _PHASES[phase] for phase in drawn})
    return ax


def _means(table: pd.DataFrame, keys: list[str]) -> list[Row]:
    rows: list[Row] = []
    for key, found in grouped(tables.phases(table, keys), keys):
        lengths = dict(zip(found["phase"], found["mean_s"], strict=True))
        count, still_open = int(found["failovers"].max()), int(found["not_recovered"].iloc[0])
        rows.append((label(key), lengths, f"n = {count}" + (f", {still_open} open" if still_open else "")))
    return rows


def _every(table: pd.DataFrame) -> list[Row]:
    return [
        (
            label((row["protocol"], f"seed {row['seed']}, {row['cause']} at {row['fault_at_s']:.4g} s")),
            {phase: row[f"{phase}_s"] for phase in PHASES},
            "open" if row["not_recovered"] else "",
        )
        for row in rows_of(table.head(MOST_FAILOVERS))
    ]


# Metrics -----------------------------------------------------------------------------------------


LINEAR = 10
"""Up to so many percent the axis of differences is linear, beyond it is logarithmic."""


@picture
def comparison_forest(source: Source, by: str = "protocol", ax: Axes | None = None) -> Axes:
    """Draw the differences of `frames.compare` to the baseline, in percent of the baseline's mean.

    `source` may be a table from `compare`. Without an interval all differences were alike. The number at the
    right is the difference in the metric's own unit.
    """
    is_made = isinstance(source, pd.DataFrame) and "lower_fraction" in source.columns
    found = source if isinstance(source, pd.DataFrame) and is_made else tables.compare(source, by=by)
    found = found[found["pairs"] > 0]
    ax = axes(ax, 1.2 + 0.3 * max(2, len(found)))
    if not len(found):
        return nothing(ax, "nothing to compare: one protocol, or no common seeds")
    others = list(dict.fromkeys(found["other"]))
    order = list(dict.fromkeys(found["metric"]))
    rows = sorted(rows_of(found), key=lambda row: order.index(row["metric"]))
    for place, row in enumerate(rows):
        number, percent = others.index(row["other"]), 100 / (abs(row["baseline_mean"]) or 1.0)
        color = line_style(number)["color"]
        if not pd.isna(row["low"]):
            ax.hlines(place, percent * row["low"], percent * row["high"], color=color, linewidth=2)
        ax.plot(percent * row["difference"], place, marker="osD^v"[number % 5], color=color)
        told = _told(row["difference"], row["unit"]).replace("%", " points")
        beside(ax, place, f"{'+' if row['difference'] > 0 else ''}{told} (n = {row['pairs']})")
    ax.axvline(0, color=INK, linewidth=0.8)
    ax.set_xscale("symlog", linthresh=LINEAR, linscale=0.8)  # else one outlier would flatten all others
    ax.xaxis.set_major_formatter(lambda share, _: f"{share:+,.0f}" if share else "0")
    ax.set_yticks(range(len(rows)), [f"{row['metric']}  {row['other']}" for row in rows])
    ax.set_ylim(len(rows) - 0.5, -0.5)
    ax.margins(x=0.1)
    ax.set_xlabel(f"difference to {found['baseline'].iloc[0]}, % of its mean (95 % interval)")
    return ax


def _told(value: float, unit: str) -> str:
    if unit == "seconds":
        return format_value(value, "seconds")
    return f"{value:.2%}" if unit == "fraction" else f"{value:.4g}"


@picture
def heat_map(
    source: Source,
    metric: str = "failover_time",
    x: str | None = None,
    y: str | None = None,
    ax: Axes | None = None,
) -> Axes:
    """Draw the mean of a metric over two columns of a sweep, such as a timeout and a latency.

    x, y: columns of the table of runs; by default the first two of `vary.*`, `protocol` and `scenario` that
    take several values. A cell without a number had nothing to measure.

    Raises:
        UserError: no such column or metric.
    """
    table = tables.runs(source)
    if not len(table):
        return nothing(axes(ax), "no runs")
    x, y = _sides(table, x, y)
    missing = next((name for name in (metric, x, y) if name not in table.columns), None)
    if missing is not None:
        raise UserError(f"no column {missing!r} in the table of runs")
    found = table.assign(**{metric: table[metric].astype("float64")})
    cells = found.pivot_table(index=y, columns=x, values=metric, aggfunc="mean", sort=False, dropna=False)
    unit = METRICS[metric].unit if metric in METRICS else ""
    ax = axes(ax, 1.6 + 0.42 * len(cells))
    draw_cells(ax, cells, lambda value: _told(value, unit), unit, unit == "seconds")
    ax.set_xlabel(x.removeprefix("vary."))
    ax.set_ylabel(y.removeprefix("vary."))
    ax.set_title(f"{metric}, mean over runs")
    return ax


def _sides(table: pd.DataFrame, x: str | None, y: str | None) -> tuple[str, str]:
    varied = [name for name in table.columns if name.startswith("vary.")]
    several = [name for name in (*varied, "protocol", "scenario") if table[name].nunique() > 1]
    free = [name for name in (*several, "protocol", "scenario") if name not in (x, y)]
    x = free.pop(0) if x is None else x
    return x, next(name for name in free if name != x) if y is None else y


# Messages ----------------------------------------------------------------------------------------

_HATCHES = ("", "///", "...", "\\\\\\", "xxx", "++")
MOST_TYPES = 8


@picture
def message_cost(source: Source, by: str = "protocol", ax: Axes | None = None) -> Axes:
    """Draw messages per simulated second by group, and by type where the traces are `full`."""
    table = tables.runs(source)
    if not len(table):
        return nothing(axes(ax, 3), "no runs")
    groups = list(grouped(table, [by]))
    ax = axes(ax, 1.4 + 0.45 * len(groups))
    shares = _types(source, by)
    kinds = dict.fromkeys(kind for each in shares.values() for kind in each)
    looks = {kind: (SERIES[i % len(SERIES)], _HATCHES[i % len(_HATCHES)]) for i, kind in enumerate(kinds)}
    for place, (key, rows) in enumerate(groups):
        mean, left = rows["messages_per_second"].mean(), 0.0
        for kind, share in shares.get(key[0], {"": 1.0}).items():
            bar(ax, place, left, mean * share, looks.get(kind, (SOFT, "")))
            left += mean * share
        ax.text(left, place, f"  {mean:.4g}/s (n = {len(rows)})", va="center", fontsize=8)
    name_rows(ax, [label(key) for key, _ in groups])
    ax.margins(x=0.25)
    ax.set_xlabel("messages per simulated second")
    legend_below(ax, 4, looks)
    return ax


def _types(source: Source, by: str) -> dict[object, dict[str, float]]:
    """Return the share of each type of message by group; {} where no trace has messages."""
    try:
        sent = tables.messages(source)
    except UserError:
        return {}
    if not len(sent) or by not in sent.columns or "type" not in sent.columns:
        return {}
    order = sent["type"].value_counts().index[:MOST_TYPES]
    found: dict[object, dict[str, float]] = {}
    for key, rows in grouped(sent, [by]):
        counts = rows["type"].value_counts(normalize=True)
        found[key[0]] = {str(kind): float(counts.get(kind, 0.0)) for kind in order}
        rest = 1 - sum(found[key[0]].values())
        if rest > 1e-9:
            found[key[0]]["others"] = rest
    return found


@picture
def latency_matrix(source: Source, ax: Axes | None = None) -> Axes:
    """Draw the median time of delivered messages from each node (rows) to each other (columns).

    Needs traces of level `full`.
    """
    sent = tables.messages(source)
    arrived = sent[sent["outcome"] == "delivered"]
    if not len(arrived):
        return nothing(axes(ax), "no messages were delivered")
    table = arrived.pivot_table(index="source", columns="target", values="latency_s", aggfunc="median")
    nodes = sorted({*table.index, *table.columns}, key=_natural)
    ax = axes(ax, 1.2 + 0.42 * len(nodes))
    draw_cells(
        ax,
        table.reindex(index=nodes, columns=nodes),
        partial(format_value, unit="seconds"),
        "median latency",
        in_seconds=True,
    )
    ax.set_xlabel("to")
    ax.set_ylabel("from")
    return ax


def _natural(name: str) -> tuple[str, int]:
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
"""The pictures as the command line names them."""


def draw(name: str, source: Any, **options: Any) -> Axes:
    """Return the axes of a picture of that kind; options that are None are left to their defaults.

    Raises:
        UserError: the picture takes no such option, or shows one run and there are several.
    """
    parameters = signature(KINDS[name]).parameters
    known = [f"--{option}" for option in parameters if option not in ("run", "source", "ax")]
    given = {option: value for option, value in options.items() if value is not None}
    strange = next((option for option in given if f"--{option}" not in known), None)
    if strange is not None:
        raise UserError(f"{name} takes {', '.join(known) or 'no options'}, not --{strange}")
    return KINDS[name](source, **given)
