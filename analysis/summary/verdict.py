"""What has a verdict. `analysis.verdict` has the rules."""

import sys
from dataclasses import dataclass
from typing import Protocol

from analysis.render import Finding
from analysis.verdict.check import ACCEPTED, CheckResult
from sim.trace.records import Violated


class _HasStatus(Protocol):
    @property
    def status(self) -> str: ...


class HasVerdict:
    """A base class for results that have a `status`. Each is true exactly if it passed."""

    __slots__ = ()

    def __bool__(self: _HasStatus) -> bool:
        """Return whether the result passed, so that an `assert` cannot pass by mistake."""
        return self.status in ACCEPTED

    @property
    def ok(self) -> bool:
        """Whether the verdict counts as a pass, which means that `status` is "pass" or "unsafe_as_expected".

        The object itself has the same truth value.
        """
        return bool(self)

    def __repr__(self: _HasStatus) -> str:
        # pytest would squeeze the whole screen into one line, and cut out its middle. The plugin shows it.
        if sys._getframe(1).f_globals.get("__name__", "").startswith("_pytest."):
            return f"<{type(self).__name__}: {self.status}>"
        return str(self)


@dataclass(frozen=True, slots=True, repr=False)
class Verdict(HasVerdict):
    """Whether a run passed. `Result.verdict` returns it, and `Result.checks` has its checks as a table.

    A run fails if any check failed. Otherwise it is inconclusive if the outcome of any check is unknown. If
    the only safety violations are ones that `expect:` allows, the status is "unsafe_as_expected".

    Attributes:
        status: "pass", "unsafe_as_expected", "fail" or "inconclusive".
        checks: The checks, the worst first. Each has a `name`, a `limit`, the `observed` value, and the
            `outcome` "ok", "failed" or "unknown".
        violations: All violations of the protocol's properties, including any that occurred after the run had
            broken one of the protocol's assumptions.
        findings: All findings of the run, the most severe first.

    Example:
        >>> from leadersim import examples
        >>> verdict = examples.split_brain().verdict
        >>> verdict.status, [check.name for check in verdict.checks if check.outcome == "failed"]
        ('fail', ['split_brain_incidents', 'stale_writes'])
    """

    status: str
    checks: tuple[CheckResult, ...]
    violations: tuple[Violated, ...]
    findings: tuple[Finding, ...]

    def __repr__(self) -> str:
        not_ok = [f"{check.name} {check.outcome}" for check in self.checks if check.outcome != "ok"]
        reasons = f" ({', '.join(not_ok)})" if not_ok else ""
        return f"<Verdict: {self.status}{reasons}>"
