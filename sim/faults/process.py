"""Faults of processes: they die, stand still, get slow, or are told something by an administrator."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Literal

from pydantic import Field

from protocols import api
from sim.faults.base import ActiveFault, Fault, Needed
from sim.rng.distributions import Constant
from sim.schema.base import Factor
from sim.schema.distributions import Lasting
from sim.schema.selectors import Targets

if TYPE_CHECKING:
    from sim.engine.node import Node

SLOW_BASE_NS = 10_000
"""A slowed node takes `factor` times its service time per message, or times this if it has none."""


class Crash(Fault):
    """Processes die."""

    example = "{at: 10s, crash: leader, restart_after: 5s}"
    past = "crashed"
    acts_on = "process"
    crash: Targets = Field(description="processes that die")
    restart_after: Lasting | None = Field(
        None, description="they start again so long after (default: never by themselves)"
    )
    host: Literal["up", "down"] = Field("up", description="up: the machine answers that nobody listens")

    def begin(self, on: ActiveFault) -> None:
        """Kill them. Each starts again when the last crash that hit it is over."""
        world = on.world
        for node in on.nodes:
            # In a share of crashes a part of what was not synchronised survives.
            torn = on.stream.chance(world.scenario.disk.torn_writes) or node.name in world.torn_write_nodes
            survivors = on.stream.randrange(0, len(node.disk.unsynced) + 1)
            if node.crash("crash", self.host == "up", survivors if torn else 0):
                world.break_assumption(f"stable storage (the disk of {node.name} lied)")
            on.hold(("down", node.name), node.start)


class Stop(Fault):
    """Processes are told to end (SIGTERM): a leader may hand its leadership over first."""

    example = "{at: 10s, stop: leader, restart_after: 5s}"
    past, category, planned = "was stopped", "crash", True
    acts_on = "process"
    stop: Targets = Field(description="processes that are told to end")
    restart_after: Lasting | None = Field(
        None, description="they start again so long after (default: never by themselves)"
    )

    def begin(self, on: ActiveFault) -> None:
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
            node.crash_after_step("stop")

    @staticmethod
    def _start(node: Node, incarnation: int) -> None:
        if node.process is not None and node.incarnation == incarnation:
            node.crash("stop")
        node.start()


class Restart(Fault):
    """Processes that are down start again."""

    example = "{at: 10s, restart: n1}"
    past = "was restarted"
    acts_on, at_once = "process", True
    restart: Targets = Field(description="processes that start")

    def begin(self, on: ActiveFault) -> None:
        """Start them; the crashes that they were down from have nothing left to end."""
        for node in on.nodes:
            on.held.get(("down", node.name), {}).clear()
            node.start()

    def ends(self, other: Fault) -> bool:
        """It ends what keeps processes down."""
        return isinstance(other, Crash | Stop)


class Pause(Fault):
    """Processes stand still, as in a garbage collection; their clocks go on."""

    example = "{at: 10s, pause: leader, for: 5s}"
    past = "was paused"
    acts_on = "process"
    pause: Targets = Field(description="processes that stand still")
    for_: Needed

    def begin(self, on: ActiveFault) -> None:
        """Pause them; a process that crashes meanwhile, and starts again, runs."""
        for node in on.nodes:
            node.pause()
            on.hold(("paused", node.name, node.incarnation), partial(self._resume, on, node))

    @staticmethod
    def _resume(on: ActiveFault, node: Node) -> None:
        node.resume(timers_first=on.stream.chance(0.5))


class Slow(Fault):
    """Processes get slow."""

    example = "{at: 10s, slow: leader, factor: 10x, for: 5s}"
    noun, past = "slowdown", "was slowed down"
    acts_on = "speed"
    slow: Targets = Field(description="processes that get slow")
    factor: Factor = Field(description="how many times as slow, such as 10x")
    for_: Needed

    def begin(self, on: ActiveFault) -> None:
        """Slow their processors down."""
        for node in on.nodes:
            set_speed = partial(self._set_speed, on, node)
            on.replace(("slow", node.name), self.factor, set_speed)
            set_speed(self.factor)

    @staticmethod
    def _set_speed(on: ActiveFault, node: Node, factor: float | None) -> None:
        if factor is None:
            on.world.reset_service_time(node)
            return
        from sim.rng.sampling import Draws, Sampler  # loads numpy, which reading a scenario does without

        usual = on.world.scenario.nodes.service_time
        base = Constant(SLOW_BASE_NS) if usual == Constant(0) else usual
        key = on.world.seed.key(f"{node.name} service fault {on.stream_number}")
        node.set_service_time(Draws(Sampler(base, key)), factor)
