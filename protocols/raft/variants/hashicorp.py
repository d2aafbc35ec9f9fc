"""What hashicorp/raft does differently: a polled election timer, a leader lease, and separate heartbeats.

Source: hashicorp/raft, `raft.go` and `replication.go`. Its settings are in `protocols.raft.hashicorp`.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from protocols.api import MS, NodeId, Timer
from protocols.raft.messages import AsyncHeartbeat, AsyncHeartbeatReply
from protocols.raft.timers import CheckQuorum, ElectionTimer, Heartbeats

if TYPE_CHECKING:
    from protocols.raft.server import Raft

MIN_CHECK_INTERVAL = 10 * MS


class PolledTimer(ElectionTimer):
    """An election timer that a contact with the leader does not restart (`polled_contact`).

    Instead, a follower checks the age of the last contact when the timer fires (`runFollower`).
    """

    CANDIDATES = ("pre_candidate", "candidate")  # the pre-vote is a phase of the candidate's state

    def became_follower(self, previous_role: str) -> None:
        """Replace a candidate's timeout with a follower's, because no contact will do that."""
        if previous_role in self.CANDIDATES:
            self.reset()

    def vote_granted(self) -> None:
        """Count the vote as a contact (`requestVote`)."""
        self._heard_at = self._now()

    def holds_to_leader(self, candidate: NodeId) -> bool:
        """Return whether a leader other than `candidate` is known (`requestVote`, `requestPreVote`).

        A server forgets its leader only when its own timer fires and finds the last contact too old. An
        election therefore needs the timers of a majority to expire, not only the first.
        """
        return self._server.leader_id not in (None, candidate)

    def _note_contact(self, timeout_ns: int) -> None:
        self._heard_at = self._now()

    def _expire(self) -> None:
        if self._server.role == "follower" and self.has_heard_leader():
            self.reset()
        else:
            super()._expire()


class LeaderLease(CheckQuorum):
    """CheckQuorum by the age of each server's last reply (`leader_lease_timeout`; `checkLeaderLease`)."""

    def __init__(self, server: Raft) -> None:
        super().__init__(server)
        self._interval_ns = server.parameters.leader_lease_timeout

    def began_replication(self, peer: NodeId) -> None:
        """Count a new follower as heard (`setLastContact`)."""
        self.heard(peer)

    def _check(self) -> None:
        lease_ns, now = self._interval_ns, self._now()
        ages = {node: now - at for node, at in self._heard_at.items() if now - at <= lease_ns}
        if self._server.is_quorum({self._server.id, *ages}):
            # Check again when the oldest valid reply expires.
            self._timer.set(max(lease_ns - max(ages.values(), default=0), MIN_CHECK_INTERVAL))
        else:
            self._server.host.narrate(
                "had no reply from a majority within its leader lease of {lease_ns}", lease_ns=lease_ns
            )
            self._server.step_down("quorum_lost")


class AsyncHeartbeats(Heartbeats):
    """Heartbeats that wait for no disk (`async_heartbeat_interval`; `heartbeat`, `processHeartbeat`).

    They say nothing about the log. They only keep followers from campaigning and the leader from stepping
    down, so a leader whose disk has stalled remains leader although it commits nothing.

    As in the library, each follower has its own random timers, for these and for the periodic AppendEntries
    that `replicate` sends. With shared timers, a sudden delay would silence all followers at the same moment,
    and cost the leader its lease far more often.
    """

    def __init__(self, server: Raft) -> None:
        super().__init__(server)
        self._beats: dict[NodeId, Timer] = {}
        self._appends: dict[NodeId, Timer] = {}
        self.handlers = {AsyncHeartbeat: self._on_heartbeat, AsyncHeartbeatReply: self._on_reply}

    def begin(self) -> None:
        """Start the shared timer only for reads, which need rounds that reach all followers."""
        if self._server.reads is not None:
            super().begin()

    def began_replication(self, peer: NodeId) -> None:
        """Start the two timers of a follower."""
        host = self._server.host
        self._beats[peer] = host.timer(f"async heartbeat {peer}", partial(self._beat, peer))
        self._appends[peer] = host.timer(f"heartbeat {peer}", partial(self._append, peer))
        self.schedule_heartbeat(peer)
        self._schedule_append(peer)

    def stopped_leading(self) -> None:
        """Stop the followers' timers."""
        for timer in (*self._beats.values(), *self._appends.values()):
            timer.cancel()

    def schedule_heartbeat(self, peer: NodeId, backoff_ns: int = 0) -> None:
        """Send the next heartbeat to `peer` one to two intervals after the back-off."""
        self._beats[peer].set(backoff_ns + self._draw(self._server.parameters.async_heartbeat_interval))

    def _schedule_append(self, peer: NodeId) -> None:
        self._appends[peer].set(self._draw((2 * self._interval_ns + 1) // 3))

    def _draw(self, interval_ns: int) -> int:
        return self._server.host.random.randrange(interval_ns, 2 * interval_ns + 1)

    def _beat(self, peer: NodeId) -> None:
        if peer in self._server.peers:
            self.schedule_heartbeat(peer)
            self._server.host.send(peer, AsyncHeartbeat(self._server.current_term))

    def _append(self, peer: NodeId) -> None:
        if peer in self._server.peers:
            self._schedule_append(peer)
            self._server.send_entries((peer,))

    def _on_heartbeat(self, source: NodeId, message: AsyncHeartbeat) -> None:
        if self._server.follow(source, message.term):
            self._server.election_timer.heard_leader()
        # The library counts any response as a contact, even that of a server in a later term.
        self._server.host.send(source, AsyncHeartbeatReply(message.term))

    def _on_reply(self, source: NodeId, message: AsyncHeartbeatReply) -> None:
        server = self._server
        is_current = server.role == "leader" and message.term == server.current_term
        if is_current and server.check_quorum is not None:
            server.check_quorum.heard(source)
