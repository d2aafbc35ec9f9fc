"""What the kernel adds to SimPy: integer times, plain calls, seeded ties, limits and tasks."""

from collections.abc import Callable, Generator
from itertools import count
from typing import Any

import pytest
import simpy
from simpy.core import EmptySchedule, StopSimulation

from sim.errors import UserError
from sim.kernel.kernel import FIRST_KEY, KEY_SPACE, LAST_KEY, Kernel, Livelock, seeded_keys
from sim.rng.streams import Seed


class Broken(Exception):
    """What a process of these tests dies of."""


# Running until ---------------------------------------------------------------------------------


def test_run_until_a_time_excludes_what_is_due_then() -> None:
    """`until` is exclusive, and the run goes on from there."""
    kernel, seen = Kernel(), list[Any]()
    for time_ns in (1, 5, 5, 6):
        kernel.call_at(time_ns, seen.append, time_ns)

    kernel.run(5)
    assert seen == [1]
    assert kernel.now == 5
    kernel.run(6)
    assert seen == [1, 5, 5]
    assert kernel.now == 6
    kernel.run()
    assert seen == [1, 5, 5, 6]


def test_a_run_in_which_time_does_not_advance_ends(monkeypatch: pytest.MonkeyPatch) -> None:
    """A process that sends itself messages for ever ends the run, but many events at one instant do not."""
    monkeypatch.setattr("sim.kernel.kernel.INSTANT_MAX", 100)
    kernel, seen = Kernel(), list[int]()
    for number in range(150):
        kernel.call_at(3, seen.append, number)

    def again(_: Any) -> None:
        kernel.call_at(5, again)

    kernel.call_at(5, again)
    with pytest.raises(Livelock, match="time does not advance at 5e-09 s"):
        kernel.run_at_most()
    assert len(seen) == 150


def test_run_at_most_stops_after_its_budget_and_checks_the_limits_on_the_way() -> None:
    kernel = Kernel()
    checked_at = []
    kernel.checks.append(lambda: checked_at.append(kernel.now))
    kernel.check_every = 3
    for time_ns in range(1, 20):
        kernel.call_at(time_ns, lambda _: None)

    kernel.run_at_most(7)

    assert kernel.now == 7
    assert checked_at == [3, 6]


def test_stop_ends_the_run_before_anything_else_of_that_instant() -> None:
    """What is queued stays queued, urgent events too, and the next run goes on with it."""
    kernel, seen = Kernel(), list[Any]()

    def process() -> Generator[Any, Any]:
        seen.append("process starts")
        yield kernel.timeout(0)

    def stop(_: Any) -> None:
        seen.append("stopping")
        kernel.process(process())  # its start is URGENT
        kernel.call_at(2, seen.append, "same instant")
        kernel.stop()

    kernel.call_at(2, stop)
    kernel.call_at(2, seen.append, "queued before")
    kernel.run(10)
    assert seen == ["stopping"]
    assert kernel.now == 2

    kernel.run()
    assert seen == ["stopping", "process starts", "queued before", "same instant"]


# Integers only ---------------------------------------------------------------------------------


@pytest.mark.parametrize("wrong", [1.0, 0.5, float("nan")])
def test_call_at_refuses_what_is_not_an_integer(wrong: Any) -> None:
    """Sums of floats have rounding errors, which would change the order of events."""
    with pytest.raises(TypeError, match="integer number of nanoseconds"):
        Kernel().call_at(wrong, print)


def test_floats_are_refused_everywhere() -> None:
    """Timeouts and `run` refuse floats, even whole ones."""
    kernel = Kernel()
    with pytest.raises(TypeError, match="integer number of nanoseconds"):
        kernel.timeout(1.0)  # type: ignore[arg-type]
    with pytest.raises(TypeError, match="integer number of nanoseconds"):
        kernel.run(2.0)


@pytest.mark.parametrize("delay", [1, 2, 999])
def test_a_timeout_of_less_than_a_microsecond_is_refused(delay: int) -> None:
    with pytest.raises(UserError, match=rf"test_kernel.py:\d+: .* write env.timeout\({delay} \* SECOND\)"):
        Kernel().timeout(delay)


@pytest.mark.parametrize("delay", [0, 1000])
def test_a_timeout_may_be_zero_or_a_microsecond(delay: int) -> None:
    kernel = Kernel()

    assert kernel.run(kernel.timeout(delay, "value")) == "value"
    assert kernel.now == delay


