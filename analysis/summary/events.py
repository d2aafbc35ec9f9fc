"""The main events of one run in time order: faults, leader changes, outages, split brain and bad writes."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from math import inf, isclose
from operator import attrgetter

from analysis.answers import Block, Column, Paragraph, Table
from analysis.answers.finding import violation_code
from analysis.answers.lanes import first_anomalies
from analysis.formatting import (
    counted,
    format_duration,
    format_instant,
    format_seconds,
    listed,
)
from analysis.grouping import group_by
from analysis.measures.facts import Facts
from analysis.measures.leader_changes import LeaderChange
from analysis.measures.outages import Outage
from analysis.measures.state_history import FaultSpan
from analysis.measures.timeline import Interruption, OutageReason
from protocols.api import SECOND
from sim.trace.records import AnomalyDetected, Exited, Led, Logged, Violated

_NEGLIGIBLE = 0.2
"""Times that differ by less than this fraction are not both shown."""
_OUTAGES = {
    OutageReason.NO_QUORUM: "there was no quorum",
    OutageReason.NO_ELECTION: "no election was possible",
    OutageReason.UNREACHABLE: "the leader was not reachable",
    OutageReason.NO_STORE: "the leader could not reach the store",
    OutageReason.STALLED: "the leader's writes stalled",
    OutageReason.FAILING: "requests failed although there was a leader",
}


@dataclass(frozen=True, slots=True)
class Event:
    """An event and its effects, such as `n5 crashed` and `n2 elected after 0.24 s`.

    If there is no room for all events, those with the highest `weight` are shown.
    """

    at_ns: int
    what: str
    effects: tuple[str, ...] = ()
    weight: float = 0


def events_table(facts: Facts, limit: int | None) -> list[Block]:
    """Return the table of the events of a run, or of the `limit` most serious ones."""
    found = events(facts)
    if not found:
        return []
    shown = sorted(sorted(found, key=lambda event: -event.weight)[:limit], key=lambda event: event.at_ns)
    rows = [
        [format_instant(event.at_ns, facts.start.time_of_day_ns), event.what, "; ".join(event.effects)]
        for event in shown
    ]
    blocks: list[Block] = [Table([Column(kind="number"), Column(), Column()], rows)]
    if len(shown) < len(found):
        blocks.append(
            Paragraph(
                f"These are the {len(shown)} most serious of {len(found):,} events. --verbose shows all.",
                minor=True,
            )
        )
    return blocks


def events(facts: Facts) -> list[Event]:
    """Return the events of a run. What a fault led to at once is an effect of that fault."""
    outages = [outage for outage in facts.outages if not outage.leader_change]
    by_fault: dict[int, list[Event]] = {id(span.start): [] for span in facts.faults}
    interruptions = {(each.node, each.from_ns): each for each in facts.timeline.interruptions}
    found = []
    previous_end_ns = 0
    for change in facts.leader_changes:
        # If a successor is replaced before it has served, the downtime belongs to both changes.
        is_shared = change.downtime_ns > 0 and change.from_ns < previous_end_ns
        event, previous_end_ns = _leader_change(change, facts, is_shared), change.to_ns
        # The times count from the onset, which may be a last contact well before the fault.
        margin_ns = _NEGLIGIBLE * change.election.value * SECOND
        if interruption := interruptions.pop((change.old.node, change.onset_ns), None):
            found.append(replace(event, what=_interruption(interruption).what))
        elif change.fault and 0 <= change.fault.at_ns - change.onset_ns <= margin_ns:
            by_fault[id(change.fault)].append(event)
        else:
            found.append(event)
    for outage in outages:
        simultaneous = [key for key in interruptions if key[1] == outage.from_ns]
        if simultaneous:  # of several, the outage is listed after the last
            interruption = interruptions.pop(simultaneous[-1])
            found.append(replace(_outage(outage), what=_interruption(interruption).what))
        # An effect is shown at the time of its fault, so an outage that began much later is its own event.
        elif outage.fault and abs(outage.fault.at_ns - outage.from_ns) <= SECOND:
            by_fault[id(outage.fault)].append(_outage(outage))
        elif outage.fault:
            name = outage.fault.description or outage.fault.noun
            found.append(replace(_outage(outage), what=f"an outage began (cause: {name})"))
        else:
            found.append(_outage(outage))
    faults = [_fault(span, by_fault[id(span.start)], facts) for span in facts.faults]
    found += map(_interruption, interruptions.values())
    return sorted([*faults, *found, *_programs(facts), *_harms(facts)], key=lambda event: event.at_ns)


def _interruption(interruption: Interruption) -> Event:
    node, from_ns, to_ns = interruption.node, interruption.from_ns, interruption.to_ns
    if to_ns is None:
        return Event(from_ns, f"{node} crashed" if interruption.is_crash else f"{node} was paused")
    duration = format_duration(to_ns - from_ns)
    if interruption.is_crash:
        return Event(from_ns, f"{node} crashed, down for {duration}")
    return Event(from_ns, f"{node} was paused for {duration}")


def _fault(span: FaultSpan, caused: list[Event], facts: Facts) -> Event:
    fault, what = span.start, span.start.event
    if not (fault.at_once or fault.missed) and fault.at_ns < span.to_ns < facts.duration_ns:
        duration = format_duration(span.to_ns - fault.at_ns)
        if fault.category == "crash" and not fault.custom:
            what = f"{what}, down for {duration}"
        else:
            what = f"{what} for {duration}"
    if fault.description:
        what = f"{fault.description}: {what}"
    effects = tuple(effect for event in caused for effect in event.effects)
    # The user's own account of an incident is kept whole, however little a part of it mattered.
    least = SECOND if fault.description else 0
    return Event(fault.at_ns, what, effects, max([least, *(event.weight for event in caused)]))


def _step_down(change: LeaderChange, facts: Facts) -> list[str]:
    """Return how long an impaired leader went on, if it gave up notably before it had a successor."""
    old, onset_ns = change.old, change.onset_ns
    own = [each for each in facts.leaderships if (each.node, each.term) == (old.node, old.term)]
    if change.planned or not own or own[0].ended_by == "end":
        return []
    went_on_ns = own[0].to_ns - onset_ns
    elapsed_ns = (change.new.since_ns if change.new else facts.duration_ns) - onset_ns
    if not _NEGLIGIBLE * elapsed_ns < went_on_ns < (1 - _NEGLIGIBLE) * elapsed_ns:
        return []
    return [f"{old.node} stopped leading after {format_duration(went_on_ns)}"]


def _leader_change(change: LeaderChange, facts: Facts, is_shared: bool) -> Event:
    old, new, onset_ns = change.old.node, change.new, change.onset_ns
    downtime = f"downtime {format_duration(change.downtime_ns)}"
    if is_shared:
        downtime += ", in the same outage"
    if new is None:
        effects = ["no new leader until the run ended"]
    elif change.planned and change.recovered:
        effects = [f"{new.node} took over after {format_seconds((change.to_ns - onset_ns) / SECOND)}"]
    else:
        elapsed_ns = new.since_ns - onset_ns
        elapsed = format_duration(elapsed_ns)
        effects = [
            f"{old} elected again after {elapsed}"
            if new.node == old
            else f"{new.node} elected after {elapsed}"
        ]
        if change.blocked_ns:
            effects.append(f"no election was possible for {format_duration(change.blocked_ns)} of that")
        if not isclose(change.downtime_ns, elapsed_ns, rel_tol=_NEGLIGIBLE):
            effects.append(downtime)
    weight = change.to_ns - change.from_ns if change.recovered else inf
    what = f"{old} was replaced" if new and new.node != old else f"{old} lost its role"
    if change.from_last_contact and onset_ns == change.last_contact_ns:
        what = f"last contact with the leader {old}"
    if change.cause == "unknown":
        effects.append("cause unknown")
    return Event(onset_ns, what, (*_step_down(change, facts), *effects), weight)


def _outage(outage: Outage) -> Event:
    duration = format_duration(outage.duration_ns)
    if outage.is_partial and outage.recovered:
        effects = [f"some clients were not served for {duration}"]
    elif outage.is_partial:
        effects = ["some clients were not served until the run ended"]
    else:
        effects = [f"no service for {duration}" if outage.recovered else "no service until the run ended"]
    if outage.main_reason:
        effects.append(_OUTAGES[outage.main_reason])
    weight = outage.duration_ns if outage.recovered else inf
    return Event(outage.from_ns, "an outage began", tuple(effects), weight)


def _programs(facts: Facts) -> Iterator[Event]:
    """Yield the exits of processes, and the reasons that hosted programs have logged."""
    for record in facts.of(Exited):
        restart = "not restarted"
        if record.restart_after_ns >= 0:
            restart = f"restarted after {format_duration(record.restart_after_ns)}"
        yield Event(record.at_ns, f"{record.node} exited", (record.reason, restart), 1)
    first_led_ns = next((led.at_ns for led in facts.of(Led)), 0)
    for said in facts.of(Logged):
        if said.at_ns >= first_led_ns:  # how the first election went is of no interest if it succeeded
            what = f"{said.program} on {said.node} reported:"
            yield Event(said.at_ns, what, (said.message,), SECOND)


def _harms(facts: Facts) -> Iterator[Event]:
    for incident in facts.split_brain:
        nodes, duration = list(dict.fromkeys(incident.nodes)), incident.duration_ns / SECOND
        effect = f"{listed(nodes)} led for {format_seconds(duration)}"
        yield Event(incident.from_ns, "split brain began", (effect,), inf)
    for lost in facts.of(AnomalyDetected):
        if lost.anomaly == "updates_lost" and lost.since_ns >= 0:
            effect = f"{counted(lost.amount, 'write was', 'writes were')} lost"
            yield Event(
                lost.since_ns, f"{lost.node} confirmed the first write that was later lost", (effect,), inf
            )
    for violation in {each.property: each for each in reversed(facts.of(Violated))}.values():
        if violation_code(violation) in ("invariant-violated", "assumption-broken", "liveness-violated"):
            yield Event(violation.at_ns, f"{violation.property} was violated", (), inf)
    for mark in first_anomalies(facts.run.records):
        if mark.code not in ("", "lost-write"):  # those have their events above
            yield Event(mark.at_ns, f"{mark.title} began", (), inf)
    yield from _stale_writes(facts)


def _stale_writes(facts: Facts) -> Iterator[Event]:
    """Yield an event for each leadership with stale writes, with the line of code that made the first."""
    located = [record for record in facts.of(AnomalyDetected) if record.made_at]
    places = {(record.node, record.term): record.made_at for record in reversed(located)}
    for (node, term), writes in group_by(facts.stale_writes, attrgetter("node", "term")).items():
        effects = [f"the store accepted {counted(len(writes), 'write')}"]
        if place := places.get((node, term)):
            effects.append(f"made at {place}")
        yield Event(writes[0].at_ns, f"{node} wrote as a stale leader", tuple(effects), inf)
