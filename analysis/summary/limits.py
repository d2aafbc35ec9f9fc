"""The table of the user's limits, with what the runs observed for each."""

from __future__ import annotations

from collections.abc import Sequence

from analysis.checks import Check
from analysis.findings import format_observation
from analysis.measures.distribution import Distribution, Observed
from analysis.measures.election_time import TIMES
from analysis.measures.metrics import METRICS
from analysis.render import Column, Table
from analysis.summary.rows import checks_in
from analysis.summary.runs import Runs
from sim.trace.expectation import split_percentile

_OUTCOMES = {"ok": "ok", "failed": "FAILED", "unknown": "UNKNOWN"}


def tabulate_limits(limits: Sequence[Check], runs: Runs) -> Table:
    """Return a row for each of these checks, which are merged over all runs."""
    titles = ["observed"]
    if runs.runs > 1:
        titles = ["median run", "worst run"]
    has_breaches = runs.runs > 1 and any(format_breaches(check, runs) for check in limits)
    if has_breaches:
        titles.append("in runs")
    rows = []
    for check in limits:
        row = [_OUTCOMES[check.outcome], check.name, check.limit]
        if runs.runs > 1:
            row.append(_format_median(check, runs))
        row.append(format_worst(check))
        if has_breaches:
            row.append(format_breaches(check, runs))
        rows.append(row)
    figures = [Column(title, "number") for title in titles]
    return Table([Column(), Column(names_row=True), Column("limit"), *figures], rows)


def format_worst(check: Check) -> str:
    """Return the value by which a check was judged, or why it has none."""
    metric, percentile = split_percentile(check.name, METRICS)
    if text := format_observation(check):
        return f"{percentile} {text}".lstrip()
    return "no failover" if check.outcome == "ok" and metric in TIMES else "-"


def format_breaches(check: Check, runs: Runs) -> str:
    """Return in how many runs a check failed or is unknown, or "" if it is ok or is not of single runs."""
    if check.outcome == "ok" or check.seed is None:
        return ""
    return f"{check.runs:,}/{runs.runs:,}"


def _format_median(check: Check, runs: Runs) -> str:
    """Return the median of what a check observed in each run. A limit on a percentile has none."""
    values = Distribution(check.name, "")
    for run in runs.rows("runs"):
        for own in checks_in(run):
            if own.subject == check.subject and own.observed is not None:
                values.add(run["seed"], Observed(own.observed, own.is_lower_bound))
    median = values.percentile("p50")
    if median is None or split_percentile(check.name, METRICS)[1]:
        return "-"
    return format_worst(check._replace(observed=median.value, is_lower_bound=median.censored))
