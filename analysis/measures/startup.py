"""The wait for the first leader, which is no downtime unless a fault or the network has prolonged it."""

from analysis.measures.facts import Facts
from analysis.measures.timeline import overlap_ns
from protocols.api import SECOND


def measure_delay_s(facts: Facts) -> float:
    """Return the wait for the first leader if a fault or the network has prolonged it, and otherwise 0."""
    return facts.availability.from_ns / SECOND if _was_delayed(facts) else 0.0


def _was_delayed(facts: Facts) -> bool:
    """Return whether the first leader had to wait for a fault or the network."""
    first_ns = facts.availability.from_ns
    start = facts.start
    early = [span for span in facts.faults if span.from_ns < first_ns and not span.start.missed]
    if not (early or start.has_adverse_settings):
        return False
    if any(span.was_undone and span.to_ns <= first_ns for span in early):
        return True
    was_blocked = overlap_ns(facts.timeline.blocked, 0, first_ns) > 0
    return was_blocked or first_ns > min(start.recovery_bound_ns, start.duration_ns // 3)
