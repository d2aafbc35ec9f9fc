"""What a run could not see, how much worse that could make a metric, and what would bring it to light.

      delay                period                    overrun
    |#######|----------------------------########|###########|   a paused leader, a write on its way
    0   first leader                         `duration`     end

`analysis.checks` leaves an expectation unknown if it holds for the observed value, but not for the worst one.
"""

from collections.abc import Iterator, Mapping
from math import inf
from typing import NamedTuple

from analysis.measures import linearizability
from analysis.measures.distribution import Observed
from analysis.measures.election_time import TIMES, TIMES_OF_REPLACEMENT
from analysis.measures.facts import Facts
from analysis.measures.late_writes import was_replaced_while_absent
from analysis.measures.metrics import (
    ANOMALY_PREFIX,
    METRICS,
    Metrics,
)
from analysis.measures.startup import measure_delay_s
from analysis.verdict.fixes import (
    NO_FIX,
    Fix,
    add_requests,
    lengthen,
    let_old_leader_return,
    shorten_isolations,
)
from analysis.verdict.untested_phases import find_untested_phases
from protocols.api import SECOND
from sim.trace.records import ReadsChecked

NOTHING_TO_TIME = "nothing-to-time"
UNTESTED_PHASE = "untested-phase"
_WORST_SERVICE = {"outages": inf, "longest_outage": inf, "downtime": inf, "availability": 0}
"""The metrics of the service that clients received, each with its worst possible value."""
_PROBLEMS_OF_A_STORE = ("stale_writes", "lost_writes")
_COUNTS_OF_DOWNTIME = ("anomalies.jobs_missed", "operations.fail", "operations.info")
"""What an outage adds to for as long as it lasts, but is counted only within the duration."""
_GROWS_IN_OUTAGE = {"downtime": inf, "availability": 0, "failed_writes": 1} | dict.fromkeys(
    _COUNTS_OF_DOWNTIME, inf
)
"""The totals that get worse for as long as an outage lasts, each with its worst possible value."""
_COUNTS_OF_EXCLUSION = ("violations", "violations.exclusive_leadership")
_COUNTS_OF_A_FAST_LEADER = ("anomalies.admitted_over_limit", "anomalies.early_starts")
_NEGLIGIBLE_GAIN_S = 0.01
"""By default, a job may start ten times this early, and requests are five times this far apart."""


class Uncertainty(NamedTuple):
    """A reason why a metric may be worse than it was observed to be."""

    code: str  # of the finding that puts it into words
    worst: float = inf  # the worst value that the metric could have
    fix: Fix = NO_FIX  # what would show the true value
    fields: Mapping[str, object] | None = None  # of the finding; None for the name, limit and value


def find_uncertainties(
    metrics: Metrics, name: str, observed: Observed, threshold: float
) -> Iterator[Uncertainty]:
    """Yield why a metric could be worse than observed. A fix gives it time to reach `threshold`."""
    facts = metrics.facts
    value = observed.value
    problem = METRICS[name].harm if name in METRICS else ""
    is_anomaly = name.startswith(ANOMALY_PREFIX)
    yield from _find_unfinished(facts, name, value, threshold)
    obstacles = [reads.obstacle for reads in facts.of(ReadsChecked) if reads.obstacle]
    if name == "stale_reads" and obstacles:
        yield Uncertainty("reads-not-checked", fields={"reason": obstacles[0]})
    elif observed.censored:
        yield Uncertainty("expectation-undecided", fix=lengthen(facts, threshold))
    if name in _WORST_SERVICE:
        yield from _find_unseen_downtime(facts, name, value)
    yield from _find_unseen_waits(facts, name, value)
    for phase in find_untested_phases(facts, name, value):
        fields = {"fault": phase.fault, "advice": phase.advice, "duration": phase.delay_s}
        yield Uncertainty(UNTESTED_PHASE, phase.worst, fields=fields)
    if name == "handover_time" and _has_abandoned_handover(facts):
        yield Uncertainty("handover-abandoned")
    is_of_workload = problem in _PROBLEMS_OF_A_STORE or is_anomaly
    is_of_exclusion = name in _COUNTS_OF_EXCLUSION and "exclusive_leadership" in facts.end.checked
    is_of_split_brain = name in METRICS and METRICS[name].grows_in_split_brain
    if facts.timeline.paused_leaders and (is_of_workload or is_of_exclusion or is_of_split_brain):
        yield Uncertainty("ended-too-early", fix=let_old_leader_return(facts), fields={})
    if is_of_workload and value and facts.ends_in_split_brain and not facts.start.has_fenced_store:
        so_far_s = (facts.duration_ns - facts.split_brain[-1].from_ns) / SECOND
        yield Uncertainty("harm-unfinished", fix=lengthen(facts, 2 * so_far_s * threshold / value))
    if is_of_workload and facts.start.resources:
        yield from _find_unseen_writes(metrics, value)
    if is_anomaly:
        yield from _find_untested_drift(facts, name, value)


