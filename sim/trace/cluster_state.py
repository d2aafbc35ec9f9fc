"""Replays trace events to reconstruct which nodes are running, connected and leading.

Two questions about a leader are kept apart:

- Is it *impaired*, that is, does it lack something that it needs in order to remain leader? This starts the
  clock of a leader change.
- Is it *effective*, that is, does a client reach it, and would its writes be accepted? This decides
  availability.

An isolated leader is impaired and not effective. The holder of a lease that is cut off only from the lock
server is impaired, and remains effective until it steps down.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Container

from sim.trace.records import (
    Crashed,
    DiskBlocked,
    FaultEnded,
    FaultStarted,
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
    a leadership; a pause does not. Two nodes are connected if neither direction is cut.
    """

    def __init__(self, start: RunStarted) -> None:
        self.start = start
        self.servers, self.contenders = start.servers, start.contenders
        self._is_ensemble = start.contenders == start.servers  # whether the contenders elect among themselves
        self.quorum = start.quorum if self._is_ensemble else "to_elect"
        self._peers = tuple(dict.fromkeys([*start.servers, *start.contenders]))
        self._servers = frozenset(start.servers)
        self._voters: tuple[frozenset[str], ...] = (self._servers,)  # a quorum needs a majority of each set
        self.live: set[str] = set()
        self.running: set[str] = set()
        self.stopping: dict[str, FaultStarted] = {}  # the nodes that have received SIGTERM and not exited yet
        self._blocked: set[str] = set()  # the nodes whose save is waiting for a stalled disk
        self.cut: set[tuple[str, str]] = set()
        self.leader_terms: dict[str, int] = {}  # node -> term, for nodes that consider themselves leader
        self.service_leaders: dict[str, int] = {}  # node -> term, for leaders that are only servers
        self._ready: set[tuple[str, int]] = set()  # the leaders that have been ready, and in which term
        # The lasting faults of a single program, such as Patroni, by (index, targets).
        self._daemon_faults: Counter[tuple[int, tuple[str, ...]]] = Counter()
        self._fence = -1  # the lowest term whose writes a fenced store accepts

    def apply(self, record: Record) -> bool:
        """Apply one record, and return whether its kind can change the state."""
        change = _CHANGES.get(type(record))
        if change is None:
            return False
        change(self, record)
        return True

    # Quorums ------------------------------------------------------------------------------------

    def has_quorum(self, node: str) -> bool:
        """Return whether `node` is running and reaches a majority of the servers.

        A server counts itself. A client of an ensemble only has to reach one server that has a quorum.
        """
        return self._has_quorum_among(self.running, node)

    def _has_quorum_among(self, running: set[str], node: str) -> bool:
        if node not in running:
            return False
        if not self.cut:
            return self._is_majority(running) and self._may_lead(node)
        reached = [s for s in self.servers if s in running and self._connected(node, s)]
        if node in self._servers or self.start.independent_servers or self.start.standby_servers:
            return self._is_majority({*reached}) and self._may_lead(node)
        return any(self._has_quorum_among(running, server) for server in reached)

    def can_elect(self) -> bool:
        """Return whether some contender runs and reaches the majority that it needs to become leader."""
        if self.obstacle():
            return False
        working = self.running - self._blocked
        candidates = (node for node in self.contenders if node in working and self._takes_part(node))
        if self.quorum == "none":
            return any(candidates)
        return any(self._has_quorum_among(working, node) for node in candidates)

    def lacks_quorum(self) -> bool:
        """Return whether contenders run, and only the want of a majority keeps them from being elected."""
        is_ensemble = len(self.servers) > 1 and self.quorum != "none" and not self.start.standby_servers
        has_candidate = any(map(self._takes_part, self.contenders))
        return is_ensemble and has_candidate and not self.obstacle() and not self.can_elect()

    def _takes_part(self, node: str) -> bool:
        """Return whether the node runs, and so do all its programs."""
        return node in self.running and not any(node in targets for _, targets in self._daemon_faults)

    def obstacle(self) -> str:
        """Return a sentence on why too few monitors or eligible nodes are left for a failover, or ""."""
        needed, barred = self.start.monitors_needed, self.start.never_promoted
        if not (needed or barred):
            return ""
        up = self.running & self._servers
        most = max((len(up & self._connected_servers(server)) for server in up), default=0)
        if most < needed:
            has = f"only {most} can take part" if most else "none is running"
            return f"A failover needs {needed} of the {len(self.servers)} sentinels, and {has}."
        eligible = [node for node in self.contenders if node not in barred]
        nobody = "No replica that may be promoted" if self.start.replication else "No server that may lead"
        why = f" ({self.start.never_promoted_by}: {', '.join(barred)})" if barred else ""
        if self.running.isdisjoint(eligible):
            return f"{nobody} is running{why}."
        if any(map(self.has_quorum, barred)) and not any(map(self.has_quorum, eligible)):
            return f"{nobody} reaches a majority{why}."
        return ""

    def _is_majority(self, nodes: set[str]) -> bool:
        if self.start.standby_servers:
            return not nodes.isdisjoint(self.service_leaders)
        if self.start.servers_needed:
            return len(nodes & self._servers) >= self.start.servers_needed
        return all(len(nodes & voters) > len(voters) // 2 for voters in self._voters)

    def _may_lead(self, node: str) -> bool:
        return self._voters[0] is self._servers or any(node in voters for voters in self._voters)

    # Leaders ------------------------------------------------------------------------------------

    def is_impaired(self, node: str) -> bool:
        """Return whether `node` lacks something that it needs in order to remain leader."""
        if not self._takes_part(node) or node in self.stopping:
            return True
        # In the next two cases, dead servers depose nobody. Servers that miss the leader do.
        if self.start.monitors_needed:
            return len(self.servers) - len(self._connected_servers(node)) >= self.start.monitors_needed
        if self.quorum == "none":
            return not self._is_majority(self._connected_servers(node))
        if self.start.failsafe and all(self._reaches(node, other) for other in self.contenders):
            return False
        return not self.has_quorum(node)

    def effective_leaders(self, stalled: Container[str] = ()) -> list[str]:
        """Return the leaders that a client reaches and whose writes would be accepted.

        The `stalled` nodes have a write that has waited for longer than the client timeout.
        """
        return [
            node
            for node in self.leader_terms
            if node not in stalled and self._can_write(node) and self.share_reaching([node]) > 0
        ]

    def is_change_due(self) -> bool:
        """Return whether no running leader is ready, or only an impaired one without a successor."""
        ready = [node for node, term in self.leader_terms.items() if (node, term) in self._ready]
        running = [node for node in ready if node in self.running]
        return len(running) < 2 and all(map(self.is_impaired, running))

    def raise_fence(self, stalled: Container[str] = ()) -> None:
        """Let a fenced store see the token of the newest effective leader, which shuts out the older ones."""
        if self.start.fenced and self.start.resources:
            for node in self.effective_leaders(stalled):
                self._fence = max(self._fence, self.leader_terms[node])

    def _can_write(self, node: str) -> bool:
        term = self.leader_terms[node]
        if node not in self.running or (node, term) not in self._ready:
            return False
        if self.start.resources:
            return self.reaches_resource(node) and term >= self._fence
        if self.quorum == "to_serve":  # the quorum has left it once a successor is elected
            return self.has_quorum(node) and term == max(self.leader_terms.values())
        return True

    def share_reaching(self, leaders: Collection[str]) -> float:
        """Return the fraction of the running clients that reach one of `leaders`.

        Without a running client, it is 1 if one of them is connected to any other node, and otherwise 0.
        """
        if not leaders:
            return 0.0
        if not self.cut:
            return 1.0
        clients = [client for client in self.start.clients if client in self.running]
        if clients:
            served = [client for client in clients if any(self._connected(client, n) for n in leaders)]
            return len(served) / len(clients)
        nodes = *self._peers, *self.start.resources
        return float(any(self._connected(a, b) for a in leaders for b in nodes if b != a))

    @property
    def leaders_act_alone(self) -> bool:
        """Whether a replaced leader can still act without anyone's consent, so that split brain can occur."""
        return bool(self.start.resources) or self.quorum != "to_serve"

    # Links --------------------------------------------------------------------------------------

    def reaches_resource(self, node: str) -> bool:
        """Return whether any resource runs and is connected to `node`."""
        return any(self._reaches(node, resource) for resource in self.start.resources)

    def _reaches(self, node: str, peer: str) -> bool:
        return peer in self.running and self._connected(node, peer)

    def _connected_servers(self, node: str) -> set[str]:
        return {server for server in self.servers if self._connected(node, server)}

    def is_partitioned(self, node: str) -> bool:
        """Return whether cut links, and not failed servers, keep a running node from a majority."""
        if self.has_quorum(node):
            return False
        if self.start.standby_servers:
            return not self.running.isdisjoint(self.service_leaders)
        if node not in self._servers and not self.start.independent_servers:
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
        self._blocked.discard(record.node)
        self.stopping.pop(record.node, None)
        self.leader_terms.pop(record.node, None)
        self.service_leaders.pop(record.node, None)

    def _paused(self, record: Paused) -> None:
        self.running.discard(record.node)

    def _resumed(self, record: Resumed) -> None:
        if record.node in self.live:
            self.running.add(record.node)

    def _disk_blocked(self, record: DiskBlocked) -> None:
        if record.blocked:
            self._blocked.add(record.node)
        else:
            self._blocked.discard(record.node)

    def _cut(self, record: LinksCut) -> None:
        self.cut.update(record.links)

    def _healed(self, record: LinksHealed) -> None:
        self.cut.difference_update(record.links)

    def _fault_started(self, record: FaultStarted) -> None:
        if record.category == "daemon" and not record.at_once:
            self._daemon_faults[record.fault, record.targets] += 1
        elif record.category == "crash" and record.action == "stop":
            self.stopping |= {node: record for node in record.targets if node in self.live}

    def _fault_ended(self, record: FaultEnded) -> None:
        self._daemon_faults -= Counter([(record.fault, record.targets)])

    def _served(self, record: Served) -> None:
        self._ready.add((record.node, record.term))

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
    DiskBlocked: State._disk_blocked,
    LinksCut: State._cut,
    LinksHealed: State._healed,
    Led: State._led,
    FaultStarted: State._fault_started,
    FaultEnded: State._fault_ended,
    Served: State._served,
    Followed: State._followed,
    ServiceLed: State._service_led,
    ServiceFollowed: State._service_followed,
}
DISTURBANCES = frozenset(_CHANGES) - {DiskBlocked, Led, Served, Followed}
"""The kinds of record that can change whether a node is impaired."""
