"""Decide whether a run passes, fails or is inconclusive.

A run that checked nothing does not pass. It is inconclusive if a precondition does not hold, or if an
expectation had nothing to measure.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Literal

from analysis.measures.metrics import Metrics
from sim.trace.expectation import VIOLATION_PREFIX, Condition
from sim.trace.records import LOST_STATE, BoundMeasured, Record, Violated
from sim.trace.run_data import Run

Status = Literal["pass", "fail", "inconclusive"]

_ALWAYS_FAILING: dict[str, tuple[str, ...]] = {
    "stale_writes": ("stale_write", "fencing"),
    "lost_writes": tuple(sorted(LOST_STATE)),
    "same_term": ("election_safety",),
}
"""The metrics that fail a run whatever the protocol guarantees, and the properties that each reflects."""
ALWAYS = tuple(_ALWAYS_FAILING)
"""The metrics that are checked in every run that measures them."""

_SHOWN_BY: dict[str, tuple[str, ...]] = {
    "exclusive_leadership": (
        "split_brain_time",
        "split_brain_incidents",
        "detail.overlaps",
        "detail.overlaps.total",
        "detail.overlaps.longest",
    ),
    **{name: (metric,) for metric, violated in _ALWAYS_FAILING.items() for name in violated},
}
"""For each property, the metrics that reveal its violation, in addition to the counts of violations."""


@dataclass(frozen=True, slots=True)
class Outcome:
    """The result of checking one condition of `preconditions:` or `expect:`.

    Attributes:
        condition: The metric and what was required of it.
        measured: The metric's value in its unit, or None if it was not measured.
        ok: Whether the condition holds, or None if that cannot be decided.
        at_least: A lower bound in seconds, if `measured` is None because the run ended too early. The bound
            may be enough to decide the condition.
    """

    condition: Condition
    measured: float | int | None
    ok: bool | None
    at_least: float | None = None

    def __str__(self) -> str:
        if self.measured is not None:
            result = f"measured {self.measured:g}"
        elif self.at_least is not None:
            result = f"not reached by the end of the run, at least {self.at_least:g}"
        else:
            result = "nothing was measured"
        return f"{self.condition.metric} {self.condition.text}: {result}"


@dataclass(frozen=True, slots=True)
class Verdict:
    """Whether a run passed, and why. `Result.verdict` returns it.

    A run fails if an expectation does not hold, or if a property was violated while the protocol's
    assumptions held. It also fails on stale writes, lost writes or two leaders in one term. `expect:` can
    allow any of these. Otherwise the run is inconclusive if a precondition does not hold or an expectation
    had nothing to measure.

    Attributes:
        status: "pass", "fail" or "inconclusive".
        expectations: The outcome of each condition in `expect:`. An outcome has the `condition`, the
            `measured` value, `ok` (None if undecided), and `at_least`, as in `Metrics.at_least`.
        preconditions: The outcome of each condition in `preconditions:`.
        violations: All violations of properties, including those after an assumption was broken.
        reasons: One sentence for each reason why the run did not pass, most serious first.

    Example:
        >>> from leadersim import examples
        >>> verdict = examples.split_brain().verdict
        >>> verdict.status, verdict.reasons
        ('fail', ('stale_writes is 1, expected 0',))
    """

    status: Status
    expectations: tuple[Outcome, ...]
    preconditions: tuple[Outcome, ...]
    violations: tuple[Violated, ...]
    reasons: tuple[str, ...]


def judge(
    run: Run,
    preconditions: Sequence[Condition],
    expect: Sequence[Condition] | None,
    measured: Metrics | None = None,
) -> Verdict:
    """Apply the rules described in `Verdict`. Pass the metrics as `measured` to avoid recomputing them.

    A right-censored duration can still decide an expectation: "< 1s" is false for a run that ended after 20 s
    without a leader. If `expect` is None, the expectations are unknown and the run cannot pass.

    Raises:
        KeyError: A condition names an unknown metric.
    """
    values = Metrics(run) if measured is None else measured
    reached = tuple(_outcome(condition, values) for condition in preconditions)
    expected = tuple(_outcome(condition, values) for condition in expect or ())
    violations = tuple(record for record in run.records if type(record) is Violated)
    failures = [*_unexpected(violations, expect or ()), *_unexpected_anomalies(values, expect or ())]
    failures += [f"expected {outcome}" for outcome in expected if outcome.ok is False]
    doubts = ["the expectations of this run are unknown"] if expect is None else []
    doubts += [f"never reached {outcome}" for outcome in reached if not outcome.ok]
    doubts += [f"compared nothing: {outcome}" for outcome in expected if outcome.ok is None]
    status: Status = "fail" if failures else "inconclusive" if doubts else "pass"
    return Verdict(status, expected, reached, violations, (*failures, *doubts))


def _outcome(condition: Condition, values: Metrics) -> Outcome:
    measured = values[condition.metric]
    if measured is not None:
        return Outcome(condition, measured, condition.holds(measured))
    at_least = values.at_least(condition.metric)
    decided = condition.allows_any or (None if at_least is None else _decided(condition, at_least))
    return Outcome(condition, None, decided, at_least)


def _decided(condition: Condition, at_least: float) -> bool | None:
    """Return whether `condition` holds for values from `at_least` up, or None if only some satisfy it."""
    if condition.operator in ("==", "!=") and condition.value >= at_least:
        return None
    lowest = condition.holds(at_least)
    return lowest if lowest == condition.holds(math.inf) else None


def _unexpected(violations: Sequence[Violated], expect: Sequence[Condition]) -> list[str]:
    """Describe each violation that `expect` neither demands nor allows by the name of its property."""
    demanded = {condition.metric for condition in expect if condition.demands_presence}
    allowed = {condition.metric for condition in expect if condition.allows_any}
    return [
        f"{violation.property} violated at {violation.at_ns / 1e9:.6f} s"
        + (f" ({', '.join(violation.nodes)})" if violation.nodes else "")
        + f": {violation.evidence}"
        for violation in violations
        if not violation.broken_assumption
        and demanded.isdisjoint(_shown_by(violation.property))
        and VIOLATION_PREFIX + violation.property not in allowed
    ]


def _unexpected_anomalies(values: Metrics, expect: Sequence[Condition]) -> Iterator[str]:
    """Describe each metric of `ALWAYS` that is above zero although `expect` does not mention it."""
    named = {condition.metric for condition in expect}
    demanded = {condition.metric for condition in expect if condition.demands_presence}
    for metric, violated in _ALWAYS_FAILING.items():
        shown_by = [VIOLATION_PREFIX + name for name in violated]
        if metric not in named and demanded.isdisjoint(shown_by) and values[metric]:
            yield f"{metric} is {values[metric]:g}, expected 0"


def _shown_by(name: str) -> tuple[str, ...]:
    return ("detail.violations", VIOLATION_PREFIX + name, *_SHOWN_BY.get(name, ()))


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