def _find_unfinished(facts: Facts, name: str, value: float, threshold: float) -> Iterator[Uncertainty]:
    """Yield what a total lacks, because the last outage or split brain went on after the `duration`."""
    if name == "split_brain_share" and facts.ends_in_split_brain and not facts.was_stopped:
        yield Uncertainty("split-brain-not-counted", worst=1)
    if name not in _GROWS_IN_OUTAGE:
        return
    if facts.ends_in_outage:
        code = "expectation-undecided" if facts.was_stopped else "downtime-unfinished"
        further_s = threshold if name == "downtime" else 0
        yield Uncertainty(code, _GROWS_IN_OUTAGE[name], lengthen(facts, further_s))
    elif facts.downtime_after_end_ns and name not in ("downtime", "availability"):  # those include it
        yield Uncertainty("downtime-unfinished", _extrapolate(facts, name, value), lengthen(facts, 0))


def _extrapolate(facts: Facts, name: str, value: float) -> float:
    """Return the most that a count of failures could be if it included the downtime after the end."""
    after_end_ns = facts.downtime_after_end_ns
    if name == "failed_writes":
        return min(1, value + after_end_ns / facts.availability.period_ns)
    # 4 missed jobs in 2 s are fewer than 5 per 2 s, so with 14 s more there are at most 40.
    counted_ns = facts.availability.downtime_ns
    return (value + 1) * (counted_ns + after_end_ns) / counted_ns if counted_ns else inf


def _find_unseen_downtime(facts: Facts, name: str, value: float) -> Iterator[Uncertainty]:
    period_s = facts.availability.period_ns / SECOND
    delay_s = measure_delay_s(facts)
    if delay_s:
        with_delay_as_outage = {
            "outages": value + 1,
            "longest_outage": max(value, delay_s),
            "downtime": value + delay_s,
            "availability": value * period_s / (period_s + delay_s),
        }
        yield Uncertainty("startup-not-counted", with_delay_as_outage[name], {"warm_up": "auto"})
    if facts.may_miss_outages:
        yield Uncertainty("needs-workload", _WORST_SERVICE[name], add_requests(facts))


def _find_unseen_waits(facts: Facts, name: str, value: float) -> Iterator[Uncertainty]:
    """Yield how long clients may have waited unseen, in a fault such as latency or packet loss.

    A leader change during the fault is taken to show its effect. Latency is the exception, because it can
    make every request late under both leaders.
    """
    if name not in TIMES_OF_REPLACEMENT or not facts.may_miss_outages:
        return
    if facts.start.needs_replicas_to_write and not facts.has_workload:
        yield Uncertainty("needs-workload", fix=add_requests(facts))  # a new primary may confirm no write
    for span in facts.unseen_faults:
        during = [
            change
            for change in facts.leader_changes
            if span.from_ns <= change.to_ns and change.onset_ns <= span.to_ns
        ]
        if during and not span.start.sets_latency:
            continue
        from_ns = min([span.from_ns, *(change.onset_ns for change in during)])
        to_ns = max([span.to_ns, *(change.to_ns for change in during)])
        yield Uncertainty("needs-workload", max(value, (to_ns - from_ns) / SECOND), add_requests(facts))


