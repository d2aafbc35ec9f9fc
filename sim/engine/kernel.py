"""Virtual time: a SimPy environment in integer nanoseconds with a fast lane for plain calls.

The queue holds `(time_ns, key, function, argument)`. Messages, timers and disk completions are such
calls; SimPy's own events ride in the same queue, so processes, resources and stores work unchanged.
The key orders what happens at one instant: in order of insertion, or, with `seeded_keys`, in an order
drawn from the seed.

Only this module imports simpy. `Kernel.queue` and `Kernel.next_key` are public for the three hot
callers (links, timers, disks), which push by themselves: a method call per event costs 15 %.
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
"""What a SimPy process runs: it yields the events that it waits for."""

INSTANT_MAX = 1_000_000
"""Where so many events happen at one instant, time will not go on."""
KEY_SPACE = 1 << 61
"""The number of distinct tie-breaking keys."""


class TimeStandsStill(RuntimeError):
    """Something happens again and again, and takes no time."""

    def __str__(self) -> str:
        """Return at which instant; that is its argument, in nanoseconds."""
        return f"time stands still at {self.args[0] / 1e9:.9g} s"


# SimPy's URGENT events precede all others of their instant: their keys are this much lower.
_PRIORITY_STEP = 1 << 62


class Kernel(Environment):
    """The clock and the queue of one simulated world; starts at 0 ns."""

    _now: int
    queue: list[tuple[int, int, Call, Any]]
    next_key: Callable[[], int]

    def __init__(self, next_key: Callable[[], int] | None = None) -> None:
        """Create an empty world; `next_key` must return distinct integers in [0, 2**62)."""
        super().__init__(0)
        self.queue = self._queue = []  # type: ignore[assignment]
        self.next_key = next_key or count().__next__
        self.instant_max = INSTANT_MAX
        # Limits on a run. They are called after every `check_every` events, and raise to end it.
        self.checks: list[Callable[[], None]] = []
        self.check_every = INSTANT_MAX
        # SimPy binds its event classes to the instance early, but for its own class only; without
        # this every `process()` or `event()` of a subclass would be 12 % slower.
        for name, event_class in _EVENT_CLASSES:
            setattr(self, name, MethodType(event_class, self))

    def call_at(self, time_ns: int, function: Call, argument: Any = None) -> None:
        """Call `function(argument)` at `time_ns`, an integer that is not in the past."""
        if time_ns.__class__ is not int or time_ns < self._now:
            _refuse_time(time_ns, self._now)
        heappush(self.queue, (time_ns, self.next_key(), function, argument))

    def call_each(
        self, calls: Iterable[tuple[int, Any]], keys: Callable[[], int], function: Call, disorder_ns: int = 0
    ) -> None:
        """Do what `call_at` for each of `calls` would do, but keep only the next one in the queue.

        Args:
            calls: Pairs of a time in nanoseconds and the argument for `function`. They are read lazily.
            keys: Hands out the tie-breaking key of each call; see `World.reserve_keys`.
            function: What is called at each time.
            disorder_ns: By how much a time may be earlier than one that precedes it in `calls`.
        """
        ordered = _in_order(calls, keys, disorder_ns)

        def queue_next() -> None:
            for time_ns, key, argument in islice(ordered, 1):
                heappush(self.queue, (time_ns, key, due, argument))

        def due(argument: Any) -> None:
            queue_next()
            function(argument)

        queue_next()

    def task(self, steps: Steps) -> Task:
        """Begin a SimPy process at once, and return it."""
        return Task(self, steps)

    def schedule(self, event: Event, priority: int = NORMAL, delay: int = 0) -> None:  # type: ignore[override]
        """Queue a SimPy event; called by SimPy itself."""
        if event.__class__ is Task and event._ok and not event.callbacks:
            event.callbacks = None  # type: ignore[assignment]
            return
        time_ns = self._now + delay
        if time_ns.__class__ is not int:
            _refuse_time(time_ns, self._now)
        if priority == 1:  # NORMAL, spelled out: a look-up less for every event
            heappush(self.queue, (time_ns, self.next_key(), _process_event, event))
        else:
            key = (priority - NORMAL) * _PRIORITY_STEP + self.next_key()
            heappush(self.queue, (time_ns, key, _process_event, event))

    def step(self) -> None:
        """Do the next thing; raises `simpy.core.EmptySchedule` if there is none."""
        if not self.queue:
            raise EmptySchedule
        self._now, _, function, argument = heappop(self.queue)
        function(argument)

    def run(self, until: int | Event | None = None) -> Any:  # type: ignore[override]
        """Run up to, and without, what is due at `until`; or until that event; or to the end.

        Returns the event's value. Raises ValueError for a time that is not in the future and
        RuntimeError if nothing is left to do and the event did not happen.
        """
        if isinstance(until, Event):
            if until.callbacks is None:
                return until.value
            until.callbacks.append(StopSimulation.callback)
        elif until is not None:
            self._stop_at(until)
        try:
            self._do(maxsize)
        except StopSimulation as stop:
            return stop.args[0]
        if until is not None:
            raise RuntimeError(f"No scheduled events left but {until!r} was not reached")
        return None

    def run_at_most(self, events: int) -> None:
        """Run to the end, or until so many things were done."""
        with suppress(StopSimulation):
            self._do(events)

    def end_instant(self) -> None:
        """Do what is left to do at this instant; raise TimeStandsStill if that has no end."""
        with suppress(StopSimulation):
            for _ in range(self.instant_max):
                if not self.queue or self.queue[0][0] > self._now:
                    return
                self.step()
            raise TimeStandsStill(self._now)

    def _do(self, events: int) -> None:
        """Do so many things, or all that is queued; raise TimeStandsStill if time does not go on."""
        queue, pop = self.queue, heappop
        for left in range(events, 0, -self.instant_max):
            before = self._now
            for rest in range(min(left, self.instant_max), 0, -self.check_every):
                for _ in repeat(None, min(rest, self.check_every)):
                    try:
                        self._now, _, function, argument = pop(queue)
                    except IndexError:
                        return
                    function(argument)
                self.check_limits()
            if self._now == before and left > self.instant_max:
                raise TimeStandsStill(before)

    def check_limits(self) -> None:
        """Call every function of `checks`. A loop that allocates much within one event calls this too."""
        for check in self.checks:
            check()

    def stop(self) -> None:
        """End `run` before the next event; what is queued stays queued."""
        heappush(self.queue, (self._now, -2 * _PRIORITY_STEP + self.next_key(), _raise_stop, None))

    def _stop_at(self, until: int) -> None:
        if until.__class__ is not int:
            _refuse_time(until, self._now)
        if until <= self._now:
            raise ValueError(f"until ({until}) must be greater than the current simulation time")
        heappush(self.queue, (until, self.next_key() - _PRIORITY_STEP, _raise_stop, None))


class _Timeout(Timeout):
    """SimPy's timeout, which queues itself: what a process does most must not cost a call more."""

    def __init__(self, env: Kernel, delay: int, value: Any = None) -> None:
        if delay.__class__ is not int or delay < 0:
            super().__init__(env, delay, value)  # refuses it, as SimPy and `Kernel.schedule` do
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
    """A SimPy process that begins at once, and that can be cancelled.

    A process of `Environment.process` begins and ends with events of its own. A task has none: it does its
    first step before `Kernel.task` returns, and it ends silently unless something waits for it. So it
    changes the world at the same points, and in the same order, as plain calls would.
    """

    def __init__(self, env: Kernel, steps: Steps) -> None:
        self.env = env
        self.callbacks = []
        self._generator = steps
        caller = env._active_proc
        self._resume(_BEGIN)
        env._active_proc = caller

    def cancel(self) -> None:
        """End it where it waits: its `finally` blocks run now. Harmless when it has ended, or is running."""
        if self.is_alive and self is not self.env.active_process:
            if self._target.callbacks is not None:
                self._target.callbacks.remove(self._resume)
            self._ok, self._value = True, None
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


