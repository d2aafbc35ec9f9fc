"""`socket`, `select` and asyncio's loop on the simulated network.

What a node's kernel does: names, listening ports, buffers, and TCP as `protocols.tcp` has it. On top
run Python's own `socket` files, event loop and transports, as they are.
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

CONNECT_S = 127
"""Linux, tcp_syn_retries = 6: a connection that nobody answers fails after this time."""
FULL = 1000
"""So many writes without an acknowledgement fill the buffer of a connection."""


@message
class Data:
    """What one write gave to a connection; nothing: its end (FIN). `line` made it, in a full trace."""

    data: bytes
    line: str = ""


@message
class Datagram:
    """A UDP datagram."""

    port: int
    reply_port: int
    data: bytes


class Names:
    """Addresses: every node has one, 10.0.0.N; a server is found by the name that the test gives it."""

    def __init__(self, nodes: tuple[NodeId, ...], servers: dict[str, tuple[NodeId, ...]]) -> None:
        self.address = {node: f"10.0.0.{number}" for number, node in enumerate(nodes, 1)}
        self._nodes: dict[str, tuple[NodeId, ...]] = {
            address: (node,) for node, address in self.address.items()
        }
        self._nodes |= {node: (node,) for node in nodes} | servers

    def number(self, node: NodeId) -> int:
        """Return the last part of its address."""
        return int(self.address[node].rpartition(".")[2])

    def find(self, name: Any, who: NodeId) -> tuple[NodeId, ...]:
        """Return the nodes that `name` means to `who`."""
        name = name.decode() if isinstance(name, bytes) else name
        if name in (None, "", "localhost", "127.0.0.1", "0.0.0.0", "::", "::1"):
            return (who,)
        if name not in self._nodes:
            known = ", ".join(each for each in self._nodes if not each.startswith("10."))
            stdlib_patches.refuse(f"the host {name!r}", f"name it in `servers`; this world has {known}")
        return self._nodes[name]


class Wire:
    """The sockets of one program, and what its machine's kernel keeps for them."""

    def __init__(self, host: NodeHost, owner: Program, names: Names) -> None:
        self.host, self.owner, self.names = host, owner, names
        self.files: dict[int, Socket] = {}
        self.ports: dict[tuple[int, int], Socket] = {}  # by type and port: what is bound there
        self.said: Callable[[str], None] = lambda node: None  # told of each write to another node
        trace = host._node.trace
        self.stuck = False  # a connection has been full
        self.digest, self.traced = trace.digest, trace.level == "full"
        in_turns: Any = _InTurns(host, owner)
        self.connections = Connections(in_turns, self._delivered, self._lost, self._listens)
        self._ending: type[Exception] | None = TimeoutError
        known = self.connections.handlers
        changing: dict[type, Handler] = {
            **{kind: known[kind] for kind in (Opened, Segment)},
            **{kind: self._ended_by(known[kind], error) for kind, error in _ENDINGS.items()},
            Open: self._on_open,
            Datagram: self._on_datagram,
        }
        self.handlers: dict[type, Handler] = {
            **known,
            Acknowledged: self._on_acknowledged,
            **{kind: self._then_turn(handler) for kind, handler in changing.items()},
        }

    def _then_turn(self, handler: Handler) -> Handler:
        def handle(source: NodeId, each: Any) -> None:
            handler(source, each)
            self.owner.arrived()

        return handle

    def _on_acknowledged(self, source: NodeId, each: Acknowledged) -> None:
        """Go on with what waits to write, if anything does."""
        self.connections.on_acknowledged(source, each)
        if self.stuck:
            self.stuck = False
            self.owner.arrived()

    def _ended_by(self, handler: Handler, error: type[Exception] | None) -> Handler:
        """Let connections that end in this handler say why."""

        def handle(source: NodeId, each: Any) -> None:
            self._ending = error
            handler(source, each)
            self._ending = TimeoutError

        return handle

    def _listens(self, port: str) -> bool:
        return (socket.SOCK_STREAM, int(port)) in self.ports

    def _on_open(self, source: NodeId, each: Open) -> None:
        known = list(self.connections)
        self.connections.handlers[Open](source, each)
        for connection in self.connections:
            if connection not in known:
                listener = self.ports[socket.SOCK_STREAM, int(each.service)]
                accepted = Socket(wire=self)
                accepted.join(connection, int(each.service), 32_768 + connection.id % 28_232)
                listener.backlog.append(accepted)

    def _delivered(self, connection: Connection, each: Data) -> None:
        owner: Socket = connection.owner
        if owner.closed and each.data:
            self.connections.close(connection)  # nobody will read it: the peer is told
        elif each.data:
            owner.inbox += each.data
        else:
            owner.ended = True
            owner.part()

    def _lost(self, connection: Connection) -> None:
        owner: Socket = connection.owner
        if self._ending is not None and not owner.ended:
            owner.error = errno.ETIMEDOUT if self._ending is TimeoutError else errno.ECONNRESET
            if not connection.opened and owner.error == errno.ECONNRESET:
                owner.error = errno.ECONNREFUSED
        elif not connection.opened:
            owner.error = errno.ECONNREFUSED
        owner.ended = True

    def _on_datagram(self, source: NodeId, each: Datagram) -> None:
        receiver = self.ports.get((socket.SOCK_DGRAM, each.port))
        if receiver is not None:
            receiver.letters.append((each.data, (self.names.address[source], each.reply_port)))


