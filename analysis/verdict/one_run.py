"""All checks of one run: those that are built in, and those that the scenario states."""

from collections.abc import Iterator, Sequence

from analysis.grouping import group_by
from analysis.measures.facts import Facts
from analysis.measures.metrics import (
    LIVENESS,
    METRICS,
    OVERLAPS,
    Metrics,
)
from analysis.verdict.check import CheckResult
from analysis.verdict.conditions import NOTHING_TO_TIME, check_condition, check_zero
from analysis.verdict.doubt import Doubt
from analysis.verdict.evidence import check_evidence
from analysis.verdict.fixes import state_recovery
from analysis.verdict.problems import (
    BEYOND_ASSUMPTIONS,
    VIOLATIONS,
    expects_problem,
    fails_by_default,
    problem_of,
)
from sim.trace.expectation import (
    VIOLATION_PREFIX,
    Expectation,
)
from sim.trace.records import ReadsChecked, Violated

_NOT_OF_SAFETY = LIVENESS | {"exception", "uncaught_exception"}


def check_run(
    metrics: Metrics,
    doubts: Sequence[Doubt],
    preconditions: Sequence[Expectation],
    expect: Sequence[Expectation] | None,
) -> list[CheckResult]:
    """Return the checks of one run. `expect` is None if it is unknown, and the run then cannot pass.

    An expectation on a percentile is applied to this run alone, for `check_percentile` to build on.

    Raises:
        KeyError: An expectation names an unknown metric.
    """
    stated = expect or ()
    built_in = [
        *check_evidence(metrics, doubts, expect),
        *_check_violations(metrics, doubts),
        *_check_problems(metrics, doubts),
    ]
    checks = []
    for check in built_in:
        is_replaced = any(_replaces(expectation, check) for expectation in stated)
        if not is_replaced:
            checks.append(check)

    for expectation in preconditions:
        check = check_condition(metrics, doubts, expectation, "precondition", stated)
        if check.outcome == "failed":
            # A run without the `leader_changes: ">= 1"` that it requires has shown nothing either way.
            check = check._replace(outcome="unknown", reason="precondition-failed")
        checks.append(check)

    for expectation in stated:
        check = check_condition(metrics, doubts, expectation, stated=stated)
        # A problem that the user expects no longer fails the run, but the verdict still calls it unsafe.
        is_unsafe = any(default.is_unsafe and _replaces(expectation, default) for default in built_in)
        one_seed_suffices = _can_another_seed_decide(check, expectation, metrics)
        checks.append(check._replace(is_unsafe=is_unsafe, one_seed_suffices=one_seed_suffices))

    limits_share = any(expectation.limits_share for expectation in stated)
    if limits_share or metrics.facts.start.has_recurring_faults:
        return [_keep_duration(check, metrics.facts) for check in checks]
    return checks


def _can_another_seed_decide(check: CheckResult, expectation: Expectation, metrics: Metrics) -> bool:
    """Return whether a run that does not meet an expectation is void, if another run does meet it."""
    if expects_problem(expectation):
        # Under `stale_writes: 2`, another seed can make up for a run with 0, but not for one with 3.
        return (check.observed or 0) <= expectation.value
    # Under `stop: n1` or `crash: n1`, the seeds in which n1 leads make up for the others.
    is_unfinished = metrics["not_recovered"] or metrics.facts.was_stopped
    return expectation.is_limit and check.reason == NOTHING_TO_TIME and not is_unfinished


def _keep_duration(check: CheckResult, facts: Facts) -> CheckResult:
    """Return a check without the advice to lengthen the run, which would change the user's question.

    `availability: ">= 70%"` allows 18 s of downtime in a run of 60 s, but 30 s in a run of 100 s. And a fault
    with `every: 40s` would strike twice instead of once.
    """
    if "duration" not in check.fix:
        return check
    if check.name == "not_recovered":
        return check._replace(fix=state_recovery(facts))
    fix = {path: value for path, value in check.fix.items() if path != "duration"}
    return check._replace(fix=fix)


def _replaces(expectation: Expectation, check: CheckResult) -> bool:
    """Return whether an entry of `expect:` takes the place of a built-in check.

    entry                          built-in check                 replaced
    violations: ">= 1"             violations.fencing             yes
    violations: "<= 9"             violations.fencing             no, since no upper bound allows a bug
    split_brain_time: "< 1s"       split_brain_incidents          yes
    split_brain_time.p50: "< 1s"   split_brain_incidents          no, since it says nothing of each run
    lost_write_period: 0           lost_writes                    no, although one lost write meets it
    """
    metric = expectation.metric
    if expectation.percentile and not expectation.demands_presence:
        return False
    if expectation.demands_presence or expectation.allows_any:
        return metric in (check.name, check.counted_by) or problem_of(metric) == check.name
    if metric.startswith(VIOLATION_PREFIX):
        return False
    return metric == check.name or (problem_of(metric) == check.name and expectation.value > 0)


def _check_violations(metrics: Metrics, doubts: Sequence[Doubt]) -> Iterator[CheckResult]:
    violations = list(filter(fails_by_default, metrics.facts.of(Violated)))
    if not violations and metrics[VIOLATIONS] is not None:
        yield check_zero(metrics, doubts, VIOLATIONS)
    by_kind = group_by(violations, lambda each: (each.property, bool(each.broken_assumption)))
    for (name, was_assumption_broken), alike in by_kind.items():
        if name == "stale_write" and metrics["stale_writes"]:
            continue  # no protocol guarantees this, and the metric counts the same writes
        total = BEYOND_ASSUMPTIONS if was_assumption_broken else VIOLATIONS
        check = CheckResult(VIOLATION_PREFIX + name, "harm", "failed", "0", len(alike))
        yield check._replace(
            is_unsafe=name not in _NOT_OF_SAFETY, counted_by="" if name in LIVENESS else total
        )


def _check_problems(metrics: Metrics, doubts: Sequence[Doubt]) -> Iterator[CheckResult]:
    """Yield a check for each problem that the run could have had, exactly as if `expect:` required 0."""
    facts = metrics.facts
    is_exempt = {
        "split_brain_incidents": facts.start.has_fenced_store,
        OVERLAPS: facts.start.fenced,
        "stale_reads": any(reads.may_be_stale for reads in facts.of(ReadsChecked)),
        "recovery_timeouts": facts.overload is not None,  # the check `overload` is unknown instead
    }
    for name, declared in METRICS.items():
        if declared.harm != name or is_exempt.get(name) or metrics.observe(name) is None:
            continue
        check = check_zero(metrics, doubts, name)
        if check.outcome == "failed":
            check = check._replace(reason="", is_unsafe=name != "recovery_timeouts")
        yield check


def misses_only_precondition(checks: Sequence[CheckResult]) -> bool:
    """Return whether a run has missed a precondition, and shows nothing else that could prevent a pass."""
    unmet = [check for check in checks if check.outcome != "ok" and not check.one_seed_suffices]
    return {check.kind for check in unmet} == {"precondition"}
