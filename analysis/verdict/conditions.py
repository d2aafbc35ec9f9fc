"""The check of one condition, such as `downtime: < 5s`, against one run."""

from collections.abc import Iterable, Sequence

from analysis.measures.distribution import Observed
from analysis.measures.election_time import TIMES_OF_REPLACEMENT
from analysis.measures.metrics import (
    Metrics,
)
from analysis.measures.overrun import add_overrun
from analysis.measures.waits import measure_untimed_wait_s
from analysis.verdict.check import CheckResult, Kind
from analysis.verdict.fixes import combine_fixes
from analysis.verdict.problems import expects_problem
from analysis.verdict.uncertainty import (
    Uncertainty,
    explain_unmeasured,
    find_uncertainties,
    question_survival,
)
from sim.trace.expectation import (
    HIGHER_IS_BETTER,
    Expectation,
)


def check_zero(metrics: Metrics, name: str) -> CheckResult:
    """Check that a metric of a run is 0."""
    return check_condition(metrics, Expectation(name, "==", 0, "0"), "harm")


def check_condition(
    metrics: Metrics, expectation: Expectation, kind: Kind = "expect", stated: Sequence[Expectation] = ()
) -> CheckResult:
    """Check an expectation against the value that a run observed, and the worst that it could have had.

    `stated` has all entries of `expect:`, since a limit on handovers exempts them from that on failovers.
    """
    name = expectation.metric
    observed = metrics.observe(name)
    is_lower_threshold = expectation.operator in (">", ">=") and expectation.demands_presence
    wants_more = is_lower_threshold and not expects_problem(expectation)
    is_minimum = wants_more or name in HIGHER_IS_BETTER
    check = CheckResult(expectation.name, kind, "ok", expectation.text, is_minimum=is_minimum)
    if name == "election_time" and observed is not None:
        check = check._replace(is_handover=metrics.observe("failover_time") is None)
    if name in TIMES_OF_REPLACEMENT and expectation.is_limit:
        # Clients can wait longer than any leader change takes. That can fail a limit, but never meets it.
        limits_handovers = any(each.metric == "handover_time" and each.is_limit for each in stated)
        wait_s = measure_untimed_wait_s(metrics.facts, name, limits_handovers)
        check = check._replace(wait_s=wait_s)
        is_longest = wait_s > (observed.value if observed else 0)
        if is_longest and wait_s >= expectation.value and not expectation.holds(wait_s):
            check = check._replace(is_handover=False)
            return compare(check, expectation, Observed(wait_s, censored=True), ())
    if observed is not None:
        facts = metrics.facts
        observed, after_end_s = add_overrun(facts, name, observed)
        never_recovered = name == "availability" and facts.ends_in_outage and not facts.was_stopped
        check = check._replace(after_end_s=after_end_s, never_recovered=never_recovered)
        uncertainties = find_uncertainties(metrics, name, observed, expectation.value)
        return compare(check, expectation, observed, uncertainties)
    if expectation.allows_any:
        return check
    # A leader that keeps serving through its fault meets `election_time: "< 1s"` without any election.
    if name in TIMES_OF_REPLACEMENT and not expectation.demands_presence:
        uncertainty = question_survival(metrics, name)
        return leave_unknown(check, uncertainty) if uncertainty else check
    return leave_unknown(check, explain_unmeasured(metrics.facts, name))


def compare(
    check: CheckResult, expectation: Expectation, observed: Observed, uncertainties: Iterable[Uncertainty]
) -> CheckResult:
    """Return a check with its outcome. An uncertainty matters only if it could change that.

    A run that ended after 20 s without a leader fails "< 1s", meets "> 10s", and leaves "< 30s" unknown.
    """
    check = check._replace(observed=observed.value, is_lower_bound=observed.censored)
    relevant = []
    for uncertainty in uncertainties:
        if not expectation.is_decided_between(observed.value, uncertainty.worst):
            relevant.append(uncertainty)
    if relevant:
        fix = combine_fixes(uncertainty.fix for uncertainty in relevant)
        return leave_unknown(check, relevant[0]._replace(fix=fix))
    if expectation.holds(observed.value):
        return check
    return check._replace(outcome="failed", reason="expectation-failed")


def leave_unknown(check: CheckResult, uncertainty: Uncertainty) -> CheckResult:
    """Return a check as unknown, with the reason and the fix."""
    return check._replace(
        outcome="unknown", reason=uncertainty.code, fields=uncertainty.fields, fix=uncertainty.fix
    )
