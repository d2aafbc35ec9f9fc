"""What the members of all groups share: ranks, terms, the known leader, heartbeats, one number on disk."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

from protocols.api import Group, Host, NodeId, Process, Role, Timer, message, record


@record
class Highest:
    """The highest round, ballot or incarnation so far."""

    number: int


class HighestStorage:
    """The disk of a member: one number that only grows; implements `protocols.api.Storage`."""

    def __init__(self, number: int = 0) -> None:
        self.number = number

    def apply(self, record: Highest) -> None:
        """Take one record."""
        self.number = max(self.number, record.number)

    def copy(self) -> HighestStorage:
        """Return an independent copy."""
        return HighestStorage(self.number)


@message
class Alive:
    """From the leader to all: it still leads."""

    term: int


class Member:
    """One incarnation of one member of a group that elects one of its own.

    Members are ranked by their place in the group; the last one has the highest rank. A term is a round
    and the rank of the member that leads in it: `round * n + rank`. So no two members lead in one term.
    """

    def __init__(self, host: Host, group: Group, parameters: Any, storage: HighestStorage) -> None:
        self.host = host
        self.parameters = parameters
        self.stored = storage.number
        self.id = host.id
        self.members = group.contenders
        self.rank = self.members.index(host.id)
        self.peers = tuple(member for member in self.members if member != host.id)
        self.leading: int | None = None  # the term in which this member leads
        self.leader: NodeId | None = None
        self.leader_term = 0  # of the latest leader that is known
        self.heartbeat = host.timer("heartbeat", self.beat)

    def term(self, round_: int) -> int:
        """Return the term in which this member would lead in a round."""
        return round_ * len(self.members) + self.rank

    def round_of(self, term: int) -> int:
        """Return the round that a term belongs to."""
        return term // len(self.members)

    def owner(self, term: int) -> NodeId:
        """Return the only member that may lead in a term."""
        return self.members[term % len(self.members)]

    def send_all(self, message: object) -> None:
        """Send to all the others."""
        for member in self.peers:
            self.host.send(member, message)

    def wait_between(self, timer: Timer, timeout: tuple[int, int]) -> None:
        """Set a timer to a length that is drawn from a range."""
        shortest, longest = timeout
        timer.set(self.host.random.randrange(shortest, max(longest, shortest + 1)))

    def lead(self, term: int) -> None:
        """Begin to lead."""
        self.leading = term
        self.leader, self.leader_term = self.id, term
        self.host.lead(term)

    def beat(self) -> None:
        """Tell all the others at each interval that this member leads, as long as it does."""
        if self.leading is not None:
            self.send_all(self.sign_of_life(self.leading))
            self.heartbeat.set(self.parameters.heartbeat_interval)

    def sign_of_life(self, term: int) -> object:
        """Return the message that the leader of a term sends at each interval."""
        return Alive(term)

    def follow(self, leader: NodeId, term: int, reason: str) -> None:
        """Follow a leader, and report it if it is a new one."""
        self.step_down(reason)
        if (leader, term) != (self.leader, self.leader_term):
            self.leader, self.leader_term = leader, term
            self.host.note("leader_known", leader, term)

    def step_down(self, reason: str) -> None:
        """Stop leading, if this member leads."""
        if self.leading is not None:
            self.leading = None
            self.host.follow(reason)


def check_timeout(name: str, timeout: tuple[int, int], heartbeat_interval: int) -> Iterator[str]:
    """Yield one sentence for each rule that a range of timeouts breaks."""
    shortest, longest = timeout
    if longest < shortest:
        yield f"{name} ends ({longest} ns) before it begins ({shortest} ns)"
    if heartbeat_interval >= shortest:
        yield f"heartbeat_interval must be shorter than the shortest {name}"


def roles(member: Callable[..., Process]) -> tuple[Role, ...]:
    """Return the only role of a group: all of n1, n2 ... are members of that class."""
    return (Role("contender", "n", lambda parameters: parameters.nodes, member, HighestStorage),)
