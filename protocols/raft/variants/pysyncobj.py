"""What PySyncObj does differently: its connections time out when they are idle (`idle_timeout`).

Followers do not send messages to each other. The first vote request therefore often finds that its connection
has timed out. The request is lost, and the two servers reconnect.

Source: PySyncObj 0.3.17, `TcpConnection.send`, which checks the time since the last byte was read.
"""

from __future__ import annotations

from collections.abc import Iterable

from protocols.api import Host, NodeId, message
from protocols.raft.messages import FixedSize


@message
class Connected(FixedSize):
    """The sender has connected to the receiver."""

    label = "connected"


class IdleConnections:
    """Tracks when each peer was last heard from, only as precisely as vote requests require."""

    def __init__(self, host: Host, timeout_ns: int) -> None:
        self._host = host
        self._timeout_ns = timeout_ns
        self._heard_at: dict[NodeId, int] = {}

    def start(self, peers: Iterable[NodeId]) -> None:
        """Connect to all others."""
        for peer in peers:
            self._connect(peer)

    def mark_active(self, peers: Iterable[NodeId]) -> None:
        """Record that messages were exchanged with all peers until now, as is true of a leader."""
        self._heard_at = dict.fromkeys(peers, self._host.now())

    def gets_through(self, peer: NodeId) -> bool:
        """Return whether a message sent to `peer` now would arrive. If not, reconnect."""
        now = self._host.now()
        if now - self._heard_at.get(peer, now) < self._timeout_ns:
            self._heard_at[peer] = now  # the peer will reply
            return True
        self._host.narrate("lost its request to {peer}, whose idle connection had timed out", peer=peer)
        self._connect(peer)
        return False

    def _connect(self, peer: NodeId) -> None:
        self._heard_at[peer] = self._host.now()
        self._host.send(peer, Connected())

    def on_connected(self, source: NodeId, _: Connected) -> None:
        """Accept a new connection."""
        self._heard_at[source] = self._host.now()
