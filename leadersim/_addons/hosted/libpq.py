"""Runs psycopg 3 and psycopg2, whose sockets belong to the C library libpq, on the simulated network.

Both drivers can leave all waiting to Python. So libpq is connected to a real Unix socket in this process, a
`LibpqBridge` copies bytes between that and a simulated socket, and the drivers wait for libpq's descriptor
with the simulated `select`. Nothing real is ever waited for.
"""

import functools
import os
import select
import socket
import struct
import threading
from collections.abc import Callable
from contextlib import nullcontext, suppress
from itertools import chain, repeat
from types import SimpleNamespace
from typing import Any

from leadersim._addons.hosted import isolation
from leadersim._addons.hosted.scheduler import program
from leadersim._addons.hosted.stdlib.patches import own, refuse, running
from leadersim._addons.hosted.stdlib.sockets import Socket

CANCEL_REQUEST = 80877102
_RealSocket: Any = socket.SocketType  # as it is before the patches
_TCP_OPTIONS = {
    "keepalives_idle": socket.TCP_KEEPIDLE,
    "keepalives_interval": socket.TCP_KEEPINTVL,
    "keepalives_count": socket.TCP_KEEPCNT,
    "tcp_user_timeout": socket.TCP_USER_TIMEOUT,
}


class LibpqBridge:
    """One connection of libpq. Once it is attached, it stands for libpq's descriptor in `select`."""

    error = 0
    eof = False
    broken = False

    def __init__(self, given: dict[str, Any]) -> None:
        """Begin to connect to the server that the connection parameters name."""
        given = {name: os.environ.get(f"PG{name.upper()}") for name in ("host", "port", "user")} | given
        host = given.get("hostaddr") or given["host"] or "/"
        port = given["port"] or 5432
        if host[0] in "/@" or "," in f"{host}{port}" or given.get("service"):
            refuse("a PostgreSQL connection without exactly one host", "give the host name of a server")
        self._address = host, int(port)
        self._far = Socket()
        self._far.setblocking(False)
        if str(given.get("keepalives")) != "0":
            self._far.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
            for name, option in _TCP_OPTIONS.items():
                if int(given.get(name) or 0) > 0:
                    self._far.setsockopt(socket.IPPROTO_TCP, option, int(given[name]))
        self._far.connect_ex(self._address)
        self._end = self._far._end
        self._fd = -1
        self._inbound = b""
        self._answered = False
        with running(None):
            self._near = _RealSocket(socket.AF_UNIX)
            # Error messages show the name, so it is the same in every run. Another run holds it only briefly.
            for name in chain(repeat(given["host"] or host, 100_000), [f"{host}-{os.getpid()}"]):
                with suppress(OSError):
                    self._near.bind(f"\0{name}/.s.PGSQL.{port}")
                    break
            self._near.listen()
        # The default user would be that of the real machine.
        self.parameters = {"host": f"@{name}", "hostaddr": "", "port": port, "user": given["user"] or "app"}

    def attach(self, fd: int) -> None:
        """Accept the connection that libpq has begun on the descriptor `fd`."""
        with running(None):
            listener = self._near
            self._near = _RealSocket(fileno=listener._accept()[0])
            listener.close()
        self._near.setblocking(False)
        self._fd = fd
        program().stack.files[fd] = self
        # libpq also writes and closes without waiting afterwards, for example in a finalizer.
        program().devices.append(self.pump)

    def abandon(self) -> None:
        """Release the sockets if libpq failed before it connected."""
        if self._fd < 0:
            self._near.close()
            self._far.close()

    def pump(self) -> None:
        """Copy what can be copied in both directions."""
        try:
            while self._end.writable and self._far.fileno() >= 0:
                self._receive()
                if not (data := self._near.recv(1 << 16)):
                    raise ConnectionResetError
                self._forward(data)
            if self._poll(self._near.fileno(), 0):  # only a hang-up is reported without being asked for
                raise ConnectionResetError
        except BlockingIOError:
            pass
        except ConnectionError:  # libpq has closed its end
            self._far.close()
            self._near.close()
            program().devices.remove(self.pump)
            if program().stack.files.get(self._fd) is self:
                del program().stack.files[self._fd]

    def _forward(self, data: bytes) -> None:
        with suppress(OSError):  # `_receive` reports that the connection is lost
            self._far.send(data)
        self._receive()

    def _receive(self) -> None:
        while self._far.fileno() >= 0 and self._end.readable:
            try:
                data = self._far.recv(1 << 16)
            except OSError as error:
                data = b""
                text = f"SFATAL\0M{error.strerror}\0\0".encode()
                if not self._answered:  # libpq shows an ErrorResponse as the reason why it cannot connect
                    self._inbound += b"E" + struct.pack("!i", len(text) + 4) + text
            self._inbound += data
            self._answered = True
            if not data:
                self._far.close()
        if self._inbound:
            self._inbound = self._inbound[self._near.send(self._inbound) :]
        if self._far.fileno() < 0 and not self._inbound:
            self._near.shutdown(socket.SHUT_WR)

    def _poll(self, fd: int, events: int) -> bool:
        with running(None):
            poll = select.poll()
            poll.register(fd, events)
            return bool(poll.poll(0))

    def _is_ready(self, events: int) -> bool:
        if self._near.fileno() >= 0:
            self.pump()
        return self._near.fileno() < 0 or self._poll(self._fd, events)

    readable = property(lambda self: self._is_ready(select.POLLIN))
    writable = property(lambda self: self._is_ready(select.POLLOUT))

    def cancel(self, pid: int) -> None:
        """Ask the server to cancel the statement of a session. libpq's own function would block in C."""
        with socket.create_connection(self._address) as connection:
            connection.sendall(struct.pack("!4i", 16, CANCEL_REQUEST, pid, 0))
            connection.recv(1)


