"""The analyses of one run that metrics, tables and summaries share."""

from __future__ import annotations

from dataclasses import replace
from functools import cached_property

from analysis.measures.availability import Outage, Timeline, outages, timeline
from analysis.measures.election_phases import Election, elections
from analysis.measures.failovers import Failover, failovers
from analysis.measures.split_brain import (
    Incident,
    Leadership,
    incidents,
    leaderships,
    lost_writes,
    overlaps,
    same_terms,
    stale_writes,
)
from sim.trace.records import Record
from sim.trace.run_data import Run


class Facts:
    """The analyses of one run. Each is computed on first use and then cached."""

    def __init__(self, run: Run) -> None:
        self.run = run

    def of(self, kind: type) -> list[Record]:
        """Return the trace events of one record class, in time order."""
        return self._by_kind.get(kind, [])

    @cached_property
    def _by_kind(self) -> dict[type, list[Record]]:
        by_kind: dict[type, list[Record]] = {}
        for record in self.run.records:
            by_kind.setdefault(type(record), []).append(record)
        return by_kind

    @property
    def duration_ns(self) -> int:
        """The simulated duration of the run."""
        return int(self.run.records[-1].at_ns - self.run.records[0].at_ns)

    @cached_property
    def elections(self) -> list[Election]:
        """The elections, starting with the initial one."""
        led_on = {failover.fault.at_ns: failover.led_on_ns for failover in self.failovers if failover.fault}
        return [
            replace(election, led_on_ns=led_on.get(election.fault_at_ns, 0))
            for election in elections(self.run.records)
        ]

    @cached_property
    def leaderships(self) -> list[Leadership]:
        """The intervals in which a node considered itself leader."""
        return leaderships(self.run.records)

    @cached_property
    def incidents(self) -> list[Incident]:
        """All split-brain incidents, with their causes."""
        return incidents(self.run.records, self.leaderships)

    def incidents_of(self, kind: str) -> list[Incident]:
        """Return the incidents of one kind. Their causes are left empty, because finding them is slow."""
        if kind in ("overlap", "same_term"):
            return {"overlap": overlaps, "same_term": same_terms}[kind](self.leaderships)
        return {"stale_write": stale_writes, "lost_write": lost_writes}[kind](self.run.records)

    @cached_property
    def timeline(self) -> Timeline:
        """When there was a working leader, a quorum, or split brain."""
        return timeline(self.run.records)

    @cached_property
    def failovers(self) -> list[Failover]:
        """All failovers, including planned handovers."""
        return failovers(self.run.records, self.timeline)

    @property
    def unplanned_failovers(self) -> list[Failover]:
        """The failovers that were not planned handovers."""
        return [failover for failover in self.failovers if not failover.planned]

    @property
    def first_worked_ns(self) -> int | None:
        """When the first leader started working, or None if none ever did."""
        return next((at_ns for at_ns, leader in self.timeline.leaders if leader), None)

    @cached_property
    def outages(self) -> list[Outage]:
        """The outages in all three views."""
        return outages(self.run.records, self.run.tally, self.timeline)
