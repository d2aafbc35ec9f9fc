"""Time each change of leader.

Every election that replaces a leader is a *change*, even if the same node wins. Its *onset* is when its clock
starts: when a fault impaired the old leader, or it was asked to leave, or else at its last contact. The
*election time* runs from there until the next leader is elected, and the *failover time* until a new leader
is effective. Both include the *blocked* time, in which nobody could be elected.

`succession` has found the changes, as `Replacement`s, and when each node was impaired.

This is how Ongaro's dissertation (§9.4) and operators measure, and it does not depend on the workload.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from analysis.measures.distribution import Observed
from analysis.measures.election_phases import Campaigns, Phases
from analysis.measures.state_history import FaultHistory, FaultSpan, started
from analysis.measures.succession import Impairment, Leader, Replacement
from analysis.measures.timeline import Timeline
from protocols.api import SECOND
from sim.trace.records import FaultStarted, LastContact, Record, RunStarted, Stalled


class Times(NamedTuple):
    """Which time of which changes a metric reports: "election" or "failover", of planned ones or others."""

    which: str
    planned: bool


TIMES = {
    "election_time": Times("election", planned=False),
    "failover_time": Times("failover", planned=False),
    "handover_time": Times("failover", planned=True),
}
"""The metrics of leader changes. In a run each is the longest; its percentiles are over single changes."""


class Onset(NamedTuple):
    """When the clock of a change starts, and because of which fault, if that is known."""

    at_ns: int
    fault: FaultStarted | None


@dataclass(frozen=True, slots=True)
class LeaderChange:
    """One change of leader. `analysis.measures.columns` describes most attributes.

    Attributes:
        new: The next leader, or None if the run ended first.
        from_ns: The onset, or when `old` stopped being effective if that was earlier.
        to_ns: When `new` or a later leader was effective or, unless it `recovered`, when the run ended.
        election: The election time in seconds. Likewise `failover`.
    """

    old: Leader
    new: Leader | None
    onset_ns: int
    last_contact_ns: int
    from_last_contact: bool
    fault: FaultStarted | None
    cause: str
    planned: bool
    from_ns: int
    to_ns: int
    recovered: bool
    downtime_ns: int
    election: Observed
    failover: Observed
    blocked_ns: int
    phases: Phases

    def observed(self, metric: str) -> Observed | None:
        """Return its value of one of `TIMES`, or None if that metric does not apply to it."""
        which, planned = TIMES[metric]
        if planned != self.planned:
            return None
        return self.election if which == "election" else self.failover


def leader_changes(
    records: Sequence[Record], line: Timeline, faults: Sequence[FaultSpan]
) -> Iterator[LeaderChange]:
    """Yield the changes that began within the scenario's `duration`, in time order."""
    if not line.replacements:
        return
    start, campaigns = started(records), Campaigns(records, line)
    history = FaultHistory(start, faults)
    # If a leader was lost before the first fault, later losses need not be due to faults either.
    is_stable_without_faults = history.has_hit(line.replacements[0].lost_ns)
    contacts = {(r.at_ns, r.node): r.contact_ns for r in records if type(r) is LastContact}
    uses_log = not (start.resources or start.replication)
    stalls = [record for record in records if type(record) is Stalled] if uses_log else []
    for replacement in line.replacements:
        old, new, lost_ns = replacement
        contact_ns = contacts.get((lost_ns, old.node), lost_ns)  # missing only if an exception ended the run
        silent_ns = min(contact_ns, _stalled_since(stalls, old, lost_ns))
        # A leader that has heard from nobody since its election may not need to, as in Bully. Its last
        # contact then does not tell when it failed, and the latest fault is the best estimate.
        if silent_ns <= old.since_ns:
            silent_ns = _latest_fault_ns(history, old.since_ns, lost_ns)
        known = _known_onset(start, line, history, replacement)
        onset_ns, fault = known or Onset(silent_ns, None)
        if onset_ns > start.duration_ns:
            continue
        # Stopping the servers on which a leader depends is not a handover.
        planned = fault is not None and fault.planned and old.node in fault.targets
        if fault is None and is_stable_without_faults:
            fault = history.suspect(onset_ns, lost_ns)
        from_ns = _last_effective_ns(line, old, onset_ns)
        elected_ns = new.since_ns if new else line.to_ns
        effective_ns = _first_effective_ns(line, new) if new else None
        to_ns = line.to_ns if effective_ns is None else effective_ns
        yield LeaderChange(
            old, new, onset_ns, contact_ns, known is None,
            fault, history.cause(fault, lost_ns), planned, from_ns, to_ns,
            recovered=effective_ns is not None,
            downtime_ns=line.downtime_ns(from_ns, to_ns),
            election=Observed((elected_ns - onset_ns) / SECOND, censored=new is None),
            failover=Observed((to_ns - onset_ns) / SECOND, censored=effective_ns is None),
            blocked_ns=elected_ns - onset_ns - line.electable_ns(onset_ns, elected_ns),
            phases=campaigns.phases(onset_ns, old, new) if new else Phases(),
        )  # fmt: skip


