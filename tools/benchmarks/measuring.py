"""Measurements and their limits. A limit must judge the code, and not the machine or its load.

Each case takes a number of rounds and yields measurements, of which there are three kinds:

- `count`: function calls, events or bytes. They hardly vary, so they may exceed their baseline by 10%.
- `cpu_ratio`: two variants take turns, and the median ratio of their CPU times counts. The same code varies
  by a third, so this fails only at three times its baseline.
- A plain `Measurement` is only printed. That is for wall times, and for whatever else the machine decides.

If a change costs more on purpose, raise the baseline in its commit.
"""

import gc
import resource
import statistics
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass

import psutil


@dataclass(frozen=True, slots=True)
class Measurement:
    """One number, and the most that it may be. Without a limit it is only printed."""

    what: str
    value: float
    limit: float | None = None
    rounds: Sequence[float] = ()  # the value in each round, if it is their median

    @property
    def missed(self) -> bool:
        """Whether the number exceeds its limit."""
        return self.limit is not None and self.value > self.limit


def count(what: str, value: float, baseline: float) -> Measurement:
    """Return a number of calls, events or bytes, which may exceed its baseline by 10%."""
    return Measurement(what, value, 1.1 * baseline)


def cpu_ratio(what: str, value: float, baseline: float) -> Measurement:
    """Return a ratio of two CPU times, which may be three times its baseline."""
    return Measurement(what, value, 3 * baseline)


class Turns:
    """Runs each variant once a round and keeps its seconds; a first round is thrown away."""

    def __init__(
        self,
        variants: Mapping[str, Callable[[], object]],
        rounds: int,
        clock: Callable[[], float] = time.thread_time,
    ) -> None:
        self._seconds: dict[str, list[float]] = {name: [] for name in variants}
        for _ in range(rounds + 1):
            for name, work in variants.items():
                gc.collect()
                start = clock()
                work()
                self._seconds[name].append(clock() - start)

    def ratio(self, variant: str, base: str) -> float:
        """Return the median over the rounds of a variant's time relative to another's."""
        return statistics.median(self.list_ratios(variant, base))

    def list_ratios(self, variant: str, base: str) -> list[float]:
        """Return that ratio for each round."""
        pairs = zip(self._seconds[variant][1:], self._seconds[base][1:], strict=True)
        return [one / other for one, other in pairs]

    def median(self, variant: str) -> float:
        """Return the median seconds of a variant."""
        return statistics.median(self._seconds[variant][1:])


def cpu_of_children() -> float:
    """Return the CPU seconds of the child processes that have ended."""
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


def cpu_with_fork_servers() -> float:
    """Return the CPU seconds of this process, of its children and of their forks."""
    children = psutil.Process().children()
    while any(child.children() for child in children):  # a fork counts only once it has ended
        time.sleep(0.005)
    return time.process_time() + float(sum(sum(child.cpu_times()[:4]) for child in children))
