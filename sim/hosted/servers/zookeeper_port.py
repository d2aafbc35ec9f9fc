"""ZooKeeper: three servers of `protocols.zookeeper`, and the wire protocol of its clients on port 2181.

So the ensemble elects its own leader, loses it, and replicates, as in every scenario of that protocol.
Packets are those of zookeeper.jute. Not there: access control, transactions of several operations, quotas,
and the times in a Stat.
"""

from __future__ import annotations

import struct
from collections.abc import Callable
from typing import Any

from protocols.api import MS, Group, Host
from protocols.tcp import Connection
from protocols.zookeeper.history import ZooKeeperStorage
from protocols.zookeeper.messages import (
    Answer,
    Call,
    ClientPing,
    ClientPong,
    Connect,
    Connected,
    SetWatches,
    Txn,
    WatchedEvent,
)
from protocols.zookeeper.parameters import PRESETS, ZooKeeperParameters
from protocols.zookeeper.server import QuorumPeer
from protocols.zookeeper.service import ClientService
from protocols.zookeeper.tree import Outcome
from sim.hosted.sockets import Data

PORT = "2181"
PING, AUTHENTICATION, SET_WATCHES = 11, 100, 101
CLOSE_SESSION = -11
ERRORS = {
    "": 0, "no_node": -101, "bad_version": -103, "no_children_for_ephemerals": -108, "node_exists": -110,
    "not_empty": -111, "session_expired": -112, "session_moved": -118, "unimplemented": -6,
}  # fmt: skip
EVENTS = {"created": 1, "deleted": 2, "changed": 3, "children": 4}
EPHEMERAL, SEQUENTIAL = 1, 2


class Reader:
    """Takes a packet apart."""

    def __init__(self, data: bytes) -> None:
        self._data, self._at = data, 0

    def take(self, form: str) -> Any:
        """Return the next numbers, or the only one."""
        found = struct.unpack_from(f"!{form}", self._data, self._at)
        self._at += struct.calcsize(f"!{form}")
        return found if len(found) > 1 else found[0]

    def buffer(self) -> bytes:
        """Return the next bytes."""
        size = max(0, self.take("i"))
        self._at += size
        return self._data[self._at - size : self._at]

    def path(self) -> str:
        """Return the next path, as the model writes it: the root is empty."""
        return self.buffer().decode().rstrip("/")


def text(value: str | bytes | None) -> bytes:
    """Return a string or buffer with its length."""
    if value is None:
        return struct.pack("!i", -1)
    data = value.encode() if isinstance(value, str) else value
    return struct.pack("!i", len(data)) + data


