"""How an application on top of a Raft server learns of the server's events."""

from collections.abc import Mapping

from protocols.api import Entry, Handler, NodeId


class Observer:
    """The base class of what `Raft.attach` accepts. A subclass overrides the events that it needs."""

    handlers: Mapping[type, Handler] = {}
    """The application's message handlers, by class. They take precedence over the server's."""

    def on_start(self) -> None:
        """Called when the server starts."""

    def on_leader_known(self, leader: NodeId) -> None:
        """Called when the server learns who leads the current term, which may be the server itself."""

    def on_elected(self) -> None:
        """Called when the server is elected, after it has appended its no-op."""

    def on_step_down(self) -> None:
        """Called when the server stops leading."""

    def on_reply(self, source: NodeId) -> None:
        """Called on the leader for each reply to AppendEntries in the current term."""

    def on_apply(self, index: int, entry: Entry, result: object) -> None:
        """Called for each committed entry, in order. Only a client's request has a `result`."""

    def on_commit(self) -> None:
        """Called after the commit index has advanced, and all new entries have been applied."""

    def on_restore(self, index: int) -> None:
        """Called when the leader's snapshot up to `index` has replaced the state machine."""
