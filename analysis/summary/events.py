"""The main events of one run in time order: its outages, exits, split brain, and stale or lost writes."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from math import inf

from analysis.formatting import format_duration
from analysis.measures.facts import Facts
from analysis.measures.outages import Transition
from protocols.api import SECOND
from sim.trace.records import MADE_AT, AnomalyDetected, Crashed, Exited, Led, Logged, WriteJudged


@dataclass(frozen=True, slots=True)
class Event:
    """An event and its effect, such as `n5 crashed` and `no leader for 0.24 s, then n2`.

    If there is no room for all events, those with the highest `weight` are shown.
    """

    at_ns: int
    what: str
    effect: str
    weight: float


def events(facts: Facts) -> list[Event]:
    """Return the events of a run."""
    crashes = {(record.at_ns, record.node) for record in facts.of(Crashed)}
    first = {id(outage.fault): outage for outage in reversed(facts.outages)}
    listed = [
        _outage(outage, (outage.from_ns, outage.old.node) in crashes, first[id(outage.fault)] is outage)
        for outage in facts.outages
    ]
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


def _outage(outage: Transition, crashed: bool, is_first: bool) -> Event:
    """Describe an outage. The first of a fault is dated from the fault, which the leader may outlive."""
    effect, old, fault = f"no leader for {format_duration(outage.duration_ns)}", outage.old.node, outage.fault
    if outage.new is None:
        effect = "no leader again until the run ended"
    elif outage.kind == "interruption":
        effect = f"no service for {format_duration(outage.duration_ns)}, then {old} resumed"
    else:
        effect += f", then {outage.new.node}{' again' if outage.new.node == old else ''}"
    if fault is None or not is_first:
        return Event(
            outage.from_ns, f"{old} {'ended' if crashed else 'stopped serving'}", effect, outage.duration_ns
        )
    served_ns = outage.until_outage_ns
    if served_ns >= SECOND:
        effect = f"{old} served for {format_duration(served_ns)} more; {effect}"
    victims = (old,) if old in fault.targets else fault.targets
    subject = (
        " ".join(victims)
        if 0 < len(victims) < 3
        else "the cluster"
        if not victims
        else f"{len(victims)} nodes"
    )
    weight = outage.duration_ns if outage.recovered else inf
    past = fault.past.replace("was ", "were ").replace(" its ", " their ") if len(victims) > 1 else fault.past
    return Event(outage.from_ns - served_ns, f"{subject} {past}", effect, weight)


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
