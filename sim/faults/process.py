"""Process faults: crash, stop, restart, pause and slowdown."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Literal

from pydantic import Field

from protocols import api
from sim.faults.base import ActiveFault, Fault, RequiredDuration
from sim.rng.distributions import Constant
from sim.schema.base import Factor
from sim.schema.distributions import FaultDuration
from sim.schema.selectors import Targets

if TYPE_CHECKING:
    from sim.engine.node import Node

SLOW_BASE_NS = 10_000
"""A slowed node takes `factor` times its service time per message, or times this if it has none."""


class Crash(Fault):
    """Kill the process (SIGKILL).

    Unsynced writes are lost. `restart_after` restarts the process from its disk.
    """

    example = "{at: 10s, crash: leader, restart_after: 5s}"
    past = "crashed"
    acts_on = "process"
    crash: Targets = Field(description="nodes whose process is killed")
    restart_after: FaultDuration | None = Field(
        None, description="time until the process restarts (default: it stays down)"
    )
    host: Literal["up", "down"] = Field(
        "up", description="up: the host refuses connections; down: it does not answer"
    )

    def begin(self, on: ActiveFault) -> None:
        """Kill the targets. Each restarts when the last crash that affects it ends."""
        world = on.world
        for node in on.nodes:
            # Torn write: some of the unsynced records survive the crash.
            torn = on.stream.chance(world.scenario.disk.torn_writes) or node.name in world.torn_write_nodes
            survivors = on.stream.randrange(0, len(node.disk.unsynced) + 1)
            if node.crash("crash", self.host == "up", survivors if torn else 0):
                world.break_assumption(f"stable storage (the disk of {node.name} lied)")
            on.hold(("down", node.name), node.start)


class Stop(Fault):
    """Shut the process down gracefully (SIGTERM).

    A leader may hand over its leadership first. `restart_after` restarts the process from its disk.
    """

    example = "{at: 10s, stop: leader, restart_after: 5s}"
    past, category, planned = "was stopped", "crash", True
    acts_on = "process"
    stop: Targets = Field(description="nodes whose process is stopped")
    restart_after: FaultDuration | None = Field(
        None, description="time until the process restarts (default: it stays down)"
    )

    def begin(self, on: ActiveFault) -> None:
        """Ask the targets to exit. A process that is still running at its restart time is killed."""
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
    """Restart a process that is down."""

    example = "{at: 10s, restart: n1}"
    past = "was restarted"
    acts_on, at_once = "process", True
    restart: Targets = Field(description="nodes whose process is restarted")

    def begin(self, on: ActiveFault) -> None:
        """Start the targets, and cancel the restarts that earlier faults scheduled for them."""
        for node in on.nodes:
            on.held.get(("down", node.name), {}).clear()
            node.start()

    def ends(self, other: Fault) -> bool:
        """Return whether `other` keeps processes down."""
        return isinstance(other, Crash | Stop)


class Pause(Fault):
    """Pause the process, as SIGSTOP or a garbage collection does.

    Its clocks keep running. It handles queued messages and expired timers when it resumes.
    """

    example = "{at: 10s, pause: leader, for: 5s}"
    past = "was paused"
    acts_on = "process"
    pause: Targets = Field(description="nodes whose process is paused")
    for_: RequiredDuration

    def begin(self, on: ActiveFault) -> None:
        """Pause the targets. A process that crashes and restarts during the pause is no longer paused."""
        for node in on.nodes:
            node.pause()
            on.hold(("paused", node.name, node.incarnation), partial(self._resume, on, node))

    @staticmethod
    def _resume(on: ActiveFault, node: Node) -> None:
        node.resume(timers_first=on.stream.chance(0.5))


class Slow(Fault):
    """Slow down the process, so that it takes longer to handle each message."""

    example = "{at: 10s, slow: leader, factor: 10x, for: 5s}"
    noun, past = "slowdown", "was slowed down"
    acts_on = "speed"
    slow: Targets = Field(description="nodes that are slowed down")
    factor: Factor = Field(description="the factor on the time per message, such as 10x")
    for_: RequiredDuration

    def begin(self, on: ActiveFault) -> None:
        """Multiply the service time of the targets by `factor`."""
        for node in on.nodes:
            set_speed = partial(self._set_speed, on, node)
            on.replace(("slow", node.name), self.factor, set_speed)
            set_speed(self.factor)

    @staticmethod
    def _set_speed(on: ActiveFault, node: Node, factor: float | None) -> None:
        if factor is None:
            on.world.reset_service_time(node)
            return
        from sim.rng.sampling import Draws, Sampler  # late, since it imports numpy

        normal = on.world.scenario.nodes.service_time
        base = Constant(SLOW_BASE_NS) if normal == Constant(0) else normal
        key = on.world.seed.key(f"{node.name} service fault {on.stream_number}")
        node.set_service_time(Draws(Sampler(base, key)), factor)
