"""Raft's leader election, without the log.

Source: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm", 2014, Figure 2 and §5.2.

Time is divided into numbered terms. A follower that hears from no leader for a random timeout starts a new
term and asks for votes. Each server has one vote in a term, and any two majorities share a server, so a term
has at most one leader. Safety does not depend on clocks or delays.

A leader that is cut off does not learn that it has been replaced, so leaders of different terms can overlap.
In full Raft the old one is harmless, because it can commit nothing. Here the term has to serve as a fencing
token. The protocol `raft` adds the log, pre-vote and the rest.

    leadersim run 03-raft --protocol leadersim.examples.raft:SPEC
"""

from dataclasses import dataclass
from typing import Literal

from leadersim.protocol import (
    MS,
    Group,
    Handler,
    Host,
    NodeId,
    ProtocolSpec,
    Role,
    message,
    parameter,
    record,
)


@dataclass(frozen=True)
class Parameters:
    """The keys of the `protocol:` block of a scenario. Durations are in nanoseconds."""

    nodes: int = parameter(5, "count", "Number of servers.", minimum=1)
    election_timeout: tuple[int, int] = parameter(
        (150 * MS, 300 * MS),
        "duration_range",
        "A server starts an election if it hears from no leader for a time drawn from this range.",
        minimum=MS,
        kind="election_timeout",
    )
    heartbeat_interval: int = parameter(
        50 * MS, "duration", "Interval between the leader's heartbeats.", minimum=MS, kind="heartbeat"
    )


def check(parameters: Parameters) -> list[str]:
    """Return the reasons why these parameters are refused."""
    if parameters.heartbeat_interval >= parameters.election_timeout[0]:
        return ["heartbeat_interval must be shorter than the minimum election_timeout"]
    return []


@message
class RequestVote:
    """A candidate asks for a vote."""

    term: int


@message
class Vote:
    """The reply to `RequestVote`."""

    term: int
    granted: bool


@message
class Heartbeat:
    """The leader asserts its authority. In the paper, this is an AppendEntries without entries."""

    term: int


@message
class HeartbeatRejected:
    """The reply to the heartbeat of an old leader."""

    term: int


@record
class PersistentState:
    """What a server must not forget, or it could vote twice in one term."""

    current_term: int
    voted_for: NodeId | None


@dataclass
class Disk:
    """The last `PersistentState` that became durable. The invariant majority_vote reads these two fields."""

    current_term: int = 0
    voted_for: NodeId | None = None

    def apply(self, record: PersistentState) -> None:
        """Store a record that has become durable."""
        self.current_term = record.current_term
        self.voted_for = record.voted_for

    def copy(self) -> Disk:
        """Return a copy for a process that starts."""
        return Disk(self.current_term, self.voted_for)


