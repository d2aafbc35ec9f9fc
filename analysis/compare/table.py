"""The table of a comparison, which the terminal, pages, notebooks and the course all show.

Each configuration is a row, and every number has a heading. The three results are always shown, and
other columns only if they have something to report. A terminal that is too narrow continues with the
remaining columns in a second table.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from functools import partial
from itertools import pairwise
from operator import attrgetter
from statistics import fmean
from textwrap import fill
from typing import Literal, NamedTuple

from analysis.compare.cases import NOT_RUN, Cases, describe_cases
from analysis.compare.dimensions import find_varied_dimensions
from analysis.compare.three_results import (
    election_time,
    format_availability,
    format_downtime_after_end,
    format_election_time,
    format_rejections,
    format_split_brain_length,
    is_election_blocked,
    is_same_leader_elected,
    per_run,
)
from analysis.confidence import FEWEST_FOR_A_MEAN
from analysis.findings import ANOMALY_CODES
from analysis.formatting import format_seconds, format_time_share
from analysis.grouping import group_by
from analysis.measures.distribution import format_observed
from analysis.measures.metrics import METRICS, list_labelled
from analysis.render import LABELS, Column, Table
from analysis.summary.expectations import format_breaches, format_worst
from analysis.summary.figures import (
    availability_title,
    count_runs_with_rejections,
    format_mean,
    format_runs_with,
    has_lasting_split,
    has_several_elections,
    has_slow_failover,
)
from analysis.summary.runs import anomaly_title
from analysis.summary.summary import Summary
from sim.trace.expectation import split_percentile

_TITLE_WIDTH = 10
_BLOCKED = "[a]"
_SAME_LEADER = "[b]"
_TWO_LEADERS = "*"


class Quantity(NamedTuple):
    """A column of results: its heading, and a function that returns its cell for a configuration."""

    title: str
    cell: Callable[[Summary], str]


def tabulate(cases: Cases, *, with_intervals: bool = True) -> Table:
    """Return a row for each configuration, under a heading for each scenario if there are several.

    The course leaves out the intervals, because they need scipy, which it does not load in a browser.
    """
    summaries = cases.list_summaries()
    quantities = [*_choose_main(summaries, with_intervals), *_choose_further(summaries)]
    if cases.has_rivals:
        names, labelled = _label_by_protocol(cases)
    else:
        names, labelled = _label_by_setting(cases)

    columns = [Column(_wrap(name), names_row=True) for name in names]
    columns += [Column(quantity.title, "number") for quantity in quantities]
    has_groups = any(row.group for row in labelled)
    if has_groups:
        columns.insert(0, Column())
    rows = []
    for group, labels, summary in labelled:
        row = [*labels, *_list_cells(summary, quantities)]
        if has_groups:
            row.insert(0, group)
        rows.append(row)
    return Table(columns, rows, has_groups)


def _list_cells(summary: Summary | None, quantities: Sequence[Quantity]) -> list[str]:
    if summary is None:
        return [NOT_RUN] + [""] * (len(quantities) - 1)
    return [quantity.cell(summary) for quantity in quantities]


def has_overlapping_intervals(cases: Cases) -> bool:
    """Return whether, in any case, the confidence intervals of two protocols' election times overlap."""
    for case in cases.each:
        intervals = sorted(filter(None, map(_find_election_interval, case.summaries)))
        for (_, earlier_high), (later_low, _) in pairwise(intervals):
            if later_low <= earlier_high:
                return True
    return False


def list_footnotes(summaries: Sequence[Summary]) -> list[tuple[str, str]]:
    """Return each mark that the table of these configurations has, with its meaning."""
    meanings = {
        _BLOCKED: "Includes a wait during which a fault made any election impossible.",
        _SAME_LEADER: "In at least half of these elections, the same node became leader again.",
        _TWO_LEADERS: "Includes time with two leaders, so a higher value is not an improvement.",
    }
    used = set()
    for summary in summaries:
        used.update(_mark_election_time(summary))
        if has_lasting_split(summary):
            used.add(_TWO_LEADERS)
    return [(mark, meaning) for mark, meaning in meanings.items() if mark in used]


def _wrap(title: str) -> str:
    """Break a heading into short lines, so that its column can be narrow."""
    return fill(title, _TITLE_WIDTH, break_long_words=False)


# The rows ---------------------------------------------------------------------------------------------


class _LabelledRow(NamedTuple):
    group: str  # the heading above it, or ""
    labels: list[str]
    summary: Summary | None  # None if the protocol refused the settings


