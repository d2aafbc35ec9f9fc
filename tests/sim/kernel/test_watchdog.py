"""The watchdog names the head of an endless loop, and leaves everything else alone."""

import inspect
import signal
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import pytest

from sim.kernel.watchdog import EndlessLoop, Watchdog, remember_loops, watch_for_loops
from tests.support.loops import impatient  # noqa: F401

pytestmark = pytest.mark.usefixtures("impatient")


def _compute(seconds: float = 0.3) -> None:
    end_s = time.process_time() + seconds
    while time.process_time() < end_s:
        pass


def _with_callee() -> None:
    while True:  # endless
        _compute(0.005)


def _between_other_loops() -> None:
    for turn in range(3):
        while turn == 1:  # endless
            for _ in range(1000):
                pass


def _one_line() -> None:
    while True: pass  # endless  # noqa: E701  # fmt: skip


def _appending() -> None:
    items = [0]
    for item in items:  # endless
        items.append(item)


def _catching_inside() -> None:
    while True:  # endless
        try:
            _compute(0.001)
        except BaseException:
            continue


def _catching_outside() -> None:
    with suppress(BaseException):
        while True:  # endless
            pass


@pytest.mark.parametrize(
    "handler",
    [_with_callee, _between_other_loops, _one_line, _appending, _catching_inside, _catching_outside],
)
def test_the_head_of_the_loop_is_named(handler: Callable[[], None], monkeypatch: pytest.MonkeyPatch) -> None:
    """The second time needs no patience."""
    lines, first = inspect.getsourcelines(handler)
    line = first + ["# endless" in each for each in lines].index(True)
    hooks = sys.gettrace(), sys.getprofile()

    loops: dict[tuple[str, str], int] = {}
    for _ in range(2):
        with (
            remember_loops(loops),
            pytest.raises(EndlessLoop, match=f"watchdog.py:{line} in {handler.__name__}"),
            watch_for_loops(int),
        ):
            handler()
        monkeypatch.setattr(Watchdog, "patience_s", 1e6)

    assert (sys.gettrace(), sys.getprofile()) == hooks
    assert signal.getitimer(signal.ITIMER_PROF)[0] == 0


def test_the_outer_block_is_watched_after_an_inner_one() -> None:
    """The inner one makes progress."""
    with watch_for_loops(int):
        with watch_for_loops(time.process_time):
            _compute()
        with pytest.raises(EndlessLoop):
            _compute(5)


def test_waiting_and_many_short_calls_are_no_loop() -> None:
    """On a busy machine time passes without CPU time, and all nodes start at one instant."""
    with watch_for_loops(int):
        for _ in range(30):
            time.sleep(0.01)
        list(map(_compute, [0.02] * 15))


def test_a_debugger_is_left_alone() -> None:
    """Some of them poll at a breakpoint."""
    tracer = sys.gettrace()
    try:
        with watch_for_loops(int):
            sys.settrace(lambda *_: None)
            _compute()
    finally:
        sys.settrace(tracer)


@pytest.mark.slow
def test_code_runs_unwatched_where_no_signal_arrives(monkeypatch: pytest.MonkeyPatch) -> None:
    """No signal arrives in other threads than the main one, or on Windows."""
    with ThreadPoolExecutor() as threads:
        threads.submit(watch_for_loops(int)(_compute)).result()
    monkeypatch.delattr(signal, "setitimer")
    with watch_for_loops(int):
        _compute()


def test_a_loop_that_was_endless_once_may_be_long_later(monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(EndlessLoop), watch_for_loops(int):
        _compute(5)
    monkeypatch.setattr(Watchdog, "patience_s", 1e6)
    with watch_for_loops(int):
        _compute()
