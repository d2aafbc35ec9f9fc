"""Decides whether a run with a mitigation is good enough to recommend that mitigation."""

from collections.abc import Collection
from dataclasses import replace

from analysis.render import Finding, Severity
from analysis.result import Result
from leadersim._cases.editing import Case
from leadersim._explain.failure import FailureSignature
from leadersim._run.single import run_as_written

WEAK_SCENARIO = (
    "fault-without-effect",
    "first-leader-late",
    "ended-too-early",
    "nothing-written",
)
"""The findings that a scenario tests too little. A setting that brings one about may only evade the test."""
UNSAFE_SETTINGS = ("unsafe-settings", "stale-leader-after-partition", "no-safety-margin")
"""The broken rules with which settings are not recommended, even if no run shows harm."""
_UNMET = ("expectation-failed", "expectation-undecided", "nothing-to-time", "precondition-failed")
"""The findings that a run does not meet the scenario's `expect:` or `preconditions:`."""
NEED_WHOLE_RUN = (*_UNMET, *WEAK_SCENARIO)
"""The findings that a cut can bring about. An outage of 1 s misses `availability: ">= 99%"` in 12 s."""


def is_advisable(signature: FailureSignature, tolerated: Collection[str], case: Case) -> bool:
    """Return whether a run has neither the failure nor anything else that speaks against its settings."""
    return _run_if_advisable(signature, tolerated, case) is not None


def is_advisable_as_whole(signature: FailureSignature, tolerated: Collection[str], case: Case) -> bool:
    """Return whether a run that is not cut `is_advisable`, and does not have the outage at another time."""
    result = _run_if_advisable(signature, tolerated, case)
    return result is not None and not signature.has_moved(result)


def _run_if_advisable(signature: FailureSignature, tolerated: Collection[str], case: Case) -> Result | None:
    """Run a test case, and return the result unless something in it speaks against its settings."""
    if signature.is_guaranteed and not signature.is_absent(case):
        return None
    result = run_as_written(case, case["seed"])
    if not signature.is_guaranteed and signature.find_in(result) is not None:
        return None
    findings = _list_findings_without_allowances(result)
    if any(_speaks_against(finding) for finding in findings if finding.code not in tolerated):
        return None
    return result


def _speaks_against(finding: Finding) -> bool:
    """Return whether a finding keeps settings from being recommended, even if the scenario expects it."""
    return finding.verdict != "pass" or finding.code in (*WEAK_SCENARIO, *UNSAFE_SETTINGS)


def _list_findings_without_allowances(result: Result) -> list[Finding]:
    """Return the findings that a run would have without `>= 0`, which hides what the run left unknown."""
    limits = [condition for condition in result.expect or () if not condition.allows_any]
    return replace(result, expect=limits).findings


def tolerated_findings(incident: Result, explained: str) -> frozenset[str]:
    """Return the codes of the findings that do not count against a mitigation, which cannot prevent them.

    `explained` is the metric of the finding that it has to prevent.
    """
    found = _list_findings_without_allowances(incident)
    tolerated = {finding.code for finding in found if finding.severity is Severity.INCONCLUSIVE}
    codes = {finding.code for finding in found}
    tolerated |= codes & {*WEAK_SCENARIO, *UNSAFE_SETTINGS}
    if explained != "longest_outage":  # a write that is still on its way may be the very harm
        tolerated.discard("stale-writes-pending")
    if incident.metrics["not_recovered"]:  # the faults may have ended the cluster for good
        tolerated.update(["not-recovered", "outages-recurring"])
    if any(span.start.random for span in incident.metrics.facts.faults):  # some seeds are unlucky
        tolerated.update([*WEAK_SCENARIO, "fault-missed"])
    if any(span.start.names_contender or span.start.spares_leader for span in incident.metrics.facts.faults):
        tolerated.update(["leader-not-reached", "nothing-to-time"])  # other seeds have another leader
    if explained == "lost_writes" and incident.scenario and incident.scenario.protocol.spec.replication:
        # Synchronous replication saves the writes of a replaced primary, but that remains a primary.
        tolerated |= codes & {"split-brain"}
    if incident.verdict.ok and explained != "longest_outage":  # the scenario may demand the very harm
        tolerated.update(_UNMET)
    return frozenset(tolerated)
