"""Pipelining (several messages in flight) and batching (several commands each): Dissertation §10.2."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable
from typing import TYPE_CHECKING

from protocols.api import NodeId

if TYPE_CHECKING:
    from protocols.raft.server import Raft


class Pipeline:
    """Sends entries without waiting for acknowledgements, and collects commands into batches."""

    def __init__(self, server: Raft) -> None:
        self._server = server
        self.window = server.parameters.pipeline
        self._sent: dict[NodeId, int] = {}  # the last index that each follower was sent
        self._unacknowledged: dict[NodeId, deque[int]] = {}  # the last index of each message in flight
        self._batch_ns = server.parameters.batch_delay
        self._batch_from = 0  # the first index of the pending batch, or 0 if there is none
        self._timer = server.host.timer("batch", self.send_batch)

    # Pipelining ---------------------------------------------------------------------------------

    def send(self, peers: Iterable[NodeId], beat: bool) -> None:
        """Send each follower its unsent entries. If that fills its window, wait for a reply (§10.2.1)."""
        server = self._server
        for peer in peers:
            index = max(server.next_index[peer], self._sent.get(peer, 0) + 1)
            if index <= server.log.snapshot_index:
                server.snapshots.send(peer)
                continue
            message = server.entries_from(index)
            if message.entries:
                last = self._sent[peer] = index - 1 + len(message.entries)
                unacknowledged = self._unacknowledged.setdefault(peer, deque())
                unacknowledged.append(last)
                if len(unacknowledged) >= self.window:
                    server.in_flight[peer] = last
            elif not beat:
                continue
            server.host.send(peer, message)

    def on_ack(self, source: NodeId, match: int) -> None:
        """Remove the acknowledged messages from a follower's window."""
        unacknowledged = self._unacknowledged.get(source)
        if unacknowledged:
            while unacknowledged and unacknowledged[0] <= match:
                unacknowledged.popleft()
            if len(unacknowledged) < self.window and source not in self._server.snapshot_sent_at:
                self._server.in_flight[source] = 0

    def on_refusal(self, source: NodeId, backs_up: bool) -> None:
        """Clear a follower's window. If next_index moves back, the entries after it will be sent again."""
        self._unacknowledged.pop(source, None)
        if backs_up:
            self._sent.pop(source, None)

    def forget(self, peer: NodeId) -> None:
        """Treat all messages in flight to a follower as lost."""
        self._unacknowledged.pop(peer, None)
        self._sent.pop(peer, None)

    def forget_all(self) -> None:
        """Treat all messages in flight as lost."""
        self._sent.clear()
        self._unacknowledged.clear()

    # Batching -----------------------------------------------------------------------------------

    def delays(self) -> bool:
        """Return whether the entry just appended is held back for a batch. Start the batch if necessary."""
        if self._batch_ns and not self._batch_from:
            self._batch_from = self._server.log.last_index
            self._timer.set(self._batch_ns)
        return self._batch_ns > 0

    def send_batch(self) -> None:
        """Write and send the pending batch, if there is one."""
        first_index, self._batch_from = self._batch_from, 0
        if first_index:
            self._timer.cancel()
            log = self._server.log
            self._server.send_and_save(first_index - 1, log.slice(first_index, log.last_index))
