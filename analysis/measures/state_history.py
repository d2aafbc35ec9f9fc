"""Replay a trace to find each node's state over time."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import groupby, pairwise
from operator import attrgetter

from sim.trace.cluster_state import ClusterState
from sim.trace.records import (
    BecameLeader,
    BecameServerLeader,
    Campaigned,
    CandidacyChanged,
    Crashed,
    LeaderKnown,
    LostLeadership,
    LostServerLeadership,
    NodeAssessed,
    Paused,
    Record,
    Resumed,
    RunEnded,
    RunStarted,
    Started,
    get_start,
)


def end_ns(records: Sequence[Record]) -> int:
    """Return when the run ended or, for an incomplete trace, when it was due to end."""
    last = records[-1]
    return last.at_ns if isinstance(last, RunEnded) else get_start(records).duration_ns


def nodes_of(records: Sequence[Record]) -> list[str]:
    """Return the contenders and then the servers, without duplicates."""
    start = get_start(records)
    return list(dict.fromkeys((*start.contenders, *start.servers)))


def instants(records: Sequence[Record]) -> Iterator[tuple[int, Iterator[Record]]]:
    """Return each instant's time and its events.

    Callers should inspect the state only between instants. A link that heals and is cut again within one
    instant was never usable, and a leader that steps down and crashes within one instant has simply crashed.
    """
    return groupby(records, attrgetter("at_ns"))


# What each node was over time --------------------------------------------------------------------

STATES = (
    "crashed",
    "paused",
    "leader, partitioned",
    "candidate, partitioned",
    "partitioned",
    "candidate",
    "leader",
    "service leader",
    "follower",
    "not started",
)
"""Node states, most notable first. A service leader leads the coordination service that contenders use."""


@dataclass(frozen=True, slots=True)
class StateSpan:
    """A maximal interval [from, to) in which a node was in one of `STATES`.

    `term` is the term in which it was leader, or None. A term can be 0.
    """

    node: str
    state: str
    term: int | None
    from_ns: int
    to_ns: int


def state_spans(records: Sequence[Record]) -> list[StateSpan]:
    """Return the states of every contender and server, node by node, covering the whole run.

    The state "partitioned" means that the node is cut off from the servers that it needs. A candidacy begins
    with the request for pre-votes or votes, and ends when the node gives up or hears of a leader. If the
    protocol reports neither, it ends when any node is elected.
    """
    reports_leaders = any(type(record) is LeaderKnown for record in records)
    nodes = _Nodes(nodes_of(records), get_start(records), reports_leaders)
    changes = {node: {records[0].at_ns: now} for node, now in nodes.now.items()}  # by their start
    for at_ns, simultaneous in instants(records):
        for node, now in nodes.after(simultaneous):
            changes[node][at_ns] = now
    return [
        StateSpan(node, *states[from_ns], from_ns, to_ns)
        for node, states in changes.items()
        for from_ns, to_ns in pairwise([*states, end_ns(records)])
        if from_ns < to_ns
    ]


_StateChange = (
    Started | Crashed | Paused | Resumed | NodeAssessed | Campaigned | CandidacyChanged | LeaderKnown
    | BecameLeader | LostLeadership | BecameServerLeader | LostServerLeadership
)  # fmt: skip
"""The kinds of event that can change the state of the node that they name.

Events about links are not among them, because `NodeAssessed` tells whether a node is partitioned.
"""


class _Nodes:
    """The state and term of each node after the events applied so far."""

    def __init__(self, nodes: Sequence[str], start: RunStarted, reports_leaders: bool) -> None:
        self.now: dict[str, tuple[str, int | None]] = dict.fromkeys(nodes, ("not started", None))
        self._cluster = ClusterState(start)
        self._contenders = set(start.contenders)
        self._reports_leaders = reports_leaders
        self._candidates: set[str] = set()
        self._crashed: set[str] = set()

    def after(self, simultaneous: Iterator[Record]) -> Iterator[tuple[str, tuple[str, int | None]]]:
        """Apply the events of one instant, and yield each node that changed with its new state and term."""
        # Looking at every node at every instant would take quadratic time in a large cluster.
        affected: list[str] = []
        for record in simultaneous:
            affected += self._apply(record)
        cluster = self._cluster
        for node in affected:
            if node not in self.now:  # a client or a resource
                continue
            now = self._state(node), cluster.leader_terms.get(node, cluster.service_leaders.get(node))
            if now != self.now[node]:
                self.now[node] = now
                yield node, now

    def _apply(self, record: Record) -> list[str]:
        """Apply one event, and return the nodes whose state it can change."""
        self._cluster.apply(record)
        if not isinstance(record, _StateChange):
            return []
        affected = [record.node]
        if isinstance(record, Campaigned) or (isinstance(record, CandidacyChanged) and record.is_candidate):
            self._candidates.add(record.node)
        elif isinstance(record, BecameLeader) and not self._reports_leaders:
            rivals = self._candidates & self._contenders
            affected += rivals
            self._candidates -= rivals
        elif isinstance(record, BecameLeader | BecameServerLeader | CandidacyChanged | LeaderKnown | Crashed):
            self._candidates.discard(record.node)
            if isinstance(record, Crashed):
                self._crashed.add(record.node)
        return affected

    def _state(self, node: str) -> str:
        cluster = self._cluster
        if node not in cluster.live:
            return "crashed" if node in self._crashed else "not started"
        if node not in cluster.running:
            return "paused"
        leads = node in cluster.leader_terms or node in cluster.service_leaders
        if cluster.nodes[node].is_partitioned:
            if leads:
                return "leader, partitioned"
            return "candidate, partitioned" if node in self._candidates else "partitioned"
        if leads:
            return "leader" if node in cluster.leader_terms else "service leader"
        return "candidate" if node in self._candidates else "follower"
