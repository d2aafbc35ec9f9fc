"""Check the conditions of `preconditions:` and `expect:` against the metrics of a run."""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from typing import Any

from analysis.measures import linearizability
from analysis.measures.clipping import Doubt, measure_clipping
from analysis.measures.columns import by_line, table_rows, times_of
from analysis.measures.distribution import Observed, largest
from analysis.measures.election_time import TIMES
from analysis.measures.metrics import Metrics, format_metric, is_unfinished
from protocols.api import SECOND
from sim.trace.expectation import PERCENTILES, Condition
from sim.trace.records import ReadsChecked

_COUNTS_OF_A_FAST_LEADER = ("detail.anomalies.admitted_over_limit", "detail.anomalies.early_starts")
_NEGLIGIBLE_GAIN_S = 0.01
"""By default, a job may start ten times this early, and requests are five times this far apart."""


@dataclass(frozen=True, slots=True)
class ConditionOutcome:
    """The result of checking one condition of `preconditions:` or `expect:`.

    Attributes:
        condition: The metric and what was required of it.
        measured: The metric's value in its unit, or None if it was not measured.
        ok: Whether the condition holds, or None if that cannot be decided.
        at_least: A lower bound, if `measured` is None because the run ended too early. The bound may be
            enough to decide the condition.
        reason: Why a history of operations could not be checked for linearizability, or "".
        doubt: Why the measured value does not decide the condition, as the code of a finding, or None.
    """

    condition: Condition
    measured: float | int | None
    ok: bool | None
    at_least: float | None = None
    reason: str = ""
    doubt: Doubt | None = None

    @property
    def word(self) -> str:
        """The outcome in a word or two: "met", "not met" or "undecided"."""
        return {True: "met", False: "not met", None: "undecided"}[self.ok]

    @property
    def text(self) -> str | None:
        """The measured value in the notation of a scenario file, or None if there is none."""
        if self.at_least is not None:
            return f"> {format_metric(self.condition.metric, self.at_least)}"
        return None if self.measured is None else format_metric(self.condition.metric, self.measured)

    def as_dict(self) -> dict[str, Any]:
        """Return the outcome as JSON values."""
        condition = self.condition
        values = {"measured": self.measured, "at_least": self.at_least, "ok": self.ok}
        return {"metric": condition.name, "expected": condition.text, **values}


def outcome_in(metrics: Metrics, condition: Condition) -> ConditionOutcome:
    """Check a condition against one run."""
    if condition.percentile and PERCENTILES[condition.percentile][1] > 1:
        return ConditionOutcome(condition, None, None)
    if condition.metric in TIMES:
        lines = by_line(table_rows(metrics.facts, "leader_changes")).values()
        distributions = (times_of(rows, condition.metric) for rows in lines)
        times = [distribution for distribution in distributions if distribution.runs]
        return outcome_of_percentile(condition, largest(times, condition.percentile or "max"))
    if condition.metric == "stale_writes" and not _has_judged_all_writes(metrics):
        return outcome_of(condition, None, metrics["stale_writes"] or None)
    if condition.metric == "stale_reads" and any(reads.obstacle for reads in metrics.facts.of(ReadsChecked)):
        return outcome_of(condition, None, metrics["stale_reads"])
    if is_unfinished(metrics, condition.metric):
        return outcome_of(condition, None, metrics[condition.metric])
    outcome = outcome_of(condition, metrics[condition.metric], metrics.at_least(condition.metric))
    if outcome.ok:
        outcome = allow_for(_find_unseen_anomalies(metrics, condition.metric), outcome)
    if outcome.measured is not None:
        worst = measure_clipping(metrics.facts).find_worst(condition.metric, outcome.measured)
        outcome = allow_for(worst, outcome)
    if outcome.ok is None and condition.metric == linearizability.METRIC:
        history = metrics.facts.client_history
        if isinstance(history, linearizability.Undecided):
            return replace(outcome, reason=history.reason)
    return outcome


def _find_unseen_anomalies(metrics: Metrics, metric: str) -> Iterator[tuple[Doubt, float]]:
    """Yield each reason why the run could not show an anomaly, with the worst value that it could hide."""
    if counts_anomalies_of_nothing(metrics, metric):
        yield "nothing-to-count", math.inf
    # What the leader's clock would have gained, had it been fast by the bound of the drift instead of slow.
    # This is an upper bound: the warm-up counts only with NTP, of which the records know nothing.
    start = metrics.facts.start
    gain_s = start.drift_bound_ppb * 1e-9 * (start.warm_up_ns + start.duration_ns) / SECOND
    if gain_s > _NEGLIGIBLE_GAIN_S and metric == "detail.anomalies.early_start.max":
        yield "needs-fast-leader", gain_s + (metrics[metric] or 0)
    elif gain_s > _NEGLIGIBLE_GAIN_S and metric in _COUNTS_OF_A_FAST_LEADER:
        yield "needs-fast-leader", math.inf


def counts_anomalies_of_nothing(metrics: Metrics, metric: str) -> bool:
    """Return whether a count of anomalies is 0 in a run whose external store received no write."""
    start = metrics.facts.start
    if not start.resources or start.replication or not metric.startswith("detail.anomalies"):
        return False
    return not any(metrics[name] for name in (metric, "detail.writes.accepted", "detail.writes.refused"))


def _has_judged_all_writes(metrics: Metrics) -> bool:
    """Return whether any write reached a store, and none of a replaced leader is still on its way."""
    has_writes = metrics["detail.writes.accepted"] or metrics["detail.writes.refused"]
    return bool(has_writes) and not metrics["detail.at_end.pending_writes"]


def allow_for(worst_values: Iterable[tuple[Doubt, float]], outcome: ConditionOutcome) -> ConditionOutcome:
    """Return an outcome as undecided if one of the values that its metric could have would change it."""
    for doubt, worst in worst_values:
        if outcome.measured is not None and _decide(outcome.condition, outcome.measured, worst) is None:
            return replace(outcome, ok=None, doubt=doubt)
    return outcome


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
    decided = condition.allows_any or (None if at_least is None else _decide(condition, at_least))
    return ConditionOutcome(condition, None, decided, at_least)


def _decide(condition: Condition, known: float, extreme: float = math.inf) -> bool | None:
    """Return whether `condition` holds for all values between two, or None if only some satisfy it."""
    lowest, highest = sorted((known, extreme))
    if condition.operator in ("==", "!=") and lowest <= condition.value <= highest and lowest < highest:
        return None
    holds = condition.holds(lowest)
    return holds if holds == condition.holds(highest) else None
