"""The Bully algorithm: the highest-ranked live member is the leader.

Source: Garcia-Molina, "Elections in a Distributed Computing System", IEEE Transactions on Computers C-31(1),
1982, as presented in Coulouris, Dollimore and Kindberg, "Distributed Systems: Concepts and Design", chapter
on coordination. The algorithm assumes reliable delivery within a known time, so each side of a partition
elects its own coordinator.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from protocols.api import MS, Assumptions, Group, Handler, Host, NodeId, ProtocolSpec, message, parameter
from protocols.classic.base import Alive, Member, roles
from protocols.common.image import Image
from protocols.quorum_rules import NoQuorum


@dataclass(frozen=True, slots=True)
class BullyParameters:
    """The settings of a group."""

    nodes: int = parameter(
        5, "count", "Number of members. A higher node number means a higher rank.", minimum=1
    )
    heartbeat_interval: int = parameter(
        100 * MS,
        "duration",
        "Interval between the heartbeats of the leader, which Bully calls the coordinator.",
        minimum=1,
        kind="heartbeat",
    )
    failure_timeout: int = parameter(
        500 * MS,
        "duration",
        "How long a member waits without a heartbeat before it starts an election. Must be longer than "
        "heartbeat_interval.",
        minimum=1,
        kind="election_timeout",
    )
    answer_timeout: int = parameter(
        200 * MS,
        "duration",
        "How long a candidate waits for an answer from a higher-ranked member before it declares itself "
        "coordinator. Should exceed the longest round trip.",
        minimum=1,
    )
    coordinator_timeout: int = parameter(
        400 * MS,
        "duration",
        "How long a candidate that received an answer waits for the new coordinator before it starts "
        "another election. Must be longer than answer_timeout.",
    )


def check(parameters: BullyParameters) -> Iterator[str]:
    """Yield an error message for each rule that the parameters break."""
    if parameters.failure_timeout <= parameters.heartbeat_interval:
        yield "failure_timeout must be longer than heartbeat_interval, or live coordinators seem dead"
    if parameters.coordinator_timeout <= parameters.answer_timeout:
        yield (
            "coordinator_timeout must be longer than answer_timeout, because the winner may itself wait for "
            "answer_timeout"
        )


@message
class Election:
    """Asks the higher-ranked members whether they are alive. `round` is the sender's highest plus one."""

    round: int

    label = "election"


@message
class Answer:
    """A higher-ranked member's reply that it is alive and takes over the election."""

    round: int

    label = "alive, taking over"


@message
class Coordinator:
    """Announces that the sender is the coordinator in this term."""

    term: int

    label = "new coordinator"


@message
class Remembered:
    """Sent by a member to itself; arrives once the round of this term is durable."""

    term: int

    label = "term saved"


@message
class Outdated:
    """Informs a stale coordinator of a later term."""

    term: int

    label = "term outdated"


