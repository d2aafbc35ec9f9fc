"""Faults of a process (crash, stop, restart, pause, slow) and of its machine (power_off, wipe, freeze).

Each class is one kind of entry in a scenario's `faults:`, and its fields are the keys of that entry. At the
entry's time, the nemesis resolves a selector such as `leader` to nodes, and calls `begin`. That acts on the
nodes, and registers what undoes it. The nemesis makes those calls when the fault's duration has passed.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Annotated, Any, Literal

from pydantic import Field

from protocols import api
from sim.errors import UserError
from sim.faults.active import ActiveFault, Held
from sim.faults.base import Fault, RequiredDuration
from sim.faults.daemons import DaemonKey, ProcessFault, control_daemon, is_daemon_down, is_daemon_paused
from sim.rng.distributions import Constant, get_for_node
from sim.syntax.base import Context, Factor, PositiveDuration
from sim.syntax.distributions import FaultDuration
from sim.syntax.mistakes import Mistake
from sim.syntax.selectors import Fitness, Targets, list_known_targets
from sim.trace.wording import name_nodes, name_parts, were

if TYPE_CHECKING:
    from sim.nodes.node import Node
    from sim.trace.records import FaultStarted

RestartAfter = Annotated[
    FaultDuration | None, Field(alias="for", description="time until the process restarts (default: never)")
]


class Crash(ProcessFault):
    """Kill the process (SIGKILL). Its machine stays up, and closes its connections.

    Unsynced writes are lost. If you set `for`, the process then restarts with the data on its disk.
    """

    example = "{at: 10s, crash: leader, for: 5s}"
    noun = "process crash"
    category = "crash"
    acts_on = "process"
    crash: Targets = Field(description="nodes whose process is killed")
    for_: RestartAfter = None
    process: DaemonKey = None

    def describe_event(self, on: ActiveFault) -> str:
        """Return a clause such as "n5 crashed"."""
        if self.process is None:
            return f"{name_nodes(on.targets)} crashed"
        return f"{self._daemon(on).name} crashed on {name_nodes(on.targets)}"

    def _fitness_of(self, node: Node, held: Held) -> Fitness:
        return _rate_for_kill(node, held, self.process)

    def begin(self, on: ActiveFault) -> None:
        """Kill the targets. Each restarts when the last fault that keeps it down ends."""
        if self.process is None:
            _kill(on, "crash", host_up=True)
        else:
            self.hit_daemon(on, "crash", "start")


class PowerOff(Fault):
    """Turn the machine off, as a power failure or kernel panic does. Its peers are not notified.

    Unsynced writes are lost. If you set `for`, the machine then reboots, and the process restarts with the
    data on its disk. The monotonic clock starts from 0 again.
    """

    example = "{at: 10s, power_off: leader, for: 5s}"
    noun = "machine failure"
    category = "crash"
    acts_on = "process"
    hits_machine = True
    power_off: Targets = Field(description="nodes whose machine dies")
    for_: RestartAfter = None

    def describe_event(self, on: ActiveFault) -> str:
        """Return a clause such as "n1 and n2 lost power"."""
        return f"{name_nodes(on.targets)} lost power"

    def _fitness_of(self, node: Node, held: Held) -> Fitness:
        return _rate(node, can_act=node.host_up)

    def begin(self, on: ActiveFault) -> None:
        """Power the targets off. Each restarts when the last fault that keeps it down ends."""
        _kill(on, "power off", host_up=False)


class Wipe(Fault):
    """Kill the process and erase its disk, as when a volume or a data directory is lost.

    If you set `for`, the process then restarts with its configuration but no data. If another fault has
    already stopped the process, it restarts when that fault ends, or when this fault's `for` ends if that is
    later.
    """

    example = "{at: 10s, wipe: leader, for: 5s}"
    noun = "disk loss"
    category = "crash"
    loses_state = True
    wipe: Targets = Field(description="nodes that lose their disk")
    for_: RestartAfter = None

    def describe_event(self, on: ActiveFault) -> str:
        """Return a clause such as "n1's disk was wiped"."""
        return f"{name_parts(on.targets, 'disk')} {'was' if len(on.targets) == 1 else 'were'} wiped"

    def _find_obstacles(
        self, spec: api.ProtocolSpec, group: api.Group, context: Context
    ) -> Iterator[Mistake]:
        """Refuse targets that store nothing, for which this is a crash. `begin` refuses the workload."""
        members = {"contender": group.contenders, "server": group.servers}
        with_disk = {node for role in spec.roles if has_disk(spec, role) for node in members[role.name]}
        targets = set(list_known_targets(self.wipe, group, context.place))
        if not targets & with_disk and targets & {*group.contenders, *group.servers}:
            advice = "; its state is on the servers, so select `a server` or `servers`" if with_disk else ""
            yield Mistake(f"these nodes store nothing for {context.protocol_name}{advice}").at("wipe")

    def begin(self, on: ActiveFault) -> None:
        """Kill the targets and empty their disks."""
        world = on.world
        for node in on.nodes:
            if node.name not in world.roles:
                raise UserError(f"wipe: {node.name} belongs to the workload, whose disks cannot be lost")
            if node.up or self.for_ is not None:
                on.hold(("down", node.name), node.start)
            node.crash("wipe")
            node.disk.erase(world.roles[node.name].storage)
            world.trace.emit("wiped", node.name)
        if any(decides_with_disk(world.protocol, world.roles[name]) for name in on.targets):
            world.lose_state(on.targets, self.describe_event(on))


def has_disk(protocol: api.ProtocolSpec, role: api.Role) -> bool:
    """Return whether the nodes of a role may store anything. Any real program may write files."""
    return protocol.is_hosted or role.storage is not api.EmptyStorage


def decides_with_disk(protocol: api.ProtocolSpec, role: api.Role) -> bool:
    """Return whether the election relies on the disks of a role. Those of a lock's clients are their own."""
    is_client = protocol.is_service and not protocol.peers and role.name == "contender"
    return has_disk(protocol, role) and not is_client


