"""The steps of a chain that the protocol did not take: faults, and the times without a quorum."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator
from typing import Any

from analysis.answers.catalogue import fill
from analysis.formatting import counted, format_seconds, listed
from analysis.measures.facts import Facts
from analysis.measures.state_history import FaultSpan, instants
from leadersim._diagnosis.step import ChainStep, chain_step
from leadersim._diagnosis.traffic import between
from protocols.api import SECOND
from sim.trace.cluster_state import State
from sim.trace.records import Crashed, FaultContinued, FaultEnded, FaultStarted, LinksCut, Resumed, Started

MAX_OCCURRENCES = 2
"""How many occurrences of one entry of `faults:` are shown. They are the latest ones."""
_CRASHES = {
    "crash": ("chain-crashed", "{node} crashed"),
    "watchdog": ("chain-watchdog", "{node} was reset by its watchdog"),
    "disk full": ("chain-disk-full", "{node} ended because its disk was full"),
}
"""The key and sentence for each cause of a crash. An exit has its own record, and a stop is a fault."""
_FAULT_STEPS = {
    "chain-crashed": "{node} crashed",
    "chain-paused": "{node} was paused",
    "chain-restarted": "{node} restarted",
    "chain-resumed": "{node} resumed",
    "chain-described-fault-ended": "the {noun} ended ({description})",
    "chain-fault-ended": "the {noun} that began at {since:seconds} ended",
}


def fault_steps(facts: Facts, since_ns: int, from_ns: int, to_ns: int) -> Iterator[ChainStep]:
    """Yield the start and the end of the faults that bear on the period from `from_ns` to `to_ns`.

    Of each entry of `faults:`, these are the occurrences in that period, or else the last one before it.
    Occurrences that had ended before `since_ns` are left out.
    """
    by_entry: defaultdict[int, list[FaultSpan]] = defaultdict(list)
    for span in facts.faults:
        if not span.start.missed and span.from_ns <= to_ns and span.to_ns >= since_ns:
            by_entry[span.start.fault].append(span)
    for spans in by_entry.values():
        during = [span for span in spans if span.to_ns >= from_ns] or spans[-1:]
        shown = during[-MAX_OCCURRENCES:]
        if earlier := [span for span in spans if span.from_ns < shown[0].from_ns]:
            first = earlier[0].start
            name = first.description or first.noun
            occurrences = counted(len(earlier), "occurrence is", "occurrences are")
            text = f"a recurring fault first struck ({name}); {occurrences} left out"
            yield chain_step(first.at_ns, "chain-fault-recurred", text, name=name, count=len(earlier))
        for span in shown:
            yield _fault_started(span.start)
            later = [*_interruptions(facts, span.start, from_ns, to_ns), *_fault_ended(facts, span)]
            yield from (each for each in later if each.at_ns <= to_ns)


def _fault_started(fault: FaultStarted) -> ChainStep:
    event, description = fault.event, fault.description
    if description:
        text = f"{event} ({description})"
        return chain_step(fault.at_ns, "chain-described-fault", text, event=event, description=description)
    return chain_step(fault.at_ns, "chain-fault", event, event=event)


def step(at_ns: int, key: str, /, **fields: Any) -> ChainStep:
    """Return the step for a later part of a fault, with its sentence in `_FAULT_STEPS`."""
    return chain_step(at_ns, key, fill(_FAULT_STEPS[key], fields), **fields)


def _interruptions(facts: Facts, fault: FaultStarted, from_ns: int, to_ns: int) -> Iterator[ChainStep]:
    """Yield the crashes and pauses that a custom fault made in a period, or else its last one before it."""
    made = [each for each in facts.timeline.interruptions if each.fault == fault and each.from_ns <= to_ns]
    during = [each for each in made if each.to_ns is None or each.to_ns >= from_ns]
    for each in during or made[-1:]:
        yield step(each.from_ns, "chain-crashed" if each.is_crash else "chain-paused", node=each.node)
        if each.to_ns is not None:
            yield step(each.to_ns, "chain-restarted" if each.is_crash else "chain-resumed", node=each.node)


def _fault_ended(facts: Facts, span: FaultSpan) -> Iterator[ChainStep]:
    fault, at_ns = span.start, span.to_ns
    if fault.category == "crash" and not fault.custom:
        for node in fault.targets:
            starts = (each for each in facts.of(Started) if each.node == node and each.incarnation)
            if restart := next((each for each in starts if each.at_ns >= fault.at_ns), None):
                yield step(restart.at_ns, "chain-restarted", node=node)
    elif fault.category == "pause" and not fault.custom:
        for resumed in between(facts.of(Resumed), at_ns, at_ns):
            if resumed.node in fault.targets:
                yield step(at_ns, "chain-resumed", node=resumed.node)
    elif FaultEnded(at_ns, fault.fault, fault.action, fault.targets) in facts.of(FaultEnded):
        if fault.description:
            yield step(at_ns, "chain-described-fault-ended", noun=fault.noun, description=fault.description)
        else:
            yield step(at_ns, "chain-fault-ended", noun=fault.noun, since=fault.at_ns / SECOND)


def unlisted_steps(facts: Facts, from_ns: int, to_ns: int) -> Iterator[ChainStep]:
    """Yield the crashes and cuts that no entry of `faults:` made, such as those of the liveness check."""
    listed_ns = {record.at_ns for kind in (FaultStarted, FaultContinued) for record in facts.of(kind)}
    for crash in between(facts.of(Crashed), from_ns, to_ns):
        if crash.cause in _CRASHES and crash.at_ns not in listed_ns:
            key, sentence = _CRASHES[crash.cause]
            yield chain_step(crash.at_ns, key, sentence.format(node=crash.node), node=crash.node)
    for cut in between(facts.of(LinksCut), from_ns, to_ns):
        if cut.at_ns not in listed_ns:
            ends = Counter(node for link in cut.links for node in link)
            nodes = [node for node, count in ends.items() if count == len(cut.links)]
            if len(nodes) == 1:
                yield chain_step(cut.at_ns, "chain-cut-off", f"links of {nodes[0]} were cut", node=nodes[0])
            else:
                text = f"links between {listed(sorted(ends))} were cut"
                yield chain_step(cut.at_ns, "chain-links-cut", text, nodes=sorted(ends))


def quorum_steps(facts: Facts, from_ns: int, to_ns: int) -> Iterator[ChainStep]:
    """Yield a step for each period between two times in which nobody could be elected."""
    for since_ns, until_ns in facts.timeline.blocked:
        if since_ns < to_ns and until_ns > from_ns:
            yield _blocked_step(facts, since_ns, until_ns)


def _blocked_step(facts: Facts, from_ns: int, to_ns: int) -> ChainStep:
    """Return why nobody could be elected. Servers are named only if they were down all that time."""
    start, state = facts.start, State(facts.start)
    down, lacks_quorum, is_cut, needs_quorum = set(start.servers), True, True, False
    down_without_cuts = []  # the servers that were down whenever all the others were connected
    for at_ns, simultaneous in instants(between(facts.run.records, 0, to_ns - 1)):
        for record in simultaneous:
            state.apply(record)
        if at_ns >= from_ns:
            running = state.running.intersection(start.servers)
            down -= running
            needs_quorum = needs_quorum or state.election.blocked == "no quorum"
            lacks_quorum = lacks_quorum and not any(state.nodes[node].has_quorum for node in start.servers)
            is_cut = is_cut and any(state.nodes[node].is_partitioned for node in start.servers)
            if not any(map(running.issuperset, state.cut)):
                down_without_cuts.append(set(start.servers) - running)
    duration = (to_ns - from_ns) / SECOND
    period, names = format_seconds(duration), listed(sorted(down))
    if not (needs_quorum and lacks_quorum):
        key, text = "chain-unelectable", f"no node could be elected for {period}"
    elif down and down in down_without_cuts:  # their absence alone has cost the quorum
        key, text = "chain-no-quorum-down", f"with {names} not running, there was no quorum for {period}"
    elif down and is_cut:
        key = "chain-no-quorum-down-and-cut"
        text = (
            f"with {names} not running and links between the other servers cut, "
            f"there was no quorum for {period}"
        )
    else:
        key, text = "chain-no-quorum", f"there was no quorum for {period}"
    return chain_step(from_ns, key, text, duration=duration, down=sorted(down))
