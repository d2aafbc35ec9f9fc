"""Decide whether a run passes, fails or is inconclusive.

Success is never the default. `decide` is that rule, for every command, and `Verdict` lists what it means for
one run.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any, Literal, cast

from analysis import linearizability
from analysis.measures.distribution import Distribution, Observed, largest
from analysis.measures.leader_changes import TIMES
from analysis.measures.metrics import LIVENESS, NEEDS_WORKLOAD, Metrics, is_unfinished
from sim.trace.expectation import PERCENTILES, VIOLATION_PREFIX, Condition
from sim.trace.records import LOST_STATE, BoundMeasured, Record, Violated
from sim.trace.run_data import Run

Status = Literal["pass", "unsafe_as_expected", "fail", "inconclusive"]
ACCEPTED = ("pass", "unsafe_as_expected")
"""The verdicts with which a command exits with 0, and a test passes."""
VERDICTS = ("crashed", "fail", "inconclusive", "unsafe_as_expected", "pass")
"""All verdicts, from the worst to the best. A run has "crashed" if a bug in leadersim ended it."""
BEYOND_ASSUMPTIONS = VIOLATION_PREFIX + "assumptions_broken"

_REVEALED_BY: dict[str, tuple[str, ...]] = {
    "exclusive_leadership": (
        "split_brain_time", "split_brain_incidents", "stale_leader_time",
        "detail.stale_leaders", "detail.stale_leaders.longest",
    ),
    "stale_write": ("stale_writes",),
    "fencing": ("stale_writes",),
    "election_safety": ("same_term",),
    "convergence": ("recovery_timeouts", "not_recovered"),
    **dict.fromkeys(sorted(LOST_STATE), ("lost_writes",)),
}  # fmt: skip
"""For each property, the metrics that reveal its violation, in addition to the counts of violations."""
_IMPLIED_BY = {
    "split_brain_incidents": ("same_term", VIOLATION_PREFIX + "election_safety"),
    "lost_writes": ("lost_write_period",),
    "recovery_timeouts": ("not_recovered",),
    "not_recovered": ("recovery_timeouts",),
}
"""Further metrics that a scenario may demand in order to allow each of these."""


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
    return min(verdicts, key=VERDICTS.index, default="inconclusive")


@dataclass(frozen=True, slots=True)
class ConditionOutcome:
    """The result of checking one condition of `preconditions:` or `expect:`.

    Attributes:
        condition: The metric and what was required of it.
        measured: The metric's value in its unit, or None if it was not measured.
        ok: Whether the condition holds, or None if that cannot be decided.
        at_least: A lower bound, if `measured` is None because the run ended too early. The bound may be
            enough to decide the condition.
        obstacle: Why a history of operations could not be checked for linearizability, or "".
    """

    condition: Condition
    measured: float | int | None
    ok: bool | None
    at_least: float | None = None
    obstacle: str = ""

    def as_dict(self) -> dict[str, Any]:
        """Return the outcome as JSON values."""
        condition = self.condition
        values = {"measured": self.measured, "at_least": self.at_least, "ok": self.ok}
        return {"metric": condition.name, "expected": condition.text, **values}


@dataclass(frozen=True, slots=True)
class Verdict:
    """Whether a run passed, and why. `Result.verdict` returns it.

    A run passes only if nothing unsafe happened. Unsafe are:

    - a violated invariant, or two leaders in one term;
    - a stale write or a lost write;
    - split brain, unless the store checks fencing tokens.

    Two nodes that both consider themselves leader after a fault that the protocol does not claim to
    tolerate count only as split brain, and so not at all if they are fenced.

    An unsafe run fails. If `expect:` names the metrics of all that was unsafe, it is "unsafe_as_expected".

    A run also fails if an expectation does not hold, or if no leader was effective within the recovery bound,
    although no fault prevented one (`recovery_timeouts`). The bound is ten times the protocol's longest
    timer, or the deadline of `liveness:`. Otherwise it is inconclusive if a fault that is not random never
    hit a node, if it ends without a leader (`not_recovered`), if the invariants or its `liveness:` were not
    checked, if a precondition does not hold, or if an expectation depends on something that was not measured.

    Attributes:
        status: "pass", "unsafe_as_expected", "fail" or "inconclusive".
        expectations: The outcome of each condition in `expect:`. An outcome has the `condition`, the
            `measured` value, `ok` (None if undecided), and `at_least`, as in `Metrics.at_least`.
        preconditions: The outcome of each condition in `preconditions:`.
        violations: All violations of properties, including those after an assumption was broken.
        unexpected: The violated properties that fail the run.
        reasons: The codes of the findings for which the run failed or is inconclusive, most serious first.

    Example:
        >>> from leadersim import examples
        >>> verdict = examples.split_brain().verdict
        >>> verdict.status, verdict.ok, verdict.reasons
        ('fail', False, ('stale-write', 'split-brain'))
    """

    status: Status
    expectations: tuple[ConditionOutcome, ...]
    preconditions: tuple[ConditionOutcome, ...]
    violations: tuple[Violated, ...]
    unexpected: tuple[str, ...]
    reasons: tuple[str, ...]

    @property
    def ok(self) -> bool:
        """Whether the run went as its scenario expects: it passed, or was unsafe as expected."""
        return self.status in ACCEPTED

    def __bool__(self) -> bool:
        """Return `ok`, so that an `assert` cannot pass by mistake."""
        return self.ok


def judge(
    run: Run,
    preconditions: Sequence[Condition],
    expect: Sequence[Condition] | None,
    measured: Metrics | None = None,
    among_many: bool = False,
) -> Verdict:
    """Apply the rules described in `Verdict`. Pass the metrics as `measured` to avoid recomputing them.

    A right-censored duration can still decide an expectation: "< 1s" is false for a run that ended after 20 s
    without a leader. If `expect` is None, the expectations are unknown and the run cannot pass. If the run is
    `among_many`, conditions on percentiles are left to their `Summary`.

    Raises:
        KeyError: A condition names an unknown metric.
    """
    values = Metrics(run) if measured is None else measured
    stated = expect or ()
    reached = tuple(_outcome_in(values, condition) for condition in preconditions)
    expected = tuple(_outcome_in(values, each) for each in stated if not (among_many and each.percentile))
    violations = tuple(values.facts.of(Violated))
    unexpected = _unexpected_violations(stated, violations)
    harms = list(_harms(values))

    failures = [*unexpected.values(), *_unexpected(stated, harms)]
    if values["recovery_timeouts"]:
        failures += _unexpected(stated, [(("recovery_timeouts",), "recovery-overdue")])
    if any(outcome.ok is False for outcome in expected):
        failures.append("expectation-failed")

    doubts = ["expectations-unknown"] if expect is None else []
    doubts += [*_unexpected(stated, _doubts(values)), *_unchecked(values, stated)]
    if not all(outcome.ok for outcome in reached):
        doubts.append("precondition-failed")
    if any(outcome.ok is None for outcome in expected):
        doubts.append("expectation-undecided")

    was_unsafe = harms or any(_code_of(violation) in _UNSAFE_VIOLATIONS for violation in violations)
    safety = "unsafe_as_expected" if was_unsafe else "pass"
    status = cast(Status, decide([safety, not failures, None if doubts else True]))
    reasons = tuple(dict.fromkeys((*failures, *doubts)))
    return Verdict(status, expected, reached, violations, tuple(unexpected), reasons)


_UNSAFE_VIOLATIONS = ("invariant-violated", "assumption-broken", "stale-write")


def violation_code(property: str, is_beyond_assumptions: bool) -> str:
    """Return the code of the finding that reports the violation of a property, or "" if none does.

    A protocol promises nothing beyond its assumptions. What matters then is the harm, and two nodes that
    consider themselves leader, or a late write, are judged as split brain and as stale writes.
    """
    if is_beyond_assumptions and property in ("exclusive_leadership", "stale_write", *LIVENESS):
        return ""
    if property in LIVENESS:
        return "liveness-violated"
    if property == "stale_write":
        return "stale-write"
    if property in ("uncaught_exception", "exception"):
        return "uncaught-exception"
    return "assumption-broken" if is_beyond_assumptions else "invariant-violated"


def _code_of(violation: Violated) -> str:
    return violation_code(violation.property, bool(violation.broken_assumption))


def _harms(values: Metrics) -> Iterator[tuple[tuple[str, ...], str]]:
    """Yield what is unsafe in addition to violations: the metrics that state it, and its code."""
    for name, code in (
        ("same_term", "same-term"),
        ("lost_writes", "lost-write"),
        ("stale_writes", "stale-write"),
    ):
        if values[name]:
            yield (name,), code
    start = values.facts.start
    if values["split_brain_incidents"] and not (start.fenced and start.resources):
        yield ("split_brain_incidents", "split_brain_time"), "split-brain"


def _doubts(values: Metrics) -> Iterator[tuple[tuple[str, ...], str]]:
    """Yield what makes a run inconclusive unless it is expected, as `_harms` does."""
    first_ns = values.facts.first_leader_ns
    if values["not_recovered"]:
        yield ("not_recovered",), "no-leader" if first_ns is None else "not-recovered"
    elif first_ns is not None and first_ns > values.facts.start.duration_ns:
        yield ("not_recovered", "startup_time"), "no-leader"
    if values["detail.missed_faults"]:
        yield ("detail.missed_faults",), "fault-missed"


def _unchecked(values: Metrics, stated: Sequence[Condition]) -> Iterator[str]:
    """Yield the codes for the checks that did not take place."""
    if values.facts.run.level == "off":
        yield "invariants-not-checked"
    # A scenario may use `liveness:` in order to show that there is no recovery without a quorum.
    demands_no_leader = any(each.metric == "not_recovered" and each.demands_presence for each in stated)
    if values.facts.end.skipped and not demands_no_leader:
        yield "liveness-not-checked"


def _unexpected(
    stated: Sequence[Condition], problems: Iterable[tuple[tuple[str, ...], str]]
) -> Iterator[str]:
    """Yield the codes of the problems that the conditions neither name nor demand in another form."""
    # An upper limit on a percentile says nothing about single runs, so it allows no harm in them.
    named = {each.metric for each in stated if not each.percentile or each.demands_presence}
    demanded = {condition.metric for condition in stated if condition.demands_presence}
    for metrics, code in problems:
        violations = [VIOLATION_PREFIX + name for name, shown in _REVEALED_BY.items() if metrics[0] in shown]
        if named.isdisjoint(metrics) and demanded.isdisjoint([*violations, *_IMPLIED_BY.get(metrics[0], ())]):
            yield code


def _unexpected_violations(stated: Sequence[Condition], violations: Sequence[Violated]) -> dict[str, str]:
    """Return the code for each violated property that fails the run. Bugs of the protocol come first."""
    codes: dict[str, str] = {}
    for violation in sorted(violations, key=lambda each: bool(each.broken_assumption)):
        if (code := _code_of(violation)) and not _allows(stated, violation):
            codes.setdefault(violation.property, code)
    return codes


def _allows(stated: Sequence[Condition], violation: Violated) -> bool:
    """Return whether a condition demands a violation, or allows it by its name."""
    own = VIOLATION_PREFIX + violation.property
    counted_by = BEYOND_ASSUMPTIONS if violation.broken_assumption else "detail.violations"
    revealing = (own, counted_by, *_REVEALED_BY.get(violation.property, ()))
    for condition in stated:
        if condition.demands_presence and condition.metric in revealing:
            return True
        if condition.allows_any and condition.metric == own:
            return True
        if (
            violation.property == "stale_write"
            and condition.metric == "stale_writes"
            and condition.allows_any
        ):
            return True
        if violation.broken_assumption and condition.metric == BEYOND_ASSUMPTIONS:
            return True
    return False


def _outcome_in(values: Metrics, condition: Condition) -> ConditionOutcome:
    if condition.percentile and PERCENTILES[condition.percentile][1] > 1:
        return ConditionOutcome(condition, None, None)
    if condition.metric in TIMES:
        lines = _by_line(values, condition.metric)
        return outcome_of_percentile(condition, largest(lines, condition.percentile or "max"))
    if condition.metric == "stale_writes" and not _has_judged_all_writes(values):
        return outcome_of(condition, None, values["stale_writes"] or None)
    if is_unfinished(values, condition.metric):
        return outcome_of(condition, None, values[condition.metric])
    outcome = outcome_of(condition, values[condition.metric], values.at_least(condition.metric))
    if values.facts.may_miss_outages:
        outcome = allowing_for_missed_outages(outcome)
    if outcome.ok is None and condition.metric == linearizability.METRIC:
        history = values.facts.client_history
        if isinstance(history, linearizability.Undecided):
            return replace(outcome, obstacle=history.reason)
    return outcome


def _by_line(values: Metrics, metric: str) -> list[Distribution]:
    """Return the times of a run's leader changes, in the lines of `Runs.by_fault`."""
    times: dict[tuple[object, ...], list[Observed]] = {}
    for change in values.facts.leader_changes:
        if observed := change.observed(metric):
            cause = change.fault.fault if change.fault else change.cause
            line = cause, change.blocked_ns > 0, change.from_last_contact
            times.setdefault(line, []).append(observed)
    return [Distribution(metric, "seconds", {values.facts.start.seed: each}) for each in times.values()]


