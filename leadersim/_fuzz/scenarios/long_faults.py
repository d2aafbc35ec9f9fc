"""Faults that last for about a hundred timeouts, and leaders that last for as long.

The other test cases span some tens of failovers. They never exhaust a budget of retries, overflow a counter
or let a small error add up. A long case costs as much as ten of them, so the few that a search can afford
come from a list, and are not drawn at random.
"""

from __future__ import annotations

from leadersim._fuzz.scenarios.random_faults import Fragment
from protocols.api import Assumptions

TIMEOUTS = 120
"""The length of a long fault, in multiples of the protocol's longest timer. Limits of 100 are common."""
EVENTS_MAX = 50_000
"""The events that this time may cost. A protocol with many events in one timeout gets shorter faults."""


def choose_length(timeout_ns: int, events_per_ns: float) -> float:
    """Return the length of a long fault in nanoseconds, for a protocol with this rate of events."""
    wanted_ns = TIMEOUTS * timeout_ns
    if wanted_ns * events_per_ns <= EVENTS_MAX:
        return wanted_ns
    return EVENTS_MAX / events_per_ns


def list_long_faults(tolerates: Assumptions, has_servers: bool) -> list[Fragment]:
    """Return the faults that keep each role cut off, down or paused, without their times.

    The most promising come first. An empty one leaves the leader in peace.
    """
    quorum = "servers" if has_servers else "majority without the leader"
    faults: list[Fragment] = [{"isolate": "contenders"}, {}, {"isolate": "leader"}]
    if tolerates.down_at_once is None:
        faults += [{"crash": quorum}, {"power_off": "leader"}, {"crash": "contenders"}]
    faults.append({"isolate": "a follower"})
    if tolerates.pause_ns is None:
        faults += [{"pause": "leader"}, {"pause": quorum}]
    return faults
