"""The lock of `lock_server`, replicated on this project's Raft, so that it survives its server.

The clients are those of the lock server. The time of the lock comes with the commands: each carries what its
leader saw pass since its previous one. README.md shows why no lease ends early.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Any

from protocols.api import Entry, Handler, NodeId, ProtocolSpec, parameter, record
from protocols.lease.base import assume_bounds, clock_of, contender_role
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
    servers: int = parameter(3, "count", "Number of servers of the lock service.", minimum=1)


def check(parameters: ReplicatedLockParameters) -> Iterator[str]:
    """Yield one sentence for each rule that the settings break."""
    yield from check_lease(parameters)
    yield from check_raft(replace(parameters, nodes=parameters.servers))
    if not parameters.unsafe:
        yield from check_request_timeout(parameters, parameters.request_timeout)


# The state machine --------------------------------------------------------------------------------


@record
class Timed:
    """A command, and how much time its leader saw pass on its own clock since its previous one."""

    elapsed: int
    command: Command


@record
class LockMachineState:
    """A snapshot: the time counted so far, and the table."""

    now: int
    table: TableState


class LockMachine:
    """One lock whose clock is the sum of what the leaders saw pass.

    The time between two leaderships is not counted, so that leases end late and never early: a command that
    is in a new leader's log was proposed before that leader began to count.
    """

    def __init__(self) -> None:
        self.now = 0
        self.table = LockTable()

    def apply(self, command: Timed) -> Answer:
        """Let the time pass, then do it."""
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
    """The leader answers when a command is applied. Other servers send the client to the leader."""

    def __init__(self, member: Member, parameters: ReplicatedLockParameters) -> None:
        self.member = member
        self.host = member.host
        self.clock = clock_of(self.host, parameters.server_clock)
        self.waiters = Waiters(self.host, parameters, self._left)
        self._stamped_at = 0  # on this clock: until when time is counted
        self.handlers: Mapping[type, Handler] = {
            **dict.fromkeys((Acquire, Renew, Release), self.on_command),
            Watch: self.on_watch,
        }

    def became_leader(self, term: int) -> None:
        """Count time from here on: what earlier leaders counted is in the log; what lies between is lost."""
        self._stamped_at = self.clock()
        self.waiters.watch_expiry()

    def stopped_leading(self) -> None:
        """Forget the waiting contenders; they ask again by themselves."""
        self.waiters.clear()

    def applied(self, index: int, entry: Entry, result: Any) -> None:
        """Tell the next one when the lock was given up."""
        command = entry.command
        if type(command) is Proposal and type(command.command) is Timed:
            if type(command.command.command) is Release and result.done:
                self.waiters.tell_next()
            if self.member.is_leader:
                self.waiters.watch_expiry()

    def on_command(self, source: NodeId, asked: Command) -> None:
        """Replicate the command with the time that passed since the last one; answer when it is applied.

        A lock that is held by another is refused at once: that needs no agreement.
        """

        def answer(outcome: str, found: Answer) -> None:
            if outcome == "ok":
                if isinstance(asked, Acquire) and asked.notify and not found.done:
                    self.waiters.add(asked)
                self.host.send(source, found.reply(asked))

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
        """Tell the contender when the lock is free: at once, if it is."""
        if self._leads(source, asked):
            self.waiters.add(asked)
            if self._holder() is None:
                self.waiters.tell_next()

    def _leads(self, source: NodeId, asked: Command | Watch) -> bool:
        """Return whether this server leads; if not, send the client to the leader."""
        if not self.member.is_leader:
            self.host.send(source, Elsewhere(asked.request, self.member.leader_id))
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

    def _left(self) -> int:
        return self._machine.table.expires_at - self._machine.now - self._elapsed()


SPEC = ProtocolSpec(
    name="replicated-lock",
    summary="The lock service on Raft: leases under fencing tokens that survive the crash of a server",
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