def _rate(node: Node, can_act: bool) -> Fitness:
    """Return the fitness of a node for a fault that takes it out of service.

    A crash can act on a paused follower. But whoever pauses a follower and then crashes one means to lose two
    nodes, so the crash prefers a follower that is running.
    """
    if not can_act:
        return Fitness.NONE
    is_running = node.up and not (node.paused or node.stopping)
    return Fitness.FULL if is_running else Fitness.PARTIAL


def _rate_for_kill(node: Node, held: Held, daemon: str | None) -> Fitness:
    """Return the fitness of a node for a crash or a stop of its process, or of one of its programs."""
    if is_daemon_down(held, node, daemon):
        return Fitness.NONE
    if is_daemon_paused(held, node, daemon):
        return Fitness.PARTIAL
    return _rate(node, can_act=node.up or node.is_restart_due)  # it would cancel that restart


def _kill(on: ActiveFault, cause: str, host_up: bool) -> None:
    world = on.world
    for node in on.nodes:
        # Torn write: some of the unsynced records survive the crash. Their number is drawn in any case, so
        # that the later draws of this fault do not depend on whether the write was torn.
        torn = on.stream.chance(world.scenario.disk.torn_writes) or node.name in world.torn_write_nodes
        survivors = on.stream.randrange(0, len(node.disk.unsynced) + 1)
        lost_synced_records = node.crash(cause, host_up, survivors if torn else 0)
        if lost_synced_records and world.assumes_stable_storage:
            world.lose_state((node.name,), f"{node.name}'s disk lied about its fsyncs")
        on.hold(("down", node.name), node.start)


def _hands_over(process: api.Process) -> bool:
    return api.Stop in process.handlers and getattr(process, "hands_over", True)


