"""The event loop: one queue of calls, ordered by virtual time in integer nanoseconds.

`call_at` puts a call into the queue. `step` takes out the earliest, sets the clock to its time, and makes it.
`run` repeats that, in the loop of `_process_batch`, and nothing else makes time pass. A message that arrives,
a timer that fires and an fsync that completes are such calls, and each may queue further ones.

An entry is `(time_ns, key, function, argument)`. The key orders simultaneous calls: by insertion, or
pseudo-randomly with `seeded_keys`. Either way, the same seed gives the same order.

The kernel is a SimPy environment, and SimPy's events use the same queue. Faults and workloads can therefore
be written as generators that wait with `yield env.timeout(...)`.

Only this module imports simpy. `Kernel.queue` and `Kernel.next_key` are public so that links, timers and
disks can push events directly, because a method call per event costs 15 %.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterable, Iterator
from contextlib import suppress
from heapq import heappop, heappush
from itertools import count, islice, repeat
from sys import maxsize
from types import MethodType, SimpleNamespace
from typing import Any, NoReturn

from simpy import AllOf, AnyOf, Environment, Process, Timeout
from simpy import Event as Event
from simpy.core import EmptySchedule, StopSimulation
from simpy.events import NORMAL, URGENT

Call = Callable[[Any], None]
Steps = Generator[Event, Any, Any]
"""The generator of a SimPy process, which yields the events that it waits for."""

INSTANT_MAX = 1_000_000
"""The number of events at one instant that is treated as a busy loop."""
LONG_AGO_NS = -(1 << 62)
"""A time before any run. Neither 0 nor -1 is one, because a warm-up takes place at negative times."""
KEY_SPACE = 1 << 61
"""The number of distinct tie-breaking keys."""


# SimPy's URGENT events precede all others of their instant: their keys are this much lower.
_PRIORITY_STEP = 1 << 62


class Kernel(Environment):
    """The clock and event queue of one simulation. Time starts at `start_ns`: 0, or earlier to warm up."""

    _now: int
    queue: list[tuple[int, int, Call, object]]
    next_key: Callable[[], int]

    def __init__(self, next_key: Callable[[], int] | None = None, start_ns: int = 0) -> None:
        """Create an empty queue. `next_key` must return distinct integers in [0, 2**62)."""
        super().__init__(start_ns)
        self.start_ns = start_ns
        self.queue = self._queue = []  # type: ignore[assignment]
        self.next_key = next_key or count().__next__
        self.instant_max = INSTANT_MAX
        # Limits on a run. They are called after every `check_every` events, and raise to end it.
        self.checks: list[Callable[[], None]] = []
        self.check_every = INSTANT_MAX
        self._checks_done = 0
        # SimPy binds its event classes to the instance in advance, but not for subclasses. Without this,
        # every `process()` or `event()` would be 12 % slower.
        for name, event_class in _EVENT_CLASSES:
            setattr(self, name, MethodType(event_class, self))

    @property
    def elapsed_ns(self) -> int:
        """The time since the start, including any warm-up. A node's clock shows this if it is right."""
        return self._now - self.start_ns

    def call_at(self, time_ns: int, function: Call, argument: object = None) -> None:
        """Call `function(argument)` at `time_ns`, an integer that is not in the past."""
        if time_ns.__class__ is not int or time_ns < self._now:
            _refuse_time(time_ns, self._now)
        heappush(self.queue, (time_ns, self.next_key(), function, argument))

    def step(self) -> None:
        """Process the next event. Raise `simpy.core.EmptySchedule` if there is none."""
        if not self.queue:
            raise EmptySchedule
        self._now, _, function, argument = heappop(self.queue)
        function(argument)

    def run(self, until: int | Event | None = None) -> Any:  # type: ignore[override]
        """Run until a time (exclusive), until an event, or until the queue is empty.

        Returns:
            The value of the event `until`, or None.

        Raises:
            ValueError: `until` is a time that is not in the future.
            RuntimeError: The queue became empty before the event `until` occurred.
        """
        if isinstance(until, Event):
            if until.callbacks is None:
                return until.value
            until.callbacks.append(StopSimulation.callback)
        elif until is not None:
            self._stop_at(until)
        try:
            self._process(maxsize)
        except StopSimulation as stop:
            return stop.args[0]
        if until is not None:
            raise RuntimeError(f"No scheduled events left but {until!r} was not reached")
        return None

    def _process(self, events: int) -> None:
        """Take up to `events` steps. Raise Livelock if time stands still for `instant_max` of them."""
        for remaining in range(events, 0, -self.instant_max):
            before_ns = self._now
            for unchecked in range(min(remaining, self.instant_max), 0, -self.check_every):
                if not self._process_batch(min(unchecked, self.check_every)):
                    return
                self.check_limits()
            if self._now == before_ns and remaining > self.instant_max:
                raise Livelock(before_ns)

    def _process_batch(self, events: int) -> bool:
        """Repeat `step`, which is inlined for speed. Return False if the queue ran empty."""
        queue = self.queue
        pop = heappop
        for _ in repeat(None, events):
            try:
                self._now, _, function, argument = pop(queue)
            except IndexError:
                return False
            function(argument)
        return True

    def stop(self) -> None:
        """End `run` before the next event. Queued events stay in the queue."""
        key = self.next_key() - 2 * _PRIORITY_STEP  # before even the urgent events of this instant
        heappush(self.queue, (self._now, key, _raise_stop, None))

    def _stop_at(self, until: int) -> None:
        if until.__class__ is not int:
            _refuse_time(until, self._now)
        if until <= self._now:
            raise ValueError(f"until ({until}) must be greater than the current simulation time")
        heappush(self.queue, (until, self.next_key() - _PRIORITY_STEP, _raise_stop, None))

    def call_each(
        self,
        calls: Iterable[tuple[int, object]],
        keys: Callable[[], int],
        function: Call,
        disorder_ns: int = 0,
    ) -> None:
        """Do what `call_at` for each of `calls` would do, but keep only the next one in the queue.

        Args:
            calls: Pairs of a time in nanoseconds and the argument for `function`. They are read lazily.
            keys: Hands out the tie-breaking key of each call; see `World.reserve_keys`.
            function: What is called at each time.
            disorder_ns: By how much a time may be earlier than one that precedes it in `calls`.
        """
        ordered = _sort_lazily(calls, keys, disorder_ns)

        def queue_next() -> None:
            for time_ns, key, argument in islice(ordered, 1):
                heappush(self.queue, (time_ns, key, make_call, argument))

        def make_call(argument: object) -> None:
            queue_next()
            function(argument)

        queue_next()

    # Budgets and limits, which end a run that would not end by itself -----------------------------

    def run_at_most(self, events: int) -> None:
        """Run until the simulation ends or `events` events have been processed."""
        with suppress(StopSimulation):
            self._process(events)

    def end_instant(self) -> None:
        """Process the remaining events of this instant. Raise Livelock if they do not end."""
        with suppress(StopSimulation):
            for _ in range(self.instant_max):
                if not self.queue or self.queue[0][0] > self._now:
                    return
                self.step()
            raise Livelock(self._now)

    def check_limits(self) -> None:
        """Call every function of `checks`. A loop that allocates much within one event calls this too."""
        self._checks_done += 1
        for check in self.checks:
            check()

    def progress(self) -> tuple[int, int]:
        """Return a value that keeps changing while events are processed, even within one instant."""
        return self._now, self._checks_done

    # SimPy's processes and events -----------------------------------------------------------------

    def task(self, steps: Steps) -> Task:
        """Start a SimPy process immediately, and return it."""
        return Task(self, steps)

    def schedule(self, event: Event, priority: int = NORMAL, delay: int = 0) -> None:  # type: ignore[override]
        """Queue a SimPy event; called by SimPy itself."""
        if event.__class__ is Task and event._ok and not event.callbacks:  # nothing waits for its end
            event.callbacks = None  # type: ignore[assignment]
            return
        time_ns = self._now + delay
        if time_ns.__class__ is not int:
            _refuse_time(time_ns, self._now)
        if priority == 1:  # NORMAL, inlined to save a global lookup per event
            heappush(self.queue, (time_ns, self.next_key(), _process_event, event))
        else:
            key = (priority - NORMAL) * _PRIORITY_STEP + self.next_key()
            heappush(self.queue, (time_ns, key, _process_event, event))


