"""Finds the incident of a run that a property or a metric stands for."""

from collections.abc import Sequence
from operator import attrgetter

from analysis.measures import linearizability
from analysis.measures.election_time import TIMES, select_changes
from analysis.measures.facts import Facts
from analysis.measures.metrics import HEADLINE_ANOMALIES, anomaly_metric
from leadersim._explain.chain import Subject, WaitForLeader
from sim.attempt import EXCEPTION
from sim.invariants import PROPERTIES
from sim.trace.expectation import VIOLATION_PREFIX
from sim.trace.records import AnomalyDetected, Violated, WriteReachedStore

_OF_SPLIT_BRAIN = ("split_brain_incidents", "split_brain_time")
_OF_CHANGES = ("leader_changes", "leadership_lost", "leaderships", *TIMES)
"""The metrics that a leader change explains better than an outage does."""


def subject_of(facts: Facts, name: str) -> Subject | None:
    """Return the first incident of a property or metric. For other metrics, the longest outage or change.

    Of split brain it is the longest incident, which has the largest part in the total. The result is None
    if the run has no such incident.
    """
    incidents = _list_incidents(facts, name.removeprefix(VIOLATION_PREFIX))
    if incidents is not None:
        return next(iter(incidents), None)
    if name == "startup_time":
        first_ns = facts.first_leader_ns
        return WaitForLeader(facts.start.at_ns, facts.duration_ns if first_ns is None else first_ns)
    if name == "recovery_timeouts" and facts.longest_recovery_timeout:
        return _find_outage_around(facts, *facts.longest_recovery_timeout)
    changes = select_changes(facts.leader_changes, name)
    longest_change = max(changes, key=lambda each: each.to_ns - each.from_ns, default=None)
    longest_outage = max(facts.outages, key=attrgetter("duration_ns"), default=None)
    if name in _OF_CHANGES:
        return longest_change or longest_outage
    return longest_outage or longest_change


def list_ends_ns(facts: Facts, name: str) -> list[int]:
    """Return when each incident of a property or metric ended. Other metrics only have their `subject_of`."""
    incidents = _list_incidents(facts, name.removeprefix(VIOLATION_PREFIX))
    if incidents is None:
        subject = subject_of(facts, name)
        incidents = [subject] if subject else []
    return [period_of(incident)[1] for incident in incidents]


def period_of(subject: Subject) -> tuple[int, int]:
    """Return when an incident began and ended."""
    if isinstance(subject, Violated | WriteReachedStore | AnomalyDetected):
        return subject.at_ns, subject.at_ns
    return subject.from_ns, subject.to_ns


def _find_outage_around(facts: Facts, from_ns: int, to_ns: int) -> Subject:
    """Return the outage that a wait for a leader is part of, or else the wait itself."""
    for outage in facts.outages:
        if outage.from_ns <= from_ns < outage.to_ns:
            return outage
    return WaitForLeader(from_ns, to_ns)


def _list_incidents(facts: Facts, name: str) -> Sequence[Subject] | None:
    """Return the incidents of a property or metric, or None if it is not about safety."""
    if name in ("stale_write", "stale_writes"):
        return facts.stale_writes
    if name in _OF_SPLIT_BRAIN:
        return sorted(facts.split_brain, key=attrgetter("duration_ns"), reverse=True)
    if name == linearizability.PROPERTY:
        return _conflicts(facts.client_history)
    if name == "violations":
        return facts.of(Violated)
    if violations := [each for each in facts.of(Violated) if each.property == name]:
        return [each for each in violations if not each.broken_assumption] or violations
    if name == "anomalies":
        return facts.of(AnomalyDetected)
    if anomalies := [each for each in facts.of(AnomalyDetected) if anomaly_metric(each.anomaly) == name]:
        return anomalies
    return [] if name in (*PROPERTIES, EXCEPTION, *HEADLINE_ANOMALIES.values()) else None


def _conflicts(history: linearizability.Decision) -> list[Violated]:
    """Return a conflict as a violation. The history is checked after the run, so the trace has no record."""
    if not isinstance(history, linearizability.NotLinearizable):
        return []
    return [Violated(history.at_ns, linearizability.PROPERTY, (), history.evidence, "")]