def _bridge(fd: int) -> LibpqBridge:
    bridge: LibpqBridge = program().stack.files[fd]
    return bridge


def _adapt_psycopg(psycopg: Any) -> None:
    """Connect through a bridge, and wait in Python. This works for psycopg 3.1 and later."""
    generators = psycopg.generators
    waiting = psycopg.waiting
    pq = psycopg.pq

    def connect_start(conninfo: bytes) -> Any:
        bridge = LibpqBridge(psycopg.conninfo.conninfo_to_dict(conninfo.decode()))
        try:
            conninfo = psycopg.conninfo.make_conninfo(conninfo.decode(), **bridge.parameters).encode()
            connection = pq.PGconn.connect_start(conninfo)
            if connection.status != pq.ConnStatus.BAD:
                bridge.attach(connection.socket)
            return connection
        finally:
            bridge.abandon()

    def cancel(connection: Any) -> None:
        if not connection.closed:
            _bridge(connection.fileno()).cancel(connection.pgconn.backend_pid)

    generators.pq = SimpleNamespace(**vars(pq) | {"PGconn": SimpleNamespace(connect_start=connect_start)})
    waiting.wait = waiting.wait_selector
    for module, name, in_python in (
        (generators, "connect", "_connect"),
        (psycopg.connection, "connect", "_connect"),
        (waiting, "wait_connect", "wait_connect_gen"),
        (waiting, "_ready", "_ready_select"),
    ):
        source = waiting if module is waiting else generators
        if hasattr(module, name) and hasattr(source, in_python):
            setattr(module, name, getattr(source, in_python))
    psycopg.BaseConnection.cancel = cancel
    if hasattr(psycopg, "capabilities"):
        psycopg.capabilities.has_cancel_safe = lambda check=False: False


def _connecting() -> list[tuple[LibpqBridge, float]]:
    """Create the list that holds a process's connecting bridge, with its timeout. Get it with `own`."""
    return []


