"""Omni-Paxos: the quorum-connected member with the highest ballot is elected.

A member is quorum-connected if it can reach a majority. Source: Ng, Haridi, Carbone, "Omni-Paxos: Breaking
the Barriers of Partial Connectivity", EuroSys 2023. This module implements ballot leader election and the
prepare phase of Sequence Paxos. It omits the log, because the election depends neither on the other members'
logs nor on which leader they know.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from protocols.api import MS, Handler, NodeId, ProtocolSpec, message, parameter
from protocols.classic.base import Highest, Member, roles
from protocols.classic.paxos import Prepare, Promise
from protocols.quorum import has_majority, majority


@dataclass(frozen=True, slots=True)
class OmniPaxosParameters:
    """The settings of a group."""

    nodes: int = parameter(5, "count", "Number of members.", minimum=1)
    election_timeout: int = parameter(
        150 * MS,
        "duration",
        "Duration of a heartbeat round. Later replies are ignored, so it should exceed the longest round "
        "trip.",
        minimum=1,
        kind="election_timeout",
    )
    quorum_connected: bool = parameter(
        True,
        "flag",
        "Elect only members that report that they can reach a majority. Otherwise a leader that has lost "
        "its majority may never be replaced.",
        kind="safeguard",
        mitigation=(True, "more messages in each election"),
    )


@message
class HeartbeatRequest:
    """Broadcast at the start of each round."""

    round: int


@message
class HeartbeatReply:
    """The sender's ballot, and whether it reached a majority in its last round."""

    round: int
    ballot: int
    quorum_connected: bool


@message
class PrepareRequest:
    """Sent by a restarted member to ask the leader to resend its Prepare."""


class OmniPaxos(Member):
    """One incarnation of one member. Comments give the paper's variable names."""

    parameters: OmniPaxosParameters

    def __init__(self, *given: Any) -> None:
        super().__init__(*given)
        self.promised = self.stored
        self.elected = self.stored  # l: the ballot of the leader that this member knows; 0: none
        self.ballot = self.term(1)  # b: its own ballot
        self.round = 0  # r
        self.quorum_connected = True  # qc
        self.replies: dict[NodeId, HeartbeatReply] = {}
        self.promises: set[NodeId] = set()
        self._timer = self.host.timer("round", self._on_round)
        self.handlers: Mapping[type, Handler] = {
            HeartbeatRequest: self.on_heartbeat_request,
            HeartbeatReply: self.on_heartbeat_reply,
            Prepare: self.on_prepare,
            Promise: self.on_promise,
            PrepareRequest: self.on_prepare_request,
        }

    def start(self) -> None:
        """Start the first round, and ask any existing leader to resend its Prepare."""
        self.send_all(PrepareRequest())
        self._begin_round()

    def _on_round(self) -> None:
        """Count the answers at the end of a round."""
        if len(self.replies) + 1 >= majority(len(self.members)):
            self._check_leader()
        else:
            self.quorum_connected = False
        if self.owner(self.elected) == self.id and self.elected:
            self._ask_for_promises()
        self._begin_round()

    def _begin_round(self) -> None:
        self.replies = {}
        self.round += 1
        self.send_all(HeartbeatRequest(self.round))
        self._timer.set(self.parameters.election_timeout)

    def on_heartbeat_request(self, source: NodeId, message: HeartbeatRequest) -> None:
        """Reply with this member's ballot and whether it is quorum-connected."""
        self.host.send(source, HeartbeatReply(message.round, self.ballot, self.quorum_connected))

    def on_heartbeat_reply(self, source: NodeId, message: HeartbeatReply) -> None:
        """Keep an answer if it belongs to this round."""
        if message.round == self.round:
            self.replies[source] = message

    def _check_leader(self) -> None:
        """Elect the highest quorum-connected ballot, or campaign if the leader's ballot is missing.

        Unlike in the paper, a member also campaigns if the ballot that it promised is missing. The owner may
        have forgotten that ballot in a crash, while the promise still blocks all lower ones.
        """
        ignore = not self.parameters.quorum_connected
        candidates = [r.ballot for r in self.replies.values() if r.quorum_connected or ignore]
        if self.quorum_connected or ignore:
            candidates.append(self.ballot)
        highest = max(candidates, default=-1)
        if highest < max(self.elected, self.promised):
            self.campaign()
        elif highest > self.elected:
            self._elect(highest)

    def campaign(self) -> None:
        """Raise this member's ballot above the elected and the promised one."""
        self.quorum_connected = True
        self.ballot = self.term(self.round_of(max(self.elected, self.promised)) + 1)
        self.host.note("campaigned", self.ballot)

    def _elect(self, ballot: int) -> None:
        self.elected = ballot
        if self.owner(ballot) == self.id:
            self.promises = set()
            self._ask_for_promises()
        else:
            self.step_down("another was elected")

    # Sequence Paxos -------------------------------------------------------------------------------

    def _ask_for_promises(self) -> None:
        """Send Prepare to the members that have not promised. Each round repeats this, to tolerate loss.

        Source: the omnipaxos crate, `SequencePaxos::resend_message_timeout`.
        """
        for member in self.members:
            if member not in self.promises:
                self.host.send(member, Prepare(self.elected))

    def on_prepare(self, source: NodeId, message: Prepare) -> None:
        """Persist a promise for the ballot, and follow its owner."""
        if message.ballot < self.promised:
            return
        if message.ballot > self.promised:
            self.promised = message.ballot
            self.host.save(Highest(message.ballot))
        if source != self.id:
            self.follow(source, message.ballot, "promised a higher ballot")
        self.host.send(source, Promise(message.ballot))

    def on_promise(self, source: NodeId, message: Promise) -> None:
        """Become the leader once a majority that includes this member has promised.

        Without its own promise on disk, a leader could restart and then lead under an older ballot.
        """
        if message.ballot != self.elected or self.owner(message.ballot) != self.id:
            return
        self.promises.add(source)
        is_prepared = self.id in self.promises and has_majority(self.members, self.promises)
        if is_prepared and self.leading != message.ballot:
            self.lead(message.ballot)

    def on_prepare_request(self, source: NodeId, message: PrepareRequest) -> None:
        """Resend Prepare to a member that has restarted."""
        if self.owner(self.elected) == self.id and self.elected:
            self.host.send(source, Prepare(self.elected))


SPEC = ProtocolSpec(
    name="omni-paxos",
    summary="Omni-Paxos: of the members that can reach a majority, the highest ballot leads",
    parameters=OmniPaxosParameters,
    roles=roles(OmniPaxos),
    quorum="to_serve",
    check=lambda parameters: (),
    term_name="ballot",
)
