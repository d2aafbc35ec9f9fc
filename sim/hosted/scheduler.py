"""One running program of the user's: its threads, and what each of them waits for.

A thread is a greenlet. It runs until it waits: for time, a lock, a socket. Then the next one runs. When all
wait, the program sleeps until its node's clock reaches the next of them, or a message comes. So threads never
run at the same time, and races between two threads of one program are not searched for.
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
from sim.hosted.stdlib_patches import ODD_NS, UPTIME_NS

if TYPE_CHECKING:
    from sim.engine.node import NodeHost

T = TypeVar("T")
LONGEST_NS = 1 << 60


class GreenThread(greenlet):  # type: ignore[misc]
    """A greenlet that runs a thread."""

    thread: threading.Thread
    ident: int


class Waiter:
    """A thread that waits, until somebody wakes it or its time is up."""

    __slots__ = ("late", "ready", "strand", "woken")

    def __init__(self, ready: deque[Waiter]) -> None:
        self.ready = ready
        self.strand = getcurrent()
        self.woken = self.late = False

    def wake(self, late: bool = False) -> bool:
        """Let the thread go on; return False if it does so already."""
        if self.woken:
            return False
        self.woken, self.late = True, late
        self.ready.append(self)
        return True


class Program:
    """The threads of one process, and who it is to those that ask the machine."""

    def __init__(self, host: NodeHost, number: int, incarnation: int) -> None:
        self.host = host
        self.id = host.id
        self.number = number
        self.pid = 1000 * (incarnation + 1) + number
        self.wall_ns = host.wall
        self.now = host.now()  # on the node's clock; it does not change while the program runs
        self.dice = stdlib_patches.Random(host.random.randrange(0, 1 << 62))
        self.threads: dict[threading.Thread, None] = {}
        self.wire: Any  # its sockets
        self.service: Any  # what the simulation sees of it
        self.signals: dict[int, Callable[[], Any]] = {}
        self.over = False
        self._hub = getcurrent()
        self._ready: deque[Waiter] = deque()
        self._timers: list[tuple[int, int, Waiter]] = []
        self._count = count(1)
        self._idle: list[Waiter] = []  # wait for something to arrive
        self.arrivals = 0
        self._alarm = host.timer("threads", self._ring)
        self._due = 0  # what the alarm is set to
        self.enter: Callable[[], None] = lambda: None  # called before and after each turn
        self.leave: Callable[[], None] = lambda: None

    # What it asks -------------------------------------------------------------------------------

    def monotonic(self) -> int:
        """Return the time since its machine was started, on the node's own clock."""
        return self.now + UPTIME_NS

    def wall(self) -> int:
        """Return the time since 1970, as the node has it."""
        return self.wall_ns() + ODD_NS

    # Turns --------------------------------------------------------------------------------------

    def turn(self, first: Callable[[], Any] | None = None) -> None:
        """Let every thread run that can, until all wait."""
        if self.over:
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

    def arrived(self) -> None:
        """Something came: let those look who wait for that."""
        self.arrivals += 1
        idle, self._idle = self._idle, []
        for waiter in idle:
            waiter.wake()
        if idle and stdlib_patches.current is not self:
            self.turn()

    def _ring(self) -> None:
        self._due = 0
        self.turn()

    def _run(self) -> None:
        ready, timers, now = self._ready, self._timers, self.now
        while not self.over:
            while timers and (timers[0][2].woken or timers[0][0] <= now):
                heappop(timers)[2].wake(late=True)
            if not ready:
                break
            ready.popleft().strand.switch()
        if timers and timers[0][0] != self._due:
            self._due = timers[0][0]
            self._alarm.set(self._due - now)

    # Waiting ------------------------------------------------------------------------------------

    def waiter(self) -> Waiter:
        """Return what wakes the thread that calls this, once it is parked."""
        return Waiter(self._ready)

    def park(self, waiter: Waiter, seconds: float | None = None) -> bool:
        """Wait until `waiter` is woken; return False if the time was up before."""
        if waiter.strand is self._hub:
            stdlib_patches.refuse(
                "waiting in what `leading` was given", "let it return what the service knows already"
            )
        if seconds is not None:
            after_ns = min(LONGEST_NS, math.ceil(max(0, seconds) * SECOND))
            heappush(self._timers, (self.now + after_ns, next(self._count), waiter))
        # Python keeps these for each thread, and all of ours are one to it.
        if (loop := _get_running_loop()) is None:
            self._hub.switch()
        else:
            hooks = sys.get_asyncgen_hooks()
            _set_running_loop(None)
            sys.set_asyncgen_hooks(None, None)
            self._hub.switch()
            _set_running_loop(loop)
            sys.set_asyncgen_hooks(*hooks)
        return not waiter.late

    def sleep(self, seconds: float) -> None:
        """Do what `time.sleep` does: the thread stands still, and an event loop in it, too."""
        if seconds < 0:
            raise ValueError("sleep length must be non-negative")
        self.park(self.waiter(), seconds)

    def until(self, ready: Callable[[], T], seconds: float | None = None) -> T:
        """Wait until `ready()` is true, which is asked when something arrived; return what it said last."""
        if seconds == 0:
            return ready()
        deadline = None if seconds is None else self.now + min(LONGEST_NS, math.ceil(seconds * SECOND))
        while not (found := ready()):
            left = None if deadline is None else (deadline - self.now) / SECOND
            if left is not None and left <= 0:
                break
            waiter = self.waiter()
            self._idle.append(waiter)
            if not self.park(waiter, left):
                self._idle.remove(waiter)
        return found

    # Threads ------------------------------------------------------------------------------------

    def start(self, thread: threading.Thread, run: Callable[[], Any]) -> None:
        """Run a function on a thread of its own, soon."""

        def live() -> None:
            try:
                run()
            except SystemExit:
                pass
            except Exception:
                threading.excepthook(threading.ExceptHookArgs((*sys.exc_info(), thread)))
            finally:
                del self.threads[thread]
                self.arrived()

        self.threads[thread] = None
        strand = GreenThread(live, self._hub)
        strand.thread, strand.ident = thread, self.pid * 1000 + next(self._count)
        waiter = self.waiter()
        waiter.strand = strand
        waiter.wake()

    def end(self) -> None:
        """Run nothing any more."""
        self.over = True
        if getcurrent() is not self._hub:
            self._hub.switch()  # for ever


def program() -> Program:
    """Return the program whose turn it is."""
    found: Program = stdlib_patches.current
    return found
