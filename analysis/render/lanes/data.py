"""The data behind the lanes: one row per node over time, as drawn in pages, reports, notebooks and terminals.

All renderers use the same encoding. Colour identifies a leadership, pattern shows a node's condition, and red
marks an anomaly. `parts` splits each lane into segments, and `build_drawing` returns the input of
`<leader-lanes>`.
"""

import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from math import inf
from operator import attrgetter
from typing import Any, Literal, Protocol

from analysis.formatting import format_duration
from analysis.grouping import group_by
from analysis.measures.facts import Facts
from analysis.measures.fault_history import fault_spans
from analysis.measures.leaderships import Leadership, find_leaderships
from analysis.measures.metrics import Metrics
from analysis.measures.state_history import nodes_of, state_spans
from analysis.render.downtime import downtime_of, remarks_on
from analysis.render.finding import CODE_OF_ANOMALY, Finding, violation_code
from sim.trace.records import (
    AnomalyDetected,
    BecameLeader,
    Campaigned,
    CandidacyChanged,
    ClockChanged,
    Crashed,
    Exited,
    FaultEnded,
    FaultStarted,
    LeaderKnown,
    LinksCut,
    LinksHealed,
    LostLeadership,
    Paused,
    ReadyToServe,
    Record,
    Resumed,
    Started,
    TokenSeen,
    Violated,
    WriteReachedStore,
    get_start,
)

Role = Literal["leads", "follows", "campaigns", "serves", "none"]
Condition = Literal["", "partitioned", "paused", "down", "not started"]
NOBODY = -1


@dataclass(frozen=True, slots=True)
class LaneSegment:
    """A segment [from, to) of a node's lane.

    Attributes:
        role: "serves" is the leader of a coordination service, and "none" is a node without a process.
        leadership: The number of the leadership that the node holds or follows, or `NOBODY`.
    """

    node: str
    role: Role
    condition: Condition
    leadership: int
    from_ns: int
    to_ns: int


def leadership_numbers(led: Sequence[Leadership]) -> dict[tuple[str, int], int]:
    """Number each (node, term) that had the leadership, in time order. Each number gets its own colour."""
    distinct = dict.fromkeys((leadership.node, leadership.term) for leadership in led)
    return {leadership: number for number, leadership in enumerate(distinct)}


def parts(records: Sequence[Record], until_ns: float = inf) -> list[LaneSegment]:
    """Return the segments of all contenders and servers, node by node and in time order from 0.

    A follower belongs to the last leader that it heard of, until it campaigns, votes, leads or crashes.
    Segments that begin at `until_ns` or later are left out.
    """
    places = leadership_numbers(find_leaderships(records))
    heard: dict[str, list[tuple[int, int]]] = {}
    for record in records:
        if type(record) is LeaderKnown and record.leader != record.node:
            place = places.get((record.leader, record.term), NOBODY)
            heard.setdefault(record.node, []).append((record.at_ns, place))
        elif isinstance(record, (LeaderKnown, Campaigned, CandidacyChanged, Crashed)):
            heard.setdefault(record.node, []).append((record.at_ns, NOBODY))
    segments: list[LaneSegment] = []
    for span in state_spans(records):
        role, condition = _ROLES[span.state]
        if role == "follows" and span.term is not None:  # a paused leader still considers itself leader
            role = "leads"
        leadership = NOBODY if span.term is None else places.get((span.node, span.term), NOBODY)
        if role == "leads" and leadership == NOBODY:
            role = "serves"
        known = heard.get(span.node, []) if role == "follows" else []
        segments += _split(
            LaneSegment(span.node, role, condition, leadership, span.from_ns, span.to_ns), known
        )
    shown = [part for part in segments if part.to_ns > 0 and part.from_ns < until_ns]
    return [replace(part, from_ns=max(0, part.from_ns)) for part in shown]