def _has_judged_all_writes(values: Metrics) -> bool:
    """Return whether any write reached a store, and none of a replaced leader is still on its way."""
    has_writes = values["detail.writes.accepted"] or values["detail.writes.refused"]
    return bool(has_writes) and not values["detail.at_end.pending_writes"]


def allowing_for_missed_outages(outcome: ConditionOutcome) -> ConditionOutcome:
    """Return an outcome as undecided if outages that only a workload would have shown could change it."""
    condition, worst = outcome.condition, NEEDS_WORKLOAD.get(outcome.condition.metric)
    if worst is None or outcome.measured is None:
        return outcome
    return replace(outcome, ok=_decided(condition, outcome.measured, worst))


def outcome_of_percentile(condition: Condition, observed: Observed | None) -> ConditionOutcome:
    """Check a condition against a percentile, which may be censored or unknown."""
    if observed is None:
        return outcome_of(condition, None, None)
    if observed.censored:
        return outcome_of(condition, None, observed.value)
    return outcome_of(condition, observed.value, None)


def outcome_of(condition: Condition, measured: float | None, at_least: float | None) -> ConditionOutcome:
    """Check a condition against a value or, if that is None, against its lower bound."""
    if measured is not None:
        return ConditionOutcome(condition, measured, condition.holds(measured))
    decided = condition.allows_any or (None if at_least is None else _decided(condition, at_least))
    return ConditionOutcome(condition, None, decided, at_least)


