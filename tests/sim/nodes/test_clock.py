"""Local clocks, and the timers that run on them: exact integers throughout."""

from typing import Any

import pytest

from leadersim import from_dict
from sim.kernel.kernel import Kernel
from sim.nodes.clock import BILLION, STOPPED_PPB, WALL_EPOCH_NS, Clock, NodeTimer
from sim.run import build, topology_of
from tests.support.kernel import count_queued_events

PPM = 1_000
S = BILLION


class Bench:
    """A clock, its timers, and when they fired, in true time."""

    def __init__(self, rate_ppb: int = 0) -> None:
        self.kernel = Kernel()
        self.clock = Clock(self.kernel, rate_ppb)
        self.fired: list[tuple[int, str]] = []

    def timer(self, name: str = "t") -> NodeTimer:
        return NodeTimer(
            name, self.kernel, self.clock, lambda: self.fired.append((int(self.kernel.now), name))
        )

    def at(self, time_ns: int, action: Any, *arguments: Any) -> None:
        self.kernel.call_at(time_ns, lambda _: action(*arguments))

    def run(self, until: int = 100 * S) -> list[tuple[int, str]]:
        self.kernel.run(until)
        return self.fired


# Clocks ----------------------------------------------------------------------------------------


@pytest.mark.parametrize("rate_ppb", [0, 100 * PPM, -100 * PPM, 50_000 * PPM, -50_000 * PPM, STOPPED_PPB])
def test_a_clock_advances_at_its_rate(rate_ppb: int) -> None:
    """After t true nanoseconds it shows floor(t * (1 + rate)), without any rounding on the way."""
    bench = Bench(rate_ppb)
    for time_ns in (1, 999, 7 * S + 13):
        bench.kernel.run(time_ns)
        assert time_ns * (BILLION + rate_ppb) // BILLION == bench.clock.now()


def test_a_step_moves_the_wall_clock_only() -> None:
    """The monotonic clock goes on, and the error is what the step made."""
    bench = Bench()
    bench.kernel.run(5 * S)
    bench.clock.step(-2 * S)

    assert bench.clock.now() == 5 * S
    assert bench.clock.wall() == WALL_EPOCH_NS + 3 * S
    assert bench.clock.error_ns() == -2 * S


def test_the_wall_clock_starts_with_its_offset_and_drifts() -> None:
    """10 ms of offset, and 100 ppm of one second."""
    clock = Clock(kernel := Kernel(), 100 * PPM, 10_000_000)
    kernel.run(S)

    assert clock.error_ns() == 10_000_000 + 100_000


def test_a_change_of_rate_never_makes_a_clock_jump() -> None:
    """A clock shows the same time just before and just after any change of its rate."""
    bench = Bench(123_457)
    for step, rate in enumerate((-99, 77_777_777, STOPPED_PPB, -12_345_678, 0, 1), start=1):
        bench.kernel.run(step * S + step)
        before = bench.clock.now()
        bench.clock.set_rate(rate)
        assert before == bench.clock.now()


# Timers ------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("rate_ppb", "true_ns"),
    [
        (0, S),
        (50_000 * PPM, 952_380_953),  # 1 s / 1.05, rounded up
        (-50_000 * PPM, 1_052_631_579),  # 1 s / 0.95, rounded up
        (100 * PPM, 999_900_010),  # 1 s / 1.0001, rounded up
        (S, S // 2),
    ],
)
def test_a_rate_error_moves_timers(rate_ppb: int, true_ns: int) -> None:
    """One local second is the first true nanosecond at which the clock has advanced by it."""
    bench = Bench(rate_ppb)
    bench.timer().set(S)

    assert [(true_ns, "t")] == bench.run()


@pytest.mark.parametrize(("after_ns", "fires_ns"), [(1000 / 3, 334), (-5, 0)])
def test_a_timer_rounds_a_float_up_and_never_fires_in_the_past(after_ns: float, fires_ns: int) -> None:
    """A user's protocol may divide with `/`, or set a deadline that has passed."""
    bench = Bench()
    bench.at(S, bench.timer().set, after_ns)

    assert bench.run() == [(S + fires_ns, "t")]


