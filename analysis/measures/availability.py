"""Availability: the fraction of the time in which the average client was served.

A client is *served* while it reaches a leader whose writes would be accepted, and its requests succeed in
time. Each moment of the timeline has the share of the clients that are. *Downtime* is the area that is
missing under that curve:

    served
     100 % |    +----------+####+--------+######+--------+
      50 % |    |          |####|        +------+        |
       0 % +----+          +----+                        |
                ^           2 s            4 s           ^
           first leader                              `duration`

    downtime     = 2 s * 100 % + 4 s * 50 % = 4 s
    availability = 1 - downtime / period

The *period* begins with the first effective leader, because a cluster that is still starting has not failed.
It ends at the scenario's `duration`, even if the run was extended to see the end of an outage. After a
warm-up it begins at 0, with or without a leader, and so is the same for all protocols.

This measures time and does not count requests, so a failover between two requests is not missed. A run
without clients is available while it has an effective leader. During split brain, a client that reaches
either leader is served, so an unsafe protocol can have the better availability.

`outages` divides the downtime into single outages, and finds their causes.
"""

from collections import Counter
from dataclasses import dataclass

from analysis.measures.outage_reasons import OutageReason
from analysis.measures.timeline import Timeline
from protocols.api import SECOND


@dataclass(frozen=True, slots=True)
class Availability:
    """The period that was measured in a run, and the downtime within it."""

    from_ns: int  # when the first leader was effective, or 0 after a warm-up or if none came in time
    to_ns: int  # the scenario's `duration`, or the end of the run if that was earlier
    downtime_ns: int  # for how long the average client was not served

    @property
    def period_ns(self) -> int:
        """The length of the period."""
        return self.to_ns - self.from_ns

    @property
    def fraction(self) -> float | None:
        """The availability, from 0 to 1, or None if the period is empty."""
        downtime_s = self.downtime_ns / SECOND
        period_s = self.period_ns / SECOND
        return 1 - downtime_s / period_s if period_s else None


def measure_availability(timeline: Timeline, duration_ns: int) -> Availability:
    """Return the availability of a run whose scenario has this `duration`."""
    to_ns = max(0, min(duration_ns, timeline.to_ns))  # the run may have been stopped early
    from_ns = find_first_leader_ns(timeline)
    # A cluster that never came up was down all the time.
    if timeline.has_warm_up or from_ns is None or from_ns > to_ns:
        from_ns = 0
    return Availability(from_ns, to_ns, measure_downtime_ns(timeline, from_ns, to_ns))


def find_first_leader_ns(timeline: Timeline) -> int | None:
    """Return when the first leader became effective, or None if none ever did."""
    return next((moment.at_ns for moment in timeline.moments if moment.effective), None)


def measure_downtime_ns(timeline: Timeline, from_ns: int, to_ns: int) -> int:
    """Return for how long the average client was not served between two times."""
    return measure_downtime_by_reason(timeline, from_ns, to_ns).total()


def measure_downtime_by_reason(timeline: Timeline, from_ns: int, to_ns: int) -> Counter[OutageReason | None]:
    """Return the downtime between two times in nanoseconds, by reason. None is the wait for an election."""
    downtime_ns: Counter[OutageReason | None] = Counter()
    for moment, duration_ns in timeline.between(from_ns, to_ns):
        downtime_ns[moment.reason] += round((1 - moment.served) * duration_ns)
    return downtime_ns