def _latest_fault_ns(history: FaultHistory, from_ns: int, to_ns: int) -> int:
    """Return when the last fault between two times began, or else `from_ns`. Clock faults are ignored."""
    spans = history.started(from_ns, to_ns)
    return max((span.from_ns for span in spans if span.start.category != "clock"), default=from_ns)


def _stalled_since(stalls: Sequence[Stalled], leader: Leader, at_ns: int) -> int:
    """Return since when a leader had committed nothing in time, or `at_ns` if it was not stalled then."""
    for stall in reversed(stalls):
        if stall.node == leader.node and stall.since_ns < at_ns <= stall.until_ns:
            at_ns = stall.since_ns
    return at_ns


def _last_effective_ns(line: Timeline, leader: Leader, at_ns: int) -> int:
    """Return until when a leader was effective, at most `at_ns`. If it never was, return its election."""
    until_ns = at_ns
    for index in range(line.index_at(at_ns), line.index_at(leader.since_ns) - 1, -1):
        moment = line.moments[index]
        if any(each.node == leader.node for each in moment.effective):
            return until_ns
        until_ns = moment.at_ns
    return leader.since_ns


def _first_effective_ns(line: Timeline, leader: Leader) -> int | None:
    """Return when a leader or a later one was first effective, or None if none was."""
    for index in range(line.index_at(leader.since_ns), len(line.moments)):
        moment = line.moments[index]
        if any(each.since_ns >= leader.since_ns for each in moment.effective):
            return moment.at_ns
    return None


def _known_onset(
    start: RunStarted, line: Timeline, history: FaultHistory, replacement: Replacement
) -> Onset | None:
    """Return when a fault impaired the leader, or else when it was asked to leave, or None."""
    old, new, lost_ns = replacement
    during = history.started(old.since_ns, lost_ns)
    recent = history.started(max(old.since_ns, lost_ns - start.recovery_bound_ns), lost_ns)
    request = next((span.start for span in reversed(recent) if _asks_to_leave(span.start, old)), None)
    impairment = line.impairments.latest(old.node, lost_ns)
    if impairment and impairment.fault and _still_counts(impairment, replacement, request, start):
        onset = Onset(max(impairment.from_ns, old.since_ns), impairment.fault)
        return _among_overlapping_faults(onset, impairment, old, new.since_ns if new else line.to_ns, during)
    if request:
        return Onset(request.at_ns, request)
    # The liveness phase crashes nodes without a fault.
    return Onset(lost_ns, None) if impairment and impairment.from_ns == lost_ns else None


def _asks_to_leave(fault: FaultStarted, leader: Leader) -> bool:
    """Return whether a fault is a request to a leader to leave, or restarts one of its programs."""
    return fault.at_once and (fault.planned or fault.category == "daemon") and leader.node in fault.targets


def _among_overlapping_faults(
    onset: Onset, impairment: Impairment, old: Leader, elected_ns: int, faults: Sequence[FaultSpan]
) -> Onset:
    """Return the onset of an impairment that one fault began, and a second one may have prolonged.

    If a leader is paused for 0.1 s and crashes meanwhile, the crash is what gets it replaced. The first fault
    explains an election that follows its end by no more than its own duration, as in `_still_counts`.
    Otherwise the onset is the start of the second fault, if only one qualifies.
    """
    first = next((span for span in faults if span.start is onset.fault), None)
    if first is None or not impairment.lasts_until(first.to_ns + 1):
        return onset
    if elected_ns - first.to_ns <= first.to_ns - onset.at_ns:
        return onset
    overlapping = [span for span in faults if onset.at_ns <= span.from_ns <= first.to_ns < span.to_ns]
    candidates = [span for span in overlapping if span.can_impair]
    if not candidates:  # the leader stayed down by itself, as after a full disk
        return onset
    if len(candidates) > 1:
        candidates = [span for span in candidates if old.node in span.start.targets]
    if len(candidates) != 1 or candidates[0].start.intermittent:
        return Onset(onset.at_ns, None)
    second = Onset(candidates[0].from_ns, candidates[0].start)
    return _among_overlapping_faults(second, impairment, old, elected_ns, faults)


def _still_counts(
    impairment: Impairment, replacement: Replacement, request: FaultStarted | None, start: RunStarted
) -> bool:
    """Return whether an impairment explains the end of a leadership.

    A lease that was not renewed during a pause may expire only after the pause. An impairment that lasted
    4 s therefore also explains a loss in the 4 s after its end, but none after the recovery bound or after a
    request to leave.
    """
    to_ns = impairment.to_ns
    if to_ns is None:
        return True
    if to_ns <= replacement.old.since_ns or (request and request.at_ns > to_ns):
        return False
    return replacement.lost_ns - to_ns <= min(to_ns - impairment.from_ns, start.recovery_bound_ns)
