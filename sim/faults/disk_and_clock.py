"""Disk faults and clock faults."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from functools import cached_property, partial
from typing import TYPE_CHECKING, Any, Literal, Self

from pydantic import Field, model_validator

from sim.faults.active import ActiveFault
from sim.faults.base import AffectedPart, Fault
from sim.faults.wording import describe_selector, with_duration
from sim.rng.distributions import Constant, Distribution, get_for_node
from sim.syntax.base import Model, RateError, SignedDuration
from sim.syntax.distributions import DurationDistribution, FaultDuration, FsyncDistribution
from sim.syntax.mistakes import Mistake, suggest_value
from sim.syntax.quantities import rate_error
from sim.syntax.selectors import Nodes, Selector, Targets
from sim.trace.records import ClockChanged, DiskWritten, FaultStarted
from sim.trace.wording import name_parts

if TYPE_CHECKING:
    from sim.nodes.disk import Disk
    from sim.nodes.node import Node


class _OneOf(Model):
    """A mapping with `of` and exactly one other key, which selects the kind of fault."""

    @model_validator(mode="after")
    def _exactly_one(self) -> Self:
        keys = [name for name, _ in self if name != "of"]
        given = [name for name in keys if getattr(self, name) is not None]
        if len(given) != 1:
            found_keys = " and ".join(given) or "nothing"
            raise ValueError(f"found {found_keys}, expected exactly one of {', '.join(keys)}")
        return self

    @property
    def kind(self) -> str:
        """The key that is set besides `of`."""
        return next(name for name, value in self if name != "of" and value is not None)


class _ToDisks(_OneOf):
    """The value of a `disk` fault. Give `of`, and exactly one of the other keys."""

    of: Targets = Field(description="nodes whose disks are affected")
    stall: Literal[True] | None = Field(None, description="no write or fsync completes")
    fsync: FsyncDistribution | None = Field(None, description="the duration of an fsync")
    next_fsync: DurationDistribution | None = Field(
        None, description="the duration of the next fsync only, whenever that begins"
    )
    full: Literal[True] | None = Field(None, description="the disk is full; a process that writes crashes")
    lying: Literal[True] | None = Field(None, description="fsync succeeds without making data durable")
    corrupt: Literal[True] | None = Field(
        None, description="stored data is corrupt, which a checksum detects"
    )
    torn: Literal[True] | None = Field(None, description="torn writes: some unsynced records survive a crash")

    @property
    def delays_writes(self) -> bool:
        """Whether the fault makes the disk slow, rather than wrong."""
        return self.kind in ("stall", "fsync", "next_fsync") and self.fsync != Constant(0)


_DISK_WORDS = {  # for each kind: the name of the fault, and what the disk did
    "stall": ("disk stall", "stalled"),
    "fsync": ("fsyncs", "became slow"),
    "next_fsync": ("one fsync", "became slow for the next fsync"),
    "full": ("full disk", "filled up"),
    "lying": ("fsyncs without effect", "stopped making writes durable"),
    "corrupt": ("disk corruption", "became corrupt"),
    "torn": ("torn writes", "began to tear writes"),
}


class DiskFault(Fault):
    """Make a disk stall, sync slowly, fill up, lie about fsync, corrupt data or tear writes."""

    example = "{at: 10s, disk: {of: leader, stall: true}, for: 5s}"
    category = "disk"
    hits_machine = True
    disk: _ToDisks = Field(description="the nodes and the kind of fault")

    @classmethod
    def describe(cls, entry: Mapping[str, Any]) -> str:
        """Return a phrase such as "disk stall on the leader"."""
        disk = entry["disk"]
        kind = next(key for key in disk if key != "of")
        name, _ = _DISK_WORDS[kind]
        if disk[kind] is not True:
            name = with_duration(name, disk[kind])
        return f"{name} on {describe_selector(disk['of'])}"

    def describe_event(self, on: ActiveFault) -> str:
        """Return a clause such as "s2's disk stalled"."""
        _, did = _DISK_WORDS[self.disk.kind]
        return f"{name_parts(on.targets, 'disk')} {did}"

    def begin(self, on: ActiveFault) -> None:
        """Apply the fault to the disk of each target."""
        for node in on.nodes:
            disk = node.disk
            name = node.name
            if self.disk.delays_writes:
                disk.watch(partial(self._record_write, on, name))
            match self.disk.kind:
                case "stall":
                    disk.stall()
                    on.at_end(disk.release)
                case "fsync":
                    restore = partial(self._set_fsync, on, node, "after fault")
                    on.replace(("fsync", name), self.disk.fsync, restore)
                    self._set_fsync(on, node, "fault", self.disk.fsync)
                case "next_fsync":
                    from sim.rng.sampling import quantiles  # imported late: loading a scenario needs no numpy

                    assert self.disk.next_fsync is not None
                    disk.slow_down_once(*quantiles(self.disk.next_fsync, [on.stream.random()]))
                case "lying":
                    disk.lying = True
                    # The assumption is broken at once, not at a later crash: new commits are not durable.
                    if on.world.assumes_stable_storage:
                        on.world.lose_state((name,), f"{name}'s disk lied about its fsyncs")
                    on.hold(("lying", name), disk.stop_lying)
                case "torn":
                    on.world.torn_write_nodes.append(name)
                    on.at_end(partial(on.world.torn_write_nodes.remove, name))
                case "full":
                    disk.full = True
                    on.hold(("full", name), partial(self._make_room, disk))
                case _:
                    disk.corrupt = True
                    on.hold(("corrupt", name), partial(setattr, disk, "corrupt", False))
            disk.assess()

    @staticmethod
    def _record_write(on: ActiveFault, node: str) -> None:
        on.world.trace.add_observation(DiskWritten(on.world.now, node))

    @staticmethod
    def _set_fsync(on: ActiveFault, node: Node, when: str, fsync: Distribution | None) -> None:
        """Set the fsync duration, or restore it if `fsync` is None. Each call uses a new random stream."""
        world = on.world
        stream = f"{node.name} {when} {on.stream_number} at {world.now}"
        if fsync is None:
            world.reset_disk_speed(node, stream)
        else:
            node.disk.set_speed(get_for_node(world.scenario.disk.write, node.name), fsync, world.seed, stream)

    @staticmethod
    def _make_room(disk: Disk) -> None:
        disk.full = False
        disk.assess()

    def touches(self, groups: tuple[Nodes, ...]) -> frozenset[AffectedPart]:
        """Return the disks with the kind of fault, since different kinds do not conflict."""
        return frozenset((self.disk.kind, node) for node in groups[0])


class _ToClocks(_OneOf):
    """The value of a `clock` fault. Give `of`, and exactly one of the other keys."""

    of: Targets = Field(description="nodes whose clocks are affected")
    step: SignedDuration | None = Field(None, description="the wall clock jumps by this much, such as -5s")
    rate: RateError | None = Field(
        None, description="how fast or slow the clocks run from now on: 5% is fast and -5% is slow"
    )
    freeze: Literal[True] | None = Field(None, description="the clocks stop")


class ClockFault(Fault):
    """Step a node's wall clock, change the rate of its clocks, or freeze them."""

    example = "{at: 10s, clock: {of: leader, step: -5s}}"
    category = "clock"
    acts_on = "rate"
    hits_machine = True
    clock: _ToClocks = Field(description="the nodes and the kind of fault")

    @model_validator(mode="after")
    def _a_step_has_no_duration(self) -> Self:
        if self.clock.step is not None and self.for_ is not None:
            raise Mistake("a step happens at once and has no duration").at("for")
        return self

    @property
    def lasts(self) -> bool:
        """False for a step, which is never undone."""
        return self.clock.step is None

    @classmethod
    def describe(cls, entry: Mapping[str, Any]) -> str:
        """Return a phrase such as "clock step of -5s on the leader"."""
        clock = entry["clock"]
        nodes = describe_selector(clock["of"])
        if "step" in clock:
            return f"clock step of {clock['step']} on {nodes}"
        if "rate" in clock:
            return f"clock drift of {clock['rate']} on {nodes}"
        return f"frozen clock on {nodes}"

    def describe_event(self, on: ActiveFault) -> str:
        """Return a clause such as "n1's clock jumped back by 5s"."""
        clocks = name_parts(on.targets, "clock")
        step = self.clock.step
        rate = self.clock.rate
        amount = str(self.clock._as_written()[self.clock.kind]).lstrip("+-")
        if step is not None:
            direction = "back" if step < 0 else "ahead"
            return f"{clocks} jumped {direction} by {amount}"
        if rate is not None:
            speed = "slow" if rate < 0 else "fast"
            return f"{clocks} began to run {amount} {speed}"
        return f"{clocks} stopped"

    def record(self, on: ActiveFault) -> FaultStarted:
        """Return the trace event, which for a step says that it is instantaneous."""
        return replace(super().record(on), at_once=not self.lasts)

    def begin(self, on: ActiveFault) -> None:
        """Apply the fault to the clocks of each target."""
        for node in on.nodes:
            clock = node.clock
            name = node.name
            if self.clock.step is not None:
                clock.step(self.clock.step)
                _record_clock(on, node, self.clock.step)
            elif self.clock.rate is not None:
                _override_rate(on, node, self.clock.rate)
            else:
                clock.freeze()
                _record_clock(on, node)
                on.hold(("frozen", name), partial(_thaw, on, node))


