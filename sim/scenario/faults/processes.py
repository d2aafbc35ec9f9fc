"""Faults of processes: they die, stand still, get slow, or are told something by an administrator."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Any, Literal, Self

from pydantic import Field, model_validator

from protocols import api
from sim.distributions import Constant
from sim.errors import UserError
from sim.scenario.distributions import Lasting
from sim.scenario.faults.fault import Fault, Needed, Ongoing
from sim.scenario.faults.orders import knows
from sim.scenario.selectors import Nodes, Targets
from sim.scenario.shapes import Factor, Shape, mistakes

if TYPE_CHECKING:
    from sim.node import Node

SLOW_BASE_NS = 10_000
"""A slowed node takes `factor` times its service time per message, or times this if it has none."""


class Crash(Fault):
    """Processes die."""

    acts_on = "process"
    crash: Targets = Field(description="processes that die")
    restart_after: Lasting | None = Field(
        None, description="they start again so long after (default: never by themselves)"
    )
    host: Literal["up", "down"] = Field("up", description="up: the machine answers that nobody listens")

    def begin(self, on: Ongoing) -> None:
        """Kill them. Each starts again when the last crash that hit it is over."""
        world = on.world
        for node in on.nodes:
            # In a share of crashes a part of what was not synchronised survives.
            torn = on.stream.chance(world.scenario.disk.torn_writes) or node.name in world.torn
            survivors = on.stream.randrange(0, len(node.disk.unsynced) + 1)
            if node.crash("crash", self.host == "up", survivors if torn else 0):
                world.broken(f"stable storage (the disk of {node.name} lied)")
            on.hold(("down", node.name), node.start)


class Stop(Fault):
    """Processes are told to end (SIGTERM): a leader may hand its leadership over first."""

    acts_on = "process"
    stop: Targets = Field(description="processes that are told to end")
    restart_after: Lasting | None = Field(
        None, description="they start again so long after (default: never by themselves)"
    )

    def begin(self, on: Ongoing) -> None:
        """Tell them; a process that has not ended when it should start again is killed."""
        for node in on.nodes:
            if node.process is None:
                continue
            if api.Stop in node.process.handlers:
                node.receive(node.name, api.Stop(partial(self._ended, node, node.incarnation)))
            else:
                node.crash("stop")
            on.hold(("down", node.name), partial(self._start, node, node.incarnation))

    @staticmethod
    def _ended(node: Node, incarnation: int) -> None:
        if node.process is not None and node.incarnation == incarnation:
            node.dies("stop")

    @staticmethod
    def _start(node: Node, incarnation: int) -> None:
        if node.process is not None and node.incarnation == incarnation:
            node.crash("stop")
        node.start()


class Restart(Fault):
    """Processes that are down start again."""

    acts_on, at_once = "process", "happens"
    restart: Targets = Field(description="processes that start")

    def begin(self, on: Ongoing) -> None:
        """Start them; the crashes that they were down from have nothing left to end."""
        for node in on.nodes:
            on.held.get(("down", node.name), {}).clear()
            node.start()

    def ends(self, other: Fault) -> bool:
        """It ends what keeps processes down."""
        return isinstance(other, Crash | Stop)


class Pause(Fault):
    """Processes stand still, as in a garbage collection; their clocks go on."""

    acts_on = "process"
    pause: Targets = Field(description="processes that stand still")
    for_: Needed

    def begin(self, on: Ongoing) -> None:
        """Pause them; a process that crashes meanwhile, and starts again, runs."""
        for node in on.nodes:
            node.pause()
            on.hold(("paused", node.name, node.incarnation), partial(self._resume, on, node))

    @staticmethod
    def _resume(on: Ongoing, node: Node) -> None:
        node.resume(timers_first=on.stream.chance(0.5))


class Slow(Fault):
    """Processes get slow."""

    acts_on = "speed"
    slow: Targets = Field(description="processes that get slow")
    factor: Factor = Field(description="how many times as slow, such as 10x")
    for_: Needed

    def begin(self, on: Ongoing) -> None:
        """Slow their processors down."""
        for node in on.nodes:
            set_speed = partial(self._set_speed, on, node)
            on.replace(("slow", node.name), self.factor, set_speed)
            set_speed(self.factor)

    @staticmethod
    def _set_speed(on: Ongoing, node: Node, factor: float | None) -> None:
        if factor is None:
            on.world.set_usual_service_time(node)
            return
        from sim.network.draws import Lengths  # these load numpy, which reading a scenario does without
        from sim.sampling import Sampler

        usual = on.world.scenario.nodes.service_time
        base = Constant(SLOW_BASE_NS) if usual == Constant(0) else usual
        key = on.world.seed.key(f"{node.name} service fault {on.stream_number}")
        node.set_service_time(Lengths(Sampler(base, key)), factor)


# Orders of an administrator: messages to the process from its own machine. A paused one hears them late.


class Campaign(Fault):
    """Processes are told to stand for election."""

    at_once, order = "happens", "campaign"
    campaign: Targets = Field(description="processes that campaign at once, without waiting for their timers")

    def begin(self, on: Ongoing) -> None:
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

    def begin(self, on: Ongoing) -> None:
        """Tell the leader, unless `to` means nobody just now."""
        if self.to is None:
            _order(on, api.TransferLeadership(None))
        elif on.groups[1]:
            _order(on, api.TransferLeadership(on.groups[1][0]))


class _Membership(Shape):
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

    def begin(self, on: Ongoing) -> None:
        """Tell the leader."""
        change, groups = self.members, iter(on.groups[1:])
        parts: list[Nodes] = [
            () if part is None else next(groups) for part in (change.voters, change.learners, change.remove)
        ]
        _order(on, api.ChangeMembers(*parts))


def _order(on: Ongoing, order: Any) -> None:
    """Give an order to the nodes that are to hear it."""
    for node in on.nodes:
        if node.process is None:
            continue
        _check(on, node.process)
        node.receive(node.name, order)


def _check(on: Ongoing, process: api.Process) -> None:
    """Refuse an order to a process that only the run could find, such as "that node"."""
    if not knows(process, on.fault.order):
        protocol = on.world.protocol.name
        raise UserError(f"{on.fault.name}: a {protocol} process does not know this order{on.fault.hint}")
