"""Leadership transfer (Dissertation §3.10; etcd/raft: MsgTransferLeader, MsgTimeoutNow)."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from protocols.api import NodeId, Stop, TransferLeadership
from protocols.raft.extension import Extension
from protocols.raft.messages import TimeoutNow, TransferRequestVote
from protocols.raft.parameters import heartbeat
from protocols.raft.timers import NEVER

if TYPE_CHECKING:
    from protocols.raft.server import Raft


class Transfer(Extension):
    """Transfers leadership to a follower, on an admin command or before a graceful stop.

    While `Raft.transferee` is set, the leader accepts no client commands, so that the target can catch up.
    """

    def __init__(self, server: Raft) -> None:
        self._server = server
        self._timeout_ns = server.election_timer.shortest  # how long a transfer may take
        self._timer = server.host.timer("transfer", self._abort)
        self._done: Callable[[], None] | None = None  # what to call when this server may stop
        self._heard_at: dict[NodeId, int] = {}  # when each follower last answered this server
        self.handlers = {
            TransferLeadership: self.on_transfer_leadership,
            TimeoutNow: self.on_timeout_now,
        }
        if server.parameters.on_stop != "exit":
            self.handlers[Stop] = self.on_stop

    # The leader ---------------------------------------------------------------------------------

    def heard(self, source: NodeId) -> None:
        """Record a reply from `source`."""
        self._heard_at[source] = self._server.host.now()

    def acknowledged(self, source: NodeId) -> None:
        """Send TimeoutNow to the target once it has caught up."""
        server = self._server
        if source == server.transferee and server.match_index[source] == server.log.last_index:
            server.host.send(source, TimeoutNow(server.current_term))

    def on_transfer_leadership(self, source: NodeId, command: TransferLeadership) -> None:
        """Transfer leadership to the named server or the best follower. A follower forwards the command."""
        server = self._server
        if server.role == "leader":
            self.begin(command.to)
        elif server.leader_id is not None and source == server.id:
            server.host.send(server.leader_id, command)

    def on_stop(self, source: NodeId, command: Stop) -> None:
        """Hand over before stopping (etcd: TryTransferLeadershipOnShutdown); a follower stops at once."""
        self._done = command.done
        if self._server.role == "leader" and self._server.transferee is None:
            self.begin()
        if self._server.transferee is None:
            self._done()

    def begin(self, target: NodeId | None = None) -> None:
        """Bring the target, by default the best follower, up to date, and then send it TimeoutNow.

        As in etcd, a transfer in progress continues if it has the same target, and is replaced otherwise.
        """
        server = self._server
        target = target or self._best_follower()
        if target not in server.voting_peers() or target == server.transferee:
            return
        server.transferee = target
        server.host.narrate("began to transfer the leadership to {target}", target=target)
        if server.reads is not None:
            server.reads.revoke_lease()
        self._timer.set(self._timeout_ns)
        if server.match_index[target] == server.log.last_index:
            server.host.send(target, TimeoutNow(server.current_term))
        elif not server.in_flight[target]:
            server.send_entries((target,))

    def _abort(self) -> None:
        """End the transfer and accept commands again. If a graceful stop is pending, complete it."""
        self._server.transferee = None
        if self._done is not None:
            self._done()

    def stopped_leading(self) -> None:
        """End the transfer: another server leads, or will."""
        self._timer.cancel()
        self._abort()

    def _best_follower(self) -> NodeId | None:
        """Return the voter with the highest match index, breaking ties by priority.

        With `on_stop: transfer_to_active`, voters that have fallen silent come last. etcd chooses among the
        members that it is connected to (`longestConnected`).
        """
        server = self._server
        since = NEVER
        if server.parameters.on_stop == "transfer_to_active":
            since = server.host.now() - 2 * heartbeat(server.parameters)

        def merit(node: NodeId) -> tuple[bool, int, int]:
            return self._heard_at.get(node, NEVER) >= since, server.match_index[node], server.priorities[node]

        return max(server.voting_peers(), key=merit, default=None)

    # The target ---------------------------------------------------------------------------------

    def on_timeout_now(self, source: NodeId, message: TimeoutNow) -> None:
        """Start an election immediately, bypassing pre-vote and voter stickiness."""
        server = self._server
        server.update_term(source, message.term)
        if message.term == server.current_term and server.role != "leader" and server.may_campaign():
            server.host.narrate("was told by {leader} to take over", leader=source)
            server.become_candidate(TransferRequestVote)
