"""Why a run cannot stand for a longer incident. The doubts about its own downtime are in `doubts`."""

from math import ceil

from analysis.measures.availability import measure_downtime_ns
from analysis.measures.facts import Facts
from analysis.measures.fault_history import FaultSpan
from analysis.measures.lasting_harm import (
    find_end_ns,
    find_time_in_effect,
    list_incident,
)
from protocols.api import SECOND
from sim.trace.records import FaultEnded


def find_year_gap(facts: Facts) -> str:
    """Return why the scenario may cost more than this run shows, as words that follow its name, or ""."""
    start = facts.start
    spans = list_incident(facts)
    from_ns, to_ns = find_time_in_effect(facts, spans)
    needed_ns = min(2 * start.settling_ns, start.lasts_ns)
    remedy = "end its faults within the run, with `for`"
    if not start.lasts_ns:
        remedy += ", and state their real length in `lasts`"
    if start.incidents_per_year and any(end.is_early for end in facts.of(FaultEnded)):
        return "has a fault that ends before its `for` is over; heal it later, or shorten `for`"
    outlasting = [span.start.category for span in spans if span.start.fault in facts.end.unseen_ends]
    if outlasting and (facts.ends_in_outage or set(outlasting) != {"crash"}):
        return "outlasts its runs; shorten `for` and state the real length in `lasts`, or raise `duration`"
    if to_ns - from_ns < needed_ns:
        gap = f"needs all its faults in effect for {ceil(needed_ns / SECOND)}s, to show their lasting harm"
        several = "give faults of other lengths or times a scenario each"
        return f"{gap}; {several if len(spans) > 1 else 'raise `for`, and the `duration` with it'}"
    if facts.was_stopped or (spans and facts.duration_ns < facts.timeline.faults_changed_ns + start.watch_ns):
        return "is stopped before its faults have shown all their harm"
    lasting = [span for span in spans if not span.start.at_once and find_end_ns(facts, span) is None]
    never_recovers = facts.ends_in_outage or facts.ends_in_split_brain
    if (lasting and never_recovers) or _has_late_harm(facts, spans):
        return "still does harm when a run ends" + (f"; {remedy}" if spans else "")
    if start.lasts_ns and any(span.start.category != "crash" for span in lasting):
        return f"does not show what the end of its faults costs; {remedy}"
    return ""


def _has_late_harm(facts: Facts, spans: list[FaultSpan]) -> bool:
    """Return whether a fault that never ended still caused downtime long after it began, without `lasts`."""
    start = facts.start
    is_over = spans and all(find_end_ns(facts, span) is not None for span in spans)
    has_not_struck = start.faults and not spans  # as a random fault may not
    if is_over or has_not_struck or start.lasts_ns or not start.incidents_per_year:
        return False
    changed_ns = facts.timeline.faults_changed_ns
    late_ns = changed_ns + max(start.watch_ns, (facts.duration_ns - changed_ns) // 2) if spans else 0
    return measure_downtime_ns(facts.timeline, late_ns, facts.duration_ns) > 0
