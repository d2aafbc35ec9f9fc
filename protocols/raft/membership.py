"""Who the members are, and how they change: one server at a time, or jointly.

Sources: Raft §6 (joint consensus), Dissertation §4.1 (one server at a time), §4.2.1 (learners).
"""

from __future__ import annotations

from collections.abc import Callable, Container, Mapping
from dataclasses import replace
from typing import Any

from protocols.api import ChangeMembers, Entry, Handler, NodeId, record
from protocols.quorum import committed_index, has_majority
from protocols.raft.interfaces import Owner
from protocols.raft.parameters import RaftParameters


@record
class Configuration:
    """The members of a cluster; also the command of an entry that changes them.

    `outgoing` are the old voters while a joint change is under way: then both sets decide. Learners get
    entries and have no vote.
    """

    voters: tuple[NodeId, ...]
    learners: tuple[NodeId, ...] = ()
    outgoing: tuple[NodeId, ...] = ()

    @property
    def deciding(self) -> tuple[NodeId, ...]:
        """Return every server that has a vote, once."""
        return tuple(dict.fromkeys((*self.voters, *self.outgoing)))

    @property
    def members(self) -> tuple[NodeId, ...]:
        """Return every server that gets entries, once."""
        return tuple(dict.fromkeys((*self.voters, *self.outgoing, *self.learners)))

    def is_quorum(self, acks: Container[NodeId]) -> bool:
        """Return whether `acks` hold a majority of the voters, and while joint one of the old voters too."""
        return has_majority(self.voters, acks) and (not self.outgoing or has_majority(self.outgoing, acks))

    def committed_index(self, match_index: Mapping[NodeId, int]) -> int:
        """Return the largest index that such a quorum has reached."""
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
    """Return who the members are at the beginning; the other servers wait to be added."""
    voters = parameters.voters or len(servers) - parameters.learners
    return Configuration(servers[:voters], servers[voters : voters + parameters.learners])


def changed(now: Configuration, change: ChangeMembers) -> Configuration:
    """Return the configuration that `change` asks for, from one that is not joint.

    No server is in it twice. A change that would leave no voter changes nothing.
    """
    gone = {*change.removed, *change.learners}
    voters = tuple(dict.fromkeys(node for node in (*now.voters, *change.voters) if node not in gone))
    others = {*voters, *change.removed}
    learners = tuple(dict.fromkeys(n for n in (*now.learners, *change.learners) if n not in others))
    return Configuration(voters, learners) if voters else now


def one_step(now: Configuration, wanted: Configuration) -> Configuration:
    """Return the next configuration on the way from `now` to `wanted` in which one voter is different.

    Majorities of neighbours overlap then (Dissertation §4.1). New voters come before old ones go. All
    learners change at once.
    """
    for node in wanted.voters:
        if node not in now.voters:
            return Configuration((*now.voters, node), tuple(n for n in now.learners if n != node))
    for node in now.voters:
        if node not in wanted.voters:
            left = tuple(n for n in now.voters if n != node)
            return Configuration(left, wanted.learners if node in wanted.learners else now.learners)
    return wanted


