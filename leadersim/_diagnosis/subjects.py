"""Finds the incident of a run that a failure signature stands for."""

from __future__ import annotations

from collections.abc import Sequence
from operator import attrgetter

from analysis import linearizability
from analysis.measures.facts import Facts
from analysis.measures.leader_changes import TIMES
from analysis.measures.metrics import anomaly_metric
from leadersim._diagnosis.chain import Subject
from leadersim._diagnosis.failure import FailureSignature
from sim.trace.expectation import VIOLATION_PREFIX
from sim.trace.records import AnomalyDetected, Violated

_OF_SPLIT_BRAIN = ("split_brain_incidents", "split_brain_time")
_OF_CHANGES = ("leader_changes", "leadership_lost", "detail.leaderships", *TIMES)
"""The metrics that a leader change explains better than an outage does."""


def subject_of(facts: Facts, signature: FailureSignature) -> Subject | None:
    """Return the first harm with this signature, or else the longest outage or leader change, if any."""
    if harms := _harms(facts, signature):
        return harms[0]
    longest_change = max(facts.leader_changes, key=lambda each: each.to_ns - each.from_ns, default=None)
    longest_outage = max(facts.outages, key=attrgetter("duration_ns"), default=None)
    if signature.name in _OF_CHANGES:
        return longest_change or longest_outage
    return longest_outage or longest_change


def _harms(facts: Facts, signature: FailureSignature) -> Sequence[Subject]:
    name = signature.name
    if name in ("stale_write", "stale_writes") and facts.stale_writes:
        return facts.stale_writes
    if name in _OF_SPLIT_BRAIN:
        return facts.split_brain
    if name in (linearizability.PROPERTY, linearizability.METRIC):
        return _conflicts(facts.client_history)
    violations = [each for each in facts.of(Violated) if each.property == name.removeprefix(VIOLATION_PREFIX)]
    if violations:
        return [each for each in violations if not each.broken_assumption] or violations
    anomalies = facts.of(AnomalyDetected)
    return [each for each in anomalies if name in (anomaly_metric(each.anomaly), "detail.anomalies")]


def _conflicts(history: linearizability.Decision) -> list[Violated]:
    """Return a conflict as a violation. The history is checked after the run, so the trace has no record."""
    if not isinstance(history, linearizability.Conflict):
        return []
    return [Violated(history.at_ns, linearizability.PROPERTY, (), history.evidence, "")]