# A killed process closes its connections like one that has ended.
_ENDINGS: dict[type, type[Exception] | None] = {Refused: None, Close: ConnectionError, Reset: ConnectionError}


class _InTurns:
    """A host whose timers are followed by a turn of the program."""

    def __init__(self, host: NodeHost, owner: Program) -> None:
        self.host, self.owner = host, owner
        self.id, self.now, self.send, self.connect = host.id, host.now, host.send, host.connect

    def timer(self, name: str, callback: Callable[[], None]) -> Any:
        def ring() -> None:
            callback()
            self.owner.arrived()

        return self.host.timer(name, ring)


class Socket(socket.socket):
    """A socket of a program: Python's own class, with the parts replaced that C does."""

    def __init__(
        self,
        family: int = -1,
        type: int = -1,
        proto: int = -1,
        fileno: int | None = None,
        *,
        wire: Any = None,
    ) -> None:
        if fileno is not None:
            stdlib_patches.refuse("a socket from a file number", "hand over the socket itself")
        self._io_refs, self._closed = 0, False
        kind = socket.SOCK_STREAM if type == -1 else type & 0xF
        if family == socket.AF_INET6:
            raise OSError(errno.EAFNOSUPPORT, os.strerror(errno.EAFNOSUPPORT))  # as a machine without IPv6
        if kind not in (socket.SOCK_STREAM, socket.SOCK_DGRAM) or family not in (-1, socket.AF_INET):
            stdlib_patches.refuse("a socket that is neither TCP nor UDP", "use a TCP address in this test")
        self._kind, self._seconds = kind, socket.getdefaulttimeout()
        self.wire: Wire = wire or program().wire
        self.connection: Connection | None = None
        self.inbox = bytearray()
        self.letters: deque[tuple[bytes, Any]] = deque()
        self.backlog: deque[Socket] = deque()
        self.other: Socket | None = None  # of a pair
        self.port = self.peer_port = 0
        self.peer = ""
        self.ended = self.said_end = self.closed = False
        self.error = 0
        files = self.wire.files
        self._number = next(n for n in range(10, 1 << 20) if n not in files)
        files[self._number] = self

    def join(self, connection: Connection, port: int, peer_port: int) -> None:
        """Be one end of `connection`."""
        self.connection, connection.owner = connection, self
        self.port, self.peer, self.peer_port = port, connection.peer, peer_port

    # What it is ---------------------------------------------------------------------------------

    family = property(lambda self: socket.AF_INET)
    type = property(lambda self: socket.SocketKind(self._kind))
    proto = property(lambda self: 6 if self._kind == socket.SOCK_STREAM else 17)
    timeout = property(lambda self: self._seconds)

    def fileno(self) -> int:
        """Return its number, -1 when closed."""
        return -1 if self.closed else self._number

    def settimeout(self, value: float | None) -> None:
        """Wait no longer than this; 0: do not wait."""
        self._seconds = value

    def gettimeout(self) -> float | None:
        """Return how long it waits."""
        return self._seconds

    def setblocking(self, flag: bool) -> None:
        """Wait for ever, or not at all."""
        self._seconds = None if flag else 0.0

    def getblocking(self) -> bool:
        """Return whether it waits."""
        return self._seconds != 0

    def setsockopt(self, *_: Any) -> None:
        """Change nothing: what TCP does when nobody answers is that of Linux without options."""

    def getsockopt(self, level: int, option: int, *_: Any) -> Any:
        """Return the error of a connection that failed, once; everything else is 0."""
        if option != socket.SO_ERROR:
            return 0
        error, self.error = self.error, 0
        return error

    def getsockname(self) -> Any:
        """Return the own address."""
        return self.wire.names.address[self.wire.host.id], self.port

    def getpeername(self) -> Any:
        """Return that of the other end."""
        if self.other is not None:
            return self.getsockname()
        if not self.peer or (self.connection is not None and not self.connection.opened):
            raise OSError(errno.ENOTCONN, os.strerror(errno.ENOTCONN))
        return self.wire.names.address[self.peer], self.peer_port

    # Whether it would wait ----------------------------------------------------------------------

    @property
    def readable(self) -> bool:
        """Whether `recv` or `accept` would not wait."""
        return bool(self.inbox or self.ended or self.error or self.backlog or self.letters)

    @property
    def writable(self) -> bool:
        """Whether `send` would not wait, or a connection under way is decided."""
        connection = self.connection
        if connection is None or self.ended or self.error:
            return True
        if not connection.opened:
            return False
        self.wire.stuck |= connection.unacknowledged >= FULL
        return connection.unacknowledged < FULL

    def _wait(self, ready: Callable[[], bool]) -> None:
        if ready():
            return
        if self._seconds == 0:
            raise BlockingIOError(errno.EAGAIN, os.strerror(errno.EAGAIN))
        if not program().until(ready, self._seconds):
            raise TimeoutError("timed out")

    def _fail(self) -> None:
        if self.closed:
            raise OSError(errno.EBADF, os.strerror(errno.EBADF))
        if self.error:
            error, self.error = self.error, 0
            raise OSError(error, os.strerror(error))

    # Connecting ---------------------------------------------------------------------------------

    def connect(self, address: Any) -> None:
        """Connect, or begin to."""
        self._fail()
        wire = self.wire
        node, port = wire.names.find(address[0], wire.host.id)[0], int(address[1])
        self.peer, self.peer_port = node, port
        if self._kind == socket.SOCK_DGRAM:
            return
        if self.connection is None:
            connection = wire.connections.open(node, str(port))
            self.join(connection, 32_768 + connection.id % 28_232, port)
        if self._seconds == 0:
            raise BlockingIOError(errno.EINPROGRESS, os.strerror(errno.EINPROGRESS))
        seconds = CONNECT_S if self._seconds is None else min(CONNECT_S, self._seconds)
        if not program().until(lambda: self.writable, seconds):
            assert self.connection is not None
            wire.connections.close(self.connection)
            if seconds == CONNECT_S:
                raise OSError(errno.ETIMEDOUT, os.strerror(errno.ETIMEDOUT))
            raise TimeoutError("timed out")
        self._fail()

    def connect_ex(self, address: Any) -> int:
        """Do the same; return the error."""
        try:
            self.connect(address)
        except OSError as error:
            return error.errno or errno.EAGAIN
        return 0

    def bind(self, address: Any) -> None:
        """Take a port of this node."""
        port = int(address[1]) or next(
            p for p in range(50_000, 60_000) if (self._kind, p) not in self.wire.ports
        )
        if (self._kind, port) in self.wire.ports:
            raise OSError(errno.EADDRINUSE, os.strerror(errno.EADDRINUSE))
        self.port = port
        if self._kind == socket.SOCK_DGRAM:
            self.wire.ports[self._kind, port] = self

    def listen(self, backlog: int = 0) -> None:
        """Take connections from now on."""
        self.wire.ports[self._kind, self.port] = self

    def accept(self) -> tuple[socket.socket, Any]:
        """Return the next connection, and where it is from."""
        self._wait(lambda: bool(self.backlog or self.closed))
        self._fail()
        accepted = self.backlog.popleft()
        return accepted, accepted.getpeername()

    # Data ---------------------------------------------------------------------------------------

    def send(self, data: Any, flags: int = 0) -> int:
        """Hand data to the network."""
        if self._kind == socket.SOCK_DGRAM:
            return self.sendto(data, (self.peer, self.peer_port))
        self._fail()
        data = bytes(data)
        if self.other is not None:
            self.other.inbox += data
            self.wire.owner.arrived()
            return len(data)
        if self.connection is None or self.said_end or not self.connection.is_open:
            raise BrokenPipeError(errno.EPIPE, os.strerror(errno.EPIPE))
        self._wait(lambda: self.writable)
        self._say(data)
        return len(data)

    def _say(self, data: bytes) -> None:
        wire, connection = self.wire, self.connection
        assert connection is not None
        if wire.digest is not None:
            wire.digest.add((zlib.crc32(data),))
        connection.send(Data(data, stdlib_patches.caller() if wire.traced else ""))
        if data:
            wire.said(connection.peer)

    def sendall(self, data: Any, flags: int = 0) -> None:
        """Hand over all of it."""
        self.send(data)

    def sendmsg(self, buffers: Any, *_: Any) -> int:
        """Hand over several pieces."""
        return self.send(b"".join(buffers))

    def sendto(self, data: Any, *rest: Any) -> int:
        """Send a datagram."""
        address = rest[-1]
        if not self.port:
            self.bind(("", 0))
        wire = self.wire
        (node, *_) = wire.names.find(address[0], wire.host.id)
        wire.host.send(node, Datagram(int(address[1]), self.port, bytes(data)))
        return len(data)

    def recv(self, size: int, flags: int = 0) -> bytes:
        """Return what came; nothing at the end of the connection."""
        if self._kind == socket.SOCK_DGRAM:
            return self.recvfrom(size)[0]
        self._wait(lambda: self.readable)
        if not self.inbox:
            self._fail()
        data = bytes(self.inbox[:size])
        if not flags & socket.MSG_PEEK:
            del self.inbox[:size]
        return data

    def recv_into(self, buffer: Any, nbytes: int = 0, flags: int = 0) -> int:
        """Put what came into a buffer."""
        data = self.recv(nbytes or len(buffer), flags)
        buffer[: len(data)] = data
        return len(data)

    def recvfrom(self, size: int, flags: int = 0) -> tuple[bytes, Any]:
        """Return a datagram, and where it is from."""
        self._wait(lambda: bool(self.letters))
        data, address = self.letters.popleft()
        return data[:size], address

    # The end ------------------------------------------------------------------------------------

    def shutdown(self, how: int) -> None:
        """Say that nothing more will be sent."""
        if self.connection is None or not self.connection.is_open:
            raise OSError(errno.ENOTCONN, os.strerror(errno.ENOTCONN))
        if how != socket.SHUT_RD:
            self._say_end()
        if how != socket.SHUT_WR:
            self.ended = True

    def _say_end(self) -> None:
        if not self.said_end:
            self._say(b"")
            self.said_end = True
            self.part()

    def part(self) -> None:
        """Forget the connection once both ends have said that it is over."""
        if self.connection is not None and self.said_end and self.ended:
            self.wire.connections.close(self.connection)

    def _real_close(self, *_: Any) -> None:
        if self.closed:
            return
        self.closed = True
        self.wire.files.pop(self._number, None)
        self.wire.ports = {at: each for at, each in self.wire.ports.items() if each is not self}
        if self.other is not None:
            self.other.ended = True
        elif self.connection is not None and self.connection.opened:
            self._say_end()
        elif self.connection is not None:
            self.wire.connections.close(self.connection)
        self.wire.owner.arrived()

    def detach(self) -> int:
        """Refused: a number alone says nothing here."""
        stdlib_patches.refuse("socket.detach", "hand over the socket itself")


