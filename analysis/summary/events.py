"""The main events of one run in time order: faults, leader changes, outages, split brain and bad writes."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import pairwise
from math import inf, isclose
from operator import attrgetter

from analysis.formatting import format_count, format_duration, format_instant, format_seconds
from analysis.grouping import group_by
from analysis.measures.election_time import LeaderChange
from analysis.measures.facts import Facts
from analysis.measures.fault_history import FaultSpan
from analysis.measures.interruptions import Interruption
from analysis.measures.outages import Outage
from analysis.render import Block, Column, Paragraph, Table
from analysis.render.downtime import downtime_of, remarks_on
from analysis.render.faults import (
    describe_cut,
    describe_fault,
    describe_interruption,
    find_untold_cuts,
    is_told_by,
)
from analysis.render.finding import violation_code
from analysis.render.lanes import first_anomalies
from protocols.api import SECOND
from sim.interface import is_command_line
from sim.trace.records import (
    AnomalyDetected,
    BecameLeader,
    Crashed,
    Exited,
    FaultStarted,
    MembersChanged,
    ReasonLogged,
    StartRefused,
    Violated,
    WaitBegan,
)
from sim.trace.wording import join_words

_NEGLIGIBLE = 0.2
"""Times that differ by less than this fraction are not both shown."""
_ALIKE_MAX = 3
"""How many events of one harm outweigh all others. More would crowd out the faults that led to them."""


@dataclass(frozen=True, slots=True)
class Event:
    """An event and its effects, such as `n5 crashed`, `downtime 0.24 s` and `n2 leads`.

    If there is no room for all events, those with the highest `weight` are shown.
    """

    at_ns: int
    what: str
    effects: tuple[str, ...] = ()
    weight: float = 0


def events_table(facts: Facts, limit: int | None, brief: bool = False) -> list[Block]:
    """Return the table of the events of a run, or of the `limit` most serious ones."""
    found = events(facts, brief)
    if not found:
        return []
    most_serious = sorted(range(len(found)), key=lambda index: -found[index].weight)[:limit]
    shown = [found[index] for index in sorted(most_serious)]
    rows = [
        [format_instant(event.at_ns, facts.start.time_of_day_ns), event.what, "; ".join(event.effects)]
        for event in shown
    ]
    blocks: list[Block] = [Table([Column(kind="number"), Column(), Column()], rows)]
    if shown[0].at_ns < 0:
        end = format_instant(0, facts.start.time_of_day_ns)
        blocks.append(Paragraph(f"The time before {end} is the warm-up.", minor=True))
    if len(shown) < len(found):
        text = f"These are the {len(shown)} most serious of {len(found):,} events."
        if is_command_line() and not brief:
            text += " --verbose shows all."
        blocks.append(Paragraph(text, minor=True))
    return blocks


def events(facts: Facts, brief: bool = False) -> list[Event]:
    """Return the events of a run. What a fault led to at once is an effect of that fault.

    The downtime of each outage is told once: with the first change of leader in it, or else by itself.
    `brief` is for a reader who does not operate the system. It leaves out the other durations of an outage,
    and what programs reported.
    """
    untold = {outage.from_ns: outage for outage in facts.outages}
    by_fault: dict[int, list[Event]] = {id(span.start): [] for span in facts.faults}
    interruptions = {(hit.node, hit.from_ns): hit for hit in _find_separate_interruptions(facts)}
    found = [Event(cut.at_ns, describe_cut(cut, facts)) for cut in find_untold_cuts(facts)]
    for refusal in facts.of(StartRefused):
        found.append(Event(refusal.at_ns, f"{refusal.node} could not start", (refusal.reason,), SECOND))
    for change in facts.leader_changes:
        during = (outage for outage in _outages_during(change, facts) if outage.leader_change)
        own = next((untold.pop(outage.from_ns) for outage in during if outage.from_ns in untold), None)
        event = _leader_change(change, facts, own, brief)
        fault = change.fault or (own.fault if own else None)
        if interruption := interruptions.pop((change.old.node, change.onset_ns), None):
            found.append(replace(event, what=_interruption(interruption).what))
        # The onset may be a last contact well before the fault. An effect is never told before its cause.
        elif fault and fault.at_ns >= change.onset_ns:
            by_fault[id(fault)].append(event)
        elif change.fault:
            cause = f"cause: {change.fault.description or change.fault.noun}"
            found.append(replace(event, effects=(*event.effects, cause)))
        else:
            found.append(event)
    for outage in untold.values():
        event = _outage(outage, brief)
        simultaneous = [key for key in interruptions if key[1] == outage.from_ns]
        if simultaneous:  # of several, the outage is listed after the last
            interruption = interruptions.pop(simultaneous[-1])
            found.append(replace(event, what=_interruption(interruption).what))
        # An effect is shown at the time of its fault, so an outage that began much later is its own event.
        elif outage.fault and abs(outage.fault.at_ns - outage.from_ns) <= SECOND:
            by_fault[id(outage.fault)].insert(0, event)
        else:
            found.append(_name_origin(event, outage, facts))
    faults = [_fault(span, by_fault[id(span.start)], facts) for span in facts.faults]
    found += map(_interruption, interruptions.values())
    if not brief:
        found += [*_programs(facts), *_waits(facts)]
    return sorted([*faults, *found, *_voters(facts), *_harms(facts)], key=lambda event: event.at_ns)


def _name_origin(event: Event, outage: Outage, facts: Facts) -> Event:
    """Return the event of an outage that is listed by itself, with where it came from if that is known."""
    if outage.fault:
        name = outage.fault.description or outage.fault.noun
        return replace(event, what=f"an outage began (cause: {name})")
    if facts.start.warm_up_ns and outage.from_ns == 0:
        return replace(event, what="the warm-up ended during an outage")
    return event


def _outages_during(change: LeaderChange, facts: Facts) -> list[Outage]:
    first = bisect_right(facts.outages, change.from_ns, key=attrgetter("to_ns"))
    return facts.outages[first : bisect_right(facts.outages, change.to_ns, key=attrgetter("from_ns"))]


def _is_within_outage(at_ns: int, facts: Facts) -> bool:
    index = bisect_right(facts.outages, at_ns, key=attrgetter("to_ns"))
    return index < len(facts.outages) and facts.outages[index].from_ns < at_ns


def _find_separate_interruptions(facts: Facts) -> Iterator[Interruption]:
    """Yield the crashes and pauses that the event of their fault does not tell."""
    yield from facts.interruptions_by(None)
    for span in facts.faults:
        interruptions = facts.interruptions_by(span.start)
        if not is_told_by(span.start, interruptions):
            yield from interruptions


def _interruption(interruption: Interruption) -> Event:
    verb = describe_interruption(interruption.start)
    ending = _describe_end(interruption, interruption.from_ns)
    return Event(interruption.from_ns, f"{interruption.node} {verb}{ending}")


def _describe_end(interruption: Interruption, since_ns: int) -> str:
    """Return the end of a clause, such as ", back after 2.0 s", or "" if the interruption never ended."""
    if interruption.to_ns is None:
        return ""
    duration = format_duration(interruption.to_ns - since_ns)
    return f", back after {duration}" if isinstance(interruption.start, Crashed) else f" for {duration}"


def _describe_span(span: FaultSpan, facts: Facts) -> str:
    """Return what a fault did, and for how long."""
    fault = span.start
    interruptions = facts.interruptions_by(span.start)
    if is_told_by(fault, interruptions):
        return fault.event + _describe_end(interruptions[0], fault.at_ns)
    clause = describe_fault(fault, facts)
    # The duration of a crash or a pause would be taken for that of its interruptions. That of `lose` includes
    # the wait for the reply, and its clause states the isolation.
    has_interrupted = fault.category in ("crash", "pause") and bool(interruptions)
    has_duration = not (fault.missed or has_interrupted or fault.action == "lose")
    if has_duration and fault.at_ns < span.to_ns < facts.duration_ns:
        return f"{clause} for {format_duration(span.to_ns - fault.at_ns)}"
    return clause


def _fault(span: FaultSpan, caused: list[Event], facts: Facts) -> Event:
    fault = span.start
    what = _describe_span(span, facts)
    if fault.description:
        what = f"{fault.description}: {what}"
    effects = tuple(effect for event in caused for effect in event.effects)
    if not effects and _is_within_outage(fault.at_ns, facts):
        what += ", during an outage"
    # The user's own account of an incident is kept whole, however little a part of it mattered.
    least: float = SECOND if fault.description else 0
    if any(incident.fault is fault for incident in facts.split_brain[:_ALIKE_MAX]):
        least = inf
    return Event(fault.at_ns, what, effects, max([least, *(event.weight for event in caused)]))


def _step_down(change: LeaderChange, facts: Facts) -> list[str]:
    """Return how long an impaired leader went on, if it gave up notably before it had a successor."""
    old = change.old
    onset_ns = change.onset_ns
    own = facts.leaderships_by_node_and_term.get((old.node, old.term))
    if change.planned or not own or own[0].ended_by == "end":
        return []
    went_on_ns = own[0].to_ns - onset_ns
    elapsed_ns = (change.new.since_ns if change.new else facts.duration_ns) - onset_ns
    if not _NEGLIGIBLE * elapsed_ns < went_on_ns < (1 - _NEGLIGIBLE) * elapsed_ns:
        return []
    return [f"{old.node} stopped leading after {format_duration(went_on_ns)}"]


def _other_time(change: LeaderChange, outage: Outage | None) -> list[str]:
    """Return the election or handover time of a change, if the downtime does not already tell it."""
    name = "election time"
    time = change.election
    if change.planned:
        name = "handover time"
        time = change.failover
    elif change.from_last_contact and change.onset_ns == change.last_contact_ns:
        name = "election time since the last contact"
    downtime_ns = outage.downtime_ns if outage else 0
    if time.censored or isclose(time.value * SECOND, downtime_ns, rel_tol=_NEGLIGIBLE):
        return []
    return [f"{name} {format_seconds(time.value)}"]


def _leader_change(change: LeaderChange, facts: Facts, outage: Outage | None, brief: bool) -> Event:
    """Return the event of a change. `outage` is the one whose downtime it tells, if any."""
    old, new = change.old.node, change.new
    effects: list[str] = []
    if outage:
        effects += _outage(outage, brief).effects
    elif change.recovered and not _outages_during(change, facts):
        effects.append("no outage")
    if new is None:
        effects.append("no new leader")
    else:
        effects.append(f"{old} leads again" if new.node == old else f"{new.node} leads")
    if not brief:
        effects += _other_time(change, outage) + _step_down(change, facts)
    if change.cause == "unknown":
        effects.append("cause unknown")
    weight = change.to_ns - change.from_ns if change.recovered else inf
    what = f"a change of leader from {old} began"  # at the onset, it may still lead for a long time
    if change.from_last_contact and change.onset_ns == change.last_contact_ns:
        what = f"last contact with the leader {old}"
    return Event(change.onset_ns, what, tuple(effects), weight)


def _outage(outage: Outage, brief: bool) -> Event:
    downtime = f"downtime {downtime_of(outage)}"
    effects = (downtime,) if brief else (downtime, *remarks_on(outage))
    weight = outage.duration_ns if outage.recovered else inf
    return Event(outage.from_ns, "an outage began", effects, weight)


def _voters(facts: Facts) -> Iterator[Event]:
    """Yield the changes of the voters, without which it would seem that a quorum was lost for no reason."""
    settled = (change for change in facts.of(MembersChanged) if not change.outgoing)
    for before, after in pairwise(settled):
        effect = f"{format_count(len(after.voters), 'voter')} now"
        if lost := [node for node in before.voters if node not in after.voters]:
            yield Event(after.at_ns, f"{join_words(lost)} lost the right to vote", (effect,), SECOND)
        if gained := [node for node in after.voters if node not in before.voters]:
            yield Event(after.at_ns, f"{join_words(gained)} got the right to vote", (effect,), 1)


def _group_crash_loops(facts: Facts) -> list[list[Exited]]:
    """Return the exits, in groups of one node and reason with no fault or leadership of it in between."""
    loops: list[list[Exited]] = []
    current: dict[tuple[str, str], list[Exited]] = {}
    for record in facts.run.records:
        if type(record) is Exited:
            loop = current.setdefault((record.node, record.reason), [])
            if not loop:
                loops.append(loop)
            loop.append(record)
        elif type(record) is FaultStarted:
            current.clear()
        elif type(record) is BecameLeader:
            current = {key: loop for key, loop in current.items() if key[0] != record.node}
    return loops


def _programs(facts: Facts) -> Iterator[Event]:
    """Yield the exits of processes, and the reasons that hosted programs have logged."""
    for first, *repeated in _group_crash_loops(facts):
        last = repeated[-1] if repeated else first
        restart = "not restarted"
        if last.restart_after_ns >= 0:
            restart = f"restarted after {format_duration(last.restart_after_ns)}"
        what = f"{first.node} exited"
        if repeated:
            what += f" {len(repeated) + 1:,} times in {format_duration(last.at_ns - first.at_ns)}"
            restart = f"then {restart}"
        yield Event(first.at_ns, what, (first.reason, restart), 1)
    first_led_ns = next((led.at_ns for led in facts.of(BecameLeader)), facts.start.at_ns)
    for said in facts.of(ReasonLogged):
        if said.at_ns >= first_led_ns:  # how the first election went is of no interest if it succeeded
            what = f"{said.program} on {said.node} reported:"
            yield Event(said.at_ns, what, (said.message,), SECOND)


def _waits(facts: Facts) -> Iterator[Event]:
    """Yield the last of each kind of wait that began and ran out within an outage."""
    waits = facts.of(WaitBegan)
    for outage in facts.outages:
        first = bisect_left(waits, outage.from_ns, key=attrgetter("at_ns"))
        begun = waits[first : bisect_right(waits, outage.to_ns, key=attrgetter("at_ns"))]
        within = [wait for wait in begun if wait.at_ns + wait.lasts_ns <= outage.to_ns]
        for *earlier, last in group_by(within, attrgetter("sentence")).values():
            step = last.sentence.replace("{lasts_ns}", format_duration(last.lasts_ns))
            effects = (f"the last of {len(earlier) + 1:,} times in this outage",) if earlier else ()
            yield Event(last.at_ns, f"{last.node} {step}", effects, last.lasts_ns)


def _harms(facts: Facts) -> Iterator[Event]:
    for number, incident in enumerate(facts.split_brain):
        nodes = list(dict.fromkeys(incident.nodes))
        duration = incident.duration_ns / SECOND
        effect = f"{join_words(nodes)} led for {format_seconds(duration)}"
        weight = inf if number < _ALIKE_MAX else incident.duration_ns
        yield Event(incident.from_ns, "split brain began", (effect,), weight)
    for lost in facts.of(AnomalyDetected):
        if lost.anomaly == "updates_lost" and lost.since_ns != -1:
            effect = f"{format_count(lost.amount, 'write was', 'writes were')} lost"
            yield Event(
                lost.since_ns, f"{lost.node} confirmed the first write that was later lost", (effect,), inf
            )
    for violation in {violation.property: violation for violation in reversed(facts.of(Violated))}.values():
        if violation.property == "exclusive_leadership" and facts.split_brain:  # that has its event above
            continue
        if violation_code(violation) in ("invariant-violated", "assumption-broken", "liveness-violated"):
            yield Event(violation.at_ns, f"{violation.property} was violated", (), inf)
    lost_commits = [
        violation for violation in facts.of(Violated) if violation_code(violation) == "lost-commit"
    ]
    if lost_commits:
        yield Event(lost_commits[0].at_ns, "the cluster went on without committed entries", (), inf)
    for mark in first_anomalies(facts.run.records):
        if mark.code not in ("", "lost-write"):  # those have their events above
            yield Event(mark.at_ns, f"{mark.title} began", (), inf)
    yield from _stale_writes(facts)


def _stale_writes(facts: Facts) -> Iterator[Event]:
    """Yield an event for each leadership with stale writes, with the line of code that made the first."""
    located = [record for record in facts.of(AnomalyDetected) if record.made_at]
    places = {(record.node, record.term): record.made_at for record in reversed(located)}
    by_leadership = group_by(facts.stale_writes, attrgetter("node", "term"))
    for number, ((node, term), writes) in enumerate(by_leadership.items()):
        effects = [
            f"{facts.start.store_name(writes[0].resource)} accepted {format_count(len(writes), 'write')}"
        ]
        if place := places.get((node, term)):
            effects.append(f"made at {place}")
        weight = inf if number < _ALIKE_MAX else SECOND
        yield Event(writes[0].at_ns, f"{node} wrote as a stale leader", tuple(effects), weight)
