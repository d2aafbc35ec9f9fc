"""The check of one condition, such as `downtime: < 5s`, against one run and its doubts."""

from collections.abc import Iterable, Sequence

from analysis.measures import linearizability
from analysis.measures.distribution import Observed
from analysis.measures.election_time import TIMES, TIMES_OF_REPLACEMENT
from analysis.measures.facts import Facts
from analysis.measures.metrics import Metrics
from analysis.measures.overrun import add_overrun
from analysis.measures.waits import measure_untimed_wait_s
from analysis.verdict.check import CheckResult, Kind
from analysis.verdict.doubt import Doubt, read_value, without_bound
from analysis.verdict.fixes import add_requests, combine_fixes, lengthen
from analysis.verdict.limitation_doubts import HARM_NOT_SIMULATED, offer_shorter_grace
from analysis.verdict.phase_doubts import SHARED_TIMING
from analysis.verdict.problems import expects_problem
from protocols.api import SECOND
from sim.trace.expectation import HIGHER_IS_BETTER, Expectation

NOTHING_TO_TIME = "nothing-to-time"


def check_zero(metrics: Metrics, doubts: Sequence[Doubt], name: str) -> CheckResult:
    """Check that a metric of a run is 0."""
    return check_condition(metrics, doubts, Expectation(name, "==", 0, "0"), "harm")


def check_condition(
    metrics: Metrics,
    doubts: Sequence[Doubt],
    expectation: Expectation,
    kind: Kind = "expect",
    stated: Sequence[Expectation] = (),
) -> CheckResult:
    """Check an expectation against the value that a run observed, and the worst that it could have had.

    `stated` has all entries of `expect:`, since a limit on handovers exempts them from that on failovers.
    """
    facts = metrics.facts
    name = expectation.metric
    observed = metrics.observe(name)
    limited = [each.metric for each in stated if each.is_limit]
    is_lower_threshold = expectation.operator in (">", ">=") and expectation.demands_presence
    wants_more = is_lower_threshold and not expects_problem(expectation)
    is_minimum = wants_more or name in HIGHER_IS_BETTER
    check = CheckResult(expectation.name, kind, "ok", expectation.text, is_minimum=is_minimum)
    if name == "election_time" and observed is not None:
        check = check._replace(is_handover=metrics.observe("failover_time") is None)
    if name in TIMES and expectation.is_limit:
        # Clients can wait longer than any leader change takes. That can fail a limit, but never meets it.
        wait_s = measure_untimed_wait_s(facts, name, "handover_time" in limited)
        check = check._replace(wait_s=wait_s)
        is_longest = wait_s > (observed.value if observed else 0)
        if is_longest and wait_s >= expectation.value and not expectation.holds(wait_s):
            check = check._replace(is_handover=False)
            return compare(check, expectation, Observed(wait_s, censored=True), ())

    own = _select_doubts(metrics, doubts, expectation, stated)
    if observed is not None:
        observed, after_end_s = add_overrun(facts, name, observed)
        never_recovered = name == "availability" and facts.ends_in_outage and not facts.was_stopped
        check = check._replace(after_end_s=after_end_s, never_recovered=never_recovered)
        return compare(check, expectation, observed, own)
    if expectation.allows_any:
        return check
    # A leader that keeps serving through its fault meets `election_time: "< 1s"` without any election.
    is_maximum = name in TIMES_OF_REPLACEMENT and not expectation.demands_presence
    if is_maximum and _has_leader_survived(metrics) and _was_leader_tested(facts):
        return compare(check, expectation, Observed(0), own)._replace(observed=None)
    return leave_unknown(check, _explain_unmeasured(facts, name, own))


