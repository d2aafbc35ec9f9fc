"""Serves the ZooKeeper client wire protocol on port 2181, on top of `protocols.zookeeper`.

The ensemble elects its leader, fails over and replicates exactly as that protocol does. Packets follow
zookeeper.jute. ACLs, multi-operation transactions and quotas are not supported. `validation/servers` compares
its answers with those of ZooKeeper 3.8.
"""

import re
import struct
from collections.abc import Callable
from io import BytesIO
from typing import Any

from leadersim._addons.hosted.origins import PROPOSALS
from leadersim._addons.hosted.servers.hash_order import in_hash_order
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
from protocols.zookeeper.tree import TransactionResult, parent_of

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
    "not_empty": -111, "session_expired": -112, "bad_arguments": -8, "invalid_acl": -114,
}  # fmt: skip
EVENTS = {"created": 1, "deleted": 2, "changed": 3, "children": 4}
WRITES = ("create", "delete", "set_data")
EPHEMERAL = 1
SEQUENTIAL = 2
CONTAINER = 4
"""aiozk sends this with `create`, where it makes an ordinary znode. Containers have their own operation."""
MAX_PACKET_BYTES = 0xFFFFF  # jute.maxbuffer
RESERVED = "/zookeeper"
"""The server's own znode. Clients find it among the children of the root, but cannot use it here."""
_VALID_PATH = re.compile(r"/|(/(?!\.\.?(/|\Z))[^/\0-\x1f\x7f-\x9f\ud800-\uf8ff\ufff0-\U0010ffff]+)+")
"""The rules of `PathUtils.validatePath`."""


class Reader(BytesIO):
    """Decodes the fields of a jute packet in order."""

    def take(self, form: str) -> Any:
        """Unpack the `struct` format `form`, and return a tuple, or the value if there is only one."""
        values = struct.unpack(f"!{form}", self.read(struct.calcsize(f"!{form}")))
        return values if len(values) > 1 else values[0]

    def buffer(self) -> bytes | None:
        """Return the next length-prefixed byte string, which may be null."""
        size = self.take("i")
        return None if size < 0 else self.read(size)

    def path(self) -> str:
        """Return the next path, as the client wrote it."""
        return (self.buffer() or b"").decode()

    def paths(self) -> tuple[str, ...]:
        """Return the next list of paths, in the model's form."""
        return tuple(_to_model(self.path()) for _ in range(self.take("i")))


def _to_model(path: str) -> str:
    """Return a path in the model's form, in which the root is the empty string."""
    return "" if path == "/" else path


def text(value: str | bytes | None) -> bytes:
    """Encode a string or buffer with its length prefix."""
    if value is None:
        return struct.pack("!i", -1)
    data = value.encode() if isinstance(value, str) else value
    return struct.pack("!i", len(data)) + data


class WireClient:
    """One client connection. It translates between the wire protocol and the model's messages."""

    def __init__(self, real: Connection, peer: WirePeer) -> None:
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
            if not 0 <= end - 4 <= MAX_PACKET_BYTES:
                self._peer.disconnect(self)
                return []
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
            password = int.from_bytes(frame.buffer() or b"", "big")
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
        if f"{path}/".startswith(f"{RESERVED}/"):
            refuse("zookeeper", f"the znode {path}")
        self._pending[xid] = kind, _to_model(path)
        request = operation(_to_model(path), frame)
        if error := self._check_path(path, request):
            request = "error", error
        return Call(xid, request)

    def _check_path(self, path: str, request: tuple[Any, ...]) -> str:
        """Return an error code for a malformed path, unless the request would fail to find it anyway."""
        match request:
            case _ if "\0" in path:
                return "bad_arguments"
            case "create", name, _, _, sequential:
                if _VALID_PATH.fullmatch(f"{name}0" if sequential else path):
                    return ""
                has_parent = _to_model(parent_of(path)) in self._peer.history.tree.nodes
                return "bad_arguments" if has_parent else "no_node"
            case "set_data", *_ if not _VALID_PATH.fullmatch(path):
                return "bad_arguments"
            case "delete", *_ if path == "/" or "/" not in path:
                return "bad_arguments"
        return ""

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
                if kind == EXISTS and not error and packet.value is None:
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
            names = [text(name) for name in self._list_children(path)]
            body = struct.pack("!i", len(names)) + b"".join(names)
        elif kind == SYNC:
            body = text(path or "/")
        if kind in (EXISTS, GET_DATA, SET_DATA, GET_CHILDREN2, CREATE2):
            body += self._stat(path)
        return body

    def _list_children(self, path: str) -> list[str]:
        """Return the names of a znode's children, in no particular order."""
        children = [*self._peer.history.tree.children[path], *([] if path else [RESERVED])]
        return in_hash_order(self._peer.host, [child.rpartition("/")[2] for child in children])

    def _stat(self, path: str) -> bytes:
        node = self._peer.history.tree.nodes[path]
        children = len(self._list_children(path))
        deleted_children = node.created_children - children
        cversion = node.created_children + deleted_children
        times = node.ctime_ms, node.mtime_ms
        numbers = node.version, cversion, 0, node.owner, len(node.data or b""), children, node.pzxid
        return struct.pack("!qqqqiiiqiiq", node.czxid, node.mzxid, *times, *numbers)


def _create(path: str, rest: Reader) -> tuple[Any, ...]:
    data = rest.buffer()
    acl = [(rest.take("i"), rest.buffer(), rest.buffer()) for _ in range(rest.take("i"))]  # not enforced
    flags = rest.take("i")
    if flags > CONTAINER:
        refuse("zookeeper", "TTL znodes")
    if not acl:
        return "error", "invalid_acl"
    if flags & SEQUENTIAL:
        path = path or "/"  # it is only the beginning of a path, so "/" is not the root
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

    def on_apply(self, txn: Txn, outcome: TransactionResult) -> None:
        """Reply to a closeSession request if its client is connected here, then proceed as usual."""
        PROPOSALS.applied(self.host.id, txn.operation, not outcome.error)
        client = self.sessions.get(txn.session)
        if txn.operation[0] == "close_session" and txn.xid and client is not None:
            self._answer(client, txn.xid, "", None)
        super().on_apply(txn, outcome)


class WirePeer(QuorumPeer):
    """A member of the ensemble that accepts real ZooKeeper clients."""

    def read_wall_ms(self) -> int:
        """Return the time for a new transaction, which clients find in a Stat."""
        return self.host.wall() // MS

    def disconnect(self, client: Any) -> None:
        """Close a client's connection. Its session stays."""
        self.connections.close(client.real)
        self.service.on_closed(client)

    def _on_packet(self, connection: Connection, packet: Any) -> None:
        if connection.service != PORT:
            super()._on_packet(connection, packet)
            return
        if connection.owner is None:
            connection.owner = WireClient(connection, self)
        client = connection.owner
        patches.last_sender = packet.line
        if packet.data == b"srvr":  # the only four-letter command enabled by default
            mode = b"leader" if self.leading else b"follower"
            connection.send(Data(b"Zookeeper version: 3.8.4-0, built on 2024-02-12\nMode: %s\n" % mode))
            self.connections.close(connection)
        elif not self.serving:
            self.disconnect(client)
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