def _has_abandoned_handover(facts: Facts) -> bool:
    """Return whether a working leader was asked to hand over, and no leader change followed from that.

    A transfer to a node that is down is given up after a timeout. It has no time, and another handover that
    took 5 ms must not stand in for it.
    """
    timeline = facts.timeline
    for span in facts.faults:
        request = span.start
        at_ns = span.from_ns
        if not request.planned or request.missed or at_ns < 0:
            continue
        leaders = timeline.moments[timeline.index_at(at_ns - 1)].effective
        was_leading = any(leader.node in request.targets for leader in leaders)
        has_changed = any(change.onset_ns <= at_ns <= change.to_ns for change in facts.leader_changes)
        if was_leading and not has_changed:
            return True
    return False


def _find_unseen_writes(metrics: Metrics, value: float) -> Iterator[Uncertainty]:
    facts = metrics.facts
    if count := metrics["at_end.pending_writes"]:
        yield Uncertainty("stale-writes-pending", fix=let_old_leader_return(facts), fields={"count": count})
    if value:
        return
    if not (metrics["accepted_writes"] or metrics["rejected_writes"]):
        yield Uncertainty("nothing-written", fields={})
    if not (facts.stale_writes or facts.start.fenced) and was_replaced_while_absent(facts):
        longest_work = facts.start.longest_work
        work = {"workload.work": longest_work} if longest_work else {}
        yield Uncertainty(
            "spared-by-timing", fix={**work, **shorten_isolations(facts), "seeds": 20}, fields={}
        )


def _find_untested_drift(facts: Facts, name: str, value: float) -> Iterator[Uncertainty]:
    is_count = name in _COUNTS_OF_A_FAST_LEADER
    if not is_count and name != "anomalies.early_start.max":
        return
    # What the leader's clock would have gained, had it been fast by the bound of the drift instead of slow.
    # This is an upper bound: the warm-up counts only with NTP, of which the records know nothing.
    start = facts.start
    gain_s = start.drift_bound_ppb * 1e-9 * (start.warm_up_ns + facts.duration_ns) / SECOND
    fix = {"clocks.drift": f"{{contenders: {start.drift_bound_ppb / 1000:g}ppm}}"}
    if gain_s > _NEGLIGIBLE_GAIN_S:
        yield Uncertainty("needs-fast-leader", inf if is_count else value + gain_s, fix)
    for index in start.worst_case_drifts:
        yield Uncertainty("needs-fast-leader", inf, {f"faults.{index}.node": "leader"})


def explain_unmeasured(facts: Facts, name: str) -> Uncertainty:
    """Return why a run has no value for a metric."""
    if name == linearizability.METRIC and isinstance(facts.client_history, linearizability.Undecided):
        return Uncertainty("history-undecided", fields={"reason": facts.client_history.reason})
    if name == "handover_time" and _has_abandoned_handover(facts):
        return Uncertainty("handover-abandoned")
    if name in TIMES:
        action = "stop" if name == "handover_time" else "crash"
        fault = f"[{{at: {facts.start.duration_ns / 2 / SECOND:g}s, {action}: leader}}]"
        return Uncertainty(NOTHING_TO_TIME, fix={} if facts.listed_faults else {"faults": fault})
    if name == "stale_writes" and not (facts.has_workload or facts.start.replication):
        return Uncertainty("expectation-undecided", fix={"workload": "external-store"})
    if name in ("lost_writes", "failed_writes") and not facts.has_workload:
        return Uncertainty("expectation-undecided", fix=add_requests(facts))
    return Uncertainty("expectation-undecided")


def question_survival(metrics: Metrics, name: str) -> Uncertainty | None:
    """Return why a run without a value for `name` does not show a leader that served through a fault."""
    facts = metrics.facts
    if facts.first_leader_ns is None or facts.leader_changes or facts.was_stopped or metrics["not_recovered"]:
        return explain_unmeasured(facts, name)
    idle = dict(facts.end.idle_faults)
    was_reached = any(facts.reaches_leader(span) for span in facts.faults if span.start.fault not in idle)
    if facts.may_miss_outages and (was_reached or facts.unseen_faults):
        return Uncertainty("needs-workload", fix=add_requests(facts))
    return None if was_reached else explain_unmeasured(facts, name)
