"""The metrics of a run: the name, unit, description and computation of each.

To add a metric, write one function in this module and decorate it with `metric`. It then appears in
`leadersim show metrics`, `expect:`, sweeps, tables and reports, in the order of declaration.

Headline metrics have short names. All other names start with `detail.` and are shown with `--verbose`. A
metric is None if the run had nothing to measure, such as `failover_time` in a run without a failover.

The descriptions use the term *working leader*, which `analysis.measures.availability` defines.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import pairwise
from typing import Any, TypeVar

from analysis.formatting import format_value
from analysis.measures.availability import VIEWS, Interval, overlaps_ns, total_ns
from analysis.measures.election_phases import ELECTED, PHASES
from analysis.measures.facts import Facts
from analysis.measures.failovers import Failover
from analysis.measures.split_brain import Leadership
from analysis.measures.state_history import started
from protocols.api import SECOND
from sim.renames import rename_hint
from sim.trace.expectation import DETAIL, VIOLATION_PREFIX, MetricInfo, MetricUnit
from sim.trace.records import (
    AnomalyDetected,
    AnomalyTotal,
    Campaigned,
    FaultStarted,
    Led,
    Violated,
    WriteJudged,
)
from sim.trace.run_data import Run
from sim.workloads.registry import BUILT_IN

Value = float | int | None
LIVENESS = frozenset({"convergence", "stability"})
"""The liveness properties. `detail.violations` does not count their violations."""


@dataclass(frozen=True, slots=True)
class AtLeast:
    """A right-censored duration: the run ended before the measured interval did."""

    seconds: float


Measurement = Value | AtLeast
_Compute = TypeVar("_Compute", bound=Callable[[Facts], Measurement])


@dataclass(frozen=True, slots=True)
class Metric(MetricInfo):
    """The unit and description of a metric, and the function that computes it."""

    compute: Callable[[Facts], Measurement]


METRICS: dict[str, Metric] = {}
"""All metrics by name, as registered by `metric`."""


def metric(name: str, *, unit: MetricUnit, doc: str = "") -> Callable[[_Compute], _Compute]:
    """Return a decorator that registers a function of `Facts` as a metric.

    Args:
        name: The name in `expect:` and in tables.
        unit: The unit of the value that the function returns.
        doc: The description for users. The default is the first paragraph of the function's docstring.

    Raises:
        ValueError: A metric of that name already exists.
    """

    def register(compute: _Compute) -> _Compute:
        if name in METRICS:
            raise ValueError(f"the metric {name} is declared twice")
        summary = (compute.__doc__ or "").partition("\n\n")[0]
        summary = " ".join(summary.split()).removesuffix(".")
        METRICS[name] = Metric(unit, doc or summary[:1].lower() + summary[1:], compute)
        return compute

    return register


def headlines() -> list[str]:
    """Return the names of the metrics that are not details."""
    return [name for name in METRICS if not name.startswith(DETAIL)]


def format_metric(name: str, value: float | None) -> str:
    """Format the value of a metric in its unit. Names outside the catalogue are counts of violations."""
    return format_value(value, METRICS[name].unit if name in METRICS else "count")


class Metrics(Mapping[str, Value]):
    """A read-only mapping from metric names to their values in one run. `Result.metrics` returns it.

    `leadersim show metrics` lists the names, units and definitions. Durations are in seconds, fractions lie
    between 0 and 1, and counts are integers. A value is None if the run had nothing to measure, or if it
    ended before the measured interval did (see `at_least`). Values are computed on first access.

    `detail.violations.<property>` counts the violations of one property. It can be read for any property,
    but iteration includes it only for those that were violated. Any other unknown name raises KeyError.

    Args:
        run: The result to measure.

    Example:
        >>> from leadersim import examples
        >>> metrics = examples.three_elections().metrics
        >>> metrics["startup_time"], metrics["leader_changes"]
        (0.18, 1)
    """

    def __init__(self, run: Run) -> None:
        self.facts = Facts(run)
        self._measurements: dict[str, Measurement] = {}

    def __getitem__(self, name: str) -> Value:
        measurement = self._measure(name)
        return None if isinstance(measurement, AtLeast) else measurement

    def get(self, name: str, default: Any = None, /) -> Any:
        """Return the value of a metric, or `default` for an unknown name.

        Args:
            name: The name of a metric.
            default: What to return if there is no such metric.

        Raises:
            KeyError: The metric was renamed. Returning `default` would let old assertions pass unchecked.
        """
        return self[name] if rename_hint("metric", name) else super().get(name, default)

    def __iter__(self) -> Iterator[str]:
        yield from METRICS
        yield from sorted({VIOLATION_PREFIX + violation.property for violation in self.facts.of(Violated)})

    def __len__(self) -> int:
        return sum(1 for _ in self)

    def at_least(self, name: str) -> float | None:
        """Return a lower bound for a duration that is None because the run ended without a new leader.

        Args:
            name: The name of a metric.

        Returns:
            The seconds that had passed when the run ended, or None if the metric was not cut short.

        Example:
            >>> from leadersim import examples
            >>> metrics = examples.three_elections().metrics
            >>> metrics["failover_time"], metrics.at_least("failover_time")
            (None, 5.0)
        """
        measurement = self._measure(name) if name in METRICS else None
        return measurement.seconds if isinstance(measurement, AtLeast) else None

    def _measure(self, name: str) -> Measurement:
        if name in METRICS:
            if name not in self._measurements:
                self._measurements[name] = METRICS[name].compute(self.facts)
            return self._measurements[name]
        if not name.startswith(VIOLATION_PREFIX):
            raise KeyError(f"unknown metric '{name}'{rename_hint('metric', name)}")
        return sum(VIOLATION_PREFIX + violation.property == name for violation in self.facts.of(Violated))


Observation = tuple[int, bool]
"""A duration in nanoseconds, and whether it is right-censored."""


def _longest(observations: Iterable[Observation]) -> Measurement:
    duration_ns, censored = max(observations, default=(None, False))
    if duration_ns is None:
        return None
    return AtLeast(duration_ns / SECOND) if censored else duration_ns / SECOND


def _longest_failover(failovers: Iterable[Failover]) -> Measurement:
    return _longest((failover.duration_ns, failover.new_leader is None) for failover in failovers)


# Headline metrics --------------------------------------------------------------------------------


@metric("failover_time", unit="seconds")
def failover_time(facts: Facts) -> Measurement:
    """Longest unplanned time from one working leader to the next."""
    return _longest_failover(facts.unplanned_failovers)


@metric("election_time", unit="seconds")
def election_time(facts: Facts) -> Measurement:
    """Longest time from the start of an unplanned failover until the next leader was elected."""
    return _longest(
        (failover.duration_ns, True) if failover.election_ns is None else (failover.election_ns, False)
        for failover in facts.unplanned_failovers
        if failover.election_ns is not None or failover.new_leader is None
    )


@metric("recovery_time", unit="seconds")
def recovery_time(facts: Facts) -> Measurement:
    """Longest unplanned failover, counting only the time in which a majority was up and connected."""
    failovers = facts.unplanned_failovers
    return _longest((failover.recovery_ns, failover.new_leader is None) for failover in failovers)


@metric("handover_time", unit="seconds")
def handover_time(facts: Facts) -> Measurement:
    """Longest planned time from one working leader to the next."""
    return _longest_failover(failover for failover in facts.failovers if failover.planned)


@metric("startup_time", unit="seconds")
def startup_time(facts: Facts) -> Measurement:
    """Time from the start of the run to the first working leader."""
    return _longest([_startup(facts)])


def _startup(facts: Facts) -> Observation:
    first_ns = facts.first_worked_ns
    return (facts.duration_ns, True) if first_ns is None else (first_ns - facts.timeline.from_ns, False)


@metric("downtime", unit="seconds")
def downtime(facts: Facts) -> Value:
    """Total time without a working leader, after the first one (the whole run if there never was one)."""
    return _downtime_ns(facts) / SECOND


def _downtime_ns(facts: Facts) -> int:
    startup_ns, censored = _startup(facts)
    return startup_ns if censored else total_ns(facts.timeline.system_gaps) - startup_ns


@metric("availability", unit="fraction")
def availability(facts: Facts) -> Value:
    """Fraction of the time with a working leader, counted from the first one."""
    startup_ns, censored = _startup(facts)
    period_ns = facts.duration_ns - (0 if censored else startup_ns)
    return 1 - _downtime_ns(facts) / period_ns if period_ns else None


@metric("leader_changes", unit="count")
def leader_changes(facts: Facts) -> Value:
    """Terms whose leader differs from the previous leader (the first leader is not a change)."""
    return len(_leader_changes(facts))


def _leader_changes(facts: Facts) -> list[Leadership]:
    first_in_term: dict[int, Leadership] = {}
    for leadership in facts.leaderships:
        first_in_term.setdefault(leadership.term, leadership)
    ordered = [first_in_term[term] for term in sorted(first_in_term)]
    return [new for old, new in pairwise(ordered) if new.node != old.node]


@metric("split_brain_time", unit="seconds")
def split_brain_time(facts: Facts) -> Value:
    """Time in which two leaders were running and could both write; a replicated log does not count."""
    return total_ns(facts.timeline.split_brain) / SECOND


@metric("split_brain_incidents", unit="count")
def split_brain_incidents(facts: Facts) -> Value:
    """Intervals that make up split_brain_time."""
    return len(facts.timeline.split_brain)


@metric("stale_writes", unit="count")
def stale_writes(facts: Facts) -> Value:
    """Writes that a store accepted from a replaced leader after its successor had written or read there."""
    return len(facts.incidents_of("stale_write")) if started(facts.run.records).resources else None


@metric("lost_writes", unit="count")
def lost_writes(facts: Facts) -> Value:
    """Acknowledged writes that were lost, and logs that diverged.

    The value is None if the run had no client or workload that could have lost a write.
    """
    totals = [total.value for total in facts.of(AnomalyTotal) if total.metric == "updates_lost"]
    count = len(facts.incidents_of("lost_write")) + sum(totals)
    return count if count or totals or facts.run.tally.ended else None


@metric("same_term", unit="count")
def same_term(facts: Facts) -> Value:
    """Terms with two leaders, simultaneous or not; always a bug."""
    return len(facts.incidents_of("same_term"))


@metric("failed_writes", unit="fraction")
def failed_writes(facts: Facts) -> Value:
    """Fraction of client commands that were not acknowledged within client_timeout."""
    tally = facts.run.tally
    return 1 - tally.good / tally.ended if tally.ended else None


@metric("messages_per_second", unit="per_second")
def messages_per_second(facts: Facts) -> Value:
    """Messages sent per simulated second."""
    return facts.run.costs.messages * SECOND / facts.duration_ns if facts.duration_ns else None


# Elections ---------------------------------------------------------------------------------------


def _completed_ns(facts: Facts, stage: str) -> list[int]:
    """Return the duration of a stage (a key of `ELECTED` or `PHASES`) in each election that completed it."""
    durations = (getattr(election, f"{stage}_ns") for election in facts.elections)
    return [duration_ns for duration_ns in durations if duration_ns is not None]


def _shortest_election(stage: str, facts: Facts) -> Value:
    durations = _completed_ns(facts, stage)
    return min(durations) / SECOND if durations else None


def _longest_election(stage: str, facts: Facts) -> Measurement:
    durations = ((getattr(election, f"{stage}_ns"), election.end_ns) for election in facts.elections)
    return _longest((end_ns, True) if ns is None else (ns, False) for ns, end_ns in durations)


def _mean_phase(phase: str, facts: Facts) -> Value:
    durations = _completed_ns(facts, phase)
    return sum(durations) / len(durations) / SECOND if durations else None


for _stage, _doc in ELECTED.items():
    for _extreme, _compute in (("shortest", _shortest_election), ("longest", _longest_election)):
        metric(
            f"detail.election.{_stage}.{_extreme}", unit="seconds", doc=f"{_extreme} time from a fault {_doc}"
        )(partial(_compute, _stage))
for _phase, _doc in PHASES.items():
    metric(f"detail.election.{_phase}", unit="seconds", doc=f"mean time {_doc}")(partial(_mean_phase, _phase))


@metric("detail.elections", unit="count")
def elections(facts: Facts) -> Value:
    """Times that a new leader was needed, including at the start of the run."""
    return len(facts.elections)


@metric("detail.elections.not_recovered", unit="count")
def elections_not_recovered(facts: Facts) -> Value:
    """Elections without a new leader by the end of the run."""
    return sum(election.not_recovered for election in facts.elections)


@metric("detail.early_faults", unit="count")
def early_faults(facts: Facts) -> Value:
    """Faults that started before the first working leader, except those at 0s."""
    first_ns = facts.first_worked_ns
    starts = [fault.at_ns for fault in facts.of(FaultStarted) if fault.at_ns > 0]
    return len(starts) if first_ns is None else sum(at_ns < first_ns for at_ns in starts)


@metric("detail.split_votes", unit="count")
def split_votes(facts: Facts) -> Value:
    """Terms with a candidate but no winner."""
    return len({campaign.term for campaign in facts.of(Campaigned)} - {led.term for led in facts.of(Led)})


@metric("detail.unforced_changes", unit="count")
def unforced_changes(facts: Facts) -> Value:
    """Leader changes without a fault on the old leader."""
    won = [(row.new_term, row.cause) for row in facts.elections if row.new_term is not None]
    terms = [term for term, _ in won]  # sorted, since each election is for a higher term
    latest_elections = [bisect_right(terms, change.term) - 1 for change in _leader_changes(facts)]
    return sum(i >= 0 and won[i][1] == "unforced" for i in latest_elections)


@metric("detail.leaderships", unit="count")
def leaderships(facts: Facts) -> Value:
    """Intervals in which one node was leader in one term."""
    return len(facts.leaderships)


@metric("detail.highest_term", unit="count")
def highest_term(facts: Facts) -> Value:
    """Highest term with a leader or a candidate."""
    return max((record.term for record in facts.of(Led) + facts.of(Campaigned)), default=0)


# Split brain and anomalies -----------------------------------------------------------------------


def _interval_metrics(
    name: str, doc: str, intervals_of: Callable[[Facts], Sequence[Interval] | None]
) -> None:
    """Declare `name`, `name.longest` and `name.total`. `intervals_of` returns None if it cannot measure."""

    @metric(name, unit="count", doc=f"intervals in which {doc}")
    def count(facts: Facts) -> Value:
        return len(intervals_of(facts) or ())

    @metric(f"{name}.longest", unit="seconds", doc="duration of the longest of these intervals")
    def longest(facts: Facts) -> Value:
        intervals = intervals_of(facts)
        return None if intervals is None else max((to - since for since, to in intervals), default=0) / SECOND

    @metric(f"{name}.total", unit="seconds", doc="total duration of these intervals")
    def total(facts: Facts) -> Value:
        intervals = intervals_of(facts)
        return None if intervals is None else total_ns(intervals) / SECOND


_interval_metrics(
    "detail.overlaps",
    "two nodes, paused or not, considered themselves leader in different terms",
    lambda facts: [(overlap.from_ns, overlap.to_ns) for overlap in facts.incidents_of("overlap")],
)


@metric("detail.writes.accepted", unit="count")
def writes_accepted(facts: Facts) -> Value:
    """Writes that stores accepted from leaders."""
    return facts.run.writes_accepted


@metric("detail.writes.refused", unit="count")
def writes_refused(facts: Facts) -> Value:
    """Writes that stores refused because of an old fencing token."""
    return sum(not write.accepted for write in facts.of(WriteJudged))


@metric("detail.anomalies", unit="count")
def anomalies(facts: Facts) -> Value:
    """Anomalies of all kinds that the workload counted at its resource."""
    return sum(anomaly.amount for anomaly in facts.of(AnomalyDetected)) if facts.of(AnomalyTotal) else None


ANOMALIES: dict[str, MetricInfo] = {
    name: MetricInfo("seconds" if "." in name else "count", doc)
    for declared in BUILT_IN.values()
    for name, doc in declared.items()
}
"""The anomalies that the built-in workloads measure. The metrics of other workloads' anomalies are None."""
HEADLINE_ANOMALIES = {"stale_writes": "stale_writes", "updates_lost": "lost_writes"}
"""The anomalies that a headline metric counts, and the name of that metric."""


