"""Cluster membership and its changes, either one server at a time or by joint consensus.

Sources: Raft §6 (joint consensus), Dissertation §4.1 (one server at a time), §4.2.1 (learners).
"""

from __future__ import annotations

from collections.abc import Container, Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from protocols.api import ChangeMembers, Entry, NodeId, record
from protocols.common.quorum import committed_index, has_majority
from protocols.raft.extension import Extension
from protocols.raft.parameters import RaftParameters

if TYPE_CHECKING:
    from protocols.raft.server import Raft


@record
class Configuration:
    """The members of a cluster. It is also the command of a log entry that changes them.

    During a joint change, `outgoing` holds the old voters, and a quorum needs a majority of both sets.
    Learners receive entries but do not vote.
    """

    voters: tuple[NodeId, ...]
    learners: tuple[NodeId, ...] = ()
    outgoing: tuple[NodeId, ...] = ()

    @property
    def deciding(self) -> tuple[NodeId, ...]:
        """The old and new voters, without duplicates."""
        return tuple(dict.fromkeys((*self.voters, *self.outgoing)))

    @property
    def members(self) -> tuple[NodeId, ...]:
        """All voters and learners, without duplicates."""
        return tuple(dict.fromkeys((*self.voters, *self.outgoing, *self.learners)))

    def is_quorum(self, acks: Container[NodeId]) -> bool:
        """Return whether `acks` has a majority of the voters and, in a joint change, of the old voters."""
        return has_majority(self.voters, acks) and (not self.outgoing or has_majority(self.outgoing, acks))

    def committed_index(self, match_index: Mapping[NodeId, int]) -> int:
        """Return the highest index that a quorum has replicated."""
        sets = (self.voters, self.outgoing) if self.outgoing else (self.voters,)
        return min(committed_index(match_index.get(node, 0) for node in voters) for voters in sets)

    def left(self) -> Configuration:
        """Return the configuration that follows a joint one: C_new (§6)."""
        return Configuration(self.voters, self.learners)


@record
class ConfiguredState:
    """A snapshot of the state machine with the configuration as of its last entry (§7)."""

    configuration: Configuration
    state: Any


def first_configuration(parameters: RaftParameters, servers: tuple[NodeId, ...]) -> Configuration:
    """Return the initial configuration. Servers that are not in it wait to be added."""
    voters = parameters.voters or len(servers) - parameters.learners
    return Configuration(servers[:voters], servers[voters : voters + parameters.learners])


def changed(current: Configuration, change: ChangeMembers) -> Configuration:
    """Return the result of applying `change` to a configuration that is not joint.

    The result lists no server twice. A change that would remove all voters is ignored.
    """
    not_voting = {*change.removed, *change.learners}
    voters = tuple(
        dict.fromkeys(node for node in (*current.voters, *change.voters) if node not in not_voting)
    )
    others = {*voters, *change.removed}
    learners = tuple(dict.fromkeys(n for n in (*current.learners, *change.learners) if n not in others))
    return Configuration(voters, learners) if voters else current


def one_step(current: Configuration, wanted: Configuration) -> Configuration:
    """Return the next configuration from `current` towards `wanted`, changing at most one voter.

    This guarantees that the majorities of consecutive configurations overlap (Dissertation §4.1). New voters
    are added before old ones are removed. All learners change in one step.
    """
    for node in wanted.voters:
        if node not in current.voters:
            return Configuration((*current.voters, node), tuple(n for n in current.learners if n != node))
    for node in current.voters:
        if node not in wanted.voters:
            remaining = tuple(n for n in current.voters if n != node)
            return Configuration(remaining, wanted.learners if node in wanted.learners else current.learners)
    return wanted


