"""Benches for the two ends of a ZooKeeper client connection.

`ServerBench` runs real servers, and the test plays their clients. `ClientBench` runs a real client, and the
test plays its servers.
"""

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Any

from protocols.api import SECOND, EmptyStorage, Group, Handler, Host, NodeId, ProtocolSpec
from protocols.common.tcp import Connection, Connections
from protocols.testing import Noted
from protocols.zookeeper.client import ZooKeeperClient
from protocols.zookeeper.messages import CLIENT, Answer, Call, Connect, Connected, WatchedEvent
from protocols.zookeeper.parameters import ZooKeeperParameters
from protocols.zookeeper.server import QuorumPeer
from protocols.zookeeper.spec import with_clients
from protocols.zookeeper.tree import DataTree
from tests.support.bench import Bench

TICK = 2 * SECOND
TIMEOUT = 6 * TICK
"""The session timeout that clients request, unless a test says otherwise."""


class ScriptedProcess:
    """A process that does nothing by itself. It stores the packets of each connection in `owner`."""

    def __init__(self, host: Host, group: Group, parameters: object, storage: object) -> None:
        self.handlers: dict[type, Handler] = {}
        self.connections = Connections(host, self._store, lambda connection: None)

    def start(self) -> None:
        """Wait for the test."""

    def _store(self, connection: Connection, packet: object) -> None:
        connection.owner = [*(connection.owner or ()), packet]


class ConnectionBench(Bench):
    """A bench on which the test also acts as one end of TCP connections."""

    def flush(self, node: NodeId) -> None:
        """Put the packets on the network that the test has just made a process send."""
        self._perform(node)

    def pass_time(self, duration_ns: int) -> None:
        """Advance all clocks. No timer fires."""
        self.now_ns += duration_ns
        for host in self.hosts.values():
            host.now_ns = self.now_ns

    def delay(self, node: NodeId, timer: str) -> int | None:
        """Return the delay with which a timer was set, or None if the timer is not running."""
        return self.hosts[node].timers[timer].after_ns

    def notes(self, node: NodeId, kind: str) -> list[tuple[Any, ...]]:
        """Return the values of all notes of one kind that a node has reported."""
        effects = [effect for source, effect in self.effects if source == node]
        return [effect.values for effect in effects if isinstance(effect, Noted) and effect.kind == kind]


class Socket:
    """The end of a connection that the test plays."""

    def __init__(self, bench: ConnectionBench, node: NodeId, connection: Connection) -> None:
        self.bench = bench
        self.node = node
        self.connection = connection

    @property
    def is_open(self) -> bool:
        """Whether neither end has closed the connection."""
        return self.connection.is_open

    def post(self, packet: object) -> None:
        """Send a packet, and leave it in flight."""
        self.connection.send(packet)
        self.bench.flush(self.node)

    def send(self, packet: object) -> None:
        """Send a packet, and deliver everything that follows from it."""
        self.post(packet)
        self.bench.settle()

    def close(self) -> None:
        """Close the connection. The other end notices, but no other message is delivered."""
        self.connection.program.close(self.connection)
        self.bench.flush(self.node)
        self.bench.settle(among=(self.node, self.connection.peer))

    def take(self) -> list[Any]:
        """Return the packets that have arrived since the last call."""
        packets = self.connection.owner or []
        self.connection.owner = None
        return packets


# Real servers -----------------------------------------------------------------------------------


class Session(Socket):
    """A client's connection on which a server has granted a session."""

    def __init__(self, socket: Socket) -> None:
        super().__init__(socket.bench, socket.node, socket.connection)
        (granted,) = self.take()
        self.id: int = granted.session
        self.password: int = granted.password
        self._xid = 0

    def call(self, *operation: object) -> Answer:
        """Execute an operation and return the answer. Watch events are left for `take`."""
        self._xid += 1
        self.send(Call(self._xid, operation))
        answer: Answer = self.connection.owner.pop()
        assert answer.xid == self._xid
        return answer

    def create(self, path: str, ephemeral: bool = False) -> Answer:
        """Create a znode without data."""
        return self.call("create", path, None, ephemeral, False)

    def resume_request(self) -> Connect:
        """Return the request with which the client would resume this session."""
        return Connect(self.id, self.password, TIMEOUT, last_zxid=0)