def pair(*_: Any) -> tuple[Socket, Socket]:
    """Return two sockets that are connected: programs use them to wake a thread that waits in `select`."""
    one, two = Socket(), Socket()
    one.other, two.other = two, one
    return one, two


# Waiting for several ----------------------------------------------------------------------------


def _file(each: Any) -> Socket:
    number = each if isinstance(each, int) else each.fileno()
    found: Socket | None = program().wire.files.get(number)
    if found is None:
        raise ValueError(f"Invalid file descriptor: {number}")
    return found


def chosen(read: Any, write: Any, error: Any, timeout: float | None = None) -> Any:
    """Do what `select.select` does."""
    reading, writing = [(_file(each), each) for each in read], [(_file(each), each) for each in write]

    def ready() -> Any:
        found: Any = [e for s, e in reading if s.readable], [e for s, e in writing if s.writable], []
        return found if any(found) else None

    return program().until(ready, timeout) or ([], [], [])


class Poll:
    """`select.poll`."""

    def __init__(self) -> None:
        self._asked: dict[int, int] = {}

    def register(self, each: Any, mask: int = select.POLLIN | select.POLLOUT) -> None:
        """Ask for these events of that file."""
        self._asked[each if isinstance(each, int) else each.fileno()] = mask

    modify = register

    def unregister(self, each: Any) -> None:
        """Ask for nothing any more."""
        del self._asked[each if isinstance(each, int) else each.fileno()]

    def poll(self, timeout: float | None = None) -> list[tuple[int, int]]:
        """Return what is ready; `timeout` in milliseconds."""
        read = [number for number, mask in self._asked.items() if mask & select.POLLIN]
        write = [number for number, mask in self._asked.items() if mask & select.POLLOUT]
        seconds = None if timeout is None or timeout < 0 else timeout / 1000
        readable, writable, _ = chosen(read, write, [], seconds)
        events = {number: select.POLLIN for number in readable}
        for number in writable:
            events[number] = events.get(number, 0) | select.POLLOUT
        return list(events.items())


