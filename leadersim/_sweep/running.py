"""Runs the plan of a sweep in batches."""

from bisect import bisect
from collections.abc import Callable, Collection, Generator, Iterator, Mapping, Sequence
from contextlib import ExitStack, closing
from dataclasses import dataclass, replace
from functools import partial
from heapq import merge
from itertools import chain
from math import inf

from analysis.saved.parts import Span
from analysis.saved.store import SweepStore, gaps
from analysis.summary.chunks import Chunk, ChunkedTables
from leadersim._run.loading import from_dict
from leadersim._sweep.dispatch import TARGET_S, Dispatch, Finished
from leadersim._sweep.grid import Configuration
from leadersim._sweep.placement import Placement, call_in_new_process
from leadersim._sweep.planning import (
    SweepPlan,
)
from leadersim._sweep.pool_choice import pool_for
from leadersim._sweep.pools import Pool
from leadersim._sweep.user_code import UserCode
from leadersim._sweep.worker import (
    ALL_METRICS,
    ChunkResult,
    Work,
    make_payload,
    rows_of_seed,
    run_chunk,
)

PROBE_S = 0.25
"""The CPU seconds for which the first seeds run in this process, to measure the cost of a run."""
PACKED_RUNS_MIN = 2_000
PACKED_SEEDS_MIN = 10
"""A sweep packs its rows into Arrow columns if it has at least this many runs, and this many seeds.

With fewer runs, packing saves less memory than Arrow and pandas themselves take in each worker. With fewer
seeds, the chunks are too small to compress, because each belongs to one configuration.
"""


@dataclass(frozen=True, slots=True)
class Batch:
    """The rows of consecutive seeds of one configuration. `fresh` is False if they were read from disk."""

    configuration: Configuration
    chunk: Chunk
    fresh: bool


class Collector:
    """The runs of a sweep so far, and its `plan`, which grows until a target is decided."""

    def __init__(self, plan: SweepPlan) -> None:
        self.plan = plan
        self.tables = {each.key: ChunkedTables() for each in plan.configurations}
        self.runs = 0

    def add(self, batch: Batch) -> None:
        """Keep the rows of a batch."""
        self.tables[batch.configuration.key].add(batch.chunk)
        self.runs += batch.chunk.runs

    def replan(self) -> SweepPlan:
        """Add the seeds that the runs so far call for, and return the plan."""
        self.plan = self.plan.with_more_seeds(self.tables)
        return self.plan


def run_sweep(
    plan: SweepPlan,
    store: SweepStore | None = None,
    jobs: int | None = None,
    scheduler: str | None = None,
    metrics: Collection[str] = ALL_METRICS,
    replan: Callable[[], SweepPlan] | None = None,
) -> Generator[Batch]:
    """Run what the store lacks, and yield all rows in the order of configurations and seeds.

    Close the iterator to stop the workers early. However it ends, the finished runs are saved, and the store
    is closed.

    Args:
        plan: What to run.
        store: Where to save the rows, and to find those of an earlier attempt.
        jobs: The number of worker processes, as for `sweep`.
        scheduler: A Dask scheduler to use instead.
        metrics: The metrics to compute. With a store, or by default, all metrics and tables are computed.
        replan: Is called when all rows have been yielded. If its plan has more seeds, those run next.
    """
    try:
        with _Simulator(plan, store, jobs, scheduler, ALL_METRICS if store else metrics) as simulator:
            yield from _run_first_round(plan, store, simulator)
            while replan is not None and (larger := replan()).planned > plan.planned:
                added = list(gaps(_list_spans(plan), _list_spans(larger)))
                plan = larger
                if store is not None:
                    store.extend(plan.describe())
                for span, done in simulator.run(added):
                    yield Batch(plan.configurations[span.configuration], done.chunk, fresh=True)
    finally:
        if store is not None:
            with closing(store):
                store.flush()


