"""Helpers for testing ZooKeeper's servers message by message.

`Looking` is one server's election, `ScriptedServer` is one whole server whose peers the test plays, and
`Ensemble` is several real servers on a `Bench`.
"""

from collections.abc import Callable
from dataclasses import replace
from typing import Any

from protocols.api import Entry, Group, NodeId
from protocols.common.tcp import Close, Connection, Connections, Segment
from protocols.testing import Effect, LedNow, Noted, RecordingHost, Saved, Sent
from protocols.zookeeper import ENSEMBLE
from protocols.zookeeper.election import FastLeaderElection, Notification, Vote
from protocols.zookeeper.history import Logged, SnapshotReceived, ZooKeeperStorage
from protocols.zookeeper.messages import (
    ELECTION,
    QUORUM,
    Ack,
    AckEpoch,
    FollowerInfo,
    LeaderInfo,
    NewLeader,
    QuorumPing,
    Revalidated,
    Synced,
    Txn,
    UpToDate,
    epoch_of,
    zxid_of,
)
from protocols.zookeeper.parameters import ZabParameters
from protocols.zookeeper.server import Leader, QuorumPeer, Service
from protocols.zookeeper.tree import DataTree, TransactionResult
from tests.support.bench import Bench
from tests.support.zookeeper import NO_STEP_TIME

# Histories --------------------------------------------------------------------------------------

OPERATION = ("create_session", 10)
"""The operation of all transactions here. A session's ID is its zxid, so a tree shows what was applied."""
A1, A2, A3 = (zxid_of(1, counter) for counter in (1, 2, 3))
"""The first three zxids of epoch 1."""
B0, B1, B2 = (zxid_of(2, counter) for counter in (0, 1, 2))
"""The zxid of NEWLEADER in epoch 2, and those of the first two transactions of that epoch."""


def entry(zxid: int) -> Entry:
    return Entry(epoch_of(zxid), Txn(zxid, 0, 0, OPERATION))


def entries(*zxids: int) -> tuple[Entry, ...]:
    return tuple(entry(zxid) for zxid in zxids)


def snapshot(*zxids: int) -> SnapshotReceived:
    """Return the snapshot of a server that has applied these transactions."""
    tree = DataTree()
    for zxid in zxids:
        tree.apply(entry(zxid).command)
    return SnapshotReceived(len(zxids), zxids[-1], tree.snapshot())


def disk(
    *zxids: int, epoch: int = 1, accepted: int | None = None, after: SnapshotReceived | None = None
) -> ZooKeeperStorage:
    """Return a disk with these transactions, which follow the snapshot `after` if there is one."""
    storage = ZooKeeperStorage(accepted_epoch=accepted or epoch, current_epoch=epoch)
    if after is not None:
        storage.apply(after)
    storage.apply(Logged(entries(*zxids)))
    return storage


# One election -----------------------------------------------------------------------------------


class Looking:
    """The election of server 2, which has just started round 1 with zxid 10 in epoch 5."""

    def __init__(self, voters: int = 3, election: type[FastLeaderElection] = FastLeaderElection) -> None:
        self.host = RecordingHost("n2")
        self.elected: list[Vote] = []
        self._sent: list[tuple[int, Vote]] = []
        parameters = ZabParameters(nodes=voters)
        self.election = election(self.host, 2, voters, parameters, self._send, self.elected.append)
        self.election.start(10, 5)

    def _send(self, server: int, notification: Notification) -> None:
        assert notification.round == notification.vote.election_epoch
        self._sent.append((server, notification.vote))

    def hear(self, source: int, vote: Vote) -> None:
        """Receive a vote from a server that is in the vote's round."""
        self.election.on_notification(source, Notification(vote, vote.election_epoch))

    def fire(self, timer: str) -> None:
        self.host.timers[timer].fire()

    def timer(self, name: str) -> int | None:
        """Return the delay of a timer, or None if the timer is not set."""
        return self.host.timers[name].after_ns

    def take(self) -> list[tuple[int, Vote]]:
        """Return the votes that were sent since the last call, each with its receiver."""
        sent = self._sent
        self._sent = []
        return sent


# One server -------------------------------------------------------------------------------------


