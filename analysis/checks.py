"""The checks of a run, and the verdict that follows from them. Nothing else decides whether runs pass.

1. A check compares an observed value with a limit. It is ok, failed or unknown.
2. Harm has the limit 0 (`_check_violations`, `_check_harms`).
3. Evidence that the run tested something is ok or unknown (`_check_evidence`).
4. An entry of `expect:` adds a check, or replaces that of the harm which it measures (`_replaces`).
5. A check is unknown if what the run could not see might break its limit (`check_condition`).
6. Over many seeds a check has its worst outcome (`merge_checks`, `check_percentile`).
7. A failed check fails. Otherwise an unknown one is inconclusive. Otherwise the runs pass (`verdict_of`).
8. Every command, Python and pytest follow these rules.

Whether a violation counts was decided during the run, by `sim.monitors.guarantees`.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from math import inf
from operator import attrgetter
from typing import Literal, NamedTuple

from analysis.confidence import rank
from analysis.grouping import group_by
from analysis.measures.distribution import Distribution, Observed, largest
from analysis.measures.election_time import TIMES, TIMES_OF_REPLACEMENT
from analysis.measures.facts import Facts
from analysis.measures.metrics import (
    ANOMALY_PREFIX,
    LIVENESS,
    METRICS,
    MISSED_FAULTS,
    OVERLAPS,
    Metrics,
)
from analysis.measures.uncertainty import (
    NO_FIX,
    Fix,
    Uncertainty,
    combine_fixes,
    decide_recovery,
    doubt_survival,
    explain_unmeasured,
    find_doubts,
    has_leader_survived,
    let_strike,
)
from analysis.measures.unreplaced_leaders import measure_unreplaced_s
from protocols.api import SECOND
from sim.trace.expectation import HIGHER_IS_BETTER, PERCENTILES, VIOLATION_PREFIX, Expectation
from sim.trace.records import LOST_COMMIT, HiddenProblem, ReadsChecked, Violated

Outcome = Literal["failed", "unknown", "ok"]
OUTCOMES: tuple[Outcome, ...] = ("failed", "unknown", "ok")
"""From the worst to the best."""
Kind = Literal["harm", "evidence", "precondition", "expect"]
Status = Literal["pass", "unsafe_as_expected", "fail", "inconclusive"]

HARM_NOT_SIMULATED = "harm-not-simulated"
_VIOLATIONS = "violations"
_BEYOND_ASSUMPTIONS = VIOLATION_PREFIX + "assumptions_broken"
_HARMFUL = LOST_COMMIT | {"exclusive_work", "leader_writes", "uncaught_exception"}
"""The properties whose violation is itself the harm, such as a lost write or two nodes at the same work."""
_NOT_OF_SAFETY = LIVENESS | {"exception", "uncaught_exception"}


class CheckResult(NamedTuple):
    """One comparison of an observed value with a limit, in one run or over many."""

    name: str  # a metric, or else what the evidence is about, such as "faults.0"
    kind: Kind  # whether it is built in (rules 2 and 3), or an entry of `preconditions:` or `expect:`
    outcome: Outcome  # "unknown" if the runs cannot decide it
    limit: str = ""  # as a scenario would state it
    observed: int | float | None = None  # in the unit of the metric
    is_lower_bound: bool = False  # whether `observed` was still growing when the run ended
    is_unsafe: bool = False  # whether harm to safety occurred, allowed or not
    counted_by: str = ""  # a metric that counts this and its like, as `violations` does
    one_seed_suffices: bool = False  # whether this outcome is void if another run's is ok
    reason: str = ""  # the code of the finding that says why it is not ok; "" for that of its metric
    fields: Mapping[str, object] | None = None  # of that finding; None for the name, limit and value
    fix: Fix = NO_FIX  # what would decide it, if it is unknown
    seed: int | None = None  # of the worst run; None if no single run shows the outcome
    runs: int = 1  # how many runs have this outcome
    is_minimum: bool = False  # whether the worst run is the one with the lowest value
    wait_s: float = 0  # how long clients waited for a leader that was not replaced

    @property
    def has_failed_by_waiting(self) -> bool:
        """Whether it failed because of `wait_s`, and not because of a leader change."""
        return self.outcome == "failed" and 0 < self.wait_s == self.observed

    @property
    def subject(self) -> tuple[str, str, Kind]:
        """What the same check has in common in all runs."""
        return self.name, self.limit, self.kind


EXCEPTION = CheckResult(VIOLATION_PREFIX + "exception", "harm", "failed", "0", 1)
"""The only check of a run that an exception ended."""


def verdict_of(checks: Sequence[CheckResult]) -> Status:
    """Return the verdict that follows from checks. Without any, nothing has passed."""
    outcomes = {check.outcome for check in checks}
    if "failed" in outcomes:
        return "fail"
    if outcomes != {"ok"}:
        return "inconclusive"
    return "unsafe_as_expected" if any(check.is_unsafe for check in checks) else "pass"


def check_run(
    metrics: Metrics, preconditions: Sequence[Expectation], expect: Sequence[Expectation] | None
) -> list[CheckResult]:
    """Return the checks of one run. `expect` is None if it is unknown, and the run then cannot pass.

    A limit on a percentile is applied to this run alone, for `check_percentile` to build on.

    Raises:
        KeyError: A condition names an unknown metric.
    """
    stated = expect or ()
    built_in = [*_check_evidence(metrics, expect), *_check_violations(metrics), *_check_harms(metrics)]
    checks = [check for check in built_in if not any(_replaces(condition, check) for condition in stated)]
    for condition in preconditions:
        check = check_condition(metrics, condition, "precondition")
        if check.outcome == "failed":
            # A run without the `leader_changes: ">= 1"` that it requires has shown nothing either way.
            check = check._replace(outcome="unknown", reason="precondition-failed")
        checks.append(check)
    for condition in stated:
        check = check_condition(metrics, condition)
        is_unsafe = any(harm.is_unsafe and _replaces(condition, harm) for harm in built_in)
        # Under `stale_writes: 2`, another seed can make up for a run with 0, but not for one with 3.
        lacks_harm = demands_harm(condition) and (check.observed or 0) <= condition.value
        checks.append(check._replace(is_unsafe=is_unsafe, one_seed_suffices=lacks_harm))
    return checks


# Harm -----------------------------------------------------------------------------------------------


def is_harm(violation: Violated) -> bool:
    """Return whether a violation has the limit 0: it counts, or it is harm whoever is to blame.

    After a disk has lied about its fsyncs, a term that goes back (`monotone_term`) does not fail the run,
    but a lost commit (`leader_completeness`) does.
    """
    return not violation.broken_assumption or violation.property in _HARMFUL


def is_known_safe(checks: Sequence[CheckResult]) -> bool:
    """Return whether no harm to safety occurred, and no check leaves open that it might have."""
    for check in checks:
        is_of_harm = check.name in METRICS and bool(METRICS[check.name].harm)
        is_of_safety = is_of_harm or check.name.startswith((_VIOLATIONS, "invariants", "model.", "runs"))
        if check.is_unsafe or check.name == EXCEPTION.name or (is_of_safety and check.outcome == "unknown"):
            return False
    return True


def _check_violations(metrics: Metrics) -> Iterator[CheckResult]:
    violations = list(filter(is_harm, metrics.facts.of(Violated)))
    if not violations and metrics[_VIOLATIONS] is not None:
        yield check_zero(metrics, _VIOLATIONS)
    by_kind = group_by(violations, lambda each: (each.property, bool(each.broken_assumption)))
    for (name, was_assumption_broken), alike in by_kind.items():
        if name == "stale_write" and metrics["stale_writes"]:
            continue  # no protocol guarantees this, and the metric counts the same writes
        total = _BEYOND_ASSUMPTIONS if was_assumption_broken else _VIOLATIONS
        check = CheckResult(VIOLATION_PREFIX + name, "harm", "failed", "0", len(alike))
        yield check._replace(
            is_unsafe=name not in _NOT_OF_SAFETY, counted_by="" if name in LIVENESS else total
        )


def _check_harms(metrics: Metrics) -> Iterator[CheckResult]:
    """Yield a check for each harm that the run could have had, exactly as if `expect:` limited it to 0."""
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
        check = check_zero(metrics, name)
        if check.outcome == "failed":
            check = check._replace(reason="", is_unsafe=name != "recovery_timeouts")
        yield check


# Evidence -------------------------------------------------------------------------------------------


def _check_evidence(metrics: Metrics, expect: Sequence[Expectation] | None) -> Iterator[CheckResult]:
    facts = metrics.facts
    limited = [condition.metric for condition in expect or () if condition.is_limit]
    if expect is None:
        yield report_unknown("expect", "expectations-unknown")
    yield _check_recovery(metrics)
    if (facts.first_leader_ns or 0) > facts.start.duration_ns:
        yield report_unknown("startup_time", "no-leader")._replace(fix={"warm_up": "auto"})
    if facts.end.reason != "exception":  # or the run did not get as far as its faults
        yield from _check_faults(facts, limited)
    yield from _check_invariants_watched(facts)
    yield from _check_deviations(facts, limited)


def report_unknown(subject: str, code: str, /, **fields: object) -> CheckResult:
    """Return the check for evidence that is missing, with the code and the fields of its finding."""
    return CheckResult(subject, "evidence", "unknown", reason=code, fields=fields)


def _check_recovery(metrics: Metrics) -> CheckResult:
    if overload := metrics.facts.overload:
        since = overload.since_ns / SECOND
        return report_unknown("overload", "workload-overloaded", node=overload.node, since=since)
    if metrics["not_recovered"]:
        return CheckResult("not_recovered", "evidence", "unknown", "0", 1, fix=decide_recovery(metrics.facts))
    return CheckResult("not_recovered", "evidence", "ok", "0", 0)


def _check_faults(facts: Facts, limited: Sequence[str]) -> Iterator[CheckResult]:
    idle = dict(facts.end.idle_faults)
    for fault in facts.listed_faults:
        index = fault.fault
        name = f"faults.{fault.fault}"
        if index in idle:
            check = report_unknown(name, "fault-without-effect", fault=fault.name, reason=idle[index])
        elif index in facts.cut_short_ns:
            lost = facts.cut_short_ns[index] / SECOND
            check = report_unknown(name, "fault-cut-short", fault=fault.name, duration=lost)
        elif not fault.hits:
            check = report_unknown(name, "fault-missed", fault=fault.name)
            if fault.random and not fault.occurrences:
                check = check._replace(fix=let_strike(facts, index, limited))
        else:
            check = CheckResult(name, "evidence", "ok")
        yield check._replace(counted_by=MISSED_FAULTS, one_seed_suffices=fault.random)


def _check_invariants_watched(facts: Facts) -> Iterator[CheckResult]:
    if facts.run.level == "off":
        yield report_unknown("invariants", "invariants-not-checked")
    for name, lack in facts.end.unobserved:
        yield report_unknown(VIOLATION_PREFIX + name, "guarantee-not-checked", property=name, needed=lack)
    for name in facts.end.skipped:
        skipped = ", ".join(facts.end.skipped)
        yield report_unknown(VIOLATION_PREFIX + name, "liveness-not-checked", properties=skipped)


def _check_deviations(facts: Facts, limited: Sequence[str]) -> Iterator[CheckResult]:
    for name, warning, hides in facts.end.deviations:
        if would_matter(hides, limited):
            check = report_unknown(
                f"model.{name}", HARM_NOT_SIMULATED, name=name, notice=warning, hides=hides
            )
            yield check._replace(fix={"accept": [*facts.end.accepted, name]})


def would_matter(hidden: HiddenProblem | None, limited: Iterable[str]) -> bool:
    """Return whether harm that a model omits could turn a pass into a failure.

    What is unsafe always could. A longer outage fails only a limit on what it changes, and since that is
    nearly every figure, any limit counts that a run would not have anyway.

    Args:
        hidden: What a deviation hides, or None.
        limited: The metrics on which the user has set a limit.

    >>> would_matter("stale reads", []), would_matter("outages", []), would_matter("outages", ["downtime"])
    (True, False, True)
    """
    if hidden == "a slow handover":
        return any(
            name in ("handover_time", "downtime", "longest_outage", "availability") for name in limited
        )
    if hidden == "outages":
        return any(not _harm_of(name) and name not in ("not_recovered", MISSED_FAULTS) for name in limited)
    return hidden is not None


# The entries of `expect:` ---------------------------------------------------------------------------


def _replaces(condition: Expectation, check: CheckResult) -> bool:
    """Return whether an entry of `expect:` takes the place of a built-in check.

    entry                          built-in check                 replaced
    violations: ">= 1"             violations.fencing             yes
    violations: "<= 9"             violations.fencing             no, since no upper limit allows a bug
    split_brain_time: "< 1s"       split_brain_incidents          yes
    split_brain_time.p50: "< 1s"   split_brain_incidents          no, since it says nothing of each run
    lost_write_period: 0           lost_writes                    no, although one lost write meets it
    """
    metric = condition.metric
    if condition.percentile and not condition.demands_presence:
        return False
    if condition.demands_presence or condition.allows_any:
        return metric in (check.name, check.counted_by) or _harm_of(metric) == check.name
    if metric.startswith(VIOLATION_PREFIX):
        return False
    return metric == check.name or (_harm_of(metric) == check.name and condition.value > 0)


def _harm_of(metric: str) -> str:
    """Return the metric that counts the harm which this one measures, or "" if it measures none."""
    if metric == VIOLATION_PREFIX + "stale_write":
        return "stale_writes"
    return metric if metric.startswith(_VIOLATIONS) else METRICS[metric].harm


def demands_harm(condition: Expectation) -> bool:
    """Return whether a condition asks for harm or an anomaly to occur, as `stale_writes: ">= 1"` does."""
    is_harmful = bool(_harm_of(condition.metric)) or condition.metric.startswith(ANOMALY_PREFIX)
    return is_harmful and condition.demands_presence


# One limit ------------------------------------------------------------------------------------------


def check_zero(metrics: Metrics, name: str) -> CheckResult:
    """Check that a metric of a run is 0."""
    return check_condition(metrics, Expectation(name, "==", 0, "0"), "harm")


def check_condition(metrics: Metrics, condition: Expectation, kind: Kind = "expect") -> CheckResult:
    """Check a limit against the value that a run observed, and against the worst that it could have had."""
    name = condition.metric
    observed = metrics.observe(condition.metric)
    wants_more = (
        condition.operator in (">", ">=") and condition.demands_presence and not demands_harm(condition)
    )
    is_minimum = wants_more or name in HIGHER_IS_BETTER
    check = CheckResult(condition.name, kind, "ok", condition.text, is_minimum=is_minimum)
    if name in TIMES_OF_REPLACEMENT and condition.is_limit:
        check = check._replace(wait_s=measure_unreplaced_s(metrics.facts))
        is_longest = check.wait_s > (observed.value if observed else 0)
        if is_longest and check.wait_s >= condition.value and not condition.holds(check.wait_s):
            return _compare(check, condition, Observed(check.wait_s, censored=True), ())
    if observed is not None:
        return _compare(check, condition, observed, find_doubts(metrics, name, observed, condition.value))
    if condition.allows_any:
        return check
    # A leader that keeps serving through its fault meets `election_time: "< 1s"` without any election.
    if name in TIMES_OF_REPLACEMENT and not condition.demands_presence and has_leader_survived(metrics):
        doubt = doubt_survival(metrics.facts)
        return _leave_unknown(check, doubt) if doubt else check
    return _leave_unknown(check, explain_unmeasured(metrics.facts, name))


def _compare(
    check: CheckResult, condition: Expectation, observed: Observed, doubts: Iterable[Uncertainty]
) -> CheckResult:
    """Return a check with its outcome. A doubt matters only if it could change that.

    A run that ended after 20 s without a leader fails "< 1s", meets "> 10s", and leaves "< 30s" unknown.
    """
    check = check._replace(observed=observed.value, is_lower_bound=observed.censored)
    relevant = [doubt for doubt in doubts if not condition.is_decided_between(observed.value, doubt.worst)]
    if relevant:
        fix = combine_fixes(doubt.fix for doubt in relevant)
        return _leave_unknown(check, relevant[0]._replace(fix=fix))
    if condition.holds(observed.value):
        return check
    return check._replace(outcome="failed", reason="expectation-failed")


def _leave_unknown(check: CheckResult, doubt: Uncertainty) -> CheckResult:
    return check._replace(outcome="unknown", reason=doubt.code, fields=doubt.fields, fix=doubt.fix)


# Many seeds -----------------------------------------------------------------------------------------


def merge_checks(of_runs: Sequence[CheckResult]) -> CheckResult:
    """Return one check over all runs: that of the worst run, with the number that have its outcome.

    The exception is `one_seed_suffices`. A fault with a `rate` that strikes in one of two seeds has been
    tested, so its check is ok. It stays unknown only if the fault strikes in neither.
    """
    counting = of_runs
    if any(check.outcome == "ok" for check in of_runs):
        counting = [check for check in of_runs if check.outcome == "ok" or not check.one_seed_suffices]
    worst = min(counting, key=_rank)
    alike = [check for check in counting if check.outcome == worst.outcome]
    return worst._replace(
        runs=len({check.seed for check in alike}),
        is_unsafe=any(check.is_unsafe for check in of_runs),
        fix=combine_fixes(check.fix for check in alike),
    )


def _rank(check: CheckResult) -> tuple[int, bool, float]:
    """Return a key by which the worst run comes first."""
    value = check.observed or 0
    if not check.is_minimum:
        value = -value
    return OUTCOMES.index(check.outcome), check.observed is None, value


def check_percentile(
    condition: Expectation, of_runs: Sequence[CheckResult], lines: Sequence[Distribution]
) -> CheckResult:
    """Check a limit on a percentile over all runs.

    Args:
        condition: The limit.
        of_runs: What `check_run` made of it in each run.
        lines: The values of the metric. For the times of leader changes there is a line for each fault, and
            the slowest counts.
    """
    percentile = condition.percentile
    merged = merge_checks(of_runs)
    check = CheckResult(
        condition.name, "expect", "ok", condition.text, is_unsafe=merged.is_unsafe, runs=len(of_runs)
    )
    needed = PERCENTILES[percentile][1]
    fields = {"name": condition.name, "expected": condition.text, "needed": needed}
    too_few = Uncertainty("too-few-runs", fields=fields, fix={"seeds": 2 * max(needed, len(of_runs))})
    if _counts_from_the_best(condition) and len(of_runs) >= needed:
        best_first = sorted(of_runs, key=_rank, reverse=True)
        deciding = best_first[rank(len(of_runs), PERCENTILES[percentile][0]) - 1]
        return deciding._replace(seed=None, runs=len(of_runs))
    if any(run.has_failed_by_waiting for run in of_runs):
        waits = _collect_waits(of_runs)
        lines = [*lines, waits]
        wait = waits.percentile(percentile) or waits.observations[-1]  # as in `largest`
        check = check._replace(wait_s=wait.value)
    if not any(line.runs for line in lines) and (merged.outcome != "ok" or len(of_runs) >= needed):
        return merged._replace(seed=None)  # no run had anything to measure, so more runs would not help
    observed = largest(lines, percentile)
    if observed is None:
        # One line may break the limit, although another has too few runs.
        known = max(filter(None, (line.percentile(percentile) for line in lines)), default=None)
        if known is None:
            return _leave_unknown(check, too_few)
        return _compare(check, condition, Observed(known.value, censored=True), [too_few])
    return _compare(check, condition, observed, _doubt_percentile(condition, of_runs, lines, observed))


def _counts_from_the_best(condition: Expectation) -> bool:
    """Return whether a percentile says how many runs must reach a minimum.

    `availability.p99: ">= 99.9%"` means that 99 % of the runs reach 99.9 %. Counted from the lowest value,
    as other percentiles are, it would test nearly the best run. The median is the same from both ends.
    """
    return (
        condition.metric in HIGHER_IS_BETTER and condition.is_limit and condition.percentile in ("p90", "p99")
    )


def _collect_waits(of_runs: Sequence[CheckResult]) -> Distribution:
    """Return the waits for a leader that was not replaced, as a line beside those of the leader changes."""
    waits = Distribution("waits", "seconds")
    for number, run in enumerate(of_runs):
        if run.wait_s:
            waits.add(number, Observed(run.wait_s, censored=run.has_failed_by_waiting))
    return waits


def _doubt_percentile(
    condition: Expectation, of_runs: Sequence[CheckResult], lines: Sequence[Distribution], observed: Observed
) -> Iterator[Uncertainty]:
    """Yield what a percentile would be if each run whose own check is unknown had the worst value.

    Downtimes of 1 s, 2 s and 3 s have a median of 2 s. If the first is in doubt, the median could be 3 s.
    That still meets "< 4s", but leaves "< 2.5s" unknown.
    """
    unknown = [check for check in of_runs if check.outcome == "unknown" and check.observed is not None]
    if unknown and condition.metric not in TIMES:  # a run has several of those, each censored or exact
        seeds = set(map(attrgetter("seed"), unknown))
        extreme = Observed(0 if condition.metric in HIGHER_IS_BETTER else inf)
        worst_lines = [
            replace(line, by_seed=line.by_seed | {seed: [extreme] for seed in line.by_seed if seed in seeds})
            for line in lines
        ]
        worst = largest(worst_lines, condition.percentile) or extreme
        merged = merge_checks(unknown)
        yield Uncertainty(merged.reason, worst.value, merged.fix, merged.fields)
    unseen = [check for check in of_runs if check.reason == "needs-workload"]
    if unseen and condition.metric in TIMES:  # clients may have waited, which would be a line of its own
        yield Uncertainty("needs-workload", fix=unseen[0].fix)
    if observed.censored:
        yield Uncertainty("expectation-undecided", fix=combine_fixes(check.fix for check in unknown))