def _exclusive(base: type, names: str, lock_of: Callable[[Any], Any]) -> dict[str, Any]:
    """Return methods that take a connection's lock first, and that signals do not interrupt.

    psycopg2 holds a real mutex while it waits, on which a second thread would block the whole simulator.
    """

    def wrap(method: Any) -> Any:
        @functools.wraps(method)
        def call(self: Any, *args: Any, **kwargs: Any) -> Any:
            with program().blocked_in_c(), lock_of(self):
                return method(self, *args, **kwargs)

        return call

    return {name: wrap(getattr(base, name)) for name in names.split()}


@functools.cache
def _cursor_class(base: type) -> type:
    """Return a subclass of a cursor class of psycopg2 whose statements take turns on their connection."""
    methods = _exclusive(base, "execute executemany callproc", lambda cursor: cursor.connection._turn)
    return type(base.__name__, (base,), methods)


@functools.cache
def _connection_class(base: Any) -> type:
    """Return a subclass of a connection class of psycopg2 that never blocks in C."""

    def begin(self: Any, *args: Any, **kwargs: Any) -> None:
        self._turn = threading.RLock()
        base.__init__(self, *args, **kwargs)

    def cursor(self: Any, *args: Any, **kwargs: Any) -> Any:
        made = base.cursor(self, *args, **kwargs)  # only now is its class known
        factory = _cursor_class(made.__class__)
        return base.cursor(self, *args[:1], **kwargs | {"cursor_factory": factory})

    def cancel(self: Any) -> None:
        _bridge(self.fileno()).cancel(self.get_backend_pid())

    names = "commit rollback close reset set_session set_isolation_level set_client_encoding __setattr__"
    methods = _exclusive(base, names, lambda self: vars(self).get("_turn") or nullcontext())
    return type(base.__name__, (base,), methods | {"__init__": begin, "cursor": cursor, "cancel": cancel})


def _adapt_psycopg2(psycopg2: Any) -> None:
    """Connect through a bridge, and wait in the callback that psycopg2 offers to coroutine libraries."""
    extensions = psycopg2.extensions
    connect = psycopg2._connect

    def wait(connection: Any) -> None:
        deadline = None
        if own(_connecting):
            bridge, seconds = own(_connecting).pop()
            bridge.attach(connection.fileno())
            deadline = program().now / 1e9 + max(2, seconds) if seconds > 0 else None
        while (state := connection.poll()) != extensions.POLL_OK:
            files = ([connection], []) if state == extensions.POLL_READ else ([], [connection])
            if not any(select.select(*files, [], deadline and max(0, deadline - program().now / 1e9))):
                raise psycopg2.OperationalError("connection to server failed: timeout expired")

    def connect_through_bridge(dsn: str, connection_factory: Any = None, **asynchronous: Any) -> Any:
        base = connection_factory or extensions.connection
        given = extensions.parse_dsn(dsn)
        if not isinstance(base, type):
            refuse("a connection_factory that is not a class", "pass a subclass of psycopg2's connection")
        bridge = LibpqBridge(given)
        seconds = int(given.get("connect_timeout") or os.environ.get("PGCONNECT_TIMEOUT") or 0)
        own(_connecting).append((bridge, seconds))
        try:
            with program().blocked_in_c():
                dsn = extensions.make_dsn(dsn, **bridge.parameters)
                connection = connect(dsn, connection_factory=_connection_class(base), **asynchronous)
            if connection.async_:
                bridge.attach(connection.fileno())
            return connection
        finally:
            own(_connecting).clear()
            bridge.abandon()

    psycopg2._connect = connect_through_bridge
    extensions.set_wait_callback(wait)
    extensions.set_wait_callback = lambda _: None  # any other would wait in the same way


def install() -> None:
    """Adapt the drivers when they are imported."""
    isolation.after_import |= {"psycopg": [_adapt_psycopg], "psycopg2": [_adapt_psycopg2]}