class Selector(selectors._BaseSelectorImpl):
    """`selectors.DefaultSelector`."""

    _fd_to_key: dict[int, selectors.SelectorKey]
    _idle = -1  # nothing was ready after so many arrivals

    def register(self, fileobj: Any, events: int, data: Any = None) -> Any:
        """Ask for these events of that file."""
        self._idle = -1
        return super().register(fileobj, events, data)

    def _ready(self) -> list[tuple[Any, int]]:
        found: list[tuple[Any, int]] = []
        owner = program()
        if owner.arrivals == self._idle:
            return found
        files = owner.wire.files
        for number, key in self._fd_to_key.items():
            file, asked = files.get(number), key.events
            if file is not None:
                events = READ if asked & READ and file.readable else 0
                events |= WRITE if asked & WRITE and file.writable else 0
                if events:
                    found.append((key, events))
        self._idle = -1 if found else owner.arrivals
        return found

    def select(self, timeout: float | None = None) -> list[tuple[Any, int]]:
        """Return what is ready."""
        return self._ready() if timeout == 0 else program().until(self._ready, timeout)


class Loop(BaseSelectorEventLoop):
    """asyncio's own event loop, on a simulated selector."""

    def __init__(self) -> None:
        super().__init__(Selector())
        self._owner = program()

    def time(self) -> float:
        """Return what `time.monotonic` does."""
        return (self._owner.now + stdlib_patches.UPTIME_NS) / SECOND

    async def getaddrinfo(self, host: Any, port: Any, **_: Any) -> Any:
        """Look a name up; the real one asks on another thread."""
        return _addresses(host, port)

    def add_signal_handler(self, sig: int, callback: Any, *args: Any) -> None:  # type: ignore[override]
        """Call it at that signal."""
        program().signals[sig] = lambda: self.call_soon_threadsafe(callback, *args)

    def remove_signal_handler(self, sig: int) -> bool:
        """Do not."""
        return program().signals.pop(sig, None) is not None