class Membership(Extension):
    """Tracks a server's current configuration and, on the leader, carries out membership changes.

    A configuration takes effect as soon as it is in the log, even before it is committed. If its entry is
    truncated, the previous configuration takes effect again.
    """

    def __init__(self, server: Raft) -> None:
        self._server = server
        self._joint = server.parameters.membership == "joint"
        self._wanted: Configuration | None = None  # the target of the pending admin commands
        # The configurations in the log with their indices. The first one is that of the snapshot.
        self._known: list[tuple[int, Configuration]] = []
        self._reset_to(0, server.configuration)
        self.handlers = {ChangeMembers: self.on_change_members}

    def start(self) -> None:
        """Trace the members with which the server starts."""
        self.trace_members()

    # The current configuration ------------------------------------------------------------------

    @property
    def _newest(self) -> Configuration:
        return self._known[-1][1]

    def appended(self, first_index: int, entries: tuple[Entry, ...]) -> None:
        """Adopt any configurations among the entries that were just appended."""
        configurations = _configurations(first_index, entries)
        if configurations:
            self._known += configurations
            self._change()

    def truncated(self, index: int) -> None:
        """Return to the newest configuration before `index`."""
        if self._known[-1][0] >= index:
            self._known = [known for known in self._known if known[0] < index]
            self._change()

    def snapshot(self, state: Any) -> ConfiguredState:
        """Return a snapshot's state with the configuration as of the last applied entry (§7)."""
        applied = [known for known in self._known if known[0] <= self._server.last_applied]
        self._known = self._known[len(applied) - 1 :]
        return ConfiguredState(applied[-1][1], state)

    def restore(self, state: ConfiguredState, index: int) -> Any:
        """Adopt the configuration of a snapshot that ends at `index`, and return the machine's state."""
        self._reset_to(index, state.configuration)
        return state.state

    def _reset_to(self, index: int, configuration: Configuration) -> None:
        """Start from the configuration at `index`, and add those that follow in the log."""
        log = self._server.log
        later = _configurations(log.first_index, log.slice(log.first_index, log.last_index))
        self._known = [(index, configuration), *later]
        self._activate_newest()

    def _activate_newest(self) -> None:
        server, old_peers = self._server, self._server.peers
        server.set_configuration(self._newest)
        if server.role == "leader":
            for peer in server.peers:
                if peer not in old_peers:
                    server.begin_replication(peer)

    def _change(self) -> None:
        self._activate_newest()
        self.trace_members()

    def trace_members(self) -> None:
        """Emit the current members as a trace event, for the invariants and the analysis."""
        current = self._newest
        self._server.host.note("membership", current.voters, current.outgoing, current.learners)

    # Changes ------------------------------------------------------------------------------------

    def may_campaign(self) -> bool:
        """Return whether this server is a voter. Learners and non-members do not campaign (etcd db54973).

        A removed server may campaign until its removal is committed, because it may be the only one that has
        that entry. Its own vote does not count (Dissertation §4.2.2).
        """
        me = self._server.id
        if me in self._newest.deciding:
            return True
        last = self._known[-2:]
        return len(last) == 2 and last[1][0] > self._server.commit_index and me in last[0][1].deciding

    def stopped_leading(self) -> None:
        """Drop the pending admin commands. They are not passed on to the next leader."""
        self._wanted = None

    def on_change_members(self, source: NodeId, command: ChangeMembers) -> None:
        """Queue a membership change behind any that is in progress. A follower forwards it to the leader."""
        server = self._server
        if server.role == "leader":
            self._wanted = changed(self._wanted or self._newest.left(), command)
            self._advance_change()
        elif server.leader_id is not None and source == server.id:
            server.host.send(server.leader_id, command)

    def committed(self) -> None:
        """Continue a pending change. A leader steps down once its removal as a voter is committed (§6)."""
        server = self._server
        if server.role == "leader":
            self._advance_change()
        index, configuration = self._known[-1]
        if (
            server.role == "leader"
            and index <= server.commit_index
            and server.id not in configuration.deciding
        ):
            server.step_down("removed")

    def _advance_change(self) -> None:
        """Append the next configuration towards the target, if that is allowed now.

        The leader must wait until the previous change and an entry of its own term are committed (Ongaro's
        correction of 2015), and until a leadership transfer has ended.
        """
        server = self._server
        in_progress = self._known[-1][0] > server.commit_index
        if in_progress or server.transferee is not None or not server.has_committed_in_term():
            return
        current, wanted = self._newest, self._wanted
        if current.outgoing:
            self._append(current.left())  # this also completes a joint change that an earlier leader began
        elif wanted is None or wanted == current:
            self._wanted = None
        else:
            self._append(self._next(current, wanted))

    def _next(self, current: Configuration, wanted: Configuration) -> Configuration:
        if self._joint and set(wanted.voters) != set(current.voters):
            return replace(wanted, outgoing=current.voters)
        return one_step(current, wanted)

    def _append(self, configuration: Configuration) -> None:
        # Activate it before sending, so that new members receive it and removed ones do not.
        self._known.append((self._server.log.last_index + 1, configuration))
        self._change()
        self._server.replicate(configuration)


def _configurations(first_index: int, entries: tuple[Entry, ...]) -> list[tuple[int, Configuration]]:
    """Return the configurations among entries, with their indices."""
    commands = ((index, entry.command) for index, entry in enumerate(entries, first_index))
    return [(index, command) for index, command in commands if isinstance(command, Configuration)]
