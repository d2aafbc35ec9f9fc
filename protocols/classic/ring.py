"""Ring election: the member with the largest identity wins when its probe returns to it.

Source: Chang and Roberts, "An Improved Algorithm for Decentralized Extrema-Finding in Circular Configurations
of Processes", CACM 22(5), 1979. The algorithm assumes a unidirectional ring without message loss or crashes;
after either, the election never ends. `fault_tolerant` adds acknowledgements, skips members that do not
acknowledge, and starts another round if no leader emerges.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace

from protocols.api import MS, Assumptions, Group, Handler, Host, NodeId, ProtocolSpec, message, parameter
from protocols.classic.base import Alive, Member, roles
from protocols.common.image import Image
from protocols.quorum_rules import NoQuorum

IDENTITIES = 1 << 48
"""The size of the space from which identities are drawn, large enough to make collisions negligible."""


@dataclass(frozen=True, slots=True)
class RingParameters:
    """The settings of a ring."""

    nodes: int = parameter(
        5,
        "count",
        "Number of members. Each sends to the next one in the ring, and the last sends to the first.",
        1,
    )
    heartbeat_interval: int = parameter(
        100 * MS,
        "duration",
        "Interval between the leader's heartbeats.",
        minimum=1,
        kind="heartbeat",
    )
    failure_timeout: int = parameter(
        500 * MS,
        "duration",
        "How long a member waits without a heartbeat before it starts an election. Must be longer than "
        "heartbeat_interval and hop_timeout. An election is sure to succeed only if this timeout exceeds "
        "nodes x hop_timeout.",
        minimum=1,
        kind="election_timeout",
    )
    fault_tolerant: bool = parameter(
        True,
        "flag",
        "Acknowledge each hop, skip unresponsive members and retry elections. Otherwise one crash or lost "
        "message blocks the election, as in the original algorithm.",
    )
    hop_timeout: int = parameter(
        50 * MS,
        "duration",
        "How long a member waits for its successor's acknowledgement before it skips that successor. Should "
        "exceed the longest round trip.",
        minimum=1,
    )


def check(parameters: RingParameters) -> Iterator[str]:
    """Yield an error message for each rule that the parameters break."""
    if parameters.failure_timeout <= parameters.heartbeat_interval:
        yield "failure_timeout must be longer than heartbeat_interval, or live leaders seem dead"
    if parameters.fault_tolerant and parameters.failure_timeout <= parameters.hop_timeout:
        yield (
            "failure_timeout must be longer than hop_timeout, or an election restarts before it can skip a "
            "crashed member"
        )


def assume(parameters: RingParameters) -> Iterator[Assumptions]:
    """Yield the assumptions. An election must skip all crashed members before the next one starts."""
    yield Assumptions(delay_ns=parameters.hop_timeout // 2)
    has_time = parameters.failure_timeout > parameters.nodes * parameters.hop_timeout
    if not (parameters.fault_tolerant and has_time):
        yield Assumptions(
            properties=("convergence",), unguaranteed_because="an election may never pass the crashed members"
        )


@message
class Probe:
    """Carries a candidate's identity around the ring in one election round."""

    round: int
    identity: int
    hops: int
    serial: int

    @property
    def label(self) -> str:
        """The name of this message in diagrams."""
        return f"candidate {self.identity}"


@message
class Elected:
    """Announces the winner around the ring."""

    term: int
    hops: int
    serial: int

    label = "elected"


@message
class Received:
    """The acknowledgement of a hop."""

    serial: int

    label = "acknowledge hop"