def _refused(name: str) -> Any:
    return lambda *_, **__: stdlib_patches.refuse(
        f"loop.{name}", "use a TCP connection to a node of this world"
    )


for _name in dir(Loop):
    if _name.startswith(("subprocess_", "create_unix_", "connect_read", "connect_write", "sendfile")):
        setattr(Loop, _name, _refused(_name))


class Loops:
    """The policy of asyncio: a loop for each thread that has one. It stands for uvloop's, too."""

    def get_event_loop(self) -> Any:
        """Return the loop of this thread; the main thread gets one when it asks."""
        thread: Any = threading.current_thread()
        if getattr(thread, "event_loop", None) is None:
            if thread.name != "MainThread":
                raise RuntimeError(f"There is no current event loop in thread {thread.name!r}.")
            thread.event_loop = self.new_event_loop()
        return thread.event_loop

    def set_event_loop(self, loop: Any) -> None:
        """Make it the loop of this thread."""
        thread: Any = threading.current_thread()
        thread.event_loop = loop

    def new_event_loop(self) -> Any:
        """Return a loop on simulated sockets."""
        return Loop()


def _addresses(host: Any, port: Any, *_: Any, **__: Any) -> list[Any]:
    wire = program().wire
    found = [wire.names.address[node] for node in wire.names.find(host, wire.host.id)]
    number = {"http": 80, "https": 443}.get(port, port) if isinstance(port, str) else port
    return [(socket.AF_INET, socket.SOCK_STREAM, 6, "", (each, int(number or 0))) for each in found]


