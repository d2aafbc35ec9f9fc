"""Decides whether a design meets a target of availability, and which rows need more seeds for that."""

from collections.abc import Iterator, Sequence
from typing import Literal

from analysis.compare.year.gaps import has_unseen_tail
from analysis.compare.year.rows import select_counted
from analysis.compare.year.totals import Year
from analysis.render import Finding
from analysis.summary.summary import Summary
from sim.trace.records import YEAR_S

FIRST_SEEDS = 20
"""The fewest runs of a row that decide anything. From five, a design would wrongly meet in 6.5% of trials."""
RUNS_MAX = 2000
"""No seeds are added to a design beyond this many runs."""
Outcome = Literal["meets", "misses", "undecided", "unsafe"]


def judge_year(year: Year, target: float) -> Outcome:
    """Return whether the confidence limits of a design are both within the target, or both beyond it."""
    if year.verdict == "fail" and year.unsafe_incidents != 0 and _was_unsafe(year):
        return "unsafe"
    if _has_few_runs(year):
        return "undecided"
    allowed_s = allow_downtime_s(target)
    if year.downtime - sum(margin.below for margin in year.margins) > allowed_s:
        return "misses"
    is_within = year.downtime + sum(margin.above for margin in year.margins) <= allowed_s
    return "meets" if is_within and not (year.gaps or _lacks_bands(year)) else "undecided"


def allow_downtime_s(target: float) -> float:
    """Return the downtime of a year that has this availability."""
    return (1 - target) * YEAR_S


def _was_unsafe(year: Year) -> bool:
    return any(each.is_unsafe and each.outcome == "failed" for row in year.rows for each in row.checks)


def _has_few_runs(year: Year) -> bool:
    return any(margin.row.runs < FIRST_SEEDS for margin in year.margins)


def _lacks_bands(year: Year) -> bool:
    """Return whether a tail was left to the seeds. Only a year that 7.3 saved has that without a gap."""
    return any(map(has_unseen_tail, select_counted(year.rows).values()))


def explain_undecided(year: Year) -> str:
    """Return why a design is undecided, as words that follow "because"."""
    if year.gaps:
        return "the year is unknown"
    if _lacks_bands(year):
        return "leadersim 7.3 did not try the rare long faults; run the scenarios again"
    if _has_few_runs(year):
        return f"a row has fewer than {FIRST_SEEDS} runs; run the scenarios with --require"
    runs = sum(summary.runs for summary in year.rows)
    if choose_rows(year, None):
        return f"{runs:,} runs are too few; run the scenarios with --require"
    return f"the downtime is too close to the target for {runs:,} runs"


def choose_rows(year: Year, target: float | None) -> list[Summary]:
    """Return the rows whose seeds are to be doubled: those where a run removes the most doubt."""
    if year.gaps or (target is not None and judge_year(year, target) != "undecided"):
        return []
    seems_to_meet = target is None or year.downtime <= allow_downtime_s(target)
    gains: dict[Summary, float] = {}
    for row, below, above in year.margins:
        gains[row] = gains.get(row, 0) + (above if seems_to_meet else below) / row.runs

    runs = sum(summary.runs for summary in year.rows)
    chosen = []
    for row in sorted(gains, key=gains.__getitem__, reverse=True):
        if gains[row] >= max(gains.values()) / 4 and runs + row.runs <= RUNS_MAX:
            chosen.append(row)
            runs += row.runs
    return chosen


def report_target(years: Sequence[Year], target: float) -> Iterator[Finding]:
    """Yield a finding unless a design meets the target. A comparison may have losers."""
    outcomes = [judge_year(year, target) for year in years]
    fields = {"target": format_target(target)}
    if "meets" in outcomes:
        return
    if "undecided" in outcomes:
        reason = explain_undecided(years[outcomes.index("undecided")])
        yield Finding("target-undecided", fields | {"reason": reason})
    elif "unsafe" not in outcomes:  # which fails anyway, whatever its downtime
        yield Finding("target-missed", fields)


def format_target(target: float) -> str:
    """Return an availability as the user wrote it."""
    return f"{100 * target:.11g}%"
