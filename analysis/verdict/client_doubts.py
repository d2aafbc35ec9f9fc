"""The doubts whether a run has seen what its clients and its store would."""

from collections import defaultdict
from collections.abc import Iterator
from math import inf

from analysis.measures.election_time import TIMES_OF_REPLACEMENT, LeaderChange
from analysis.measures.facts import Facts
from analysis.measures.late_writes import was_replaced_while_absent
from analysis.measures.metrics import Metrics
from analysis.measures.startup import measure_delay_s
from analysis.measures.waits import measure_majority_wait_s
from analysis.verdict.doubt import Doubt, read_value, without_bound
from analysis.verdict.fault_doubts import OF_OUTAGES
from analysis.verdict.fixes import Fix, add_requests, shorten_isolations
from analysis.verdict.problems import list_metrics_of_workload
from protocols.api import SECOND

_COUNTS_OF_A_FAST_LEADER = ("anomalies.admitted_over_limit", "anomalies.early_starts")
_EARLIEST_START = "anomalies.early_start.max"
_LATENCIES = {"latency.p50": 0.5, "latency.p99": 0.01}
"""The share of the writes that may be slower than each percentile."""
_NEGLIGIBLE_GAIN_S = 0.01
"""By default, a job may start ten times this early, and requests are five times this far apart."""


def find_late_first_leader(metrics: Metrics) -> Iterator[Doubt]:
    """The first leader came only after the `duration`."""
    start = metrics.facts.start
    if (metrics.facts.first_leader_ns or 0) > start.duration_ns:
        yield Doubt({}, "startup_time", {}, {} if start.warm_up_ns else {"warm_up": "auto"})


def find_uncounted_startup(metrics: Metrics) -> Iterator[Doubt]:
    """A fault or the network delayed the first leader, and that wait is not counted as downtime."""
    if delay_s := measure_delay_s(metrics.facts):
        period_s = metrics.facts.availability.period_ns / SECOND
        worst = {
            "outages": read_value(metrics, "outages") + 1,
            "longest_outage": max(read_value(metrics, "longest_outage"), delay_s),
            "downtime": read_value(metrics, "downtime") + delay_s,
            "availability": read_value(metrics, "availability") * period_s / (period_s + delay_s),
        }
        yield Doubt(worst, fix={"warm_up": "auto"})


def find_unseen_outages(metrics: Metrics) -> Iterator[Doubt]:
    """Requests were missing or too rare to show the harm of packet loss, latency or a slow machine."""
    facts = metrics.facts
    if facts.may_miss_outages:
        worst = without_bound(OF_OUTAGES)
        wait_s = max(_list_unseen_waits_s(facts), default=0)
        for name in TIMES_OF_REPLACEMENT:
            worst[name] = max(read_value(metrics, name), wait_s)
        yield Doubt(worst, fix=add_requests(facts))


def _list_unseen_waits_s(facts: Facts) -> Iterator[float]:
    """Yield how long clients may have waited unseen.

    A leader change during a fault is taken to show its effect. Latency is the exception, because it can make
    every request late under both leaders.
    """
    # A new primary may confirm no write. And a leader that kept its role may have served nobody.
    if (facts.start.needs_replicas_to_write and not facts.has_workload) or not facts.leader_changes:
        yield inf
    changes_by_span = defaultdict[int, list[LeaderChange]](list)
    for change in facts.leader_changes:
        for span in facts.history.select_overlapping(change.onset_ns, change.to_ns):
            changes_by_span[id(span)].append(change)
    for span in facts.unseen_faults:
        during = changes_by_span[id(span)]
        if not during or span.start.sets_latency:
            from_ns = min([span.from_ns, *(change.onset_ns for change in during)])
            to_ns = max([span.to_ns, *(change.to_ns for change in during)])
            yield (to_ns - from_ns) / SECOND


def find_waiting_majority(metrics: Metrics) -> Iterator[Doubt]:
    """Most clients could not reach a leader, although some could, and no limit on outages covers that."""
    wait_s = measure_majority_wait_s(metrics.facts)
    if wait_s > read_value(metrics, "failover_time"):
        yield Doubt(
            {"failover_time": wait_s}, fields={"duration": wait_s}, covered_by=("longest_outage", "downtime")
        )


def find_untimed_writes(metrics: Metrics) -> Iterator[Doubt]:
    """So many writes failed that a percentile of all writes would be among them."""
    failed = metrics.facts.run.tally.failed_fraction(0) or 0
    names = [name for name, above in _LATENCIES.items() if failed > above]
    if names:
        covering = ("failed_writes", "availability", "downtime", "longest_outage")
        yield Doubt(without_bound(names), fields={"share": failed}, covered_by=covering)


def find_abandoned_handover(metrics: Metrics) -> Iterator[Doubt]:
    """A working leader was asked to hand over, and no leader change followed.

    A transfer to a node that is down is given up after a timeout. It has no time, and another handover that
    took 5 ms must not stand in for it.
    """
    facts = metrics.facts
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
            yield Doubt(without_bound(["handover_time"]))
            return


def find_unused_store(metrics: Metrics) -> Iterator[Doubt]:
    """Nothing was written to the external store."""
    if metrics.facts.start.resources and not (metrics["accepted_writes"] or metrics["rejected_writes"]):
        yield Doubt(_doubt_absent_damage(metrics), fields={})


def find_lucky_timing(metrics: Metrics) -> Iterator[Doubt]:
    """A leader was replaced while paused or cut off from an unfenced store, but no write arrived late."""
    facts = metrics.facts
    is_at_risk = facts.start.resources and not facts.start.fenced and not facts.stale_writes
    if is_at_risk and was_replaced_while_absent(facts):
        work = {"workload.work": facts.start.longest_work} if facts.start.longest_work else {}
        fix: Fix = {**work, **shorten_isolations(facts), "seeds": 300}
        yield Doubt(_doubt_absent_damage(metrics), fields={}, fix=fix)


def _doubt_absent_damage(metrics: Metrics) -> dict[str, float]:
    return without_bound(name for name in list_metrics_of_workload() if not read_value(metrics, name))


def find_untested_drift(metrics: Metrics) -> Iterator[Doubt]:
    """`drift` slowed the leader's clock, whereas early jobs and exceeded rate limits need a fast one."""
    facts = metrics.facts
    start = facts.start
    if metrics.observe(_EARLIEST_START) is None and not any(map(metrics.observe, _COUNTS_OF_A_FAST_LEADER)):
        return
    # What the leader's clock would have gained, had it been fast by the bound of the drift instead of slow.
    # This is an upper bound: the warm-up counts only with NTP, of which the records know nothing.
    gain_s = start.drift_bound_ppb * 1e-9 * (start.warm_up_ns + facts.duration_ns) / SECOND
    worst = without_bound([*_COUNTS_OF_A_FAST_LEADER, _EARLIEST_START])
    if gain_s > _NEGLIGIBLE_GAIN_S:
        fix = {"clocks.drift": f"{{contenders: {start.drift_bound_ppb / 1000:g}ppm}}"}
        yield Doubt(worst | {_EARLIEST_START: read_value(metrics, _EARLIEST_START) + gain_s}, fix=fix)
    for index in start.worst_case_drifts:
        yield Doubt(worst, fix={f"faults.{index}.node": "leader"})