class Stop(ProcessFault):
    """Shut the process down gracefully (SIGTERM).

    The process does what the real program does, such as releasing its lock. If the real program just exits,
    leadersim tells you, and the leader change counts towards `failover_time` as well as `handover_time`. If
    you set `for`, the process then restarts with the data on its disk.
    """

    example = "{at: 10s, stop: leader, for: 5s}"
    noun = "graceful stop"
    category = "crash"
    planned = graceful = True
    acts_on = "process"
    stop: Targets = Field(description="nodes whose process is stopped")
    for_: RestartAfter = None
    grace_period: PositiveDuration = Field(
        "30s", validate_default=True, description="time until a process that has not exited is killed"
    )
    process: DaemonKey = None

    def record(self, on: ActiveFault) -> FaultStarted:
        """Return the trace event. It is not planned if the leader among the targets ignores SIGTERM."""
        record = super().record(on)
        if self._is_orderly(on):
            return record
        return replace(record, noun="stop without handover", planned=False)

    def describe_event(self, on: ActiveFault) -> str:
        """Return a clause such as "n1 was stopped"."""
        stopped = self._describe_hit(on, "stopped")
        was_leading = any(node.leading_term is not None for node in on.nodes)
        return f"{stopped} and did not hand over" if was_leading and not self._is_orderly(on) else stopped

    @staticmethod
    def _is_orderly(on: ActiveFault) -> bool:
        deciding = [node for node in on.nodes if node.leading_term is not None] or on.nodes
        return all(node.process is None or _hands_over(node.process) for node in deciding)

    def _fitness_of(self, node: Node, held: Held) -> Fitness:
        return _rate_for_kill(node, held, self.process)

    def begin(self, on: ActiveFault) -> None:
        """Ask the targets to exit. One that still runs after the grace period or at its restart is killed."""
        if self.process is not None:
            self.hit_daemon(on, "stop", "start")
            return
        for node in on.nodes:
            kill = partial(self._kill, node, node.incarnation)
            if node.process is not None and api.Stop in node.process.handlers:
                on.env.call_at(on.world.now + self.grace_period, kill)
                if not node.stopping:
                    node.stopping = True
                    node.receive(node.name, api.Stop(partial(self._exit, node, node.incarnation)))
            else:
                node.crash("stop")
            on.hold(("down", node.name), partial(self._start, node, node.incarnation))

    @staticmethod
    def _exit(node: Node, incarnation: int) -> None:
        if node.process is not None and node.incarnation == incarnation:
            node.crash_after_step("stop")

    @staticmethod
    def _kill(node: Node, incarnation: int, _: object = None) -> None:
        if node.incarnation == incarnation:
            node.crash("stop")

    def _start(self, node: Node, incarnation: int) -> None:
        self._kill(node, incarnation)
        node.start()


class Restart(Fault):
    """Restart a process that is down. If its machine is off, all nodes on that machine start."""

    example = "{at: 10s, restart: n1}"
    category = "restart"
    acts_on = "process"
    at_once = True
    waits_for_leader = False
    restart: Targets = Field(description="nodes whose process is restarted")

    def describe_event(self, on: ActiveFault) -> str:
        """Return a clause such as "n1 was restarted"."""
        return were(on.targets, "restarted")

    def spreads_to(self, node: Node) -> bool:
        """Return whether the machine is off, so that it boots with all its nodes."""
        return not node.host_up

    def _fitness_of(self, node: Node, held: Held) -> Fitness:
        return Fitness.NONE if node.up else Fitness.FULL

    def begin(self, on: ActiveFault) -> None:
        """Start the targets, and cancel the restarts that earlier faults scheduled for them."""
        for node in on.nodes:
            on.held.get(("down", node.name), {}).clear()
            node.start()
            for daemon in on.world.protocol.daemons if node.contends else ():
                on.held.get(("start", node.name, daemon.key), {}).clear()
                control_daemon(node, daemon.key, "start")

    def ends(self, other: Fault) -> bool:
        """Return whether `other` keeps processes down."""
        return isinstance(other, Crash | PowerOff | Stop | Wipe)


