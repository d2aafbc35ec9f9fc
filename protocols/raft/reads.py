"""Reads that bypass the log: ReadIndex and leader leases (Dissertation §6.4; etcd/raft `read_only.go`).

To confirm that it still leads, a leader sends a numbered round of heartbeats, and waits until a majority has
acknowledged that round or a later one. A confirmed round also grants a lease: a voter that acknowledged it
will not elect another leader within the minimum election timeout after the round was *sent*.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import TYPE_CHECKING

from protocols.api import NodeId, Request
from protocols.raft.extension import Extension
from protocols.raft.messages import (
    AppendEntriesReply,
    Heartbeat,
    HeartbeatReply,
    ReadIndex,
    ReadIndexReply,
)
from protocols.raft.timers import NEVER

if TYPE_CHECKING:
    from protocols.raft.server import Raft


Confirmed = Callable[[int | None], None]
"""Called with the index that must be applied before the read, or with None if leadership was lost."""
MayRead = Callable[[bool], None]
"""Called with whether a read on this server is linearizable now."""


class Reads(Extension):
    """Confirms that its server leads, and lets clients and services read the state machine."""

    def __init__(self, server: Raft) -> None:
        self._server, parameters = server, server.parameters
        self._mode = parameters.reads
        # A voter that has counted n ticks may have waited only n - 1, so subtract one tick.
        shortest_ns = server.election_timer.shortest - parameters.tick
        self.lease_length = int(shortest_ns / parameters.clock_drift_bound)
        self.round = 0  # the newest round of heartbeats; no number is used twice
        self._forwarded: dict[int, tuple[MayRead, NodeId]] = {}  # reads that wait for the leader's reply
        self._unapplied: list[tuple[int, int, MayRead]] = []  # (index, number, then) of answered reads
        self._forget_rounds()
        self.handlers = {
            Heartbeat: self.on_heartbeat,
            HeartbeatReply: self.on_heartbeat_reply,
            ReadIndex: self.on_read_index,
            ReadIndexReply: self.on_read_index_reply,
        }

    def _forget_rounds(self) -> None:
        self._acked: dict[NodeId, int] = {}  # the newest round that each server answered
        self._confirmed = 0  # the newest round that a majority answered
        self._waiting: deque[tuple[int, int, Confirmed]] = deque()  # (round, index, then)
        self._early: list[Confirmed] = []  # reads that came before an entry of the term was committed
        self._sent: deque[tuple[int, int]] = deque()  # rounds that may give a lease: (round, time)
        self.lease_until = NEVER
        self._lease_revoked = False

    def stopped_leading(self) -> None:
        """Fail all reads that are waiting for confirmation."""
        lost = [*(then for _, _, then in self._waiting), *self._early]
        self._forget_rounds()
        for then in lost:
            then(None)

    def committed(self) -> None:
        """Resume the reads that were waiting for a commit."""
        if self._early and self._server.has_committed_in_term():
            early, self._early = self._early, []
            for confirmed in early:
                self._confirm(confirmed)
        if self._unapplied:
            applied = self._server.last_applied
            ready = [then for index, _, then in self._unapplied if index <= applied]
            self._unapplied = [read for read in self._unapplied if read[0] > applied]
            for then in ready:
                then(True)

    # Clients and services -----------------------------------------------------------------------

    def answer(self, source: NodeId, request: Request) -> None:
        """Answer a client's read-only command without appending it to the log."""
        server = self._server

        def then(index: int | None) -> None:
            if index is None:
                server.clients.reply(source, request, "not_leader", None)
            else:
                server.clients.reply(source, request, "ok", server.machine.execute(request.command))

        self._confirm(then)

    def read_index(self, then: MayRead) -> int:
        """Call `then` once a read is linearizable here; see `Member.read_index`."""
        server = self._server
        number, leader = server.member.next_number(), server.leader_id
        if leader is None:
            then(False)
        elif leader == server.id:
            self._confirm(lambda index: then(index is not None))
        else:
            self._forwarded[number] = then, leader
            server.host.send(leader, ReadIndex(number))
        return number

    def abandon(self, number: int) -> None:
        """Cancel the callback of a read."""
        self._forwarded.pop(number, None)
        self._unapplied = [read for read in self._unapplied if read[1] != number]

    def leader_known(self, leader: NodeId) -> None:
        """Fail the reads that were forwarded to any server other than `leader`."""
        for number in [n for n, (_, asked) in self._forwarded.items() if asked != leader]:
            if number in self._forwarded:  # an earlier callback may have abandoned it
                then, _ = self._forwarded.pop(number)
                then(False)

    # The leader ---------------------------------------------------------------------------------

    def _confirm(self, then: Confirmed) -> None:
        """Confirm that this server still leads, and call `then` with the read index.

        A leader's commit index may be out of date until it has committed an entry of its own term (§6.4), so
        earlier reads wait for that.
        """
        index = self._server.commit_index
        if not self._server.has_committed_in_term():
            self._early.append(then)
        elif self.lease_holds():
            then(index)
        else:
            self._begin_round()
            self._waiting.append((self.round, index, then))
            self._count_round()

    def lease_holds(self) -> bool:
        """Return whether the lease is valid, so that no other server can have been elected.

        `unsafe_lease` checks no clock. It holds until CheckQuorum ends the leadership (ReadOnlyLeaseBased).
        """
        if self._mode == "unsafe_lease":
            return True
        return self._mode == "lease" and self._server.host.now() < self.lease_until

    def beat(self) -> None:
        """Send the periodic heartbeats, and start a confirmation round if one is needed."""
        server = self._server
        if self._mode == "lease":
            # The round serves as the heartbeat and renews the lease, so only lagging followers get entries.
            last_index = server.log.last_index
            lagging = [peer for peer in server.peers if server.match_index[peer] < last_index]
            server.send_entries(lagging)
            self._begin_round()
        else:
            server.send_entries(server.peers)
            if self._waiting:
                # The previous round may have been lost; a later one also confirms the reads.
                self._begin_round()

    def _begin_round(self) -> None:
        """Send a new round of heartbeats. Each has the commit index, capped at the receiver's match index."""
        server = self._server
        self.round += 1
        if self._mode == "lease":
            now, sent = server.host.now(), self._sent
            while sent and now - sent[0][1] >= self.lease_length:
                sent.popleft()  # too old to give a lease
            sent.append((self.round, now))
        for peer in server.peers:
            commit = min(server.match_index[peer], server.commit_index)
            server.host.send(peer, Heartbeat(server.current_term, self.round, commit))

    def on_heartbeat_reply(self, source: NodeId, message: HeartbeatReply) -> None:
        """Note which round a follower has answered."""
        server = self._server
        if message.term != server.current_term or server.role != "leader":
            server.update_term(source, message.term)
            return
        if server.check_quorum is not None:
            server.check_quorum.heard(source)
        if message.round > self._acked.get(source, 0):
            self._acked[source] = message.round
            self._count_round()

    def _count_round(self) -> None:
        """Answer the reads that a majority has confirmed by now, and renew the lease."""
        confirmed = self._newest_confirmed_round()
        if confirmed <= self._confirmed:
            return
        self._confirmed = confirmed
        while self._sent and self._sent[0][0] <= confirmed:
            _, sent_at = self._sent.popleft()
            self._extend_lease(sent_at)
        while self._waiting and self._waiting[0][0] <= confirmed:
            _, index, then = self._waiting.popleft()
            then(index)

    def _newest_confirmed_round(self) -> int:
        acked, server = self._acked, self._server
        for newest in sorted({self.round, *acked.values()}, reverse=True):
            if server.is_quorum({server.id, *(node for node, r in acked.items() if r >= newest)}):
                return newest
        return 0

    def _extend_lease(self, sent_at: int) -> None:
        if not self._lease_revoked:
            self.lease_until = sent_at + self.lease_length

    def revoke_lease(self) -> None:
        """Give up the lease for the rest of this term, because a leadership transfer has begun (§6.4.1).

        The target's vote requests override voter stickiness, and may arrive even after the transfer is
        aborted.
        """
        self._lease_revoked = True
        self.lease_until = NEVER

    def on_read_index(self, source: NodeId, message: ReadIndex) -> None:
        """Reply to a follower with the index that it must apply before it reads (etcd: MsgReadIndex)."""
        number, host = message.number, self._server.host

        def answer(index: int | None) -> None:
            host.send(source, ReadIndexReply(number, index))

        if self._server.role == "leader":
            self._confirm(answer)
        else:
            answer(None)

    # Followers ----------------------------------------------------------------------------------

    def on_heartbeat(self, source: NodeId, message: Heartbeat) -> None:
        """Handle a `Heartbeat` like an empty AppendEntries, but without the log consistency check."""
        server, term = self._server, message.term
        if not server.follow(source, term):
            if term < server.current_term:
                server.host.send(source, AppendEntriesReply(server.current_term, False, 0, 0, 0))
            return
        server.election_timer.heard_leader()
        commit = min(message.commit, server.log.last_index)
        if commit > server.commit_index:
            server.commit(commit)
        server.host.send(source, HeartbeatReply(term, message.round))

    def on_read_index_reply(self, source: NodeId, message: ReadIndexReply) -> None:
        """Complete a forwarded read as soon as this server has applied up to the read index."""
        if message.number not in self._forwarded:
            return
        then, _ = self._forwarded.pop(message.number)
        if message.index is None or message.index <= self._server.last_applied:
            then(message.index is not None)
        else:
            self._unapplied.append((message.index, message.number, then))