class Client:
    """One connection of a client; to the service it looks like one that carries the model's own packets."""

    def __init__(self, real: Connection, peer: QuorumPeer) -> None:
        self.real, self._peer = real, peer
        self._came = b""
        self._asked: dict[int, tuple[int, str]] = {}  # by xid: the operation, and its path
        self._greeted = False

    @property
    def is_open(self) -> bool:
        """Whether the client is there."""
        return self.real.is_open

    # From the client ----------------------------------------------------------------------------

    def packets(self, data: bytes) -> list[Any]:
        """Return what is complete by now."""
        self._came += data
        found = []
        while len(self._came) >= 4 and len(self._came) >= 4 + (
            size := struct.unpack_from("!i", self._came)[0]
        ):
            frame, self._came = self._came[4 : 4 + size], self._came[4 + size :]
            found.append(self._read(Reader(frame)))
        return [each for each in found if each is not None]

    def _read(self, frame: Reader) -> Any:
        if not self._greeted:
            self._greeted = True
            _, seen, timeout, session = frame.take("iqiq")
            password = int.from_bytes(frame.buffer(), "big")
            return Connect(session, password, timeout * MS, seen)
        xid, kind = frame.take("ii")
        if kind == PING:
            return ClientPing()
        if kind == SET_WATCHES:
            since = frame.take("q")
            data, exist, child = (tuple(frame.path() for _ in range(frame.take("i"))) for _ in range(3))
            self._say(struct.pack("!iqi", xid, since, 0))
            return SetWatches(since, data, exist, child)
        if kind == AUTHENTICATION:
            self._say(struct.pack("!iqi", xid, 0, 0))
            return None
        path = frame.path() if kind != CLOSE_SESSION else ""
        operation = _OPERATIONS.get(kind)
        if operation is None:
            self._say(struct.pack("!iqi", xid, 0, ERRORS["unimplemented"]))
            return None
        self._asked[xid] = kind, path
        return Call(xid, operation(path, frame))

    # To the client ------------------------------------------------------------------------------

    def send(self, packet: Any) -> None:
        """Say it in the words of the wire."""
        match packet:
            case Connected():
                head = struct.pack("!iiq", 0, packet.timeout // MS, packet.session)
                self._say(head + text(packet.password.to_bytes(16, "big")) + b"\0")
            case ClientPong():
                self._say(struct.pack("!iqi", -2, self._peer.history.committed_zxid, 0))
            case WatchedEvent():
                path = text(packet.path or "/")
                self._say(struct.pack("!iqiii", -1, -1, 0, EVENTS[packet.kind], 3) + path)
            case Answer():
                kind, asked = self._asked.pop(packet.xid)
                error, body = ERRORS[packet.error], b""
                if kind == 3 and packet.value is None:
                    error = ERRORS["no_node"]
                elif not error:
                    body = self._body(kind, asked, packet.value)
                self._say(struct.pack("!iqi", packet.xid, packet.zxid, error) + body)

    def _say(self, data: bytes) -> None:
        self.real.send(Data(text(data)))

    def _body(self, kind: int, path: str, value: Any) -> bytes:
        if kind in (1, 15):
            return text(value[0]) + (self._stat(value[0]) if kind == 15 else b"")
        if kind == 4:
            return text(value[0]) + self._stat(path)
        if kind in (8, 12):
            names = b"".join(text(each.rpartition("/")[2]) for each in value)
            return struct.pack("!i", len(value)) + names + (self._stat(path) if kind == 12 else b"")
        if kind == 9:
            return text(path or "/")
        return self._stat(path) if kind in (3, 5) else b""

    def _stat(self, path: str) -> bytes:
        tree = self._peer.history.tree
        node, children = tree.nodes[path], len(tree.children[path])
        size = len(node.data or b"")
        numbers = node.version, node.created_children, 0, node.owner, size, children, node.pzxid
        return struct.pack("!qqqqiiiqiiq", node.czxid, node.mzxid, 0, 0, *numbers)


def _create(path: str, rest: Reader) -> tuple[Any, ...]:
    data = rest.buffer()
    for _ in range(rest.take("i")):  # access control: everybody may do everything
        rest.take("i"), rest.buffer(), rest.buffer()
    flags = rest.take("i")
    return "create", path, data, bool(flags & EPHEMERAL), bool(flags & SEQUENTIAL)


_OPERATIONS: dict[int, Callable[[str, Reader], tuple[Any, ...]]] = {
    1: _create,
    2: lambda path, rest: ("delete", path, rest.take("i")),
    3: lambda path, rest: ("exists", path, rest.take("?")),
    4: lambda path, rest: ("get_data", path, rest.take("?")),
    5: lambda path, rest: ("set_data", path, rest.buffer(), rest.take("i")),
    8: lambda path, rest: ("get_children", path, rest.take("?")),
    9: lambda path, rest: ("sync",),
    12: lambda path, rest: ("get_children", path, rest.take("?")),
    15: _create,
    CLOSE_SESSION: lambda path, rest: ("close_session",),
}


class PortService(ClientService):
    """Closes the real connection of a client, and answers who closes a session."""

    def _dismiss(self, client: Any) -> None:
        self.peer.connections.close(client.connection.real)
        self.on_closed(client.connection)

    def applied(self, txn: Txn, outcome: Outcome) -> None:
        """Answer the client, if it is here."""
        client = self.sessions.get(txn.session)
        if txn.operation[0] == "close_session" and txn.xid and client is not None:
            self._answer(client, txn.xid, "", None)
        super().applied(txn, outcome)


class Member(QuorumPeer):
    """A server of the ensemble that understands real clients."""

    def _on_packet(self, connection: Connection, packet: Any) -> None:
        if connection.service != PORT:
            super()._on_packet(connection, packet)
            return
        if connection.owner is None:
            connection.owner = Client(connection, self)
        client = connection.owner
        if packet.data == b"srvr":  # the one word in clear that it answers as it is shipped
            connection.send(Data(b"Zookeeper version: 3.8.4-0, built on 2024-02-12\nMode: follower\n"))
            connection.send(Data(b""))
        elif not packet.data or not self.serving:
            self.connections.close(connection)
            self.service.on_closed(client)
        else:
            for each in client.packets(packet.data):
                self.service.on_packet(client, each)

    def _on_closed(self, connection: Connection) -> None:
        if connection.service != PORT:
            super()._on_closed(connection)
        elif connection.owner is not None:
            self.service.on_closed(connection.owner)


def serve(host: Host, servers: tuple[str, ...], storage: ZooKeeperStorage) -> Member:
    """Return a server of an ensemble, set as ZooKeeper 3.8 is shipped."""
    parameters = ZooKeeperParameters(**PRESETS[0].values())
    return Member(host, Group((), servers), parameters, storage, PortService)