class Pause(ProcessFault):
    """Pause the process, as SIGSTOP or a garbage collection does. Its kernel still answers.

    The kernel accepts connections and acknowledges data, and the clocks keep running. The process handles
    queued messages and expired timers when it resumes.
    """

    example = "{at: 10s, pause: leader, for: 5s}"
    noun = "process pause"
    category = "pause"
    acts_on = "process"
    pause: Targets = Field(description="nodes whose process is paused")
    for_: RequiredDuration
    process: DaemonKey = None

    def describe_event(self, on: ActiveFault) -> str:
        """Return a clause such as "n1 was paused"."""
        return self._describe_hit(on, "paused")

    def _fitness_of(self, node: Node, held: Held) -> Fitness:
        is_out = is_daemon_down(held, node, self.process) or is_daemon_paused(held, node, self.process)
        return _rate(node, can_act=node.up and not (node.paused or is_out))

    def begin(self, on: ActiveFault) -> None:
        """Pause the targets. A process that crashes and restarts during the pause is no longer paused."""
        if self.process is None:
            _suspend(on, frozen=False)
        else:
            self.hit_daemon(on, "pause", "resume")


class Freeze(Fault):
    """Freeze the whole machine, as when a virtual machine is suspended or migrated. Nothing answers.

    When the machine resumes, the process handles queued messages and expired timers. Whether its clocks have
    counted the lost time depends on the hypervisor. Those of a Linux guest that QEMU suspends do not, so a
    leader resumes with a lease that still looks valid. If you leave out `clocks`, they keep running, but a
    run in which that could hide split brain is inconclusive.
    """

    example = "{at: 10s, freeze: leader, clocks: stop, for: 5s}"
    noun = "machine freeze"
    category = "pause"
    acts_on = "process"
    hits_machine = True
    freeze: Targets = Field(description="nodes whose machine is frozen")
    for_: RequiredDuration
    clocks: Literal["stop", "run"] | None = Field(
        None, description="whether the monotonic and wall clocks stop with the machine, or keep running"
    )

    @classmethod
    def describe(cls, entry: Mapping[str, Any]) -> str:
        """Return a phrase such as "machine freeze of the leader with stopped clocks"."""
        phrase = super().describe(entry)
        return f"{phrase} with stopped clocks" if entry.get("clocks") == "stop" else phrase

    def describe_event(self, on: ActiveFault) -> str:
        """Return a clause such as "n1's machine froze"."""
        clause = f"{name_parts(on.targets, 'machine')} froze"
        return f"{clause} with stopped clocks" if self.clocks == "stop" else clause

    def _fitness_of(self, node: Node, held: Held) -> Fitness:
        return _rate(node, can_act=node.up and not node.frozen)

    def begin(self, on: ActiveFault) -> None:
        """Freeze the targets whose process is running."""
        _suspend(on, frozen=True)
        if self.clocks == "stop":
            for node in on.nodes:
                node.stop_clock()


def _suspend(on: ActiveFault, frozen: bool) -> None:
    def resume(node: Node, incarnation: int) -> None:
        timers_first = on.stream.chance(0.5)
        if node.incarnation == incarnation:
            node.resume(timers_first=timers_first)

    def thaw(node: Node, incarnation: int) -> None:
        if node.incarnation == incarnation and node.paused:  # a pause has outlasted the freeze
            node.thaw()

    for node in on.nodes:
        node.pause(frozen)
        if frozen:
            on.hold(("machine frozen", node.name, node.incarnation), partial(thaw, node, node.incarnation))
        on.hold(("paused", node.name, node.incarnation), partial(resume, node, node.incarnation))


SLOW_BASE_NS = 10_000
"""A slowed node takes `factor` times its service time per message, or times this if it has none."""


class Slow(Fault):
    """Slow down the process, so that it takes longer to handle each message."""

    example = "{at: 10s, slow: leader, factor: 10x, for: 5s}"
    noun = "slowdown"
    category = "slow"
    acts_on = "speed"
    slow: Targets = Field(description="nodes that are slowed down")
    factor: Factor = Field(description="how many times longer each message takes, such as 10x")
    for_: RequiredDuration

    def describe_event(self, on: ActiveFault) -> str:
        """Return a clause such as "n1 was slowed down"."""
        return were(on.targets, "slowed down")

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
        from sim.rng.sampling import Sampler  # late, since it imports numpy

        normal = get_for_node(on.world.scenario.nodes.service_time, node.name)
        base = Constant(SLOW_BASE_NS) if normal == Constant(0) else normal
        key = on.world.seed.key(f"{node.name} service fault {on.stream_number}")
        node.set_service_time(Sampler(base, key), factor)
