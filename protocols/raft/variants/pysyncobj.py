"""What PySyncObj does differently: its connections time out when they are idle (`idle_timeout`).

Followers do not send messages to each other. The first vote request therefore often finds that its connection
has timed out. The request is lost, and the two servers reconnect.

Source: PySyncObj 0.3.17, `TcpConnection.send`, which checks the time since the last byte was read.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from protocols.api import NodeId, message
from protocols.raft.extension import Extension
from protocols.raft.messages import FixedSize, RequestVote
from protocols.raft.transport import sending_through

if TYPE_CHECKING:
    from protocols.raft.server import Raft


@message
class Connected(FixedSize):
    """The sender has connected to the receiver."""

    label = "connected"


class IdleConnections(Extension):
    """Tracks when each peer was last heard from, only as precisely as vote requests require."""

    def __init__(self, server: Raft) -> None:
        self._server, self._post = server, server.host.send
        server.host = sending_through(server.host, self._send)
        self._timeout_ns = server.parameters.idle_timeout
        self._heard_at: dict[NodeId, int] = {}
        self.handlers = {Connected: self._on_connected}

    def start(self) -> None:
        """Connect to all others."""
        for peer in self._server.peers:
            self._connect(peer)

    def stopped_leading(self) -> None:
        """Mark all connections as active, because a leader has been exchanging messages with every peer."""
        self._heard_at = dict.fromkeys(self._server.peers, self._server.host.now())

    def _send(self, to: NodeId, message: Any) -> None:
        if not isinstance(message, RequestVote) or self.gets_through(to):
            self._post(to, message)

    def gets_through(self, peer: NodeId) -> bool:
        """Return whether a message sent to `peer` now would arrive. If not, reconnect."""
        now = self._server.host.now()
        if now - self._heard_at.get(peer, now) < self._timeout_ns:
            self._heard_at[peer] = now  # the peer will reply
            return True
        self._server.host.narrate(
            "lost its request to {peer}, whose idle connection had timed out", peer=peer
        )
        self._connect(peer)
        return False

    def _connect(self, peer: NodeId) -> None:
        self._heard_at[peer] = self._server.host.now()
        self._server.host.send(peer, Connected())

    def _on_connected(self, source: NodeId, _: Connected) -> None:
        self._heard_at[source] = self._server.host.now()
