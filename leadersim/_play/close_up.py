"""What the page shows when an election is magnified: messages, terms and running timers.

A trace does not record when a timer is set, because every heartbeat would add a record. The run is therefore
replayed, and the timers are read after each event.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any

from analysis.answers.lanes.messages import messages
from sim.cluster.cluster import Cluster
from sim.cluster.topology import Topology
from sim.engine.clock import STOPPED_PPB
from sim.run import excerpt, stepwise
from sim.scenario import Scenario
from sim.trace.records import Campaigned, LeaderKnown, Led, Noted, Record, ServiceLed

ELECTION = "election timer"
TIMERS = {
    # The name that a protocol gives to `host.timer` -> the name on the page.
    "election": ELECTION,
    "leader is silent": ELECTION,
    "coordinator is silent": ELECTION,
    "lease end": "lease",
}


def close_up(scenario: Scenario, seed: int, from_us: int, to_us: int) -> dict[str, Any]:
    """Return the `messages`, `terms` and `timers` between two times, as `CloseUp` in page/src/drawing.ts.

    The window starts earlier, at `from`, if that brings the timeout that began the election into view. With
    a pre-vote, that timeout precedes the candidacy.
    """
    topology = Topology(scenario)
    group, names = topology.group, topology.names
    nodes = set(map(names.in_text, (*group.contenders, *group.servers, *group.resources)))
    if topology.protocol.is_hosted:  # a hosted program runs in another process, with its own timers
        details = excerpt(scenario, seed, from_us * 1000, to_us * 1000)
        return {"from": from_us, "messages": messages(details, nodes), "terms": [], "timers": []}
    width_us = to_us - from_us
    timers: list[list[Any]] = []
    running: dict[tuple[str, str], list[Any]] = {}
    for cluster in stepwise(scenario, seed, to_us * 1000):
        queue = cluster.kernel.queue  # the timers stay as they are until its first event
        if not queue or queue[0][0] >= (from_us - 2 * width_us) * 1000:
            _follow(cluster, running, timers, to_us)
    expiries = [until for _, name, _, until, deadline in timers if name == ELECTION and until == deadline]
    if expiries and max(expiries) < from_us:
        from_us = max(0, max(expiries) - width_us // 8)
    details = cluster.trace.details or []
    shown = names.in_records([record for record in details if record.at_ns >= from_us * 1000])
    return {
        "from": from_us,
        "messages": messages(shown, nodes),
        "terms": [
            [names.in_text(node), at_us, f"{_term_name(topology, node)} {term}"]
            for node, at_us, term in _terms((*cluster.trace.events, *details), from_us)
        ],
        "timers": names.in_value([timer for timer in timers if timer[3] > from_us]),
    }


def _follow(
    cluster: Cluster, running: dict[tuple[str, str], list[Any]], timers: list[list[Any]], to_us: int
) -> None:
    """End the [node, name, since, until, deadline] of each timer that has changed, and begin its next one."""
    now_us = cluster.now // 1000
    deadlines = {
        (node.name, TIMERS[timer.name]): timer.deadline // 1000
        for node in cluster.nodes.values()
        for timer in node.clock.timers
        if timer.name in TIMERS and timer.deadline >= 0 and node.clock.rate_ppb != STOPPED_PPB
    }
    for key in [key for key, timer in running.items() if deadlines.get(key) != timer[4]]:
        running.pop(key)[3] = now_us
    for key, deadline_us in deadlines.items():
        if key not in running:
            running[key] = [*key, now_us, to_us, deadline_us]
            timers.append(running[key])


def _term_name(topology: Topology, node: str) -> str:
    """Return a protocol's word for a term. The servers of a lock service have terms of their own."""
    is_elected = node in topology.group.contenders or topology.protocol.replication
    return topology.protocol.term_name if is_elected else "term"


def _terms(records: Iterable[Record], from_us: int) -> Iterator[list[Any]]:
    """Yield [node, time, term] for the term that each node knows at `from_us`, and for each later change."""
    seen = [
        (record.at_ns // 1000, record.values["term"] if type(record) is Noted else record.term, record.node)
        for record in records
        if type(record) in (Led, ServiceLed, Campaigned, LeaderKnown)
        or (type(record) is Noted and record.note == "term_seen")
    ]
    known = {node: term for at_us, term, node in sorted(seen) if at_us <= from_us}
    yield from ([node, from_us, term] for node, term in known.items())
    for at_us, term, node in sorted(seen):
        if at_us > from_us and known.get(node) != term:
            known[node] = term
            yield [node, at_us, term]
