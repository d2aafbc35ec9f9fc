"""How long clients waited for a leader at a stretch, which a limit on election or failover time must see.

The metrics time a leader change from the failure of the old leader. Clients can wait longer than that:

    what happens                                         `failover_time`   clients waited
    the holder of a 60 s lease is isolated for 25 s      none              25 s
    the store is down from 5 s, and the leader           3 s               7 s
      crashes at 9 s
    a deploy stops all contenders for 25 s               none              25 s

Each of these fails `failover_time: < 5s`. A limit on `handover_time` exempts the last one.
"""

from bisect import bisect_right
from collections.abc import Iterator
from operator import attrgetter
from typing import NamedTuple

from analysis.measures.election_time import LeaderChange, select_changes
from analysis.measures.facts import Facts
from analysis.measures.timeline import Interval, overlap_ns
from protocols.api import SECOND


class Wait(NamedTuple):
    """A period in which no client was served, up to the end of the leader change that it led into."""

    from_ns: int
    to_ns: int
    change: LeaderChange | None


def measure_untimed_wait_s(facts: Facts, metric: str, allows_handovers: bool) -> float:
    """Return the clients' longest wait that `metric` does not time in full, or 0.

    Args:
        facts: The run.
        metric: "election_time", "failover_time" or "handover_time".
        allows_handovers: Whether handovers have a limit of their own.
    """
    if metric == "handover_time":
        return _measure_wait_after_handover_s(facts)
    longest_ns = 0
    for from_ns, to_ns, change in find_waits(facts, metric):
        if change and select_changes([change], metric):
            if from_ns >= change.onset_ns:
                continue  # the metric has all of it
        elif change and change.fault and allows_handovers:
            # If a leader hangs at 10 s and is stopped at 23 s, the first 13 s are no part of the deploy.
            to_ns = min(to_ns, change.fault.at_ns)
        longest_ns = max(longest_ns, to_ns - from_ns)
    return longest_ns / SECOND


def _measure_wait_after_handover_s(facts: Facts) -> float:
    """Return the longest time from the start of a handover to the end of a wait that follows it, or 0.

    After `SENTINEL FAILOVER`, the new master can serve at once, but the clients stay with the old one.
    """
    longest_ns = 0
    periods = list(_find_unserved_periods(facts))
    for change in select_changes(facts.leader_changes, "handover_time"):
        for from_ns, to_ns in periods:
            follows = change.to_ns <= from_ns <= change.to_ns + facts.start.client_timeout_ns
            faults = facts.history.select_overlapping(change.to_ns, to_ns)
            if follows and all(span.start is change.fault for span in faults):
                longest_ns = max(longest_ns, to_ns - change.onset_ns)
    return longest_ns / SECOND


def measure_majority_wait_s(facts: Facts) -> float:
    """Return the longest time in which most clients reached no leader, if some did for a part of it."""
    timeline = facts.timeline
    partial = timeline.intervals(lambda moment: 0 < moment.reached < 0.5)
    longest_ns = 0
    if partial:
        for from_ns, to_ns in timeline.intervals(lambda moment: moment.reached < 0.5):
            if overlap_ns(partial, from_ns, to_ns):
                longest_ns = max(longest_ns, to_ns - max(from_ns, facts.availability.from_ns))
    return longest_ns / SECOND


def find_waits(facts: Facts, metric: str) -> Iterator[Wait]:
    """Yield the waits of a run, which can overlap. For `election_time`, they end with the election."""
    changes = facts.leader_changes
    for from_ns, to_ns in _find_unserved_periods(facts):
        index = bisect_right(changes, from_ns, key=attrgetter("to_ns"))
        if index == len(changes) or changes[index].onset_ns >= to_ns:
            yield Wait(from_ns, to_ns, None)
            continue
        change = changes[index]
        # What follows the change is not the protocol's doing: it may be the wait for the next job.
        end_ns = change.to_ns
        if change.new and metric == "election_time":
            end_ns = change.new.since_ns
        yield Wait(_find_start_ns(facts, from_ns, change), min(to_ns, end_ns), change)


def _find_unserved_periods(facts: Facts) -> Iterator[Interval]:
    """Yield the total outages, and the times without an effective leader, which a partial one can include."""
    if facts.first_leader_ns is None or not facts.outages:
        return
    periods = [(outage.from_ns, outage.to_ns) for outage in facts.outages if outage.is_total]
    periods += facts.timeline.intervals(lambda moment: not moment.reached)
    end_ns = facts.outages[-1].to_ns  # what begins later is not counted anywhere
    for from_ns, to_ns in periods:
        if facts.first_leader_ns <= from_ns < end_ns:
            yield max(from_ns, 0), to_ns


def _find_start_ns(facts: Facts, from_ns: int, change: LeaderChange) -> int:
    """Return when a wait began that led into a leader change.

    A failed request counts from when it was sent, which can be up to a client timeout before anything was
    wrong. If it was sent at 8.9 s and the leader crashes at 9 s, the wait begins at 9 s. It begins at 8.9 s
    only if another fault was already in effect.
    """
    is_just_before = 0 < change.onset_ns - from_ns <= facts.start.client_timeout_ns
    if not is_just_before:
        return from_ns
    in_effect = facts.history.select_overlapping(from_ns, change.onset_ns)
    if not in_effect:
        return change.onset_ns
    return max(from_ns, in_effect[0].from_ns)
