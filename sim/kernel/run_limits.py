"""Limits on the events, records, memory and CPU time of a run.

The cost of a scenario depends on all of its parts (heartbeats, clients, faults, clocks, disks), so it is
measured during the run. Events and records are extrapolated each time the simulated time doubles, which
refuses most oversized runs within seconds. Records and memory are also checked every few thousand events,
which catches a run that grows late, or in a way that no count shows.
"""

import os
import time  # noqa: TID251  CPU time can abandon a run, but never changes its result
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from itertools import count, islice
from math import inf
from typing import Any, ClassVar

from sim.errors import UserError
from sim.kernel.kernel import FIRST_KEY, KEY_SPACE, Kernel
from sim.kernel.recorder import Trace

EVENTS_MAX = 10**10
"""The limit on events, which is some hours of CPU time."""
RECORDS_MAX = 1_500_000
"""The limit on records, which is about a gigabyte of memory."""
MEMORY_MAX_GB = 2.0
"""By how much a run may enlarge its process, unless the environment variable `MEMORY_VARIABLE` is set."""
MEMORY_VARIABLE = "LEADERSIM_MAX_MEMORY_GB"
_SAMPLE_EVENTS = 300_000
_SAMPLE_RECORDS = 50_000
"""Extrapolation starts at these counts, because every run begins with a burst."""
_FIRST_NS = 1000
EVENTS_PER_SECOND = 100_000
"""The nominal speed of the engine. Building a cluster counts as `_SETUP_EVENTS` events."""
_SETUP_EVENTS = 600
_TIME_CHECK_EVENTS = 1000
_MEMORY_CHECK_INTERVAL_S = 0.01
"""Reading the memory costs as much as a dozen events, and a process cannot grow by much in this time."""
_deadline_s = ContextVar("deadline_s", default=inf)
_progress_checks: ContextVar[tuple[Callable[[], None], ...]] = ContextVar("progress_checks", default=())


class OutOfTime(BaseException):
    """A run was abandoned at a `time_limit`. This is no `Exception`, which would count as the protocol's."""


def cpu_s() -> float:
    """Return the CPU seconds used by this process and by those that host programs for it."""
    return time.process_time() + RunLimits.elsewhere_s


def time_left_s() -> float:
    """Return the CPU seconds until the current `time_limit`, which are infinite without one."""
    return _deadline_s.get() - cpu_s()


def check_time() -> None:
    """Raise `OutOfTime` if the current `time_limit` has passed."""
    if time_left_s() <= 0:
        raise OutOfTime


@contextmanager
def time_limit(seconds: float) -> Iterator[None]:
    """Have the runs in a block raise `OutOfTime` once the block has used this much CPU time."""
    previous = _deadline_s.set(cpu_s() + seconds)
    try:
        yield
    finally:
        _deadline_s.reset(previous)


@contextmanager
def watching_progress(check: Callable[[], None]) -> Iterator[None]:
    """Have the runs that this process makes in a block call `check` every few thousand events."""
    previous = _progress_checks.set((check,))
    try:
        yield
    finally:
        _progress_checks.reset(previous)


def events() -> int:
    """Return the events of all runs so far, including those delegated to other processes."""
    return RunLimits.before + (RunLimits.newest.events if RunLimits.newest else 0)


def work_s() -> float:
    """Return the work spent on runs so far, in nominal seconds.

    It is computed from event counts, so a search with a work budget gives the same result on every machine.
    """
    return events() / EVENTS_PER_SECOND


def add(events: int, cpu_s: float) -> None:
    """Add the events and CPU seconds of a run that was delegated to another process."""
    RunLimits.before += events
    RunLimits.elsewhere_s += cpu_s


