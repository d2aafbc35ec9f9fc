"""Decide whether a run passes, fails or is inconclusive.

A run that checked nothing does not pass. `Verdict` lists the rules.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any, Literal

from analysis import linearizability
from analysis.formatting import format_duration
from analysis.measures.distribution import Distribution, Observed, largest
from analysis.measures.leader_changes import TIMES
from analysis.measures.metrics import Metrics, format_metric
from sim.trace.expectation import PERCENTILES, VIOLATION_PREFIX, Condition
from sim.trace.records import LOST_STATE, BoundMeasured, Record, Violated
from sim.trace.run_data import Run

Status = Literal["pass", "fail", "inconclusive"]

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
        condition = self.condition
        return f"{condition.name} is {self.result}, expected {condition.text}"

    def as_dict(self) -> dict[str, Any]:
        """Return the outcome as JSON values."""
        condition = self.condition
        values = {"measured": self.measured, "at_least": self.at_least, "ok": self.ok}
        return {"metric": condition.name, "expected": condition.text, **values}

    @property
    def result(self) -> str:
        """The measured value, its lower bound, or why there is none."""
        condition = self.condition
        if self.measured is not None:
            return format_metric(condition.metric, self.measured)
        if self.at_least is not None:
            return f"> {format_metric(condition.metric, self.at_least)} (not recovered)"
        needed = PERCENTILES[condition.percentile][1] if condition.percentile else 1
        each = " for each fault" if condition.metric in TIMES else ""
        return "not measured" + (f" (it needs {needed} runs with a value{each})" if needed > 1 else "")


@dataclass(frozen=True, slots=True)
class Verdict:
    """Whether a run passed, and why. `Result.verdict` returns it.

    Unless `expect:` names the metric, a run fails on any of these:

    - an invariant that was violated while the protocol's assumptions held;
    - a stale write, a lost write, or two leaders in one term;
    - split brain, unless the store checks fencing tokens;
    - no effective leader within the recovery bound, although no fault prevented one (`recovery_timeouts`).
      The bound is ten times the protocol's longest timer, or the deadline of `liveness:`.

    It also fails if an expectation does not hold. Otherwise it is inconclusive if a fault that is not random
    struck but never hit a node, if it ends without a leader (`not_recovered`), if a precondition does not
    hold, or if an expectation had nothing to measure.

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
        ('fail', ('stale_writes is 1, expected 0', 'split brain for 2.8 s without fencing'))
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
    conditions = [condition for condition in expect or () if not (among_many and condition.percentile)]
    reached = tuple(_outcome_in(values, condition) for condition in preconditions)
    expected = tuple(_outcome_in(values, condition) for condition in conditions)
    violations = tuple(values.facts.of(Violated))
    stated = expect or ()
    failures = [*_violated(violations, stated), *_unexpected(stated, _failures(values))]
    failures += [str(outcome) for outcome in expected if outcome.ok is False]
    doubts = ["the expectations of this run are unknown"] if expect is None else []
    doubts += _unexpected(stated, _doubts(values))
    doubts += [f"precondition not met: {outcome}" for outcome in reached if not outcome.ok]
    doubts += [_why_undecided(outcome, values) for outcome in expected if outcome.ok is None]
    status: Status
    if failures:
        status = "fail"
    elif doubts:
        status = "inconclusive"
    else:
        status = "pass"
    return Verdict(status, expected, reached, violations, (*failures, *doubts))


def _failures(values: Metrics) -> Iterator[tuple[tuple[str, ...], str]]:
    """Yield what fails a run unless it is expected: the metrics that state it, and the reason."""
    for name in ("same_term", "stale_writes", "lost_writes"):
        if values[name]:
            yield (name,), f"{name} is {values[name]:,}, expected 0"
    start = values.facts.start
    if values["split_brain_incidents"] and not (start.fenced and start.resources):
        lasted = format_duration((values["split_brain_time"] or 0) * 1e9)
        yield ("split_brain_incidents", "split_brain_time"), f"split brain for {lasted} without fencing"
    if values["recovery_timeouts"]:
        bound = format_duration(start.recovery_bound_ns)
        yield ("recovery_timeouts",), f"no leader within {bound}, although no fault prevented one"