class Drift(Fault):
    """Make all clocks drift apart, or make the clock of one `node` run fast or slow.

    Without `node`, the clocks drift in the direction that makes split brain most likely, as with
    `clocks.drift`. The current leader's clock runs slow by this much, and the clocks of the other contenders
    and the servers run fast.
    """

    example = "{at: 10s, drift: 5%, for: 5s}"
    noun = "clock drift"
    category = "clock"
    acts_on = "rate"
    hits_machine = True
    drift: RateError = Field(
        description="how fast or slow the clocks run; with `node`, 5% is fast and -5% is slow"
    )
    node: Targets | None = Field(None, description="only the clocks of these nodes")
    for_: FaultDuration | None = Field(
        None, alias="for", description="how long the fault lasts (default: unlimited)"
    )

    @model_validator(mode="after")
    def _check_bound(self) -> Self:
        if self.node is None and not 0 <= self.drift <= -rate_error.minimum:
            problem = (
                "without `node`, the drift slows the leader's clock and speeds up the others, so it must "
                "be from 0% to 99%"
            )
            raise suggest_value(problem, self._as_written(), self._as_written() | {"node": "leader"})
        return self

    @cached_property
    def selectors(self) -> tuple[Selector, ...]:
        """The nodes whose clocks drift."""
        return (self.node or Selector(("all",)),)

    @classmethod
    def describe(cls, entry: Mapping[str, Any]) -> str:
        """Return a phrase such as "clock drift of -5% on the leader"."""
        if "node" in entry:
            return f"clock drift of {entry['drift']} on {describe_selector(entry['node'])}"
        return f"worst-case clock drift of {entry['drift']}"

    def describe_event(self, on: ActiveFault) -> str:
        """Return a clause such as "n1's clock began to run 5% slow"."""
        amount = self._as_written()["drift"].lstrip("+-")
        if self.node is None:
            return f"the leader's clock began to run {amount} slow, and the others {amount} fast"
        speed = "slow" if self.drift < 0 else "fast"
        return f"{name_parts(on.targets, 'clock')} began to run {amount} {speed}"

    def begin(self, on: ActiveFault) -> None:
        """Override the rate of each target's clock."""
        for node in on.nodes:
            is_slowed = self.node is None and on.world.leading_term(node.name) is not None
            _override_rate(on, node, -self.drift if is_slowed else self.drift)
            if self.node is None:
                _change_rate_at("led", on, node, -self.drift)
                _change_rate_at("followed", on, node, self.drift)


