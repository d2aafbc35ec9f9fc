"""The remote calls between Consul's agents, which share one TCP connection to each server.

Sources: Consul 1.21, `agent/pool/pool.go` and `agent/consul/rpc.go`; hashicorp/yamux, `mux.go`.
"""

from collections.abc import Callable
from functools import partial
from heapq import heappop, heappush
from typing import Any

from protocols.api import SECOND, Host, NodeId, message
from protocols.common.tcp import Connection, Connections
from protocols.lease.base import RequestId

DIAL_TIMEOUT = 10 * SECOND  # pool.DefaultDialTimeout
KEEP_ALIVE_INTERVAL = 30 * SECOND  # yamux: KeepAliveInterval
KEEP_ALIVE_TIMEOUT = 10 * SECOND  # yamux: ConnectionWriteTimeout

Respond = Callable[[Any], None]


@message
class Failed:
    """An error in place of a reply, which the HTTP API reports with status 500."""

    request: RequestId
    reason: str

    is_contact = False

    @property
    def label(self) -> str:
        """The name of this message in diagrams."""
        return f"error: {self.reason}"


@message
class KeepAlive:
    """A ping of the connection. The side that accepted the connection sends it back."""

    label = "keep-alive"
    is_contact = False


class Alarms:
    """Any number of delayed calls on one timer. A call cannot be cancelled."""

    def __init__(self, host: Host) -> None:
        self._host = host
        self._due: list[tuple[int, int, Callable[[], None]]] = []
        self._count = 0
        self._timer = host.timer("timeout", self._fire)

    def after(self, delay_ns: int, call: Callable[[], None]) -> None:
        """Make a call after a delay on the local clock."""
        self._count += 1
        heappush(self._due, (self._host.now() + delay_ns, self._count, call))
        if self._due[0][1] == self._count:
            self._timer.set(delay_ns)

    def _fire(self) -> None:
        heappop(self._due)[2]()
        if self._due:
            self._timer.set(max(self._due[0][0] - self._host.now(), 0))


class Pool:
    """The connections of an agent. A call fails when its connection does, which a keep-alive finds out.

    Args:
        host: The host of the agent.
        serve: Called with each request of another agent, and the function that sends the reply.
    """

    def __init__(
        self, host: Host, serve: Callable[[Any, Respond], None] = lambda asked, respond: None
    ) -> None:
        self.alarms = Alarms(host)
        self._host = host
        self._serve = serve
        self._failing_since: int | None = None
        self._to: dict[NodeId, Connection] = {}  # the `owner` of each has the callbacks of its calls
        self._pinged: set[Connection] = set()
        self._connections = Connections(
            host, self._on_message, self._on_closed, lambda service: not service, self._on_opened
        )

    def is_given_up(self, server: NodeId, after_ns: int) -> bool:
        """Return whether there is no connection to a server, and all attempts have failed for this long.

        It keeps dialling, in place of the gossip by which a real agent would find the server again.
        """
        since = self._failing_since
        return not self._dial(server).opened and since is not None and self._host.now() - since >= after_ns

    def _dial(self, server: NodeId) -> Connection:
        """Return the connection to a server, after opening it if there is none."""
        if server not in self._to:
            connection = self._to[server] = self._connections.open(server)
            connection.owner = {}
            self.alarms.after(DIAL_TIMEOUT, lambda: None if connection.opened else self._drop(connection))
            self.alarms.after(KEEP_ALIVE_INTERVAL, partial(self._ping, connection))
        return self._to[server]

    def call(self, server: NodeId, asked: Any, then: Respond) -> None:
        """Send a request, and call `then` with its reply or with `Failed`."""
        connection = self._dial(server)
        connection.owner[asked.request] = then
        connection.send(asked)

    def _ping(self, connection: Connection) -> None:
        if connection.is_open:
            self._pinged.add(connection)
            connection.send(KeepAlive())
            self.alarms.after(
                KEEP_ALIVE_TIMEOUT, lambda: self._drop(connection) if connection in self._pinged else None
            )

    def _on_opened(self, connection: Connection) -> None:
        if connection.opener:
            self._failing_since = None

    def _on_message(self, connection: Connection, payload: Any) -> None:
        if type(payload) is not KeepAlive:
            if not connection.opener:
                self._serve(payload, connection.send)
            elif then := connection.owner.pop(payload.request, None):
                self._failing_since = None
                then(payload)
        elif connection.opener:
            self._pinged.discard(connection)
            self.alarms.after(KEEP_ALIVE_INTERVAL, partial(self._ping, connection))
        else:
            connection.send(payload)

    def _drop(self, connection: Connection) -> None:
        if connection.is_open:
            self._connections.close(connection)
            self._on_closed(connection, KEEP_ALIVE_TIMEOUT)

    def _on_closed(self, connection: Connection, silent_ns: int = 0) -> None:
        if connection.opener:
            del self._to[connection.peer]
            self._pinged.discard(connection)
            if self._failing_since is None:
                self._failing_since = self._host.now() - silent_ns
            for request, then in connection.owner.items():
                then(Failed(request, "connection lost"))
