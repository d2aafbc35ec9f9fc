"""Short forms of what the checks of a run say."""

from analysis.summary.run_findings import explain_check
from analysis.summary.verdict import Verdict
from analysis.verdict.check import CheckResult
from sim.trace.expectation import VIOLATION_PREFIX


def list_reasons(verdict: Verdict) -> tuple[str, ...]:
    """Return the distinct codes that explain the checks which are not ok."""
    unmet = [check for check in verdict.checks if check.outcome != "ok"]
    return tuple(dict.fromkeys(explain_check(check, verdict.findings).code for check in unmet))


def list_failed_properties(verdict: Verdict) -> tuple[str, ...]:
    """Return the properties for whose violation a run fails."""
    failed = [check.name for check in verdict.checks if (check.kind, check.outcome) == ("harm", "failed")]
    return tuple(name.removeprefix(VIOLATION_PREFIX) for name in failed if name.startswith(VIOLATION_PREFIX))


def list_expected(verdict: Verdict) -> list[CheckResult]:
    """Return the checks of the entries of `expect:`."""
    return [check for check in verdict.checks if check.kind == "expect"]
