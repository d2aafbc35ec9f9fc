"""What a run says about the time that it did not simulate: before its faults, and if they lasted longer.

|-- quiet --|   |<------- all faults are in effect ------->|
0               |  the protocol reacts |----- steady ------|   recovery
"""

from __future__ import annotations

from analysis.measures.availability import measure_downtime_ns
from analysis.measures.columns import Row
from analysis.measures.facts import Facts
from analysis.measures.timeline import overlap_ns
from protocols.api import SECOND


def measure_lasting_harm(facts: Facts) -> Row:
    """Return the columns of `runs` with which `analysis.compare.year` extends a run."""
    start = facts.start
    timeline = facts.timeline
    period = facts.availability
    spans = [span for span in facts.faults if not (span.start.missed or span.is_repair)]
    lasting = [span for span in spans if not span.start.at_once]
    from_ns = spans[-1].from_ns if spans else period.from_ns
    ends_ns = [span.to_ns for span in lasting]
    ends_ns += [span.from_ns for span in facts.faults if span.is_repair and span.from_ns > from_ns]
    to_ns = max(from_ns, min(ends_ns, default=timeline.to_ns))
    half_ns = max(1, (to_ns - from_ns) // 2)
    incidents = [(incident.from_ns, incident.to_ns) for incident in facts.split_brain]
    # A stall is dated from the start of its write, which may be that much earlier than the fault.
    quiet_ns = spans[0].from_ns - start.client_timeout_ns if spans else period.to_ns
    changed_ns = timeline.faults_changed_ns
    late_ns = changed_ns + max(start.watch_ns, (timeline.to_ns - changed_ns) // 2)
    is_permanent = not spans or not all(span.was_undone for span in lasting)
    return {
        "quiet_time": max(0, quiet_ns - period.from_ns) / SECOND,
        "quiet_downtime": measure_downtime_ns(timeline, period.from_ns, quiet_ns) / SECOND,
        "fault_length": (to_ns - from_ns) / SECOND,
        "settling_time": start.watch_ns / SECOND,
        "steady_downtime": measure_downtime_ns(timeline, to_ns - half_ns, to_ns) / half_ns,
        "steady_split_brain_time": overlap_ns(incidents, to_ns - half_ns, to_ns) / half_ns,
        "harms_at_end": is_permanent and measure_downtime_ns(timeline, late_ns, timeline.to_ns) > 0,
        "is_cut_short": facts.was_stopped or facts.ends_in_outage or facts.ends_in_split_brain,
        "may_miss_outages": facts.may_miss_outages,
        "has_background_faults": start.background_faults,
    }
