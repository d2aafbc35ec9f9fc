"""The doubts about faults that no seed moves to another point between two renewals.

With a lease of 15 s that is renewed every 5 s:

    last renewal   crash   successor   failover time
    35.5 s         40 s    50.5 s      10.5 s, as every seed measures
    40 s           40 s    55 s        15 s, which is 4.5 s more

`sim.cluster.shared_timing` decides which faults may hit all seeds at the same point between two renewals.
"""

from collections.abc import Iterator

from analysis.grouping import group_by
from analysis.measures.election_time import TIMES, LeaderChange, select_changes
from analysis.measures.facts import Facts
from analysis.measures.metrics import Metrics
from analysis.measures.waits import Wait, find_waits
from analysis.verdict.doubt import Doubt, read_value, without_bound
from protocols.api import SECOND
from sim.trace.records import RunStarted

UNTESTED_PHASE = "untested-phase"
FAILS_AT_ANOTHER_PHASE = "fails-at-another-phase"
SHARED_TIMING = "shared-timing"
_COSTS_OF_AN_OUTAGE = ("longest_outage", "downtime", "availability")


def find_failing_phase(metrics: Metrics) -> Iterator[Doubt]:
    """The same seed failed when a fault at a fixed time, and all later ones, were delayed a little."""
    start = metrics.facts.start
    for phase in metrics.facts.end.failing_phases:
        fields = {
            "fault": start.faults[phase.fault],
            "later": phase.delay_ns / SECOND,
            "check": phase.check,
            "advice": dict(start.aligned_faults)[phase.fault],
            "settings": [f"{path}={value}" for path, value in phase.settings],
        }
        yield Doubt({}, "phase", fields)


def find_untested_phases(metrics: Metrics) -> Iterator[Doubt]:
    """A fault at a fixed time caused a failover, which would have taken longer right after a renewal."""
    facts = metrics.facts
    advice = dict(facts.start.aligned_faults)
    if not advice:
        return
    # Each doubt has the values that would follow if this failover and all earlier ones had taken longer.
    worst = {name: read_value(metrics, name) for name in (*TIMES, *_COSTS_OF_AN_OUTAGE)}
    waits = {name: group_by(find_waits(facts, name), lambda wait: id(wait.change)) for name in TIMES}
    for change in select_changes(facts.leader_changes, "failover_time"):
        # The fault that began the failure decides the phase, even if a later one is named as the cause.
        first = facts.history.select_started(change.onset_ns, change.onset_ns)
        index = next((span.start.fault for span in first if span.start.fault in advice), None)
        delay_s = _measure_delay_ns(facts.start, change) / SECOND
        if index is None or not delay_s:
            continue
        delayed = {}
        for name, value in worst.items():
            if not select_changes([change], name):  # `handover_time` covers a leader that just exits
                continue
            if name in TIMES:
                time_s = _measure_longest_s(name, change, waits[name].get(id(change), []))
                delayed[name] = max(value, time_s + delay_s)
            else:
                delayed[name] = _add_delay(facts, name, value, change, delay_s)
        worsened = {name: value for name, value in delayed.items() if value != worst[name]}
        worst |= worsened
        if worsened:
            fields = {"fault": facts.start.faults[index], "advice": advice[index], "duration": delay_s}
            yield Doubt(worsened, fields=fields)


def find_brief_faults(metrics: Metrics) -> Iterator[Doubt]:
    """A fault at a fixed time hit the leader for less than its timeout. `expect:` tries a second run.

    A pause of 1.5 s outlasts a lease of 2 s only if it begins shortly before a renewal.
    """
    facts = metrics.facts
    advice = dict(facts.start.aligned_faults)
    for span in facts.faults:
        index = span.start.fault
        is_brief = span.was_undone and span.to_ns - span.from_ns < facts.start.timeout_ns
        if is_brief and index in advice and facts.reaches_leader(span):
            fields = {
                "faults": [f"{facts.start.faults[index]} (try {advice[index]})"],
                "advice": advice[index],
            }
            yield Doubt(without_bound([*TIMES, *_COSTS_OF_AN_OUTAGE, "leader_changes"]), fields=fields)
            return


def _measure_delay_ns(start: RunStarted, change: LeaderChange) -> int:
    """Return how much later the successor would have come if the last renewal had just succeeded."""
    if change.new:
        # ZooKeeper's followers see a crashed leader's connections close, and wait for no timeout.
        was_noticed_at_once = 3 * (change.new.since_ns - change.last_contact_ns) < start.timeout_ns
        # If the database of a 15 s lease is down for 20 s, the lease has expired by then in any phase.
        electable_ns = change.new.since_ns - change.onset_ns - change.blocked_ns
        has_waited_for_repair = change.blocked_ns >= start.timer_ns and electable_ns < start.renewal_ns
        if was_noticed_at_once or has_waited_for_repair:
            return 0
    since_renewal_ns = max(0, change.onset_ns - change.last_contact_ns)
    return min(since_renewal_ns, start.renewal_ns)


def _measure_longest_s(metric: str, change: LeaderChange, waits: list[Wait]) -> float:
    """Return the time that a leader change took or, if that is longer, the clients' wait for it."""
    time = change.election if metric == "election_time" else change.failover
    return max([time.value, *((wait.to_ns - wait.from_ns) / SECOND for wait in waits)])


def _add_delay(facts: Facts, metric: str, value: float, change: LeaderChange, delay_s: float) -> float:
    """Return what the outages would have cost if a leader change had ended later."""
    # A partitioned leader that serves until its lease ends costs the clients the same in any phase.
    has_kept_serving = 2 * change.downtime_ns < change.to_ns - change.from_ns
    period_s = facts.availability.period_ns / SECOND
    if has_kept_serving or not period_s:
        return value
    if metric == "downtime":
        return value + delay_s
    if metric == "availability":
        return value - delay_s / period_s
    during = [each for each in facts.outages if each.from_ns <= change.to_ns and change.from_ns <= each.to_ns]
    outage_ns = max((outage.duration_ns for outage in during), default=0)
    return max(value, outage_ns / SECOND + delay_s)
