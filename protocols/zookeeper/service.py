"""The client-facing layer of a server: sessions, reads, writes, watches and plain key-value commands.

A server answers its clients' reads locally. It forwards writes and syncs to the leader, and replies once it
has applied them. Names follow ZooKeeperServer.java, FinalRequestProcessor.java and WatchManager.java.
"""

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Literal

from protocols.api import DeleteLock, NodeId, Reply, Request
from protocols.common.client_sessions import NEW, STALE
from protocols.common.tcp import Connection
from protocols.zookeeper.messages import (
    FIRED_BY,
    READS,
    Answer,
    Call,
    ClientPing,
    ClientPong,
    Connect,
    Connected,
    Forward,
    QuorumPing,
    Revalidate,
    Revalidated,
    SetWatches,
    Synced,
    Txn,
    WatchedEvent,
    watch_left_by,
)
from protocols.zookeeper.parameters import ZooKeeperParameters
from protocols.zookeeper.server import Leader, QuorumPeer, Service
from protocols.zookeeper.tree import SessionTracker, TransactionResult

SECRET = 0xB3415C00
"""The constant from which session passwords are derived (ZooKeeperServer.superSecret)."""
EXPIRED_REPLY = Connected(session=0, password=0, timeout=0)
"""The reply to a client whose session cannot be resumed."""
REQUEST_NUMBER_BITS = 48
Result = Literal["ok", "not_leader", "unknown"]


class Watches:
    """The one-shot watches of a server's clients. A watch fires by `notify(connection, event, path)`."""

    def __init__(self, notify: Callable[[Connection, str, str], None]) -> None:
        self._notify = notify
        self._watchers: dict[tuple[str, str], dict[Connection, None]] = {}  # by kind and path

    def add(self, kind: str, path: str, connection: Connection) -> None:
        """Register a watch for a client."""
        self._watchers.setdefault((kind, path), {})[connection] = None

    def trigger(self, event: str, path: str) -> None:
        """Fire and remove the watches for an event. A client with several such watches is notified once."""
        watchers: dict[Connection, None] = {}
        for kind in FIRED_BY[event]:
            watchers |= self._watchers.pop((kind, path), {})
        for connection in watchers:
            self._notify(connection, event, path)

    def forget(self, connection: Connection) -> None:
        """Remove the watches of a disconnected client."""
        for watchers in self._watchers.values():
            watchers.pop(connection, None)


@dataclass(slots=True)
class Client:
    """A server's state for one connected client."""

    connection: Connection
    session: int = 0  # 0 until the session is established
    timeout: int = 0
    waiting: int = 0  # the xid of the outstanding write or sync, or 0 if there is none
    queue: deque[Call] = field(default_factory=deque)  # the calls that wait for that write or sync


