"""Requests and replies over TCP, for the lease protocols whose real clients use it.

A lost packet therefore delays a request instead of losing it. A client keeps one connection to each server,
and opens it when it first needs it. `protocols/common/tcp.py` does the retransmission.
"""

from collections.abc import Mapping

from protocols.api import Handler, Host, NodeId
from protocols.common.script import Script, Sleep
from protocols.common.tcp import Connection, Connections
from protocols.lease.base import Contender


class TcpServer:
    """The base class of a server that gets requests over TCP, and answers them through `reply`."""

    handlers: Mapping[type, Handler] = {}
    """The handlers of the messages that do not arrive over TCP."""

    def __init__(self, host: Host, requests: Mapping[type, Handler]) -> None:
        self.host = host
        self._requests = requests
        # Replies use each client's newest connection, because the client has abandoned its older ones.
        self._newest: dict[NodeId, Connection] = {}
        self._connections = Connections(host, self._on_request, lambda connection: None)

    def start(self) -> None:
        """Do nothing, because the server only reacts to requests."""

    def reply(self, client: NodeId, message: object) -> None:
        """Send a message to a client that has made a request. It is dropped if the connection has ended."""
        self._newest[client].send(message)

    def _on_request(self, connection: Connection, request: object) -> None:
        client = connection.peer
        newest = self._newest.get(client)
        if newest is None or connection.id >= newest.id:
            self._newest[client] = connection
        self._requests[type(request)](client, request)


class TcpContender(Contender):
    """A contender whose calls travel over TCP. A pending call fails at once if its connection is reset."""

    def __init__(self, host: Host, clock: str, release_on_stop: bool) -> None:
        super().__init__(host, clock=clock, release_on_stop=release_on_stop)
        self._connections = Connections(host, self._on_reply, self._on_closed, opened=self._on_opened)
        self._by_server: dict[NodeId, Connection] = {}
        self._awaited: Connection | None = None  # the connection whose handshake the script waits for

    def ask(self, server: NodeId, request: object, timeout_ns: int, but: type | None = None) -> Script:
        """Send a request, and return the reply, or None if the request failed.

        Connecting and waiting for the reply may each take `timeout_ns`. After a timeout the connection is
        closed. Clients of HTTP/1.1 and PostgreSQL do the same, because they could not tell the late reply
        from the reply to their next request. For `but`, see `Contender.call`.
        """
        is_connected = yield from self.connect(server, timeout_ns)
        if not is_connected:
            return None
        reply = yield self.call(server, request, timeout_ns, but)
        if reply is None:
            self.disconnect(server)
        return reply

    def connect(self, server: NodeId, timeout_ns: int) -> Script:
        """Open a connection unless there is one, and return whether it is established."""
        connection = self._by_server.get(server)
        if connection is None:
            connection = self._connections.open(server)
            self._by_server[server] = connection
        if not connection.opened:
            self._awaited = connection
            try:
                yield Sleep(timeout_ns)  # `_on_opened` and `_on_closed` end this wait early
            finally:  # SIGTERM may close this generator in the middle of the wait
                self._awaited = None
            if not connection.opened:
                self.disconnect(server)
        return server in self._by_server

    def connection(self, server: NodeId) -> Connection | None:
        """Return the established connection to a server, if there is one."""
        connection = self._by_server.get(server)
        return connection if connection is not None and connection.opened else None

    def disconnect(self, server: NodeId) -> None:
        """Close the connection to a server, if there is one."""
        if server in self._by_server:
            self._connections.close(self._by_server.pop(server))

    def send(self, to: NodeId, message: object) -> None:
        """Send a message on the connection to a server. Without a connection, it is dropped."""
        if to in self._by_server:
            self._by_server[to].send(message)

    def _on_reply(self, connection: Connection, reply: object) -> None:
        self._script.on_reply(connection.peer, reply)

    def _on_opened(self, connection: Connection) -> None:
        if connection is self._awaited:
            self._script.wake()

    def _on_closed(self, connection: Connection) -> None:
        del self._by_server[connection.peer]
        if connection is self._awaited:
            self._script.wake()
        else:
            self._script.on_refused(connection.peer)