_ROLES: dict[str, tuple[Role, Condition]] = {
    # The role and condition for each of `analysis.measures.state_history.STATES`.
    "crashed": ("none", "down"),  # also after a stop or an exit
    "not started": ("none", "not started"),
    "paused": ("follows", "paused"),
    "partitioned": ("follows", "partitioned"),
    "candidate, partitioned": ("campaigns", "partitioned"),
    "leader, partitioned": ("leads", "partitioned"),
    "leader": ("leads", ""),
    "service leader": ("serves", ""),
    "candidate": ("campaigns", ""),
    "follower": ("follows", ""),
}


def _split(part: LaneSegment, heard: Sequence[tuple[int, int]]) -> Iterator[LaneSegment]:
    """Yield the segment, split wherever the node began to follow another leader."""
    since = part.from_ns
    leadership = part.leadership
    for at_ns, now in heard:
        if at_ns >= part.to_ns:
            break
        if at_ns > since and now != leadership:
            yield replace(part, leadership=leadership, from_ns=since, to_ns=at_ns)
            since = at_ns
        leadership = now
    yield replace(part, leadership=leadership, from_ns=since)


def roles(records: Sequence[Record]) -> list[str]:
    """Return the entries of a legend that say what the nodes are, such as "contenders: n1..n3"."""
    start = get_start(records)
    by_role = {
        "contenders": start.contenders,
        "coordination servers": [
            node for node in start.servers if node not in start.contenders + start.resources
        ],
        "store": start.resources,
        "clients": _find_named_clients(records),
    }
    return [f"{role}: {_abridge(nodes)}" for role, nodes in by_role.items() if nodes]


def _find_named_clients(records: Sequence[Record]) -> list[str]:
    """Return the clients that a fault names."""
    targeted = {node for span in fault_spans(records) for node in span.start.targets}
    return [node for node in get_start(records).clients if node in targeted]


def _abridge(nodes: Sequence[str]) -> str:
    """Return the names as a range if they are numbered from 1 without a gap, and otherwise list them.

    >>> _abridge(["n1", "n2", "n3"]), _abridge(["n1", "billing-b", "n3"])
    ('n1..n3', 'n1, billing-b, n3')
    """
    stem = re.sub(r"\d+$", "", nodes[0])
    if len(nodes) > 2 and all(node == f"{stem}{number}" for number, node in enumerate(nodes, 1)):
        return f"{nodes[0]}..{nodes[-1]}"
    return ", ".join(nodes)


@dataclass(frozen=True, slots=True)
class OutageBand:
    """A period in which some client was not served, with its name, its downtime and remarks on that."""

    from_ns: int
    to_ns: int
    what: str
    recovered: bool = False
    downtime: str = ""
    remarks: str = ""


def outages(facts: Facts) -> list[OutageBand]:
    """Return the outages, or the whole run if no leader ever served."""
    if facts.first_leader_ns is None:
        what = "the leader never served" if facts.of(BecameLeader) else "never had a leader"
        return [OutageBand(0, facts.duration_ns, what)]
    bands = []
    for outage in facts.outages:
        if outage.recovered:
            what = "outage"
        elif facts.was_stopped or facts.timeline.moments[-1].reached:
            what = "outage until the end"
        else:
            what = "not recovered"
        remarks = "; ".join(remarks_on(outage))
        bands.append(
            OutageBand(outage.from_ns, outage.to_ns, what, outage.recovered, downtime_of(outage), remarks)
        )
    return bands


_CHANGES = (BecameLeader, LostLeadership, FaultStarted, FaultEnded, Crashed, Started, Resumed, TokenSeen)
"""The events for which a timeline goes on past the scenario's `duration`, besides outages and damage."""


