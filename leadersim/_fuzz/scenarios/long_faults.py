"""Faults that last for about a hundred timeouts, and leaders that last for as long.

The other test cases span some tens of failovers. They never exhaust a budget of retries, overflow a counter
or let a small error add up. A long case costs as much as ten of them, so the few that a search can afford
come from a list, and are not drawn at random.
"""

from __future__ import annotations

from enum import Enum, auto

from leadersim._fuzz.scenarios.random_faults import Fragment
from protocols.api import Assumptions

TIMEOUTS = 120
"""The length of a long fault, in multiples of the protocol's longest timer. Limits of 100 are common."""
LONG_EVENTS = 50_000
"""The events that this time may cost. A protocol with many events in one timeout gets shorter faults."""
CALM: Fragment = {}
"""In place of a fault, this leaves one leader in peace."""
TOTAL_OUTAGE: Fragment = {"isolate": "contenders"}


class Then(Enum):
    """What follows a long fault. The harm to a lease or a timeout may show only in the next failover."""

    RECOVER = auto()  # each contender must lead in turn, since a healthy one hides one that has given up
    FAIL_OVER = auto()  # the leader is isolated before that
    RESTART = auto()  # a server also restarts, and so reads what it saved long ago
    STAY = auto()  # one leader must last


def list_long_cases(tolerates: Assumptions, has_servers: bool) -> list[tuple[Fragment, Then]]:
    """Return each long fault with what follows it. A search may end before the last ones."""
    faults = list_long_faults(tolerates, has_servers)
    return [
        *((fault, Then.FAIL_OVER if fault is CALM else Then.RECOVER) for fault in faults),
        (CALM, Then.STAY),
        (CALM, Then.RESTART),
        (TOTAL_OUTAGE, Then.STAY),
        *((fault, Then.FAIL_OVER) for fault in faults),
        *((fault, Then.RESTART) for fault in faults),
    ]


def choose_length(timeout_ns: int, events_per_ns: float) -> float:
    """Return the length of a long fault in nanoseconds, for a protocol with this rate of events."""
    wanted_ns = TIMEOUTS * timeout_ns
    if wanted_ns * events_per_ns <= LONG_EVENTS:
        return wanted_ns
    return LONG_EVENTS / events_per_ns


def list_long_faults(tolerates: Assumptions, has_servers: bool) -> list[Fragment]:
    """Return the faults that keep each role cut off, down or paused, without their times."""
    quorum = "servers" if has_servers else "majority without the leader"
    faults: list[Fragment] = [TOTAL_OUTAGE, CALM, {"isolate": "leader"}]
    if tolerates.down_at_once is None:
        faults += [{"crash": quorum}, {"power_off": "leader"}, {"crash": "contenders"}]
    faults.append({"isolate": "a follower"})
    if tolerates.pause_ns is None:
        faults += [{"pause": "leader"}, {"pause": quorum}]
    return faults
