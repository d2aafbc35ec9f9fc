"""Judges the decisions of a rate limiter by their true times, without knowing where its windows begin.

A correct fixed-window limiter can admit twice its limit across the edge of a window, so counting in any one
set of windows would accuse it. A decision is wrong only if no position of the windows justifies it.
Both functions take the decisions in time order.

A window may also last longer than it should, since that admits less. If one phase had to fit the whole run,
a single step of a clock would put requests over the limit for ever after, and so would a slow clock.
"""

from collections import defaultdict, deque
from collections.abc import Iterable, Iterator
from math import ceil, inf
from typing import NamedTuple

from protocols.api import MS, NodeId

OFFSET_TOLERANCE_NS = 20 * MS
"""How far the edge of a window may be displaced, as it is between two well synchronised clocks."""
RATE_TOLERANCE = 0.001
"""The fraction by which every window may be too short or too long. NTP slews a clock by up to half of it."""


class Decision(NamedTuple):
    """The leader of `term` admitted or refused a request at the true time `at_ns`."""

    at_ns: int
    is_refusal: bool
    node: NodeId
    term: int


class _Window(NamedTuple):
    """A candidate for the current window. It has no room for the admission with the index `full_at`."""

    start_ns: int
    full_at: int


def find_excess(
    admissions: Iterable[Decision], limit: int, window_ns: int, start_ns: int = 0
) -> list[Decision]:
    """Return each admission that raised the number of those that no single limiter could have made.

    This is dynamic programming over the positions of the windows. The candidates are grouped by their cost,
    which is the excess so far. Within a group, the one that starts first is also the first to be full.
    """
    shortest_ns = window_ns - round(window_ns * RATE_TOLERANCE)
    # The cheapest candidate can stretch its window until it falls in step with any other, which meanwhile
    # fills at most so many windows. A dearer one cannot win, and keeping it would take quadratic time.
    max_lead = limit * (2 + ceil(OFFSET_TOLERANCE_NS / shortest_ns))
    candidates: defaultdict[int, deque[_Window]] = defaultdict(deque)
    candidates[0].append(_Window(start_ns - window_ns, limit))
    excess: list[Decision] = []
    previous_ns = start_ns
    for index, admission in enumerate(admissions):
        earliest_ns = inf  # a new window of a higher cost is of use only if it starts earlier
        overflowing: dict[int, _Window] = {}
        for cost, windows in sorted(candidates.items()):
            oldest = windows[0]
            next_ns = max(previous_ns, oldest.start_ns + shortest_ns)
            can_end = next_ns <= admission.at_ns + OFFSET_TOLERANCE_NS
            if can_end and next_ns < earliest_ns:
                windows.append(_Window(next_ns, index + limit))
                earliest_ns = next_ns
            if oldest.full_at == index and not can_end and cost <= len(excess) + max_lead:
                overflowing[cost + 1] = _Window(oldest.start_ns, index + 1)
            while windows and windows[0].full_at == index:
                windows.popleft()
            if not windows:
                del candidates[cost]
        for cost, window in overflowing.items():
            if not candidates[cost] or window.start_ns < candidates[cost][0].start_ns:
                candidates[cost].appendleft(window)
        previous_ns = admission.at_ns
        if min(candidates) > len(excess):
            excess.append(admission)
    return excess


def find_needless_refusals(decisions: Iterable[Decision], limit: int, window_ns: int) -> Iterator[Decision]:
    """Yield the refusals at which no window can have been full, even had the earlier ones been admitted."""
    longest_ns = window_ns + round(window_ns * RATE_TOLERANCE) + OFFSET_TOLERANCE_NS
    spent_ns: deque[int] = deque(maxlen=limit)
    for decision in decisions:
        if decision.is_refusal:
            if len(spent_ns) == limit and decision.at_ns - spent_ns[0] <= longest_ns:
                continue
            yield decision
        spent_ns.append(decision.at_ns)