def _select_doubts(
    metrics: Metrics, doubts: Sequence[Doubt], expectation: Expectation, stated: Sequence[Expectation]
) -> list[Doubt]:
    """Return the doubts about a condition that have no check of their own, with fixes that suit its value."""
    limits = [each for each in stated if each.is_limit]
    limited = [limit.metric for limit in limits]
    selected = []
    for doubt in doubts:
        # A condition is known before the run, so `leadersim._run.other_phase` has tried other timing.
        if doubt.subject or doubt.code == SHARED_TIMING or not doubt.concerns(expectation.metric, limited):
            continue
        if doubt.growth_s:
            selected.append(doubt._replace(fix=lengthen(metrics.facts, doubt.growth_s * expectation.value)))
        elif doubt.code != HARM_NOT_SIMULATED:
            selected.append(doubt)
        # A limitation of the model excuses no failure, and hides nothing that a condition requires.
        elif expectation in limits and expectation.holds(read_value(metrics, expectation.metric)):
            selected.append(offer_shorter_grace(metrics, doubt, expectation))
    return selected


def compare(
    check: CheckResult, expectation: Expectation, observed: Observed, doubts: Iterable[Doubt]
) -> CheckResult:
    """Return a check with its outcome. A doubt matters only if it could change that.

    A run that ended after 20 s without a leader fails "< 1s", meets "> 10s", and leaves "< 30s" unknown.
    """
    check = check._replace(observed=observed.value, is_lower_bound=observed.censored)
    relevant = []
    for doubt in doubts:
        if not expectation.is_decided_between(observed.value, doubt.worst[expectation.metric]):
            relevant.append(doubt)
    if relevant:
        check = check._replace(worst=_find_bound(expectation.metric, relevant))
        return leave_unknown(check, relevant[0]._replace(fix=combine_fixes(doubt.fix for doubt in relevant)))
    if expectation.holds(observed.value):
        return check
    return check._replace(outcome="failed", reason="expectation-failed")


def _find_bound(metric: str, doubts: Sequence[Doubt]) -> float | None:
    """Return the worst value that some doubts allow, or None if one of them has no bound."""
    values = [doubt.worst[metric] for doubt in doubts]
    worst = min(values) if metric in HIGHER_IS_BETTER else max(values)
    return None if worst == without_bound([metric])[metric] else worst


def leave_unknown(check: CheckResult, doubt: Doubt) -> CheckResult:
    """Return a check as unknown, with the reason and the fix."""
    return check._replace(outcome="unknown", reason=doubt.code, fields=doubt.fields, fix=doubt.fix)


# Metrics without a value ----------------------------------------------------------------------------


def _has_leader_survived(metrics: Metrics) -> bool:
    facts = metrics.facts
    has_one_leader = facts.first_leader_ns is not None and not facts.leader_changes
    return has_one_leader and not facts.was_stopped and not metrics["not_recovered"]


def _was_leader_tested(facts: Facts) -> bool:
    """Return whether a fault has reached the leader, or may have done so unseen."""
    idle = dict(facts.end.idle_faults)
    was_reached = any(facts.reaches_leader(span) for span in facts.faults if span.start.fault not in idle)
    return was_reached or (facts.may_miss_outages and bool(facts.unseen_faults))


def _explain_unmeasured(facts: Facts, name: str, doubts: Sequence[Doubt]) -> Doubt:
    """Return why a run has no value for a metric, given the doubts about it."""
    if name == linearizability.METRIC and isinstance(facts.client_history, linearizability.Undecided):
        return Doubt({}, code="history-undecided", fields={"reason": facts.client_history.reason})
    if abandoned := [doubt for doubt in doubts if doubt.code == "handover-abandoned"]:
        return abandoned[0]
    if name in TIMES:
        action = "stop" if name == "handover_time" else "crash"
        fault = f"[{{at: {facts.start.duration_ns / 2 / SECOND:g}s, {action}: leader}}]"
        return Doubt({}, code=NOTHING_TO_TIME, fix={} if facts.listed_faults else {"faults": fault})
    undecided = Doubt({}, code="expectation-undecided")
    if name == "stale_writes" and not (facts.has_workload or facts.start.replication):
        return undecided._replace(fix={"workload": "external-store"})
    if name in ("lost_writes", "failed_writes") and not facts.has_workload:
        return undecided._replace(fix=add_requests(facts))
    return undecided
