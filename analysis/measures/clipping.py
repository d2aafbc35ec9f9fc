"""How much worse the figures of a run could be, given what lies outside the period that it measures.

      delay                period                    overrun
    |#######|----------------------------########|###########|
    0   first leader                         `duration`

A limit that holds for the measured figure, but not for the worst one, is undecided.
"""

from __future__ import annotations

from collections.abc import Iterator
from math import inf
from typing import Literal, NamedTuple

from analysis.measures.availability import measure_downtime_ns
from analysis.measures.facts import Facts
from analysis.measures.timeline import overlap_ns
from protocols.api import SECOND

Doubt = Literal[
    "startup-not-counted",
    "downtime-unfinished",
    "needs-workload",
    "leader-still-paused",
    "nothing-to-count",
    "needs-fast-leader",
]
"""Why a figure may be too good. Each is the code of a finding."""
WORST_SERVICE = {"outages": inf, "longest_outage": inf, "downtime": inf, "availability": 0}
"""The metrics of the service that clients received, each with its worst possible value."""
_HARMS_OF_A_PAUSE = ("split_brain_incidents", "split_brain_time", "split_brain_share", "stale_writes")


class Clipping(NamedTuple):
    """What the figures of a run leave out. `analysis.measures.columns` describes the fields."""

    period_s: float
    delay_s: float
    overrun_s: float | None
    may_miss_outages: bool
    ends_paused: bool

    def find_worst(self, metric: str, measured: float) -> Iterator[tuple[Doubt, float]]:
        """Yield each reason why a metric could be worse, with the worst value for the reasons so far."""
        if self.delay_s and metric in WORST_SERVICE:
            yield "startup-not-counted", self._count_delay(metric, measured)
        # The availability is that within the duration, and so is complete even if an outage goes on.
        if metric == "downtime" and self.overrun_s != 0:
            overrun_s = inf if self.overrun_s is None else self.overrun_s
            yield "downtime-unfinished", measured + self.delay_s + overrun_s
        if self.may_miss_outages and metric in WORST_SERVICE:
            yield "needs-workload", WORST_SERVICE[metric]
        if self.ends_paused and metric in _HARMS_OF_A_PAUSE:
            yield "leader-still-paused", inf

    def _count_delay(self, metric: str, measured: float) -> float:
        """Return the value that a metric would have if the wait for the first leader were an outage."""
        return {
            "outages": measured + 1,
            "longest_outage": max(measured, self.delay_s),
            "downtime": measured + self.delay_s,
            "availability": measured * self.period_s / (self.period_s + self.delay_s),
        }[metric]


def measure_clipping(facts: Facts) -> Clipping:
    """Return what the figures of a run leave out."""
    return Clipping(
        period_s=facts.availability.period_ns / SECOND,
        delay_s=facts.availability.from_ns / SECOND if _was_delayed(facts) else 0,
        overrun_s=_measure_overrun_s(facts),
        may_miss_outages=facts.may_miss_outages,
        ends_paused=bool(facts.timeline.paused_leaders),
    )


def _was_delayed(facts: Facts) -> bool:
    """Return whether the first leader had to wait for a fault or the network."""
    first_ns, start = facts.availability.from_ns, facts.start
    early = [span for span in facts.faults if span.from_ns < first_ns and not span.start.missed]
    if not (early or start.adverse_settings):
        return False
    if any(span.was_undone and span.to_ns <= first_ns for span in early):
        return True
    was_blocked = overlap_ns(facts.timeline.blocked, 0, first_ns) > 0
    return was_blocked or first_ns > min(start.recovery_bound_ns, start.duration_ns // 3)


def _measure_overrun_s(facts: Facts) -> float | None:
    """Return the downtime of the last outage after the period, or None if that outage never ended."""
    if facts.first_leader_ns is None or (facts.outages and not facts.outages[-1].recovered):
        return None
    end_ns = facts.outages[-1].to_ns if facts.outages else facts.first_leader_ns
    return measure_downtime_ns(facts.timeline, facts.availability.to_ns, end_ns) / SECOND
