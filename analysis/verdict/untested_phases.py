"""How much longer a failover could take if its fault, which no seed moves, came right after a renewal.

With a lease of 15 s that is renewed every 5 s:

    last renewal   crash   successor   failover time
    35.5 s         40 s    50.5 s      10.5 s, as every seed measures
    40 s           40 s    55 s        15 s, which is 4.5 s more

`sim.cluster.shared_timing` decides which faults may hit all seeds at the same point between two renewals.
"""

from collections.abc import Iterator
from typing import NamedTuple

from analysis.measures.election_time import TIMES, LeaderChange, select_changes
from analysis.measures.facts import Facts
from analysis.measures.waits import find_waits
from protocols.api import SECOND
from sim.trace.records import RunStarted

_COSTS_OF_AN_OUTAGE = ("longest_outage", "downtime", "availability")


class UntestedPhase(NamedTuple):
    """A failover that could have taken longer."""

    fault: str  # the name of the fault with which it began
    advice: str  # the setting that would vary that fault
    delay_s: float  # how much longer it could have taken
    worst: float  # the value of the metric if this and all earlier ones had taken that long


def find_untested_phases(facts: Facts, metric: str, value: float) -> Iterator[UntestedPhase]:
    """Yield the failovers that could have made a metric worse than `value`, in time order."""
    advice = dict(facts.start.aligned_faults)
    if not advice or metric not in (*TIMES, *_COSTS_OF_AN_OUTAGE):
        return
    worst = value
    failovers = select_changes(facts.leader_changes, "failover_time")
    for change in select_changes(failovers, metric):  # `handover_time` covers a leader that just exits
        # The fault that began the failure decides the phase, even if a later one is named as the cause.
        first = facts.history.select_started(change.onset_ns, change.onset_ns)
        index = next((span.start.fault for span in first if span.start.fault in advice), None)
        delay_s = _measure_delay_ns(facts.start, change) / SECOND
        if index is not None and delay_s:
            worst = _add_delay(facts, metric, worst, change, delay_s)
            yield UntestedPhase(facts.start.faults[index], advice[index], delay_s, worst)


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


def _add_delay(facts: Facts, metric: str, value: float, change: LeaderChange, delay_s: float) -> float:
    """Return the value that a metric would have if a leader change had ended later."""
    if metric in TIMES:
        time = change.election if metric == "election_time" else change.failover
        waits = [wait for wait in find_waits(facts, metric) if wait.change is change]
        waits_s = [(wait.to_ns - wait.from_ns) / SECOND for wait in waits]
        return max(value, max([time.value, *waits_s]) + delay_s)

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