def test_a_step_moves_no_timer() -> None:
    """Timers run on the monotonic clock."""
    bench = Bench()
    bench.timer().set(S)
    bench.at(S // 2, bench.clock.step, 5 * S)

    assert bench.run() == [(S, "t")]


@pytest.mark.parametrize(
    ("rate_ppb", "true_ns"),
    [(S, 750_000_000), (-S // 2, 1_500_000_000), (0, S), (-S // 5, 1_125_000_000)],
)
def test_a_change_of_rate_moves_timers_that_are_running(rate_ppb: int, true_ns: int) -> None:
    """The second half of the second runs at the new rate."""
    bench = Bench()
    bench.timer().set(S)
    bench.at(S // 2, bench.clock.set_rate, rate_ppb)

    assert [(true_ns, "t")] == bench.run()


def test_a_change_of_rate_rounds_up() -> None:
    """Half a nanosecond is gone when the slow clock becomes right: the other half is not over at once."""
    bench = Bench(-S // 2)
    bench.timer().set(1)
    bench.at(1, bench.clock.set_rate, 0)

    assert bench.run() == [(2, "t")]


def test_a_timer_can_be_set_anew_shortened_and_cancelled() -> None:
    """`set` replaces what was set before, in either direction; `cancel` is harmless when nothing is set."""
    bench = Bench()
    longer, shorter, cancelled, again = (
        bench.timer(name) for name in ("longer", "shorter", "never", "again")
    )
    for timer in (longer, shorter, cancelled, again):
        timer.cancel()
        timer.set(10)
    bench.at(5, longer.set, 10)
    bench.at(5, shorter.set, 2)
    bench.at(5, cancelled.cancel)
    bench.at(5, again.cancel)
    bench.at(6, again.set, 4)

    assert bench.run() == [(7, "shorter"), (10, "again"), (15, "longer")]


def test_a_timer_fires_once_and_may_set_itself() -> None:
    """A heartbeat every 10 ns, three times; a timer of 0 fires at the same instant."""
    bench = Bench()
    beats: list[int] = []

    def beat() -> None:
        beats.append(int(bench.kernel.now))
        if len(beats) < 4:
            timer.set(10 if len(beats) < 3 else 0)

    timer = NodeTimer("beat", bench.kernel, bench.clock, beat)
    timer.set(10)
    bench.run()

    assert beats == [10, 20, 30, 30]


def test_a_shortened_timer_fires_once_although_its_old_entries_are_queued() -> None:
    """Set to the old deadline again, it meets its own stale entry and does not fire twice."""
    bench = Bench()
    timer = bench.timer()
    timer.set(100)
    timer.set(50)
    bench.at(60, timer.set, 40)

    assert bench.run() == [(50, "t"), (100, "t")]


def test_an_outdated_queue_entry_of_a_timer_schedules_no_duplicate() -> None:
    """When the entry of a deadline of the past comes up, the one of today's stays the only one."""
    bench = Bench()
    timer = bench.timer()
    timer.set(100)
    timer.set(50)
    bench.at(60, timer.set, 90)
    bench.kernel.run(120)

    assert count_queued_events(bench.kernel) == 1
    assert bench.run() == [(50, "t"), (150, "t")]


def test_500_resets_leave_one_entry() -> None:
    """An election timer that every heartbeat resets must not fill the queue with dead entries."""
    bench = Bench()
    timer = bench.timer()
    for beat in range(500):
        bench.at(beat, timer.set, 1000)
    bench.kernel.run(500)

    assert count_queued_events(bench.kernel) == 1
    assert bench.run() == [(1499, "t")]


def test_500_resets_of_a_drifting_clock_leave_two_entries_at_most() -> None:
    """Timeouts drawn anew each time, on a clock that is wrong."""
    bench = Bench(-40_000 * PPM)
    timer = bench.timer()
    for beat in range(500):
        bench.at(beat, timer.set, 1000 + beat * 7919 % 300)
    bench.kernel.run(500)

    assert count_queued_events(bench.kernel) <= 2
    assert len(bench.run()) == 1


# Freezing ----------------------------------------------------------------------------------------


def test_a_frozen_clock_fires_nothing_until_it_thaws() -> None:
    """A timer keeps its remaining time while the clock is frozen, and the wall clock stands still."""
    bench = Bench()
    bench.timer("before").set(S)
    bench.at(S // 4, bench.clock.freeze)
    bench.at(S // 2, lambda: bench.timer("during").set(S))
    bench.at(5 * S, lambda: bench.fired.append((bench.clock.now(), "stands")))
    bench.at(10 * S, bench.clock.thaw)

    expected = [(S // 4, "stands"), (10 * S + 3 * S // 4, "before"), (11 * S, "during")]
    assert expected == bench.run()


def test_a_timer_cancelled_during_a_freeze_does_not_fire_after_it() -> None:
    """Frozen timers can be cancelled and shortened."""
    bench = Bench()
    cancelled, shortened = bench.timer("cancelled"), bench.timer("shortened")
    cancelled.set(S)
    shortened.set(S)
    bench.at(S // 2, bench.clock.freeze)
    bench.at(2 * S, cancelled.cancel)
    bench.at(2 * S, shortened.set, 7)
    bench.at(3 * S, bench.clock.thaw)

    assert bench.run() == [(3 * S + 7, "shortened")]


def test_a_second_freeze_and_a_thaw_without_a_freeze_are_harmless() -> None:
    """The rate before the first freeze comes back."""
    bench = Bench(100 * PPM)
    bench.clock.thaw()
    bench.clock.freeze()
    bench.clock.freeze()
    bench.clock.thaw()
    bench.kernel.run(S)

    assert bench.clock.rate_ppb == 100 * PPM
    assert bench.clock.now() == S + 100_000


def test_a_rate_set_during_a_freeze_applies_from_its_end() -> None:
    """A fault or a model may change the rate of a frozen clock."""
    bench = Bench()
    bench.clock.freeze()
    bench.clock.set_rate(500 * PPM)
    bench.kernel.run(S)
    assert bench.clock.now() == 0
    bench.clock.thaw()
    bench.kernel.run(2 * S)

    assert bench.clock.now() == S + 500_000


def test_slewing_comes_on_top_of_the_own_rate() -> None:
    """Slewing survives a change of the rate and a freeze, and restores the clock's own rate when it ends."""
    bench = Bench(100 * PPM)
    bench.clock.slew(-500 * PPM)
    assert bench.clock.rate_ppb == -400 * PPM
    bench.clock.set_rate(200 * PPM)
    assert bench.clock.rate_ppb == -300 * PPM
    bench.clock.freeze()
    bench.clock.slew(0)
    assert (bench.clock.rate_ppb, bench.clock.own_ppb) == (STOPPED_PPB, 200 * PPM)
    bench.clock.thaw()

    assert bench.clock.rate_ppb == 200 * PPM


@pytest.mark.parametrize(("fault", "uptime_s"), [("crash", 7), ("power_off", 2)])
def test_the_monotonic_clock_starts_again_only_if_the_machine_boots(fault: str, uptime_s: int) -> None:
    """The node is back at 5 s of 7 s. Its wall clock runs on in either case."""
    faults = [{"at": "1s", fault: "n1", "for": "4s"}]
    cluster = build(
        topology_of(from_dict({"warm_up": "0s", "duration": "7s", "protocol": "raft", "faults": faults})),
        seed=1,
    )

    cluster.run()

    assert cluster.nodes["n1"].clock.now() == uptime_s * S
    assert cluster.nodes["n1"].clock.wall() == WALL_EPOCH_NS + 7 * S
