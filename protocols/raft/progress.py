"""What a leader knows about the logs of its followers (Raft Figure 2, volatile state on leaders)."""

from protocols.api import NodeId
from protocols.raft.log import Log
from protocols.raft.messages import AppendEntriesReply


class Progress:
    """How far each follower has come in the leader's log (etcd/raft: `tracker`). It only reads that log.

    Attributes:
        next_index: The next entry to send to each follower.
        match_index: The last entry that each server is known to have on its disk. It includes the leader.
        in_flight: The last entry that each follower was sent and has not acknowledged, or 0.
    """

    def __init__(self, leader: NodeId, log: Log) -> None:
        self._leader = leader
        self._log = log
        self.reset()

    def reset(self) -> None:
        """Forget everything, as a leader must after its election."""
        self.next_index: dict[NodeId, int] = {}
        self.match_index = {self._leader: 0}
        self.in_flight: dict[NodeId, int] = {}
        self._snapshot_sent_at: dict[NodeId, int] = {}

    def add(self, peer: NodeId) -> None:
        """Begin to track a follower whose log is unknown."""
        self.next_index[peer] = self._log.last_index + 1
        self.match_index[peer] = self.in_flight[peer] = 0
        self._snapshot_sent_at.pop(peer, None)

    def has_caught_up(self, peer: NodeId) -> bool:
        """Return whether a follower has acknowledged the whole log."""
        return self.match_index[peer] == self._log.last_index

    def is_idle(self, peer: NodeId) -> bool:
        """Return whether nothing is in flight to a follower, and nothing is left to send."""
        return not self.in_flight[peer] and self.next_index[peer] > self._log.last_index

    def advance(self, peer: NodeId, match: int) -> bool:
        """Move next_index past what a follower has acknowledged. Return whether nothing is in flight now."""
        if self.next_index[peer] <= match:
            self.next_index[peer] = match + 1
        if match < self.in_flight[peer]:
            return False
        self.in_flight[peer] = 0
        if self._snapshot_sent_at:
            self._snapshot_sent_at.pop(peer, None)
        return True

    def back_up(self, peer: NodeId, refusal: AppendEntriesReply) -> bool:
        """Lower next_index to where the logs may agree (§5.3), and return whether to try again from there.

        A refusal that does not lower next_index is out of date.
        """
        index = max(self._find_conflict(peer, refusal), self.match_index[peer] + 1)
        if index >= self.next_index[peer] or peer in self._snapshot_sent_at:
            return False
        self.next_index[peer] = index
        return True

    def has_lost_log(self, peer: NodeId, refusal: AppendEntriesReply) -> bool:
        """Return whether a follower that has acknowledged entries says that its log is empty."""
        return refusal.conflict_index == 1 and not refusal.conflict_term and self.match_index[peer] > 0

    def start_over(self, peer: NodeId) -> None:
        """Forget what a follower has acknowledged, and continue with the first entry."""
        self.add(peer)
        self.next_index[peer] = 1

    def _find_conflict(self, peer: NodeId, refusal: AppendEntriesReply) -> int:
        """Return the index after the leader's last entry of the conflicting term, or else the hint."""
        log = self._log
        index = self.next_index[peer] - 1
        while index >= log.first_index and log.term_at(index) > refusal.conflict_term:
            index -= 1
        if index >= log.first_index and log.term_at(index) == refusal.conflict_term:
            return index + 1
        return refusal.conflict_index

    def note_snapshot(self, peer: NodeId, now: int) -> None:
        """Record that the log's snapshot is sent to a follower now."""
        self._snapshot_sent_at[peer] = now
        self.in_flight[peer] = self._log.snapshot_index

    def has_snapshot_in_flight(self, peer: NodeId, sent_after: int) -> bool:
        """Return whether a follower has yet to acknowledge a snapshot that was sent after that time."""
        return peer in self._snapshot_sent_at and self._snapshot_sent_at[peer] > sent_after
