"""The metrics of a run: the name, unit, description and computation of each.

To add a metric, write one function in this module and decorate it with `metric`. It then appears in
`leadersim show metrics`, `expect:`, sweeps, tables and reports, in the order of declaration.

Headline metrics have short names. All other names start with `detail.` and are shown with `--verbose`. A
metric is None if the run had nothing to measure, such as `failover_time` in a run without a failover.

The descriptions use the terms that `analysis.measures.timeline` and `analysis.measures.outages` define.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import pairwise
from typing import TypeVar

from analysis import linearizability
from analysis.formatting import format_value
from analysis.measures.election_phases import ELECTED, PHASES
from analysis.measures.facts import Facts
from analysis.measures.outages import Kind, recovery_timeouts
from analysis.measures.split_brain import Leadership
from analysis.measures.timeline import Interval, overlaps_ns, total_ns
from protocols.api import RELEASED, SECOND
from sim.trace.expectation import DETAIL, VIOLATION_PREFIX, MetricInfo, MetricUnit
from sim.trace.records import (
    LOST_STATE,
    AnomalyDetected,
    AnomalyTotal,
    Campaigned,
    FaultStarted,
    Followed,
    Led,
    Violated,
    WriteJudged,
)
from sim.trace.run_data import Run
from sim.workloads.registry import BUILT_IN, LOST_WRITE_PERIOD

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
    censored: bool = False  # whether the function may return `AtLeast`


METRICS: dict[str, Metric] = {}
"""All metrics by name, as registered by `metric`."""


def metric(
    name: str, *, unit: MetricUnit, doc: str = "", censored: bool = False
) -> Callable[[_Compute], _Compute]:
    """Return a decorator that registers a function of `Facts` as a metric.

    Args:
        name: The name in `expect:` and in tables.
        unit: The unit of the value that the function returns.
        doc: The description for users. The default is the first paragraph of the function's docstring.
        censored: Whether the function may return `AtLeast`. The runs table then has a column for it.

    Raises:
        ValueError: A metric of that name already exists.
    """

    def register(compute: _Compute) -> _Compute:
        if name in METRICS:
            raise ValueError(f"the metric {name} is declared twice")
        summary = (compute.__doc__ or "").partition("\n\n")[0]
        summary = " ".join(summary.split()).removesuffix(".")
        METRICS[name] = Metric(unit, doc or summary[:1].lower() + summary[1:], compute, censored)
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
            raise KeyError(f"unknown metric '{name}'")
        count = sum(VIOLATION_PREFIX + violation.property == name for violation in self.facts.of(Violated))
        if name == linearizability.METRIC and not count:
            # No invariant watches this property during the run, so the lack of a violation proves nothing.
            if isinstance(self.facts.client_history, linearizability.Undecided):
                return None
            return int(isinstance(self.facts.client_history, linearizability.Conflict))
        return count


Observation = tuple[int, bool]
"""A duration in nanoseconds, and whether it is right-censored."""


def _longest(observations: Iterable[Observation]) -> Measurement:
    """Return the maximum. It is censored if any observation is, since that one may have been the longest."""
    listed = list(observations)
    if not listed:
        return None
    seconds = max(listed)[0] / SECOND
    return AtLeast(seconds) if any(censored for _, censored in listed) else seconds


def _longest_of(kind: Kind, facts: Facts) -> Measurement:
    transitions = facts.transitions if kind == "idle" else facts.outages
    return _longest((t.duration_ns, not t.recovered) for t in transitions if t.kind == kind)


# Headline metrics --------------------------------------------------------------------------------


@metric("failover_time", unit="seconds", censored=True)
def failover_time(facts: Facts) -> Measurement:
    """Longest unplanned outage that ended with a new leadership, or did not end."""
    return _longest_of("failover", facts)


@metric("election_time", unit="seconds", censored=True)
def election_time(facts: Facts) -> Measurement:
    """Longest time from the start of an unplanned failover until the next leader was elected."""
    return _longest(
        (outage.duration_ns, True) if outage.election_ns is None else (outage.election_ns, False)
        for outage in facts.outages
        if outage.kind == "failover"
    )


@metric("recovery_time", unit="seconds", censored=True)
def recovery_time(facts: Facts) -> Measurement:
    """Longest unplanned failover, counting only the time in which a leader could be elected."""
    return _longest((o.recovery_ns, not o.recovered) for o in facts.outages if o.kind == "failover")


@metric("handover_time", unit="seconds", censored=True)
def handover_time(facts: Facts) -> Measurement:
    """Longest failover that a graceful stop or a leadership transfer began."""
    return _longest_of("handover", facts)


@metric("acquire_time", unit="seconds")
def acquire_time(facts: Facts) -> Measurement:
    """Longest time from the deliberate release of a lock to its next holder; this is not an outage."""
    return _longest_of("idle", facts)


@metric("startup_time", unit="seconds", censored=True)
def startup_time(facts: Facts) -> Measurement:
    """Time from the start of the run to the first effective leader."""
    first_ns = facts.first_leader_ns
    return AtLeast(facts.duration_ns / SECOND) if first_ns is None else first_ns / SECOND


@metric("outages", unit="count")
def outages(facts: Facts) -> Value:
    """Periods without an effective leader, after the first one."""
    return len(facts.outages)


@metric("longest_outage", unit="seconds", censored=True)
def longest_outage(facts: Facts) -> Measurement:
    """Duration of the longest outage, whether or not the leader changed; 0 if there was none."""
    if facts.first_leader_ns is None:
        return startup_time(facts)
    return _longest((outage.duration_ns, not outage.recovered) for outage in facts.outages) or 0.0


@metric("downtime", unit="seconds")
def downtime(facts: Facts) -> Value:
    """Total time of the outages up to the scenario's duration (all of it if no leader came by then)."""
    first_ns = facts.first_leader_ns
    if first_ns is None and facts.was_stopped:
        return None
    if first_ns is None or first_ns > facts.start.duration_ns:
        return facts.period_ns / SECOND
    return sum(outage.downtime_ns for outage in facts.outages) / SECOND