def _run_first_round(plan: SweepPlan, store: SweepStore | None, simulator: _Simulator) -> Iterator[Batch]:
    finished = [] if store is None else store.spans()
    missing = list(gaps(finished, _list_spans(plan)))
    # `merge` waits for the first new runs, so the saved ones before them are yielded without it.
    before_missing = bisect(finished, missing[0]) if missing else len(finished)
    stored = [(span, None) for span in finished]
    later = merge(stored[before_missing:], simulator.run(missing), key=lambda pair: pair[0])
    for span, done in chain(stored[:before_missing], later):
        if done is not None:
            yield Batch(plan.configurations[span.configuration], done.chunk, fresh=True)
        elif store is not None:
            yield Batch(plan.configurations[span.configuration], store.read(span), fresh=False)


def _list_spans(plan: SweepPlan) -> list[Span]:
    return [Span(index, 0, plan.count_seeds(each)) for index, each in enumerate(plan.configurations)]


def _make_payloads(plan: SweepPlan, placement: Placement) -> list[bytes]:
    """Return the pickled scenario of each configuration."""
    scenarios = [configuration.scenario for configuration in plan.configurations]
    if placement is not Placement.WORKERS:
        return [make_payload(scenario) for scenario in scenarios]
    # A loaded scenario holds the protocol's default settings, and those must come from the saved files too.
    written = [scenario.as_dict() for scenario in scenarios]
    return call_in_new_process(partial(_load_payloads, written), UserCode.of(plan.uses))


def _load_payloads(scenarios: Sequence[Mapping[str, object]]) -> list[bytes]:
    return [make_payload(from_dict(scenario)) for scenario in scenarios]


class _Simulator(ExitStack):
    """Runs spans of a plan, and saves them. Once it has started workers, it keeps them until it is closed."""

    def __init__(
        self,
        plan: SweepPlan,
        store: SweepStore | None,
        jobs: int | None,
        scheduler: str | None,
        metrics: Collection[str],
    ) -> None:
        super().__init__()
        placement = plan.choose_placement(jobs, scheduler)
        self._plan = plan
        self._store = store
        self._metrics = metrics
        self._payloads = _make_payloads(plan, placement)
        self._may_run_here = scheduler is None and placement is not Placement.WORKERS
        self._workers: Pool | None = None
        if placement is Placement.CALLER:
            self._start_pool = partial(pool_for, scheduler, 1)
        else:
            self._start_pool = partial(
                pool_for, scheduler, jobs, uses=plan.uses
            )  # which pickles the measures

    def run(self, missing: list[Span]) -> Iterator[Finished]:
        """Run the spans. If allowed, the first seeds run here, to see whether workers will pay off."""
        if not missing:
            return
        seconds_per_run = TARGET_S
        work_s = inf
        if self._may_run_here:
            first = missing.pop(0)
            done = run_chunk(replace(self._make_work(first), budget_s=PROBE_S))
            span = replace(first, stop=first.start + done.chunk.runs)
            seconds_per_run = done.seconds_per_run
            if span.stop < first.stop:
                missing.insert(0, replace(first, start=span.stop))
            self._keep(span, done)
            yield span, done
            work_s = seconds_per_run * sum(gap.length for gap in missing)
        pool = self._workers or self.enter_context(self._start_pool(work_s))
        if type(pool) is not Pool:
            self._workers = pool
        yield from Dispatch(pool, missing, self._make_work, seconds_per_run).in_order(self._keep)

    def _make_work(self, span: Span) -> Work:
        plan = self._plan
        configuration = plan.configurations[span.configuration]
        measure = partial(plan.measures.apply, configuration.name) if plan.measures.functions else None
        return Work(
            self._payloads[span.configuration],
            plan.seeds[span.start : span.stop],
            partial(rows_of_seed, metrics=self._metrics, measure=measure),
            packs=plan.planned >= PACKED_RUNS_MIN and plan.count_seeds(configuration) >= PACKED_SEEDS_MIN,
        )

    def _keep(self, span: Span, done: ChunkResult) -> None:
        if self._store is not None:
            self._store.add(span, done.chunk, done.seconds_per_run)