class ClientService(Service):
    """Serves the clients connected to this server. On the leader, it also tracks session expiry."""

    def __init__(self, peer: QuorumPeer) -> None:
        super().__init__(peer)
        self.handlers[DeleteLock] = self._on_delete_lock
        self.tracker = SessionTracker(self.host, peer.parameters.tick_time, self._expire)
        assert isinstance(peer.parameters, ZooKeeperParameters)
        self._grant_timeout = peer.parameters.grant_timeout
        self.watches = Watches(self._notify)
        self.clients: dict[Connection, Client] = {}
        self.sessions: dict[int, Client] = {}  # the same clients, by session ID
        self._opening: dict[int, Client] = {}  # clients awaiting a new session, by request number
        self._touched: dict[int, int] = {}  # session -> timeout, not yet reported to the leader

    def lead(self) -> None:
        """Start tracking the expiry of all sessions."""
        sessions = self.peer.history.tree.sessions
        self.tracker.start(sessions.items())
        if sessions:
            self.host.narrate(
                "restarted the timeout of all sessions, giving them up to {lasts_ns}",
                lasts_ns=max(sessions.values()),
            )

    def stop(self) -> None:
        """Close all client connections, so that the clients move to another server."""
        self.tracker.stop()
        self._touched.clear()
        for client in tuple(self.clients.values()):
            self._dismiss(client)

    def on_packet(self, connection: Connection, packet: object) -> None:
        """Handle a packet from a client."""
        if not self.peer.serving:
            self.peer.connections.close(connection)
            return
        client = self.clients.get(connection)
        if client is None:
            client = self.clients[connection] = Client(connection)
        if client.session:
            self._touch(client)
        match packet:
            case Call():
                client.queue.append(packet)
                self._serve(client)
            case ClientPing():
                connection.send(ClientPong())
            case Connect():
                self._on_connect(client, packet)
            case SetWatches():
                self._on_set_watches(connection, packet)

    def on_closed(self, connection: Connection) -> None:
        """Forget a client and its watches. Its session remains valid, and can be resumed on any server."""
        client = self.clients.pop(connection, None)
        if client is not None:
            self.watches.forget(connection)
            if self.sessions.get(client.session) is client:
                del self.sessions[client.session]

    def _dismiss(self, client: Client) -> None:
        """Close a client's connection from this side. Its session is not affected."""
        self.peer.connections.close(client.connection)
        self.on_closed(client.connection)

    # Sessions -----------------------------------------------------------------------------------

    def _on_connect(self, client: Client, connect: Connect) -> None:
        """Open or resume a session, unless the client has seen a newer zxid than this server."""
        if connect.last_zxid > self.peer.history.committed_zxid:
            self.host.note("session_refused", client.connection.peer)
            self._dismiss(client)
            return
        client.timeout = self._grant_timeout(connect.timeout)
        if not connect.session:
            self._open_session(client)
        elif connect.password == connect.session ^ SECRET:
            self._revalidate_session(client, connect.session)
        else:
            client.connection.send(EXPIRED_REPLY)

    def _open_session(self, client: Client) -> None:
        """Ask the leader for a new session.

        The client has no session ID yet, so a random number in place of the xid identifies its request.
        """
        number = self.host.random.randrange(1, 1 << REQUEST_NUMBER_BITS)
        self._opening[number] = client
        self._ask_leader(Forward(0, number, ("create_session", client.timeout)))

    def _revalidate_session(self, client: Client, session: int) -> None:
        """Ask the leader whether a session is still valid, and close its previous connection here, if any."""
        previous = self.sessions.get(session)
        if previous is not None:
            self._dismiss(previous)
        client.session = session
        self.sessions[session] = client
        self._ask_leader(Revalidate(session, client.timeout))

    def _grant_session(self, client: Client, session: int) -> None:
        client.session = session
        self.sessions[session] = client
        client.connection.send(Connected(session, session ^ SECRET, client.timeout))

    def _touch(self, client: Client) -> None:
        """Record a client's activity. A follower reports it to the leader in its next ping reply."""
        self.host.note("session_heard", client.session, client.connection.peer)
        if self.peer.leading:
            self.tracker.touch(client.session)
        else:
            self._touched[client.session] = client.timeout

    def take_touched_sessions(self) -> tuple[tuple[int, int], ...]:
        """Return the sessions that were heard from since the last call, with their timeouts."""
        touched = self._touched
        self._touched = {}
        return tuple(touched.items())

    def _expire(self, session: int) -> None:
        """Propose closing an expired session. The same transaction deletes its ephemeral znodes."""
        assert self.peer.leading is not None
        self.host.note("session_expired", session)
        self.peer.leading.propose(session, 0, ("close_session",))

    # Requests to the leader ---------------------------------------------------------------------

    def _ask_leader(self, request: Forward | Revalidate) -> None:
        assert self.peer.role is not None
        self.peer.role.send(request)

    def on_request(
        self, server: int, request: object, answer: Callable[[Synced | Revalidated], None]
    ) -> None:
        """Handle, as the leader, a request that a server makes on behalf of a client."""
        leader = self.peer.leading
        assert leader is not None
        match request:
            case QuorumPing():
                for session, _ in request.sessions:
                    self.tracker.touch(session)
            case Revalidate():
                valid = self.tracker.touch(request.session)
                if valid:
                    self.tracker.servers[request.session] = server
                answer(Revalidated(request.session, valid))
            case Forward(operation=("sync",)):
                leader.after_commit(lambda: answer(Synced(request.session, request.xid)))
            case Forward():
                self._propose(leader, server, request)

    def _propose(self, leader: Leader, server: int, request: Forward) -> None:
        """Propose a write, or an error if the session has moved to another server (SessionMovedException)."""
        operation = request.operation
        has_moved = self.tracker.servers.get(request.session, server) != server
        if has_moved:
            operation = ("error", "session_moved")
        zxid = leader.propose(request.session, request.xid, operation)
        if operation[0] == "create_session":
            self.tracker.open(zxid, operation[1])
            self.tracker.servers[zxid] = server

    def on_answer(self, packet: Synced | Revalidated) -> None:
        """Handle the leader's reply to a sync or to a session revalidation."""
        client = self.sessions.get(packet.session)
        if client is None:
            return
        if isinstance(packet, Synced):
            self._on_done(client, packet.xid, "", None)
        elif packet.valid:
            self._grant_session(client, packet.session)
        else:
            del self.sessions[packet.session]
            client.session = 0
            client.connection.send(EXPIRED_REPLY)

    # Reads and writes ---------------------------------------------------------------------------

    def _serve(self, client: Client) -> None:
        """Execute a client's calls in order. Calls that follow a write wait for it to complete."""
        while client.queue and not client.waiting and client.connection.is_open:
            call = client.queue.popleft()
            if call.operation[0] in READS:
                self._read(client, call.xid, *call.operation)
            else:
                client.waiting = call.xid
                self._ask_leader(Forward(client.session, call.xid, call.operation))

    def _read(self, client: Client, xid: int, name: str, path: str, watch: bool) -> None:
        error, value = self.peer.history.tree.read(name, path)
        if watch and not error:
            self.watches.add(watch_left_by(name, value), path, client.connection)
        self._answer(client, xid, error, value)

    def _answer(self, client: Client, xid: int, error: str, value: object) -> None:
        client.connection.send(Answer(xid, self.peer.history.committed_zxid, error, value))

    def _on_done(self, client: Client, xid: int, error: str, value: object) -> None:
        """Reply to a completed write or sync, and resume the calls queued behind it."""
        if client.waiting == xid:
            client.waiting = 0
            self._answer(client, xid, error, value)
            self._serve(client)

    def on_apply(self, txn: Txn, outcome: TransactionResult) -> None:
        """Fire the watches that a transaction triggers, and reply if its client is connected here.

        The watches come first, so that no client sees the new state before its watch event.
        """
        for event, path in outcome.events:
            self._report_znode_event(txn, event, path)
            self.watches.trigger(event, path)
        match txn.operation[0]:
            case "create_session":
                self._on_session_created(txn)
            case "close_session":
                self._on_session_closed(txn.session)
            case "delete_lock":
                for owner in outcome.value:
                    self.host.note("lock_deleted", txn.xid, owner)
            case _:
                self._on_write_applied(txn, outcome)

    def _on_write_applied(self, txn: Txn, outcome: TransactionResult) -> None:
        client = self.sessions.get(txn.session)
        if client is None:
            return
        if outcome.error == "session_moved":
            # All further writes on this connection would fail too, so make the client reconnect
            # (ZOOKEEPER-710).
            self._dismiss(client)
        else:
            self._on_done(client, txn.xid, outcome.error, outcome.value)

    def _on_session_created(self, txn: Txn) -> None:
        session = txn.zxid
        self.host.note("session_opened", session)
        client = self._opening.pop(txn.xid, None)
        if client is not None and client.connection.is_open:
            self.host.note("session_granted", session, client.connection.peer)
            self._grant_session(client, session)

    def _on_session_closed(self, session: int) -> None:
        self.host.note("session_closed", session)
        self.tracker.close(session)
        client = self.sessions.get(session)
        if client is not None:
            self._dismiss(client)

    def _report_znode_event(self, txn: Txn, event: str, path: str) -> None:
        """Report new ephemeral znodes and all deletions, for the invariant ephemeral_lifetime."""
        if event == "created" and self.peer.history.tree.nodes[path].owner:
            self.host.note("znode_created", path, txn.session)
        elif event == "deleted":
            on_request = txn.operation[0] != "close_session"
            self.host.note("znode_removed", path, txn.session, on_request)

    # The operator -------------------------------------------------------------------------------

    def _on_delete_lock(self, source: NodeId, command: DeleteLock) -> None:
        """As the leader, delete the named contenders' znodes in one transaction. Their sessions stay."""
        leader = self.peer.leading
        if leader is None:
            return
        paths = command.select(self._list_lock_znodes(command))
        if paths:
            leader.propose(0, command.serial, ("delete_lock", tuple(paths.items())))

    def _list_lock_znodes(self, command: DeleteLock) -> dict[str, NodeId]:
        """Map the path of each ephemeral znode to the client that owns it."""
        clients = command.sessions
        nodes = self.peer.history.tree.nodes
        return {path: clients[node.owner] for path, node in nodes.items() if node.owner in clients}

    # Watches ------------------------------------------------------------------------------------

    def _on_set_watches(self, connection: Connection, wanted: SetWatches) -> None:
        """Register a reconnected client's watches, immediately firing those whose event it missed."""
        for kind, paths in (("data", wanted.data), ("exist", wanted.exist), ("child", wanted.child)):
            for path in paths:
                missed = self._find_missed_event(kind, path, wanted.since_zxid)
                if missed:
                    self._notify(connection, missed, path)
                else:
                    self.watches.add(kind, path, connection)

    def _find_missed_event(self, kind: str, path: str, since_zxid: int) -> str:
        """Return the event that would have fired the watch since `since_zxid`, or "" if there was none."""
        node = self.peer.history.tree.nodes.get(path)
        if kind == "exist":
            return "created" if node else ""
        if node is None:
            return "deleted"
        if kind == "data":
            return "changed" if node.mzxid > since_zxid else ""
        return "children" if node.pzxid > since_zxid else ""

    def _notify(self, connection: Connection, event: str, path: str) -> None:
        connection.send(WatchedEvent(event, path, self.peer.history.committed_zxid))


