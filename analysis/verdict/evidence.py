"""The checks that a run has tested something. They are ok or unknown, but never fail."""

from collections.abc import Iterator, Sequence

from analysis.measures.metrics import METRICS, MISSED_FAULTS, Metrics
from analysis.verdict.check import CheckResult, report_unknown
from analysis.verdict.doubt import Doubt
from analysis.verdict.fault_doubts import NAMED_NODE, list_due_faults
from analysis.verdict.fixes import decide_recovery
from sim.trace.expectation import Expectation, split_percentile


def check_evidence(
    metrics: Metrics, doubts: Sequence[Doubt], expect: Sequence[Expectation] | None
) -> Iterator[CheckResult]:
    """Yield the check of the recovery, one for each fault, and those of the doubts that have their own."""
    facts = metrics.facts
    if expect is None:
        yield report_unknown("expect", "expectations-unknown")
    if not facts.overload:  # which would explain why the cluster has not recovered
        yield _check_recovery(metrics)

    limited = [expectation.metric for expectation in expect or () if expectation.is_limit]
    checks: dict[str, CheckResult] = {}
    for doubt in doubts:
        if doubt.subject and (not doubt.worst or any(map(doubt.concerns, limited))):
            checks.setdefault(doubt.subject, check_doubt(doubt, limited))
    for fault in list_due_faults(facts):
        name = f"faults.{fault.fault}"
        check = checks.get(name, CheckResult(name, "evidence", "ok", one_seed_suffices=fault.random))
        if limited and f"{name}.rate" in check.fix:  # a limit on availability, say, is for the stated rate
            check = check._replace(fix={"seeds": 100})
        checks[name] = check._replace(counted_by=MISSED_FAULTS)
    yield from checks.values()


def check_doubt(doubt: Doubt, limited: Sequence[str]) -> CheckResult:
    """Return the check of a doubt, whose finding may name the first of the `limited` metrics in doubt."""
    if doubt.is_settled:
        return CheckResult(doubt.subject, "evidence", "ok")
    fields = doubt.fields
    if doubt.one_seed_suffices and doubt.worst:
        fields = {**(fields or {}), "metric": next(filter(doubt.concerns, limited))}
    check = CheckResult(doubt.subject, "evidence", "unknown", reason=doubt.code, fields=fields, fix=doubt.fix)
    return check._replace(one_seed_suffices=doubt.one_seed_suffices)


def _check_recovery(metrics: Metrics) -> CheckResult:
    if metrics["not_recovered"]:
        return CheckResult("not_recovered", "evidence", "unknown", "0", 1, fix=decide_recovery(metrics.facts))
    return CheckResult("not_recovered", "evidence", "ok", "0", 0)


def is_of_all_runs(check: CheckResult) -> bool:
    """Return whether a check concerns the runs together, and so is no part of the verdict on one of them."""
    return needs_several_runs(check) or bool(split_percentile(check.name, METRICS)[1])


def needs_several_runs(check: CheckResult) -> bool:
    """Return whether a check is void for a single run, whose user has chosen its leader with the seed."""
    return check.name.endswith(NAMED_NODE)
