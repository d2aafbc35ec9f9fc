"""Connections that are given up when nothing came over them for a while, as in PySyncObj.

Followers of one leader have nothing to say to each other. So the first request for a vote often finds a
connection that counts as dead: it is lost, and the two connect anew.

Source: PySyncObj 0.3.17, `TcpConnection.send`, which looks at the age of the last byte that was read.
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


class IdleConnections:
    """Knows when something last came from each of the other servers, as far as requests for votes need it."""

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
        """Who led has heard all others just now."""
        self._heard_at = dict.fromkeys(self._server.peers, self._server.host.now())

    def gets_through(self, peer: NodeId) -> bool:
        """Return whether what is sent to a peer now arrives; if not, connect anew."""
        now = self._server.host.now()
        if now - self._heard_at.get(peer, now) < self._timeout_ns:
            self._heard_at[peer] = now  # it answers
            return True
        self._connect(peer)
        return False

    def _connect(self, peer: NodeId) -> None:
        self._heard_at[peer] = self._server.host.now()
        self._server.host.send(peer, Connected())

    def _on_connected(self, source: NodeId, _: Connected) -> None:
        self._heard_at[source] = self._server.host.now()