def _decided(condition: Condition, known: float, extreme: float = math.inf) -> bool | None:
    """Return whether `condition` holds for all values between two, or None if only some satisfy it."""
    lowest, highest = sorted((known, extreme))
    if condition.operator in ("==", "!=") and lowest <= condition.value <= highest and lowest < highest:
        return None
    holds = condition.holds(lowest)
    return holds if holds == condition.holds(highest) else None


# Assumptions -------------------------------------------------------------------------------------

_SECONDS = ("s", 1_000_000_000)
_UNITS = {"clock_rate": ("ppm", 1000), "clock_error": _SECONDS, "pause": _SECONDS, "delay": _SECONDS}
"""For each limit: the unit shown to users, and its size in the unit of the trace (ppb or ns)."""


@dataclass(frozen=True, slots=True)
class BoundHeld:
    """One limit of the fault model and its worst value in a run: a row of the `assumptions` table."""

    bound: str
    unit: str
    assumed: float | None
    must_tolerate: float | None
    measured: float
    worst_of: str
    exceeded_by: float | None


def bounds(records: Sequence[Record]) -> list[BoundHeld]:
    """Return the limits that the protocol assumes or `must_tolerate:` sets, with the measured values."""
    return [_held(record) for record in records if type(record) is BoundMeasured]


def _held(record: BoundMeasured) -> BoundHeld:
    unit, scale = _UNITS[record.bound]
    assumed, must_tolerate = (
        None if limit is None else limit / scale for limit in (record.assumed, record.must_tolerate)
    )
    beyond = 0 if record.assumed is None else max(0, record.measured - record.assumed)
    measured = record.measured / scale
    return BoundHeld(
        record.bound, unit, assumed, must_tolerate, measured, record.worst_of, beyond / scale or None
    )
