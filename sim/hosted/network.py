"""The network stack of a node's kernel: names, ports, buffers, and TCP as `protocols.tcp` models it.

It keeps working while the process is paused. The rules for keep-alive and TCP_USER_TIMEOUT are those of
Linux (tcp(7), net/ipv4/tcp_timer.c).
"""

from __future__ import annotations

import errno
import socket
import zlib
from collections import deque
from collections.abc import Callable
from itertools import count
from typing import TYPE_CHECKING, Any

from protocols.api import MS, SECOND, Handler, NodeId, Refused, message
from protocols.tcp import (
    MINIMUM_RTO,
    Acknowledged,
    Close,
    Connection,
    Connections,
    Open,
    Opened,
    Reset,
    Segment,
)
from sim.hosted import stdlib_patches
from sim.hosted.describe import describe
from sim.hosted.scheduler import Program, SteadyTimer

if TYPE_CHECKING:
    from sim.engine.node import NodeHost

CONNECT_TIMEOUT_NS = 127 * SECOND
"""The time after which an unanswered connection attempt fails on Linux (tcp_syn_retries = 6)."""
FIRST_RETRANSMISSION_NS = 2 * MINIMUM_RTO
"""TCP_USER_TIMEOUT counts from the first retransmission, which follows a tail loss probe."""
SEND_BUFFER_WRITES = 1000
"""The number of unacknowledged writes that fills the send buffer of a connection."""
FIRST_FD = 512
"""The lowest descriptor of a socket or pipe. Those of files are real, and lower."""
LOOPBACK, ANY_ADDRESS = "127.0.0.1", "0.0.0.0"
KEEPALIVE = socket.SOL_SOCKET, socket.SO_KEEPALIVE
KEEPIDLE, KEEPINTVL, KEEPCNT, USER_TIMEOUT = (
    (socket.IPPROTO_TCP, option)
    for option in (socket.TCP_KEEPIDLE, socket.TCP_KEEPINTVL, socket.TCP_KEEPCNT, socket.TCP_USER_TIMEOUT)
)
DEFAULT_OPTIONS: dict[tuple[int, int], Any] = {
    KEEPALIVE: 0,
    KEEPIDLE: 7200,
    KEEPINTVL: 75,
    KEEPCNT: 9,
    USER_TIMEOUT: 0,
}


@message
class Data:
    """The bytes of one write; empty for FIN.

    In a full trace, `line` is the source line that wrote them, and `text` is their description.
    """

    data: bytes
    line: str = ""
    text: str = ""

    @property
    def label(self) -> str:
        """The request or the reply in the language of the program, for traces."""
        return self.text or describe(self.data)


@message
class Datagram:
    """A UDP datagram."""

    port: int
    reply_port: int
    data: bytes

    @property
    def label(self) -> str:
        """The content, for traces."""
        return describe(self.data) if self.data else "0 bytes"


class Addresses:
    """Name resolution. Each node has the address 10.0.0.N, and servers also have their host names."""

    def __init__(self, nodes: tuple[NodeId, ...], servers: dict[str, tuple[NodeId, ...]]) -> None:
        self.address = {node: f"10.0.0.{number}" for number, node in enumerate(nodes, 1)}
        self._nodes: dict[str, tuple[NodeId, ...]] = {
            address: (node,) for node, address in self.address.items()
        }
        self._nodes |= {node: (node,) for node in nodes} | servers

    def number(self, node: NodeId) -> int:
        """Return the last octet of the node's address."""
        return int(self.address[node].rpartition(".")[2])

    def find(self, name: Any, requester: NodeId) -> tuple[NodeId, ...]:
        """Resolve a host name or address to nodes. Loopback addresses resolve to `requester`."""
        name = name.decode() if isinstance(name, bytes) else name
        if name in (None, "", ANY_ADDRESS, "::") or is_loopback(name):
            return (requester,)
        if name not in self._nodes and ".svc" in name:  # as in redis.default.svc.cluster.local
            name = name.partition(".")[0]
        if name not in self._nodes:
            known = ", ".join(host for host in self._nodes if not host.startswith("10."))
            stdlib_patches.refuse(f"the host {name!r}", f"name it in `servers`; the known hosts are {known}")
        return self._nodes[name]


def is_loopback(name: Any) -> bool:
    """Return whether a host name or address means the loopback interface."""
    return name in ("localhost", "::1") or str(name).startswith("127.")


