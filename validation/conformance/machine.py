"""A Go program as a simulated process: WASI preview 1, implemented on `protocols.api.Host`.

Go seeds its scheduler and its maps from `random_get`, and time passes only in `poll_oneoff`, so a run depends
only on its seed. A program prints `leading` with its term, and `following`. Its files are:

- `/net/dial/HOST:PORT` and `/net/listen/HOST:PORT`, which give sockets on `protocols.common.tcp`;
- `/dev/signal`, which gives a byte for each SIGTERM;
- `/journal`, to which every write is appended durably.
"""

from __future__ import annotations

import signal
from collections import deque
from dataclasses import dataclass, field
from struct import iter_unpack, pack_into
from typing import TYPE_CHECKING

from protocols.api import SECOND, Group, Handler, Host, NodeId, Stop, message, record
from protocols.common.tcp import Connection, Connections

if TYPE_CHECKING:
    from validation.conformance.wasm import Module

EAGAIN, EBADF, ECONNREFUSED, ENOENT, EPIPE = 6, 8, 14, 44, 64
TERMINAL, DIRECTORY, REGULAR, STREAM = 2, 3, 4, 6
CLOCK, READ = 0, 1
NONBLOCK = 4
STDOUT, ROOT = 1, 3
PORT = 7000
UPTIME_NS = 3600 * SECOND
"""Added to the monotonic clock, because Go's runtime refuses one that reads 0."""


@message
class Data:
    """The bytes of one write to a socket."""

    data: bytes


@record
class Appended:
    """The bytes of one write to the journal."""

    data: bytes


@dataclass
class Journal:
    """The disk image of a node."""

    data: bytes = b""

    def apply(self, record: Appended) -> None:
        self.data += record.data

    def copy(self) -> Journal:
        return Journal(self.data)


@dataclass
class File:
    """An open file, socket or listener."""

    kind: int
    unread: bytearray = field(default_factory=bytearray)
    connection: Connection | None = None
    backlog: deque[File] = field(default_factory=deque)

    @property
    def readable(self) -> bool:
        return bool(self.unread or self.backlog or (self.connection and not self.connection.is_open))

    @property
    def writable(self) -> bool:
        return not self.connection or self.connection.opened or not self.connection.is_open