def _label_by_protocol(cases: Cases) -> tuple[list[str], list[_LabelledRow]]:
    """Return the heading of the labels, and the rows: one for each protocol, grouped by case."""
    rows = []
    for case in cases.each:
        for protocol, summary in case.by_protocol.items():
            rows.append(_LabelledRow(describe_cases([case]), [protocol], summary))
    return ["protocol"], rows


def _label_by_setting(cases: Cases) -> tuple[list[str], list[_LabelledRow]]:
    """Return the headings of the labels, and the rows, if each case has only one protocol."""
    settings = [each for each in find_varied_dimensions(cases.list_summaries()) if each.is_setting]
    names = [setting.name for setting in settings]
    shows_protocol = len(cases.protocols) > 1 or not settings
    if shows_protocol:
        names.append("protocol")
    rows = []
    for scenario, alike in group_by(cases.each, attrgetter("scenario")).items():
        group = describe_cases(alike) if scenario else ""
        for case in alike:
            for summary in case.summaries:
                labels = [setting.text_of[summary] for setting in settings]
                if shows_protocol:
                    labels.append(summary.protocol)
                rows.append(_LabelledRow(group, labels, summary))
    return names, rows


# The three results ------------------------------------------------------------------------------------


def _choose_main(summaries: Sequence[Summary], with_intervals: bool) -> Iterator[Quantity]:
    # A column full of "PASSED" would seem to praise every row, whatever its availability.
    if any(summary.status != "pass" for summary in summaries):
        yield Quantity("verdict", _format_verdict)

    intervals = {}
    if with_intervals:
        intervals = {summary: _find_election_interval(summary) for summary in summaries}
    name = _name_median("election_time", summaries)
    title = _wrap(name)
    if any(intervals.values()):
        title = f"{fill(name, 14)}\n(95% confidence\ninterval)"
    yield Quantity(title, lambda summary: _format_election_cell(summary, intervals.get(summary)))
    if any(0 < summary.runs_with_election_time < summary.runs for summary in summaries):
        yield Quantity("runs\nwith an\nelection", _format_runs_with_election)

    yield Quantity("runs\nwith\nsplit\nbrain", partial(format_runs_with, "split_brain_time"))
    if any(summary.runs_with("split_brain_time") for summary in summaries):
        yield Quantity("median\nsplit\nbrain\nlength", format_split_brain_length)

    yield _describe_availability(summaries, with_intervals)
    if any(summary.downtime_after_end.runs for summary in summaries):
        yield Quantity("worst\ndowntime\nafter\nthe end", format_downtime_after_end)
    if any(map(count_runs_with_rejections, summaries)):
        yield Quantity("fencing\nrejected\na write\n(runs)", format_rejections)


def _name_median(metric: str, summaries: Sequence[Summary]) -> str:
    if any(map(has_several_elections, summaries)):
        return f"median of each run's longest {metric.removesuffix('_time')}"
    return f"median {metric.replace('_', ' ')}"


def _format_verdict(summary: Summary) -> str:
    return "ok" if summary.status == "pass" else LABELS[summary.status]


def _find_election_interval(summary: Summary) -> tuple[float, float] | None:
    spread = election_time(summary)
    return spread.interval if spread else None


def _format_election_cell(summary: Summary, interval: tuple[float, float] | None) -> str:
    text = format_election_time(summary)
    if interval:
        text = _add_interval(text, *map(format_seconds, interval))
    return f"{text} {''.join(_mark_election_time(summary))}".rstrip()


def _mark_election_time(summary: Summary) -> list[str]:
    """Return the marks of an election time that cannot be compared with that of a plain failover."""
    marks = []
    if is_election_blocked(summary):
        marks.append(_BLOCKED)
    if is_same_leader_elected(summary):
        marks.append(_SAME_LEADER)
    return marks


def _format_runs_with_election(summary: Summary) -> str:
    return f"{summary.runs_with_election_time:,}/{summary.runs:,}"


def _describe_availability(summaries: Sequence[Summary], with_intervals: bool) -> Quantity:
    """Return the mean availability. Too few runs give no confidence interval, so it then has their range."""
    title = fill(f"mean {availability_title(summaries)}", width=16)
    counts = [len(summary._read_values("availability")) for summary in summaries]
    if not with_intervals or max(counts) < 2:
        return Quantity(title, partial(_format_availability_cell, None))
    if min(counts) < FEWEST_FOR_A_MEAN:
        return Quantity(f"{title}\n(worst and\nbest run)", partial(_format_availability_cell, "range"))
    return Quantity(f"{title}\n(95% confidence\ninterval)", partial(_format_availability_cell, "confidence"))


