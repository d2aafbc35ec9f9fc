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

    at_once, order = "happens", "campaign"
    campaign: Targets = Field(description="processes that campaign at once, without waiting for their timers")

    def begin(self, on: ActiveFault) -> None:
        """Tell the running ones; a process that leads goes on leading."""
        for node in on.nodes:
            if node.process is not None and not node.paused:
                _check(on, node.process)
                getattr(node.process, self.order)()


class Transfer(Fault):
    """Leadership is handed over on order."""

    at_once, order = "is told", api.TransferLeadership
    hint = " (Raft: leadership_transfer)"
    transfer: Targets = Field(description="node that hands over: leader, or service leader")
    to: Targets | None = Field(None, description="next leader (default: the node that is best fit)")

    def begin(self, on: ActiveFault) -> None:
        """Tell the leader, unless `to` means nobody just now."""
        if self.to is None:
            _order(on, api.TransferLeadership(None))
        elif on.groups[1]:
            _order(on, api.TransferLeadership(on.groups[1][0]))


class _Membership(Model):
    """A change of the members: at least one of these."""

    of: Targets = Field("leader", validate_default=True, description="node that is told (default leader)")
    voters: Targets | None = Field(None, description="nodes that get a vote")
    learners: Targets | None = Field(None, description="nodes that get entries and no vote")
    remove: Targets | None = Field(None, description="nodes that are no members any more")


class Members(Fault):
    """Members are added, promoted or removed."""

    at_once, order = "is told", api.ChangeMembers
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
        _order(on, api.ChangeMembers(*parts))


def _order(on: ActiveFault, order: Any) -> None:
    """Give an order to the nodes that are to hear it."""
    for node in on.nodes:
        if node.process is None:
            continue
        _check(on, node.process)
        node.receive(node.name, order)


def _check(on: ActiveFault, process: api.Process) -> None:
    """Refuse an order to a process that only the run could find, such as "that node"."""
    if not knows(process, on.fault.order):
        protocol = on.world.protocol.name
        raise UserError(f"{on.fault.name}: a {protocol} process does not know this order{on.fault.hint}")


def knows(process: api.Process, order: Any) -> bool:
    """Return whether a process knows an order: a class of message, or the name of a method."""
    return hasattr(process, order) if isinstance(order, str) else order in process.handlers