def _doubts(values: Metrics) -> Iterator[tuple[tuple[str, ...], str]]:
    """Yield what makes a run inconclusive unless it is expected, as `_failures` does."""
    first_ns = values.facts.first_leader_ns
    if values["not_recovered"]:
        yield ("not_recovered",), "the run ended without a leader"
    elif first_ns is not None and first_ns > values.facts.start.duration_ns:
        yield ("not_recovered", "startup_time"), "the first leader came after the scenario's duration"
    if values["detail.missed_faults"]:
        yield ("detail.missed_faults",), "a fault hit no node"


def _why_undecided(outcome: Outcome, values: Metrics) -> str:
    if outcome.condition.metric == linearizability.METRIC:
        history = values.facts.client_history
        if isinstance(history, linearizability.Undecided):
            return f"linearizability cannot be checked: {history.reason}"
    if outcome.condition.metric in TIMES and outcome.at_least is None and values["detail.untimed_changes"]:
        return f"{outcome}; the leader changed, but no fault is known to have begun that"
    return str(outcome)


def _unexpected(
    stated: Sequence[Condition], problems: Iterable[tuple[tuple[str, ...], str]]
) -> Iterator[str]:
    """Yield the reasons of the problems that the conditions neither name nor demand in another form."""
    named = {condition.metric for condition in stated}
    demanded = {condition.metric for condition in stated if condition.demands_presence}
    for metrics, reason in problems:
        violations = [VIOLATION_PREFIX + name for name, shown in _REVEALED_BY.items() if metrics[0] in shown]
        if named.isdisjoint(metrics) and demanded.isdisjoint([*violations, *_IMPLIED_BY.get(metrics[0], ())]):
            yield reason


def _violated(violations: Sequence[Violated], stated: Sequence[Condition]) -> Iterator[str]:
    """Describe each violated property that the conditions neither demand nor allow by its name."""
    demanded = {condition.metric for condition in stated if condition.demands_presence}
    allowed = {condition.metric for condition in stated if condition.allows_any}
    by_property: dict[str, list[Violated]] = {}
    for violation in violations:
        if not violation.broken_assumption:
            by_property.setdefault(violation.property, []).append(violation)
    for name, (first, *others) in by_property.items():
        own = VIOLATION_PREFIX + name
        if own not in allowed and demanded.isdisjoint(
            ("detail.violations", own, *_REVEALED_BY.get(name, ()))
        ):
            times = f"{len(others) + 1} times, first " if others else ""
            by = f" by {', '.join(first.nodes)}" if first.nodes else ""
            yield f"{name} violated {times}at {first.at_ns / 1e9:.1f} s{by}: {first.evidence}"


def _outcome_in(values: Metrics, condition: Condition) -> Outcome:
    if condition.percentile and PERCENTILES[condition.percentile][1] > 1:
        return Outcome(condition, None, None)
    if condition.percentile and condition.metric in TIMES:
        return outcome_of_percentile(
            condition, largest(_by_fault(values, condition.metric), condition.percentile)
        )
    if condition.metric == "split_brain_time" and values["detail.at_end.split_brain"]:
        return outcome_of(condition, None, values[condition.metric])
    return outcome_of(condition, values[condition.metric], values.at_least(condition.metric))


def _by_fault(values: Metrics, metric: str) -> list[Distribution]:
    """Return the times of a run's leader changes, for each fault that caused any."""
    times: dict[int, list[Observed]] = {}
    for change in values.facts.leader_changes:
        observed = change.observed(metric)
        if change.fault and observed:
            times.setdefault(change.fault.fault, []).append(observed)
    return [Distribution(metric, "seconds", {values.facts.start.seed: each}) for each in times.values()]


def outcome_of_percentile(condition: Condition, observed: Observed | None) -> Outcome:
    """Check a condition against a percentile, which may be censored or unknown."""
    if observed is None:
        return outcome_of(condition, None, None)
    if observed.censored:
        return outcome_of(condition, None, observed.value)
    return outcome_of(condition, observed.value, None)


def outcome_of(condition: Condition, measured: float | None, at_least: float | None) -> Outcome:
    """Check a condition against a value or, if that is None, against its lower bound."""
    if measured is not None:
        return Outcome(condition, measured, condition.holds(measured))
    decided = condition.allows_any or (None if at_least is None else _decided(condition, at_least))
    return Outcome(condition, None, decided, at_least)


def _decided(condition: Condition, at_least: float) -> bool | None:
    """Return whether `condition` holds for values from `at_least` up, or None if only some satisfy it."""
    if condition.operator in ("==", "!=") and condition.value >= at_least:
        return None
    lowest = condition.holds(at_least)
    return lowest if lowest == condition.holds(math.inf) else None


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
