"""What one run says about a year: about the time without faults, and about faults that last longer.

    |-- quiet --|   |<------- all faults are in effect ------->|
    0               |  the protocol reacts |----- steady ------|   recovery

The harm in the steady half goes on for the rest of the scenario's `lasts`. So a failover counts once, and an
outage counts in full. `analysis.compare.year` adds up the runs.
"""

from typing import NamedTuple

from analysis.measures.availability import measure_downtime_ns
from analysis.measures.columns import Row
from analysis.measures.facts import Facts
from analysis.measures.fault_history import FaultSpan
from analysis.measures.startup import measure_delay_s
from analysis.measures.timeline import Interval, overlap_ns
from protocols.api import SECOND

_COLUMNS = (
    "yearly_downtime", "yearly_split_brain", "yearly_exposure", "misses_leader",
    "quiet_time", "quiet_downtime", "quiet_split_brain", "watch_length", "may_fail_by_chance",
    "yearly_incidents", "yearly_leader_changes", "quiet_leader_changes",
)  # fmt: skip


def measure_for_year(facts: Facts) -> Row:
    """Return the columns of `runs` for a year. They are None if the run has faults, but no `occurs`."""
    start = facts.start
    row: Row = dict.fromkeys(_COLUMNS) | {"band_of": start.band_of, "band_share": start.band_share}
    if not counts_for_year(facts):
        return row
    spans = list_incident(facts)
    if start.incidents_per_year:
        row |= _measure_incident(facts, spans)
    if start.faults or not start.incidents_per_year:  # otherwise its settings are the incident
        row |= _measure_quiet_time(facts, spans)
    return row


def counts_for_year(facts: Facts) -> bool:
    """Return whether a run is an incident with `occurs`, or else stands for the time without faults."""
    return bool(facts.start.incidents_per_year) or not facts.start.faults


def list_incident(facts: Facts) -> list[FaultSpan]:
    """Return the faults that have struck, without their repairs."""
    return [span for span in facts.faults if not (span.start.missed or span.is_repair)]


class FurtherHarm(NamedTuple):
    """What the part of `lasts` that was not simulated adds to a run. The times are in seconds."""

    length: float
    downtime: float = 0
    split_brain_time: float = 0
    leader_changes: float = 0


def measure_further_harm(facts: Facts) -> FurtherHarm:
    """Scale the steady half of the faults to the rest of `lasts`, if they were in effect for long enough."""
    start = facts.start
    from_ns, to_ns = find_time_in_effect(facts, list_incident(facts))
    further_s = max(0, start.lasts_ns - (to_ns - from_ns)) / SECOND
    if not further_s or to_ns - from_ns < 2 * start.settling_ns:
        return FurtherHarm(further_s)
    middle_ns = (from_ns + to_ns) // 2
    scale = further_s / (to_ns - middle_ns)
    return FurtherHarm(
        further_s,
        scale * measure_downtime_ns(facts.timeline, middle_ns, to_ns),
        scale * _measure_split_brain_ns(facts, middle_ns, to_ns),
        scale * SECOND * _count_changes(facts, middle_ns, to_ns),
    )


def _measure_incident(facts: Facts, spans: list[FaultSpan]) -> Row:
    start = facts.start
    further = measure_further_harm(facts)
    downtime_s = (facts.availability.downtime_ns + facts.downtime_after_end_ns) / SECOND
    downtime_s += measure_delay_s(facts) + further.downtime
    split_s = _measure_split_brain_ns(facts, 0, facts.duration_ns) / SECOND + further.split_brain_time
    changes = _count_changes(facts, 0, facts.duration_ns + 1) + further.leader_changes

    begun_ns = spans[0].from_ns if spans else 0
    last_ns = max((span.to_ns for span in spans), default=facts.duration_ns)
    over_ns = max(min(last_ns + start.watch_ns, facts.duration_ns), facts.end.last_repair_ns)
    whole_s = (over_ns - begun_ns) / SECOND + further.length
    per_year = start.incidents_per_year * start.band_share
    return {
        "yearly_incidents": per_year,
        "yearly_downtime": per_year * downtime_s,
        "yearly_split_brain": per_year * split_s,
        "yearly_leader_changes": per_year * changes,
        "yearly_exposure": per_year * max(whole_s, downtime_s),
    }


def _measure_quiet_time(facts: Facts, spans: list[FaultSpan]) -> Row:
    start = facts.start
    from_ns = max(0, facts.first_leader_ns or 0)  # a cluster does not start all year
    to_ns = facts.availability.to_ns
    if spans:  # a stall is dated from the start of its write, which may be that much earlier than the fault
        to_ns = spans[0].from_ns - start.client_timeout_ns
    to_ns = max(from_ns, to_ns)
    return {
        "quiet_time": (to_ns - from_ns) / SECOND,
        "quiet_downtime": measure_downtime_ns(facts.timeline, from_ns, to_ns) / SECOND,
        "quiet_split_brain": _measure_split_brain_ns(facts, from_ns, to_ns) / SECOND,
        "quiet_leader_changes": float(_count_changes(facts, from_ns, to_ns)),
        "watch_length": start.watch_ns / SECOND,
        "may_fail_by_chance": start.background_faults,
    }


def _count_changes(facts: Facts, from_ns: int, to_ns: int) -> int:
    return sum(each.new is not None and from_ns <= each.to_ns < to_ns for each in facts.leader_changes)


def _measure_split_brain_ns(facts: Facts, from_ns: int, to_ns: int) -> int:
    return overlap_ns([(each.from_ns, each.to_ns) for each in facts.split_brain], from_ns, to_ns)


def find_time_in_effect(facts: Facts, spans: list[FaultSpan]) -> Interval:
    """Return when all faults were in effect together. Without faults, that is the whole period."""
    if not spans:
        return facts.availability.from_ns, facts.availability.to_ns
    from_ns = spans[-1].from_ns
    ends_ns = [end_ns for span in spans if (end_ns := find_end_ns(facts, span)) is not None]
    return from_ns, max(from_ns, min(ends_ns, default=facts.duration_ns))


def find_end_ns(facts: Facts, span: FaultSpan) -> int | None:
    """Return when a fault ended, or a process that it hit came back. None means that its effect stayed."""
    ends_ns = [hit.to_ns for hit in facts.interruptions_by(span.start) if hit.to_ns is not None]
    if span.was_undone:
        ends_ns.append(span.to_ns)
    return min(ends_ns, default=None)
