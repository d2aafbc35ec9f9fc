"""The checks of a configuration: which of its runs count, and what they show together.

Every entry point gets its checks from here, so the same seeds have the same verdict in all of them.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence

from analysis.measures.election_time import TIMES_OF_REPLACEMENT
from analysis.verdict.check import OUTCOMES, CheckResult, CheckSubject, report_unknown
from analysis.verdict.evidence import needs_several_runs
from analysis.verdict.fault_doubts import OF_OUTAGES
from analysis.verdict.many_runs import allow_for_missing_runs, check_percentile, merge_checks
from sim.trace.expectation import Expectation

ChecksBySubject = Mapping[CheckSubject, Sequence[CheckResult]]
_UNTESTED_METRICS = {"leader-not-reached": TIMES_OF_REPLACEMENT, "named-node-never-led": OF_OUTAGES}


def select_left_out(untested: Collection[int], runs: int, stated_seed: int | None) -> frozenset[int]:
    """Return the seeds that do not count, given those that have only missed a precondition.

    If no run is left, all of them count, and so leave the verdict inconclusive. So does the `seed` that the
    scenario states, since it was chosen for a course of events that no longer takes place.
    """
    if len(untested) == runs:
        return frozenset()
    return frozenset(seed for seed in untested if seed != stated_seed)


def check_stated_seed(untested: Collection[int], runs: int, stated_seed: int | None) -> list[CheckResult]:
    """Return an unknown check if the scenario's `seed` has missed a precondition that others meet."""
    if stated_seed not in untested or len(untested) == runs:
        return []
    return [report_unknown("seed", "stated-seed-untested", seed=stated_seed)._replace(seed=stated_seed)]


def merge_runs(
    counted: ChecksBySubject, of_all: ChecksBySubject, expect: Sequence[Expectation], runs: int
) -> Iterator[CheckResult]:
    """Yield one check for each subject of the runs that count. `runs` includes those that do not."""
    percentiles = {(each.name, each.text): each for each in expect if each.percentile}
    for subject, of_runs in counted.items():
        first = of_runs[0]
        if expectation := percentiles.get((first.name, first.limit)):
            check = check_percentile(expectation, of_runs, runs)
            check = check._replace(seed=first.seed) if runs == 1 else check
        else:
            check = merge_checks(of_runs)
        # A stale write that `expect:` tolerates has happened, even in a run that missed a precondition.
        yield check._replace(is_unsafe=any(each.is_unsafe for each in of_all[subject]))


def is_left_to_bands(check: CheckResult, expect: Sequence[Expectation]) -> bool:
    """Return whether an unknown check of a row that is too short for its faults is decided by its bands.

    They check all that must hold in every run, but no precondition, percentile or share.
    """
    if check.outcome != "unknown" or check.kind == "precondition" or check.name == "seed":
        return False
    of_whole = [each for each in expect if each.needs_whole and not each.allows_any]
    if check.kind == "expect":
        return check.subject not in {(each.name, each.text, "expect") for each in of_whole}
    return not any(each.is_limit for each in of_whole)  # a doubt with a check of its own may concern those


def complete_checks(
    merged: Sequence[CheckResult],
    of_sweep: Sequence[CheckResult],
    expect: Sequence[Expectation],
    runs: int,
    planned: int,
) -> list[CheckResult]:
    """Return the merged checks of some runs with those of their sweep, the worst first.

    Runs that were `planned`, but are missing, prevent a pass. They may also reverse some failures.
    """
    checks = []
    if not runs:
        checks.append(report_unknown("runs", "no-runs"))
    for check in merged:
        if runs > 1 or not needs_several_runs(check):
            checks.append(allow_for_missing_runs(check) if runs < planned else check)
    checks = [*_doubt_untested_limits(checks, expect), *of_sweep]
    if runs < planned and not any(check.name == "runs" for check in checks):  # the sweep may have said so
        checks.append(report_unknown("runs", "not-finished", count=runs, planned=planned))
    return sorted(checks, key=lambda check: OUTCOMES.index(check.outcome))


def _doubt_untested_limits(
    checks: Sequence[CheckResult], expect: Sequence[Expectation]
) -> Iterator[CheckResult]:
    """Yield the checks. If a fault never reached the leader, the limits that it was to test are unknown."""
    untested: dict[str, CheckResult] = {}
    for doubt in checks:
        if doubt.kind == "evidence" and doubt.outcome == "unknown":
            untested |= dict.fromkeys(_UNTESTED_METRICS.get(doubt.reason, ()), doubt)
    causes = {(each.name, each.text, "expect"): untested.get(each.metric) for each in expect if each.is_limit}
    for check in checks:
        if (cause := causes.get(check.subject)) and check.outcome == "ok":
            yield check._replace(outcome="unknown", reason=cause.reason, fields=cause.fields)
        else:
            yield check
