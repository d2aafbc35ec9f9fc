"""A server of an ensemble: it looks for a leader, then leads or follows, and then looks again.

A server gives up its role in `QuorumPeer.look`. A leader does so when it has no quorum of followers: not
within initLimit ticks, or later at the end of a tick. A follower does so when its leader is silent for
syncLimit ticks, or when the connection is gone.

Phases are those of "Zab: High-performance broadcast for primary-backup systems", Junqueira, Reed and
Serafini, DSN 2011, §IV: discovery, synchronisation, broadcast. An epoch is what Raft calls a term. Names are
those of QuorumPeer.java, Leader.java, LearnerHandler.java, Follower.java and Learner.java.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any

from protocols.api import Entry, Group, Handler, Host, NodeId
from protocols.quorum import majority
from protocols.tcp import Connection, Connections
from protocols.zookeeper.election import FOLLOWING, LEADING, LOOKING, FastLeaderElection, Notification, Vote
from protocols.zookeeper.history import History, SnapshotReceived, ZooKeeperStorage
from protocols.zookeeper.messages import (
    CLIENT,
    ELECTION,
    QUORUM,
    Ack,
    AckEpoch,
    Commit,
    Diff,
    FollowerInfo,
    LeaderInfo,
    NewLeader,
    OwnAck,
    Proposal,
    QuorumPing,
    Snap,
    Trunc,
    Txn,
    UpToDate,
    zxid_of,
)
from protocols.zookeeper.parameters import EnsembleParameters
from protocols.zookeeper.tree import Outcome


class QuorumPeer:
    """One server; implements `protocols.api.Process`."""

    def __init__(
        self,
        host: Host,
        group: Group,
        parameters: EnsembleParameters,
        storage: ZooKeeperStorage,
        service: Callable[[QuorumPeer], Service],
    ) -> None:
        self.host = host
        self.parameters = parameters
        self.servers = group.servers
        self.majority = majority(len(group.servers))
        self.me = group.servers.index(host.id) + 1
        self.service = service(self)
        self.history = History(host, storage, self.service.applied)
        self.log = self.history.log  # for checkers
        self.connections = Connections(host, self._on_packet, self._on_closed, self._listens)
        self.election = FastLeaderElection(
            host, self.me, len(self.servers), parameters, self._notify, self._on_elected
        )
        self.role: Leader | Follower | None = None  # None: it looks for a leader
        self.vote = Vote(self.me, 0, 0, 0)  # what a server with a role tells those that look
        self.serving = False  # it is in an established epoch, and takes clients
        self._cold = True  # this process has not led yet
        self._early: list[tuple[int, Notification]] = []  # what came before the election began
        self._channels: dict[int, Connection] = {}  # by server: for notifications to it
        # Timers of either role: the limit of its patience, and what recurs.
        self.limit = host.timer("limit", lambda: self.role.on_limit() if self.role else None)
        self.beat = host.timer("beat", lambda: self.role.on_beat() if self.role else None)
        self._step: Callable[[], None] = self._look
        self._step_timer = host.timer("step", lambda: self._step())
        self.handlers: dict[type, Handler] = {
            **self.connections.handlers,
            **self.service.handlers,
            OwnAck: self._on_own_ack,
        }

    @property
    def leading(self) -> Leader | None:
        """The leadership of this server, once its epoch is established."""
        return self.role if self.serving and isinstance(self.role, Leader) else None

    def start(self) -> None:
        """Begin by looking for a leader."""
        self.history.report()
        self._look()

    def stays_out_of(self, term: int) -> bool:
        """Return whether it has promised a newer epoch: then it waits for a later leader, however long."""
        return term < self.history.accepted_epoch

    # Changes of role ----------------------------------------------------------------------------

    def look(self, reason: str) -> None:
        """Give up the role, and look for a leader."""
        role, self.role = self.role, None
        assert role is not None
        for timer in (self._step_timer, self.limit, self.beat):
            timer.cancel()
        self.serving = False
        role.stop()
        self.service.stop()
        self.host.follow(reason)
        self.after_step(self._look)

    def _look(self) -> None:
        self.host.note("campaigned", self.history.accepted_epoch + 1)
        self.election.start(self.log.last_zxid, self.history.current_epoch)
        early, self._early = self._early, []
        for source, notification in early:
            if self.election.looking:
                self.election.on_notification(source, notification)

    def _on_elected(self, vote: Vote) -> None:
        leads = vote.leader == self.me
        self.vote = replace(vote, state=LEADING if leads else FOLLOWING)
        self.role = Leader(self) if leads else Follower(self, self.servers[vote.leader - 1])
        self.after_step(self.role.start)

    def after_step(self, then: Callable[[], None]) -> None:
        """Go on when the program has done the work between two steps of a change of roles."""
        cold = self._cold and isinstance(self.role, Leader)
        low, high = self.parameters.cold_step if cold else self.parameters.warm_step
        if high == 0:
            then()
            return
        self._step = then
        self._step_timer.set(self.host.random.randrange(low, max(high, low + 1)))

    def establish(self, epoch: int) -> None:
        """Begin to serve, and tell servers that look for a leader of this epoch (updateElectionVote)."""
        self.serving = True
        self._cold = self._cold and not isinstance(self.role, Leader)
        self.vote = replace(self.vote, peer_epoch=epoch)
        self.host.note("leader_known", self.servers[self.vote.leader - 1], epoch)

    # Notifications ------------------------------------------------------------------------------

    def _notify(self, server: int, notification: Notification) -> None:
        channel = self._channels.get(server)
        if channel is not None and channel.is_open and not channel.opened:
            # Only the newest notification waits for a connection, and not for ever (QuorumCnxManager).
            self.connections.close(channel)
        if channel is None or not channel.is_open:
            channel = self._channels[server] = self.connections.open(self.servers[server - 1], ELECTION)
        channel.send(notification)

    def _on_notification(self, source: NodeId, notification: Notification) -> None:
        """Take a vote, and tell its sender what it needs to know (WorkerReceiver.run)."""
        server, election = self.servers.index(source) + 1, self.election
        looks = notification.vote.state == LOOKING
        if self.role is not None:
            if looks:
                self._notify(server, Notification(self.vote, election.round))
        elif not election.looking:
            self._early.append((server, notification))
        else:
            election.on_notification(server, notification)
            if looks and election.looking and notification.round < election.round:
                self._notify(server, Notification(election.proposal, election.round))

    # Connections --------------------------------------------------------------------------------

    def _listens(self, port: str) -> bool:
        """Return whether this server takes connections on that port just now."""
        if port == QUORUM:
            return isinstance(self.role, Leader) and self.role.listening
        return port == ELECTION or self.serving

    def _on_packet(self, connection: Connection, packet: Any) -> None:
        if connection.service == ELECTION:
            self._on_notification(connection.peer, packet)
        elif connection.service == CLIENT:
            self.service.on_packet(connection, packet)
        elif self.role is not None:
            self.role.on_packet(connection, packet)

    def _on_closed(self, connection: Connection) -> None:
        if connection.service == CLIENT:
            self.service.on_closed(connection)
        elif connection.service == QUORUM and self.role is not None:
            self.role.on_closed(connection)

    def _on_own_ack(self, source: NodeId, ack: OwnAck) -> None:
        if isinstance(self.role, Leader) and ack.epoch == self.role.epoch:
            self.role.acknowledge(self.me, ack.zxid)


# Leading ----------------------------------------------------------------------------------------


@dataclass(slots=True)
class Learner:
    """What a leader knows of one connection of a follower (LearnerHandler)."""

    server: int
    connection: Connection
    deadline_tick: int  # of the next word from it (tickOfNextAckDeadline)
    heard_at: int
    last_zxid: int = 0
    acked_epoch: bool = False
    forwarding: bool = False  # it was sent the history, and is sent what follows
    up_to_date: bool = False
    closed_at: int | None = None


class Leader:
    """One leadership, from the end of the election on."""

    def __init__(self, peer: QuorumPeer) -> None:
        self.peer = peer
        self.host = peer.host
        self.history = peer.history
        self.parameters = peer.parameters
        self.listening = False
        self.learners: list[Learner] = []
        self.epoch = 0  # of this leadership; 0: not yet known
        # 0: waits for promises, 1: for acknowledgements of the epoch, 2: of the history, 3: leads.
        self._stage = 0
        self._promised: dict[int, int] = {peer.me: self.history.accepted_epoch}
        self._acked_epoch: dict[int, None] = {peer.me: None}
        self._acked: dict[int, int] = {}  # by server: everything up to this zxid is on its disk
        self._syncs: list[tuple[int, Callable[[], None]]] = []  # wait for the commit of that index
        self._counter = 0  # of transactions in this epoch
        self._tick = 0
        self._beats = 0  # two a tick

    @property
    def new_leader_zxid(self) -> int:
        """The beginning of the epoch: everything older is its initial history."""
        return zxid_of(self.epoch, 0)

    def start(self) -> None:
        """Listen for followers; without a quorum of them in time, look again."""
        self.listening = True
        self.peer.limit.set(self.parameters.init_limit * self.parameters.tick_time)
        self._count_promises()

    def stop(self) -> None:
        """Close all connections, so that the followers notice at once."""
        for learner in self.learners:
            self.peer.connections.close(learner.connection)

    def send(self, request: Any) -> None:
        """Take a request of a client of this server."""
        self.peer.service.on_request(self.peer.me, request, self.peer.service.on_answer)

    def on_limit(self) -> None:
        """No quorum of followers within initLimit ticks."""
        self.peer.look("no quorum of followers in time")

    def on_packet(self, connection: Connection, packet: Any) -> None:
        """Take what a follower says."""
        if not self.listening:  # an earlier leadership accepted that connection, and heard nothing on it
            self.peer.connections.close(connection)
            return
        now = self.host.now()
        learner: Learner | None = connection.owner
        if learner is None:
            server = self.peer.servers.index(connection.peer) + 1
            patience = self._tick + self.parameters.init_limit + self.parameters.sync_limit
            learner = connection.owner = Learner(server, connection, patience, now)
            self.learners.append(learner)
        elif learner.up_to_date:
            learner.deadline_tick = self._tick + self.parameters.sync_limit
        learner.heard_at = now
        match packet:
            case Ack():
                self.acknowledge(learner.server, packet.zxid)
                if self.peer.serving:
                    self._finish_synchronisation(learner)
            case FollowerInfo():
                self._on_follower_info(learner, packet)
            case AckEpoch():
                self._on_ack_epoch(learner, packet)
            case _:
                self.peer.service.on_request(learner.server, packet, learner.connection.send)

    def on_closed(self, connection: Connection) -> None:
        """A follower is gone, or its connection is."""
        learner: Learner | None = connection.owner
        if learner is not None:
            learner.closed_at = self.host.now()

    # Discovery ----------------------------------------------------------------------------------

    def _on_follower_info(self, learner: Learner, info: FollowerInfo) -> None:
        self._promised[learner.server] = info.accepted_epoch
        if self.epoch:
            learner.connection.send(LeaderInfo(self.epoch))
        else:
            self._count_promises()

    def _count_promises(self) -> None:
        """With a quorum, propose an epoch that none of it has promised to follow (getEpochToPropose)."""
        if self._stage == 0 and len(self._promised) >= self.peer.majority:
            self._stage = 1
            self.peer.after_step(self._propose_epoch)

    def _propose_epoch(self) -> None:
        self.epoch = max(self._promised.values()) + 1
        self.history.accept(self.epoch)
        for learner in self.learners:
            learner.connection.send(LeaderInfo(self.epoch))
        self._count_epoch_acks()

    def _on_ack_epoch(self, learner: Learner, ack: AckEpoch) -> None:
        """Count a promise; refuse a follower whose history is newer than the own one (waitForEpochAck)."""
        learner.last_zxid = ack.last_zxid
        learner.acked_epoch = True
        own = self.history.current_epoch, self.history.log.last_zxid
        if self._stage >= 2:
            if self.history.current_epoch == self.epoch:
                self._synchronise(learner)
        elif (ack.current_epoch, ack.last_zxid) > own:
            self.peer.connections.close(learner.connection)
            self.on_closed(learner.connection)
        elif ack.current_epoch != -1:
            self._acked_epoch[learner.server] = None
            self._count_epoch_acks()

    def _count_epoch_acks(self) -> None:
        if self._stage == 1 and self.epoch and len(self._acked_epoch) >= self.peer.majority:
            self._stage = 2
            self.peer.after_step(self._begin_epoch)

    # Synchronisation ----------------------------------------------------------------------------

    def _begin_epoch(self) -> None:
        self.history.enter(self.epoch)
        self.host.send(self.host.id, OwnAck(self.epoch, self.new_leader_zxid))
        for learner in self.learners:
            if learner.acked_epoch:
                self._synchronise(learner)

    def _synchronise(self, learner: Learner) -> None:
        """Send what makes the follower's history equal to the own one (LearnerHandler.syncFollower)."""
        log, send = self.history.log, learner.connection.send
        index = log.index_up_to(learner.last_zxid)
        if learner.last_zxid < log.base_zxid or self.history.committed - index > self.parameters.commit_log:
            index = self.history.committed
            send(Snap(index, log.zxid_at(index), self.history.tree.snapshot()))
        elif log.zxid_at(index) != learner.last_zxid:
            send(Trunc(log.zxid_at(index)))
        send(Diff(log.slice(index + 1, log.last_index)))
        send(NewLeader(self.new_leader_zxid))
        learner.forwarding = True

    def acknowledge(self, server: int, zxid: int) -> None:
        """Everything up to this zxid is on the disk of that server."""
        self._acked[server] = max(zxid, self._acked.get(server, 0))
        if self.peer.serving:
            self._advance()
        elif self._stage == 2 and self._quorum_zxid() >= self.new_leader_zxid:
            self._stage = 3
            self.peer.after_step(self._establish)

    def _quorum_zxid(self) -> int:
        """Return the newest zxid up to which a quorum has everything on disk."""
        acked = sorted(self._acked.values(), reverse=True)
        return acked[self.peer.majority - 1] if len(acked) >= self.peer.majority else 0

    def _establish(self) -> None:
        """A quorum has the initial history: it is committed, and this server leads (startZkServer)."""
        self.peer.limit.cancel()
        self.host.lead(self.epoch)
        self.peer.establish(self.epoch)
        self.history.commit(self.history.log.last_index, self.epoch)
        self.peer.service.lead()
        for learner in self.learners:
            self._finish_synchronisation(learner)
        self.peer.beat.set(self.parameters.tick_time // 2)

    def _finish_synchronisation(self, learner: Learner) -> None:
        acked = self._acked.get(learner.server, 0) >= self.new_leader_zxid
        if acked and learner.forwarding and not learner.up_to_date:
            learner.up_to_date = True
            learner.connection.send(UpToDate(self.history.committed))

    # Broadcast ----------------------------------------------------------------------------------

    def propose(self, session: int, xid: int, operation: Any) -> int:
        """Send a transaction to all followers and log it; return its zxid."""
        self._counter += 1
        zxid = zxid_of(self.epoch, self._counter)
        entry = Entry(self.epoch, Txn(zxid, session, xid, operation))
        self._tell_learners(Proposal(entry))
        self.history.append((entry,))
        self.host.send(self.host.id, OwnAck(self.epoch, zxid))
        return zxid

    def _advance(self) -> None:
        """Commit, in order, what a quorum has on disk (tryToCommit)."""
        index = self.history.log.index_up_to(self._quorum_zxid())
        if index <= self.history.committed:
            return
        self._tell_learners(Commit(self.history.log.zxid_at(index)))
        self.history.commit(index, self.epoch)
        while self._syncs and self._syncs[0][0] <= index:
            self._syncs.pop(0)[1]()

    def after_commit(self, then: Callable[[], None]) -> None:
        """Go on when all that is proposed now is committed (processSync)."""
        last = self.history.log.last_index
        if last == self.history.committed:
            then()
        else:
            self._syncs.append((last, then))

    def _tell_learners(self, packet: Any) -> None:
        for learner in self.learners:
            if learner.forwarding:
                learner.connection.send(packet)

    # Ticks --------------------------------------------------------------------------------------

    def on_beat(self) -> None:
        """Ping the followers twice a tick; look again if a tick ends without a quorum (Leader.lead)."""
        self.peer.beat.set(self.parameters.tick_time // 2)
        self._drop_the_silent()
        self._beats += 1
        if self._beats % 2 == 0:
            self._tick += 1
            synced = sum(self._tick <= learner.deadline_tick for learner in self.learners)
            if 1 + synced < self.peer.majority:
                self.peer.look("not enough followers")
                return
        self._tell_learners(QuorumPing())

    def _drop_the_silent(self) -> None:
        """Close connections on which nothing came for too long: the timeout of the socket.

        It is initLimit ticks until the follower is up to date (LearnerCnxAcceptor), and syncLimit then.
        """
        now, parameters = self.host.now(), self.parameters
        for learner in self.learners:
            limit = parameters.sync_limit if learner.up_to_date else parameters.init_limit
            if learner.closed_at is None and now - learner.heard_at > limit * parameters.tick_time:
                self.peer.connections.close(learner.connection)
                learner.closed_at = now
        # The thread of a connection ends a moment after it, and counts until then (LearnerHandler.run).
        since = now - parameters.warm_step[0]
        self.learners = [each for each in self.learners if each.closed_at is None or each.closed_at > since]


# Following --------------------------------------------------------------------------------------


class Follower:
    """One time of following one leader."""

    def __init__(self, peer: QuorumPeer, leader: NodeId) -> None:
        self.peer = peer
        self.history = peer.history
        self.parameters = peer.parameters
        self.leader = leader
        self.epoch = 0
        self.connection: Connection | None = None
        self._tries = 0
        self._patience = self.parameters.init_limit * self.parameters.tick_time

    def start(self) -> None:
        """Connect within initLimit ticks."""
        self.peer.limit.set(self._patience)
        self.on_beat()

    def on_beat(self) -> None:
        """Connect; again when the leader did not listen yet."""
        self._tries += 1
        self.connection = self.peer.connections.open(self.leader, QUORUM)
        self.send(FollowerInfo(self.history.accepted_epoch))

    def stop(self) -> None:
        """Follow no longer."""
        if self.connection is not None:
            self.peer.connections.close(self.connection)

    def send(self, packet: Any) -> None:
        """Send a packet to the leader."""
        assert self.connection is not None
        self.connection.send(packet)

    def on_limit(self) -> None:
        """The leader was silent for too long: initLimit ticks at first, then syncLimit."""
        self.peer.look("the leader is silent")

    def on_closed(self, connection: Connection) -> None:
        """Try again if the leader did not listen yet; look again if an open connection was lost."""
        if connection is not self.connection:
            return
        if not connection.opened and self._tries < self.parameters.connect_tries:
            self.peer.beat.set(self.parameters.connect_retry)
        else:
            self.peer.look("lost the leader")

    def on_packet(self, connection: Connection, packet: Any) -> None:
        """Take what the leader says."""
        if connection is self.connection:
            self.peer.limit.set(self._patience)
            self._take(packet)

    def _take(self, packet: Any) -> None:
        history = self.history
        match packet:
            case Proposal():
                history.append((packet.entry,))
                self.send(Ack(packet.entry.command.zxid))
            case Commit():
                self._commit(history.log.index_up_to(packet.zxid))
            case QuorumPing():
                self.send(QuorumPing(self.peer.service.touched()))
            case LeaderInfo():
                self._promise(packet.epoch)
            case Trunc():
                history.truncate_after(packet.zxid)
            case Snap():
                history.restore(SnapshotReceived(packet.index, packet.zxid, packet.state))
            case Diff():
                history.append(packet.entries)
            case NewLeader():
                self._synchronised(packet.zxid)
            case UpToDate():
                self._commit(packet.index)
                self.peer.establish(self.epoch)
            case _:
                self.peer.service.on_answer(packet)

    def _promise(self, epoch: int) -> None:
        """Promise to follow that epoch, unless a newer one was promised (Learner.registerWithLeader)."""
        history = self.history
        if self.peer.stays_out_of(epoch):
            self.peer.look("promised a newer epoch")
            return
        self.epoch = epoch
        current = -1  # promised before: this promise does not count towards a quorum again
        if epoch > history.accepted_epoch:
            current = history.current_epoch
            history.accept(epoch)
        self.send(AckEpoch(current, history.log.last_zxid))

    def _synchronised(self, zxid: int) -> None:
        """Acknowledge the history, once it and its epoch are durable (Learner.syncWithLeader)."""
        self.history.enter(self.epoch)
        self._patience = self.parameters.sync_limit * self.parameters.tick_time
        self.send(Ack(zxid))
        if self.history.log.last_zxid > zxid:  # proposals that are under way were among it
            self.send(Ack(self.history.log.last_zxid))

    def _commit(self, index: int) -> None:
        if index > self.history.committed:
            self.history.commit(index, self.epoch)


# Serving clients --------------------------------------------------------------------------------


class Service:
    """What a server does for its clients (`protocols.zookeeper.service`). By itself it does nothing."""

    def __init__(self, peer: QuorumPeer) -> None:
        self.peer = peer
        self.host = peer.host
        self.handlers: dict[type, Handler] = {}

    def lead(self) -> None:
        """Begin to keep what only a leader keeps: this server leads an established epoch."""

    def stop(self) -> None:
        """Serve no clients: this server looks for a leader."""

    def applied(self, txn: Txn, outcome: Outcome) -> None:
        """Take note that a transaction was applied here."""

    def on_packet(self, connection: Connection, packet: Any) -> None:
        """Take what a client says."""

    def on_closed(self, connection: Connection) -> None:
        """A client is gone."""

    def on_request(self, server: int, request: Any, answer: Callable[[Any], None]) -> None:
        """Do, as the leader, what a server asks for one of its clients."""

    def on_answer(self, packet: Any) -> None:
        """Take the leader's answer to such a request."""

    def touched(self) -> tuple[tuple[int, int], ...]:
        """Return the sessions that a follower heard from since the last call, with their timeouts."""
        return ()