class Bully(Member):
    """One incarnation of one member."""

    parameters: BullyParameters

    def __init__(self, host: Host, group: Group, parameters: BullyParameters, image: Image) -> None:
        super().__init__(host, group, parameters, image)
        self.electing = False
        self._claimed = 0  # the latest term that this member tried to lead in
        self._failure = self.host.timer("coordinator is silent", self._on_silence)
        self._answer = self.host.timer("no answer", self._on_no_answer)
        self._coordinator = self.host.timer("no coordinator", self._on_no_coordinator)
        self.handlers: Mapping[type, Handler] = {
            Election: self.on_election,
            Answer: self.on_answer,
            Coordinator: self.on_coordinator,
            Alive: self.on_coordinator,
            Outdated: self.on_outdated,
            Remembered: self.on_remembered,
        }

    def start(self) -> None:
        """Start an election, because this member may be the highest-ranked live one."""
        self.campaign()

    def campaign(self) -> None:
        """Start an election by contacting the higher-ranked members, or win it if there are none."""
        self.electing = True
        self._failure.cancel()
        self._coordinator.cancel()
        self.note_candidacy(self.term(self.round + 1))
        higher = self.members[self.rank + 1 :]
        for member in higher:
            self.host.send(member, Election(self.round + 1))
        if higher:
            self.host.narrate("called an election")
            self._answer.set(self.parameters.answer_timeout)
        else:
            self.host.narrate("claimed the leadership as the highest-ranked member")
            self.become_coordinator()

    def _on_silence(self) -> None:
        self.host.narrate(
            "heard nothing from {leader} for {silence_ns}",
            leader=self.leader,
            silence_ns=self.parameters.failure_timeout,
        )
        self.campaign()

    def _on_no_answer(self) -> None:
        self.host.narrate(
            "had no answer from a higher-ranked member within {wait_ns}",
            wait_ns=self.parameters.answer_timeout,
        )
        self.become_coordinator()

    def _on_no_coordinator(self) -> None:
        self.host.narrate(
            "waited {wait_ns} for a higher-ranked member to take over, but none did",
            wait_ns=self.parameters.coordinator_timeout,
        )
        self.campaign()

    def on_election(self, source: NodeId, message: Election) -> None:
        """Answer a lower-ranked member, then announce this member's leadership or start an election."""
        self.observe(message.round - 1)
        self.host.send(source, Answer(self.round))
        if self.leading is not None:
            self.host.send(source, Coordinator(self.leading))
        elif not self.electing:
            self.campaign()

    def on_answer(self, source: NodeId, message: Answer) -> None:
        """Wait for a coordinator of higher rank."""
        self.observe(message.round)
        if self.electing:
            self._answer.cancel()
            self._coordinator.set(self.parameters.coordinator_timeout)

    def become_coordinator(self) -> None:
        """Win the election, because no higher-ranked member answered.

        Leadership starts only once the new round is durable. Otherwise a member could lead, crash, and lead
        again in a lower term.
        """
        self.observe(self.round + 1)
        self._claimed = self.term(self.round)
        self.host.send(self.id, Remembered(self._claimed))

    def on_remembered(self, source: NodeId, message: Remembered) -> None:
        """Become the leader, unless a coordinator or a later round has appeared in the meantime."""
        if not self.electing or message.term != self._claimed:
            return
        if message.term != self.term(self.round):
            self.campaign()
            return
        self.electing = False
        self._coordinator.cancel()
        self.lead(message.term)
        self.send_all(Coordinator(message.term))
        self.heartbeat.set(self.parameters.heartbeat_interval)

    def on_coordinator(self, source: NodeId, message: Coordinator | Alive) -> None:
        """Follow a coordinator of higher rank; call an election against one of lower rank."""
        # Every round that this member has seen had a coordinator, possibly this member before a crash.
        known = max(self.leader_term, self.round * len(self.members))
        if message.term < known:
            self.host.send(source, Outdated(known))
            return
        self.observe(self.round_of(message.term))
        if self.members.index(source) < self.rank:
            if not self.electing:
                self.campaign()
            return
        self.electing = False
        for timer in (self._answer, self._coordinator, self.heartbeat):
            timer.cancel()
        self.follow(source, message.term, "deposed")
        self._failure.set(self.parameters.failure_timeout)

    def on_outdated(self, source: NodeId, message: Outdated) -> None:
        """Start an election if another member knows of a later coordinator."""
        self.observe(self.round_of(message.term))
        if self.leading is not None and message.term > self.leading and not self.electing:
            self.campaign()


SPEC = ProtocolSpec(
    name="bully",
    deviations_of="bully",
    summary="Bully: the highest-ranked live member leads; each side of a partition has its own leader",
    parameters=BullyParameters,
    roles=roles(Bully),
    quorum_rules=lambda parameters: NoQuorum(),
    check=check,
    assumptions=lambda parameters: [
        Assumptions(pause_ns=parameters.answer_timeout // 2, delay_ns=parameters.answer_timeout // 2)
    ],
    exclusive_leadership=False,
    ranks_nodes=True,
)
