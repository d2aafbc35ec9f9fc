"""Requests to ZooKeeper: raw packets, including those that kazoo would correct, and kazoo's recipes."""

import socket
import struct
import time
from collections.abc import Iterator
from contextlib import closing
from typing import Any

from kazoo.client import KazooClient
from kazoo.protocol import serialization as wire
from kazoo.protocol.states import ZnodeStat
from kazoo.security import OPEN_ACL_UNSAFE

EPHEMERAL, SEQUENTIAL, CONTAINER = 1, 2, 4
BAD_PATHS = ["/", "e", "/e/", "//e", "/e//a", "/e/.", "/e/..", "/e/./a", "/e/a\0", "/e/a\n", "/none/"]


def _create(path: str, flags: int = 0, data: bytes | None = b"") -> Any:
    return wire.Create2(path, data, OPEN_ACL_UNSAFE, flags)


REQUESTS = [
    wire.GetChildren2("/", None), wire.Delete("/", -1), _create("/e/a"), _create("/e"), _create("/e"),
    # A sequence number counts the children that were created, and `cversion` also counts the deleted ones.
    _create("/e/", SEQUENTIAL), _create("/e/n_", SEQUENTIAL | EPHEMERAL), _create("/e/a", EPHEMERAL),
    wire.GetChildren2("/e", None), wire.Delete("/e/0000000000", -1), wire.Exists("/e", None),
    _create("/e/", SEQUENTIAL), _create("/e/.", SEQUENTIAL), wire.GetChildren2("/e", None),
    _create("/", SEQUENTIAL), _create("/e/a/child"), wire.Delete("/e", -1), wire.Delete("/none", -1),
    wire.SetData("/e/a", b"one", 0), wire.SetData("/e/a", b"two", 0), wire.SetData("/e/a", b"two", -2),
    wire.SetData("/none", b"", -1), wire.GetData("/e/a", None), wire.Delete("/e/a", 0),
    wire.Delete("/e/a", 1),
    wire.Exists("/e/a", None), wire.GetData("/e/a", None), wire.GetChildren("/e/a", None), wire.Sync("/e"),
    _create("/null", data=None), wire.GetData("/null", None), wire.SetData("/null", b"", -1),
    wire.GetData("/null", None), wire.Create("/closed", b"", [], 0),
    *(_create(path) for path in BAD_PATHS), *(wire.Exists(path, None) for path in BAD_PATHS),
    *(wire.SetData(path, b"", -1) for path in BAD_PATHS), *(wire.Delete(path, -1) for path in BAD_PATHS),
    _create("/e//", SEQUENTIAL), wire.GetChildren("/e/", None), wire.GetChildren2("/", None),
    _create("/as-aiozk-does", CONTAINER), _create("/as-aiozk-does/child"),
]  # fmt: skip


class _Session:
    """A connection that sends requests as they are."""

    def __init__(
        self, address: tuple[str, int], timeout_ms: int, session: int = 0, password: bytes = b""
    ) -> None:
        self._socket = socket.create_connection(address)
        self._file = self._socket.makefile("rb")
        self._send(wire.Connect(0, 0, timeout_ms, session, password or bytes(16), False).serialize())
        self.granted = wire.Connect.deserialize(self._receive(), 0)[0]
        self.events: list[Any] = []

    def _send(self, packet: bytes) -> None:
        self._socket.sendall(struct.pack("!i", len(packet)) + packet)

    def _receive(self) -> bytes:
        size = self._file.read(4)
        if not size:
            raise ConnectionResetError
        return self._file.read(int.from_bytes(size))

    def ask(self, request: Any) -> Any:
        """Return the reply, or its error code. Collect the events of watches that come before it."""
        try:
            self._send(struct.pack("!ii", 1, request.type) + request.serialize())
            while True:
                packet = self._receive()
                header, offset = wire.ReplyHeader.deserialize(packet, 0)
                if header.xid != -1:
                    return header.err or request.deserialize(packet, offset)
                self.events.append(wire.Watch.deserialize(packet, offset)[0])
        except ConnectionError:
            return "disconnected"

    def close(self) -> None:
        self._file.close()
        self._socket.close()


def _normalized(value: Any, session: int) -> Any:
    """Sort children, and replace the zxids, times and owner in a Stat by how they compare."""
    if isinstance(value, ZnodeStat):
        return value._asdict() | {
            "czxid": value.czxid > 0,
            "mzxid": value.mzxid > value.czxid,
            "pzxid": value.pzxid > value.czxid,
            "ctime": abs(value.ctime / 1000 - time.time()) < 60,
            "mtime": value.mtime > value.ctime,
            "ephemeralOwner": value.ephemeralOwner == session,
        }
    if isinstance(value, tuple):
        return [_normalized(item, session) for item in value]
    return sorted(value) if isinstance(value, list) else value


def _znodes(address: tuple[str, int]) -> Iterator[Any]:
    with closing(_Session(address, 10_000)) as client:
        for request in REQUESTS:
            time.sleep(0.002)  # so that no two writes have the same time
            fields = [field for field in request if field != OPEN_ACL_UNSAFE]
            yield type(request).__name__, fields, _normalized(client.ask(request), client.granted.session_id)
        client.ask(_create("/queue"))
        names = [client.ask(_create("/queue/n_", SEQUENTIAL))[0].removeprefix("/queue/") for _ in range(20)]
        first, second = (client.ask(wire.GetChildren("/queue", None)) for _ in range(2))
        yield "children are in order", first in (names, names[::-1])
        yield "their order is stable", first == second
        for request in (wire.GetData("/w", True), wire.Exists("/x", True), wire.GetChildren("/queue", True)):
            client.ask(request)
        for path in ("/w", "/x", "/queue/a", "/queue/b"):
            client.ask(_create(path))
        client.ask(wire.SetData("/x", b"", -1))
        yield "a watch fires once, and a failed read leaves none", client.events
        for size in (1_000_000, 1 << 20):
            reply = client.ask(wire.SetData("/x", bytes(size), -1))
            yield "a large value", size, _normalized(reply, client.granted.session_id)


def _sessions(address: tuple[str, int]) -> Iterator[Any]:
    for timeout_ms in (10, 10_000, 100_000):
        with closing(_Session(address, timeout_ms)) as client:
            yield "granted timeout", timeout_ms, client.granted.time_out
    with closing(_Session(address, 4000)) as owner:
        owner.ask(_create("/mine", EPHEMERAL))
    session, password = owner.granted.session_id, owner.granted.passwd
    attempts = ("wrong password", 0, b"x" * 16), ("resumed", 0, password), ("late", 8, password)
    for label, wait_s, sent in attempts:
        time.sleep(wait_s)
        with (
            closing(_Session(address, 4000, session, sent)) as client,
            closing(_Session(address, 4000)) as other,
        ):
            yield label, client.granted.time_out, _normalized(other.ask(wire.Exists("/mine", None)), session)


def _kazoo(host: str, port: int) -> Iterator[Any]:
    clients = [KazooClient(f"{host}:{port}") for _ in range(2)]
    for client in clients:
        client.start()
    first, second = (client.Lock("/lock", name) for client, name in zip(clients, "ab", strict=True))
    yield "lock", first.acquire(), second.acquire(blocking=False), second.contenders()
    clients[0].stop()
    yield "its holder has left", second.acquire(timeout=5), second.contenders(), second.release()
    for client in clients:
        client.stop()
        client.close()


def dialogue(host: str, port: int) -> Iterator[Any]:
    yield from _znodes((host, port))
    yield from _sessions((host, port))
    yield from _kazoo(host, port)