def test_a_time_in_the_past_is_refused() -> None:
    """One nanosecond ago is the past; now is not."""
    kernel, seen = Kernel(), list[Any]()
    kernel.run(7)

    with pytest.raises(ValueError, match="Negative delay"):
        kernel.call_at(6, seen.append)
    with pytest.raises(ValueError, match="Negative delay"):
        kernel.timeout(-1)
    kernel.call_at(7, seen.append, "now")
    kernel.run()
    assert seen == ["now"]


# What happens at one instant --------------------------------------------------------------------


def test_simpy_events_and_calls_of_one_instant_run_in_order_of_insertion() -> None:
    """SimPy events and plain calls share one queue and one counter."""
    kernel, seen = Kernel(), list[Any]()
    kernel.call_at(5, seen.append, "call 1")
    kernel.wait(5).callbacks.append(lambda _: seen.append("timeout 2"))
    kernel.call_at(5, seen.append, "call 3")
    kernel.wait(5).callbacks.append(lambda _: seen.append("timeout 4"))
    kernel.call_at(4, lambda _: kernel.call_at(5, seen.append, "call 5"))

    kernel.run()

    assert seen == ["call 1", "timeout 2", "call 3", "timeout 4", "call 5"]


def test_a_call_with_its_own_key_has_a_fixed_place_and_shifts_no_other_key() -> None:
    keys = count(KEY_SPACE - 1)  # the highest key that a seeded tie can get
    kernel = Kernel(keys.__next__)
    seen: list[str] = []
    kernel.call_at(5, seen.append, "last", key=LAST_KEY)
    kernel.call_at(5, seen.append, "ordinary")
    kernel.call_at(5, seen.append, "first", key=FIRST_KEY)

    kernel.run()

    assert seen == ["first", "ordinary", "last"]
    assert next(keys) == KEY_SPACE


def test_a_call_with_the_first_key_precedes_even_a_stop() -> None:
    kernel = Kernel()
    seen: list[str] = []
    kernel.stop()
    kernel.call_at(0, seen.append, "first", key=FIRST_KEY)

    kernel.run_at_most()

    assert seen == ["first"]


def test_end_instant_processes_the_events_of_this_instant_and_no_later_one() -> None:
    kernel = Kernel()
    seen: list[str] = []
    kernel.call_at(0, seen.append, "now")
    kernel.call_at(1, seen.append, "later")

    kernel.end_instant()

    assert seen == ["now"]


def test_checking_the_limits_is_progress_even_within_one_instant() -> None:
    kernel = Kernel()
    before = kernel.progress()

    kernel.check_limits()

    assert kernel.progress() != before


def _starts_a_process_late(next_key: Callable[[], int] | None) -> list[str]:
    kernel, seen = Kernel(next_key), list[str]()

    def process() -> Generator[Any, Any]:
        seen.append("process starts")
        yield kernel.timeout(0)

    def first(_: Any) -> None:
        kernel.call_at(5, seen.append, "normal")
        kernel.process(process())

    kernel.call_at(5, first)
    kernel.run()
    return seen


@pytest.mark.parametrize("seed", [None, *range(20)])
def test_urgent_precedes_normal(seed: int | None) -> None:
    """A process starts (URGENT) before normal events of the instant, whatever breaks ties."""
    keys = None if seed is None else seeded_keys(count(Seed(seed).key("tie break")).__next__)

    assert _starts_a_process_late(keys) == ["process starts", "normal"]


def _order(seed: int, times: list[int]) -> list[int]:
    kernel, seen = Kernel(seeded_keys(count(Seed(seed).key("tie break")).__next__)), list[int]()
    for index, time_ns in enumerate(times):
        kernel.call_at(time_ns, seen.append, index)
    kernel.run()
    return seen


