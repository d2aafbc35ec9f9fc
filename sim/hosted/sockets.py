"""Implements `socket`, `select` and the asyncio event loop on the simulated network.

This module plays the part of a node's kernel: name resolution, ports, buffers, and TCP as modelled by
`protocols.tcp`. Python's own socket files, event loop and transports run unmodified on top of it.
"""

from __future__ import annotations

import asyncio
import errno
import fcntl
import os
import select
import selectors
import socket
import threading
import zlib
from asyncio.selector_events import BaseSelectorEventLoop
from collections import deque
from collections.abc import Callable
from selectors import EVENT_READ as READ
from selectors import EVENT_WRITE as WRITE
from typing import TYPE_CHECKING, Any

from protocols.api import SECOND, Handler, NodeId, Refused, message
from protocols.tcp import (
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
from sim.hosted.scheduler import Program, program

if TYPE_CHECKING:
    from sim.engine.node import NodeHost

CONNECT_TIMEOUT_S = 127
"""The time after which an unanswered connection attempt fails on Linux (tcp_syn_retries = 6)."""
SEND_BUFFER_WRITES = 1000
"""The number of unacknowledged writes that fills the send buffer of a connection."""


@message
class Data:
    """The bytes of one write; empty for FIN. In a full trace, `line` is the source line that wrote them."""

    data: bytes
    line: str = ""


@message
class Datagram:
    """A UDP datagram."""

    port: int
    reply_port: int
    data: bytes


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
        if name in (None, "", "localhost", "127.0.0.1", "0.0.0.0", "::", "::1"):
            return (requester,)
        if name not in self._nodes:
            known = ", ".join(host for host in self._nodes if not host.startswith("10."))
            stdlib_patches.refuse(f"the host {name!r}", f"name it in `servers`; the known hosts are {known}")
        return self._nodes[name]


class NetworkStack:
    """The sockets, ports and connections of one program."""

    def __init__(self, host: NodeHost, owner: Program, names: Addresses) -> None:
        self.host, self.owner, self.names = host, owner, names
        self.files: dict[int, Socket] = {}
        self.ports: dict[tuple[int, int], Socket] = {}  # bound sockets, by type and port
        self.on_send: Callable[[str], None] = lambda node: None  # called for each TCP write
        trace = host._node.trace
        self.send_blocked = False  # a send buffer was found full
        self.digest, self.traced = trace.digest, trace.level == "full"
        notifying_host: Any = _NotifyingHost(host, owner)
        self.connections = Connections(notifying_host, self._delivered, self._lost, self._listens)
        self._close_error: type[Exception] | None = TimeoutError
        known = self.connections.handlers
        notifying: dict[type, Handler] = {
            **{kind: known[kind] for kind in (Opened, Segment)},
            **{kind: self._with_close_error(known[kind], error) for kind, error in _CLOSE_ERRORS.items()},
            Open: self._on_open,
            Datagram: self._on_datagram,
        }
        self.handlers: dict[type, Handler] = {
            **known,
            Acknowledged: self._on_acknowledged,
            **{kind: self._then_notify(handler) for kind, handler in notifying.items()},
        }

    def _then_notify(self, handler: Handler) -> Handler:
        def handle(source: NodeId, packet: Any) -> None:
            handler(source, packet)
            self.owner.notify()

        return handle

    def _on_acknowledged(self, source: NodeId, packet: Acknowledged) -> None:
        """Process an acknowledgement, and wake any thread that waits for buffer space."""
        self.connections.on_acknowledged(source, packet)
        if self.send_blocked:
            self.send_blocked = False
            self.owner.notify()

    def _with_close_error(self, handler: Handler, error: type[Exception] | None) -> Handler:
        """Wrap `handler` so that the connections that it closes fail with `error`."""

        def handle(source: NodeId, packet: Any) -> None:
            self._close_error = error
            handler(source, packet)
            self._close_error = TimeoutError

        return handle

    def _listens(self, port: str) -> bool:
        return (socket.SOCK_STREAM, int(port)) in self.ports

    def _on_open(self, source: NodeId, packet: Open) -> None:
        known = list(self.connections)
        self.connections.handlers[Open](source, packet)
        for connection in self.connections:
            if connection not in known:
                listener = self.ports[socket.SOCK_STREAM, int(packet.service)]
                accepted = Socket(stack=self)
                accepted.join(connection, int(packet.service), 32_768 + connection.id % 28_232)
                listener.backlog.append(accepted)

    def _delivered(self, connection: Connection, packet: Data) -> None:
        owner: Socket = connection.owner
        if owner.closed and packet.data:
            self.connections.close(connection)  # the socket is closed, so notify the peer
        elif packet.data:
            owner.inbox += packet.data
        else:
            owner.eof = True
            owner.release_if_finished()

    def _lost(self, connection: Connection) -> None:
        owner: Socket = connection.owner
        if self._close_error is not None and not owner.eof:
            owner.error = errno.ETIMEDOUT if self._close_error is TimeoutError else errno.ECONNRESET
            if not connection.opened and owner.error == errno.ECONNRESET:
                owner.error = errno.ECONNREFUSED
        elif not connection.opened:
            owner.error = errno.ECONNREFUSED
        owner.eof = True

    def _on_datagram(self, source: NodeId, packet: Datagram) -> None:
        receiver = self.ports.get((socket.SOCK_DGRAM, packet.port))
        if receiver is not None:
            receiver.datagrams.append((packet.data, (self.names.address[source], packet.reply_port)))


# The connections of a killed process are closed just like those of one that exited.
_CLOSE_ERRORS: dict[type, type[Exception] | None] = {
    Refused: None,
    Close: ConnectionError,
    Reset: ConnectionError,
}


class _NotifyingHost:
    """A host that notifies the program after each timer, since TCP timers can unblock its threads."""

    def __init__(self, host: NodeHost, owner: Program) -> None:
        self.host, self.owner = host, owner
        self.id, self.now, self.send, self.connect = host.id, host.now, host.send, host.connect
        self.attach = host.attach

    def timer(self, name: str, callback: Callable[[], None]) -> Any:
        def fire() -> None:
            callback()
            self.owner.notify()

        return self.host.timer(name, fire)


class Socket(socket.socket):
    """A subclass of `socket.socket` that replaces the methods implemented in C."""

    def __init__(
        self,
        family: int = -1,
        type: int = -1,
        proto: int = -1,
        fileno: int | None = None,
        *,
        stack: Any = None,
    ) -> None:
        if fileno is not None:
            stdlib_patches.refuse("a socket from a file descriptor", "pass the socket object instead")
        self._io_refs, self._closed = 0, False
        kind = socket.SOCK_STREAM if type == -1 else type & 0xF
        if family == socket.AF_INET6:
            raise OSError(errno.EAFNOSUPPORT, os.strerror(errno.EAFNOSUPPORT))  # as a machine without IPv6
        if kind not in (socket.SOCK_STREAM, socket.SOCK_DGRAM) or family not in (-1, socket.AF_INET):
            stdlib_patches.refuse("a socket that is neither TCP nor UDP", "use a TCP address in this test")
        self._kind, self._timeout_s = kind, socket.getdefaulttimeout()
        self.stack: NetworkStack = stack or program().stack
        self.connection: Connection | None = None
        self.inbox = bytearray()
        self.datagrams: deque[tuple[bytes, Any]] = deque()
        self.backlog: deque[Socket] = deque()
        self.other: Socket | None = None  # the other end of a socket pair
        self.port = self.peer_port = 0
        self.peer = ""
        self.eof = self.fin_sent = self.closed = False
        self.error = 0
        files = self.stack.files
        self._number = next(n for n in range(10, 1 << 20) if n not in files)
        files[self._number] = self

    def join(self, connection: Connection, port: int, peer_port: int) -> None:
        """Attach this socket to `connection`."""
        self.connection, connection.owner = connection, self
        self.port, self.peer, self.peer_port = port, connection.peer, peer_port

    # Properties and options ---------------------------------------------------------------------

    family = property(lambda self: socket.AF_INET)
    type = property(lambda self: socket.SocketKind(self._kind))
    proto = property(lambda self: 6 if self._kind == socket.SOCK_STREAM else 17)
    timeout = property(lambda self: self._timeout_s)

    def fileno(self) -> int:
        """Return the file descriptor, or -1 if the socket is closed."""
        return -1 if self.closed else self._number

    def settimeout(self, value: float | None) -> None:
        """Set the timeout in seconds. 0 makes the socket non-blocking, and None disables the timeout."""
        self._timeout_s = value

    def gettimeout(self) -> float | None:
        """Return the timeout in seconds."""
        return self._timeout_s

    def setblocking(self, flag: bool) -> None:
        """Make the socket blocking without a timeout, or non-blocking."""
        self._timeout_s = None if flag else 0.0

    def getblocking(self) -> bool:
        """Return whether the socket is blocking."""
        return self._timeout_s != 0

    def setsockopt(self, *_: Any) -> None:
        """Ignore the option. Connections always behave as with the Linux defaults."""

    def getsockopt(self, level: int, option: int, *_: Any) -> Any:
        """Return and clear the pending error for SO_ERROR. All other options are 0."""
        if option != socket.SO_ERROR:
            return 0
        error, self.error = self.error, 0
        return error

    def getsockname(self) -> Any:
        """Return the local address."""
        return self.stack.names.address[self.stack.host.id], self.port

    def getpeername(self) -> Any:
        """Return the remote address."""
        if self.other is not None:
            return self.getsockname()
        if not self.peer or (self.connection is not None and not self.connection.opened):
            raise OSError(errno.ENOTCONN, os.strerror(errno.ENOTCONN))
        return self.stack.names.address[self.peer], self.peer_port

    # Readiness ----------------------------------------------------------------------------------

    @property
    def readable(self) -> bool:
        """Whether `recv` or `accept` would not block."""
        return bool(self.inbox or self.eof or self.error or self.backlog or self.datagrams)

    @property
    def writable(self) -> bool:
        """Whether `send` would not block, or a pending connection attempt has finished."""
        connection = self.connection
        if connection is None or self.eof or self.error:
            return True
        if not connection.opened:
            return False
        self.stack.send_blocked |= connection.unacknowledged >= SEND_BUFFER_WRITES
        return connection.unacknowledged < SEND_BUFFER_WRITES

    def _wait(self, ready: Callable[[], bool]) -> None:
        if ready():
            return
        if self._timeout_s == 0:
            raise BlockingIOError(errno.EAGAIN, os.strerror(errno.EAGAIN))
        if not program().wait_until(ready, self._timeout_s):
            raise TimeoutError("timed out")

    def _raise_pending_error(self) -> None:
        if self.closed:
            raise OSError(errno.EBADF, os.strerror(errno.EBADF))
        if self.error:
            error, self.error = self.error, 0
            raise OSError(error, os.strerror(error))

    # Connecting ---------------------------------------------------------------------------------

    def connect(self, address: Any) -> None:
        """Connect to `address`. A non-blocking socket starts the attempt and raises EINPROGRESS."""
        self._raise_pending_error()
        stack = self.stack
        node, port = stack.names.find(address[0], stack.host.id)[0], int(address[1])
        self.peer, self.peer_port = node, port
        if self._kind == socket.SOCK_DGRAM:
            return
        if self.connection is None:
            connection = stack.connections.open(node, str(port))
            self.join(connection, 32_768 + connection.id % 28_232, port)
        if self._timeout_s == 0:
            raise BlockingIOError(errno.EINPROGRESS, os.strerror(errno.EINPROGRESS))
        seconds = CONNECT_TIMEOUT_S if self._timeout_s is None else min(CONNECT_TIMEOUT_S, self._timeout_s)
        if not program().wait_until(lambda: self.writable, seconds):
            assert self.connection is not None
            stack.connections.close(self.connection)
            if seconds == CONNECT_TIMEOUT_S:
                raise OSError(errno.ETIMEDOUT, os.strerror(errno.ETIMEDOUT))
            raise TimeoutError("timed out")
        self._raise_pending_error()

    def connect_ex(self, address: Any) -> int:
        """Like `connect`, but return the error number instead of raising."""
        try:
            self.connect(address)
        except OSError as error:
            return error.errno or errno.EAGAIN
        return 0

    def bind(self, address: Any) -> None:
        """Bind to a port of this node. Port 0 selects a free one."""
        port = int(address[1]) or next(
            p for p in range(50_000, 60_000) if (self._kind, p) not in self.stack.ports
        )
        if (self._kind, port) in self.stack.ports:
            raise OSError(errno.EADDRINUSE, os.strerror(errno.EADDRINUSE))
        self.port = port
        if self._kind == socket.SOCK_DGRAM:
            self.stack.ports[self._kind, port] = self

    def listen(self, backlog: int = 0) -> None:
        """Start accepting connections. The backlog is unlimited."""
        self.stack.ports[self._kind, self.port] = self

    def accept(self) -> tuple[socket.socket, Any]:
        """Return the next connection and its remote address."""
        self._wait(lambda: bool(self.backlog or self.closed))
        self._raise_pending_error()
        accepted = self.backlog.popleft()
        return accepted, accepted.getpeername()

    # Data ---------------------------------------------------------------------------------------

    def send(self, data: Any, flags: int = 0) -> int:
        """Send all of `data`, and return its length."""
        if self._kind == socket.SOCK_DGRAM:
            return self.sendto(data, (self.peer, self.peer_port))
        self._raise_pending_error()
        data = bytes(data)
        if self.other is not None:
            self.other.inbox += data
            self.stack.owner.notify()
            return len(data)
        if self.connection is None or self.fin_sent or not self.connection.is_open:
            raise BrokenPipeError(errno.EPIPE, os.strerror(errno.EPIPE))
        self._wait(lambda: self.writable)
        self._transmit(data)
        return len(data)

    def _transmit(self, data: bytes) -> None:
        stack, connection = self.stack, self.connection
        assert connection is not None
        if stack.digest is not None:
            stack.digest.add((zlib.crc32(data),))
        connection.send(Data(data, stdlib_patches.caller() if stack.traced else ""))
        if data:
            stack.on_send(connection.peer)

    def sendall(self, data: Any, flags: int = 0) -> None:
        """Send all of `data`."""
        self.send(data)

    def sendmsg(self, buffers: Any, *_: Any) -> int:
        """Send the concatenation of `buffers`."""
        return self.send(b"".join(buffers))

    def sendto(self, data: Any, *rest: Any) -> int:
        """Send a datagram."""
        address = rest[-1]
        if not self.port:
            self.bind(("", 0))
        stack = self.stack
        (node, *_) = stack.names.find(address[0], stack.host.id)
        stack.host.send(node, Datagram(int(address[1]), self.port, bytes(data)))
        return len(data)

    def recv(self, size: int, flags: int = 0) -> bytes:
        """Return up to `size` bytes, or no bytes at the end of the stream."""
        if self._kind == socket.SOCK_DGRAM:
            return self.recvfrom(size)[0]
        self._wait(lambda: self.readable)
        if not self.inbox:
            self._raise_pending_error()
        data = bytes(self.inbox[:size])
        if not flags & socket.MSG_PEEK:
            del self.inbox[:size]
        return data

    def recv_into(self, buffer: Any, nbytes: int = 0, flags: int = 0) -> int:
        """Receive into `buffer`, and return the number of bytes."""
        data = self.recv(nbytes or len(buffer), flags)
        buffer[: len(data)] = data
        return len(data)

    def recvfrom(self, size: int, flags: int = 0) -> tuple[bytes, Any]:
        """Return the next datagram and its source address."""
        self._wait(lambda: bool(self.datagrams))
        data, address = self.datagrams.popleft()
        return data[:size], address

    # Closing ------------------------------------------------------------------------------------

    def shutdown(self, how: int) -> None:
        """Shut down one or both directions of the connection."""
        if self.connection is None or not self.connection.is_open:
            raise OSError(errno.ENOTCONN, os.strerror(errno.ENOTCONN))
        if how != socket.SHUT_RD:
            self._send_fin()
        if how != socket.SHUT_WR:
            self.eof = True

    def _send_fin(self) -> None:
        if not self.fin_sent:
            self._transmit(b"")
            self.fin_sent = True
            self.release_if_finished()

    def release_if_finished(self) -> None:
        """Release the connection once both directions are closed."""
        if self.connection is not None and self.fin_sent and self.eof:
            self.stack.connections.close(self.connection)

    def _real_close(self, *_: Any) -> None:
        if self.closed:
            return
        self.closed = True
        self.stack.files.pop(self._number, None)
        self.stack.ports = {key: bound for key, bound in self.stack.ports.items() if bound is not self}
        if self.other is not None:
            self.other.eof = True
        elif self.connection is not None and self.connection.opened:
            self._send_fin()
        elif self.connection is not None:
            self.stack.connections.close(self.connection)
        self.stack.owner.notify()

    def detach(self) -> int:
        """Refuse, because a simulated file descriptor is useless without its socket."""
        stdlib_patches.refuse("socket.detach", "pass the socket object instead")


def _socketpair(*_: Any) -> tuple[Socket, Socket]:
    """Return two connected sockets. Programs use them to wake a thread that is blocked in `select`."""
    first, second = Socket(), Socket()
    first.other, second.other = second, first
    return first, second


# I/O multiplexing -------------------------------------------------------------------------------


def _file(file: Any) -> Socket:
    number = file if isinstance(file, int) else file.fileno()
    sock: Socket | None = program().stack.files.get(number)
    if sock is None:
        raise ValueError(f"Invalid file descriptor: {number}")
    return sock


def _select(read: Any, write: Any, error: Any, timeout: float | None = None) -> Any:
    """Implement `select.select`."""
    reading, writing = [(_file(file), file) for file in read], [(_file(file), file) for file in write]

    def ready() -> Any:
        selected: Any = [e for s, e in reading if s.readable], [e for s, e in writing if s.writable], []
        return selected if any(selected) else None

    return program().wait_until(ready, timeout) or ([], [], [])


class Poll:
    """Replaces `select.poll`."""

    def __init__(self) -> None:
        self._masks: dict[int, int] = {}

    def register(self, file: Any, mask: int = select.POLLIN | select.POLLOUT) -> None:
        """Watch `file` for the events in `mask`."""
        self._masks[file if isinstance(file, int) else file.fileno()] = mask

    modify = register

    def unregister(self, file: Any) -> None:
        """Stop watching `file`."""
        del self._masks[file if isinstance(file, int) else file.fileno()]

    def poll(self, timeout: float | None = None) -> list[tuple[int, int]]:
        """Return the ready descriptors and their events. `timeout` is in milliseconds."""
        read = [number for number, mask in self._masks.items() if mask & select.POLLIN]
        write = [number for number, mask in self._masks.items() if mask & select.POLLOUT]
        seconds = None if timeout is None or timeout < 0 else timeout / 1000
        readable, writable, _ = _select(read, write, [], seconds)
        events = {number: select.POLLIN for number in readable}
        for number in writable:
            events[number] = events.get(number, 0) | select.POLLOUT
        return list(events.items())


class Selector(selectors._BaseSelectorImpl):
    """Replaces `selectors.DefaultSelector`."""

    _fd_to_key: dict[int, selectors.SelectorKey]
    _idle_at = -1  # the program's notification count when nothing was last found ready

    def register(self, fileobj: Any, events: int, data: Any = None) -> Any:
        """Watch `fileobj` for `events`."""
        self._idle_at = -1
        return super().register(fileobj, events, data)

    def _ready(self) -> list[tuple[Any, int]]:
        selected: list[tuple[Any, int]] = []
        owner = program()
        if owner.notifications == self._idle_at:
            return selected
        files = owner.stack.files
        for number, key in self._fd_to_key.items():
            file, mask = files.get(number), key.events
            if file is not None:
                events = READ if mask & READ and file.readable else 0
                events |= WRITE if mask & WRITE and file.writable else 0
                if events:
                    selected.append((key, events))
        self._idle_at = -1 if selected else owner.notifications
        return selected

    def select(self, timeout: float | None = None) -> list[tuple[Any, int]]:
        """Return the ready keys and their events. `timeout` is in seconds."""
        return self._ready() if timeout == 0 else program().wait_until(self._ready, timeout)


class Loop(BaseSelectorEventLoop):
    """asyncio's own event loop, on a simulated selector."""

    def __init__(self) -> None:
        super().__init__(Selector())
        self._owner = program()

    def time(self) -> float:
        """Return the value of `time.monotonic`."""
        return (self._owner.now + stdlib_patches.UPTIME_NS) / SECOND

    async def getaddrinfo(self, host: Any, port: Any, **_: Any) -> Any:
        """Resolve a name directly. The standard implementation uses a worker thread."""
        return _addresses(host, port)

    def add_signal_handler(self, sig: int, callback: Any, *args: Any) -> None:  # type: ignore[override]
        """Register `callback` for the signal."""
        program().signals[sig] = lambda: self.call_soon_threadsafe(callback, *args)

    def remove_signal_handler(self, sig: int) -> bool:
        """Remove the handler of the signal, and return whether there was one."""
        return program().signals.pop(sig, None) is not None


def _refused(name: str) -> Any:
    return lambda *_, **__: stdlib_patches.refuse(f"loop.{name}", "use a TCP connection to a simulated node")


for _name in dir(Loop):
    if _name.startswith(("subprocess_", "create_unix_", "connect_read", "connect_write", "sendfile")):
        setattr(Loop, _name, _refused(_name))


class LoopPolicy:
    """The event loop policy: at most one loop for each thread. It also replaces uvloop's policy."""

    def get_event_loop(self) -> Any:
        """Return the loop of the calling thread. The main thread gets one on demand."""
        thread: Any = threading.current_thread()
        if getattr(thread, "event_loop", None) is None:
            if thread.name != "MainThread":
                raise RuntimeError(f"There is no current event loop in thread {thread.name!r}.")
            thread.event_loop = self.new_event_loop()
        return thread.event_loop

    def set_event_loop(self, loop: Any) -> None:
        """Set the loop of the calling thread."""
        thread: Any = threading.current_thread()
        thread.event_loop = loop

    def new_event_loop(self) -> Any:
        """Return a loop on simulated sockets."""
        return Loop()


def _addresses(host: Any, port: Any, *_: Any, **__: Any) -> list[Any]:
    stack = program().stack
    addresses = [stack.names.address[node] for node in stack.names.find(host, stack.host.id)]
    number = {"http": 80, "https": 443}.get(port, port) if isinstance(port, str) else port
    return [(socket.AF_INET, socket.SOCK_STREAM, 6, "", (address, int(number or 0))) for address in addresses]


def _host(address: str) -> str:
    name: str = program().stack.names.find(address, "")[0]
    return name


def install() -> None:
    """Replace the real sockets, selectors and event loop."""
    control = fcntl.fcntl
    stdlib_patches.replace_attribute(socket, "socket", Socket)
    stdlib_patches.replace_attribute(socket, "SocketType", Socket)
    stdlib_patches.replace_attribute(socket, "has_ipv6", False)
    stdlib_patches.patch(
        fcntl, "fcntl", lambda fd, *a: 0 if isinstance(fd, Socket) or fd >= 10 else control(fd, *a)
    )
    stdlib_patches.patch(select, "select", _select)
    stdlib_patches.patch(select, "poll", Poll)
    stdlib_patches.patch(
        select, "epoll", lambda *_: stdlib_patches.refuse("select.epoll", "use selectors.DefaultSelector")
    )
    for name in ("DefaultSelector", "PollSelector", "SelectSelector", "EpollSelector"):
        stdlib_patches.replace_attribute(selectors, name, Selector)
    asyncio.events._event_loop_policy = LoopPolicy()  # type: ignore[attr-defined]
    # A subclass defined in Python, so that `install_stable_hashes` can replace its hash.
    stdlib_patches.replace_attribute(
        asyncio.tasks, "Task", type("Task", (asyncio.Task,), {"__module__": "asyncio.tasks"})
    )
    stdlib_patches.patch(asyncio, "set_event_loop_policy", lambda policy: None)
    stdlib_patches.patch(socket, "socketpair", _socketpair)
    stdlib_patches.patch(socket, "getaddrinfo", _addresses)
    stdlib_patches.patch(socket, "gethostbyname", lambda host: _addresses(host, 0)[0][4][0])
    stdlib_patches.patch(socket, "gethostbyaddr", lambda address: (_host(address), [], [address]))
    stdlib_patches.patch(socket, "getnameinfo", lambda at, flags: (_host(at[0]), str(at[1])))