def anomaly_metric(anomaly: str) -> str:
    """Return the name of the metric that measures an anomaly."""
    return HEADLINE_ANOMALIES.get(anomaly, f"detail.anomalies.{anomaly}")


def _anomaly_total(anomaly: str, facts: Facts) -> Value:
    value: Value = {total.metric: total.value for total in facts.of(AnomalyTotal)}.get(anomaly)
    return value / SECOND if value is not None and ANOMALIES[anomaly].unit == "seconds" else value


for _name, _info in ANOMALIES.items():
    if _name not in HEADLINE_ANOMALIES:
        metric(anomaly_metric(_name), unit=_info.unit, doc=_info.doc)(partial(_anomaly_total, _name))


# Outages -----------------------------------------------------------------------------------------


def _client_gaps(facts: Facts) -> Sequence[Interval] | None:
    return facts.run.tally.outages if facts.run.tally.ended else None


_interval_metrics("detail.outages.system", VIEWS["system"], lambda facts: facts.timeline.system_gaps)
_interval_metrics(
    "detail.outages.leadership", VIEWS["leadership"], lambda facts: facts.timeline.leadership_gaps
)
_interval_metrics("detail.outages.client", VIEWS["client"], _client_gaps)


@metric("detail.outages.with_majority", unit="seconds")
def outages_with_majority(facts: Facts) -> Value:
    """Time without a working leader while a majority was up and connected."""
    return sum(overlaps_ns(facts.timeline.system_gaps, facts.timeline.quorum)) / SECOND


