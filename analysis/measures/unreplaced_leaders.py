"""How long clients waited for a leader that did not serve them, and yet was not replaced.

Take a lease holder that is isolated for 25 s:

    lease   new leader after   clients waited   `failover_time: < 5s`
    10 s    9 s                9 s              fails
    60 s    never              25 s             fails too

The longer lease has no failover to time, but a failover would have taken longer than its clients waited.
"""

from __future__ import annotations

from bisect import bisect_right
from operator import attrgetter

from analysis.measures.election_time import select_changes
from analysis.measures.facts import Facts
from protocols.api import SECOND


def measure_unreplaced_s(facts: Facts, metric: str, spares_handovers: bool = False) -> float:
    """Return the clients' longest wait for a leader that `metric` does not time in full.

    That includes a handover, unless it has a limit of its own (`spares_handovers`).
    """
    if facts.first_leader_ns is None:
        return 0
    # An outage that is partial on the whole can still include a time without any effective leader.
    periods = [(outage.from_ns, outage.to_ns) for outage in facts.outages if outage.is_total]
    periods += facts.timeline.intervals(lambda moment: not moment.reached)
    end_ns = facts.outages[-1].to_ns if facts.outages else 0  # what begins later is not counted anywhere

    longest_ns = 0
    for from_ns, to_ns in periods:
        if facts.first_leader_ns <= from_ns < end_ns:
            wait_ns = _measure_wait_ns(facts, metric, spares_handovers, max(from_ns, 0), to_ns)
            longest_ns = max(longest_ns, wait_ns)
    return longest_ns / SECOND


def _measure_wait_ns(facts: Facts, metric: str, spares_handovers: bool, from_ns: int, to_ns: int) -> int:
    """Return how long clients waited in a period until a leader change ended, or 0 if a limit times that."""
    changes = facts.leader_changes
    index = bisect_right(changes, from_ns, key=attrgetter("to_ns"))
    if index == len(changes) or changes[index].onset_ns >= to_ns:
        return to_ns - from_ns
    change = changes[index]
    # A failed request counts from when it was sent, which can be up to a timeout before anything was wrong.
    if 0 < change.onset_ns - from_ns <= facts.start.client_timeout_ns:
        earlier = facts.history.select_started(from_ns, change.onset_ns)
        from_ns = earlier[0].from_ns if earlier else change.onset_ns
    is_timed = spares_handovers or bool(select_changes([change], metric))
    if is_timed and from_ns >= change.onset_ns:
        return 0
    end_ns = change.new.since_ns if change.new and metric == "election_time" else change.to_ns
    return min(end_ns, to_ns) - from_ns