class RecordingService(Service):
    """Records what a server tells its client-facing layer, and answers each request with `ANSWER`."""

    ANSWER = Synced(7, 1)
    TOUCHED = ((7, 10),)

    def __init__(self, peer: QuorumPeer) -> None:
        super().__init__(peer)
        self.calls: list[tuple[object, ...]] = []

    def lead(self) -> None:
        self.calls.append(("lead",))

    def stop(self) -> None:
        self.calls.append(("stop",))

    def on_apply(self, txn: Txn, outcome: TransactionResult) -> None:
        self.calls.append(("apply", txn.zxid))

    def on_packet(self, connection: Connection, packet: object) -> None:
        self.calls.append(("packet", connection.peer, packet))

    def on_closed(self, connection: Connection) -> None:
        self.calls.append(("closed", connection.peer))

    def on_request(
        self, server: int, request: object, answer: Callable[[Synced | Revalidated], None]
    ) -> None:
        self.calls.append(("request", server, request))
        if not isinstance(request, QuorumPing):
            answer(self.ANSWER)

    def on_answer(self, packet: Synced | Revalidated) -> None:
        self.calls.append(("answer", packet))

    def take_touched_sessions(self) -> tuple[tuple[int, int], ...]:
        return self.TOUCHED


class ScriptedServer:
    """The real server n2. The test plays all other nodes, over TCP connections without any delay.

    By default the server starts with an empty log in epoch 1, so that its next leader has epoch 2.

    Attributes:
        disk: The server's disk, with all records that it has saved.
        unreachable: The nodes to which all packets are lost.
        refusing: The nodes that refuse connections to their quorum port.
    """

    def __init__(self, storage: ZooKeeperStorage | None = None, nodes: int = 3, **settings: Any) -> None:
        self.disk = storage or disk()
        self.unreachable: set[NodeId] = set()
        self.refusing: set[NodeId] = set()
        self._own_acks: list[object] = []
        self._effects: list[Effect] = []
        self._ends: dict[tuple[NodeId, str], Connection] = {}  # the newest connection, by node and port

        names = tuple(f"n{number}" for number in range(1, nodes + 1))
        self._hosts = {name: RecordingHost(name) for name in (*names, "client")}
        self._others = {name: self._listen(name) for name in self._hosts if name != "n2"}
        self.host = self._hosts["n2"]
        parameters = ZabParameters(nodes=nodes, **NO_STEP_TIME | settings)
        self.peer = QuorumPeer(self.host, Group(names, names), parameters, self.disk.copy(), RecordingService)
        assert isinstance(self.peer.service, RecordingService)
        self.service_calls = self.peer.service.calls
        self.peer.start()
        self.settle()

    # Single steps -------------------------------------------------------------------------------

    def connect(self, node: NodeId, port: str = QUORUM) -> Connection:
        """Open a connection to the server, and return the end that belongs to `node`."""
        end = self._others[node].open("n2", port)
        self._ends[node, port] = end
        self.settle()
        return end

    def tell(self, node: NodeId, *packets: object, port: str = QUORUM) -> None:
        """Send packets from `node` to the server, and connect first if necessary."""
        if not self.is_connected(node, port):
            self.connect(node, port)
        for packet in packets:
            self._ends[node, port].send(packet)
            self.settle()

    def notify(self, node: NodeId, vote: Vote) -> None:
        """Send the vote of `node`, which is in the vote's round."""
        self.tell(node, Notification(vote, vote.election_epoch), port=ELECTION)

    def disconnect(self, node: NodeId, port: str = QUORUM) -> None:
        self._others[node].close(self._ends[node, port])
        self.settle()

    def fire(self, timer: str) -> None:
        self.host.timers[timer].fire()
        self.settle()

    def run_down(self, timer: str) -> None:
        """Leave a timer with 1 ns to go, so that the test can see whether the server restarts it."""
        self.host.timers[timer].after_ns = 1

    def propose(self) -> int:
        """Have the leader propose a transaction, and return its zxid."""
        zxid = self.leader.propose(0, 0, OPERATION)
        self.settle()
        return zxid

    # Whole phases -------------------------------------------------------------------------------

    def elect(self, leader: NodeId) -> None:
        """End the current election in favour of n2 itself or of a server with a higher number."""
        election = self.peer.election
        vote = replace(election.proposal, leader=self.peer.servers.index(leader) + 1)
        for node in self.peer.servers:
            if node != "n2":
                self.notify(node, vote)
        self.take()
        self.fire("finalize")

    def lead(self, *followers: NodeId) -> None:
        """Make the server the established leader of these followers, which have its history."""
        history = self.peer.history
        follower_info = FollowerInfo(history.accepted_epoch)
        ack_epoch = AckEpoch(history.current_epoch, history.log.last_zxid)
        new_leader_ack = Ack(zxid_of(history.accepted_epoch + 1, 0))
        self.elect("n2")
        for packet in (follower_info, ack_epoch, new_leader_ack):
            for node in followers:
                self.tell(node, packet)
        assert self.peer.leading
        self.take()

    def follow(self) -> None:
        """Make the server a follower of n3 in the next epoch, with its whole log committed."""
        epoch = self.disk.accepted_epoch + 1
        self.elect("n3")
        self.tell("n3", LeaderInfo(epoch), NewLeader(zxid_of(epoch, 0)), UpToDate(self.disk.log.last_index))
        self.take()

    # What the test looks at ---------------------------------------------------------------------

    def take(self) -> list[Saved | Sent | LedNow]:
        """Return the saves, messages and calls of `host.lead` since the last call, in order.

        The order shows what is durable first, because a message waits for all earlier saves.
        """
        effects = [effect for effect in self._effects if isinstance(effect, Saved | Sent | LedNow)]
        self._effects.clear()
        return effects

    def sent(self, node: NodeId) -> list[object]:
        """Return the messages to `node` since the last `take`."""
        return [effect.message for effect in self._effects if isinstance(effect, Sent) and effect.to == node]

    def notes(self, kind: str) -> list[tuple[object, ...]]:
        """Return the values of the notes of one kind since the last `take`."""
        notes = [effect for effect in self._effects if isinstance(effect, Noted)]
        return [note.values for note in notes if note.kind == kind]

    def did(self, kind: type) -> bool:
        """Return whether there was an effect of this kind since the last `take`."""
        return any(isinstance(effect, kind) for effect in self._effects)

    def timer(self, name: str) -> int | None:
        """Return the delay of a timer, or None if the timer is not set."""
        return self.host.timers[name].after_ns

    def is_connected(self, node: NodeId, port: str = QUORUM) -> bool:
        return (node, port) in self._ends and self._ends[node, port].is_open

    @property
    def is_looking(self) -> bool:
        return self.peer.role is None and self.peer.election.looking

    @property
    def leader(self) -> Leader:
        assert isinstance(self.peer.role, Leader)
        return self.peer.role

    @property
    def applied(self) -> list[int]:
        """The zxids of the transactions that the server's tree contains."""
        return list(self.peer.history.tree.sessions)

    # The network --------------------------------------------------------------------------------

    def settle(self) -> None:
        """Deliver packets until none is in flight."""
        while True:
            if self.host.effects:
                self._carry_out(self.host.effects.pop(0))
            elif self._own_acks:
                ack = self._own_acks.pop(0)
                self.peer.handlers[type(ack)]("n2", ack)
            elif not self._deliver_to_server():
                return

    def _carry_out(self, effect: Effect) -> None:
        """Perform and record one effect of the server. Of TCP's packets, only the payloads are recorded."""
        match effect:
            case Saved():
                self.disk.apply(effect.record)
                self._effects.append(effect)
            case Sent(to="n2"):
                self._own_acks.append(effect.message)
            case Sent(to, packet):
                if isinstance(packet, Segment) and not isinstance(packet.payload, Close):
                    self._effects.append(Sent(to, packet.payload))
                if to not in self.unreachable:
                    self._hosts[to].tcp.handlers[type(packet)]("n2", packet)
            case _:
                self._effects.append(effect)

    def _deliver_to_server(self) -> bool:
        """Deliver the packets of the other nodes, and return whether there were any."""
        has_delivered = False
        for node in self._others:
            for effect in self._hosts[node].take():
                if isinstance(effect, Sent):
                    self.host.tcp.handlers[type(effect.message)](node, effect.message)
                    has_delivered = True
        return has_delivered

    def _listen(self, node: NodeId) -> Connections:
        def remember(end: Connection) -> None:
            self._ends[node, end.service] = end

        return Connections(
            self._hosts[node],
            delivered=lambda end, packet: None,
            closed=lambda end: None,
            offers=lambda port: port != QUORUM or node not in self.refusing,
            opened=remember,
        )


# Several servers --------------------------------------------------------------------------------


class Ensemble(Bench):
    """An ensemble of real servers, which are all down at first."""

    def __init__(self, nodes: int = 3, **settings: Any) -> None:
        super().__init__(ENSEMBLE, ZabParameters(nodes=nodes, **NO_STEP_TIME | settings))
        self.drop()
        for node in self.group.servers:
            self.crash(node)

    def elect(self, *nodes: NodeId) -> None:
        """Start these servers, and run their election and the synchronisation that follows."""
        for node in nodes:
            self.restart(node)
        self.settle()
        for node in nodes:
            if self.hosts[node].timers["finalize"].after_ns is not None:
                self.fire(node, "finalize")
        self.settle()

    def server(self, node: NodeId) -> QuorumPeer:
        process = self.processes[node]
        assert isinstance(process, QuorumPeer)
        return process

    def led(self, node: NodeId) -> list[int]:
        """Return the epochs that a server has led."""
        return [effect.term for name, effect in self.effects if name == node and isinstance(effect, LedNow)]
