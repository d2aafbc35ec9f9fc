"""The table of a comparison, which the terminal, pages, notebooks and the course all show.

Several scenarios go down, with their protocols across. Otherwise each configuration is a row. Both layouts
have the three results, and whatever `_choose_further` finds worth showing.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from functools import partial
from operator import attrgetter
from statistics import fmean
from textwrap import fill
from typing import NamedTuple

from analysis.compare.cases import NOT_RUN, TRAITS, Case, Cases, add_settings, find_shared
from analysis.compare.dimensions import Dimension
from analysis.compare.three_results import (
    election_time,
    format_availability,
    format_election_time,
    format_late_writes,
    format_split_brain,
    measure_service_in_split_brain,
    per_run,
)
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
    has_slow_failover,
)
from analysis.summary.runs import anomaly_title
from analysis.summary.summary import Summary
from sim.trace.expectation import split_percentile

_ACROSS_MAX = 3
"""So many protocols fit side by side in 80 columns."""
_TITLE_WIDTH = 8


class Quantity(NamedTuple):
    """A line or a column of the table: its title, and its cell for a configuration."""

    title: str
    cell: Callable[[Summary], str]


def has_protocols_across(cases: Cases) -> bool:
    """Return whether `tabulate_across` suits these cases, rather than `tabulate_in_rows`."""
    return (
        len({case.scenario for case in cases.each}) > 1
        and cases.has_rivals
        and len(cases.protocols) <= _ACROSS_MAX
    )


def tabulate_across(cases: Cases) -> Table:
    """Return a column for each protocol, and for each case a line with indented lines below it."""
    rows = []
    for title, column in TRAITS.items():
        cells = [find_shared(cases.list_summaries(protocol), column) for protocol in cases.protocols]
        if any(cells):
            rows.append([f"  {title}", *cells])
    for case in cases.each:
        rows += _list_lines(case)
    return Table([Column(names_row=True), *map(Column, cases.protocols)], rows)


def _list_lines(case: Case) -> Iterator[list[str]]:
    across = case.by_protocol.values()
    yield [add_settings(case.scenario, case.settings), *map(_format_main_cell, across)]
    # Late writes come first: a protocol that has no split brain after a pause still needs fencing.
    quantities = [*_choose_verdict(case.summaries), *_choose_late_writes(case.summaries)]
    if any(summary.runs_with("split_brain_time") for summary in case.summaries):
        quantities.append(_describe_split_brain(case.summaries))
    for title, cell in (*quantities, *_choose_one_leader(case.summaries), *_choose_further(case.summaries)):
        yield [
            "  " + title.replace("\n", " "),
            *("" if summary is None else cell(summary) for summary in across),
        ]


def _format_main_cell(summary: Summary | None) -> str:
    if summary is None:
        return NOT_RUN
    return f"{format_election_time(summary) + _count_timed_runs(summary):6}  {format_availability(summary)}"


def tabulate_in_rows(cases: Cases, by: Sequence[Dimension]) -> Table:
    """Return a row for each configuration. `by` has the dimensions in which they differ."""
    summaries = cases.list_summaries()
    quantities = [
        *_choose_verdict(summaries),
        Quantity("median election time", _format_election_with_spread),
        Quantity(
            "longest election", lambda summary: format_observed(summary.percentile("election_time", "max"))
        ),
        _describe_split_brain(summaries),
        Quantity(f"mean {availability_title(summaries)}", _format_availability_with_spread),
        *_choose_one_leader(summaries),
        *_choose_late_writes(summaries),
        *_choose_further(summaries),
    ]
    columns = [Column(_wrap(quantity.title), "number") for quantity in quantities]

    def list_cells(summary: Summary | None) -> list[str]:
        if summary is None:
            return [NOT_RUN, *("" for _ in quantities[1:])]
        return [quantity.cell(summary) for quantity in quantities]

    if not cases.has_rivals:
        names = [Column(_wrap(dimension.name), names_row=True) for dimension in by]
        rows = [[*(dimension.text_of[each] for dimension in by), *list_cells(each)] for each in summaries]
        return Table([*names, *columns], rows, may_transpose=True)
    rows = [
        [add_settings(case.scenario, case.settings), protocol, *list_cells(summary)]
        for case in cases.each
        for protocol, summary in case.by_protocol.items()
    ]
    if len(cases.each) == 1:
        return Table([Column(), *columns], [row[1:] for row in rows], may_transpose=True)
    return Table([Column(), Column(), *columns], rows, has_groups=True, may_transpose=True)


def _describe_split_brain(summaries: Sequence[Summary]) -> Quantity:
    has_length = any(map(has_lasting_split, summaries))
    return Quantity("split brain\n(runs, median)" if has_length else "split brain", format_split_brain)


def _wrap(title: str) -> str:
    """Break the first line of a title, so that its column can be narrow."""
    first, *rest = title.split("\n")
    return "\n".join([fill(first, _TITLE_WIDTH, break_long_words=False), *rest])


def _format_election_with_spread(summary: Summary) -> str:
    text = format_election_time(summary)
    spread = election_time(summary)
    if spread and spread.interval:
        text = _add_spread(text, *map(format_seconds, spread.interval))
    return text + _count_timed_runs(summary)


def _count_timed_runs(summary: Summary) -> str:
    """Return what must follow an election time that only some of the runs had, and otherwise ""."""
    timed = summary.runs_with_election_time
    return f" in {timed:,}/{summary.runs:,}" if 0 < timed < summary.runs else ""


def _format_availability_with_spread(summary: Summary) -> str:
    spread = per_run(summary, "availability")
    if spread is None or spread.interval is None:
        return "-"
    mean = spread.typical.value
    return _add_spread(*(format_time_share(share, like=mean) for share in (mean, *spread.interval)))


def _add_spread(typical: str, low: str, high: str) -> str:
    """Return a value with two limits, which repeat its unit only if theirs differs.

    >>> _add_spread("4.5 s", "4.1 s", "5.0 s"), _add_spread("0.11 s", "90 ms", "0.12 s")
    ('4.5 s (4.1-5.0)', '0.11 s (90 ms-0.12 s)')
    """
    if low == high:
        return typical
    unit = typical.lstrip("0123456789.")
    if low.endswith(unit) and high.endswith(unit):
        low, high = low.removesuffix(unit), high.removesuffix(unit)
    return f"{typical} ({low}-{high})"


# What is shown beside the three results ---------------------------------------------------------------


def _choose_verdict(summaries: Sequence[Summary]) -> Iterator[Quantity]:
    """Yield the verdicts unless all passed. "PASSED" would praise a row with any availability."""
    if any(summary.status != "pass" for summary in summaries):
        yield Quantity(
            "verdict", lambda summary: "ok" if summary.status == "pass" else LABELS[summary.status]
        )


def _choose_late_writes(summaries: Sequence[Summary]) -> Iterator[Quantity]:
    if any(map(count_runs_with_rejections, summaries)):
        yield Quantity("late writes, fenced", format_late_writes)


def _choose_one_leader(summaries: Sequence[Summary]) -> Iterator[Quantity]:
    """Yield the availability outside split brain, since a second leader must not look like a gain."""
    if any(map(has_lasting_split, summaries)):
        yield Quantity("served by one leader", _format_service_by_one_leader)


def _choose_further(summaries: Sequence[Summary]) -> Iterator[Quantity]:
    """Yield each harm that any of them had, what the election time does not tell, and the user's limits."""
    for metric in ANOMALY_CODES:
        if any(summary.runs_with(metric) for summary in summaries):
            yield Quantity(anomaly_title(metric), partial(_format_anomalies, metric))
    if any(summary.runs_with("not_recovered") for summary in summaries):
        yield Quantity("no recovery", partial(format_runs_with, "not_recovered"))

    if any(map(has_slow_failover, summaries)):
        yield Quantity("median failover time", lambda each: format_observed(each.typical("failover_time")))
    if any(summary.times("handover_time") for summary in summaries):
        yield Quantity("median handover time", lambda each: format_observed(each.typical("handover_time")))
    # A short timeout has the best availability even while it deposes leaders that were merely slow.
    if len(set(map(_format_leader_changes, summaries)) - {"-"}) > 1:
        yield Quantity("leader changes per run", _format_leader_changes)
    for metric in list_labelled():
        if any(summary.values(metric) for summary in summaries):
            yield Quantity(f"mean {METRICS[metric].label}", partial(format_mean, metric))

    yield from _choose_limits(summaries)


