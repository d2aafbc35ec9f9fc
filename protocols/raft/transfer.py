"""Handing leadership over (Dissertation §3.10; etcd/raft: MsgTransferLeader, MsgTimeoutNow)."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from protocols.api import Handler, NodeId, Stop, TransferLeadership
from protocols.raft.interfaces import Owner
from protocols.raft.messages import TimeoutNow, TransferRequestVote
from protocols.raft.reads import Reads
from protocols.raft.timers import ElectionTimer


class Transfer:
    """Hands the leadership of a server over: on order, and before the server stops.

    While `Owner.transferee` is set the leader takes no commands, so that the target can catch up.
    """

    __slots__ = ("_done", "_longest_ns", "_reads", "_server", "_timer", "handlers")

    def __init__(self, server: Owner, election_timer: ElectionTimer, reads: Reads | None) -> None:
        self._server, self._reads = server, reads
        self._longest_ns = election_timer.shortest  # how long a transfer may take
        self._timer = server.host.timer("transfer", self._abort)
        self._done: Callable[[], None] | None = None  # what to call when this server may stop
        self.handlers: Mapping[type, Handler] = {
            TransferLeadership: self.on_transfer_leadership,
            TimeoutNow: self.on_timeout_now,
            Stop: self.on_stop,
        }

    # The leader ---------------------------------------------------------------------------------

    def on_transfer_leadership(self, source: NodeId, order: TransferLeadership) -> None:
        """Hand over to the server in the order, or to the best one; a follower passes the order on."""
        server = self._server
        if server.role == "leader":
            self.begin(order.to)
        elif server.leader_id is not None and source == server.id:
            server.host.send(server.leader_id, order)

    def on_stop(self, source: NodeId, order: Stop) -> None:
        """Hand over before stopping (etcd: TryTransferLeadershipOnShutdown); a follower stops at once."""
        self._done = order.done
        if self._server.role == "leader" and self._server.transferee is None:
            self.begin()
        if self._server.transferee is None:
            self._done()

    def begin(self, target: NodeId | None = None) -> None:
        """Bring the target, or the best follower, up to date; then tell it to campaign.

        A transfer to the same server goes on. One to another server is given up (etcd).
        """
        server = self._server
        target = target or self._best_follower()
        if target not in server.voting_peers() or target == server.transferee:
            return
        server.transferee = target
        if self._reads is not None:
            self._reads.bar_lease()
        self._timer.set(self._longest_ns)
        if server.match_index[target] == server.log.last_index:
            server.host.send(target, TimeoutNow(server.current_term))
        elif not server.in_flight[target]:
            server.send_entries((target,))

    def _abort(self) -> None:
        """Take commands again, since the target did not take over in time; or stop, if that was ordered."""
        self._server.transferee = None
        if self._done is not None:
            self._done()

    def stopped_leading(self) -> None:
        """End the transfer: another server leads, or will."""
        self._timer.cancel()
        self._abort()

    def _best_follower(self) -> NodeId | None:
        """Return the follower with most of the log; among equals, the one of the highest priority."""
        match_index, priorities = self._server.match_index, self._server.priorities
        return max(self._server.voting_peers(), key=lambda n: (match_index[n], priorities[n]), default=None)

    # The target ---------------------------------------------------------------------------------

    def on_timeout_now(self, source: NodeId, message: TimeoutNow) -> None:
        """Campaign at once, without pre-vote; voters do not ignore this campaign."""
        server = self._server
        server.update_term(message.term)
        if message.term == server.current_term and server.role != "leader" and server.may_campaign():
            server.become_candidate(TransferRequestVote)