@metric("availability", unit="fraction")
def availability(facts: Facts) -> Value:
    """Fraction of the time with an effective leader, from the first one to the scenario's duration."""
    down_s = downtime(facts)
    return 1 - down_s / (facts.period_ns / SECOND) if down_s is not None and facts.period_ns else None


@metric("not_recovered", unit="count")
def not_recovered(facts: Facts) -> Value:
    """1 if the run ended without an effective leader even after its extension, and otherwise 0."""
    last, start = facts.timeline.changes[-1], facts.start
    # The extension looks for a leader once per client timeout, so it can miss every run of a short job.
    is_idle = last.at_ns > max(start.duration_ns, facts.duration_ns - start.acquire_bound_ns) and any(
        record.at_ns == last.at_ns and record.reason in RELEASED for record in facts.of(Followed)
    )
    return int(last.leader is None and not facts.was_stopped and not is_idle)


@metric("recovery_timeouts", unit="count")
def recoveries_timed_out(facts: Facts) -> Value:
    """Times that no leader became effective within the recovery bound, although no fault prevented one."""
    return sum(1 for _ in recovery_timeouts(facts.start, facts.timeline, facts.faults))


@metric("leadership_lost", unit="count")
def leadership_lost(facts: Facts) -> Value:
    """Times that a leader lost its leadership, even if it regained it; releasing a lock does not count."""
    led = facts.leaderships
    ended = sum(leadership.ended_by != "end" for leadership in led)
    stale_at_end = (
        bool(facts.timeline.stale_leader) and facts.timeline.stale_leader[-1][1] == facts.duration_ns
    )
    return ended + stale_at_end - sum(transition.kind == "idle" for transition in facts.transitions)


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
    """Time in which two running nodes were leader, and the older could act without anyone's consent."""
    return total_ns(facts.timeline.split_brain) / SECOND


@metric("split_brain_incidents", unit="count")
def split_brain_incidents(facts: Facts) -> Value:
    """Intervals that make up split_brain_time."""
    return len(facts.timeline.split_brain)


