"""Collects the runs of a sweep as they arrive, and estimates how long the others will take."""

from collections import defaultdict, deque
from collections.abc import Mapping
from dataclasses import replace
from statistics import fmean, median_low
from time import monotonic  # noqa: TID251  it only tells the user how long to wait
from typing import Any

from analysis.results.sweep import Sweep
from analysis.summary.chunks import ChunkedTables
from analysis.verdict.check import ACCEPTED
from leadersim._sweep.grid import Key
from leadersim._sweep.planning import SweepPlan
from leadersim._sweep.running import Batch
from sim.run import read_progress

_RECENT_BATCHES = 15
_START_UP_S = 3.0
"""Until then, most of the time of the first run may have gone into imports."""


class Collector:
    """The runs of a sweep so far, and its `plan`, which may grow until a verdict or a target is decided.

    Args:
        plan: The plan with which the sweep begins.
        jobs: The number of processes that was asked for, if any.
    """

    def __init__(self, plan: SweepPlan, jobs: int | None = None) -> None:
        self.plan = plan
        self.tables = {each.key: ChunkedTables() for each in plan.configurations}
        self.runs = 0
        self.not_passed = 0
        self._jobs = jobs
        self._may_grow = plan.seeds.may_grow
        self._started_s = monotonic()
        self._waits_s: dict[Key, deque[float]] = defaultdict(lambda: deque(maxlen=_RECENT_BATCHES))

    def add(self, batch: Batch) -> None:
        """Keep the rows of a batch."""
        key = batch.configuration.key
        self.tables[key].add(batch.chunk)
        self.runs += batch.chunk.runs
        self.not_passed += sum(verdict not in ACCEPTED for verdict in batch.chunk.column("runs", "verdict"))
        if batch.fresh:
            self._waits_s[key].append(batch.wait_s)

    def replan(self) -> SweepPlan:
        """Add the seeds that the runs so far call for, and return the plan."""
        before = self.plan.planned
        self.plan = self.plan.with_more_seeds(self.tables)
        self._may_grow = self.plan.planned > before
        return self.plan

    def result(self, identity: Mapping[str, Any] | None = None) -> Sweep:
        """Return the sweep so far. If it can grow, it has finished only once `replan` has added no seeds."""
        return replace(self.plan.result(self.tables, identity), _may_grow=self._may_grow)

    def attach_runs(self, error: BaseException, identity: Mapping[str, Any] | None = None) -> None:
        """Keep the runs so far in the exception that has ended the sweep, and say where they are."""
        if not self.runs:
            return
        vars(error)["sweep"] = replace(
            self.plan.result(self.tables, identity), _may_grow=self.plan.seeds.may_grow
        )
        error.add_note(
            f"{self.runs:,} of {self.plan.planned:,} runs had finished. They are in this exception's "
            "attribute `sweep`. To get them in a notebook, run: import sys; partial = sys.last_value.sweep"
        )

    def estimate_waits_s(self) -> dict[Key, float]:
        """Return how long the missing runs of each configuration will take. Another thread may call this.

        The result is empty until that is known. A configuration without runs is taken to simulate a second
        as fast as the others do.
        """
        lengths_ns = {row.key: row.scenario.duration_ns for row in self.plan.configurations}
        per_run_s = {key: median_low(waits.copy()) for key, waits in self._waits_s.copy().items() if waits}
        elapsed_s = monotonic() - self._started_s
        if per_run_s:
            per_ns_s = fmean(wait_s / lengths_ns[key] for key, wait_s in per_run_s.items())
        elif elapsed_s > _START_UP_S and (share := read_progress()):
            first_ns = next(iter(lengths_ns.values()))
            per_ns_s = elapsed_s / share / self.plan.count_workers(self._jobs) / first_ns
        else:
            return {}
        waits_s = {}
        for key, count in self.plan.seeds.counts.items():
            missing = count - self.tables[key].count("runs")
            waits_s[key] = missing * per_run_s.get(key, per_ns_s * lengths_ns[key])
        return waits_s
