"""How servers lose and regain their votes: autopilot and, in Consul and Nomad, gossip and a graceful leave.

The leader's autopilot removes failed servers from Raft's configuration, so that the quorum shrinks, and gives
a new server its vote once it is stable. In Consul and Nomad, gossip tells which servers have failed, and the
leader adds those that return. These are ordinary membership changes, so only a leader with a quorum completes
one.

Sources: hashicorp/raft-autopilot 0.1.6, `reconcile.go` and `stable_promoter.go`; Consul 1.22,
`agent/consul/leader.go` and `server.go`; hashicorp/memberlist 0.5.2, `config.go`.
"""

from dataclasses import dataclass
from typing import ClassVar

from protocols.api import MS, SECOND, ChangeMembers, NodeId, Stop, message
from protocols.raft.messages import FixedSize
from protocols.raft.observer import Observer
from protocols.raft.server import Raft

AUTOPILOT_INTERVAL = 10 * SECOND
STABILIZATION_TIME = 10 * SECOND  # server_stabilization_time
HEALTH_INTERVAL = 2 * SECOND  # ServerHealthInterval
RECONNECT_INTERVAL = 30 * SECOND  # serf.Config
LEAVE_BROADCAST = 1200 * MS  # measured with three servers of Consul 1.22
LEAVE_PROPAGATE_DELAY = 3 * SECOND  # agent/consul/config.go
LEAVE_DRAIN_TIME = 5 * SECOND  # performance.leave_drain_time


@dataclass(frozen=True, slots=True)
class AutopilotSettings:
    """The settings of autopilot.

    Attributes:
        cleanup_dead_servers: Whether the leader removes failed servers.
        min_quorum: The number of voters below which it removes none. A server that leaves is always removed.
        server_stabilization_time: For how many nanoseconds a new server must be healthy to get its vote.
    """

    cleanup_dead_servers: bool
    min_quorum: int
    server_stabilization_time: int = STABILIZATION_TIME