@metric("stale_leader_time", unit="seconds")
def stale_leader_time(facts: Facts) -> Value:
    """Time in which a node, paused or not, still considered itself leader after a successor was elected."""
    return total_ns(facts.timeline.stale_leader) / SECOND


@metric("stale_writes", unit="count")
def stale_writes(facts: Facts) -> Value:
    """Writes that a store accepted from a replaced leader after its successor had written or read there."""
    return len(facts.stale_writes) if facts.start.resources else None


@metric("lost_writes", unit="count")
def lost_writes(facts: Facts) -> Value:
    """Acknowledged writes that were lost, and logs that diverged.

    The value is None if the run had no client or workload that could have lost a write.
    """
    totals = [total.value for total in facts.of(AnomalyTotal) if total.metric == "updates_lost"]
    count = sum(violation.property in LOST_STATE for violation in facts.of(Violated)) + sum(totals)
    return count if count or totals or facts.run.tally.ended else None


@metric("lost_write_period", unit="seconds")
def lost_write_period(facts: Facts) -> Value:
    """The longest period in which a primary with replicas confirmed writes that were then lost (RPO).

    It lasts from the first of these confirmations to the last, so it is 0 for a single lost write.
    """
    return _anomaly_total(LOST_WRITE_PERIOD, facts)


@metric("same_term", unit="count")
def same_term(facts: Facts) -> Value:
    """Terms with two leaders, simultaneous or not; always a bug."""
    leaders = Counter(term for term, _ in {(led.term, led.node) for led in facts.of(Led)})
    return sum(count > 1 for count in leaders.values())


@metric("failed_writes", unit="fraction")
def failed_writes(facts: Facts) -> Value:
    """Fraction of commands since the first leader that failed, exceeded client_timeout, or were lost."""
    return facts.run.tally.failed_fraction(int(lost_writes(facts) or 0))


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
            f"detail.election.{_stage}.{_extreme}",
            unit="seconds",
            doc=f"{_extreme} time from a fault {_doc}",
            censored=_extreme == "longest",
        )(partial(_compute, _stage))
for _phase, _doc in PHASES.items():
    metric(f"detail.election.{_phase}", unit="seconds", doc=f"mean time {_doc}")(partial(_mean_phase, _phase))


@metric("detail.elections", unit="count")
def elections(facts: Facts) -> Value:
    """Times that a new leader was needed, including at the start of the run."""
    return len(facts.elections)


@metric("detail.missed_faults", unit="count")
def missed_faults(facts: Facts) -> Value:
    """Entries of `faults:` that struck but never hit a node, such as `crash: leader` without a leader."""
    struck = facts.of(FaultStarted)
    return len({fault.fault for fault in struck} - {fault.fault for fault in struck if not fault.missed})


@metric("detail.at_end.paused_leaders", unit="count")
def paused_leaders(facts: Facts) -> Value:
    """Leaders that are still paused when the run ends, and could cause split brain when they resume."""
    return 0 if facts.was_stopped else len(facts.timeline.paused_leaders)


@metric("detail.at_end.without_majority", unit="count")
def leaders_without_majority(facts: Facts) -> Value:
    """1 if the run ends while its leader is cut off from the servers and may yet have to step down."""
    lost_ns, start = facts.timeline.quorum_lost_ns, facts.start
    if lost_ns is None or start.quorum == "none" or facts.was_stopped:
        return 0
    # A primary needs nothing from its monitors, so only a failover that is still to come can interrupt it.
    if start.monitors_needed and (facts.timeline.obstacle or facts.timeline.ends_split):
        return 0
    # A leader that has outlived the longest timer, a tenth of the recovery bound, does not depend on them.
    return int(facts.duration_ns - lost_ns < start.recovery_bound_ns / 8)


@metric("detail.early_faults", unit="count")
def early_faults(facts: Facts) -> Value:
    """Faults that started before the first effective leader, except those at 0s."""
    first_ns = facts.first_leader_ns
    starts = [fault.at_ns for fault in facts.of(FaultStarted) if fault.at_ns > 0]
    return len(starts) if first_ns is None else sum(at_ns < first_ns for at_ns in starts)


