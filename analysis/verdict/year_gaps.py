"""Why a scenario may cost a year more than one of its runs shows."""

from math import ceil

from analysis.measures.availability import measure_downtime_ns
from analysis.measures.facts import Facts
from analysis.measures.fault_history import FaultSpan
from analysis.measures.lasting_harm import (
    find_end_ns,
    find_time_in_effect,
    list_incident,
)
from analysis.verdict.untested_phases import find_untested_phases
from protocols.api import SECOND


def find_year_gap(facts: Facts) -> str:
    """Return why the scenario may cost more than this run shows, as words that follow its name, or ""."""
    start = facts.start
    spans = list_incident(facts)
    from_ns, to_ns = find_time_in_effect(facts, spans)
    needed_ns = min(2 * start.settling_ns, start.lasts_ns)
    remedy = "end its faults within the run, with `for`"
    if not start.lasts_ns:
        remedy += ", and state their real length in `lasts`"
    if to_ns - from_ns < needed_ns:
        gap = f"needs all its faults in effect for {ceil(needed_ns / SECOND)}s, to show their lasting harm"
        return gap + ("; give faults of other lengths or times a scenario each" if len(spans) > 1 else "")
    if facts.was_stopped or (spans and facts.duration_ns < facts.timeline.faults_changed_ns + start.watch_ns):
        return "is stopped before its faults have shown all their harm"
    if facts.ends_in_outage or facts.ends_in_split_brain or _has_late_harm(facts, spans):
        return "still does harm when a run ends" + (f"; {remedy}" if spans else "")
    if _misses_repair(facts, spans):
        return f"does not show what the end of its faults costs; {remedy}"
    if advice := _advise_on_phase(facts, spans):
        return f"may hit every seed at the same point between two renewals; try {advice}"
    if facts.may_miss_outages:
        return "needs a workload with enough requests to show its harm"
    if hiding := [limitation.name for limitation in facts.end.deviations if limitation.hides]:
        return f"meets a limitation of the model that can hide downtime ({hiding[0]}); see its warning"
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


def _misses_repair(facts: Facts, spans: list[FaultSpan]) -> bool:
    """Return whether a fault ends in reality, but not in the run.

    A node that was cut off for an hour may depose the leader when it returns. One that was down has no timer
    running, and joins like a new one.
    """
    if not (facts.start.lasts_ns or facts.end.last_repair_ns):
        return False
    lasting = [span for span in spans if not span.start.at_once and span.start.category != "crash"]
    return any(find_end_ns(facts, span) is None for span in lasting)


def _advise_on_phase(facts: Facts, spans: list[FaultSpan]) -> str:
    """Return the setting that would vary a fault whose cost depends on the time of the last renewal."""
    for phase in find_untested_phases(facts, "downtime", 0):
        if phase.worst:
            return phase.advice
    # A pause of 1.5 s outlasts a lease of 2 s only if it begins shortly before a renewal.
    advice = dict(facts.start.aligned_faults)
    for span in spans:
        is_brief = span.was_undone and span.to_ns - span.from_ns < facts.start.timeout_ns
        if is_brief and span.start.fault in advice and facts.reaches_leader(span):
            return advice[span.start.fault]
    return ""
