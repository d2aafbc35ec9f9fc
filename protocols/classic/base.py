"""Code shared by the classic protocols: ranks, terms, leader tracking, heartbeats and storage."""

from collections.abc import Callable
from typing import Any

from protocols.api import Group, Host, NodeId, Process, Role, message, record
from protocols.common.image import Image


@record
class Highest:
    """The highest round so far."""

    number: int


@message
class Alive:
    """The leader's heartbeat."""

    term: int

    label = "heartbeat"


class Member:
    """Base class for one incarnation of a member of a group that elects a leader among its members.

    Members are ranked by their position in the group, and the last has the highest rank. A term encodes a
    round and the rank of its leader as `round * n + rank`, so no two members can lead in the same term.
    """

    def __init__(self, host: Host, group: Group, parameters: Any, image: Image) -> None:
        self.host = host
        self.parameters = parameters
        self.round = (image.last(Highest) or Highest(0)).number  # the highest round seen
        self.id = host.id
        self.members = group.contenders
        self.rank = self.members.index(host.id)
        self.peers = tuple(member for member in self.members if member != host.id)
        self.leading: int | None = None  # the term in which this member leads
        self.leader: NodeId | None = None
        self.leader_term = 0  # the term of the latest known leader
        self._is_candidate = False  # as far as the trace knows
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

    def observe(self, round_: int) -> None:
        """Enter a round if it is later, and persist it, so that no term is used twice."""
        if round_ > self.round:
            self.round = round_
            self.host.save(Highest(round_))

    def send_all(self, message: object) -> None:
        """Send a message to every other member."""
        for member in self.peers:
            self.host.send(member, message)

    def lead(self, term: int) -> None:
        """Become the leader in `term`."""
        self.leading = term
        self.leader = self.id
        self.leader_term = term
        self.host.lead(term)

    def beat(self) -> None:
        """Broadcast a heartbeat and schedule the next one, if this member is the leader."""
        if self.leading is not None:
            self.send_all(Alive(self.leading))
            self.heartbeat.set(self.parameters.heartbeat_interval)

    def follow(self, leader: NodeId, term: int, reason: str) -> None:
        """Follow a leader, and report it if it is a new one, or if that ends a candidacy."""
        if self.leading is not None:
            self.host.narrate("learned that {leader} was the leader", leader=leader)
        self.step_down(reason)
        if self._is_candidate or (leader, term) != (self.leader, self.leader_term):
            self.leader = leader
            self.leader_term = term
            self._is_candidate = False
            self.host.note("leader_known", leader, term)

    def note_candidacy(self, term: int) -> None:
        """Report that this member campaigns, which it does until it leads or follows."""
        self._is_candidate = True
        self.host.note("campaigned", term)

    def step_down(self, reason: str) -> None:
        """Stop leading, if this member leads."""
        if self.leading is not None:
            self.leading = None
            self.host.follow(reason)


def roles(member: Callable[..., Process]) -> tuple[Role, ...]:
    """Return the group's only role, in which the nodes n1, n2 ... are instances of `member`."""
    return (Role("contender", "n", lambda parameters: parameters.nodes, member, Image),)
