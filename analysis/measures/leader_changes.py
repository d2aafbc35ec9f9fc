"""Time each change of leader from the moment that the old leader was impaired.

Every election that replaces a leader is a *change*, even if the same node wins. Its *onset* is when its clock
starts; `_onset` has the three rules. The *election time* runs from there until the next leader is elected,
without the *blocked* time in which nobody could be. The *failover time* runs until a new leader is effective,
and includes the blocked time. A change without an onset is counted and has its downtime, but is not timed.

This is how Ongaro's dissertation (§9.4) and operators measure, and it does not depend on the workload.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from analysis.measures.distribution import Observed
from analysis.measures.election_phases import Campaigns, Phases
from analysis.measures.state_history import FaultHistory, FaultSpan, started
from analysis.measures.succession import Impairment, Leader, Replacement
from analysis.measures.timeline import Timeline
from protocols.api import SECOND
from sim.trace.records import FaultStarted, Record, RunStarted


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
_IMPAIRING = ("crash", "pause", "partition", "daemon")
"""The categories of faults that can impair a leader for as long as they last."""


class Onset(NamedTuple):
    """When the clock of a change starts, and because of which fault."""

    at_ns: int
    fault: FaultStarted
    assumed: bool = False


@dataclass(frozen=True, slots=True)
class LeaderChange:
    """One change of leader. `analysis.measures.columns` describes most attributes.

    Attributes:
        new: The next leader, or None if the run ended first.
        from_ns: The onset, or when `old` stopped being effective if that was earlier.
        to_ns: When `new` or a later leader was effective or, unless it `recovered`, when the run ended.
        election: The election time in seconds, or None without an onset. Likewise `failover`.
    """

    old: Leader
    new: Leader | None
    onset: Onset | None
    cause: str
    from_ns: int
    to_ns: int
    recovered: bool
    downtime_ns: int
    election: Observed | None = None
    failover: Observed | None = None
    blocked_ns: int | None = None
    phases: Phases = field(default_factory=Phases)

    @property
    def fault(self) -> FaultStarted | None:
        """The fault that caused it, if that is known."""
        return self.onset.fault if self.onset else None

    @property
    def planned(self) -> bool:
        """Whether it is a handover. Stopping the servers on which a leader depends is not one."""
        return self.fault is not None and self.fault.planned and self.old.node in self.fault.targets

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
    for replacement in line.replacements:
        old, new, lost_ns = replacement
        onset = _onset(start, line, history, replacement)
        from_ns = _last_effective_ns(line, old, onset.at_ns if onset else lost_ns)
        if (onset.at_ns if onset else from_ns) > start.duration_ns:
            continue
        effective_ns = _first_effective_ns(line, new) if new else None
        to_ns = line.to_ns if effective_ns is None else effective_ns
        change = LeaderChange(
            old,
            new,
            onset,
            history.cause(onset.fault if onset else None, lost_ns),
            from_ns,
            to_ns,
            recovered=effective_ns is not None,
            downtime_ns=line.downtime_ns(from_ns, to_ns),
        )
        yield _timed(change, onset, line, campaigns) if onset else change


def _timed(change: LeaderChange, onset: Onset, line: Timeline, campaigns: Campaigns) -> LeaderChange:
    new = change.new
    elected_ns = new.since_ns if new else line.to_ns
    election_ns = line.electable_ns(onset.at_ns, elected_ns)
    return replace(
        change,
        election=Observed(election_ns / SECOND, censored=new is None),
        failover=Observed((change.to_ns - onset.at_ns) / SECOND, censored=not change.recovered),
        blocked_ns=elected_ns - onset.at_ns - election_ns,
        phases=campaigns.phases(onset.at_ns, change.old, new) if new else Phases(),
    )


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


def _onset(
    start: RunStarted, line: Timeline, history: FaultHistory, replacement: Replacement
) -> Onset | None:
    """Return the onset by the first rule that applies, or None if it is unknown."""
    old, new, lost_ns = replacement
    during = history.started(old.since_ns, lost_ns)

    # 1. A fault had impaired the leader.
    impairment = line.impairments.latest(old.node, lost_ns)
    if impairment and not _still_counts(impairment, replacement, during, start):
        impairment = None
    if impairment and impairment.fault:
        onset = Onset(max(impairment.from_ns, old.since_ns), impairment.fault)
        return _without_short_prelude(onset, impairment, old, new.since_ns if new else line.to_ns, during)

    # 2. The leader had been asked to leave, or one of its programs had been restarted.
    recent = [span for span in during if lost_ns - span.from_ns <= start.recovery_bound_ns]
    for fault in (span.start for span in reversed(recent)):
        if fault.at_once and (fault.planned or fault.category == "daemon") and old.node in fault.targets:
            return Onset(fault.at_ns, fault)

    # 3. Only one fault can be the cause, and it has not been undone.
    was_stable = history.has_hit(line.replacements[0].lost_ns)  # no leader was lost even without it
    if recent and impairment is None and was_stable:
        span = recent[-1]
        is_in_effect = span.to_ns == span.from_ns or span.to_ns >= lost_ns
        if is_in_effect and not span.start.intermittent and history.only(span.from_ns, lost_ns):
            return Onset(span.from_ns, span.start, assumed=True)
    return None


def _without_short_prelude(
    onset: Onset, impairment: Impairment, old: Leader, elected_ns: int, faults: Sequence[FaultSpan]
) -> Onset | None:
    """Return the onset of an impairment that a second fault may have kept up after the first had ended.

    As in `_still_counts`, the first explains an election for as long after its end as it lasted. If it was
    too short for that, the onset is the start of the second, or unknown if there are several candidates.
    """
    first = next((span for span in faults if span.start is onset.fault), None)
    if first is None or not impairment.lasts_until(first.to_ns + 1):
        return onset
    if elected_ns - first.to_ns <= first.to_ns - onset.at_ns:
        return onset
    overlapping = [span for span in faults if onset.at_ns <= span.from_ns <= first.to_ns < span.to_ns]
    candidates = [span for span in overlapping if span.start.category in _IMPAIRING]
    if not candidates:  # the leader stayed down by itself, as after a full disk
        return onset
    if len(candidates) > 1:
        candidates = [span for span in candidates if old.node in span.start.targets]
    if len(candidates) != 1 or candidates[0].start.intermittent:
        return None
    second = Onset(candidates[0].from_ns, candidates[0].start)
    return _without_short_prelude(second, impairment, old, elected_ns, faults)


def _still_counts(
    impairment: Impairment, replacement: Replacement, faults: Sequence[FaultSpan], start: RunStarted
) -> bool:
    """Return whether an impairment explains the end of a leadership.

    One that has ended still does for as long as it lasted, because a lease that was not renewed in time
    expires afterwards. That ends with the recovery bound, and when another fault starts.
    """
    to_ns = impairment.to_ns
    if to_ns is None:
        return True
    if to_ns <= replacement.old.since_ns or any(span.from_ns > to_ns for span in faults):
        return False
    return replacement.lost_ns - to_ns <= min(to_ns - impairment.from_ns, start.recovery_bound_ns)
