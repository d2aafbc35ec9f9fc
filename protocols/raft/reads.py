"""Reads without the log: ReadIndex and leader leases (Dissertation §6.4; etcd/raft `read_only.go`).

To confirm that it still leads, a leader sends a round of heartbeats with a number of its own. It waits until
a majority has answered that round or a later one. Such a round also gives a lease: until the shortest
election timeout after it was *sent*, no voter that answered elects another leader.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Mapping

from protocols.api import Handler, NodeId, Request
from protocols.raft.interfaces import Owner
from protocols.raft.messages import (
    AppendEntriesReply,
    Heartbeat,
    HeartbeatReply,
    ReadIndex,
    ReadIndexReply,
)
from protocols.raft.timers import NEVER, CheckQuorum, ElectionTimer

Confirmed = Callable[[int | None], None]
"""Called with the index up to which a read must have been applied; None: leadership was lost."""
MayRead = Callable[[bool], None]
"""Called with whether a read on this server is linearizable now."""


class Reads:
    """Confirms that its server leads, and lets clients and services read the state machine."""

    __slots__ = (
        "_acked", "_asked", "_check_quorum", "_confirmed", "_early", "_election_timer", "_lease_barred",
        "_mode", "_sent", "_server", "_unapplied", "_waiting", "handlers", "lease_length",
        "lease_until", "round",
    )  # fmt: skip

    def __init__(
        self, server: Owner, election_timer: ElectionTimer, check_quorum: CheckQuorum | None
    ) -> None:
        parameters = server.parameters
        self._server, self._election_timer, self._check_quorum = server, election_timer, check_quorum
        self._mode = parameters.reads
        # In ticks a voter may have waited for one less than it has counted.
        self.lease_length = int((election_timer.shortest - parameters.tick) / parameters.clock_drift_bound)
        self.round = 0  # the newest round of heartbeats; no number is used twice
        self._asked: dict[int, tuple[MayRead, NodeId]] = {}  # reads that wait for the answer of a leader
        self._unapplied: list[tuple[int, int, MayRead]] = []  # (index, number, then) of answered reads
        self._forget_rounds()
        self.handlers: Mapping[type, Handler] = {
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
        self._lease_barred = False

    def stopped_leading(self) -> None:
        """Tell those who wait that leadership was lost."""
        lost = [*(then for _, _, then in self._waiting), *self._early]
        self._forget_rounds()
        for then in lost:
            then(None)

    def committed(self) -> None:
        """Go on with reads that waited for a commit."""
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
        """Answer a client's command that only reads, without an entry in the log."""
        server = self._server

        def then(index: int | None) -> None:
            if index is None:
                server.reply(source, request, "not_leader", None)
            else:
                server.reply(source, request, "ok", server.machine.query(request.command))

        self._confirm(then)

    def read_index(self, then: MayRead) -> int:
        """Call `then` once a read is linearizable here; see `Member.read_index`."""
        server = self._server
        number, leader = server.next_number(), server.leader_id
        if leader is None:
            then(False)
        elif leader == server.id:
            self._confirm(lambda index: then(index is not None))
        else:
            self._asked[number] = then, leader
            server.host.send(leader, ReadIndex(number))
        return number

    def abandon(self, number: int) -> None:
        """Do not call back any more for that read."""
        self._asked.pop(number, None)
        self._unapplied = [read for read in self._unapplied if read[1] != number]

    def give_up(self, leader: NodeId | None) -> None:
        """Give up the reads that another leader than `leader` was asked for."""
        for number in [n for n, (_, asked) in self._asked.items() if asked != leader]:
            then, _ = self._asked.pop(number)
            then(False)

    # The leader ---------------------------------------------------------------------------------

    def _confirm(self, then: Confirmed) -> None:
        """Find out whether this server still leads, and how far a read must have been applied.

        Before an entry of its term is committed, a leader may not know of all commits (§6.4).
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
        """Return whether no other server can have been elected.

        `unsafe_lease` asks no clock. It holds until CheckQuorum ends the leadership (ReadOnlyLeaseBased).
        """
        if self._mode == "unsafe_lease":
            return True
        return self._mode == "lease" and self._server.host.now() < self.lease_until

    def beat(self) -> None:
        """Send the heartbeats that are due, and a round of them where one is needed."""
        server = self._server
        if self._mode == "lease":
            # The round is the heartbeat and renews the lease: entries go only to those who lack some.
            last_index = server.log.last_index
            lagging = [peer for peer in server.peers if server.match_index[peer] < last_index]
            server.send_entries(lagging, beat=True)
            self._begin_round()
        else:
            server.send_entries(server.peers, beat=True)
            if self._waiting:
                self._begin_round()  # answers to the old round may be older than the reads

    def _begin_round(self) -> None:
        """Send a round of heartbeats, each with the commit index as far as its receiver has the log."""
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
            server.update_term(message.term)
            return
        if self._check_quorum is not None:
            self._check_quorum.hear(source)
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
        if not self._lease_barred:
            self.lease_until = sent_at + self.lease_length

    def bar_lease(self) -> None:
        """Give the lease up for the rest of this leadership: another server was told to campaign (§6.4.1).

        Its requests for votes may arrive late, and voters obey them.
        """
        self._lease_barred = True
        self.lease_until = NEVER

    def on_read_index(self, source: NodeId, message: ReadIndex) -> None:
        """Tell another server how far it must have applied for its read (etcd: MsgReadIndex)."""
        number, host = message.number, self._server.host

        def answer(index: int | None) -> None:
            host.send(source, ReadIndexReply(number, index))

        if self._server.role == "leader":
            self._confirm(answer)
        else:
            answer(None)

    # Followers ----------------------------------------------------------------------------------

    def on_heartbeat(self, source: NodeId, message: Heartbeat) -> None:
        """Handle a heartbeat with a round: an AppendEntries without entries and without a look at the log."""
        server, term = self._server, message.term
        if not server.follow(source, term):
            if term < server.current_term:
                server.host.send(source, AppendEntriesReply(server.current_term, False, 0, 0, 0))
            return
        timer = self._election_timer
        timer.contact(timer.draw(timer.shortest, timer.longest))
        commit = min(message.commit, server.log.last_index)
        if commit > server.commit_index:
            server.commit(commit)
        server.host.send(source, HeartbeatReply(term, message.round))

    def on_read_index_reply(self, source: NodeId, message: ReadIndexReply) -> None:
        """Read once enough is applied here."""
        asked = self._asked.pop(message.number, None)
        if asked is None:
            return
        if message.index is None or message.index <= self._server.last_applied:
            asked[0](message.index is not None)
        else:
            self._unapplied.append((message.index, message.number, asked[0]))