class RingMember(Member):
    """One incarnation of one member."""

    parameters: RingParameters

    def __init__(self, host: Host, group: Group, parameters: RingParameters, image: Image) -> None:
        super().__init__(host, group, parameters, image)
        self.identity = self.host.random.randrange(0, IDENTITIES)
        self.participant = False  # in this round
        self._successors = self.members[self.rank + 1 :] + self.members[: self.rank]
        self._serial = 0
        # Unacknowledged hops by serial: the receiver's index among the successors, and the message.
        self._hops: dict[int, tuple[int, Probe | Elected]] = {}
        self._failure = self.host.timer("leader is silent", self._on_silence)
        self._hop = self.host.timer("hop", self._on_hop_timeout)
        self.handlers: Mapping[type, Handler] = {
            Probe: self.on_probe,
            Elected: self.on_elected,
            Received: self.on_received,
            Alive: self.on_alive,
        }

    def start(self) -> None:
        """Start an election."""
        self.campaign()

    def campaign(self) -> None:
        """Start a new election round by sending this member's identity around the ring."""
        self._enter(self.round + 1)
        self._launch()

    def _on_silence(self) -> None:
        self.host.narrate("heard from no leader for {silence_ns}", silence_ns=self.parameters.failure_timeout)
        self.campaign()

    def on_probe(self, source: NodeId, message: Probe) -> None:
        """Forward a larger identity, drop a smaller one, and win if the probe is this member's own.

        Source: Chang and Roberts, §2.
        """
        self._acknowledge(source, message.serial)
        if message.round < self.round:
            return
        self._enter(message.round)
        if message.identity == self.identity:
            self._win()
        elif message.identity > self.identity and message.hops < 2 * len(self.members):
            self.participant = True
            self._pass_on(Probe(message.round, message.identity, message.hops + 1, 0))
        elif message.identity < self.identity and not self.participant:
            self._launch()

    def on_elected(self, source: NodeId, message: Elected) -> None:
        """Follow the winner, and pass the message on."""
        self._acknowledge(source, message.serial)
        if message.term < self.leader_term or self.owner(message.term) == self.id:
            return
        self._follow(message.term)
        if message.hops < len(self.members):
            self._pass_on(Elected(message.term, message.hops + 1, 0))

    def on_alive(self, source: NodeId, message: Alive) -> None:
        """Follow the latest leader. A leader answers a stale leader's heartbeat, to make it step down."""
        if message.term >= self.leader_term and self.owner(message.term) != self.id:
            self._follow(message.term)
        elif self.leading is not None and source != self.id:
            self.host.send(source, Alive(self.leading))

    def _win(self) -> None:
        term = self.term(self.round)
        self.participant = False
        if self.leading != term:
            self.host.narrate("got its own identity back")
            self.lead(term)
            self._failure.cancel()
            self._pass_on(Elected(term, 1, 0))
            self.beat()

    def _follow(self, term: int) -> None:
        self._enter(self.round_of(term))
        self.participant = False
        self.heartbeat.cancel()
        self.follow(self.owner(term), term, "deposed")
        self._failure.set(self.parameters.failure_timeout)

    def _enter(self, round_: int) -> None:
        """Enter a round if it is later. This member has not taken part in it yet."""
        if round_ > self.round:
            self.participant = False
        self.observe(round_)

    def _launch(self) -> None:
        self.participant = True
        self.host.narrate("sent its identity around the ring")
        self.note_candidacy(self.term(self.round))
        if self.parameters.fault_tolerant:
            self._failure.set(self.parameters.failure_timeout)
        self._pass_on(Probe(self.round, self.identity, 1, 0))

    # Hops -----------------------------------------------------------------------------------------

    def _pass_on(self, message: Probe | Elected) -> None:
        self._serial += 1
        self._send_hop(0, replace(message, serial=self._serial))

    def _send_hop(self, place: int, message: Probe | Elected) -> None:
        """Send to the successor at index `place`, or to this member itself if all were skipped."""
        if place >= len(self._successors):
            self.host.send(self.id, message)
            return
        if self.parameters.fault_tolerant:
            self._hops[message.serial] = place, message
            self._hop.set(self.parameters.hop_timeout)
        self.host.send(self._successors[place], message)

    def _acknowledge(self, source: NodeId, serial: int) -> None:
        if self.parameters.fault_tolerant and source != self.id:
            self.host.send(source, Received(serial))

    def on_received(self, source: NodeId, message: Received) -> None:
        """Mark a hop as acknowledged."""
        self._hops.pop(message.serial, None)
        if not self._hops:
            self._hop.cancel()

    def _on_hop_timeout(self) -> None:
        """Skip members that did not acknowledge."""
        waiting = self._hops
        self._hops = {}
        for place, hop in waiting.values():
            self.host.narrate("skipped {member}, which had not acknowledged", member=self._successors[place])
            self._send_hop(place + 1, hop)


SPEC = ProtocolSpec(
    name="ring",
    deviations_of="ring",
    summary="Chang-Roberts ring election: the member with the largest identity leads",
    parameters=RingParameters,
    roles=roles(RingMember),
    quorum_rules=lambda parameters: NoQuorum(),
    check=check,
    assumptions=assume,
    exclusive_leadership=False,
    ranks_nodes=True,
)