class Server:
    """One server. After a crash, a new instance starts from what is on its disk."""

    def __init__(self, host: Host, group: Group, parameters: Parameters, disk: Disk) -> None:
        self.host = host
        self.servers = group.servers
        self.parameters = parameters

        self.current_term = disk.current_term
        self.voted_for = disk.voted_for
        self.state: Literal["follower", "candidate", "leader"] = "follower"
        self.votes: set[NodeId] = set()  # a set, because the network may duplicate a message

        self.election_timer = host.timer("election", self.start_election)
        self.heartbeat_timer = host.timer("heartbeat", self.send_heartbeats)
        self.handlers: dict[type, Handler] = {
            RequestVote: self.on_request_vote,
            Vote: self.on_vote,
            Heartbeat: self.on_heartbeat,
            HeartbeatRejected: self.on_heartbeat_rejected,
        }

    # All servers --------------------------------------------------------------------------------

    def start(self) -> None:
        """Begin as a follower."""
        self.reset_election_timer()

    def reset_election_timer(self) -> None:
        """Draw a new timeout. Because it is random, one server usually times out well before the others."""
        self.election_timer.set(self.host.random.randint(*self.parameters.election_timeout))

    def persist(self, term: int, voted_for: NodeId | None) -> None:
        """Change the term and the vote. Whatever is sent afterwards waits until they are on disk."""
        self.current_term = term
        self.voted_for = voted_for
        self.host.save(PersistentState(term, voted_for))

    def observe(self, term: int) -> None:
        """Become a follower if a message has a higher term."""
        if term <= self.current_term:
            return
        self.persist(term, voted_for=None)
        if self.state == "leader":
            self.host.follow("saw a higher term")
            self.heartbeat_timer.cancel()
            self.reset_election_timer()
        self.become_follower()

    # Followers ----------------------------------------------------------------------------------

    def become_follower(self) -> None:
        """Follow. A candidate gives up the votes that it has."""
        if self.state == "candidate":
            self.host.note("votes_counted", 0, len(self.servers))
        self.state = "follower"

    def on_request_vote(self, candidate: NodeId, request: RequestVote) -> None:
        """Vote for the first candidate that asks in a term."""
        self.observe(request.term)
        granted = request.term == self.current_term and self.voted_for in (None, candidate)
        if granted:
            self.persist(self.current_term, voted_for=candidate)
            self.reset_election_timer()
        self.host.send(candidate, Vote(self.current_term, granted))

    def on_heartbeat(self, leader: NodeId, heartbeat: Heartbeat) -> None:
        """Follow the leader of the current term, and tell an old leader of the new term."""
        self.observe(heartbeat.term)
        if heartbeat.term == self.current_term:
            self.become_follower()
            self.reset_election_timer()
        else:
            self.host.send(leader, HeartbeatRejected(self.current_term))

    # Candidates ---------------------------------------------------------------------------------

    def start_election(self) -> None:
        """Start a new term, and ask for votes. After a split vote, the timer starts another election."""
        self.state = "candidate"
        self.votes = set()
        self.persist(self.current_term + 1, voted_for=self.host.id)
        self.host.note("campaigned", self.current_term)
        self.reset_election_timer()
        # Its own vote is a message too, so that it counts only once it is on disk.
        self.host.send(self.host.id, Vote(self.current_term, granted=True))
        self.broadcast(RequestVote(self.current_term))

    def on_vote(self, voter: NodeId, vote: Vote) -> None:
        """Count a vote, and become leader with those of a majority."""
        self.observe(vote.term)
        if self.state == "candidate" and vote.term == self.current_term and vote.granted:
            self.votes.add(voter)
            self.host.note("votes_counted", len(self.votes), len(self.servers))
            if len(self.votes) > len(self.servers) / 2:
                self.become_leader()

    # Leaders ------------------------------------------------------------------------------------

    def become_leader(self) -> None:
        """Lead until a higher term appears."""
        self.state = "leader"
        self.election_timer.cancel()
        self.host.lead(self.current_term)
        self.send_heartbeats()

    def send_heartbeats(self) -> None:
        """Keep the followers from starting an election."""
        self.broadcast(Heartbeat(self.current_term))
        self.heartbeat_timer.set(self.parameters.heartbeat_interval)

    def on_heartbeat_rejected(self, follower: NodeId, rejection: HeartbeatRejected) -> None:
        """Step down, because the follower is in a later term."""
        self.observe(rejection.term)

    def broadcast(self, content: RequestVote | Heartbeat) -> None:
        """Send a message to all other servers."""
        for server in self.servers:
            if server != self.host.id:
                self.host.send(server, content)


SPEC = ProtocolSpec(
    name="example-raft",
    summary="Raft's election without the log: a majority elects one leader in each term",
    parameters=Parameters,
    roles=(Role("contender", "n", count=lambda parameters: parameters.nodes, create=Server, storage=Disk),),
    guarantees=("majority_vote",),  # it is checked on `Disk.current_term` and `Disk.voted_for`
    exclusive_leadership=False,  # leaders of different terms may overlap
    check=check,
)