class Autopilot(Observer):
    """The changes of membership that a leader makes. A subclass says who has failed, and starts the timer."""

    def __init__(self, server: Raft, settings: AutopilotSettings) -> None:
        self._server = server
        self._host = server.host
        self._settings = settings
        self._healthy: dict[NodeId, tuple[int, int]] = {}  # the first and last of a learner's recent replies
        self._autopilot_timer = self._host.timer("autopilot", self._reconcile)

    def _has_failed(self, node: NodeId) -> bool:
        raise NotImplementedError

    def on_elected(self) -> None:
        """Forget the health of the servers."""
        self._healthy.clear()

    def on_reply(self, source: NodeId) -> None:
        """Track for how long a server without a vote has been answering."""
        if source in self._server.configuration.learners:
            now = self._host.now()
            first, last = self._healthy.get(source, (now, now))
            self._healthy[source] = (first if now - last <= HEALTH_INTERVAL else now), now

    def _reconcile(self) -> None:
        """Promote the stable servers, and remove the failed ones."""
        self._autopilot_timer.set(AUTOPILOT_INTERVAL)
        if self._server.role != "leader":
            return
        stable = tuple(filter(self._is_stable, self._server.configuration.learners))
        dead = self._dead_servers() if self._settings.cleanup_dead_servers else ()
        if dead:
            self._host.narrate("let autopilot remove {servers}, as failed", servers=list(dead), lasts_ns=None)
        if stable or dead:
            self._change(ChangeMembers(voters=stable, removed=dead))

    def _is_stable(self, node: NodeId) -> bool:
        """Return whether a server has been healthy for long enough, from its first health check on."""
        now = self._host.now()
        first, last = self._healthy.get(node, (now, now))
        needed_ns = self._settings.server_stabilization_time + HEALTH_INTERVAL // 2
        return now - last <= HEALTH_INTERVAL and now - first >= needed_ns

    def _dead_servers(self) -> tuple[NodeId, ...]:
        """Return the failed servers to remove, with at most a minority of the voters (`pruneDeadServers`)."""
        configuration = self._server.configuration
        failed = [node for node in self._server.peers if self._has_failed(node)]
        count = len(configuration.voters)
        limit = max(0, min((count - 1) // 2, count - self._settings.min_quorum))
        voters = [node for node in failed if node in configuration.voters]
        return (*(node for node in failed if node in configuration.learners), *voters[:limit])

    def _change(self, change: ChangeMembers) -> None:
        server = self._server
        if server.role == "leader":
            server.on_change_members(server.id, change)


# Consul and Nomad -----------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class GossipSettings:
    """The settings of gossip. Durations are in nanoseconds.

    Attributes:
        probe_interval: How often a server tests the others.
        suspicion_timeout: How long a server that has missed a probe is suspected before it counts as failed.
        leave_on_terminate: Whether a server leaves the cluster on SIGTERM.
    """

    probe_interval: int
    suspicion_timeout: int
    leave_on_terminate: bool = False


@message
class Gossip(FixedSize):
    """One round of gossip. It stands in for memberlist's direct and indirect probes, and their answers.

    Attributes:
        hears_receiver: Whether the sender has lately had gossip from the receiver. A probe needs both ways.
        reached: The servers with which the sender has lately been in contact both ways.
        joins: Whether the sender has just started, or reconnects. A removed server is added only then.
    """

    hears_receiver: bool
    reached: tuple[NodeId, ...]
    joins: bool

    overtakes_saves: ClassVar[bool] = True
    label = "gossip"
    is_contact = False


@message
class Leave(FixedSize):
    """The sender leaves the cluster."""

    overtakes_saves: ClassVar[bool] = True
    label = "leave"
    is_contact = False


class GossipAutopilot(Autopilot):
    """A server's view of the others and, while it leads, the changes of membership that follow from it."""

    def __init__(
        self, server: Raft, settings: AutopilotSettings, gossip: GossipSettings, servers: tuple[NodeId, ...]
    ) -> None:
        super().__init__(server, settings)
        self._probe_interval = gossip.probe_interval
        self._suspicion_timeout = gossip.suspicion_timeout
        self._others = tuple(node for node in servers if node != server.id)
        now = self._host.now()
        self._received_at: dict[NodeId, int] = {}  # the last gossip of each server
        self._reached_at: dict[NodeId, int] = {}  # the last that showed contact both ways
        self._alive_at = dict.fromkeys(self._others, now)  # the last such contact of this or another server
        self._left: set[NodeId] = set()
        self._joins_at = now
        self._gossip_timer = self._host.timer("gossip", self._gossip)
        self.handlers = {Gossip: self._on_gossip, Leave: self._on_leave}
        if gossip.leave_on_terminate:
            self.handlers[Stop] = self._on_stop

    def on_start(self) -> None:
        """Join the cluster, and start autopilot's timer, which runs on every server."""
        self._gossip()
        self._autopilot_timer.set(self._host.random.randrange(1, AUTOPILOT_INTERVAL))

    # Gossip -------------------------------------------------------------------------------------

    def _gossip(self) -> None:
        interval = self._probe_interval
        now = self._host.now()
        self._gossip_timer.set(interval)
        joins = now >= self._joins_at
        if joins:
            self._joins_at = now + RECONNECT_INTERVAL
        since = now - 2 * interval
        reached = tuple(node for node, at in self._reached_at.items() if at > since)
        for node in self._others:
            self._host.send(node, Gossip(self._received_at.get(node, since) > since, reached, joins))

    def _on_gossip(self, source: NodeId, gossip: Gossip) -> None:
        now = self._received_at[source] = self._host.now()
        if gossip.hears_receiver or gossip.joins:
            self._reached_at[source] = self._alive_at[source] = now
        # What another server reports may be two intervals old.
        reported_at = now - 2 * self._probe_interval
        for node in gossip.reached:
            if node != self._server.id:
                self._alive_at[node] = max(self._alive_at[node], reported_at)
        if gossip.joins:
            self._left.discard(source)
            self._add(source)

    def _has_failed(self, node: NodeId) -> bool:
        """Return whether a probe of a server was due, has timed out, and the suspicion has ended as well."""
        silence = self._host.now() - self._alive_at[node]
        return silence > 2 * self._probe_interval + self._suspicion_timeout

    # Joining ------------------------------------------------------------------------------------

    def on_elected(self) -> None:
        """Catch up with the servers that have joined or left without a leader (`reconcile`)."""
        super().on_elected()
        for node in self._others:
            if node in self._left:
                self._change(ChangeMembers(removed=(node,)))
            elif not self._has_failed(node):
                self._add(node)

    def _add(self, node: NodeId) -> None:
        """Add a server that is no member, without a vote (`AddServer`)."""
        if node not in self._server.members:
            self._healthy.pop(node, None)
            self._change(ChangeMembers(learners=(node,)))

    # A graceful leave ---------------------------------------------------------------------------

    def _on_stop(self, source: NodeId, stop: Stop) -> None:
        """Hand over the leadership, leave the WAN pool and then the LAN pool, and exit (`Server.Leave`)."""
        server = self._server
        if server.role == "leader":
            server.transfer_leadership()
        per_pool_ns = LEAVE_BROADCAST + LEAVE_PROPAGATE_DELAY
        self._host.timer("leave", self._leave).set(per_pool_ns + LEAVE_BROADCAST)
        self._host.timer("exit", stop.done).set(2 * per_pool_ns + LEAVE_DRAIN_TIME)

    def _leave(self) -> None:
        self._gossip_timer.cancel()
        self._host.narrate("left the cluster (leave_on_terminate)", lasts_ns=None)
        for node in self._others:
            self._host.send(node, Leave())
        self._change(ChangeMembers(removed=(self._server.id,)))  # if the transfer has failed

    def _on_leave(self, source: NodeId, leave: Leave) -> None:
        self._left.add(source)
        self._change(ChangeMembers(removed=(source,)))
