"""The panels of a plot against a varied setting: what each shows of the runs, and on which scale."""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from math import inf, nan
from typing import NamedTuple

from matplotlib.axes import Axes
from matplotlib.ticker import NullFormatter, PercentFormatter

from analysis.compare.three_results import (
    Spread,
    median_time,
    per_run,
    probability,
    split_brain_time,
    spread_mean,
)
from analysis.formatting import format_percent
from analysis.grouping import group_by
from analysis.measures.columns import column_name, find_unit, list_hidden_columns, stored_columns
from analysis.measures.election_time import TIMES
from analysis.plots.points import Point
from analysis.plots.style import LOG_RATIO
from analysis.render import LABELS
from analysis.summary.figures import availability_title, has_lasting_split, has_several_elections
from analysis.summary.run_findings import ANOMALY_CODES
from analysis.summary.runs import anomaly_title
from analysis.summary.summary import Summary
from analysis.summary.varied import setting_column
from sim.errors import UserError


class Panel(NamedTuple):
    """One result. `statistic` says how `measure` sums up the runs of a configuration."""

    title: str
    statistic: str
    measure: Callable[[Summary], Point]
    scale: Callable[[Axes], None]
    if_empty: str = "not measured"  # what the panel says if no configuration has a value
    format_limit: Callable[[float], str] = "{:,.4g}".format
    targets: Mapping[str, float] = {}  # the heights of horizontal lines, by their labels


_NONE = "none in any run"
_PROBABILITY = "split_brain_probability"
_PROBLEMS = (*ANOMALY_CODES, "rejected_writes")
"""The metrics that count a problem. It matters more how many runs have it than how often they do."""


def choose_panels(summaries: Sequence[Summary], metric: str | None) -> list[Panel]:
    """Return the panel for `metric`, or else those for the main results and the problems that occurred."""
    if metric is not None:
        return [_build_panel(summaries, _find_name(summaries, metric))]
    names = ["election_time", "availability", _PROBABILITY]
    for name in ("split_brain_time", *_PROBLEMS):
        if any(summary.runs_with(name) for summary in summaries):
            names.append(name)
    return [_build_panel(summaries, name) for name in names]


def _find_name(summaries: Sequence[Summary], metric: str) -> str:
    """Return the name of a numeric column of the runs, which the user may spell as the DataFrame does."""
    names = [_PROBABILITY]
    names += [
        name for name, kind in stored_columns("runs").items() if kind in ("seed", "int", "float", "time")
    ]
    for summary in summaries:
        names += dict.fromkeys(summary.tables.column("measures", "name"))
        names += map(setting_column, summary.numbers)
    for name in names:
        if column_name(name) == column_name(str(metric)):
            return name
    hidden = list_hidden_columns()
    choices = ", ".join(dict.fromkeys(name for name in names if name not in hidden))
    raise UserError(f"metric: {metric!r} is not a numeric column of the runs; choose from {choices}")


def _build_panel(summaries: Sequence[Summary], name: str) -> Panel:
    if name in TIMES:
        is_longest = any(map(has_several_elections, summaries))
        title = f"Longest {name.removesuffix('_time')}" if is_longest else name.replace("_", " ").capitalize()
        measure = _as_points(partial(median_time, metric=name))
        scale = partial(_scale_elections, _are_far_apart(summaries, measure))
        return Panel(title, "median (s)", measure, scale, _NONE)
    if name == "availability":
        title = availability_title(summaries).capitalize()
        if any(map(has_lasting_split, summaries)):
            title += ", with one leader or two"
        measure = _as_points(partial(per_run, metric=name))
        return Panel(title, "mean", measure, _scale_availability, format_limit=format_percent)
    if name == _PROBABILITY:
        return _count_runs_with("split_brain_time", "split brain")
    if name == "split_brain_time":
        measure = _as_points(split_brain_time)
        return Panel("Length of split brain", "median, if any (s)", measure, start_at_zero, _NONE)
    if name in _PROBLEMS:
        return _count_runs_with(
            name, anomaly_title(name) if name in ANOMALY_CODES else "a write rejected by fencing"
        )
    statistic = "mean (s)" if find_unit(name) == "seconds" else "mean per run"
    title = name.removeprefix("anomalies.").replace("_", " ").replace(".", " ").capitalize()
    return Panel(title, statistic, _as_points(partial(_find_mean, name)), start_at_zero)


def _count_runs_with(metric: str, problem: str) -> Panel:
    measure = _as_points(partial(probability, metric=metric))
    return Panel(f"Probability of {problem}", "fraction of runs", measure, _scale_probability)


def _as_points(measure: Callable[[Summary], Spread | None]) -> Callable[[Summary], Point]:
    """Return a function that gives the point for a result, with an outline if its runs did not pass."""

    def locate(summary: Summary) -> Point:
        if (spread := measure(summary)) is None:
            return Point()
        y, is_lower_bound = spread.typical
        bounds = (y, inf) if is_lower_bound else (nan, nan)
        outlines = [] if summary.status == "pass" else [LABELS[summary.status]]
        return Point(y, spread.interval or (nan, nan), bounds, outlines)

    return locate


def _find_mean(name: str, summary: Summary) -> Spread | None:
    """Return the mean of a metric, of one of the user's measures, or of a varied setting."""
    if name in stored_columns("runs"):
        return per_run(summary, name)
    if name in summary.columns:
        return spread_mean([float(summary.columns[name])])
    rows = summary.tables.select("measures", "name", "value")
    return spread_mean([row["value"] for row in rows if row["name"] == name and row["value"] is not None])


# The y axes --------------------------------------------------------------------------------------


def start_at_zero(ax: Axes) -> None:
    """Fit the y axis to zero and the data."""
    lowest, highest = ax.dataLim.intervaly  # a measure may be negative
    ax.set_ylim(1.15 * min(0, lowest), 1.15 * max(0, highest) or int(lowest >= 0))


def _are_far_apart(summaries: Sequence[Summary], measure: Callable[[Summary], Point]) -> bool:
    """Return whether one protocol is so much faster than another that a linear axis shows it as zero."""
    longest = []
    for own in group_by(summaries, lambda summary: summary.protocol).values():
        if times := [time for summary in own for time in measure(summary).values]:
            longest.append(max(times))
    return bool(longest) and LOG_RATIO * min(longest) < max(longest)


def _scale_elections(are_far_apart: bool, ax: Axes) -> None:
    shortest, longest = ax.dataLim.intervaly
    # Against a linear x axis, a logarithmic one would bend a time that grows in step with the timeout.
    if (are_far_apart or ax.get_xscale() != "linear") and 0 < LOG_RATIO * shortest < longest:
        ax.set(yscale="log", ylim=(shortest / 2, longest * 2))
        ax.yaxis.set_major_formatter("{x:g}")
        ax.yaxis.set_minor_formatter(NullFormatter())
    else:
        start_at_zero(ax)


def _scale_availability(ax: Axes) -> None:
    depth = 1 - ax.dataLim.y0 or 0.01
    ax.set_ylim(1 - 1.1 * depth, 1 + 0.04 * depth)
    ax.yaxis.set_major_formatter(PercentFormatter(1))


def _scale_probability(ax: Axes) -> None:
    ax.set_ylim(-0.04, 1.04)