def find_shown_end_ns(facts: Facts) -> int:
    """Return where a timeline ends: at the scenario's `duration`, or soon after the last thing that happened.

    A run goes on after its `duration`, to watch its last fault or to wait for a leader. That can take ten
    minutes, and would squeeze a scenario of 30 s into the first twentieth of the picture.
    """
    records = facts.run.records
    times_ns = [record.at_ns for record in records if isinstance(record, _CHANGES)]
    times_ns += [write.at_ns for write in (*facts.stale_writes, *facts.rejected_writes)]
    times_ns += [mark.at_ns for mark in _anomalies(records)]
    times_ns += [incident.to_ns for incident in facts.split_brain]
    for outage in facts.outages:
        times_ns.append(outage.to_ns if outage.recovered else outage.from_ns)
    last_ns = max(times_ns, default=0)
    end_ns = facts.start.duration_ns
    if last_ns > end_ns:
        end_ns = last_ns + last_ns // 10  # leaves room to see what followed
    return min(end_ns, max(0, facts.duration_ns))


# Faults ------------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class FaultOccurrence:
    """One occurrence of a fault: its index in the scenario, its kind, the affected nodes and the interval.

    `description` is the user's name for it, or "".
    """

    number: int
    noun: str
    description: str
    nodes: tuple[str, ...]
    from_ns: int
    to_ns: int


def list_fault_occurrences(records: Sequence[Record]) -> list[FaultOccurrence]:
    """Return the occurrences of faults in order. A partition is shown on the nodes that lost most links."""
    lost: dict[int, Counter[str]] = {}
    for record in records:
        if type(record) is LinksCut:
            lost.setdefault(record.at_ns, Counter()).update(node for link in record.links for node in link)
    occurrences = []
    for span in fault_spans(records):
        fault = span.start
        if fault.missed:
            continue
        nodes = fault.targets
        if fault.category == "partition" and span.from_ns in lost:
            links = lost[span.from_ns]
            nodes = nodes or tuple(links)  # a ring partition has no targets
            most = max((links[node] for node in nodes), default=0)
            nodes = tuple(node for node in nodes if links[node] == most)
        occurrences.append(
            FaultOccurrence(fault.fault, fault.noun, fault.description, nodes, span.from_ns, span.to_ns)
        )
    return occurrences


def _client_cuts(records: Sequence[Record], peers: Sequence[str]) -> Iterator[tuple[str, int, list[str]]]:
    """Yield (client, time in µs, the peers that it is now cut off from) for the clients that faults name."""
    clients = _find_named_clients(records)
    cut: set[tuple[str, str]] = set()
    for record in records:
        if isinstance(record, LinksCut | LinksHealed):
            cut ^= set(record.links)  # both records list only the links that have changed
            for client in clients:
                if any(client in link for link in record.links):
                    lost = [peer for peer in peers if (client, peer) in cut or (peer, client) in cut]
                    yield client, _us(record.at_ns), lost


# The viewer's input ------------------------------------------------------------------------------


def build_drawing(metrics: Metrics) -> dict[str, Any]:
    """Return the input of `<leader-lanes>`. Times are in µs, and nodes and leaderships are list indices."""
    facts = metrics.facts
    records = facts.run.records
    start = facts.start
    nodes = nodes_of(records)
    lane = {node: place for place, node in enumerate(nodes)}
    places = leadership_numbers(facts.leaderships)
    writes = facts.of(WriteReachedStore)
    end_ns = find_shown_end_ns(facts)
    tokens = []
    if start.has_fenced_store:
        tokens = [str(term) for _, term in places]
    return {
        "end": max(1, _us(end_ns)),
        "duration": _us(start.duration_ns),
        "time_of_day": None if start.time_of_day_ns is None else _us(start.time_of_day_ns),
        "digest": facts.run.digest,
        "nodes": nodes,
        "contenders": len(start.contenders),
        "resources": list(start.resources),
        "clients": list(start.clients),
        "client_cuts": list(_client_cuts(records, [*nodes, *start.resources])),
        "links": list(_draw_links(records)),
        "changes": list(_draw_changes(facts, lane)),
        "leaderships": list(_draw_leaderships(facts, lane)),
        "tokens": tokens,
        "exits": list(_draw_exits(facts, lane)),
        "parts": list(_draw_parts(parts(records, end_ns), lane)),
        "owners": list(_draw_owners(facts, places)),
        "faults": list(_draw_faults(records, lane)),
        "roles": roles(records),
        "outages": [[*_times(band), band.what, band.downtime, band.remarks] for band in outages(facts)],
        "split_brain": list(_draw_split_brain(facts)),
        "stale": _draw_writes([write for write in writes if write.is_stale], lane),
        "refused": _draw_writes([write for write in writes if not write.accepted], lane),
        "anomalies": [[_us(mark.at_ns), mark.title, mark.victim] for mark in _anomalies(records)],
        "excerpts": list(_draw_excerpts(facts, lane, places)),
    }