def test_seeded_keys_change_the_order_of_ties_only() -> None:
    """Different instants stay in order; ties come in another order per seed, the same for the same."""
    times = [index // 4 for index in range(40)]

    orders = [_order(seed, times) for seed in range(30)]

    for order in orders:
        assert sorted(order) == list(range(40))
        assert [times[index] for index in order] == times
    assert [_order(seed, times) for seed in range(30)] == orders
    assert len({tuple(order) for order in orders}) == 30


def test_seeded_keys_are_fair_between_two() -> None:
    """Either of two simultaneous events is first in half of the seeds: 2000 seeds, 5 sigma is 112."""
    first = sum(_order(seed, [0, 0])[0] == 0 for seed in range(2000))

    assert abs(first - 1000) < 112


@pytest.mark.parametrize("key", [0, 1, 2**61 - 1, 2**64 - 1])
def test_seeded_keys_never_collide_and_stay_in_the_key_space(key: int) -> None:
    """The keys are distinct integers in [0, 2**61), even when the counter wraps around."""
    next_key = seeded_keys(count(key).__next__)
    keys = [next_key() for _ in range(20_000)]

    assert len(set(keys)) == 20_000
    assert all(0 <= k < 1 << 61 for k in keys)


@pytest.mark.parametrize("key", [0, 12345, 2**61 - 2])
def test_seeded_keys_are_a_permutation(key: int) -> None:
    """Every step of the mixing can be undone, which gives the counter back: no two keys ever collide."""
    size = 1 << 61

    def undo_shift(mixed: int, shift: int) -> int:
        found = mixed
        for _ in range(61 // shift + 1):
            found = mixed ^ (found >> shift)
        return found

    next_key = seeded_keys(count(key).__next__)
    counters = []
    for _ in range(100):
        mixed = undo_shift(next_key(), 31) * pow(0x14D049BB133111EB, -1, size) % size
        counters.append(undo_shift(mixed, 29) * pow(0x1BF58476D1CE4E5B, -1, size) % size)

    assert counters == [(key + step) % size for step in range(100)]


# Tasks -------------------------------------------------------------------------------------------


def test_a_task_starts_at_once_and_takes_no_key_for_its_start_or_its_end() -> None:
    keys: list[int] = []

    def next_key() -> int:
        keys.append(len(keys))
        return keys[-1]

    kernel, seen = Kernel(next_key), list[Any]()

    def steps() -> Generator[simpy.Event, Any]:
        seen.append(kernel.now)
        yield kernel.wait(5)
        seen.append(kernel.now)

    kernel.task(steps())
    assert seen == [0]
    kernel.run()
    assert seen == [0, 5]
    assert len(keys) == 1


def test_a_task_is_the_active_process_from_its_first_step() -> None:
    """SimPy's resources and interrupts rely on this."""
    kernel = Kernel()
    active = []

    def steps() -> Generator[simpy.Event, Any]:
        active.append(kernel.active_process)
        yield kernel.timeout(0)

    task = kernel.task(steps())

    assert active == [task]


def test_a_task_can_be_waited_for() -> None:
    """A task can be awaited like any SimPy process, even after it has ended."""
    kernel, seen = Kernel(), list[Any]()

    def inner() -> Generator[simpy.Event, Any, str]:
        yield kernel.wait(5)
        return "done"

    def outer(task: simpy.Process) -> Generator[simpy.Event, Any]:
        for _ in range(2):
            seen.append(((yield task), kernel.now))

    kernel.task(outer(kernel.task(inner())))
    kernel.run()

    assert seen == [("done", 5), ("done", 5)]


def test_a_cancelled_task_cleans_up_at_once_and_does_nothing_more() -> None:
    """To cancel it again, or from within, is harmless."""
    kernel, seen = Kernel(), list[Any]()

    def steps() -> Generator[simpy.Event, Any]:
        try:
            yield kernel.wait(5)
            seen.append("never")
        finally:
            task.cancel()
            seen.append(kernel.now)

    task = kernel.task(steps())
    kernel.run(3)
    task.cancel()
    assert seen == [3]
    task.cancel()
    kernel.run()
    assert seen == [3]


def test_a_cancelled_task_has_ended_and_ignores_the_failure_of_what_it_waited_for() -> None:
    kernel = Kernel()
    awaited = kernel.event()
    awaited.defused = True  # as if another process handled the failure
    seen: list[str] = []

    def wait() -> Generator[simpy.Event]:
        yield awaited

    task = kernel.task(wait())
    task.callbacks.append(lambda _: seen.append("ended"))
    task.cancel()
    kernel.call_at(0, seen.append, "ordinary")
    awaited.fail(Broken())
    kernel.run()

    assert seen == ["ended", "ordinary"]


def test_a_task_that_fails_ends_the_run() -> None:
    """The run raises the exception of the task."""
    kernel = Kernel()

    def steps() -> Generator[simpy.Event, Any]:
        yield kernel.wait(5)
        raise Broken

    kernel.task(steps())
    with pytest.raises(Broken):
        kernel.run()


@pytest.mark.parametrize("error", [EmptySchedule, StopSimulation])
@pytest.mark.parametrize("method", [Kernel.run_at_most, Kernel.end_instant])
def test_simpys_own_exceptions_from_a_users_code_do_not_end_a_run_quietly(
    error: type[Exception], method: Callable[[Kernel], None]
) -> None:
    """A user's fault can get either from stepping a SimPy environment of its own."""

    def fail(_: object) -> None:
        raise error

    kernel = Kernel()
    kernel.call_at(0, fail)
    kernel.call_at(5, print)

    with pytest.raises(error):
        method(kernel)