@metric("detail.outages.no_majority", unit="seconds")
def outages_without_majority(facts: Facts) -> Value:
    """Time without a working leader while no majority was up and connected."""
    gaps = facts.timeline.system_gaps
    return (total_ns(gaps) - sum(overlaps_ns(gaps, facts.timeline.quorum))) / SECOND


# Clients -----------------------------------------------------------------------------------------


def _tally(counter: str, facts: Facts) -> Value:
    return int(getattr(facts.run.tally, counter))


for _name, _counter, _doc in (
    ("detail.operations", "ended", "client commands that ended"),
    ("detail.operations.ok", "ok", "client commands that succeeded"),
    ("detail.operations.fail", "fail", "client commands that certainly had no effect"),
    ("detail.operations.info", "info", "client commands with an unknown outcome, or still open at the end"),
    ("detail.operations.attempts", "attempts", "client requests sent, including retries"),
):
    metric(_name, unit="count", doc=_doc)(partial(_tally, _counter))


def _latency(percent: int, facts: Facts) -> Value:
    """Return a nearest-rank percentile from the histogram of latencies."""
    histogram = facts.run.tally.latencies
    rank, covered = percent * sum(histogram.values()), 0
    for latency_ns in sorted(histogram):
        covered += 100 * histogram[latency_ns]
        if covered >= rank:
            return latency_ns / SECOND
    return None


