"""A primary with replicas: what the models of PostgreSQL and Redis have in common.

Both keep their data as a stream of changes, which the replicas copy with some delay. A replica that is
promoted continues the stream from wherever it had got to, on a new *branch*: a timeline in PostgreSQL, a
replication ID in Redis. What the old primary wrote beyond that point is on no branch of the new primary, and
is lost when the old primary is rewound or resynchronised.

The values of the writes are not modelled. A `Position` stands for all the data up to it.

A protocol with `ProtocolSpec.replication` has contenders that

- call `Host.lead` while their database is a primary,
- expose their `Position` as the attribute `position`, and
- pass the clients' requests to `Commits`.

Connections, timeouts and resynchronisation differ between the products, and belong to their models.
"""

from collections import deque
from typing import NamedTuple

from protocols.api import Host, NodeId, Reply, Request, message


class Branch(NamedTuple):
    """A part of the stream that one primary wrote.

    Attributes:
        number: Its place in the history, from 1.
        start: The offset at which it leaves the previous branch.
        creator: The node that began it.
        nonce: Distinguishes branches that agree in everything else, as after a restart without data.
    """

    number: int
    start: int
    creator: NodeId
    nonce: int


class Position(NamedTuple):
    """A point in the stream of changes. The default is that of an empty server.

    Attributes:
        history: The branches that lead to this point, the oldest first.
        offset: The number of bytes up to this point: an LSN in PostgreSQL, a replication offset in Redis.
    """

    history: tuple[Branch, ...] = ()
    offset: int = 0

    def advance(self, size: int) -> Position:
        """Return the position after `size` more bytes on the same branch."""
        return Position(self.history, self.offset + size)

    def branch(self, host: Host) -> Position:
        """Return the start of a new branch, on which `host` continues the stream from here."""
        branch = Branch(len(self.history) + 1, self.offset, host.id, host.random.randrange(0, 1 << 30))
        return Position((*self.history, branch), self.offset)

    def includes(self, other: Position) -> bool:
        """Return whether a server at this position has all the data of a server at `other`."""
        return other.offset <= self.common_offset(other)

    def common_offset(self, other: Position) -> int:
        """Return the offset up to which the two positions have the same data."""
        shared = 0
        for mine, theirs in zip(self.history, other.history, strict=False):
            if mine != theirs:
                break
            shared += 1
        ends = []
        for position in (self, other):
            has_branched = shared < len(position.history)
            ends.append(position.history[shared].start if has_branched else position.offset)
        return min(ends)


@message
class FindPrimary:
    """A client's health check. It is sent to all nodes; those that cannot tell have no handler for it."""

    label = "find primary"


@message
class PrimaryIs:
    """The answer to `FindPrimary`.

    Attributes:
        node: The primary as the sender knows it, or None. A node that can only speak for itself sends its own
            name or None.
        term: Orders the answers of senders that disagree. The highest wins.
        is_lasting: Whether the client keeps the answer when the sender falls silent. A Redis client keeps its
            master while it cannot reach the sentinels, whereas a proxy drops a server whose checks fail.
    """

    node: NodeId | None
    term: int = 0
    is_lasting: bool = False

    @property
    def label(self) -> str:
        """The name of this message in diagrams."""
        return "no primary known" if self.node is None else f"primary is {self.node}"


class Commits:
    """The clients' writes at one server, from their arrival to their confirmation.

    An asynchronous primary calls `write` and then `confirm` with its own offset. A synchronous one calls
    `confirm` with the offset that enough replicas have acknowledged.
    """

    def __init__(self, host: Host) -> None:
        self._host = host
        self._waiting: deque[tuple[int, Request, int]] = deque()  # (offset, request, term)

    def __len__(self) -> int:
        """Return the number of writes that wait for their confirmation."""
        return len(self._waiting)

    def write(self, request: Request, position: Position, term: int) -> None:
        """Report that the primary of `term` has executed `request`, whose change ends at `position`."""
        self._host.note("written", request.client, request.serial, position)
        self._waiting.append((position.offset, request, term))

    def confirm(self, offset: int) -> None:
        """Confirm the writes up to `offset` to their clients."""
        waiting = self._waiting
        while waiting and waiting[0][0] <= offset:
            _, request, term = waiting.popleft()
            self._host.send(request.client, Reply(request.client, request.serial, "ok", None, None, term))

    def refuse(self, request: Request) -> None:
        """Reject a write without executing it."""
        self._host.send(request.client, Reply(request.client, request.serial, "not_leader", None, None, -1))

    def abandon(self) -> None:
        """Close the connections of the waiting clients, which cannot know whether their writes survive."""
        while self._waiting:
            _, request, _ = self._waiting.popleft()
            self._host.send(request.client, Reply(request.client, request.serial, "unknown", None, None, -1))