class Endpoint:
    """What the kernel has of a socket, or of one end of a pipe."""

    def __init__(self, stack: NetworkStack, kind: int = socket.SOCK_STREAM) -> None:
        self.stack, self.kind = stack, kind
        self.options = dict(DEFAULT_OPTIONS)
        self.connection: Connection | None = None
        self.inbox = bytearray()
        self.datagrams: deque[tuple[bytes, Any]] = deque()
        self.backlog: deque[Endpoint] = deque()
        self.other: Endpoint | None = None  # the other end of a socket pair or pipe
        self.address, self.port, self.peer, self.peer_port = ANY_ADDRESS, 0, "", 0
        self.blocking = True
        self.listening = self.eof = self.read_shut = self.fin_sent = self.closed = False
        self.broken = False  # sending fails with EPIPE
        self.aborts = False  # closing resets the connection (SO_LINGER with a time of 0)
        self.error = 0
        self.references = 0  # descriptors, and calls that are blocked on it
        self._statements: dict[bytes, str] = {}  # the SQL of prepared statements, for traces
        self.heard_at_ns = self._probed_at_ns = self._probes = 0

    def join(self, connection: Connection, port: int, peer_port: int) -> None:
        """Attach this endpoint to `connection`."""
        self.connection, connection.owner = connection, self
        self.port, self.peer, self.peer_port = port, connection.peer, peer_port
        self.heard_at_ns = self.stack.host.now()
        self.watch()

    @property
    def readable(self) -> bool:
        """Whether `recv` or `accept` would not block."""
        return bool(self.inbox or self.eof or self.read_shut or self.error or self.backlog or self.datagrams)

    @property
    def writable(self) -> bool:
        """Whether `send` would not block, or a pending connection attempt has finished."""
        connection = self.connection
        if connection is None or not connection.is_open:
            return not self.listening
        if not connection.opened:
            return False
        is_full = connection.unacknowledged >= SEND_BUFFER_WRITES
        self.stack.send_blocked |= is_full
        return not is_full

    def transmit(self, data: bytes) -> None:
        """Send bytes to the other end, or FIN if there are none."""
        stack, connection = self.stack, self.connection
        if self.other is not None:
            self.other.inbox += data
            self.other.eof |= not data
            stack.owner.notify()
        elif connection is not None and connection.is_open:
            if stack.digest is not None:
                stack.digest.add((zlib.crc32(data),))
            if stack.traced:
                connection.send(Data(data, stdlib_patches.caller(), describe(data, self._statements)))
            else:
                connection.send(Data(data))
            if self.options[USER_TIMEOUT]:
                self.watch()
            if data:
                stack.on_send(connection.peer)
        else:
            self.broken = True  # the peer has closed the connection, and answers this write with a reset

    def send_fin(self) -> None:
        """End the outgoing stream."""
        if not self.fin_sent:
            self.fin_sent = self.broken = True
            self.transmit(b"")

    def release_if_finished(self) -> None:
        """Release the connection once both directions are closed and everything has arrived."""
        if self.connection is not None and self.fin_sent and self.eof and not self.connection.unacknowledged:
            self.stack.connections.close(self.connection)

    def abort(self, error: int) -> None:
        """Reset the connection, and fail with `error`."""
        connection = self.connection
        if connection is not None and connection.is_open:
            self.stack.connections._forget(connection)
            self.stack.host.send(connection.peer, Reset(connection.id, connection.opener))
        self.error, self.eof, self.broken = error, True, True

    def stop_listening(self) -> None:
        """Free the port, and reset the connections that were not accepted."""
        self.listening = False
        if self.stack.ports.get((self.kind, self.port)) is self:
            del self.stack.ports[self.kind, self.port]
        while self.backlog:
            self.backlog.popleft().abort(0)

    def release(self) -> None:
        """Drop a reference, and close the endpoint if it was the last."""
        self.references -= 1
        if self.references:
            return
        self.closed = True
        self.stop_listening()
        if self.other is not None:
            self.other.broken = True
        if self.connection is not None and (self.inbox or self.aborts or not self.connection.opened):
            self.abort(0)
        else:
            self.send_fin()

    # Timeouts -----------------------------------------------------------------------------------

    def watch(self) -> None:
        """Have `check` called when the next timeout or keep-alive probe is due."""
        if (due_ns := self._due_ns()) is not None:
            self.stack.watch(self, due_ns)

    def _due_ns(self) -> int | None:
        connection, options = self.connection, self.options
        if connection is None or not connection.is_open:
            return None
        limit_ns: int = options[USER_TIMEOUT] * MS
        if not connection.opened:
            return self.heard_at_ns + min(limit_ns or CONNECT_TIMEOUT_NS, CONNECT_TIMEOUT_NS)
        if connection.unacknowledged:
            return connection._sent_at + FIRST_RETRANSMISSION_NS + limit_ns if limit_ns else None
        if not options[KEEPALIVE]:
            return None
        if self._probes:
            return int(self._probed_at_ns + options[KEEPINTVL] * SECOND)
        return int(self.heard_at_ns + options[KEEPIDLE] * SECOND)

    def heard(self) -> None:
        """Note that the peer has answered."""
        self.heard_at_ns, self._probes = self.stack.host.now(), 0
        if self.options[KEEPALIVE]:
            self.watch()

    def check(self) -> None:
        """Give the connection up, or send a keep-alive probe, if that is due."""
        connection, due_ns, now_ns = self.connection, self._due_ns(), self.stack.host.now()
        if connection is not None and due_ns is not None and due_ns <= now_ns:
            if limit_ns := self.options[USER_TIMEOUT] * MS:  # it replaces the number of probes
                exhausted = self._probes and now_ns - self.heard_at_ns >= limit_ns
            else:
                exhausted = self._probes >= self.options[KEEPCNT]
            if exhausted or connection.unacknowledged or not connection.opened:
                self.abort(errno.ETIMEDOUT)
            else:
                self._probes, self._probed_at_ns = self._probes + 1, now_ns
                # As in TCP, a probe is a segment from the past, which the peer acknowledges and discards.
                probe = Segment(connection.id, connection.opener, -1, Data(b"", text="keep-alive probe"))
                self.stack.host.send(connection.peer, probe)
        self.watch()