class ServerBench(ConnectionBench):
    """The leader s3 and its followers s1 and s2. Their ticks fall on multiples of `TICK`."""

    def __init__(self) -> None:
        parameters = ZooKeeperParameters(nodes=2, tick_time=TICK, warm_step=(0, 0), cold_step=(0, 0))
        spec = with_clients("scripted-clients", "", ScriptedProcess)
        super().__init__(replace(spec, releases_lock=False), parameters)
        self.elect("s1", "s2", "s3")

    def elect(self, *servers: NodeId) -> None:
        """Complete an election among servers that are looking for a leader."""
        self.settle()
        for server in reversed(servers):  # the winner first, so that it listens when its followers connect
            self.fire(server, "finalize")
        self.settle()

    def peer(self, server: NodeId) -> QuorumPeer:
        """Return a server's process."""
        process = self.processes[server]
        assert isinstance(process, QuorumPeer)
        return process

    def tree(self, server: NodeId = "s3") -> DataTree:
        """Return the znodes and sessions as a server has applied them."""
        return self.peer(server).history.tree

    def dial(self, server: NodeId, client: NodeId = "n1") -> Socket:
        """Open a TCP connection from a client to a server."""
        process = self.processes[client]
        assert isinstance(process, ScriptedProcess)
        connection = process.connections.open(server, CLIENT)
        self.flush(client)
        self.settle(among=(client, server))
        return Socket(self, client, connection)

    def open_session(self, server: NodeId, client: NodeId = "n1") -> Session:
        """Connect a client to a server with a new session."""
        socket = self.dial(server, client)
        socket.send(Connect(0, 0, TIMEOUT, last_zxid=0))
        return Session(socket)

    def resume_session(self, session: Session, server: NodeId) -> Session:
        """Resume a session on a new connection, without closing the old connection."""
        socket = self.dial(server, session.node)
        socket.send(session.resume_request())
        resumed = Session(socket)
        assert resumed.id == session.id
        return resumed


# A real client ----------------------------------------------------------------------------------


class Application:
    """A process that starts a client, and records the client's callbacks."""

    def __init__(
        self,
        client: type[ZooKeeperClient],
        host: Host,
        group: Group,
        parameters: ZooKeeperParameters,
        storage: object,
    ) -> None:
        self.handlers: dict[type, Handler] = {}
        self.states: list[str] = []
        self.events: list[WatchedEvent] = []
        self.late_replies: list[int] = []
        self.on_change: Callable[[], None] = lambda: None  # called after each change of state
        self.client = client(
            host, group.servers, parameters, self._on_state, self.events.append, self.late_replies.append
        )

    def start(self) -> None:
        """Connect to the first server."""
        self.client.connect()

    def _on_state(self, state: str) -> None:
        self.states.append(state)
        self.on_change()


def _with_scripted_servers(client: type[ZooKeeperClient]) -> ProtocolSpec:
    spec = with_clients("scripted-servers", "", partial(Application, client))
    contenders, servers = spec.roles
    scripted = replace(servers, create=ScriptedProcess, storage=EmptyStorage)
    return replace(spec, roles=(contenders, scripted), guarantees=(), releases_lock=False)


class ClientBench(ConnectionBench):
    """The client n1, which has asked the first of three servers for a session."""

    SESSION = 7
    PASSWORD = 1234

    def __init__(self, client: type[ZooKeeperClient] = ZooKeeperClient, **settings: Any) -> None:
        parameters = replace(ZooKeeperParameters(nodes=1, session_timeout=TIMEOUT), **settings)
        super().__init__(_with_scripted_servers(client), parameters)
        application = self.processes["n1"]
        assert isinstance(application, Application)
        self.application = application
        self.client = application.client
        self.settle()

    @property
    def server(self) -> Socket:
        """The server's end of the client's only open connection."""
        (outgoing,) = self.client.connections
        incoming = self.hosts[outgoing.peer].tcp.connections["n1", outgoing.id, False]
        return Socket(self, outgoing.peer, incoming)

    def grant_session(self, timeout_ns: int = TIMEOUT) -> None:
        """Answer the client's request to connect with the session `SESSION`."""
        self.server.take()
        self.server.send(Connected(self.SESSION, self.PASSWORD, timeout_ns))

    def timer(self, name: str) -> int | None:
        """Return the delay with which a timer of the client was set, or None if it is not running."""
        return self.delay("n1", name)

    def wait_for(self, timer: str) -> None:
        """Let the delay of a timer of the client pass, fire the timer, and deliver all messages."""
        self.pass_time(self.timer(timer) or 0)
        self.fire("n1", timer)
        self.settle()

    def lose_connection(self) -> None:
        """Let the server close the connection, and wait until the client has told its application."""
        self.server.close()
        if self.timer("cleanup") is not None:  # kazoo does not sleep
            self.wait_for("cleanup")

    def reconnect(self) -> None:
        """Let the server close the connection, and the client connect to the next server."""
        self.lose_connection()
        self.wait_for("connect")

    def call(self, *operation: object) -> list[tuple[str, object]]:
        """Make a call. Return a list to which its error and value will be added when it completes."""
        results: list[tuple[str, object]] = []
        self.client.call(operation, lambda error, value: results.append((error, value)))
        self.flush("n1")
        self.settle()
        return results

    def answer(self, value: object = None, error: str = "", zxid: int = 0) -> None:
        """Answer the only call that the server has received."""
        (call,) = self.server.take()
        self.server.send(Answer(call.xid, zxid, error, value))
