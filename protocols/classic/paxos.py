"""Multi-Paxos: a member becomes the leader when a majority promises its ballot.

Source: Lamport, "The Part-Time Parliament", TOCS 16(2), 1998, and "Paxos Made Simple", SIGACT News 32(4),
2001, with phase 1 run for all instances at once. The papers do not specify when a member campaigns. As in the
comparison in the Omni-Paxos paper (EuroSys 2023), it does so when it suspects that the owner of the highest
ballot has failed. It does not check whether that owner can still reach a majority.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from protocols.api import MS, Handler, NodeId, ProtocolSpec, message, parameter
from protocols.classic.base import Highest, Member, check_timeout, roles
from protocols.quorum import has_majority


@dataclass(frozen=True, slots=True)
class PaxosParameters:
    """The settings of a group."""

    nodes: int = parameter(5, "count", "Number of members, all of them proposers and acceptors.", minimum=1)
    election_timeout: tuple[int, int] = parameter(
        (150 * MS, 300 * MS),
        "duration_range",
        "How long a member waits without hearing from the owner of the highest ballot before it starts "
        "phase 1. Drawn from this range each time.",
        kind="election_timeout",
    )
    heartbeat_interval: int = parameter(
        50 * MS,
        "duration",
        "Interval between the heartbeats that every member broadcasts. Must be shorter than the shortest "
        "election_timeout.",
        minimum=1,
        kind="heartbeat",
    )


def check(parameters: PaxosParameters) -> Iterator[str]:
    """Yield an error message for each rule that the parameters break."""
    return check_timeout("election_timeout", parameters.election_timeout, parameters.heartbeat_interval)


@message
class Alive:
    """The heartbeat that every member broadcasts, whether or not it is the leader."""


@message
class Prepare:
    """Phase 1a: promise this ballot (Paxos Made Simple §2.2)."""

    ballot: int


@message
class Promise:
    """Phase 1b: the sender promises to accept no lower ballot."""

    ballot: int


@message
class Accept:
    """Phase 2a of a no-op: the leader finds out whether its ballot is still the highest."""

    ballot: int


@message
class Nack:
    """The sender has promised a higher ballot."""

    promised: int


class MultiPaxos(Member):
    """One incarnation of one member: proposer, acceptor and failure detector."""

    parameters: PaxosParameters

    def __init__(self, *given: Any) -> None:
        super().__init__(*given)
        self.promised = self.stored
        self.trying = 0  # the ballot of a phase 1 under way
        self.promises: set[NodeId] = set()
        self._suspicion = self.host.timer("the owner of the highest ballot is silent", self.campaign)
        self.handlers: Mapping[type, Handler] = {
            Alive: self.on_alive,
            Prepare: self.on_prepare,
            Promise: self.on_promise,
            Accept: self.on_accept,
            Nack: self.on_nack,
        }

    def start(self) -> None:
        """Start the failure detector and the heartbeats."""
        self._reset()
        self.heartbeat.set(self.parameters.heartbeat_interval)

    def campaign(self) -> None:
        """Start phase 1 with a ballot higher than any that this member has seen."""
        self.step_down("campaigns")
        self.trying = self.term(self.round_of(self.promised) + 1)
        self.promises = set()
        self.host.note("campaigned", self.trying)
        self._reset()
        for member in self.members:
            self.host.send(member, Prepare(self.trying))

    def on_prepare(self, source: NodeId, message: Prepare) -> None:
        """Promise the ballot if none is higher (Paxos Made Simple §2.2, phase 1b)."""
        if message.ballot < self.promised:
            self.host.send(source, Nack(self.promised))
            return
        self._promise(message.ballot)
        self.host.note("vote_granted", source, message.ballot)
        self.host.send(source, Promise(message.ballot))

    def on_promise(self, source: NodeId, message: Promise) -> None:
        """Become the leader once a majority that includes this member has promised.

        Without its own promise on disk, a leader could restart and then lead under an older ballot.
        """
        if message.ballot != self.trying or self.leading == message.ballot:
            return
        self.promises.add(source)
        if self.id in self.promises and has_majority(self.members, self.promises):
            self.lead(message.ballot)
            self._suspicion.cancel()
            self.send_all(Accept(message.ballot))

    def on_accept(self, source: NodeId, message: Accept) -> None:
        """Follow the leader, or reject its ballot if a higher one was promised."""
        if message.ballot < self.promised:
            self.host.send(source, Nack(self.promised))
            return
        if message.ballot > self.promised:
            self._promise(message.ballot)
        self.follow(source, message.ballot, "preempted")
        self._reset()

    def on_nack(self, source: NodeId, message: Nack) -> None:
        """Yield to a higher ballot, and monitor its owner from now on."""
        if message.promised > self.promised:
            self._promise(message.promised)

    def on_alive(self, source: NodeId, message: Alive) -> None:
        """Reset the election timer if the sender owns the highest ballot, even if it has no majority."""
        watched = self.promised and self.trying != self.promised
        if self.leading is None and watched and source == self.owner(self.promised):
            self._reset()

    def _promise(self, ballot: int) -> None:
        """Persist the promise to accept no lower ballot."""
        if ballot > self.promised:
            self.promised = ballot
            if self.owner(ballot) != self.id:
                self.trying = 0
                self.step_down("preempted")
                self._reset()
        self.host.save(Highest(ballot))

    def beat(self) -> None:
        """Broadcast a heartbeat, and also an Accept if this member is the leader."""
        self.heartbeat.set(self.parameters.heartbeat_interval)
        self.send_all(Alive())
        if self.leading is not None:
            self.send_all(Accept(self.leading))

    def _reset(self) -> None:
        self.wait_between(self._suspicion, self.parameters.election_timeout)


SPEC = ProtocolSpec(
    name="multi-paxos",
    summary="Multi-Paxos: a member runs phase 1 when it suspects that the leader has failed",
    parameters=PaxosParameters,
    roles=roles(MultiPaxos),
    quorum="to_serve",
    check=check,
    term_name="ballot",
    # Two live members can each wait for the other to lead, so that no leader is ever elected.
    conditions=lambda parameters: {"convergence": None},
)