class Livelock(RuntimeError):
    """Events keep occurring at one instant. The argument is that instant, in nanoseconds."""

    def __str__(self) -> str:
        """Return the message, with the instant in seconds."""
        return f"time does not advance at {self.args[0] / 1e9:.9g} s"


class _Timeout(Timeout):
    """A SimPy timeout that pushes itself onto the queue, which saves a call on a hot path."""

    def __init__(self, env: Kernel, delay: int, value: object = None) -> None:
        if delay.__class__ is not int or delay < 0:
            super().__init__(env, delay, value)  # raises the usual error
            return
        self.env = env
        self.callbacks = []
        self._value = value
        self._delay = delay
        self._ok = True
        heappush(env.queue, (env._now + delay, env.next_key(), _process_event, self))

    def _desc(self) -> str:
        return super()._desc().lstrip("_")  # like SimPy's own in messages


class Task(Process):
    """A SimPy process that starts immediately and can be cancelled.

    A process created by `Environment.process` starts and ends with events of its own. A task takes its first
    step before `Kernel.task` returns, and ends without an event unless something waits for it. Its effects
    therefore occur in the same order as those of plain calls.
    """

    def __init__(self, env: Kernel, steps: Steps) -> None:
        self.env = env
        self.callbacks = []
        self._generator = steps
        caller = env._active_proc
        self._resume(_BEGIN)
        env._active_proc = caller

    def cancel(self) -> None:
        """Stop the task and run its `finally` blocks. Do nothing if it has ended or is executing."""
        if self.is_alive and self is not self.env.active_process:
            if self._target.callbacks is not None:
                self._target.callbacks.remove(self._resume)
            self._ok = True
            self._value = None
            self._generator.close()
            self.env.schedule(self)


