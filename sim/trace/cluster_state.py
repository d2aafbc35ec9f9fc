"""Replays trace events to reconstruct which nodes are running, connected and leading."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from protocols.api import Quorum
from sim.trace.records import (
    Crashed,
    Followed,
    Led,
    LinksCut,
    LinksHealed,
    MembersChanged,
    Paused,
    Record,
    Resumed,
    RunStarted,
    Served,
    ServiceFollowed,
    ServiceLed,
    Started,
)


class State:
    """The global state of the cluster after the records applied so far.

    A node is *live* from its start to its crash, and *running* while it is live and not paused. A crash ends
    a leadership; a pause does not. Two nodes are connected if neither direction is cut. `contenders` defaults
    to the servers. If the servers are `independent`, a contender must reach a majority of them. Otherwise it
    must reach one server that has a quorum. `quorum` is as in `ProtocolSpec`. `writers` are the nodes that a
    primary with replicas is meant to serve, and empty for other protocols.
    """

    __slots__ = (
        "_peers", "_servers", "_voters", "contenders", "cut", "independent", "leader_terms", "live",
        "monitors_needed", "never_promoted", "never_promoted_by", "quorum", "resources", "running", "served",
        "servers", "service_leaders", "writers",
    )  # fmt: skip

    def __init__(
        self,
        servers: Sequence[str],
        contenders: Sequence[str] = (),
        resources: Sequence[str] = (),
        independent: bool = False,
        quorum: Quorum = "to_serve",
        writers: Sequence[str] = (),
    ) -> None:
        self.writers = tuple(writers)
        self.monitors_needed = 0  # this and the next two are as in RunStarted
        self.never_promoted: tuple[str, ...] = ()
        self.never_promoted_by = ""
        self.servers = tuple(servers)
        self.contenders = tuple(contenders) if contenders and contenders != self.servers else self.servers
        self.resources = tuple(resources)
        self.independent = independent
        self.quorum = quorum if self.contenders is self.servers else "to_elect"
        self._peers = tuple(dict.fromkeys([*servers, *contenders]))
        self._servers = frozenset(servers)
        self._voters: tuple[frozenset[str], ...] = (self._servers,)  # a quorum needs a majority of each set
        self.live: set[str] = set()
        self.running: set[str] = set()
        self.cut: set[tuple[str, str]] = set()
        self.leader_terms: dict[str, int] = {}  # node -> term, for nodes that consider themselves leader
        self.served: set[tuple[str, int]] = set()  # the leaders that have served, and in which term
        self.service_leaders: dict[str, int] = {}  # node -> term, for leaders that are only servers

    @classmethod
    def of(cls, start: RunStarted) -> State:
        """Return the initial state of a run."""
        writers = (start.clients or start.contenders) if start.replication else ()
        state = cls(
            start.servers, start.contenders, start.resources, start.independent_servers, start.quorum, writers
        )
        state.monitors_needed, state.never_promoted = start.monitors_needed, start.never_promoted
        state.never_promoted_by = start.never_promoted_by
        return state

    def apply(self, record: Record) -> bool:
        """Apply one record, and return whether its kind can change the state."""
        change = _CHANGES.get(type(record))
        if change is None:
            return False
        change(self, record)
        return True

    def has_quorum(self, node: str) -> bool:
        """Return whether `node` is running and reaches a majority of the servers.

        A server counts itself. A client of an ensemble only has to reach one server that has a quorum.
        """
        running = self.running
        if node not in running:
            return False
        if not self.cut:
            return self._is_majority(running) and self._may_lead(node)
        reached = [s for s in self.servers if s in running and self._connected(node, s)]
        if node in self._servers or self.independent:
            return self._is_majority({*reached}) and self._may_lead(node)
        return any(map(self.has_quorum, reached))

    def can_elect(self) -> bool:
        """Return whether some contender runs and reaches the majority that it needs to become leader."""
        if self.obstacle():
            return False
        if self.quorum == "none":
            return not self.running.isdisjoint(self.contenders)
        if not self.cut and self.contenders is self.servers:
            return self._is_majority(self.running)
        return any(map(self.has_quorum, self.contenders))

    def obstacle(self) -> str:
        """Return a sentence on why too few monitors or eligible nodes are left for a failover, or ""."""
        if not (self.monitors_needed or self.never_promoted):
            return ""
        up = self.running & self._servers
        most = max((len(up & self._connected_servers(server)) for server in up), default=0)
        if most < self.monitors_needed:
            has = f"only {most} can take part" if most else "none is running"
            return f"A failover needs {self.monitors_needed} of the {len(self.servers)} sentinels, and {has}."
        barred = self.never_promoted
        eligible = [node for node in self.contenders if node not in barred]
        nobody = "No replica that may be promoted" if self.writers else "No server that may lead"
        why = f" ({self.never_promoted_by}: {', '.join(barred)})" if barred else ""
        if self.running.isdisjoint(eligible):
            return f"{nobody} is running{why}."
        if any(map(self.has_quorum, barred)) and not any(map(self.has_quorum, eligible)):
            return f"{nobody} reaches a majority{why}."
        return ""

    def _is_majority(self, nodes: set[str]) -> bool:
        return all(len(nodes & voters) > len(voters) // 2 for voters in self._voters)

    def _may_lead(self, node: str) -> bool:
        return self._voters[0] is self._servers or any(node in voters for voters in self._voters)

    def is_effective(self, node: str) -> bool:
        """Return whether `node` runs, leads, has served in its term, and reaches what it needs to serve.

        It needs the store if the workload has one, and otherwise a quorum if the protocol does. That quorum
        has left it once a successor is elected. Stalled writes are not considered.

        A primary with replicas needs no quorum. But if a partition separates it from the majority and from
        some clients, those have an outage until it is replaced.
        """
        term = self.leader_terms.get(node, -1)
        if (node, term) not in self.served or node not in self.running:
            return False
        if self.resources:
            return self.reaches_resource(node)
        if self.writers:
            return self.reaches_writers(node) or self._is_majority(self._connected_servers(node))
        return self.quorum != "to_serve" or (
            self.has_quorum(node) and term == max(self.leader_terms.values())
        )

    @property
    def leaders_act_alone(self) -> bool:
        """Whether a replaced leader can still act without anyone's consent, so that split brain can occur."""
        return bool(self.resources) or self.quorum != "to_serve"

    def reaches_resource(self, node: str) -> bool:
        """Return whether any resource runs and is connected to `node`."""
        return any(r in self.running and self._connected(node, r) for r in self.resources)

    def reaches_writers(self, node: str) -> bool:
        """Return whether `node` is connected to all `writers` that run."""
        return all(self._connected(node, writer) for writer in self.writers if writer in self.running)

    def _connected_servers(self, node: str) -> set[str]:
        return {server for server in self.servers if self._connected(node, server)}

    def is_partitioned(self, node: str) -> bool:
        """Return whether cut links, and not failed servers, keep a running node from a majority."""
        if self.has_quorum(node):
            return False
        if node not in self._servers and not self.independent:
            return any(map(self.has_quorum, self.servers))
        return not self._is_majority(self._connected_servers(node))

    def has_partial_partition(self) -> bool:
        """Return whether a link is cut in one direction only, or between two nodes that a third connects."""
        peers = [node for node in self._peers if node in self.running] if self.cut else []
        reached = {a: frozenset(b for b in peers if (a, b) not in self.cut) for a in peers}
        return any(reached[b] != group for group in set(reached.values()) for b in group) or any(
            a not in reached[b] for a in peers for b in reached[a]
        )

    def _connected(self, node: str, peer: str) -> bool:
        return node == peer or ((node, peer) not in self.cut and (peer, node) not in self.cut)

    # One method per kind of record --------------------------------------------------------------

    def _started(self, record: Started) -> None:
        self.live.add(record.node)
        self.running.add(record.node)

    def _members_changed(self, record: MembersChanged) -> None:
        sets = (record.voters, record.outgoing) if record.outgoing else (record.voters,)
        self._voters = tuple(map(frozenset, sets))

    def _crashed(self, record: Crashed) -> None:
        self.live.discard(record.node)
        self.running.discard(record.node)
        self.leader_terms.pop(record.node, None)
        self.service_leaders.pop(record.node, None)

    def _paused(self, record: Paused) -> None:
        self.running.discard(record.node)

    def _resumed(self, record: Resumed) -> None:
        if record.node in self.live:
            self.running.add(record.node)

    def _cut(self, record: LinksCut) -> None:
        self.cut.update(record.links)

    def _healed(self, record: LinksHealed) -> None:
        self.cut.difference_update(record.links)

    def _served_first(self, record: Served) -> None:
        self.served.add((record.node, record.term))

    def _led(self, record: Led) -> None:
        self.leader_terms[record.node] = record.term

    def _followed(self, record: Followed) -> None:
        self.leader_terms.pop(record.node, None)

    def _service_led(self, record: ServiceLed) -> None:
        self.service_leaders[record.node] = record.term

    def _service_followed(self, record: ServiceFollowed) -> None:
        self.service_leaders.pop(record.node, None)


_CHANGES: dict[type, Callable[[State, Record], None]] = {
    Started: State._started,
    MembersChanged: State._members_changed,
    Crashed: State._crashed,
    Paused: State._paused,
    Resumed: State._resumed,
    LinksCut: State._cut,
    LinksHealed: State._healed,
    Led: State._led,
    Served: State._served_first,
    Followed: State._followed,
    ServiceLed: State._service_led,
    ServiceFollowed: State._service_followed,
}
