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

from analysis.measures.facts import Facts
from protocols.api import SECOND


def measure_unreplaced_s(facts: Facts) -> float:
    """Return the longest time for which clients were not served while no leader change was under way."""
    if facts.first_leader_ns is None:
        return 0
    # An outage that is partial on the whole can still include a time without any effective leader.
    periods = [(outage.from_ns, outage.to_ns) for outage in facts.outages if outage.is_total]
    periods += facts.timeline.intervals(lambda moment: not moment.reached)
    end_ns = facts.outages[-1].to_ns if facts.outages else 0  # what begins later is not counted anywhere

    longest_ns = 0
    for from_ns, to_ns in periods:
        if facts.first_leader_ns <= from_ns < end_ns:
            longest_ns = max(longest_ns, _measure_wait_ns(facts, max(from_ns, 0), to_ns))
    return longest_ns / SECOND


def _measure_wait_ns(facts: Facts, from_ns: int, to_ns: int) -> int:
    """Return how much of a period had passed when a leader change began, which is timed from there."""
    changes = facts.leader_changes
    index = bisect_right(changes, from_ns, key=attrgetter("to_ns"))
    if index == len(changes) or changes[index].onset_ns >= to_ns:
        return to_ns - from_ns
    wait_ns = changes[index].onset_ns - from_ns
    # A failed request counts from when it was sent, which can be up to a timeout before the leader failed.
    return wait_ns if wait_ns > facts.start.client_timeout_ns else 0
