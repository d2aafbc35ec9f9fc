"""The base class of the components that a Raft server notifies of its events."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import Any

from protocols.api import Handler, NodeId


class Extension:
    """A component of a server, such as `Reads` or `Membership`. It overrides the events that it needs."""

    handlers: Mapping[type, Handler] = {}
    """The handler for each message class that the server delegates to this component."""

    def start(self) -> None:
        """Called when the server starts."""

    def leader_known(self, leader: NodeId) -> None:
        """Called when the server learns who leads the current term, which may be the server itself."""

    def became_leader(self) -> None:
        """Called when the server is elected, after it has appended its no-op."""

    def stopped_leading(self) -> None:
        """Called when the server steps down."""

    def began_replication(self, peer: NodeId) -> None:
        """Called on the leader for each follower, on election or when the follower becomes a member."""

    def heard(self, source: NodeId) -> None:
        """Called on the leader for each reply to AppendEntries in the current term."""

    def acknowledged(self, source: NodeId) -> None:
        """Called on the leader after it has processed a follower's acknowledgement of entries."""

    def committed(self) -> None:
        """Called after the commit index has advanced, and the new entries have been applied."""


def listeners(extensions: Iterable[Extension], event: Callable[..., None]) -> list[Any]:
    """Return the methods that override `event`, so that a frequent event costs no empty calls."""
    methods = [getattr(extension, event.__name__) for extension in extensions]
    return [method for method in methods if method.__func__ is not event]
