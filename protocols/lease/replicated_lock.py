"""The lock of `lock_server`, replicated with Raft so that it survives a server crash.

The clients are the same as the lock server's. The state machine has no clock of its own: each command carries
the time that elapsed on the leader since its previous command. README.md shows why no lease expires early.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Any

from protocols.api import Entry, NodeId, ProtocolSpec, parameter, record
from protocols.lease.base import assume_bounds, clock_of, contender_role
from protocols.lease.connections import Listener
from protocols.lease.lock_server import (
    Acquire,
    Answer,
    Command,
    Elsewhere,
    Granted,
    LockContender,
    LockParameters,
    LockTable,
    Release,
    Renew,
    TableState,
    Waiters,
    Watch,
    check_lease,
)
from protocols.raft import server_role
from protocols.raft.parameters import RaftParameters, check_request_timeout, service_conditions
from protocols.raft.parameters import check as check_raft
from protocols.raft.service import Member, NoService, Proposal


@dataclass(frozen=True, slots=True)
class ReplicatedLockParameters(LockParameters, RaftParameters):
    """The settings of the contenders n1, n2 ... and of the servers s1, s2 ..."""

    nodes: int = parameter(3, "count", "Number of contenders.", minimum=1)
    servers: int = parameter(3, "count", "Number of Raft servers that replicate the lock.", minimum=1)


def check(parameters: ReplicatedLockParameters) -> Iterator[str]:
    """Yield an error message for each rule that the parameters break."""
    yield from check_lease(parameters)
    yield from check_raft(replace(parameters, nodes=parameters.servers))
    if not parameters.unsafe:
        yield from check_request_timeout(parameters, parameters.request_timeout)


# The state machine --------------------------------------------------------------------------------


@record
class Timed:
    """A command, with the time in ns that elapsed on the leader's clock since its previous command."""

    elapsed: int
    command: Command


@record
class LockMachineState:
    """A snapshot: the time counted so far, and the table."""

    now: int
    table: TableState


class LockMachine:
    """The replicated lock. Its clock is the sum of the elapsed times in the commands.

    Time between two leaderships is not counted, so a lease may expire late but never early: every command in
    a new leader's log was proposed before that leader started counting.
    """

    def __init__(self) -> None:
        self.now = 0
        self.table = LockTable()

    def apply(self, command: Timed) -> Answer:
        """Advance the clock, then execute the command."""
        self.now += command.elapsed
        return self.table.apply(self.now, command.command)

    def snapshot(self) -> LockMachineState:
        """Return the whole state."""
        return LockMachineState(self.now, self.table.snapshot())

    def restore(self, state: Any) -> None:
        """Replace the whole state by a snapshot."""
        self.now = state.now
        self.table.restore(state.table)


# The service beside each server -------------------------------------------------------------------


class LockService(NoService):
    """The lock's client interface. The leader replies once a command is applied; other servers redirect."""

    def __init__(self, member: Member, parameters: ReplicatedLockParameters) -> None:
        self.member = member
        self.host = member.host
        self.clock = clock_of(self.host, parameters.server_clock)
        commands = dict.fromkeys((Acquire, Renew, Release), self.on_command)
        self.clients = Listener(self.host, {**commands, Watch: self.on_watch})
        self.handlers = self.clients.handlers
        self.waiters = Waiters(self.host, self.clients, parameters, self._remaining)
        self._stamped_at = 0  # the local time up to which elapsed time has been proposed

    def became_leader(self, term: int) -> None:
        """Start counting time. Earlier leaders' time is in the log, and the gap since is not counted."""
        self._stamped_at = self.clock()
        self.waiters.watch_expiry()

    def stopped_leading(self) -> None:
        """Drop the waiting contenders, which retry on their own."""
        self.waiters.clear()

    def applied(self, index: int, entry: Entry, result: Any) -> None:
        """Notify the next waiter after a release, and reschedule the expiry notification."""
        command = entry.command
        if type(command) is Proposal and type(command.command) is Timed:
            if type(command.command.command) is Release and result.done:
                self.waiters.notify_next()
            if self.member.is_leader:
                self.waiters.watch_expiry()

    def on_command(self, source: NodeId, asked: Command) -> None:
        """Replicate the command with the time elapsed since the last one, and reply when it is applied.

        A request for a lock that another client holds is refused immediately, which needs no consensus.
        """

        def answer(outcome: str, result: Answer) -> None:
            if outcome == "ok":
                if isinstance(asked, Acquire) and asked.notify and not result.done:
                    self.waiters.add(asked)
                self.clients.reply(source, result.reply(asked))

        if not self._leads(source, asked):
            return
        held = self._holder()
        if isinstance(asked, Acquire) and held is not None and asked.owner != held.owner:
            answer("ok", Answer(False, held.owner, held.token))
            return
        elapsed = self._elapsed()
        self._stamped_at += elapsed
        self.member.propose(Timed(elapsed, asked), answer)

    def on_watch(self, source: NodeId, asked: Watch) -> None:
        """Queue the contender, and notify the longest waiter immediately if the lock is free."""
        if self._leads(source, asked):
            self.waiters.add(asked)
            if self._holder() is None:
                self.waiters.notify_next()

    def _leads(self, source: NodeId, asked: Command | Watch) -> bool:
        """Return whether this server is the leader. If it is not, redirect the client."""
        if not self.member.is_leader:
            self.clients.reply(source, Elsewhere(asked.request, self.member.leader_id))
        return self.member.is_leader

    @property
    def _machine(self) -> LockMachine:
        machine: LockMachine = self.member.machine.machine  # type: ignore[attr-defined]
        return machine

    def _elapsed(self) -> int:
        return max(self.clock() - self._stamped_at, 0)

    def _holder(self) -> Granted | None:
        """Return the grant that is valid now, as far as this server has applied the log."""
        return self._machine.table.holder(self._machine.now + self._elapsed())

    def _remaining(self) -> int:
        return self._machine.table.expires_at - self._machine.now - self._elapsed()


SPEC = ProtocolSpec(
    name="replicated-lock",
    summary="A lock service replicated with Raft: leases and fencing tokens survive a server crash",
    parameters=ReplicatedLockParameters,
    roles=(
        contender_role(LockContender),
        server_role(LockMachine, LockService, lambda parameters: parameters.servers, contend=False),
    ),
    check=check,
    term_name="token",
    assume=assume_bounds,
    exclusive_leadership=True,
    conditions=service_conditions,
)