class Membership:
    """Keeps the configuration of a server up to date, and leads changes of it.

    A configuration is in force as soon as it is in the log, committed or not. When it is truncated, the one
    before it is in force again.
    """

    __slots__ = ("_joint", "_known", "_put_in_force", "_server", "_wanted", "handlers")

    def __init__(
        self, server: Owner, first: Configuration, put_in_force: Callable[[Configuration], None]
    ) -> None:
        self._server, self._put_in_force = server, put_in_force
        self._joint = server.parameters.membership == "joint"
        self._wanted: Configuration | None = None  # what this leader was ordered to get to
        # The configurations in the log with their indices. The first one is that of the snapshot.
        self._known: list[tuple[int, Configuration]] = []
        self._begin_with(0, first)
        self.handlers: Mapping[type, Handler] = {ChangeMembers: self.on_change_members}

    # Which configuration is in force ------------------------------------------------------------

    @property
    def _newest(self) -> Configuration:
        return self._known[-1][1]

    def appended(self, first_index: int, entries: tuple[Entry, ...]) -> None:
        """Follow what the leader appended to the log."""
        found = _configurations(first_index, entries)
        if found:
            self._known += found
            self._change()

    def truncated(self, index: int) -> None:
        """Return to the newest configuration before `index`."""
        if self._known[-1][0] >= index:
            self._known = [each for each in self._known if each[0] < index]
            self._change()

    def snapshot(self, state: Any) -> ConfiguredState:
        """Return a snapshot's state with the configuration as of the last applied entry (§7)."""
        applied = [each for each in self._known if each[0] <= self._server.last_applied]
        self._known = self._known[len(applied) - 1 :]
        return ConfiguredState(applied[-1][1], state)

    def restore(self, state: ConfiguredState, index: int) -> Any:
        """Take over the configuration of a snapshot up to `index`, and return the rest of its state."""
        self._begin_with(index, state.configuration)
        return state.state

    def _begin_with(self, index: int, configuration: Configuration) -> None:
        """Start from the configuration at `index`, and add those that follow in the log."""
        log = self._server.log
        later = _configurations(log.first_index, log.slice(log.first_index, log.last_index))
        self._known = [(index, configuration), *later]
        self._take_force()

    def _take_force(self) -> None:
        server, old_peers = self._server, self._server.peers
        self._put_in_force(self._newest)
        if server.role == "leader":
            for peer in server.peers:
                if peer not in old_peers:
                    server.begin_replication(peer)

    def _change(self) -> None:
        self._take_force()
        self.tell()

    def tell(self) -> None:
        """Report the members, for traces and checkers."""
        now = self._newest
        self._server.host.note("membership", now.voters, now.outgoing, now.learners)

    # Changes ------------------------------------------------------------------------------------

    def may_campaign(self) -> bool:
        """Return whether this server has a vote: learners and strangers do not campaign (etcd db54973).

        A removed server campaigns until its removal is committed, since it may be the only one that has the
        entry. Its own vote does not count (Dissertation §4.2.2).
        """
        me = self._server.id
        if me in self._newest.deciding:
            return True
        last = self._known[-2:]
        return len(last) == 2 and last[1][0] > self._server.commit_index and me in last[0][1].deciding

    def stopped_leading(self) -> None:
        """Forget the orders: the next leader does not know them."""
        self._wanted = None

    def on_change_members(self, source: NodeId, order: ChangeMembers) -> None:
        """Change the members as soon as the change under way is over; a follower asks the leader to."""
        server = self._server
        if server.role == "leader":
            self._wanted = changed(self._wanted or self._newest.left(), order)
            self._go_on()
        elif server.leader_id is not None and source == server.id:
            server.host.send(server.leader_id, order)

    def committed(self) -> None:
        """Go on with a change. Step down if the committed configuration has no vote for this server (§6)."""
        server = self._server
        if server.role == "leader":
            self._go_on()
        index, configuration = self._known[-1]
        if (
            server.role == "leader"
            and index <= server.commit_index
            and server.id not in configuration.deciding
        ):
            server.leader_id = None
            server.become_follower(server.current_term, "removed")

    def _go_on(self) -> None:
        """Append the next configuration on the way to the one that is wanted, if that may be done now.

        It may not while another change is under way, nor before an entry of this term is committed
        (Ongaro's correction of 2015).
        """
        server = self._server
        under_way = self._known[-1][0] > server.commit_index
        if under_way or server.transferee is not None or not server.has_committed_in_term():
            return
        now, wanted = self._newest, self._wanted
        if now.outgoing:
            self._append(now.left())  # also after an earlier leader's joint configuration
        elif wanted is None or wanted == now:
            self._wanted = None
        else:
            self._append(self._next(now, wanted))

    def _next(self, now: Configuration, wanted: Configuration) -> Configuration:
        if self._joint and set(wanted.voters) != set(now.voters):
            return replace(wanted, outgoing=now.voters)
        return one_step(now, wanted)

    def _append(self, configuration: Configuration) -> None:
        # In force before it is sent: new members get it, and removed ones do not.
        self._known.append((self._server.log.last_index + 1, configuration))
        self._change()
        self._server.replicate(configuration)


def _configurations(first_index: int, entries: tuple[Entry, ...]) -> list[tuple[int, Configuration]]:
    """Return the configurations among entries, with their indices."""
    commands = ((index, entry.command) for index, entry in enumerate(entries, first_index))
    return [(index, command) for index, command in commands if isinstance(command, Configuration)]
