"""A check, and the verdict that follows from several."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Literal, NamedTuple

from analysis.verdict.fixes import NO_FIX, Fix
from sim.trace.expectation import (
    VIOLATION_PREFIX,
)

Outcome = Literal["failed", "unknown", "ok"]
OUTCOMES: tuple[Outcome, ...] = ("failed", "unknown", "ok")
"""From the worst to the best."""
Kind = Literal["harm", "evidence", "precondition", "expect"]
CheckSubject = tuple[str, str, Kind]
Status = Literal["pass", "unsafe_as_expected", "fail", "inconclusive"]
VERDICTS = ("crashed", "fail", "inconclusive", "unsafe_as_expected", "pass")
"""From the worst to the best. "crashed" means a bug in leadersim."""
ACCEPTED = ("pass", "unsafe_as_expected")
"""The verdicts with which a command exits with 0, and a test passes."""
_REMARKS_ON_A_SWEEP = ("unequal-timeouts", "unequal-nodes", "sweep-resumed", "saved-files")
"""The notices with which a sweep can still pass."""
_FAILURES_BESIDE_RUNS = ("step-file-failed", "not-deterministic", "target-missed")
"""The notices with which it fails."""


class CheckResult(NamedTuple):
    """One comparison of an observed value with a threshold, in one run or over many."""

    name: str  # a metric, or else what the evidence is about, such as "faults.0"
    kind: Kind  # whether it is built in (rules 2 and 3), or an entry of `preconditions:` or `expect:`
    outcome: Outcome  # "unknown" if the runs cannot decide it
    limit: str = ""  # as a scenario would state it
    observed: int | float | None = None  # in the unit of the metric
    is_lower_bound: bool = False  # whether `observed` was still growing when the run ended
    is_unsafe: bool = False  # whether safety was violated, allowed or not
    counted_by: str = ""  # a metric that counts this and its like, as `violations` does
    one_seed_suffices: bool = False  # whether this outcome is void if another run's is ok
    reason: str = ""  # the code of the finding that says why it is not ok; "" for that of its metric
    fields: Mapping[str, object] | None = None  # of that finding; None for the name, limit and value
    fix: Fix = NO_FIX  # what would decide it, if it is unknown
    seed: int | None = None  # of the worst run; None if no single run shows the outcome
    runs: int = 1  # how many runs have this outcome
    is_minimum: bool = False  # whether the worst run is the one with the lowest value
    wait_s: float = 0  # the clients' longest wait for a leader that the metric does not time in full
    is_handover: bool = False  # whether it is the `election_time` of a run that had only planned handovers
    after_end_s: float = 0  # the downtime or split brain after the `duration` that `observed` includes
    never_recovered: bool = False  # whether it is the `availability` of a run whose last outage never ended
    worst: float | None = None  # what `observed` could be at worst, if it is unknown and that has a bound

    @property
    def has_failed_by_waiting(self) -> bool:
        """Whether it failed because of `wait_s`, and not because of a leader change."""
        return self.outcome == "failed" and 0 < self.wait_s == self.observed

    @property
    def subject(self) -> CheckSubject:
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
    if any(check.is_unsafe for check in checks):
        return "unsafe_as_expected"
    return "pass"


def verdict_of_runs(checks: Sequence[CheckResult], verdicts: Collection[str]) -> str:
    """Return the verdict on several runs, given their merged checks and the verdicts that they have alone."""
    return "crashed" if "crashed" in verdicts else verdict_of(checks)


def rank_of(status: str) -> int:
    """Return the position of a verdict among all, so that the worst verdict is the minimum."""
    return VERDICTS.index(status)


def decide(parts: Iterable[str | bool | None]) -> str:
    """Return the verdict on a whole, which passes only if it has parts, and all were measured and hold.

    Args:
        parts: For everything that was asked, its verdict, or whether it holds. None means that this is
            unknown, because the data is missing or was skipped.

    >>> decide([True, "pass"]), decide([True, None]), decide([None, False]), decide([])
    ('pass', 'inconclusive', 'fail', 'inconclusive')
    """
    of_outcome = {True: "pass", False: "fail", None: "inconclusive"}
    verdicts = (part if isinstance(part, str) else of_outcome[part] for part in parts)
    return min(verdicts, key=rank_of, default="inconclusive")


def report_unknown(subject: str, code: str, /, **fields: object) -> CheckResult:
    """Return the check for evidence that is missing, with the code and the fields of its finding."""
    return CheckResult(subject, "evidence", "unknown", reason=code, fields=fields)


def check_notice(code: str, fields: Mapping[str, object]) -> list[CheckResult]:
    """Return the check behind a notice on a whole sweep, or none if it is one of `_REMARKS_ON_A_SWEEP`.

    Any other notice is taken to mean that runs are missing, so a new one cannot lead to a false pass.
    """
    if code in _REMARKS_ON_A_SWEEP:
        return []
    check = report_unknown("target" if code.startswith("target-") else "runs", code, **fields)
    return [check._replace(outcome="failed") if code in _FAILURES_BESIDE_RUNS else check]


def judge_notice(code: str) -> Status:
    """Return the best verdict that a sweep can have with this notice."""
    checks = check_notice(code, {})
    return verdict_of(checks) if checks else "pass"