for _name, _percent, _doc in (
    ("p50", 50, "median"),
    ("p99", 99, "99th percentile"),
    ("longest", 100, "maximum"),
):
    metric(f"detail.latency.{_name}", unit="seconds", doc=f"{_doc} latency of successful client commands")(
        partial(_latency, _percent)
    )


# Cost and violations -----------------------------------------------------------------------------


@metric("detail.messages", unit="count")
def messages(facts: Facts) -> Value:
    """Messages sent."""
    return facts.run.costs.messages


@metric("detail.bytes", unit="bytes")
def bytes_sent(facts: Facts) -> Value:
    """Bytes sent, as estimated by the protocol (at trace level digest, only if the scenario needs them)."""
    return facts.run.costs.bytes if facts.run.costs.weigh else None


@metric("detail.disk_syncs", unit="count")
def disk_syncs(facts: Facts) -> Value:
    """Calls of fsync."""
    return facts.run.costs.fsyncs


@metric("detail.violations", unit="count")
def violations(facts: Facts) -> Value:
    """Violations of safety properties while the protocol's assumptions held."""
    return sum(
        not violation.broken_assumption and violation.property not in LIVENESS
        for violation in facts.of(Violated)
    )


@metric("detail.violations.assumptions_broken", unit="count")
def violations_beyond_assumptions(facts: Facts) -> Value:
    """Violations after one of the protocol's assumptions was broken."""
    return sum(bool(violation.broken_assumption) for violation in facts.of(Violated))