class RunLimits:
    """Counts the events of a run by numbering them, and enforces the limits."""

    newest: ClassVar[RunLimits | None] = None
    before: ClassVar[int] = 0
    """The events of all runs before the newest one."""
    elsewhere_s: ClassVar[float] = 0.0
    """The CPU seconds of runs that were delegated to other processes."""

    def __init__(self, first: int = 0) -> None:
        RunLimits.before += _SETUP_EVENTS + (RunLimits.newest.events if RunLimits.newest else 0)
        RunLimits.newest = self
        self._first = first
        self._reserved = 0
        # Unlike `itertools.count`, which is as fast, a range iterator can report its position.
        self._numbers: Any = iter(range(first, first + KEY_SPACE))
        self.next_number: Callable[[], int] = self._numbers.__next__

    @property
    def events(self) -> int:
        """The number of events that were processed, queued or reserved."""
        return KEY_SPACE - int(self._numbers.__length_hint__())

    def reserve(self, events: int) -> Callable[[], int]:
        """Count events that will be queued later, and return a function that yields their numbers."""
        reserved = count(self._first + self.events)
        deque(islice(self._numbers, events), maxlen=0)  # skips them
        self._reserved += events
        return reserved.__next__

    def count_as(self, events: int) -> None:
        """Count a fixed cost for this finished run, because its own events depend on the machine's speed."""
        RunLimits.before += events - self.events

    def limit_memory(self, kernel: Kernel, nodes: int) -> None:
        """End the run with a UserError once it has enlarged the process by more than the limit.

        This limit depends on the machine. It can refuse a run, but never changes a result.
        """
        limit_gb = _memory_limit_gb()
        first_gb = inf
        due_s = -inf

        def check() -> None:
            nonlocal first_gb, due_s
            if time.process_time() < due_s:
                return
            due_s = time.process_time() + _MEMORY_CHECK_INTERVAL_S
            now_gb = _resident_gb()
            first_gb = min(first_gb, now_gb)
            if now_gb - first_gb > limit_gb:
                raise UserError(
                    f"this run needed more than {limit_gb:g} GB of memory by {kernel.now / 1e9:g} s; use a "
                    f"shorter duration or lower event rates, or raise the limit with {MEMORY_VARIABLE}"
                )

        kernel.checks.append(check)
        kernel.check_every = max(10, min(5000, 10**7 // nodes**2))  # one event can touch every link

    def limit_time(self, kernel: Kernel) -> None:
        """End the run with `OutOfTime` at the current `time_limit`, or now if that has passed."""
        kernel.checks += _progress_checks.get()
        if time_left_s() < inf:
            check_time()
            kernel.checks.append(check_time)
            kernel.check_every = min(kernel.check_every, _TIME_CHECK_EVENTS)

    def limit_totals(self, trace: Trace, end_ns: int) -> None:
        """End the run with a UserError once it has had too many events or records."""
        duration_ns = end_ns - trace.kernel.start_ns

        def check() -> None:
            records = _count_records(trace)
            if records > RECORDS_MAX:
                expected = max(records, records * duration_ns // max(1, trace.kernel.elapsed_ns))
                _refuse("keep", expected, "records", duration_ns)
            if self.events > EVENTS_MAX:
                _refuse("need", self.events, "events", duration_ns)

        trace.kernel.checks.append(check)

    def limit_work(self, trace: Trace, end_ns: int) -> None:
        """End the run with a UserError once it is clear that it needs too many events or records."""
        start_ns = trace.kernel.start_ns
        duration_ns = end_ns - start_ns

        def extrapolate(_: object) -> None:
            elapsed_ns = trace.kernel.elapsed_ns
            events = self.events - self._reserved
            records = _count_records(trace)
            if events > _SAMPLE_EVENTS and events * duration_ns > EVENTS_MAX * elapsed_ns:
                _refuse("need", events * duration_ns // elapsed_ns, "events", duration_ns)
            if records > _SAMPLE_RECORDS and records * duration_ns > RECORDS_MAX * elapsed_ns:
                _refuse("keep", records * duration_ns // elapsed_ns, "records", duration_ns)
            schedule(_double_past_next_event(trace.kernel))

        def schedule(time_ns: int) -> None:
            if time_ns < end_ns:
                trace.kernel.call_at(time_ns, extrapolate, key=FIRST_KEY)

        self.limit_totals(trace, end_ns)
        schedule(start_ns + _FIRST_NS)


def _count_records(trace: Trace) -> int:
    return len(trace.events) + len(trace.details or ())


def _double_past_next_event(kernel: Kernel) -> int:
    """Return the time after doubling the elapsed time until an event precedes it, and changes a count."""
    elapsed_ns = 2 * kernel.elapsed_ns
    next_ns = kernel.peek()  # infinite if there is no further event
    while kernel.start_ns + elapsed_ns <= next_ns < inf:
        elapsed_ns *= 2
    return kernel.start_ns + elapsed_ns


def _refuse(verb: str, expected: int, what: str, duration_ns: int) -> None:
    advice, limit = ("a lower trace level, ", RECORDS_MAX) if what == "records" else ("", EVENTS_MAX)
    hint = ""
    if expected > duration_ns // 1000:  # more than one in each microsecond
        hint = "; in a protocol of your own, check that timers are set in nanoseconds"
    raise UserError(
        f"this run of {duration_ns / 1e9:g} s would {verb} about {expected:,} {what}, "
        f"more than the limit of {limit:,}; use {advice}a shorter duration or lower event rates{hint}"
    )


def _memory_limit_gb() -> float:
    written = os.environ.get(MEMORY_VARIABLE) or MEMORY_MAX_GB
    with suppress(ValueError):
        if float(written) > 0:
            return float(written)
    raise UserError(f"{MEMORY_VARIABLE}: found {written!r}, expected a number of gigabytes such as 8")


def _resident_gb() -> float:
    """Return the resident memory of this process, or 0 where it cannot be known, as in a browser."""
    try:
        import psutil  # imported late, because the shortest runs end before their first check
    except ImportError:
        return 0.0
    try:
        return psutil.Process().memory_info().rss / 1e9
    except psutil.Error, OSError:
        return 0.0
