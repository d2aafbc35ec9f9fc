"""Admin commands as faults: campaign, transfer leadership, change the membership.

A transfer or membership change is a message from the node to itself, so a paused process receives it late.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Any, Self

from pydantic import Field, model_validator

from protocols import api
from sim.errors import UserError
from sim.faults.base import ActiveFault, Fault
from sim.schema.base import Model, validation_error
from sim.schema.selectors import Nodes, Targets
from sim.trace.records import FaultStarted


class Campaign(Fault):
    """Make a node start an election now, without waiting for its timeout."""

    example = "{at: 10s, campaign: a follower}"
    past, category = "was challenged", "admin"
    at_once, command = True, "campaign"
    campaign: Targets = Field(description="nodes that start an election")

    def begin(self, on: ActiveFault) -> None:
        """Send the command to the running targets. A leader stays leader."""
        for node in on.nodes:
            if node.process is not None and not node.paused:
                _check(on, node.process)
                getattr(node.process, self.command)()


class Transfer(Fault):
    """Ask a leader to hand its leadership over to another node."""

    example = "{at: 10s, transfer: leader, to: a follower}"
    noun, past, category, planned = "handover", "handed over", "admin", True
    at_once, command = True, api.TransferLeadership
    hint = " (Raft: leadership_transfer)"
    transfer: Targets = Field(description="node that hands over: leader, or service leader")
    to: Targets | None = Field(None, description="next leader (default: the leader chooses)")

    def begin(self, on: ActiveFault) -> None:
        """Send the command, unless `to` currently selects no node."""
        if self.to is None:
            _send(on, api.TransferLeadership(None))
        elif on.groups[1]:
            _send(on, api.TransferLeadership(on.groups[1][0]))


class _Membership(Model):
    """A membership change. At least one of voters, learners and remove is required."""

    of: Targets = Field(
        "leader", validate_default=True, description="node that gets the command (default leader)"
    )
    voters: Targets | None = Field(None, description="nodes that become voters")
    learners: Targets | None = Field(
        None, description="nodes that become learners: they get entries, but no vote"
    )
    remove: Targets | None = Field(None, description="nodes that are removed")


class Members(Fault):
    """Ask a leader to add, promote or remove members."""

    example = "{at: 10s, members: {remove: a follower}}"
    noun, past, category, planned = "membership change", "lost its seat", "admin", True
    at_once, command = True, api.ChangeMembers
    hint = " (Raft: membership)"
    members: _Membership = Field(description="the change")

    @model_validator(mode="after")
    def _changes_something(self) -> Self:
        change = self.members
        if change.voters is None and change.learners is None and change.remove is None:
            raise validation_error(
                [(("members",), "found no change; expected one of voters, learners, remove")]
            )
        return self

    def record(self, on: ActiveFault) -> FaultStarted:
        """Return the trace event. It is planned only if the node that gets the command loses its vote."""
        record = super().record(on)
        _, learners, removed = self._parts(on)
        if any(node in learners or node in removed for node in on.groups[0]):
            return record
        return replace(record, past="changed the membership", planned=False)

    def begin(self, on: ActiveFault) -> None:
        """Send the command to the nodes of `of`."""
        _send(on, api.ChangeMembers(*self._parts(on)))

    def _parts(self, on: ActiveFault) -> list[Nodes]:
        """Return the new voters, the new learners and the nodes that are removed."""
        change, groups = self.members, iter(on.groups[1:])
        return [
            () if part is None else next(groups) for part in (change.voters, change.learners, change.remove)
        ]


def _send(on: ActiveFault, command: Any) -> None:
    """Send an admin command to each target that is up."""
    for node in on.nodes:
        if node.process is None:
            continue
        _check(on, node.process)
        node.receive(node.name, command)


def _check(on: ActiveFault, process: api.Process) -> None:
    """Reject an unsupported command whose target is only known at run time, such as "that node"."""
    if not supports(process, on.fault.command):
        protocol = on.world.protocol.name
        raise UserError(
            f"{on.fault.name}: a {protocol} process does not support this admin command{on.fault.hint}"
        )


def supports(process: api.Process, command: Any) -> bool:
    """Return whether a process supports an admin command, given as a message class or a method name."""
    return hasattr(process, command) if isinstance(command, str) else command in process.handlers