def _format_availability_cell(kind: Literal["range", "confidence"] | None, summary: Summary) -> str:
    text = format_availability(summary)
    if has_lasting_split(summary):  # an interval would make a misleading number look precise
        return f"{text} {_TWO_LEADERS}"
    spread = per_run(summary, "availability") if kind else None
    if spread is None or spread.interval is None:
        return text
    ends = (spread.lowest, spread.highest.value) if kind == "range" else spread.interval
    like = spread.typical.value
    if kind == "range" and spread.lowest > 0.95:  # even the worst run gets a decimal
        like = spread.lowest  # more would only widen a cell such as `99.51% (99.2-99.8)`
    return _add_interval(text, *(format_time_share(end, like=like) for end in ends))


def _add_interval(typical: str, low: str, high: str) -> str:
    """Return a value with the ends of its interval, which repeat its unit only if theirs differs.

    >>> _add_interval("4.5 s", "4.1 s", "5.0 s"), _add_interval("0.11 s", "90 ms", "0.12 s")
    ('4.5 s (4.1-5.0)', '0.11 s (90 ms-0.12 s)')
    """
    if low == high:
        return typical
    unit = typical.lstrip("0123456789.")
    if low.endswith(unit) and high.endswith(unit):
        low = low.removesuffix(unit)
        high = high.removesuffix(unit)
    return f"{typical} ({low}-{high})"


# What is shown beside the three results ---------------------------------------------------------------


def _choose_further(summaries: Sequence[Summary]) -> Iterator[Quantity]:
    """Yield the problems that occurred, what the election time does not tell, and the expectations."""
    for title, cell in (*_choose_problems(summaries), *_choose_means_and_medians(summaries)):
        yield Quantity(_wrap(title), cell)
    yield from _choose_expectations(summaries)


def _choose_problems(summaries: Sequence[Summary]) -> Iterator[Quantity]:
    for metric in ANOMALY_CODES:
        if any(summary.runs_with(metric) for summary in summaries):
            title = f"runs with {anomaly_title(metric)} (most in one run)"
            yield Quantity(title, partial(_format_anomalies, metric))
    if any(summary.runs_with("not_recovered") for summary in summaries):
        yield Quantity("runs without recovery", partial(format_runs_with, "not_recovered"))


def _choose_means_and_medians(summaries: Sequence[Summary]) -> Iterator[Quantity]:
    if any(map(has_slow_failover, summaries)):
        yield Quantity(_name_median("failover_time", summaries), partial(_format_median, "failover_time"))
    if any(summary.distribution("handover_time").runs for summary in summaries):
        yield Quantity(_name_median("handover_time", summaries), partial(_format_median, "handover_time"))
    # A short timeout has the best availability even while it deposes leaders that were merely slow.
    if len(set(map(_format_leader_changes, summaries)) - {"-"}) > 1:
        yield Quantity("elections per run", _format_leader_changes)
    for metric in list_labelled():
        if any(summary._read_values(metric) for summary in summaries):
            yield Quantity(f"mean {METRICS[metric].label}", partial(format_mean, metric))


def _choose_expectations(summaries: Sequence[Summary]) -> Iterator[Quantity]:
    """Yield the expectations that all share, and any that is not met. A folder may have dozens of others."""
    checks = (check for summary in summaries for check in summary._limits)
    for (name, limit, _), alike in group_by(checks, attrgetter("subject")).items():
        if len(alike) < len(summaries) and all(check.outcome == "ok" for check in alike):
            continue
        title = name if split_percentile(name, METRICS)[1] else f"worst\n{name}"
        yield Quantity(f"{title}\n(expected\n{limit})", partial(_format_expectation, name, limit))


def _format_anomalies(metric: str, summary: Summary) -> str:
    runs = format_runs_with(metric, summary)
    most = max(summary._read_values(metric).values(), default=0)
    return f"{runs} ({most:,})" if most else runs


def _format_median(metric: str, summary: Summary) -> str:
    return format_observed(summary.percentile(metric, "p50"))


def _format_leader_changes(summary: Summary) -> str:
    counts = summary._read_values("leader_changes").values()
    if not counts:
        return "-"
    mean = fmean(counts)
    return f"{mean:.2g}" if mean < 10 else f"{mean:,.0f}"


def _format_expectation(name: str, limit: str, summary: Summary) -> str:
    for check in summary._limits:
        if (check.name, check.limit) != (name, limit):
            continue
        if check.outcome == "ok":
            return format_worst(check)
        outcome: str = check.outcome
        if runs := format_breaches(check, summary):
            outcome += f" in {runs} runs"
        return outcome if check.observed is None else f"{format_worst(check)}, {outcome}"
    return "-"