class KeyValueService(Service):
    """A plain key-value store, replicated alongside the znode tree.

    It lets workloads for replicated logs run on an ensemble. Only the leader serves commands, through the
    log.
    """

    def __init__(self, peer: QuorumPeer) -> None:
        super().__init__(peer)
        self.handlers[Request] = self._on_command
        # The uncommitted commands that this server proposed: (client, serial) -> (where to reply, request).
        self._waiting: dict[tuple[NodeId, int], tuple[NodeId, Request]] = {}

    def _on_command(self, source: NodeId, request: Request) -> None:
        """Propose a command once, even if the client retries it."""
        leader = self.peer.leading
        if leader is None:
            self._reply(source, request, "not_leader")
            return
        stored_result = self.peer.history.tree.values.recall(request)
        if stored_result is not NEW:
            self._reply(source, request, "ok", stored_result)
            return
        key = request.client, request.serial
        is_retry = key in self._waiting
        self._waiting[key] = source, request
        if not is_retry:
            leader.propose(0, request.serial, request)

    def on_apply(self, txn: Txn, outcome: TransactionResult) -> None:
        """Answer the client, if its command was proposed here."""
        key = txn.operation.client, txn.operation.serial
        if key in self._waiting:
            source, request = self._waiting.pop(key)
            self._reply(source, request, "ok", outcome.value)

    def stop(self) -> None:
        """Reply to all waiting clients that the outcome of their commands is unknown."""
        for source, request in self._waiting.values():
            self._reply(source, request, "unknown")
        self._waiting.clear()

    def _reply(self, to: NodeId, request: Request, outcome: Result, value: object = None) -> None:
        if value is STALE:  # the client has abandoned the command, and its result was discarded
            outcome = "unknown"
            value = None
        peer = self.peer
        leader = peer.servers[peer.vote.leader - 1] if peer.serving else None
        epoch = peer.history.accepted_epoch
        reply = Reply(request.client, request.serial, outcome, value, leader, epoch)
        # A quorum has what is committed, so unlike `Host.send`, this does not wait for the server's own disk.
        peer.connections.stack.machine.transmit(to, reply)
