"""The nemesis: begins the faults of a scenario when their time comes, and ends them."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from functools import partial

from sim.engine.kernel import Steps
from sim.engine.world import World
from sim.faults import Fault
from sim.faults.base import ActiveFault, Between, Held
from sim.rng.distributions import Distribution, Exponential
from sim.rng.sampling import Draws, Sampler
from sim.rng.streams import Stream
from sim.schema.selectors import Moment, resolve_all
from sim.trace.records import FaultEnded


class Nemesis:
    """Applies the faults of one run. Each fault draws from a stream of its own."""

    def __init__(self, world: World, faults: Sequence[Fault], heal_at_ns: int | None) -> None:
        """Schedule `faults`. None of them begins at or after `heal_at_ns`."""
        self._world = world
        self._env = world.kernel
        self._scenario = world.scenario
        self._heal_at_ns = heal_at_ns
        self._ongoing: dict[ActiveFault, None] = {}  # in the order in which they began
        self._held: Held = {}
        self._lengths: dict[int, Draws] = {}  # of faults that draw them, by their index
        for index, fault in enumerate(faults):
            self._schedule(index, fault, world.seed.stream(f"fault {fault.stream_at(index)}"))

    def _schedule(self, index: int, fault: Fault, stream: Stream) -> None:
        begin = partial(self._begin, index, fault, stream)
        if fault.when is None:
            # Occurrences are queued one at a time, but counted and given their keys now. So a fault precedes
            # the other events of its instant, and its times do not depend on what it draws when it begins.
            times = self._times(index, fault, stream.copy())
            keys = self._world.reserve_keys(sum(1 for _ in self._times(index, fault, stream)))
            self._env.call_each(((time_ns, "") for time_ns in times), keys, begin, fault.jitter or 0)
            return
        left = fault.times or 1

        def triggered(node: str) -> None:
            nonlocal left
            if left > 0:
                left -= 1
                # As an event of its own: the step in which the trigger happened ends first.
                self._env.call_at(self._world.now + (fault.delay or 0) + _jitter(fault, stream), begin, node)

        fault.when.watch(self._world, stream, triggered)

    def _times(self, index: int, fault: Fault, stream: Stream) -> Iterator[int]:
        """Yield each time at which a fault begins."""
        _, first = fault.first_time
        duration_ns = self._scenario.duration_ns
        until = duration_ns if fault.until is None else min(fault.until, duration_ns + 1)
        if fault.at is not None:
            yield fault.at.draw(stream) if isinstance(fault.at, Between) else fault.at
        elif fault.every is not None:
            for time_ns in range(first, until, fault.every):
                yield time_ns + _jitter(fault, stream)
        elif (rate := fault.often(self._world.group)) is not None:
            key = self._world.seed.key(f"fault {fault.stream_at(index)} gaps")
            gaps = Draws(Sampler(Exponential(rate.period_ns), key))
            time_ns = first + gaps.draw()
            while time_ns < until:
                yield time_ns
                time_ns += gaps.draw()

    # One fault, once ---------------------------------------------------------------------------

    def _begin(self, index: int, fault: Fault, stream: Stream, event_node: str) -> None:
        self._env.task(self._apply(index, fault, stream, event_node))

    def _apply(self, index: int, fault: Fault, stream: Stream, event_node: str) -> Steps:
        """Begin a fault, and end it when its time is over."""
        world, heal_at_ns = self._world, self._heal_at_ns
        if world.now > self._scenario.duration_ns or (heal_at_ns is not None and world.now >= heal_at_ns):
            return
        groups = resolve_all(fault.selectors, Moment(world, stream, event_node))
        on = ActiveFault(fault, index, world, stream, groups, self._held, self._end_all)
        world.trace.milestone(fault.start_record(world.now, index, on.targets, fault.description))
        if fault.lasts:
            self._ongoing[on] = None
        steps = fault.begin(on)
        if steps is not None:
            process = self._env.task(self._follow(on, steps))
            on.at_end(process.cancel)
            world.finalizers.append(process.cancel)  # else it would clean up whenever Python collects it
        if fault.lasts and fault.length_ns is not None:
            yield self._env.timeout(self._length_ns(on, fault.length_ns))
            self._end(on)

    def _length_ns(self, on: ActiveFault, length: int | Distribution) -> int:
        """Return how long a fault lasts this time."""
        if isinstance(length, int):
            return length
        if on.index not in self._lengths:
            key = self._world.seed.key(f"fault {on.stream_number} lengths")
            self._lengths[on.index] = Draws(Sampler(length, key))
        return max(1, self._lengths[on.index].draw())

    def _follow(self, on: ActiveFault, steps: Steps) -> Steps:
        """Go through the steps of a fault that is a process; it is over after the last one."""
        yield from steps
        self._end(on)

    def _end(self, on: ActiveFault) -> None:
        if on in self._ongoing:
            del self._ongoing[on]
            on.end()
            self._world.trace.milestone(FaultEnded(self._world.now, on.index, on.fault.name, on.targets))

    def _end_all(self, chosen: Callable[[Fault], bool]) -> None:
        for on in [each for each in self._ongoing if chosen(each.fault)]:
            self._end(on)

    def heal(self) -> None:
        """End every active fault."""
        self._end_all(lambda fault: True)


def _jitter(fault: Fault, stream: Stream) -> int:
    return stream.randrange(0, fault.jitter) if fault.jitter else 0