def _in_order(
    calls: Iterable[tuple[int, Any]], keys: Callable[[], int], disorder_ns: int
) -> Iterator[tuple[int, int, Any]]:
    """Yield time, key and argument of each call in the order of the queue, reading little ahead."""
    waiting: list[tuple[int, int, Any]] = []
    for time_ns, argument in calls:
        while waiting and waiting[0][0] < time_ns - disorder_ns:
            yield heappop(waiting)
        heappush(waiting, (time_ns, keys(), argument))
    while waiting:
        yield heappop(waiting)


def _refuse_time(time_ns: object, now_ns: float) -> NoReturn:
    if time_ns.__class__ is not int:
        raise TypeError(f"time is an integer number of nanoseconds, not {time_ns!r}")
    raise ValueError(f"{time_ns} ns is in the past: it is {now_ns} ns")


def _raise_stop(_: Any) -> None:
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
    """Return a source of tie-breaking keys: a permutation of [0, 2**61) chosen by where `counter` begins.

    Distinct counters give distinct keys, since adding, multiplying by an odd number modulo a power
    of two and x ^= x >> s can all be undone.
    """
    mask = KEY_SPACE - 1

    def next_key() -> int:
        mixed = counter() * 0x1BF58476D1CE4E5B & mask
        mixed = (mixed ^ (mixed >> 29)) * 0x14D049BB133111EB & mask
        return mixed ^ (mixed >> 31)

    return next_key