def _override_rate(on: ActiveFault, node: Node, rate_ppb: int) -> None:
    """Give a clock this rate error until the fault ends."""

    def set_rate(new_ppb: int | None) -> None:
        node.clock.override_rate(new_ppb)
        _record_clock(on, node)

    on.replace(("rate", node.name), rate_ppb, set_rate)
    set_rate(rate_ppb)


def _change_rate_at(event: str, on: ActiveFault, node: Node, rate_ppb: int) -> None:
    """Change the fault's override of a node's clock at each such event of that node."""
    overrides = on.held["rate", node.name]
    listeners = on.world.trace.of_node(node.name)[event]

    def change(*_: object) -> None:
        overrides[on] = rate_ppb
        node.clock.override_rate(next(reversed(overrides.values())))  # a newer fault prevails
        on.world.trace.add_observation(ClockChanged(on.world.now, node.name, 0, node.clock.rate_ppb / 1000))

    listeners.append(change)
    on.at_end(partial(listeners.remove, change))


def _thaw(on: ActiveFault, node: Node) -> None:
    node.clock.thaw()
    _record_clock(on, node)


def _record_clock(on: ActiveFault, node: Node, step_ns: int = 0) -> None:
    on.world.trace.add_event(ClockChanged(on.world.now, node.name, step_ns, node.clock.rate_ppb / 1000))
    node.check_leadership()  # a step can end a lease, or bring it back
