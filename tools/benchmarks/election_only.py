"""The peers' program, `programs.Election`, as a leadersim protocol, so that the engines run the same work."""

from dataclasses import dataclass

from leadersim.protocol import MS, Group, Handler, Host, ProtocolSpec, Role, message, parameter


@dataclass(frozen=True)
class Parameters:
    """The settings, which `programs.Election` has as constants."""

    nodes: int = parameter(5, "count", "Number of servers.")
    election_timeout: tuple[int, int] = parameter(
        (150 * MS, 300 * MS), "duration_range", "How long a follower waits.", kind="election_timeout"
    )
    heartbeat_interval: int = parameter(50 * MS, "duration", "How often the leader sends.")


@message
class Datagram:
    """A heartbeat, an ack, a request for a vote, a yes or a no."""

    kind: str
    term: int


class Server:
    """Raft's election, without a log or a disk. It is safe only while no server restarts."""

    def __init__(self, host: Host, group: Group, parameters: Parameters, disk: None) -> None:
        self.host = host
        self.parameters = parameters
        self.others = [name for name in group.servers if name != host.id]
        self.term = 0
        self.votes = 0
        self.voted_for: str | None = None
        self.is_leader = False
        self.timer = host.timer("election", self._on_timer)
        self.handlers: dict[type, Handler] = {Datagram: self._on_datagram}

    def start(self) -> None:
        """Begin as a follower."""
        self._set_timer()

    def _on_datagram(self, source: str, datagram: Datagram) -> None:
        kind, term = datagram.kind, datagram.term
        if term > self.term:
            self.term = term
            self.voted_for = None
            self.votes = 0
            if self.is_leader:
                self.is_leader = False
                self.host.follow("saw a higher term")
        if kind == "heartbeat":
            if term == self.term:
                self._set_timer()
            self.host.send(source, Datagram("ack", self.term))
        elif kind == "request":
            is_granted = term == self.term and self.voted_for in (None, source)
            if is_granted:
                self.voted_for = source
                self._set_timer()
            self.host.send(source, Datagram("yes" if is_granted else "no", self.term))
        elif kind == "yes" and term == self.term:
            self.votes += 1
            if self.votes == self.parameters.nodes // 2 + 1:
                self.is_leader = True
                self.host.lead(self.term)
                self._on_timer()

    def _on_timer(self) -> None:
        if not self.is_leader:
            self.term += 1
            self.voted_for = self.host.id
            self.votes = 1
        datagram = Datagram("heartbeat" if self.is_leader else "request", self.term)
        for other in self.others:
            self.host.send(other, datagram)
        self._set_timer()

    def _set_timer(self) -> None:
        if self.is_leader:
            self.timer.set(self.parameters.heartbeat_interval)
        else:
            self.timer.set(self.host.random.randint(*self.parameters.election_timeout))


SPEC = ProtocolSpec(
    name="election-only",
    summary="Raft's election, without a log",
    parameters=Parameters,
    exclusive_leadership=False,
    roles=(Role("contender", "n", count=lambda parameters: parameters.nodes, create=Server),),
)
