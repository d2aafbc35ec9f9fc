"""What happened in one run, in sentences: to the leader, to the writes, and event by event."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from math import inf

from analysis.formatting import format_duration
from analysis.measures.failovers import Failover
from analysis.measures.metrics import ANOMALIES, HEADLINE_ANOMALIES, Metrics
from analysis.measures.state_history import started
from sim.trace.records import MADE_AT, Crashed, Damaged, EffectJudged, Led, Record, Resumed


@dataclass(frozen=True, slots=True)
class Event:
    """A loss of the leader, or its damage: `n5 crashed`, `no leader for 0.24 s, then n2`.

    weight: events of more weight are shown first where there is no room for all.
    """

    at_ns: int
    what: str
    effect: str
    weight: float


def answer(metrics: Metrics) -> list[str]:
    """Return what happened to the leader and to the writes, a sentence each, the damage first."""
    stale = old_leaders(metrics.facts.run.records)
    writes = list(_damage(metrics))
    if stale:
        count = sum(each.writes for each in stale)
        longest = max(each.to_ns - each.from_ns for each in stale)
        lasted = f" for {format_duration(longest)}" if longest else ""
        writes.insert(0, f"Two leaders wrote at the same time{lasted}: {_count(count, 'stale write')}.")
    if metrics["same_term"]:
        writes.insert(0, "Two nodes led in the same term.")
    leader = _leader(metrics)
    if writes:
        return [*writes, *leader]
    if metrics["detail.writes.refused"]:
        refused = _count(int(metrics["detail.writes.refused"]), "write")
        return [*leader, f"The store refused {refused} of old leaders. No write was stale."]
    if metrics["lost_writes"] is not None:
        return [*leader, "No write was lost."]
    if metrics["stale_writes"] is not None:
        return [*leader, "No write was stale."]
    longest_s = metrics["detail.overlaps.longest"]
    return (
        [f"Two nodes led at the same time for {format_duration(longest_s * 1e9)}.", *leader]
        if longest_s
        else leader
    )


def _count(number: int, thing: str) -> str:
    return f"{number:,} {thing}" + ("s" if number != 1 else "")


def _damage(metrics: Metrics) -> Iterator[str]:
    """Yield a sentence for each harm but stale writes, which are counted at the store itself."""
    changed = len(metrics.facts.incidents_of("lost_write"))
    if lost := int(metrics["lost_writes"] or 0) - changed:
        yield f"Lost: {_count(lost, 'confirmed write')}."
    elif changed:
        yield "Confirmed writes were lost or changed."
    others = (name for name in ANOMALIES if "." not in name and name not in HEADLINE_ANOMALIES)
    found = [
        f"{name.replace('_', ' ')}: {number:,}"
        for name in others
        if (number := metrics[f"detail.anomalies.{name}"])
    ]
    if found:
        yield f"Damage: {', '.join(found)}."


def _leader(metrics: Metrics) -> list[str]:
    """Return what became of the leader: losses, then planned hand-overs."""
    facts = metrics.facts
    if facts.first_worked_ns is None:
        return ["The cluster never had a working leader."]
    sudden, planned = facts.unplanned_failovers, [loss for loss in facts.failovers if loss.planned]
    stopped = metrics.facts.run.records[-1].reason == "stop_when"
    told = []
    if sudden:
        times = _times(len(sudden))
        if sudden[-1].new_leader is None:
            again = "the run was stopped before another one worked" if stopped else "had no leader again"
            told.append(f"The cluster lost its leader {times} and {again}.")
        else:
            word = "after" if len(sudden) == 1 else "within"
            longest = format_duration(max(loss.duration_ns for loss in sudden))
            told.append(f"The cluster lost its leader {times} and was back {word} {longest}.")
    if planned:
        longest = format_duration(max(loss.duration_ns for loss in planned))
        upto = "in" if len(planned) == 1 else "each within"
        told.append(f"The leader handed over {_times(len(planned))}, {upto} {longest}.")
    return told or [
        f"The cluster had a leader after {format_duration(facts.first_worked_ns)} and never lost it."
    ]


def _times(number: int) -> str:
    return {1: "once", 2: "twice"}.get(number, f"{number} times")


# Events ---------------------------------------------------------------------------------------------


def events(metrics: Metrics) -> list[Event]:
    """Return the losses of a leader, and the old leaders that went on writing, in order of time."""
    records = metrics.facts.run.records
    crashes = {(record.at_ns, record.node) for record in records if type(record) is Crashed}
    found = [_lost(loss, (loss.from_ns, loss.old_leader) in crashes) for loss in metrics.facts.failovers]
    found += [_went_on(each, records) for each in old_leaders(records)]
    return sorted(found, key=lambda event: event.at_ns)


def _lost(loss: Failover, crashed: bool) -> Event:
    """Return a loss as an event; it begins with its fault, which a leader may outlast for a while."""
    effect = f"no leader for {format_duration(loss.duration_ns)}, "
    if loss.new_leader is None:
        effect = f"no working leader for {format_duration(loss.duration_ns)}, to the end of the run"
    else:
        effect += f"then {loss.new_leader}{' again' if loss.same_leader else ''}"
    if loss.led_on_ns >= 1_000_000_000:
        effect = f"led on for {format_duration(loss.led_on_ns)}; {effect}"
    return Event(loss.from_ns - loss.led_on_ns, _blame(loss, crashed), effect, loss.duration_ns)


def _blame(loss: Failover, crashed: bool) -> str:
    fault = loss.fault
    if fault is None:
        return (
            f"{loss.old_leader} {'crashed' if crashed else 'gave up' if loss.planned else 'stopped working'}"
        )
    victims = fault.targets
    if loss.old_leader in victims:
        victims = (loss.old_leader,)
    who = " ".join(victims) if len(victims) < 3 else f"{len(victims)} nodes"
    return f"{who} {fault.past}"


@dataclass(frozen=True, slots=True)
class OldLeader:
    """A leader whose writes a store accepted after those of a newer leader, from its first to its last."""

    node: str
    term: int
    newer: int
    from_ns: int
    to_ns: int
    writes: int


def old_leaders(records: Sequence[Record]) -> list[OldLeader]:
    """Return the old leaders that did stale writes, in order of the first one."""
    found: dict[tuple[str, int], list[EffectJudged]] = {}
    for record in records:
        if type(record) is EffectJudged and record.accepted and record.term < record.highest:
            found.setdefault((record.node, record.term), []).append(record)
    return [
        OldLeader(node, term, stale[0].highest, stale[0].at_ns, stale[-1].at_ns, len(stale))
        for (node, term), stale in found.items()
    ]


def _went_on(old: OldLeader, records: Sequence[Record]) -> Event:
    bound_ns = started(records).bound_ns
    woke = [r.at_ns for r in records if type(r) is Resumed and r.node == old.node and r.at_ns <= old.from_ns]
    newer = next((r.node for r in records if type(r) is Led and r.term == old.newer), "another leader")
    lasted = old.to_ns - old.from_ns
    effect = f"kept writing for {format_duration(lasted)}" if lasted else "did a stale write"
    effect += f" beside {newer}{_line(old, records)}"
    if woke and old.from_ns - woke[-1] <= bound_ns:
        return Event(woke[-1], f"{old.node} woke up", effect, inf)
    return Event(old.from_ns, f"{old.node} was replaced", effect, inf)


def _line(old: OldLeader, records: Sequence[Record]) -> str:
    """Return `, at FILE:LINE` of the code that made the first stale write, if that is known."""
    for record in records:
        if type(record) is Damaged and (record.node, record.term) == (old.node, old.term):
            _, made_at, line = record.detail.partition(MADE_AT)
            return made_at + line.rpartition(", for ")[2].partition(" in ")[0]
    return ""
