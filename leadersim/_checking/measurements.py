"""Measures configurations on all cores, each question once, and names the resulting figures."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from concurrent.futures import BrokenExecutor, as_completed
from typing import Any, NamedTuple

from analysis.measures.distribution import Distribution
from leadersim._checking import battery
from leadersim._checking.battery import PROBES, SUSPECTS, Kind, Limit
from leadersim._checking.systems.base import System
from leadersim._sweeps.pools import LocalPool, cores
from leadersim.errors import SweepLost
from protocols.api import SECOND

Question = tuple[Any, ...]
"""A function of `battery` or `databases.grid`, followed by its arguments."""
ALIKE_RUNS = 30
"""Two ways to lose the leader that take exactly as long in this many runs are measured only once."""
STATISTICS = ("p50", "p99", "max")
LIMITS: dict[str, Kind] = {"survives": "survives", "no_split_brain": "stale"}
TIMES = ("failover_time", "graceful_stop")


class Figure(NamedTuple):
    """A time in seconds or a number of writes, and its text. A `censored` one is a lower bound."""

    value: float
    censored: bool
    text: str


def figure_names(system: System) -> list[str]:
    """Return the figures that requirements and comparisons can name, such as `survives.pause`."""
    sized = [probe for probe in battery.probes(system) if probe.noun and not probe.is_drift]
    times = [f"{group}.{statistic}" for group in TIMES for statistic in STATISTICS]
    return times + [
        f"{group}.{probe.name}"
        for group, kind in LIMITS.items()
        for probe in sized
        if kind in battery.kinds(system, probe)
    ]


def size_text(name: str, size: int) -> str:
    """Return the size of a probe without rounding it, because that could move a limit to its wrong side."""
    return f"{size} %" if PROBES[name].is_drift else f"{size / SECOND:g} s"


def _answer(question: Question) -> Any:
    function: Callable[..., Any] = question[0]
    return function(*question[1:])


class Measurements:
    """The answers so far. Call `close` to end the worker processes.

    Attributes:
        asked: The number of questions so far, for showing progress.
        answers: The answers by question.
    """

    def __init__(self, jobs: int | None = None) -> None:
        self.asked = 0
        self.answers: dict[Question, Any] = {}
        self._workers = jobs or cores()
        self._pool: LocalPool | None = None

    def close(self) -> None:
        """End the worker processes. Later questions are answered in this process."""
        if self._pool is not None:
            self._pool.close()
        self._pool, self._workers = None, 1

    def ask(self, questions: Iterable[Question]) -> None:
        """Answer those of the questions that are new, in parallel."""
        new = [question for question in dict.fromkeys(questions) if question not in self.answers]
        self.asked += len(new)
        if min(self._workers, len(new)) < 2:
            for question in new:
                self.answers[question] = _answer(question)
            return
        self._pool = self._pool or LocalPool(self._workers)
        try:
            futures = {self._pool.call(_answer, question): question for question in new}
            for future in as_completed(futures):
                self.answers[futures[future]] = future.result()
        except BrokenExecutor as error:
            raise SweepLost("a worker process died; try again with fewer --jobs") from error

    def _question(self, system: System, name: str, kind: Kind | None, reach_ns: int = 0) -> Question:
        if name == battery.probes(system)[0].name:
            return battery.failover, system, name
        by_seed = self.failover(system).by_seed
        if kind is None:
            return (
                battery.failover,
                system,
                name,
                tuple(time for (time,) in by_seed.values())[:ALIKE_RUNS],
            )
        suspects = sorted(by_seed, key=by_seed.__getitem__, reverse=kind == "always")[:SUSPECTS]
        return battery.limit, system, name, kind, tuple(suspects), reach_ns

    def _get(self, question: Question) -> Any:
        self.ask([question])
        return self.answers[question]

    def prepare(self, whole: Iterable[System], figures: Iterable[tuple[System, str]] = ()) -> None:
        """Measure the whole battery for some configurations and single figures for others, in parallel."""
        wanted = [
            (system, probe.name, kind)
            for system in whole
            for probe in battery.probes(system)
            for kind in battery.kinds(system, probe) or [None] * (not probe.noun)
        ]
        wanted += [(system, *_source(system, name)) for system, name in figures]
        self.ask(self._question(system, battery.probes(system)[0].name, None) for system, _, _ in wanted)
        self.ask(self._question(*each) for each in wanted if self.is_stable(each[0]))

    def is_stable(self, system: System) -> bool:
        """Return whether nine runs in ten kept their first leader until the fault."""
        return self.failover(system).runs == battery.FAILOVER_RUNS

    def failover(self, system: System, name: str = "") -> Distribution:
        """Return the failover times after a probe, by default after the death of the leader."""
        probe = PROBES[name] if name else battery.probes(system)[0]
        times = self._get(self._question(system, probe.name, None)) or self.failover(system)
        return Distribution(probe.label.format(system.coordinator), times.unit, times.by_seed)

    def limit(self, system: System, name: str, kind: Kind, reach_ns: int = 0) -> Limit:
        """Return a limit. The search is extended to `reach_ns` if it ends below that without a result."""
        found: Limit = self._get(self._question(system, name, kind))
        if found.seed is None and found.size < reach_ns:
            found = self._get(self._question(system, name, kind, reach_ns))
        return found

    def figure(self, system: System, name: str, reach_ns: int = 0) -> Figure | None:
        """Return one of `figure_names`, or None if the configuration has no stable leader."""
        probe, kind = _source(system, name)
        if not self.is_stable(system):
            return None
        if kind is None:
            times = self.failover(system, probe)
            observed = times.percentile(name.partition(".")[2])
            return observed and Figure(*observed, times.format(observed))
        size, _, seed = self.limit(system, probe, kind, reach_ns)
        return Figure(size / SECOND, seed is None, "at least " * (seed is None) + size_text(probe, size))


def _source(system: System, figure: str) -> tuple[str, Kind | None]:
    """Return the probe and the kind of limit that a figure comes from."""
    group, _, name = figure.partition(".")
    if group in LIMITS:
        return name, LIMITS[group]
    return battery.probes(system)[0].name if group == "failover_time" else group, None