class Program:
    """One process. The methods with the names of WASI calls return an error number, or None on success."""

    def __init__(
        self, module: Module, arguments: list[str], host: Host, group: Group, journal: Journal
    ) -> None:
        self.module, self.host, self.journal = module, host, journal
        nodes = dict.fromkeys((*group.contenders, *group.servers))
        address = {node: f"10.0.0.{number}:{PORT}" for number, node in enumerate(nodes, 1)}
        self.node_at = {at: node for node, at in address.items()}
        self.arguments = arguments
        self.environment = [
            f"ADDRESS={address[host.id]}",
            f"SERVERS={','.join(map(address.__getitem__, group.servers))}",
        ]
        self.environment.append("GOGC=off")  # runs are short, and collecting garbage would only slow them
        self.files = {fd: File(TERMINAL) for fd in range(ROOT)} | {ROOT: File(DIRECTORY)}
        self.listener, self.signals = File(STREAM), File(STREAM)
        self.errors = b""
        self.stop: Stop | None = None
        self.connections = Connections(host, self._delivered, self._changed, opened=self._changed)
        self.handlers: dict[type, Handler] = {Stop: self._on_stop}
        self.timer = host.timer("poll", self._run)
        self.watched: list[tuple[int, int, File]] = []

    # The process --------------------------------------------------------------------------------

    def start(self) -> None:
        self.instance = self.module.instantiate(self)
        self.memory = self.instance.memory
        self._run()

    def _on_stop(self, source: NodeId, stop: Stop) -> None:
        self.stop = stop
        self.signals.unread.append(signal.SIGTERM)
        self._wake()

    def _delivered(self, connection: Connection, payload: Data) -> None:
        if connection.owner is None:  # The empty write that ends a dial makes the listener accept it.
            connection.owner = File(STREAM, connection=connection)
            self.listener.backlog.append(connection.owner)
        connection.owner.unread += payload.data
        self._wake()

    def _changed(self, connection: Connection) -> None:
        self._wake()

    def _wake(self) -> None:
        if self._ready():
            self.timer.set(0)

    def _ready(self) -> list[tuple[int, int]]:
        return [
            (tag, kind)
            for tag, kind, file in self.watched
            if (file.readable if kind == READ else file.writable)
        ]

    def _run(self) -> None:
        """Let the program compute until it exits, or waits for something that is not ready."""
        self.clocks = self.host.wall(), self.host.now() + UPTIME_NS
        events = self._ready()
        while True:
            if self.instance.waits_in:
                _, _, out, _, count = self.instance.waits_in
                for number, (tag, kind) in enumerate(events):
                    pack_into("<QHB21x", self.memory, out + 32 * number, tag, 0, kind)
                pack_into("<I", self.memory, count, len(events))
            self.instance.resume()
            self.watched = []
            call, *arguments = self.instance.waits_in
            if call == "proc_exit":
                return self._exit(*arguments)
            timeout_ns = self._subscribe(arguments[0], arguments[2])
            events = self._ready()
            if timeout_ns != 0 and not events:
                return self.timer.cancel() if timeout_ns is None else self.timer.set(timeout_ns)

    def _subscribe(self, at: int, count: int) -> int | None:
        """Read the subscriptions of `poll_oneoff`, and return its timeout. Go uses only relative ones."""
        timeout_ns = None
        for tag, kind, fd, ns in iter_unpack("<QB7xI4xQ16x", self.memory[at : at + 48 * count]):
            if kind == CLOCK:
                timeout_ns = ns
            else:
                self.watched.append((tag, kind, self.files[fd]))
        return timeout_ns

    def _exit(self, status: int) -> None:
        if status:
            raise RuntimeError(f"{self.arguments[0]} failed: {self.errors.decode(errors='replace')}")
        self.timer.cancel()
        if self.stop:
            self.stop.done()
        else:
            self.host.exit("lost its lease")

    def _printed(self, line: str) -> None:
        word, *term = line.split()
        self.host.follow("stepped down")
        if word == "leading":
            self.host.lead(int(term[0]))

    def _sizes(self, texts: list[str], count: int, size: int) -> None:
        pack_into("<I", self.memory, count, len(texts))
        pack_into("<I", self.memory, size, sum(len(text) + 1 for text in texts))

    def _texts(self, texts: list[str], table: int, at: int) -> None:
        for number, text in enumerate(texts):
            pack_into("<I", self.memory, table + 4 * number, at)
            pack_into(f"{len(text) + 1}s", self.memory, at, text.encode())
            at += len(text) + 1

    def args_sizes_get(self, *out: int) -> None:
        self._sizes(self.arguments, *out)

    def args_get(self, *out: int) -> None:
        self._texts(self.arguments, *out)

    def environ_sizes_get(self, *out: int) -> None:
        self._sizes(self.environment, *out)

    def environ_get(self, *out: int) -> None:
        self._texts(self.environment, *out)

    def sched_yield(self) -> None:
        """Do nothing: there is only one thread."""

    def random_get(self, at: int, size: int) -> None:
        self.memory[at : at + size] = bytes(self.host.random.randrange(0, 256) for _ in range(size))

    def clock_time_get(self, clock: int, precision: int, out: int) -> None:
        pack_into("<Q", self.memory, out, self.clocks[clock])

    # Files and sockets --------------------------------------------------------------------------

    def _add(self, file: File, out: int) -> None:
        fd = max(self.files) + 1
        self.files[fd] = file
        pack_into("<I", self.memory, out, fd)

    def _buffers(self, at: int, count: int) -> list[memoryview]:
        return [self.memory[a : a + n] for a, n in iter_unpack("<II", self.memory[at : at + 8 * count])]

    def fd_prestat_get(self, fd: int, out: int) -> int | None:
        if fd != ROOT:
            return EBADF
        pack_into("<II", self.memory, out, 0, 1)
        return None

    def fd_prestat_dir_name(self, fd: int, out: int, size: int) -> None:
        self.memory[out] = ord("/")

    def path_filestat_get(self, *_: int) -> int:
        return ENOENT

    def path_open(self, root: int, flags: int, at: int, size: int, *rest: int) -> int | None:
        match bytes(self.memory[at : at + size]).decode().split("/"):
            case ["dev", "signal"]:
                file = self.signals
            case ["net", "listen", _]:
                file = self.listener
            case ["net", "dial", address]:
                connection = self.connections.open(self.node_at[address])
                file = connection.owner = File(STREAM, connection=connection)
            case ["journal"]:
                file = File(REGULAR, bytearray(self.journal.data))
            case _:
                return ENOENT
        self._add(file, rest[-1])
        return None

    def fd_filestat_get(self, fd: int, out: int) -> None:
        pack_into("<16xB47x", self.memory, out, self.files[fd].kind)

    def fd_fdstat_get(self, fd: int, out: int) -> None:
        kind = self.files[fd].kind
        pack_into("<BxH4xqq", self.memory, out, kind, NONBLOCK if kind == STREAM else 0, -1, -1)

    def fd_fdstat_set_flags(self, fd: int, flags: int) -> int | None:
        """Agree to make a socket non-blocking. Go does not poll a file for which this fails."""
        return None if self.files[fd].kind == STREAM else EBADF

    def fd_read(self, fd: int, at: int, count: int, out: int) -> int | None:
        file, buffer = self.files[fd], self._buffers(at, count)[0]
        if file.kind == STREAM and not file.readable:
            return EAGAIN
        size = min(len(buffer), len(file.unread))
        buffer[:size] = file.unread[:size]
        del file.unread[:size]
        pack_into("<I", self.memory, out, size)
        return None

    def fd_write(self, fd: int, at: int, count: int, out: int) -> int | None:
        file, data = self.files[fd], b"".join(self._buffers(at, count))
        if fd == STDOUT:
            self._printed(data.decode())
        elif file.kind == REGULAR:
            self.host.save(Appended(data))
        elif file.connection is None:
            self.errors += data
        elif not file.connection.is_open:
            return EPIPE if file.connection.opened else ECONNREFUSED
        elif not file.connection.opened:
            return EAGAIN
        else:
            file.connection.send(Data(data))
        pack_into("<I", self.memory, out, len(data))
        return None

    def fd_close(self, fd: int) -> None:
        if connection := self.files.pop(fd).connection:
            self.connections.close(connection)

    def sock_accept(self, fd: int, flags: int, out: int) -> int | None:
        backlog = self.files[fd].backlog
        if not backlog:
            return EAGAIN
        self._add(backlog.popleft(), out)
        return None
