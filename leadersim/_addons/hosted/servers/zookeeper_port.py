"""Serves the ZooKeeper client wire protocol on port 2181, on top of `protocols.zookeeper`.

The ensemble elects its leader, fails over and replicates exactly as that protocol does. Packets follow
zookeeper.jute. ACLs, multi-operation transactions, quotas and the timestamps in a Stat are not supported.
"""

import struct
from collections.abc import Callable
from io import BytesIO
from typing import Any

from leadersim._addons.hosted.origins import PROPOSALS
from leadersim._addons.hosted.servers.locks import refuse_ambiguous_lock
from leadersim._addons.hosted.servers.refusal import refuse
from leadersim._addons.hosted.stdlib import patches
from leadersim._addons.hosted.stdlib.sockets import Data
from protocols.api import MS, DeleteLock, Group, Host, NodeId
from protocols.common.tcp import Connection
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
from protocols.zookeeper.parameters import ZooKeeperParameters
from protocols.zookeeper.server import QuorumPeer
from protocols.zookeeper.service import ClientService
from protocols.zookeeper.tree import Outcome

PORT = "2181"
# The operation codes of `ZooDefs.OpCode`. A name that ends in 2 also returns a Stat.
CREATE = 1
DELETE = 2
EXISTS = 3
GET_DATA = 4
SET_DATA = 5
GET_CHILDREN = 8
SYNC = 9
PING = 11
GET_CHILDREN2 = 12
CREATE2 = 15
AUTHENTICATION = 100
SET_WATCHES = 101
CLOSE_SESSION = -11
ERRORS = {
    "": 0, "no_node": -101, "bad_version": -103, "no_children_for_ephemerals": -108, "node_exists": -110,
    "not_empty": -111, "session_expired": -112,
}  # fmt: skip
EVENTS = {"created": 1, "deleted": 2, "changed": 3, "children": 4}
WRITES = ("create", "delete", "set_data")
EPHEMERAL = 1
SEQUENTIAL = 2


class Reader(BytesIO):
    """Decodes the fields of a jute packet in order."""

    def take(self, form: str) -> Any:
        """Unpack the `struct` format `form`, and return a tuple, or the value if there is only one."""
        values = struct.unpack(f"!{form}", self.read(struct.calcsize(f"!{form}")))
        return values if len(values) > 1 else values[0]

    def buffer(self) -> bytes:
        """Return the next length-prefixed byte string."""
        return self.read(max(0, self.take("i")))

    def path(self) -> str:
        """Return the next path in the model's form, in which the root is the empty string."""
        return self.buffer().decode().rstrip("/")

    def paths(self) -> tuple[str, ...]:
        """Return the next list of paths."""
        return tuple(self.path() for _ in range(self.take("i")))


def text(value: str | bytes | None) -> bytes:
    """Encode a string or buffer with its length prefix."""
    if value is None:
        return struct.pack("!i", -1)
    data = value.encode() if isinstance(value, str) else value
    return struct.pack("!i", len(data)) + data