class NetworkStack:
    """The sockets, ports and connections of one program. Implements `protocols.api.Transport`."""

    def __init__(self, host: NodeHost, owner: Program, names: Addresses) -> None:
        self.host, self.owner, self.names = host, owner, names
        self.files: dict[int, Endpoint] = {}
        self.ports: dict[tuple[int, int], Endpoint] = {}  # bound sockets, by type and port
        self.on_send: Callable[[str], None] = lambda node: None  # called for each TCP write
        self.on_acknowledged: Callable[[], None] = lambda: None
        self.send_blocked = False  # a send buffer was found full
        self.digest, self.traced = host._node.trace.digest, host._node.trace.level == "full"
        self._source = ""  # of the connection request that is being handled
        self._close_error = errno.ETIMEDOUT  # of the connections that end now; 0 for an orderly end
        self._watched: dict[Endpoint, None] = {}
        self._check_at_ns: int | None = None
        self._check_timer = SteadyTimer(host._node, "tcp timeouts", self._check, in_kernel=True)
        kernel: Any = _KernelHost(host, owner)
        self.connections = Connections(kernel, self._delivered, self._lost, self._listens)
        self.timer, self.resets = self.connections.timer, self.connections.resets
        host.attach(self)
        self.handlers: dict[type, Handler] = {
            **dict.fromkeys(self.connections.handlers, self._on_control),
            Segment: self._on_segment,
            Acknowledged: self._on_acknowledged,
            Datagram: self._on_datagram,
        }

    def open(self, endpoint: Endpoint) -> int:
        """Return a new descriptor for an endpoint."""
        fd = next(number for number in count(FIRST_FD) if number not in self.files)
        self.files[fd] = endpoint
        endpoint.references += 1
        return fd

    def pair(self) -> tuple[int, int]:
        """Return the descriptors of two connected endpoints."""
        first, second = Endpoint(self), Endpoint(self)
        first.other, second.other = second, first
        return self.open(first), self.open(second)

    @property
    def is_drained(self) -> bool:
        """Whether everything that was sent has arrived."""
        return not any(connection.unacknowledged for connection in self.connections)

    def retransmit_while_paused(self) -> None:
        """Do nothing, because a pause does not divert the timers of this stack."""

    def while_paused(self) -> Callable[[NodeId, Any], bool]:
        """Return a handler that treats packets as always. The threads that they wake run after the pause."""

        def handle(source: NodeId, packet: Any) -> bool:
            handler = self.handlers.get(type(packet))
            if handler is not None:
                handler(source, packet)
            return handler is None

        return handle

    def watch(self, endpoint: Endpoint, due_ns: int) -> None:
        """Call the endpoint's `check` no later than `due_ns` on the local clock."""
        self._watched[endpoint] = None
        if self._check_at_ns is None or due_ns < self._check_at_ns:
            self._check_at_ns = due_ns
            self._check_timer.set(max(0, due_ns - self.host.now()))

    def _check(self) -> None:
        watched, self._watched, self._check_at_ns = self._watched, {}, None
        for endpoint in watched:
            endpoint.check()
        self.owner.notify()

    # Packets ------------------------------------------------------------------------------------

    def _endpoint(self, source: NodeId, id: int, from_opener: bool) -> Endpoint | None:
        connection = self.connections._table(not from_opener).get((source, id))
        return None if connection is None else connection.owner

    def _on_segment(self, source: NodeId, packet: Segment) -> None:
        self.connections.on_segment(source, packet)
        if endpoint := self._endpoint(source, packet.connection, packet.from_opener):
            endpoint.heard()
        self.owner.notify()

    def _on_acknowledged(self, source: NodeId, packet: Acknowledged) -> None:
        self.connections.on_acknowledged(source, packet)
        if endpoint := self._endpoint(source, packet.connection, packet.from_opener):
            endpoint.heard()
            endpoint.release_if_finished()
        self.on_acknowledged()
        if self.send_blocked or endpoint is None:
            self.send_blocked = False
            self.owner.notify()

    def _on_control(self, source: NodeId, packet: Any) -> None:
        """Handle a packet that opens or ends connections."""
        # The kernel closes the connections of a killed process just like those of one that exited.
        self._source, self._close_error = source, 0 if type(packet) in (Close, Refused) else errno.ECONNRESET
        self.connections.handlers[type(packet)](source, packet)
        self._close_error = errno.ETIMEDOUT
        if type(packet) is Open:
            connection = self.connections._table(False).get((source, packet.connection))
            if connection is not None and connection.owner is None:
                self._accept(connection, self.ports[socket.SOCK_STREAM, int(packet.service)])
        elif type(packet) is Opened and (endpoint := self._endpoint(source, packet.connection, False)):
            endpoint.heard()
        self.owner.notify()

    def _listens(self, port: str) -> bool:
        listener = self.ports.get((socket.SOCK_STREAM, int(port)))
        if listener is None or not listener.listening:
            return False
        return self._source == self.host.id or listener.address != LOOPBACK

    def _accept(self, connection: Connection, listener: Endpoint) -> None:
        accepted = Endpoint(self)
        accepted.options, accepted.address = dict(listener.options), listener.address
        accepted.join(connection, listener.port, ephemeral_port(connection))
        listener.backlog.append(accepted)

    def _delivered(self, connection: Connection, packet: Data) -> None:
        owner: Endpoint = connection.owner
        if owner.closed and packet.data:
            owner.abort(0)
        elif packet.data:
            owner.inbox += packet.data
            stdlib_patches.last_sender = packet.line
        else:
            owner.eof = True
            owner.release_if_finished()

    def _lost(self, connection: Connection) -> None:
        owner: Endpoint = connection.owner
        if not connection.opened:
            owner.abort(errno.ETIMEDOUT if self._close_error == errno.ETIMEDOUT else errno.ECONNREFUSED)
        elif self._close_error:
            owner.abort(0 if owner.eof else self._close_error)
        owner.eof = True

    def _on_datagram(self, source: NodeId, packet: Datagram) -> None:
        receiver = self.ports.get((socket.SOCK_DGRAM, packet.port))
        if receiver is not None and (source == self.host.id or receiver.address != LOOPBACK):
            receiver.datagrams.append((packet.data, (self.names.address[source], packet.reply_port)))
            self.owner.notify()


def ephemeral_port(connection: Connection) -> int:
    """Return the port of the side that opened a connection, from Linux's range for them."""
    return 32_768 + connection.id % 28_232


class _KernelHost:
    """The host of the connections: their timer ignores pauses, and can unblock the program's threads."""

    def __init__(self, host: NodeHost, owner: Program) -> None:
        self.host, self.owner = host, owner
        self.id, self.now, self.send, self.connect = host.id, host.now, host.send, host.connect

    def attach(self, connections: Connections) -> None:
        """Do nothing, because the `NetworkStack` attaches itself."""

    def timer(self, name: str, callback: Callable[[], None]) -> Any:
        def fire() -> None:
            callback()
            self.owner.notify()

        return SteadyTimer(self.host._node, name, fire, in_kernel=True)
