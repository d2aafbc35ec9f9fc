"""Which violations and metrics are problems, so that they fail a run unless `expect:` allows them."""

from collections.abc import Sequence
from functools import cache

from analysis.measures.metrics import (
    ANOMALY_PREFIX,
    METRICS,
    MISSED_FAULTS,
)
from analysis.verdict.check import EXCEPTION, CheckResult
from sim.trace.expectation import (
    VIOLATION_PREFIX,
    Expectation,
    is_about_problem,
)
from sim.trace.records import Violated
from sim.trace.rules import LOST_COMMIT

VIOLATIONS = "violations"
BEYOND_ASSUMPTIONS = VIOLATION_PREFIX + "assumptions_broken"
_NEVER_EXCUSED = LOST_COMMIT | {"exclusive_work", "leader_writes", "uncaught_exception"}
"""The properties whose violation is itself damage, such as a lost write or two nodes at the same work."""
_METRIC_OF_PROPERTY = {
    "exclusive_leadership": "split_brain_incidents",
    "election_safety": "same_term",
    "stale_write": "stale_writes",
    "linearizability": "stale_reads",
}
"""The properties whose violation a metric also counts, whether or not an assumption was broken."""


def fails_by_default(violation: Violated) -> bool:
    """Return whether a violation fails a run: no assumption was broken, or it does damage regardless.

    After a disk has lied about its fsyncs, a term that goes back (`monotone_term`) does not fail the run,
    but a lost commit (`leader_completeness`) does.
    """
    return not violation.broken_assumption or violation.property in _NEVER_EXCUSED


def fails_because_of(checks: Sequence[CheckResult], property: str) -> bool:
    """Return whether a check has failed on the violation of a property, or on the same problem's metric."""
    metrics = (VIOLATION_PREFIX + property, BEYOND_ASSUMPTIONS, _METRIC_OF_PROPERTY.get(property))
    for check in checks:
        problem = problem_of(check.name) if check.name in METRICS else check.name
        if check.outcome == "failed" and problem in metrics:
            return True
    return False


def is_known_safe(checks: Sequence[CheckResult]) -> bool:
    """Return whether safety was not violated, and no check leaves open that it might have been."""
    for check in checks:
        measures_problem = check.name in METRICS and bool(METRICS[check.name].harm)
        is_of_safety = measures_problem or check.name.startswith(
            (VIOLATIONS, "invariants", "model.", "runs", "phase")
        )
        if check.is_unsafe or check.name == EXCEPTION.name or (is_of_safety and check.outcome == "unknown"):
            return False
    return True


def problem_of(metric: str) -> str:
    """Return the metric that counts the problem which this one measures, or "" if it measures none."""
    if metric == VIOLATION_PREFIX + "stale_write":
        return "stale_writes"
    return metric if metric.startswith(VIOLATIONS) else METRICS[metric].harm


def expects_problem(expectation: Expectation) -> bool:
    """Return whether an expectation asks for a problem or an anomaly, as `stale_writes: ">= 1"` does."""
    return is_about_problem(expectation.metric, METRICS) and expectation.demands_presence


@cache
def list_metrics_of_service() -> tuple[str, ...]:
    """Return the metrics that a longer outage could change. That is nearly any that no default check has."""
    return tuple(
        name for name in METRICS if not problem_of(name) and name not in ("not_recovered", MISSED_FAULTS)
    )


@cache
def list_metrics_of_workload() -> tuple[str, ...]:
    """Return the metrics of the damage to a store, and those of the anomalies."""
    of_store = [
        name for name, declared in METRICS.items() if declared.harm in ("stale_writes", "lost_writes")
    ]
    return *of_store, *(name for name in METRICS if name.startswith(ANOMALY_PREFIX))
