"""Faults of disks and of clocks."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Any, Literal, Self

from pydantic import Field, model_validator

from sim.faults.base import ActiveFault, Fault
from sim.rng.distributions import Distribution
from sim.schema.base import Model, RateError, SignedDuration, mistake, mistakes
from sim.schema.distributions import DurationDistribution
from sim.schema.selectors import Nodes, Targets
from sim.trace.records import ClockChanged

if TYPE_CHECKING:
    from sim.engine.disk import Disk
    from sim.engine.node import Node


class _OneOf(Model):
    """A mapping with `of`, and with exactly one other key: what happens."""

    @model_validator(mode="after")
    def _exactly_one(self) -> Self:
        keys = [name for name, _ in self if name != "of"]
        given = [name for name in keys if getattr(self, name) is not None]
        if len(given) != 1:
            found_keys = " and ".join(given) or "nothing"
            raise mistake(f"found {found_keys}, expected exactly one of {', '.join(keys)}")
        return self

    @property
    def kind(self) -> str:
        """The other key."""
        return next(name for name, value in self if name != "of" and value is not None)


class _ToDisks(_OneOf):
    """What happens to disks: one of these."""

    of: Targets = Field(description="nodes whose disks are meant")
    stall: Literal[True] | None = Field(None, description="it completes nothing")
    fsync: DurationDistribution | None = Field(None, description="synchronising takes this long")
    full: Literal[True] | None = Field(None, description="there is no room; a process that saves dies")
    lying: Literal[True] | None = Field(None, description="it says durable, and is not")
    corrupt: Literal[True] | None = Field(
        None, description="what was saved is damaged, as a checksum finds out"
    )
    torn: Literal[True] | None = Field(None, description="a crash leaves a part of the unsynced records")


class DiskFault(Fault):
    """Something happens to disks."""

    example = "{at: 10s, disk: {of: leader, stall: true}, for: 5s}"
    past = "had a bad disk"
    disk: _ToDisks = Field(description="which ones, and what")

    def begin(self, on: ActiveFault) -> None:
        """Let it happen to each disk."""
        for node in on.nodes:
            disk, name = node.disk, node.name
            match self.disk.kind:
                case "stall":
                    disk.stall()
                    on.at_end(disk.release)
                case "fsync":
                    again = partial(self._synchronise, on, node, "after fault")
                    on.replace(("fsync", name), self.disk.fsync, again)
                    self._synchronise(on, node, "fault", self.disk.fsync)
                case "lying":
                    disk.lying = True
                    # From here on, not from the crash that exposes it: what commits now is on no disk.
                    on.world.break_assumption(f"stable storage (the disk of {name} lies)")
                    on.hold(("lying", name), disk.tell_truth)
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
    def _synchronise(on: ActiveFault, node: Node, when: str, fsync: Distribution | None) -> None:
        """Let synchronising take so long; None: as long as usual. Draws come from streams of their own."""
        world = on.world
        stream = f"{node.name} {when} {on.stream_number} at {world.now}"
        if fsync is None:
            world.reset_disk_speed(node, stream)
        else:
            node.disk.set_speed(world.scenario.disk.write, fsync, world.seed, stream)

    @staticmethod
    def _make_room(disk: Disk) -> None:
        disk.full = False
        disk.assess()

    def touches(self, groups: tuple[Nodes, ...]) -> frozenset[Any]:
        """Different things may happen to one disk at once."""
        return frozenset((self.disk.kind, node) for node in groups[0])


class _ToClocks(_OneOf):
    """What happens to clocks: one of these."""

    of: Targets = Field(description="nodes whose clocks are meant")
    step: SignedDuration | None = Field(None, description="the wall clock jumps, such as -5s")
    rate: RateError | None = Field(None, description="the rate error becomes this, such as 5%")
    freeze: Literal[True] | None = Field(None, description="the clocks stand still")


class ClockFault(Fault):
    """Something happens to clocks."""

    example = "{at: 10s, clock: {of: leader, step: -5s}}"
    past = "had a wrong clock"
    acts_on = "rate"
    clock: _ToClocks = Field(description="which ones, and what")

    @model_validator(mode="after")
    def _a_step_has_no_length(self) -> Self:
        if self.clock.step is not None and self.for_ is not None:
            raise mistakes([(("for",), "a step happens at once and has no length")])
        return self

    @property
    def lasts(self) -> bool:
        """A clock that was stepped stays so."""
        return self.clock.step is None

    def begin(self, on: ActiveFault) -> None:
        """Let it happen to each clock."""
        for node in on.nodes:
            clock, name = node.clock, node.name
            if self.clock.step is not None:
                clock.step(self.clock.step)
                self._record(on, node, self.clock.step)
            elif self.clock.rate is not None:
                set_rate = partial(self._set_rate, on, node)
                on.replace(("rate", name), self.clock.rate, set_rate, usual=clock.own_ppb)
                set_rate(self.clock.rate)
            else:
                clock.freeze()
                self._record(on, node)
                on.hold(("frozen", name), partial(self._thaw, on, node))

    def _set_rate(self, on: ActiveFault, node: Node, rate_ppb: int) -> None:
        node.clock.set_rate(rate_ppb)
        self._record(on, node)

    def _thaw(self, on: ActiveFault, node: Node) -> None:
        node.clock.thaw()
        self._record(on, node)

    @staticmethod
    def _record(on: ActiveFault, node: Node, step_ns: int = 0) -> None:
        rate_ppm = node.clock.rate_ppb / 1000
        on.world.trace.milestone(ClockChanged(on.world.now, node.name, step_ns, rate_ppm))
