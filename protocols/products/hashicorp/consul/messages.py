"""The messages between Consul's agents and its servers."""

from typing import NamedTuple

from protocols.api import (
    NodeId,
    message,
)
from protocols.lease.base import RequestId


class Session(NamedTuple):
    """A session of a node, named by the request that created it."""

    node: NodeId
    id: RequestId


@message
class Write:
    """A command for the log. The operation is create or destroy (the session), or acquire or release.

    An operator's delete frees the lock as a release does: it starts no lock-delay, and the session lives on.
    """

    request: RequestId
    operation: str
    session: Session

    @property
    def label(self) -> str:
        """The name of this message in diagrams."""
        subject = "session" if self.operation in ("create", "destroy") else "lock"
        return f"{self.operation} {subject}"


@message
class Renew:
    """Restart the timer of a session. It is not replicated."""

    request: RequestId
    session: Session

    label = "renew session"


@message
class Get:
    """Read the lock. While its index equals `index`, the reply is held back for up to `wait` ns."""

    request: RequestId
    index: int | None
    wait: int
    consistent: bool

    @property
    def label(self) -> str:
        """The name of this message in diagrams."""
        return "read lock" if self.index is None else "watch lock"


@message
class Done:
    """The result of a write or renewal: whether it succeeded, and the index of the lock afterwards."""

    request: RequestId
    ok: bool
    index: int = 0

    @property
    def label(self) -> str:
        """The name of this message in diagrams."""
        return "ok" if self.ok else "refused"


@message
class Key:
    """The session that holds the lock, if any, and the index of the lock's last change (ModifyIndex)."""

    request: RequestId
    holder: Session | None
    index: int

    @property
    def label(self) -> str:
        """The name of this message in diagrams."""
        return "lock is free" if self.holder is None else "lock is held"


@message
class IndirectProbe:
    """Asks another server to probe the agent of a node."""

    node: NodeId

    @property
    def label(self) -> str:
        """The name of this message in diagrams."""
        return f"probe {self.node}"


@message
class Alive:
    """Reports that the agent of a node has answered an indirect probe."""

    node: NodeId

    @property
    def label(self) -> str:
        """The name of this message in diagrams."""
        return f"{self.node} is alive"