_Rows = Iterator[list[object]]
_LaneNumbers = Mapping[str, int]
"""The position of each contender and server in the drawing. Stores and clients have none."""
_Places = Mapping[tuple[str, int], int]
"""The result of `leadership_numbers`."""


def _draw_links(records: Sequence[Record]) -> _Rows:
    for record in records:
        if isinstance(record, (LinksCut, LinksHealed)):
            is_cut = type(record) is LinksCut
            yield [_us(record.at_ns), is_cut, record.links]


def _draw_changes(facts: Facts, lane: _LaneNumbers) -> _Rows:
    """Yield the changes that no lane shows: of a clock's rate, and of a store's or a client's condition."""
    for change in facts.of(ClockChanged):
        # These keep their times in the warm-up, because a countdown may have begun there.
        yield [change.node, "rate", change.at_ns // 1000, 1 + change.rate_ppm / 1e6]
    for record in facts.run.records:
        if isinstance(record, (Crashed, Paused, Resumed, Started)) and record.node not in lane:
            yield [record.node, "condition", _us(record.at_ns), _CONDITIONS[type(record)]]


def _draw_leaderships(facts: Facts, lane: _LaneNumbers) -> _Rows:
    """Yield a row for each of `leadership_numbers`. A node may have led several times in one term."""
    for (node, term), spells in facts.leaderships_by_node_and_term.items():
        yield [lane[node], _us(spells[0].from_ns), _us(spells[-1].to_ns), term]


def _draw_exits(facts: Facts, lane: _LaneNumbers) -> _Rows:
    for exited in facts.of(Exited):
        if exited.node in lane:
            yield [lane[exited.node], _us(exited.at_ns), exited.reason]


def _draw_parts(segments: Sequence[LaneSegment], lane: _LaneNumbers) -> _Rows:
    for part in segments:
        yield [lane[part.node], part.role, part.condition, part.leadership, *_times(part)]


def _draw_owners(facts: Facts, places: _Places) -> _Rows:
    """Yield when the store first heard from each leadership, which can be long after its election."""
    for seen in facts.of(TokenSeen):
        place = places.get((seen.node, seen.term))
        if place is not None and seen.resource in facts.start.resources[:1]:
            yield [place, _us(seen.at_ns)]


def _draw_faults(records: Sequence[Record], lane: _LaneNumbers) -> _Rows:
    for fault in list_fault_occurrences(records):
        lanes = [lane[node] for node in fault.nodes if node in lane]
        yield [fault.number, fault.noun, fault.description, lanes, *_times(fault)]


def _draw_split_brain(facts: Facts) -> _Rows:
    for incident in facts.split_brain:
        label = "on resuming" if facts.is_split_only_on_waking else format_duration(incident.duration_ns)
        yield [*_times(incident), label]


def _draw_writes(writes: Sequence[WriteReachedStore], lane: _LaneNumbers) -> list[list[object]]:
    return [[lane[write.node], _us(write.at_ns), write.resource] for write in writes if write.node in lane]


def _draw_excerpts(facts: Facts, lane: _LaneNumbers, places: _Places) -> _Rows:
    store_lane = len(lane)  # below those of the nodes
    for node, term, times_ns, title in _excerpts(facts):
        shown_on = store_lane if title == STALE else lane[node]
        yield [shown_on, *map(_us, times_ns), title, places[node, term]]


_CONDITIONS: dict[type, Condition] = {Started: "", Resumed: "", Crashed: "down", Paused: "paused"}
"""The condition of a store or a client after each record. Those of the other nodes are in `parts`."""


def _us(at_ns: int) -> int:
    """Return a position on the time axis. What happened in the warm-up is drawn at its left edge."""
    return max(0, at_ns) // 1000


class Period(Protocol):
    """Anything that is drawn from one time to another."""

    @property
    def from_ns(self) -> int:
        """Its start."""

    @property
    def to_ns(self) -> int:
        """Its end."""


def _times(interval: Period) -> tuple[int, int]:
    return _us(interval.from_ns), _us(interval.to_ns)


VISIBLE_IN_LANES = ("convergence", "stale_write", "exclusive_leadership")
"""The properties whose violation is visible in the lanes: an outage, stale writes and split brain."""


@dataclass(frozen=True, slots=True)
class ViolationMark:
    """An occurrence of a violation or an anomaly.

    Attributes:
        code: That of its finding, or "" for a violated property.
        victim: The client, store or server that was harmed, or "" if the trace names none.
    """

    at_ns: int
    code: str
    title: str
    victim: str = ""


def _anomalies(records: Sequence[Record]) -> Iterator[ViolationMark]:
    """Yield each occurrence of a violation or a serious anomaly that the lanes do not already show."""
    for record in records:
        if type(record) is Violated and violation_code(record) and record.property not in VISIBLE_IN_LANES:
            yield ViolationMark(record.at_ns, "", record.property.replace("_", " "))
        elif type(record) is AnomalyDetected and record.anomaly in CODE_OF_ANOMALY:
            finding = Finding(CODE_OF_ANOMALY[record.anomaly])
            if finding.is_serious and finding.code != "stale-write":
                for victim, at_ns in record.victims or [(record.resource, record.began_ns)]:
                    yield ViolationMark(at_ns, finding.code, finding.title, victim)


def first_anomalies(records: Sequence[Record]) -> list[ViolationMark]:
    """Return the first occurrence of each violation or serious anomaly that the lanes do not already show."""
    by_kind = group_by(_anomalies(records), attrgetter("code", "title"))
    return [min(marks, key=attrgetter("at_ns")) for marks in by_kind.values()]


# Trace excerpts ----------------------------------------------------------------------------------

NEAR_NS = 25_000_000
"""How much an excerpt shows before and after an instantaneous event."""
FAR_NS = 400_000_000
STALE = "The first stale write"


def _excerpts(facts: Facts) -> Iterator[tuple[str, int, tuple[int, int, int], str]]:
    """Yield (node, term, (at, from, to), title) for each election and the first stale write.

    An election's excerpt runs from the winner's candidacy until it is ready, plus a margin. The warm-up
    is not drawn, and so has none.
    """
    # Each of these keeps the earliest time of a leadership.
    campaigned = {(record.node, record.term): record.at_ns for record in reversed(facts.of(Campaigned))}
    served = {(record.node, record.term): record.at_ns for record in reversed(facts.of(ReadyToServe))}
    elected = facts.leaderships_by_node_and_term
    for (node, term), spells in elected.items():
        at_ns = spells[0].from_ns
        if at_ns < 0:
            continue
        from_ns = max(campaigned.get((node, term), at_ns - NEAR_NS), at_ns - FAR_NS)
        to_ns = min(served.get((node, term), at_ns + NEAR_NS), at_ns + FAR_NS)
        margin_ns = max(2_000_000, (to_ns - from_ns) // 8)
        yield node, term, (at_ns, max(0, from_ns - margin_ns), to_ns + margin_ns), f"How {node} was elected"
    stale = next((write for write in facts.stale_writes if write.at_ns >= 0), None)
    if stale is not None and (stale.node, stale.term) in elected:
        since = max(0, stale.at_ns - NEAR_NS // 2)
        to = stale.at_ns + NEAR_NS // 3
        yield stale.node, stale.term, (stale.at_ns, since, to), STALE
