"""Log compaction and InstallSnapshot (Raft §7, Figure 13)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from protocols.api import NodeId
from protocols.raft.extension import Extension
from protocols.raft.log import SnapshotTaken
from protocols.raft.messages import AppendEntries, AppendEntriesReply, InstallSnapshot, InstallSnapshotReply

if TYPE_CHECKING:
    from protocols.raft.server import Raft


class Snapshots(Extension):
    """Takes, sends and installs the snapshots of a server."""

    def __init__(self, server: Raft) -> None:
        self._server = server
        self.handlers = {
            InstallSnapshot: self.on_install_snapshot,
            InstallSnapshotReply: self.on_install_snapshot_reply,
        }
        if server.snapshot is not None:
            self._load(server.snapshot)

    def take(self) -> None:
        """Save a snapshot of the state machine, and discard the entries that it covers."""
        server = self._server
        index, state = server.last_applied, server.machine.snapshot()
        if server.membership is not None:
            state = server.membership.snapshot(state)
        server.snapshot = SnapshotTaken(index, server.log.term_at(index), state)
        server.host.save(server.snapshot)
        server.log.compact(index, server.snapshot.last_included_term)

    def _load(self, snapshot: SnapshotTaken) -> None:
        server, state = self._server, snapshot.state
        if server.membership is not None:
            state = server.membership.restore(state, snapshot.last_included_index)
        server.machine.restore(state)

    def send(self, peer: NodeId) -> None:
        """Send the whole snapshot. While it is in flight, which may take long, send heartbeats instead."""
        server = self._server
        snapshot, now, sent_at = server.snapshot, server.host.now(), server.snapshot_sent_at.get(peer)
        assert snapshot is not None, f"a log that begins at {server.log.first_index} has a snapshot"
        index, term = snapshot.last_included_index, snapshot.last_included_term
        if sent_at is not None and now - sent_at < server.election_timer.longest:
            server.host.send(peer, AppendEntries(server.current_term, index, term, (), server.commit_index))
            return
        server.snapshot_sent_at[peer] = now
        server.in_flight[peer] = index
        server.host.send(peer, InstallSnapshot(server.current_term, index, term, snapshot.state))

    def on_install_snapshot(self, source: NodeId, message: InstallSnapshot) -> None:
        """Handle InstallSnapshot (Figure 13, receiver implementation 1 and 5-8)."""
        server = self._server
        if not server.follow(source, message.term):
            if message.term < server.current_term:
                server.host.send(source, InstallSnapshotReply(server.current_term, 0))
            return
        timer = server.election_timer
        timer.reset()
        # Skip an older snapshot: its entries are already committed here, and it would roll the state back.
        if message.last_included_index > server.commit_index:
            self._restore(message)
        server.host.send(source, InstallSnapshotReply(message.term, message.last_included_index))
        if timer.notes_contacts:  # recorded runs depend on this second draw
            timer.heard_leader()

    def _restore(self, message: InstallSnapshot) -> None:
        """Replace the state machine and the log with the snapshot, keeping matching entries after it."""
        server = self._server
        log, index, term = server.log, message.last_included_index, message.last_included_term
        if log.last_index > server.commit_index and not log.has(index, term):
            server.host.note("truncated", server.commit_index + 1)
        server.snapshot = SnapshotTaken(index, term, message.state)
        server.host.save(server.snapshot)
        log.compact(index, term)
        self._load(server.snapshot)
        server.commit_index = server.last_applied = index
        server.host.note("restored", index, term)
        server.member.service.restored(index)
        if server.membership is not None:
            server.membership.trace_members()

    def on_install_snapshot_reply(self, source: NodeId, message: InstallSnapshotReply) -> None:
        """Handle the reply to InstallSnapshot like a successful AppendEntries reply."""
        reply = AppendEntriesReply(message.term, True, message.match_index, 0, 0)
        self._server.on_append_entries_reply(source, reply)
