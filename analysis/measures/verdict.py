"""Pass, fail or inconclusive: what a scenario asked for, and a protocol assumes, against what was measured.

A run that compared nothing does not pass. It is inconclusive if it never reached what the scenario is about,
or if an expectation had nothing to measure.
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

_DAMAGE: dict[str, tuple[str, ...]] = {
    "stale_writes": ("stale_write", "fencing"),
    "lost_writes": tuple(sorted(LOST_STATE)),
    "same_term": ("election_safety",),
}
"""What fails a run whatever was promised, and the properties that it violates."""
ALWAYS = tuple(_DAMAGE)
"""The metrics that every run is judged by, if it measures them."""

_SHOWN_BY: dict[str, tuple[str, ...]] = {
    "exclusive_leadership": (
        "split_brain_time",
        "split_brain_incidents",
        "detail.overlaps",
        "detail.overlaps.total",
        "detail.overlaps.longest",
    ),
    **{name: (metric,) for metric, violated in _DAMAGE.items() for name in violated},
}
"""The metrics, beside the count of violations, that show the violation of a property."""


@dataclass(frozen=True, slots=True)
class Outcome:
    """A line of `preconditions:` or `expect:`, and its result.

    ok: None if there was nothing to compare. at_least: a lower limit, in the metric's unit, where `measured`
    is None because the run ended too early. It may decide the comparison.
    """

    condition: Condition
    measured: float | int | None
    ok: bool | None
    at_least: float | None = None

    def __str__(self) -> str:
        if self.measured is not None:
            found = f"measured {self.measured:g}"
        elif self.at_least is not None:
            found = f"not reached by the end of the run, at least {self.at_least:g}"
        else:
            found = "nothing was measured"
        return f"{self.condition.metric} {self.condition.text}: {found}"


@dataclass(frozen=True, slots=True)
class Verdict:
    """The verdict on a run. `violations` are all of them, also those after an assumption was broken.

    reasons: a sentence for each thing that keeps the run from passing, the gravest first.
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
    """Return the verdict on a run; `measured` are its metrics, if they are at hand.

    A run fails if a property was violated while the protocol's assumptions held, and no line of `expect`
    demands or allows that violation. Stale writes, lost writes and two leaders in one term fail it in any
    case, unless `expect` demands them. It also fails if an expectation does not hold. Otherwise it is
    inconclusive if a line of `preconditions` does not hold, or if an expectation had nothing to measure. An election
    time that is not known may still decide an expectation: "below 1 s" is false of a run without a leader
    for 20 s. Where `expect` is None, nothing says what was expected, and the run does not pass.

    Raises:
        KeyError: a condition names no metric.
    """
    values = Metrics(run) if measured is None else measured
    reached = tuple(_outcome(condition, values) for condition in preconditions)
    expected = tuple(_outcome(condition, values) for condition in expect or ())
    violations = tuple(record for record in run.records if type(record) is Violated)
    failures = [*_unexpected(violations, expect or ()), *_damage(values, expect or ())]
    failures += [f"expected {outcome}" for outcome in expected if outcome.ok is False]
    doubts = ["nothing says what was expected of this run"] if expect is None else []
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
    """Return True if `condition` holds of all values from `at_least` on, False: of none, None: of some."""
    if condition.operator in ("==", "!=") and condition.value >= at_least:
        return None
    lowest = condition.holds(at_least)
    return lowest if lowest == condition.holds(math.inf) else None


def _unexpected(violations: Sequence[Violated], expect: Sequence[Condition]) -> list[str]:
    """Return a sentence for each violation that no line of `expect` demands, or allows by its own name."""
    demanded = {condition.metric for condition in expect if condition.demands_presence}
    allowed = {condition.metric for condition in expect if condition.allows_any}
    return [
        f"{found.property} violated at {found.at_ns / 1e9:.6f} s"
        + (f" ({', '.join(found.nodes)})" if found.nodes else "")
        + f": {found.evidence}"
        for found in violations
        if not found.broken_assumption
        and demanded.isdisjoint(_shown_by(found.property))
        and VIOLATION_PREFIX + found.property not in allowed
    ]


def _damage(values: Metrics, expect: Sequence[Condition]) -> Iterator[str]:
    """Yield a sentence for each damage that no line of `expect` speaks of."""
    named = {condition.metric for condition in expect}
    demanded = {condition.metric for condition in expect if condition.demands_presence}
    for metric, violated in _DAMAGE.items():
        shown_by = [VIOLATION_PREFIX + name for name in violated]
        if metric not in named and demanded.isdisjoint(shown_by) and values[metric]:
            yield f"{metric} is {values[metric]:g}, expected 0"


def _shown_by(name: str) -> tuple[str, ...]:
    return ("detail.violations", VIOLATION_PREFIX + name, *_SHOWN_BY.get(name, ()))


# Assumptions -------------------------------------------------------------------------------------

_LENGTH = ("s", 1_000_000_000)
_UNITS = {"clock_rate": ("ppm", 1000), "clock_error": _LENGTH, "pause": _LENGTH, "delay": _LENGTH}
"""Of each bound: its unit, and how many of the record's units make one."""


@dataclass(frozen=True, slots=True)
class BoundHeld:
    """One bound of a run, in `unit` ("ppm" or "s"); None where nothing is assumed or granted.

    exceeded_by: how far the worst was beyond what the protocol assumes; None if it was not.
    """

    bound: str
    unit: str
    assumed: float | None
    granted: float | None
    measured: float
    worst_of: str
    exceeded_by: float | None


def bounds(records: Sequence[Record]) -> list[BoundHeld]:
    """Return the bounds that the protocol assumes, or the scenario grants, and what was measured."""
    return [_held(record) for record in records if type(record) is BoundMeasured]


def _held(record: BoundMeasured) -> BoundHeld:
    unit, scale = _UNITS[record.bound]
    assumed, granted = (None if each is None else each / scale for each in (record.assumed, record.granted))
    beyond = 0 if record.assumed is None else max(0, record.measured - record.assumed)
    measured = record.measured / scale
    return BoundHeld(record.bound, unit, assumed, granted, measured, record.worst_of, beyond / scale or None)