def _host(address: str) -> str:
    name: str = program().wire.names.find(address, "")[0]
    return name


def install() -> None:
    """Put all that in the place of the real ones."""
    control = fcntl.fcntl
    stdlib_patches.put(socket, "socket", Socket)
    stdlib_patches.put(socket, "SocketType", Socket)
    stdlib_patches.put(socket, "has_ipv6", False)
    stdlib_patches.answer(
        fcntl, "fcntl", lambda fd, *a: 0 if isinstance(fd, Socket) or fd >= 10 else control(fd, *a)
    )
    stdlib_patches.answer(select, "select", chosen)
    stdlib_patches.answer(select, "poll", Poll)
    stdlib_patches.answer(
        select, "epoll", lambda *_: stdlib_patches.refuse("select.epoll", "use selectors.DefaultSelector")
    )
    for name in ("DefaultSelector", "PollSelector", "SelectSelector", "EpollSelector"):
        stdlib_patches.put(selectors, name, Selector)
    asyncio.events._event_loop_policy = Loops()  # type: ignore[attr-defined]
    # One in Python, which `hash_by_age` can change.
    stdlib_patches.put(asyncio.tasks, "Task", type("Task", (asyncio.Task,), {"__module__": "asyncio.tasks"}))
    stdlib_patches.answer(asyncio, "set_event_loop_policy", lambda policy: None)
    stdlib_patches.answer(socket, "socketpair", pair)
    stdlib_patches.answer(socket, "getaddrinfo", _addresses)
    stdlib_patches.answer(socket, "gethostbyname", lambda host: _addresses(host, 0)[0][4][0])
    stdlib_patches.answer(socket, "gethostbyaddr", lambda address: (_host(address), [], [address]))
    stdlib_patches.answer(socket, "getnameinfo", lambda at, flags: (_host(at[0]), str(at[1])))