def _choose_limits(summaries: Sequence[Summary]) -> Iterator[Quantity]:
    """Yield the limits that all share, and any that is not met. A folder may have dozens of others."""
    checks = (check for summary in summaries for check in summary._limits)
    for (name, limit, _), alike in group_by(checks, attrgetter("subject")).items():
        if len(alike) < len(summaries) and all(check.outcome == "ok" for check in alike):
            continue
        title = name if split_percentile(name, METRICS)[1] else f"worst {name}"
        yield Quantity(f"{title}\n(limit {limit})", partial(_format_limit, name, limit))


def _format_service_by_one_leader(summary: Summary) -> str:
    shares = summary.values("availability").values()
    return (
        format_time_share(max(0, fmean(shares) - measure_service_in_split_brain(summary))) if shares else "-"
    )


def _format_anomalies(metric: str, summary: Summary) -> str:
    runs = format_runs_with(metric, summary)
    most = max(summary.values(metric).values(), default=0)
    return f"{runs}, up to {most:,}" if most else runs


def _format_leader_changes(summary: Summary) -> str:
    counts = summary.values("leader_changes").values()
    if not counts:
        return "-"
    mean = fmean(counts)
    return f"{mean:.2g}" if mean < 10 else f"{mean:,.0f}"


def _format_limit(name: str, limit: str, summary: Summary) -> str:
    for check in summary._limits:
        if (check.name, check.limit) != (name, limit):
            continue
        if check.outcome == "ok":
            return format_worst(check)
        outcome = f"{check.outcome} {format_breaches(check, summary)}".rstrip()
        return outcome if check.observed is None else f"{format_worst(check)}, {outcome}"
    return "-"
