"""Why a run cannot stand for its incident in a year, or gives only a range of its downtime.

The doubts about the run's own downtime are in `doubts`.
"""

from collections.abc import Iterator, Mapping
from math import ceil

from analysis.measures.availability import measure_downtime_ns
from analysis.measures.facts import Facts
from analysis.measures.fault_history import FaultSpan
from analysis.measures.lasting_harm import (
    find_end_ns,
    find_time_in_effect,
    list_incident,
    list_sized_limitations,
    measure_further_harm,
)
from protocols.api import SECOND
from sim.trace.records import FaultEnded

YearFinding = tuple[str, Mapping[str, object]]
"""The code of a finding, and its fields other than the name of the incident."""
HARM_NOT_STEADY = "year-harm-not-steady"
LIMITATION_ADDS = "year-limitation-adds"
LIMITATION_COUNTS_AS_OUTAGE = "year-limitation-outage"
OF_A_RANGE = (HARM_NOT_STEADY, LIMITATION_ADDS, LIMITATION_COUNTS_AS_OUTAGE)
"""The findings with which the downtime is known within a range. Any other leaves the year unknown."""


def list_year_findings(facts: Facts) -> Iterator[YearFinding]:
    """Yield why the incident of a run may cost more than the run shows."""
    if gap := _find_gap(facts):
        yield gap
    if not facts.start.incidents_per_year:
        return
    further = measure_further_harm(facts)
    if not further.is_steady:
        yield HARM_NOT_STEADY, {"hides_changes": bool(further.leader_changes)}
    for limitation in list_sized_limitations(facts):
        code = LIMITATION_ADDS if limitation.adds_ns else LIMITATION_COUNTS_AS_OUTAGE
        yield code, {"name": limitation.name, "hides_changes": not limitation.adds_ns}


def _find_gap(facts: Facts) -> YearFinding | None:
    """Return the first reason why nothing bounds the cost of the incident."""
    start = facts.start
    spans = list_incident(facts)
    from_ns, to_ns = find_time_in_effect(facts, spans)
    needed_ns = min(2 * start.settling_ns, start.lasts_ns)
    if start.incidents_per_year and any(end.is_early for end in facts.of(FaultEnded)):
        return "year-fault-ends-early", {}
    outlasting = [span.start.category for span in spans if span.start.fault in facts.end.unseen_ends]
    if outlasting and (facts.ends_in_outage or set(outlasting) != {"crash"}):
        return "year-fault-outlasts-run", {}
    if measure_further_harm(facts).length and to_ns - from_ns < needed_ns:
        code = "year-faults-hardly-overlap" if len(spans) > 1 else "year-fault-too-short"
        return code, {"needed": ceil(needed_ns / SECOND)}
    if facts.was_stopped or (spans and facts.duration_ns < facts.timeline.faults_changed_ns + start.watch_ns):
        return "year-run-stopped", {}
    if measure_further_harm(facts).length and any(map(_is_drift, spans)):
        return "year-drift-shortened", {}
    lasting = [span for span in spans if not span.start.at_once and find_end_ns(facts, span) is None]
    never_recovers = facts.ends_in_outage or facts.ends_in_split_brain
    if (lasting and never_recovers) or _has_late_harm(facts, spans):
        return "year-harm-continues", {}
    if start.lasts_ns and any(span.start.category != "crash" for span in lasting):
        return "year-fault-never-ends", {}
    return None


def _is_drift(span: FaultSpan) -> bool:
    return span.start.category == "clock" and not span.start.at_once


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
