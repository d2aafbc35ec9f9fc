"""Puts into words what a fault did, for the events of `run` and the chain of `explain`.

A fault words its own clause before it acts. If the records show that it did something else to the processes
of its targets, they are only said to have been targeted, and each crash and pause gets a clause of its own.
"""

from bisect import bisect_right
from collections import Counter
from collections.abc import Sequence
from operator import attrgetter

from analysis.formatting import format_count, format_duration
from analysis.measures.facts import Facts
from analysis.measures.interruptions import Interruption
from sim.trace.records import (
    Crashed,
    FaultContinued,
    FaultStarted,
    LinksCut,
    LinksHealed,
    LockDeleted,
    Paused,
    Started,
    WriteReachedStore,
)
from sim.trace.wording import join_words, name_nodes, name_parts, were, with_article

_ENDS = {
    "power off": "lost power",
    "stop": "was stopped",
    "wipe": "lost its disk",
    "disk full": "ended because its disk was full",
    "watchdog": "was reset by its watchdog",
}
"""What happened to a process, by the `cause` of its record `Crashed`. With any other cause, it crashed."""


def describe_fault(fault: FaultStarted, facts: Facts) -> str:
    """Return a clause for one occurrence of a fault, without its duration."""
    if fault.missed or fault.generic or not fault.targets:
        return fault.event
    if owners := _list_deleted_locks(fault, facts):
        return f"{name_parts(owners, 'lock')} {'was' if len(owners) == 1 else 'were'} deleted"
    targeted = were(fault.targets, f"targeted by {with_article(fault.noun)}")
    if fault.category in ("crash", "pause") and not is_told_by(fault, facts.interruptions_by(fault)):
        return targeted + _describe_earlier_interruptions(fault, facts)
    if fault.loses_state and fault.category == "admin":
        return f"{fault.event}, and deleted nothing"
    if fault.category in ("slow", "admin") and (states := _describe_earlier_interruptions(fault, facts)):
        return targeted + states
    if fault.category == "restart":
        started = {record.node for record in facts.of_instant(Started, fault.at_ns)}
        # A program that starts again on a node that stayed up leaves no record.
        for other in facts.daemon_faults:
            if other.at_ns <= fault.at_ns:
                started.update(other.targets)
        if not started.issuperset(fault.targets):
            nodes = tuple(node for node in fault.targets if node in started)
            return f"{targeted}, which started {name_nodes(nodes)}"
    return fault.event


def name_fault(fault: FaultStarted) -> str:
    """Return the user's name for a fault, or else its kind, such as "partition"."""
    return fault.description or fault.noun


def describe_accepted(writes: Sequence[WriteReachedStore], facts: Facts) -> str:
    """Return who accepted some writes: "the store accepted 2 writes and 3 subscribers accepted 6 writes"."""
    start = facts.start
    pushes = [write for write in writes if write.resource in start.clients]
    counts = Counter(
        start.store_name(write.resource) for write in writes if write.resource not in start.clients
    )
    if pushes:
        subscribers = {write.resource for write in pushes}
        counts[format_count(len(subscribers), "subscriber")] = len(pushes)
    return join_words([f"{name} accepted {format_count(count, 'write')}" for name, count in counts.items()])


def _list_deleted_locks(fault: FaultStarted, facts: Facts) -> list[str]:
    """Return the contenders whose locks this occurrence of a fault has deleted."""
    deletions = facts.of(LockDeleted)
    return sorted(
        each.node for each in deletions if (each.fault, each.asked_ns) == (fault.fault, fault.at_ns)
    )


def describe_interruption(start: Crashed | Paused) -> str:
    """Return what happened to a process, as it follows the name of its node: "lost power"."""
    if isinstance(start, Crashed):
        return _ENDS.get(start.cause, "crashed")
    return "froze" if start.frozen else "was paused"


def is_told_by(fault: FaultStarted, interruptions: Sequence[Interruption]) -> bool:
    """Return whether a fault's clause, such as "n1 and n2 crashed", and one duration tell all that it did.

    Otherwise each of its interruptions has to be shown by itself.
    """
    hit_each_target_once = sorted(hit.node for hit in interruptions) == sorted(fault.targets)
    ended_together = len({hit.to_ns for hit in interruptions}) == 1
    if fault.generic or not (hit_each_target_once and ended_together):
        return False
    return all(_is_announced(fault, hit.start) for hit in interruptions)


def _is_announced(fault: FaultStarted, start: Crashed | Paused) -> bool:
    """Return whether an interruption is of the fault's category, and began with the fault."""
    if isinstance(start, Paused):
        return fault.category == "pause" and start.at_ns == fault.at_ns
    # A process takes some time to exit after SIGTERM.
    return fault.category == "crash" and (start.at_ns == fault.at_ns or start.cause == "stop")


def _describe_earlier_interruptions(fault: FaultStarted, facts: Facts) -> str:
    """Return the end of a clause for targets that were not running: " (n2 was already down)"."""
    interruptions = facts.timeline.interruptions
    begun = interruptions[: bisect_right(interruptions, fault.at_ns, key=attrgetter("from_ns"))]
    states = []
    for node in fault.targets:
        last = next((hit for hit in reversed(begun) if hit.node == node), None)
        if last and last.fault is not fault and (last.to_ns is None or last.to_ns > fault.at_ns):
            state = "down" if isinstance(last.start, Crashed) else "paused"
            states.append(f"{node} was already {state}")
    return f" ({join_words(states)})" if states else ""


def find_untold_cuts(facts: Facts) -> list[LinksCut]:
    """Return the cuts that no fault's own clause tells, such as those of the liveness check."""
    worded = {fault.fault for fault in facts.of(FaultStarted) if not fault.generic}
    untold = []
    told_ns = None
    for record in facts.run.records:
        if isinstance(record, (FaultStarted, FaultContinued)):  # its effects follow it at once
            told_ns = record.at_ns if record.fault in worded else None
        elif isinstance(record, LinksCut) and record.at_ns != told_ns:
            untold.append(record)
    return untold


def describe_cut(cut: LinksCut, facts: Facts) -> str:
    """Return a clause such as "links of n1 were cut for 2.0 s", with a duration if they healed together."""
    ends = Counter(node for link in cut.links for node in link)
    in_every_link = [node for node, count in ends.items() if count == len(cut.links)]
    clause = f"links between {join_words(sorted(ends))} were cut"
    if len(in_every_link) == 1:
        clause = f"links of {in_every_link[0]} were cut"
    links = set(cut.links)
    heals = facts.of(LinksHealed)
    later = heals[bisect_right(heals, cut.at_ns, key=attrgetter("at_ns")) :]
    heal = next((heal for heal in later if not links.isdisjoint(heal.links)), None)
    if heal is None or not links.issubset(heal.links):
        return clause
    return f"{clause} for {format_duration(heal.at_ns - cut.at_ns)}"
