"""The interfaces between a Raft server and its components.

The components are the timers, `Membership`, `Reads`, `Transfer`, `Pipeline` and `IdleConnections`.
`server.Raft` creates them and is their `Owner`.
"""

from __future__ import annotations

from collections.abc import Container, Iterable, Mapping
from typing import Any, Literal, Protocol

from protocols.api import Entry, Handler, Host, NodeId, Request
from protocols.client_sessions import Machine
from protocols.raft.log import Log
from protocols.raft.messages import AppendEntries, RequestVote
from protocols.raft.parameters import RaftParameters

Role = Literal["follower", "pre_candidate", "candidate", "leader"]


class Part(Protocol):
    """A component that handles some messages for its server, and is notified when leadership ends."""

    @property
    def handlers(self) -> Mapping[type, Handler]:
        """The handler for each message class that the server delegates to this component."""

    def stopped_leading(self) -> None:
        """Called when the server stops being the leader."""


class Owner(Protocol):
    """The part of the server that its components may use."""

    host: Host
    id: NodeId
    parameters: RaftParameters
    priorities: dict[NodeId, int]  # of all servers; the highest campaigns first
    machine: Machine  # the replicated state machine

    role: Role
    current_term: int
    leader_id: NodeId | None  # the leader of the current term, if this server knows it
    log: Log
    commit_index: int
    last_applied: int
    peers: tuple[NodeId, ...]  # the other members, both voters and learners

    # Only a leader keeps these up to date.
    next_index: dict[NodeId, int]  # the next entry to send to each follower
    match_index: dict[NodeId, int]  # the highest index that is durable on each server
    in_flight: dict[NodeId, int]  # the last index sent but not acknowledged, or 0
    snapshot_sent_at: dict[NodeId, int]  # the send time of each unacknowledged snapshot
    transferee: NodeId | None  # the target of the leadership transfer in progress

    # Elections and terms

    def is_quorum(self, acks: Container[NodeId]) -> bool:
        """Return whether these servers are enough to win an election, or to confirm a leader."""

    def voting_peers(self) -> tuple[NodeId, ...]:
        """Return the other servers that have a vote."""

    def may_campaign(self) -> bool:
        """Return whether this server is eligible to become the leader."""

    def become_candidate(self, request: type[RequestVote] = ...) -> None:
        """Start an election, using `request` as the class of the vote requests."""

    def become_follower(self, term: int, reason: str) -> None:
        """Become a follower in `term`. If this server was the leader, `reason` is why it steps down."""

    def update_term(self, term: int) -> None:
        """Become a follower if `term` is higher than the current one."""

    def follow(self, source: NodeId, term: int) -> bool:
        """Accept `source` as the leader of `term` if that is valid, and return whether it was accepted."""

    # The log

    def commit(self, index: int) -> None:
        """Commit and apply up to `index`."""

    def has_committed_in_term(self) -> bool:
        """Return whether an entry of the current term is committed, making the commit index current."""

    def replicate(self, command: object) -> None:
        """Append an entry to the log of this leader, and send it to the followers."""

    def begin_replication(self, peer: NodeId) -> None:
        """Initialize the replication state of a follower whose log is unknown."""

    def send_entries(self, peers: Iterable[NodeId], beat: bool = False) -> None:
        """Send each follower its missing entries. With `beat`, send a heartbeat if it is missing none."""

    def entries_from(self, index: int) -> AppendEntries:
        """Return the message with the entries from `index` on."""

    def send_and_save(self, prev_index: int, entries: tuple[Entry, ...]) -> None:
        """Send the newest entries to the followers, and write them to disk in parallel."""

    def send_snapshot(self, peer: NodeId) -> None:
        """Send the snapshot to a follower that needs entries which have been compacted."""

    # Clients and services

    def reply(
        self, source: NodeId, request: Request, outcome: Literal["ok", "not_leader", "unknown"], value: Any
    ) -> None:
        """Answer a client."""

    def next_number(self) -> int:
        """Return a number that no incarnation of this server has used."""
