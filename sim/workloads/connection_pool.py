"""How an application reaches a resource: over a pool of TCP connections, like an ordinary database client.

A connection carries one request at a time. A request takes an idle connection or opens a new one, and a
connection that times out is closed. During a partition, the few requests that found an established connection
are therefore retransmitted, even after it was closed or the process has ended. The others never leave the
machine. After the partition the next request connects at once, whatever TCP's back-off has reached.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable
from typing import TYPE_CHECKING

from protocols.api import SECOND, NodeId
from protocols.common.tcp import Connection, Connections
from sim.workloads.registry import RESOURCE
from sim.workloads.resource import StoreRead, StoreReply, StoreWrite
from sim.workloads.timer_queue import TimerQueue

if TYPE_CHECKING:
    from sim.nodes.node import Node

CONNECT_TIMEOUT_NS = SECOND
REQUEST_TIMEOUT_NS = 5 * SECOND
MAX_IDLE = 10
"""The number of idle connections that are kept to each resource."""

_Attempt = tuple[Connection, int]
"""A connection, and the serial number of one use of it."""


class ConnectionPool:
    """Sends requests without retrying them, and calls `on_reply(resource, reply)` for each answer.

    It waits at least `patience_ns` for a connection or an answer. Like an operator, it allows for the usual
    latency of the network in its timeouts, but not for faults.
    """

    def __init__(self, node: Node, on_reply: Callable[[NodeId, StoreReply], None], patience_ns: int) -> None:
        assert node.host is not None
        self._node = node
        self._on_reply = on_reply
        self._patience_ns = patience_ns
        self._connections = Connections(node.host, self._on_delivered, self._on_closed, lambda service: False)
        self._idle: defaultdict[NodeId, list[Connection]] = defaultdict(list)
        self._busy: dict[Connection, int] = {}  # with the serial number of the attempt
        self._serial = 0
        self._timeouts_ns: dict[NodeId, tuple[int, int]] = {}
        self._connecting = TimerQueue(node.host, "store connect timeout", self._give_up, self._is_connecting)
        self._waiting = TimerQueue(node.host, "store request timeout", self._give_up, self._is_unanswered)

    def connect(self) -> None:
        """Open a connection ahead of time, so that a new leader's first request needs no handshake."""
        self._idle[RESOURCE].append(self._connections.open(RESOURCE))

    def send(self, to: NodeId, request: StoreWrite | StoreRead) -> None:
        """Send a request on a connection that carries no other."""
        connection = self._take(to)
        connect_ns, request_ns = self._get_timeouts(to)
        self._serial += 1
        self._busy[connection] = self._serial
        if not connection.opened:
            self._connecting.add(connect_ns, (connection, self._serial))
        self._waiting.add(request_ns, (connection, self._serial))
        connection.send(request)

    def _take(self, to: NodeId) -> Connection:
        idle = self._idle[to]
        while idle:
            connection = idle.pop()
            if connection.is_open and connection.opened:
                return connection
            self._connections.close(connection)
        return self._connections.open(to)

    def _get_timeouts(self, to: NodeId) -> tuple[int, int]:
        """Return how long to wait for a connection to a resource, and how long for its answer."""
        if to not in self._timeouts_ns:
            round_trip_ns = self._node.network.slow_round_trip_ns(self._node.name, to)
            self._timeouts_ns[to] = (
                max(CONNECT_TIMEOUT_NS, 2 * round_trip_ns, self._patience_ns),
                max(REQUEST_TIMEOUT_NS, 10 * round_trip_ns, self._patience_ns),
            )
        return self._timeouts_ns[to]

    def _on_delivered(self, connection: Connection, reply: StoreReply) -> None:
        self._busy.pop(connection, None)
        idle = self._idle[connection.peer]
        idle.append(connection)
        if len(idle) > MAX_IDLE:
            self._connections.close(idle.pop(0))
        self._on_reply(connection.peer, reply)

    def _on_closed(self, connection: Connection) -> None:
        self._busy.pop(connection, None)

    def _is_unanswered(self, attempt: _Attempt) -> bool:
        connection, serial = attempt
        return self._busy.get(connection) == serial

    def _is_connecting(self, attempt: _Attempt) -> bool:
        connection, _ = attempt
        return self._is_unanswered(attempt) and not connection.opened

    def _give_up(self, attempt: _Attempt) -> None:
        connection, _ = attempt
        del self._busy[connection]
        self._connections.close(connection)
