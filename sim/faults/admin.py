"""Admin commands as faults: campaign, transfer leadership, change the membership.

Each is a message to the process from its own machine, so a paused process receives it late.
"""

from __future__ import annotations

from typing import Any, Self

from pydantic import Field, model_validator

from protocols import api
from sim.errors import UserError
from sim.faults.base import ActiveFault, Fault
from sim.schema.base import Model, mistakes
from sim.schema.selectors import Nodes, Targets


class Campaign(Fault):
    """Processes are told to stand for election."""

    example = "{at: 10s, campaign: a follower}"
    past, category = "was challenged", "admin"
    at_once, command = True, "campaign"
    campaign: Targets = Field(description="processes that campaign at once, without waiting for their timers")

    def begin(self, on: ActiveFault) -> None:
        """Tell the running ones; a process that leads goes on leading."""
        for node in on.nodes:
            if node.process is not None and not node.paused:
                _check(on, node.process)
                getattr(node.process, self.command)()


class Transfer(Fault):
    """Leadership is handed over on order."""

    example = "{at: 10s, transfer: leader, to: a follower}"
    noun, past, category, planned = "handover", "handed over", "admin", True
    at_once, command = True, api.TransferLeadership
    hint = " (Raft: leadership_transfer)"
    transfer: Targets = Field(description="node that hands over: leader, or service leader")
    to: Targets | None = Field(None, description="next leader (default: the node that is best fit)")

    def begin(self, on: ActiveFault) -> None:
        """Tell the leader, unless `to` means nobody just now."""
        if self.to is None:
            _send(on, api.TransferLeadership(None))
        elif on.groups[1]:
            _send(on, api.TransferLeadership(on.groups[1][0]))


class _Membership(Model):
    """A change of the members: at least one of these."""

    of: Targets = Field("leader", validate_default=True, description="node that is told (default leader)")
    voters: Targets | None = Field(None, description="nodes that get a vote")
    learners: Targets | None = Field(None, description="nodes that get entries and no vote")
    remove: Targets | None = Field(None, description="nodes that are no members any more")


class Members(Fault):
    """Members are added, promoted or removed."""

    example = "{at: 10s, members: {remove: a follower}}"
    noun, past, category, planned = "membership change", "lost its seat", "admin", True
    at_once, command = True, api.ChangeMembers
    hint = " (Raft: membership)"
    members: _Membership = Field(description="the change")

    @model_validator(mode="after")
    def _changes_something(self) -> Self:
        change = self.members
        if change.voters is None and change.learners is None and change.remove is None:
            raise mistakes([(("members",), "nothing changes; expected one of voters, learners, remove")])
        return self

    def begin(self, on: ActiveFault) -> None:
        """Tell the leader."""
        change, groups = self.members, iter(on.groups[1:])
        parts: list[Nodes] = [
            () if part is None else next(groups) for part in (change.voters, change.learners, change.remove)
        ]
        _send(on, api.ChangeMembers(*parts))


def _send(on: ActiveFault, command: Any) -> None:
    """Give an order to the nodes that are to hear it."""
    for node in on.nodes:
        if node.process is None:
            continue
        _check(on, node.process)
        node.receive(node.name, command)


def _check(on: ActiveFault, process: api.Process) -> None:
    """Refuse an order to a process that only the run could find, such as "that node"."""
    if not supports(process, on.fault.command):
        protocol = on.world.protocol.name
        raise UserError(
            f"{on.fault.name}: a {protocol} process does not support this admin command{on.fault.hint}"
        )


def supports(process: api.Process, command: Any) -> bool:
    """Return whether a process supports an order: a class of message, or the name of a method."""
    return hasattr(process, command) if isinstance(command, str) else command in process.handlers
