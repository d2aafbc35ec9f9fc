"""What a server and the objects that it owns know of each other.

The objects are the timers, `Membership`, `Reads`, `Transfer` and `Pipeline`. `server.Raft` owns them and is
their `Owner`.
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
    """An object that takes messages for its server, and hears of the end of a leadership."""

    @property
    def handlers(self) -> Mapping[type, Handler]:
        """For each class of message that the server leaves to it: what to call."""

    def stopped_leading(self) -> None:
        """Hear that the server leads no more."""


class Owner(Protocol):
    """The server, as the objects that it owns see it."""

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
    peers: tuple[NodeId, ...]  # the other members, with or without a vote

    # Only a leader keeps these up to date.
    next_index: dict[NodeId, int]  # the next entry to send to each follower
    match_index: dict[NodeId, int]  # how far each server has the log, durably
    in_flight: dict[NodeId, int]  # the last index that was sent and not answered; 0: none
    snapshot_sent_at: dict[NodeId, int]  # for each follower that has not answered a snapshot
    transferee: NodeId | None  # the follower that is to take the leadership over

    # Elections and terms

    def is_quorum(self, acks: Container[NodeId]) -> bool:
        """Return whether these servers are enough to win an election, or to confirm a leader."""

    def voting_peers(self) -> tuple[NodeId, ...]:
        """Return the other servers that have a vote."""

    def may_campaign(self) -> bool:
        """Return whether this server may lead at all."""

    def become_candidate(self, request: type[RequestVote] = ...) -> None:
        """Start an election with that class of request."""

    def become_follower(self, term: int, reason: str) -> None:
        """Follow in `term`; `reason` says why a leader stops to lead."""

    def update_term(self, term: int) -> None:
        """Become a follower if `term` is higher than the current one."""

    def follow(self, source: NodeId, term: int) -> bool:
        """Follow `source` if it leads in `term`, and return whether it does."""

    # The log

    def commit(self, index: int) -> None:
        """Commit and apply up to `index`."""

    def has_committed_in_term(self) -> bool:
        """Return whether an entry of the current term is committed: then a leader knows all commits."""

    def replicate(self, command: object) -> None:
        """Append an entry to the log of this leader, and send it to the followers."""

    def begin_replication(self, peer: NodeId) -> None:
        """Begin to send the log to a follower of which nothing is known."""

    def send_entries(self, peers: Iterable[NodeId], beat: bool = False) -> None:
        """Send to each follower what its log lacks; with `beat`, a heartbeat where that is nothing."""

    def entries_from(self, index: int) -> AppendEntries:
        """Return the message with the entries from `index` on."""

    def send_and_save(self, prev_index: int, entries: tuple[Entry, ...]) -> None:
        """Send the newest entries, and write them at the same time."""

    def send_snapshot(self, peer: NodeId) -> None:
        """Send the snapshot to a follower that lacks entries which the log no longer has."""

    # Clients and services

    def reply(
        self, source: NodeId, request: Request, outcome: Literal["ok", "not_leader", "unknown"], value: Any
    ) -> None:
        """Answer a client."""

    def next_number(self) -> int:
        """Return a number that no incarnation of this server has used."""
