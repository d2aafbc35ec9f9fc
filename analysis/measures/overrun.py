"""The downtime and the split brain after the scenario's `duration`, which count against an expectation too.

The metric `availability` describes the `duration`. But over 60 s, `availability: ">= 70%"` allows 18 s of
downtime, and an outage of 25 s must fail that wherever it begins:

                                  45 s           60 s       70 s
    |------------------------------+##############|##########+----
    0                        leader crashes   `duration`

    availability   1 - 15 s / 60 s = 75%
    checked as     1 - 25 s / 60 s = 58%, counting 10 s after the end
"""

from dataclasses import replace
from itertools import pairwise
from typing import NamedTuple

from analysis.measures.availability import measure_downtime_ns
from analysis.measures.distribution import Observed
from analysis.measures.facts import Facts
from analysis.measures.outages import find_surplus_between
from analysis.measures.timeline import overlap_ns
from protocols.api import SECOND


class CheckedValue(NamedTuple):
    """The value with which an expectation is checked."""

    observed: Observed
    after_end_s: float = 0  # the time after the `duration` that it includes


def add_overrun(facts: Facts, name: str, observed: Observed) -> CheckedValue:
    """Return the value that a metric would have if what followed the `duration` had happened within it."""
    if name in ("downtime", "availability"):
        return _add_downtime(facts, name)
    if name == "split_brain_share":
        return _add_split_brain(facts)
    return CheckedValue(observed)


def _add_downtime(facts: Facts, name: str) -> CheckedValue:
    # The sum is of nanoseconds, so that rounding cannot make a limit depend on where the `duration` falls.
    after_end_ns = facts.downtime_after_end_ns
    if name == "availability":
        after_end_ns -= _measure_earlier_surplus_ns(facts)
    whole = replace(facts.availability, downtime_ns=facts.availability.downtime_ns + after_end_ns)
    if name == "downtime":
        return CheckedValue(Observed(whole.downtime_ns / SECOND, facts.ends_in_outage), after_end_ns / SECOND)
    return CheckedValue(Observed(max(0, whole.fraction or 0)), after_end_ns / SECOND)


def _measure_earlier_surplus_ns(facts: Facts) -> int:
    """Return the steady harm beyond one `duration` that came before the last change of the faults.

    Six minutes of packet loss at 94% are 22 s of downtime, and a limit on the downtime counts all of it. But
    as a share of a scenario of 60 s, they are still 94%, and not 63%.
    """
    timeline = facts.timeline
    edges_ns = {0, *(edge_ns for span in facts.faults for edge_ns in (span.from_ns, span.to_ns))}
    changes_ns = sorted(edge_ns for edge_ns in edges_ns if edge_ns <= timeline.faults_changed_ns)
    surplus_ns = 0
    for from_ns, to_ns in pairwise(changes_ns):
        if to_ns - from_ns > facts.start.duration_ns:
            for period in find_surplus_between(facts.start, timeline, from_ns, to_ns):
                surplus_ns += measure_downtime_ns(timeline, *period)
    return surplus_ns


def _add_split_brain(facts: Facts) -> CheckedValue:
    period = facts.availability
    incidents = [(incident.from_ns, incident.to_ns) for incident in facts.split_brain]
    share = overlap_ns(incidents, period.from_ns, facts.duration_ns) / period.period_ns
    after_end_ns = overlap_ns(incidents, period.to_ns, facts.duration_ns)
    return CheckedValue(Observed(min(1, share), facts.ends_in_split_brain), after_end_ns / SECOND)