@metric("detail.split_votes", unit="count")
def split_votes(facts: Facts) -> Value:
    """Terms with a candidate but no winner."""
    return len({campaign.term for campaign in facts.of(Campaigned)} - {led.term for led in facts.of(Led)})


@metric("detail.unforced_changes", unit="count")
def unforced_changes(facts: Facts) -> Value:
    """Leader changes that no fault caused."""
    return sum(
        row.cause in ("none", "unknown") and row.serving_leader not in (None, row.old_leader)
        for row in facts.elections
    )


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
    name: str, doc: str, intervals_of: Callable[[Facts], Sequence[Interval] | None], total: bool = True
) -> None:
    """Declare `name`, `name.longest` and `name.total`. `intervals_of` returns None if it cannot measure."""

    @metric(name, unit="count", doc=f"intervals in which {doc}")
    def count(facts: Facts) -> Value:
        return len(intervals_of(facts) or ())

    @metric(f"{name}.longest", unit="seconds", doc="duration of the longest of these intervals")
    def longest(facts: Facts) -> Value:
        intervals = intervals_of(facts)
        return None if intervals is None else max((to - since for since, to in intervals), default=0) / SECOND

    def summed(facts: Facts) -> Value:
        intervals = intervals_of(facts)
        return None if intervals is None else total_ns(intervals) / SECOND

    if total:
        metric(f"{name}.total", unit="seconds", doc="total duration of these intervals")(summed)


_interval_metrics(
    "detail.stale_leaders", "there was a stale leader", lambda facts: facts.timeline.stale_leader, total=False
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
HEADLINE_ANOMALIES = {
    "stale_writes": "stale_writes",
    "updates_lost": "lost_writes",
    LOST_WRITE_PERIOD: "lost_write_period",
}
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


# Gaps --------------------------------------------------------------------------------------------


def _client_gaps(facts: Facts) -> Sequence[Interval] | None:
    return facts.run.tally.outages if facts.run.tally.ended else None


_interval_metrics(
    "detail.gaps.effective",
    "there was no effective leader: outages, the start of the run and idle locks",
    lambda facts: facts.timeline.gaps,
)
_interval_metrics(
    "detail.gaps.claimed", "no running node considered itself leader", lambda facts: facts.timeline.unclaimed
)
_interval_metrics("detail.gaps.client", "client commands were not answered in time", _client_gaps)


@metric("detail.gaps.with_majority", unit="seconds")
def gaps_with_majority(facts: Facts) -> Value:
    """Time without an effective leader in which one could be elected."""
    return sum(overlaps_ns(facts.timeline.gaps, facts.timeline.electable)) / SECOND


@metric("detail.gaps.no_majority", unit="seconds")
def gaps_without_majority(facts: Facts) -> Value:
    """Time without an effective leader in which none could be elected."""
    gaps = facts.timeline.gaps
    return (total_ns(gaps) - sum(overlaps_ns(gaps, facts.timeline.electable))) / SECOND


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


@metric("detail.operations.unexplained", unit="fraction")
def unexplained_failures(facts: Facts) -> Value:
    """Fraction of client commands that failed or timed out, beyond those that the outages account for."""
    tally = facts.run.tally
    failed = tally.failed_fraction()
    if failed is None or not facts.period_ns:
        return None
    # A command that is issued shortly before a gap, or while clients look for the new leader, fails too.
    margins_ns = 2 * facts.start.client_timeout_ns * len(facts.timeline.gaps)
    explained = min(1.0, ((downtime(facts) or 0) * SECOND + margins_ns) / facts.period_ns)
    # Few commands sample the time coarsely. An excess of one, or within three standard deviations of the
    # number that arrive during the gaps, is chance.
    count = (tally.ended - tally.early) or tally.ended
    chance = max(1.0, 3 * (count * explained * (1 - explained)) ** 0.5)
    return failed - explained if (failed - explained) * count > chance else 0.0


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
