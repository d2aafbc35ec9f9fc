"""The main events of one run in time order: leader changes, outages, exits, split brain, bad writes."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from math import inf

from analysis.formatting import format_duration, format_value
from analysis.measures.facts import Facts
from analysis.measures.leader_changes import LeaderChange
from analysis.measures.outages import Outage
from protocols.api import SECOND
from sim.trace.records import MADE_AT, AnomalyDetected, Exited, Led, Logged, WriteJudged


@dataclass(frozen=True, slots=True)
class Event:
    """An event and its effect, such as `n5 crashed` and `n2 elected after 0.24 s`.

    If there is no room for all events, those with the highest `weight` are shown.
    """

    at_ns: int
    what: str
    effect: str
    weight: float


def events(facts: Facts) -> list[Event]:
    """Return the events of a run."""
    listed = [_leader_change(change) for change in facts.leader_changes]
    listed += [_outage(outage) for outage in facts.outages if not outage.leader_change]
    for record in facts.of(Exited):
        restart = f"restarted after {format_duration(record.restart_after_ns)}"
        effect = f"{record.reason}; {restart if record.restart_after_ns >= 0 else 'not restarted'}"
        listed.append(Event(record.at_ns, f"{record.node} exited", effect, 0))
    first_led_ns = next((led.at_ns for led in facts.of(Led)), 0)
    for said in facts.of(Logged):
        if said.at_ns >= first_led_ns:  # how the first election went is of no interest if it succeeded
            listed.append(Event(said.at_ns, f"{said.program} on {said.node}", said.message, SECOND))
    for incident in facts.split_brain:
        effect = (
            f"{' and '.join(dict.fromkeys(incident.nodes))} led for {format_duration(incident.duration_ns)}"
        )
        listed.append(Event(incident.from_ns, "split brain", effect, inf))
    for lost in facts.of(AnomalyDetected):
        if lost.anomaly == "updates_lost" and lost.since_ns >= 0:
            effect = f"{lost.amount:,} write{'s' * (lost.amount > 1)}, {lost.detail}"
            listed.append(Event(lost.since_ns, f"{lost.node} began to lose writes", effect, inf))
    return sorted([*listed, *_stale_writes(facts)], key=lambda event: event.at_ns)


def _leader_change(change: LeaderChange) -> Event:
    old, new, onset = change.old.node, change.new, change.onset
    if new is None:
        effect = "no new leader until the run ended"
    else:
        effect = f"{new.node} elected again" if new.node == old else f"{new.node} elected"
        if onset is not None:
            effect += f" after {format_duration(new.since_ns - onset.at_ns)}"
        elif change.downtime_ns:
            effect += f"; downtime {format_duration(change.downtime_ns)}"
        if change.blocked_ns:
            effect += f", of which {format_duration(change.blocked_ns)} blocked"
    weight = change.to_ns - change.from_ns if change.recovered else inf
    if onset is None:
        return Event(change.from_ns, f"{old} was replaced" if new else f"{old} stepped down", effect, weight)
    return Event(onset.at_ns, onset.fault.event, effect, weight)


def _outage(outage: Outage) -> Event:
    effect = "no service"
    if outage.unserved < 1:
        effect += f" to {format_value(outage.unserved, 'fraction')} of the clients"
    effect += f" for {format_duration(outage.duration_ns)}" if outage.recovered else " until the run ended"
    what = "outage"
    if outage.fault and abs(outage.fault.at_ns - outage.from_ns) <= SECOND:  # else its time would be wrong
        what = outage.fault.event
    return Event(outage.from_ns, what, effect, outage.duration_ns if outage.recovered else inf)


def _stale_writes(facts: Facts) -> Iterator[Event]:
    """Yield an event for each leadership with stale writes, with the line of code that made the first."""
    by_leader: dict[tuple[str, int], list[WriteJudged]] = {}
    for write in facts.stale_writes:
        by_leader.setdefault((write.node, write.term), []).append(write)
    details = {(record.node, record.term): record.detail for record in reversed(facts.of(AnomalyDetected))}
    for (node, term), writes in by_leader.items():
        _, made_at, line = details.get((node, term), "").partition(MADE_AT)
        effect = f"{len(writes):,} stale write{'s' * (len(writes) > 1)}"
        effect += made_at + line.rpartition(", for ")[2].partition(" in ")[0]
        yield Event(writes[0].at_ns, f"{node} wrote late", effect, inf)