_BEGIN: Any = SimpleNamespace(_ok=True, _value=None)

_EVENT_CLASSES: tuple[tuple[str, type], ...] = (
    ("process", Process),
    ("timeout", _Timeout),
    ("event", Event),
    ("all_of", AllOf),
    ("any_of", AnyOf),
)


def _sort_lazily(
    calls: Iterable[tuple[int, object]], keys: Callable[[], int], disorder_ns: int
) -> Iterator[tuple[int, int, object]]:
    """Yield the time, key and argument of each call in queue order, with minimal read-ahead."""
    waiting: list[tuple[int, int, object]] = []
    for time_ns, argument in calls:
        while waiting and waiting[0][0] < time_ns - disorder_ns:
            yield heappop(waiting)
        heappush(waiting, (time_ns, keys(), argument))
    while waiting:
        yield heappop(waiting)


def _refuse_time(time_ns: object, now_ns: float) -> NoReturn:
    if time_ns.__class__ is not int:
        raise TypeError(
            f"simulated time is an integer number of nanoseconds, but an event is due at {time_ns!r}; "
            "use round(), and multiply seconds by leadersim.protocol.SECOND"
        )
    raise ValueError(f"{time_ns} ns is in the past: it is {now_ns} ns")


def _raise_stop(_: object) -> None:
    raise StopSimulation(None)


def _process_event(event: Event) -> None:
    """Run a SimPy event's callbacks, with SimPy's rules for stops and for failures."""
    callbacks = event.callbacks
    event.callbacks = None  # type: ignore[assignment]
    try:
        for callback in callbacks:
            callback(event)
    except StopSimulation:
        event.callbacks = callbacks[callbacks.index(callback) + 1 :]
        event.env.schedule(event, URGENT - 1)  # type: ignore[arg-type]
        raise
    if not event._ok and not hasattr(event, "_defused"):
        failure = event._value
        raise type(failure)(*failure.args) from failure


def seeded_keys(counter: Callable[[], int]) -> Callable[[], int]:
    """Return a source of pseudo-random tie-breaking keys in [0, `KEY_SPACE`).

    The first value of `counter` acts as the seed. The keys are distinct, because multiplication by an odd
    number modulo a power of two and `x ^= x >> s` are both invertible.
    """
    mask = KEY_SPACE - 1

    def next_key() -> int:
        mixed = counter() * 0x1BF58476D1CE4E5B & mask
        mixed = (mixed ^ (mixed >> 29)) * 0x14D049BB133111EB & mask
        return mixed ^ (mixed >> 31)

    return next_key