class WireClient:
    """One client connection. It translates between the wire protocol and the model's messages."""

    def __init__(self, real: Connection, peer: QuorumPeer) -> None:
        self.real = real
        self._peer = peer
        self.peer = real.peer  # the client's node, as in a `Connection`
        self._buffer = b""
        self._pending: dict[int, tuple[int, str]] = {}  # by xid: the operation, and its path
        self._handshake_done = False

    @property
    def is_open(self) -> bool:
        """Whether the connection is open."""
        return self.real.is_open

    # From the client ----------------------------------------------------------------------------

    def packets(self, data: bytes) -> list[Any]:
        """Buffer `data`, and return the model's messages for all complete frames."""
        self._buffer += data
        packets = []
        while len(self._buffer) >= 4:
            end = 4 + int.from_bytes(self._buffer[:4], signed=True)
            if len(self._buffer) < end:
                break
            frame = self._buffer[4:end]
            self._buffer = self._buffer[end:]
            packets.append(self._read(Reader(frame)))
        return [packet for packet in packets if packet is not None]

    def _read(self, frame: Reader) -> Any:
        if not self._handshake_done:
            self._handshake_done = True
            _, seen, timeout, session = frame.take("iqiq")
            password = int.from_bytes(frame.buffer(), "big")
            return Connect(session, password, timeout * MS, seen)
        xid, kind = frame.take("ii")
        if kind == PING:
            return ClientPing()
        if kind == SET_WATCHES:
            since = frame.take("q")
            data = frame.paths()
            exist = frame.paths()
            child = frame.paths()
            self._send_frame(struct.pack("!iqi", xid, since, 0))
            return SetWatches(since, data, exist, child)
        if kind == AUTHENTICATION:
            self._send_frame(struct.pack("!iqi", xid, 0, 0))
            return None
        operation = _OPERATIONS.get(kind)
        if operation is None:
            refuse("zookeeper", f"the operation with the code {kind}", "use single operations without ACLs")
        path = frame.path() if kind != CLOSE_SESSION else ""
        self._pending[xid] = kind, path
        return Call(xid, operation(path, frame))

    # To the client ------------------------------------------------------------------------------

    def send(self, packet: Any) -> None:
        """Encode a message of the model and send it to the client."""
        match packet:
            case Connected():
                head = struct.pack("!iiq", 0, packet.timeout // MS, packet.session)
                self._send_frame(head + text(packet.password.to_bytes(16, "big")) + b"\0")
            case ClientPong():
                self._send_frame(struct.pack("!iqi", -2, self._peer.history.committed_zxid, 0))
            case WatchedEvent():
                path = text(packet.path or "/")
                self._send_frame(struct.pack("!iqiii", -1, -1, 0, EVENTS[packet.kind], 3) + path)
            case Answer():
                kind, request_path = self._pending.pop(packet.xid)
                error = ERRORS[packet.error]
                body = b""
                if kind == EXISTS and packet.value is None:
                    error = ERRORS["no_node"]
                elif not error:
                    body = self._body(kind, request_path, packet.value)
                self._send_frame(struct.pack("!iqi", packet.xid, packet.zxid, error) + body)

    def _send_frame(self, data: bytes) -> None:
        self.real.send(Data(text(data)))

    def _body(self, kind: int, path: str, value: Any) -> bytes:
        body = b""
        if kind in (CREATE, CREATE2):
            path = value[0]  # a sequential node's path differs from that in the request
            body = text(path)
        elif kind == GET_DATA:
            body = text(value[0])
        elif kind in (GET_CHILDREN, GET_CHILDREN2):
            names = [text(child.rpartition("/")[2]) for child in value]
            body = struct.pack("!i", len(names)) + b"".join(names)
        elif kind == SYNC:
            body = text(path or "/")
        if kind in (EXISTS, GET_DATA, SET_DATA, GET_CHILDREN2, CREATE2):
            body += self._stat(path)
        return body

    def _stat(self, path: str) -> bytes:
        tree = self._peer.history.tree
        node = tree.nodes[path]
        children = len(tree.children[path])
        size = len(node.data or b"")
        numbers = node.version, node.created_children, 0, node.owner, size, children, node.pzxid
        return struct.pack("!qqqqiiiqiiq", node.czxid, node.mzxid, 0, 0, *numbers)


def _create(path: str, rest: Reader) -> tuple[Any, ...]:
    data = rest.buffer()
    for _ in range(rest.take("i")):  # skip the ACL, which is not enforced
        rest.take("i"), rest.buffer(), rest.buffer()
    flags = rest.take("i")
    return "create", path, data, bool(flags & EPHEMERAL), bool(flags & SEQUENTIAL)


_OPERATIONS: dict[int, Callable[[str, Reader], tuple[Any, ...]]] = {
    CREATE: _create,
    DELETE: lambda path, rest: ("delete", path, rest.take("i")),
    EXISTS: lambda path, rest: ("exists", path, rest.take("?")),
    GET_DATA: lambda path, rest: ("get_data", path, rest.take("?")),
    SET_DATA: lambda path, rest: ("set_data", path, rest.buffer(), rest.take("i")),
    GET_CHILDREN: lambda path, rest: ("get_children", path, rest.take("?")),
    SYNC: lambda path, rest: ("sync",),
    GET_CHILDREN2: lambda path, rest: ("get_children", path, rest.take("?")),
    CREATE2: _create,
    CLOSE_SESSION: lambda path, rest: ("close_session",),
}


class PortService(ClientService):
    """The client service for wire connections. It also replies to closeSession requests."""

    def _dismiss(self, client: Any) -> None:
        self.peer.connections.close(client.connection.real)
        self.on_closed(client.connection)

    def _list_lock_znodes(self, command: DeleteLock) -> dict[str, NodeId]:
        owners = super()._list_lock_znodes(command)
        refuse_ambiguous_lock(command, owners)
        return owners

    def on_apply(self, txn: Txn, outcome: Outcome) -> None:
        """Reply to a closeSession request if its client is connected here, then proceed as usual."""
        PROPOSALS.applied(self.host.id, txn.operation, not outcome.error)
        client = self.sessions.get(txn.session)
        if txn.operation[0] == "close_session" and txn.xid and client is not None:
            self._answer(client, txn.xid, "", None)
        super().on_apply(txn, outcome)


class WirePeer(QuorumPeer):
    """A member of the ensemble that accepts real ZooKeeper clients."""

    def _on_packet(self, connection: Connection, packet: Any) -> None:
        if connection.service != PORT:
            super()._on_packet(connection, packet)
            return
        if connection.owner is None:
            connection.owner = WireClient(connection, self)
        client = connection.owner
        patches.last_sender = packet.line
        if packet.data == b"srvr":  # the only four-letter command enabled by default
            connection.send(Data(b"Zookeeper version: 3.8.4-0, built on 2024-02-12\nMode: follower\n"))
            self.connections.close(connection)
        elif not self.serving:
            self.connections.close(connection)
            self.service.on_closed(client)
        else:
            for request in client.packets(packet.data):
                if type(request) is Call and request.operation[0] in WRITES:
                    PROPOSALS.add(request.operation, packet.origin)
                self.service.on_packet(client, request)

    def _on_closed(self, connection: Connection) -> None:
        if connection.service != PORT:
            super()._on_closed(connection)
        elif connection.owner is not None:
            self.service.on_closed(connection.owner)


def serve(host: Host, servers: tuple[str, ...], storage: ZooKeeperStorage) -> WirePeer:
    """Return a member of an ensemble with the default settings of ZooKeeper 3.8."""
    return WirePeer(host, Group((), servers), ZooKeeperParameters(), storage, PortService)
