"""Connections that time out when they are idle, as in PySyncObj.

Followers do not send messages to each other. The first vote request therefore often finds that its connection
has timed out. The request is lost, and the two servers reconnect.

Source: PySyncObj 0.3.17, `TcpConnection.send`, which checks the time since the last byte was read.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import ClassVar

from protocols.api import Handler, NodeId, message
from protocols.raft.interfaces import Owner


@message
class Connected:
    """The sender has connected to the receiver."""

    size_bytes: ClassVar[int] = 64
    label = "connected"


class IdleConnections:
    """Tracks when each peer was last heard from, only as precisely as vote requests require."""

    __slots__ = ("_heard_at", "_server", "_timeout_ns", "handlers")

    def __init__(self, server: Owner) -> None:
        self._server = server
        self._timeout_ns = server.parameters.idle_timeout
        self._heard_at: dict[NodeId, int] = {}
        self.handlers: Mapping[type, Handler] = {Connected: self._on_connected}

    def start(self) -> None:
        """Connect to all others."""
        for peer in self._server.peers:
            self._connect(peer)

    def stopped_leading(self) -> None:
        """Mark all connections as active, because a leader has been exchanging messages with every peer."""
        self._heard_at = dict.fromkeys(self._server.peers, self._server.host.now())

    def gets_through(self, peer: NodeId) -> bool:
        """Return whether a message sent to `peer` now would arrive. If not, reconnect."""
        now = self._server.host.now()
        if now - self._heard_at.get(peer, now) < self._timeout_ns:
            self._heard_at[peer] = now  # the peer will reply
            return True
        self._connect(peer)
        return False

    def _connect(self, peer: NodeId) -> None:
        self._heard_at[peer] = self._server.host.now()
        self._server.host.send(peer, Connected())

    def _on_connected(self, source: NodeId, _: Connected) -> None:
        self._heard_at[source] = self._server.host.now()
