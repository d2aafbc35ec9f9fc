"""The checks of many seeds, merged into one for each subject."""

from collections.abc import Iterable, Iterator, Sequence
from math import inf

from analysis.confidence import rank
from analysis.grouping import group_by
from analysis.measures.distribution import Observed
from analysis.measures.metrics import (
    METRICS,
)
from analysis.verdict.check import OUTCOMES, CheckResult
from analysis.verdict.conditions import NOTHING_TO_TIME, compare, leave_unknown
from analysis.verdict.doubt import Doubt
from analysis.verdict.fixes import combine_fixes
from sim.trace.expectation import (
    HIGHER_IS_BETTER,
    Expectation,
    count_runs_needed,
    probability_of,
    split_percentile,
)


def merge_checks(of_runs: Sequence[CheckResult]) -> CheckResult:
    """Return one check over all runs: that of the worst run, with the number that have its outcome.

    The exception is `one_seed_suffices`. A fault with a `rate` that occurs in one of two seeds has been
    tested, so its check is ok. It stays unknown only if the fault occurs in neither.
    """
    counting = of_runs
    if any(check.outcome == "ok" for check in of_runs):
        counting = [check for check in of_runs if check.outcome == "ok" or not check.one_seed_suffices]

    worst = min(counting, key=rank_check)
    alike = [check for check in counting if check.outcome == worst.outcome]
    bounds = [check.worst for check in alike if check.worst is not None]
    farthest = max(bounds, key=lambda bound: abs(bound - (worst.observed or 0)), default=None)
    return worst._replace(
        runs=sum(check.runs for check in alike),
        is_unsafe=any(check.is_unsafe for check in of_runs),
        fix=combine_fixes(check.fix for check in alike),
        worst=farthest if len(bounds) == len(alike) else None,
    )


def allow_for_missing_runs(check: CheckResult) -> CheckResult:
    """Make a failed check unknown if the runs that an interrupted sweep lacks could still reverse it.

    One slow run fails `downtime: "< 1s"` for good. But further runs may lower a median, or have the stale
    write that `stale_writes: ">= 1"` asks for.
    """
    _, percentile = split_percentile(check.name, METRICS)
    is_reversible = bool(percentile) or check.one_seed_suffices
    if check.outcome == "failed" and is_reversible:
        return leave_unknown(check._replace(seed=None), Doubt({}, code="needs-all-runs"))
    return check


def has_failed_for_good(checks: Iterable[CheckResult]) -> bool:
    """Return whether one of these checks has failed in a way that no further seed can reverse."""
    return any(check.outcome == "failed" == allow_for_missing_runs(check).outcome for check in checks)


def condense_checks(of_runs: list[CheckResult]) -> list[CheckResult]:
    """Return a few checks that can stand in for these when they are merged with those of further runs.

    Different outcomes stay apart, because a later run may void one of them (`one_seed_suffices`). The checks
    of a percentile are all kept, since `check_percentile` needs that of every run.
    """
    if len(of_runs) == 1:
        return of_runs
    _, percentile = split_percentile(of_runs[0].name, METRICS)
    if percentile:
        return of_runs
    by_outcome = group_by(of_runs, lambda check: (check.outcome, check.one_seed_suffices))
    return [merge_checks(alike) for alike in by_outcome.values()]


def rank_check(check: CheckResult) -> tuple[int, bool, float]:
    """Return a key by which the worst run comes first."""
    value = check.observed or 0
    if not check.is_minimum:
        value = -value
    return OUTCOMES.index(check.outcome), check.observed is None, value


def check_percentile(expectation: Expectation, of_runs: Sequence[CheckResult], made: int = 0) -> CheckResult:
    """Check an expectation on a percentile, given what `check_run` made of it in each run.

    Each run contributes the one value that it observed. A run without a value is left out, so runs without a
    failover cannot make up for slow ones. `made` is the number of all runs, if some do not count.
    """
    runs = len(of_runs)
    merged = merge_checks(of_runs)
    needed = count_runs_needed(expectation.percentile)
    measured = [run for run in of_runs if run.observed is not None]
    if not measured and (merged.outcome != "ok" or runs >= needed):
        return merged._replace(seed=None)  # no run had anything to measure, so more runs would not help

    name = expectation.name
    check = CheckResult(name, "expect", "ok", expectation.text, is_unsafe=merged.is_unsafe, runs=runs)
    if len(measured) < needed:
        fields = {"name": name, "expected": expectation.text, "needed": needed, "measured": len(measured)}
        too_few = Doubt({}, code="too-few-runs", fields=fields, fix={"seeds": 2 * max(needed, runs, made)})
        return leave_unknown(check, too_few)

    value = _pick_percentile(expectation, [run.observed or 0 for run in measured])
    upper_bounds = [inf if run.is_lower_bound else run.observed or 0 for run in measured]
    observed = Observed(value, censored=_pick_percentile(expectation, upper_bounds) > value)
    if any(run.has_failed_by_waiting and run.wait_s == value for run in measured):
        check = check._replace(wait_s=value)
    deciding = next(run for run in measured if run.observed == value)
    check = check._replace(after_end_s=deciding.after_end_s, never_recovered=deciding.never_recovered)
    return compare(check, expectation, observed, _find_percentile_doubts(expectation, of_runs))


def _find_percentile_doubts(expectation: Expectation, of_runs: Sequence[CheckResult]) -> Iterator[Doubt]:
    """Yield why a percentile could be worse than it was observed to be."""
    # A run whose own check is unknown may have had its worst value. Downtimes of 1 s, 2 s and 3 s have a
    # median of 2 s, but if the first is uncertain, it could be 3 s. That meets "< 4s", but not "< 2.5s".
    unknown = [run for run in of_runs if run.outcome == "unknown" and run.reason != NOTHING_TO_TIME]
    known = [run.observed for run in of_runs if run.outcome != "unknown" and run.observed is not None]
    if unknown:
        extreme = 0 if expectation.metric in HIGHER_IS_BETTER else inf
        bounds = [extreme if run.worst is None else run.worst for run in unknown]
        worst = _pick_percentile(expectation, known + bounds)
        first = merge_checks(unknown)
        yield Doubt({expectation.metric: worst}, code=first.reason, fields=first.fields, fix=first.fix)

    # With a handover of 50 ms in every run, and a failover of 3 s in a third of them, the median is 50 ms.
    kinds = {run.is_handover for run in of_runs if run.observed is not None}
    if len(kinds) > 1 and expectation.is_limit:
        fields = {"name": expectation.name, "expected": expectation.text, "suffix": expectation.percentile}
        yield Doubt({expectation.metric: inf}, code="diluted-by-handovers", fields=fields)


def _pick_percentile(expectation: Expectation, values: Sequence[float]) -> float:
    """Return a percentile, counted from the best run: 99 % of the runs reach `availability.p99`."""
    best_first = sorted(values, reverse=expectation.metric in HIGHER_IS_BETTER)
    return best_first[rank(len(values), probability_of(expectation.percentile)) - 1]
