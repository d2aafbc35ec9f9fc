"""A cooperative scheduler for the threads of one hosted program.

Each thread is a greenlet that runs until it blocks on a timer, a lock or a socket. A *turn* runs all runnable
threads in order. When all are blocked, the program sleeps until its next timer is due on the node's clock or
a message arrives. Threads are never preempted, so races between the threads of one program are not explored.
"""

from __future__ import annotations

import math
import sys
import threading
from asyncio.events import _get_running_loop, _set_running_loop
from collections import deque
from collections.abc import Callable
from heapq import heappop, heappush
from itertools import count
from typing import TYPE_CHECKING, Any, TypeVar

from greenlet import getcurrent, greenlet

from protocols.api import SECOND
from sim.errors import UserError
from sim.hosted import stdlib_patches
from sim.hosted.stdlib_patches import UPTIME_NS, WALL_OFFSET_NS

if TYPE_CHECKING:
    from sim.engine.node import NodeHost

T = TypeVar("T")
MAX_WAIT_NS = 1 << 60


class GreenThread(greenlet):  # type: ignore[misc]
    """A greenlet that runs a thread."""

    thread: threading.Thread
    ident: int


class Waiter:
    """A blocked thread, which resumes when it is woken or its timeout expires."""

    __slots__ = ("green_thread", "ready", "timed_out", "woken")

    def __init__(self, ready: deque[Waiter]) -> None:
        self.ready = ready
        self.green_thread = getcurrent()
        self.woken = self.timed_out = False

    def wake(self, timed_out: bool = False) -> bool:
        """Make the thread runnable. Return False if it was woken before."""
        if self.woken:
            return False
        self.woken, self.timed_out = True, timed_out
        self.ready.append(self)
        return True


class Program:
    """The threads of one hosted process, and its simulated clocks, identity and randomness."""

    def __init__(self, host: NodeHost, number: int, incarnation: int) -> None:
        self.host = host
        self.id = host.id
        self.number = number
        self.pid = 1000 * (incarnation + 1) + number
        self.wall_ns = host.wall
        self.now = host.now()  # on the node's clock; it does not change while the program runs
        self.rng = stdlib_patches.Random(host.random.randrange(0, 1 << 62))
        self.threads: dict[threading.Thread, None] = {}
        self.stack: Any  # its sockets
        self.service: Any  # the `Service` that adapts it to the simulation
        self.signals: dict[int, Callable[[], Any]] = {}
        self.exited = False
        self._hub = getcurrent()
        self._ready: deque[Waiter] = deque()
        self._timers: list[tuple[int, int, Waiter]] = []
        self._count = count(1)
        self._idle: list[Waiter] = []  # threads blocked in `wait_until`
        self.notifications = 0
        self._alarm = host.timer("threads", self._on_alarm)
        self._due = 0  # when the alarm is due, on the node's clock
        self.enter: Callable[[], None] = lambda: None  # called before and after each turn
        self.leave: Callable[[], None] = lambda: None

    # Clocks -------------------------------------------------------------------------------------

    def monotonic(self) -> int:
        """Return the node's monotonic clock, in nanoseconds since boot."""
        return self.now + UPTIME_NS

    def wall(self) -> int:
        """Return the node's wall clock, in nanoseconds since the Unix epoch."""
        return self.wall_ns() + WALL_OFFSET_NS

    # Turns --------------------------------------------------------------------------------------

    def turn(self, first: Callable[[], Any] | None = None) -> None:
        """Call `first`, if given, then run threads until all of them are blocked."""
        if self.exited:
            return
        stdlib_patches.current, self.now = self, self.host.now()
        self.enter()
        try:
            if first is not None:
                first()
            self._run()
        finally:
            self.leave()
            stdlib_patches.current = None
        if stdlib_patches.refusals:
            raise UserError(stdlib_patches.refusals[0])

    def notify(self) -> None:
        """Wake the threads in `wait_until`, so that they check their conditions again."""
        self.notifications += 1
        idle, self._idle = self._idle, []
        for waiter in idle:
            waiter.wake()
        if idle and stdlib_patches.current is not self:
            self.turn()

    def _on_alarm(self) -> None:
        self._due = 0
        self.turn()

    def _run(self) -> None:
        ready, timers, now = self._ready, self._timers, self.now
        while not self.exited:
            while timers and (timers[0][2].woken or timers[0][0] <= now):
                heappop(timers)[2].wake(timed_out=True)
            if not ready:
                break
            ready.popleft().green_thread.switch()
        if timers and timers[0][0] != self._due:
            self._due = timers[0][0]
            self._alarm.set(self._due - now)

    # Waiting ------------------------------------------------------------------------------------

    def waiter(self) -> Waiter:
        """Return a waiter for the calling thread, to pass to `park`."""
        return Waiter(self._ready)

    def park(self, waiter: Waiter, seconds: float | None = None) -> bool:
        """Block until `waiter` is woken. Return False if `seconds` passed first."""
        if waiter.green_thread is self._hub:
            stdlib_patches.refuse(
                "blocking in the function passed to `leading`", "return state that the service already has"
            )
        if seconds is not None:
            after_ns = min(MAX_WAIT_NS, math.ceil(max(0, seconds) * SECOND))
            heappush(self._timers, (self.now + after_ns, next(self._count), waiter))
        # The running loop and the hooks belong to the OS thread, which all greenlets share.
        if (loop := _get_running_loop()) is None:
            self._hub.switch()
        else:
            hooks = sys.get_asyncgen_hooks()
            _set_running_loop(None)
            sys.set_asyncgen_hooks(None, None)
            self._hub.switch()
            _set_running_loop(loop)
            sys.set_asyncgen_hooks(*hooks)
        return not waiter.timed_out

    def sleep(self, seconds: float) -> None:
        """Implement `time.sleep`: block the thread, including any event loop that it runs."""
        if seconds < 0:
            raise ValueError("sleep length must be non-negative")
        self.park(self.waiter(), seconds)

    def wait_until(self, ready: Callable[[], T], seconds: float | None = None) -> T:
        """Block until `ready()` is true or `seconds` have passed, and return its last result.

        The condition is checked again after each `notify`.
        """
        if seconds == 0:
            return ready()
        deadline = None if seconds is None else self.now + min(MAX_WAIT_NS, math.ceil(seconds * SECOND))
        while not (result := ready()):
            remaining = None if deadline is None else (deadline - self.now) / SECOND
            if remaining is not None and remaining <= 0:
                break
            waiter = self.waiter()
            self._idle.append(waiter)
            if not self.park(waiter, remaining):
                self._idle.remove(waiter)
        return result

    # Threads ------------------------------------------------------------------------------------

    def start(self, thread: threading.Thread, run: Callable[[], Any]) -> None:
        """Schedule `run` on a new green thread that represents `thread`."""

        def bootstrap() -> None:
            try:
                run()
            except SystemExit:
                pass
            except Exception:
                threading.excepthook(threading.ExceptHookArgs((*sys.exc_info(), thread)))
            finally:
                del self.threads[thread]
                self.notify()

        self.threads[thread] = None
        green_thread = GreenThread(bootstrap, self._hub)
        green_thread.thread, green_thread.ident = thread, self.pid * 1000 + next(self._count)
        waiter = self.waiter()
        waiter.green_thread = green_thread
        waiter.wake()

    def end(self) -> None:
        """Stop running this program's threads. Does not return if one of them calls it."""
        self.exited = True
        if getcurrent() is not self._hub:
            self._hub.switch()  # never resumed


def program() -> Program:
    """Return the program whose turn it is."""
    current_program: Program = stdlib_patches.current
    return current_program
