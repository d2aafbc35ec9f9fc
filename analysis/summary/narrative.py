"""Describe one run in sentences: what happened to the leader and to the writes, and the main events."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from math import inf

from analysis.formatting import format_duration
from analysis.measures.failovers import Failover
from analysis.measures.metrics import ANOMALIES, HEADLINE_ANOMALIES, Metrics
from analysis.measures.state_history import started
from sim.trace.records import MADE_AT, AnomalyDetected, Crashed, Led, Record, Resumed, WriteJudged


@dataclass(frozen=True, slots=True)
class Event:
    """A failover or a series of stale writes, such as `n5 crashed`, `no leader for 0.24 s, then n2`.

    If there is no room for all events, those with the highest `weight` are shown.
    """

    at_ns: int
    what: str
    effect: str
    weight: float


def answer(metrics: Metrics) -> list[str]:
    """Return the sentences that summarise a run. Anomalies come first, if there were any."""
    stale = old_leaders(metrics.facts.run.records)
    writes = list(_anomalies(metrics))
    if stale:
        count = sum(old.writes for old in stale)
        longest = max(old.to_ns - old.from_ns for old in stale)
        lasted = f" for {format_duration(longest)}" if longest else ""
        writes.insert(
            0,
            f"Split brain: two leaders wrote at the same time{lasted}, with {_count(count, 'stale write')}.",
        )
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


def _anomalies(metrics: Metrics) -> Iterator[str]:
    """Yield sentences about the anomalies other than stale writes, which `answer` describes itself."""
    changed = len(metrics.facts.incidents_of("lost_write"))
    if lost := int(metrics["lost_writes"] or 0) - changed:
        yield f"Lost: {_count(lost, 'confirmed write')}."
    elif changed:
        yield "Confirmed writes were lost or changed."
    others = (name for name in ANOMALIES if "." not in name and name not in HEADLINE_ANOMALIES)
    counts = [
        f"{name.replace('_', ' ')}: {number:,}"
        for name in others
        if (number := metrics[f"detail.anomalies.{name}"])
    ]
    if counts:
        yield f"Anomalies: {', '.join(counts)}."


def _leader(metrics: Metrics) -> list[str]:
    """Return sentences about the unplanned failovers, and then about the planned handovers."""
    facts = metrics.facts
    if facts.first_worked_ns is None:
        return ["The cluster never had a working leader."]
    unplanned, planned = (
        facts.unplanned_failovers,
        [failover for failover in facts.failovers if failover.planned],
    )
    stopped = metrics.facts.run.records[-1].reason == "stop_when"
    sentences = []
    if unplanned:
        times = _times(len(unplanned))
        if unplanned[-1].new_leader is None:
            again = "the run was stopped before another one worked" if stopped else "had no leader again"
            sentences.append(f"The cluster lost its leader {times} and {again}.")
        else:
            word = "after" if len(unplanned) == 1 else "within"
            longest = format_duration(max(failover.duration_ns for failover in unplanned))
            sentences.append(f"The cluster lost its leader {times} and was back {word} {longest}.")
    if planned:
        longest = format_duration(max(failover.duration_ns for failover in planned))
        upto = "in" if len(planned) == 1 else "each within"
        sentences.append(f"The leader handed over {_times(len(planned))}, {upto} {longest}.")
    return sentences or [
        f"The cluster had a leader after {format_duration(facts.first_worked_ns)} and never lost it."
    ]


def _times(number: int) -> str:
    return {1: "once", 2: "twice"}.get(number, f"{number} times")


# Events ---------------------------------------------------------------------------------------------


def events(metrics: Metrics) -> list[Event]:
    """Return the failovers and the old leaders that kept writing, in time order."""
    records = metrics.facts.run.records
    crashes = {(record.at_ns, record.node) for record in records if type(record) is Crashed}
    result = [
        _failover_event(failover, (failover.from_ns, failover.old_leader) in crashes)
        for failover in metrics.facts.failovers
    ]
    result += [_old_leader_event(old, records) for old in old_leaders(records)]
    return sorted(result, key=lambda event: event.at_ns)


def _failover_event(failover: Failover, crashed: bool) -> Event:
    """Describe a failover. The event is dated from the fault, which the leader may survive for a while."""
    effect = f"no leader for {format_duration(failover.duration_ns)}, "
    if failover.new_leader is None:
        effect = f"no working leader for {format_duration(failover.duration_ns)}, to the end of the run"
    else:
        effect += f"then {failover.new_leader}{' again' if failover.same_leader else ''}"
    if failover.led_on_ns >= 1_000_000_000:
        effect = f"led on for {format_duration(failover.led_on_ns)}; {effect}"
    return Event(
        failover.from_ns - failover.led_on_ns, _cause(failover, crashed), effect, failover.duration_ns
    )


def _cause(failover: Failover, crashed: bool) -> str:
    fault = failover.fault
    if fault is None:
        what = "crashed" if crashed else "gave up" if failover.planned else "stopped working"
        return f"{failover.old_leader} {what}"
    victims = fault.targets
    if failover.old_leader in victims:
        victims = (failover.old_leader,)
    subject = " ".join(victims) if len(victims) < 3 else f"{len(victims)} nodes"
    return f"{subject} {fault.past}"


@dataclass(frozen=True, slots=True)
class OldLeader:
    """A replaced leader that made stale writes. The times are those of its first and last stale write."""

    node: str
    term: int
    newer: int
    from_ns: int
    to_ns: int
    writes: int


def old_leaders(records: Sequence[Record]) -> list[OldLeader]:
    """Return the leaders that made stale writes, ordered by their first one."""
    by_leader: dict[tuple[str, int], list[WriteJudged]] = {}
    for record in records:
        if type(record) is WriteJudged and record.accepted and record.term < record.highest:
            by_leader.setdefault((record.node, record.term), []).append(record)
    return [
        OldLeader(node, term, stale[0].highest, stale[0].at_ns, stale[-1].at_ns, len(stale))
        for (node, term), stale in by_leader.items()
    ]


def _old_leader_event(old: OldLeader, records: Sequence[Record]) -> Event:
    client_timeout_ns = started(records).client_timeout_ns
    resumed = [
        r.at_ns for r in records if type(r) is Resumed and r.node == old.node and r.at_ns <= old.from_ns
    ]
    newer = next((r.node for r in records if type(r) is Led and r.term == old.newer), "another leader")
    lasted = old.to_ns - old.from_ns
    effect = f"kept writing for {format_duration(lasted)}" if lasted else "did a stale write"
    effect += f" beside {newer}{_line(old, records)}"
    if resumed and old.from_ns - resumed[-1] <= client_timeout_ns:
        return Event(resumed[-1], f"{old.node} resumed", effect, inf)
    return Event(old.from_ns, f"{old.node} was replaced", effect, inf)


def _line(old: OldLeader, records: Sequence[Record]) -> str:
    """Return `, at FILE:LINE` for the code that made the first stale write, or "" if it is unknown."""
    for record in records:
        if type(record) is AnomalyDetected and (record.node, record.term) == (old.node, old.term):
            _, made_at, line = record.detail.partition(MADE_AT)
            return made_at + line.rpartition(", for ")[2].partition(" in ")[0]
    return ""
