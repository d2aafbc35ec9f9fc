"""Pipelining and batching (Dissertation §10.2): several messages under way, several commands in each."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable

from protocols.api import NodeId
from protocols.raft.interfaces import Owner


class Pipeline:
    """Sends entries ahead of the answers, and collects commands for a moment."""

    __slots__ = ("_batch_from", "_batch_ns", "_sent", "_server", "_timer", "_under_way", "window")

    def __init__(self, server: Owner) -> None:
        self._server = server
        self.window = server.parameters.pipeline
        self._sent: dict[NodeId, int] = {}  # the last index that each follower was sent
        self._under_way: dict[NodeId, deque[int]] = {}  # the last indices of the unanswered messages
        self._batch_ns = server.parameters.batch_delay
        self._batch_from = 0  # the first index that waits to be written and sent; 0: none does
        self._timer = server.host.timer("batch", self.send_batch)

    # Pipelining ---------------------------------------------------------------------------------

    def send(self, peers: Iterable[NodeId], beat: bool) -> None:
        """Send to each follower what it was not sent yet. A full window waits for an answer (§10.2.1)."""
        server = self._server
        for peer in peers:
            index = max(server.next_index[peer], self._sent.get(peer, 0) + 1)
            if index <= server.log.snapshot_index:
                server.send_snapshot(peer)
                continue
            message = server.entries_from(index)
            if message.entries:
                last = self._sent[peer] = index - 1 + len(message.entries)
                under_way = self._under_way.setdefault(peer, deque())
                under_way.append(last)
                if len(under_way) >= self.window:
                    server.in_flight[peer] = last
            elif not beat:
                continue
            server.host.send(peer, message)

    def on_ack(self, source: NodeId, match: int) -> None:
        """Make room in the window of a follower."""
        under_way = self._under_way.get(source)
        if under_way:
            while under_way and under_way[0] <= match:
                under_way.popleft()
            if len(under_way) < self.window and source not in self._server.snapshot_sent_at:
                self._server.in_flight[source] = 0

    def on_refusal(self, source: NodeId, backs_up: bool) -> None:
        """Make room in the window of a follower; send everything again if the leader backs up."""
        self._under_way.pop(source, None)
        if backs_up:
            self._sent.pop(source, None)

    def forget(self, peer: NodeId) -> None:
        """Take everything under way to a follower for lost."""
        self._under_way.pop(peer, None)
        self._sent.pop(peer, None)

    def forget_all(self) -> None:
        """Take everything under way for lost."""
        self._sent.clear()
        self._under_way.clear()

    # Batching -----------------------------------------------------------------------------------

    def delays(self) -> bool:
        """Return whether the entry that was just appended waits for others."""
        if self._batch_ns and not self._batch_from:
            self._batch_from = self._server.log.last_index
            self._timer.set(self._batch_ns)
        return self._batch_ns > 0

    def send_batch(self) -> None:
        """Write and send together what has come in the meantime."""
        first_index, self._batch_from = self._batch_from, 0
        if first_index:
            self._timer.cancel()
            log = self._server.log
            self._server.send_and_save(first_index - 1, log.slice(first_index, log.last_index))
