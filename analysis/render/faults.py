"""Puts into words what a fault did, for the events of `run` and the chain of `explain`.

A fault words its own clause before it acts. That clause is used only if the records bear it out.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import Counter
from collections.abc import Sequence
from operator import attrgetter

from analysis.measures.facts import Facts
from analysis.measures.interruptions import Interruption
from sim.trace.records import Crashed, FaultContinued, FaultStarted, LinksCut, Paused, Started
from sim.trace.wording import join_words, name_nodes, were, with_article


def describe_fault(fault: FaultStarted, facts: Facts) -> str:
    """Return a clause for one occurrence of a fault, without its duration."""
    if fault.missed or fault.generic or not fault.targets:
        return fault.event
    targeted = were(fault.targets, f"targeted by {with_article(fault.noun)}")
    if fault.category in ("crash", "pause") and not is_told_by(fault, facts.interruptions_by(fault)):
        return targeted + _describe_earlier_interruptions(fault, facts)
    if fault.category == "restart":
        started = {record.node for record in facts.of(Started) if record.at_ns == fault.at_ns}
        # A program that starts again on a node that stayed up leaves no record.
        may_start_daemons = any(other.category == "daemon" for other in facts.of(FaultStarted))
        if not (started.issuperset(fault.targets) or may_start_daemons):
            nodes = tuple(node for node in fault.targets if node in started)
            return f"{targeted}, which started {name_nodes(nodes)}"
    return fault.event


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
    """Return the end of a clause for targets that were not running: " while n2 was already down"."""
    interruptions = facts.timeline.interruptions
    begun = interruptions[: bisect_right(interruptions, fault.at_ns, key=attrgetter("from_ns"))]
    states = []
    for node in fault.targets:
        last = next((hit for hit in reversed(begun) if hit.node == node), None)
        if last and last.fault is not fault and (last.to_ns is None or last.to_ns > fault.at_ns):
            state = "down" if isinstance(last.start, Crashed) else "paused"
            states.append(f"{node} was already {state}")
    return f" while {join_words(states)}" if states else ""


def find_untold_cuts(facts: Facts) -> list[LinksCut]:
    """Return the cuts that no fault's own clause tells, such as those of the liveness check."""
    worded = {fault.fault for fault in facts.of(FaultStarted) if not fault.generic}
    steps: list[FaultStarted | FaultContinued] = [*facts.of(FaultStarted), *facts.of(FaultContinued)]
    told_ns = {step.at_ns for step in steps if step.fault in worded}
    return [cut for cut in facts.of(LinksCut) if cut.at_ns not in told_ns]


def describe_cut(cut: LinksCut) -> str:
    """Return a clause such as "links of n1 were cut"."""
    ends = Counter(node for link in cut.links for node in link)
    in_every_link = [node for node, count in ends.items() if count == len(cut.links)]
    if len(in_every_link) == 1:
        return f"links of {in_every_link[0]} were cut"
    return f"links between {join_words(sorted(ends))} were cut"
