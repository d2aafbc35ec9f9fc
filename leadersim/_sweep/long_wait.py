"""Tells a user who has long to wait what takes the time, and what would shorten it."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from threading import Event, Thread

from analysis.formatting import format_count
from analysis.verdict.phase_doubts import SHARED_TIMING
from leadersim._run.waiting_user import tell_waiting_user
from leadersim._sweep.collector import Collector
from leadersim._sweep.grid import Configuration
from protocols.api import SECOND
from sim.syntax.quantities import write_duration
from sim.trace.wording import join_words

LONG_S = 30
FIRST_LOOK_S = 2.0
"""By then, a cheap scenario has shown that only its first run was slow."""
_LOOK_EVERY_S = 0.5
_BUSY_PER_SECOND = 5
"""From this rate, a workload has more events than the heartbeats of a usual cluster."""


@contextmanager
def explaining_long_wait(collector: Collector) -> Iterator[None]:
    """While a block collects runs, say one line as soon as more than `LONG_S` are left."""
    say = tell_waiting_user.get()
    if say is None:
        yield
        return
    finished = Event()
    thread = Thread(target=_watch, args=(collector, say, finished), daemon=True)
    thread.start()
    try:
        yield
    finally:
        finished.set()
        thread.join()


def _watch(collector: Collector, say: Callable[[str], None], finished: Event) -> None:
    pause_s = FIRST_LOOK_S
    while not finished.wait(pause_s):
        pause_s = _LOOK_EVERY_S
        waits_s = collector.estimate_waits_s()
        left_s = sum(waits_s.values())
        if left_s > LONG_S:
            slowest = max(collector.plan.configurations, key=lambda row: waits_s[row.key])
            say(describe_wait(left_s, collector.plan.planned - collector.runs, slowest))
            return


def describe_wait(left_s: float, runs: int, slowest: Configuration) -> str:
    """Return how long some runs will take and why, given the configuration with the largest share."""
    scenario = slowest.scenario
    cost = f"A run of the scenario {scenario.name} simulates {write_duration(scenario.duration_ns)}"
    remedies = []
    interval_ns = getattr(scenario.workload.parameters, "rate", None) if scenario.workload else None
    if isinstance(interval_ns, int) and 0 < _BUSY_PER_SECOND * interval_ns <= SECOND:
        cost += f" with {SECOND / interval_ns:,.0f} requests a second"
        remedies.append("a lower `workload.rate`")
    if any(notice.code == SHARED_TIMING for notice in slowest.notices):
        cost += ", and is repeated because a later fault has a fixed time"
        remedies.append("a range of times for that fault")
    if scenario.occurs:  # its runs are as long as its faults
        remedies += ["fewer incidents", "fewer designs"]
    else:
        remedies.append("a shorter `duration`")
    has_percentile = any(each.percentile for each in scenario.expect)
    remedies.append("a lower percentile" if has_percentile else "fewer seeds")

    left = f"{round(left_s / 10) * 10} s" if left_s < 100 else f"{left_s / 60:,.0f} min"
    return (
        f"{format_count(runs, 'more run')} will take about {left}. {cost}. "
        f"To wait less, use {join_words(remedies, 'or')}."
    )
