"""Sweeps: every combination of scenarios, protocols and varied settings, run with the same seeds.

`grid` builds the configurations. `dispatch` cuts their seeds into chunks and submits them to one of the
`pools`, where `worker` runs them. `store` writes the resulting rows to Parquet files, and `summary` and
`baseline` aggregate them.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Generator, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from heapq import merge
from pathlib import Path
from typing import TYPE_CHECKING, Any

from leadersim.arguments import Overrides, Seeds, Source, checked, seed_list, settings, sources, varied
from leadersim.runner.notebook_progress import progress
from leadersim.sweeps.dispatch import TARGET_S, Dispatch, Finished
from leadersim.sweeps.grid import Configuration, Refused, Span, configurations
from leadersim.sweeps.pools import DaskPool, LocalPool, Pool, cores
from leadersim.sweeps.store import Rows, Store, arrow, gaps
from leadersim.sweeps.worker import ALL_METRICS, CODE, Done, Work, run_chunk
from sim.errors import UserError
from sim.schema.trust import Trusted

if TYPE_CHECKING:
    import pandas as pd

SERIAL_S = 2.0
"""With fewer CPU seconds of work than this, starting worker processes costs more time than it saves."""
PROBE_S = 0.25
"""The CPU seconds for which the first seeds run in this process, to measure the cost of a run."""


@checked
def sweep(
    scenarios: Source | Sequence[Source],
    *,
    seeds: Seeds = 100,
    vary: Mapping[str, Sequence[Any]] | None = None,
    protocols: Sequence[str] = (),
    overrides: Overrides = (),
    out: Path | str | None = None,
    jobs: int | None = None,
    scheduler: str | None = None,
    resume: bool = False,
) -> pd.DataFrame:
    """Run every combination of scenarios, protocols and settings with every seed.

    Args:
        scenarios: One scenario or several. Each is a `Scenario`, the path of a file or a directory, the name
            of a shipped scenario, or a mapping with the keys of a scenario file.
        seeds: The number of seeds, counted from 0, or a list of distinct seeds. All configurations use the
            same ones, so their runs can be compared in pairs.
        vary: The values to try for each setting, such as `{"network.loss": ["0%", "5%"]}`.
        protocols: The names of the protocols to use. The default is each scenario's own.
        overrides: Values to change in all scenarios, such as `{"protocol.nodes": 7}`, as for `load`.
        out: A directory in which to save Parquet files. The table and plot functions can read it.
        jobs: The number of worker processes. The default is one per core. It does not affect the results.
        scheduler: The address or scheduler file of a Dask cluster to use instead of local processes.
        resume: Whether to continue the sweep in `out` and run only what is missing there.

    Returns:
        A data frame with one row per run, ordered by scenario, protocol, varied values and seed.

        - `scenario`, `protocol`: their names.
        - `vary.<path>`: the value of each varied setting, as text.
        - `seed`, `digest`: the seed of the run and the digest of its trace.
        - `verdict`: "pass", "fail", "inconclusive", or "crashed" after a bug in leadersim.
        - `reason`: the first reason why the run did not pass.
        - `violated`: the names of the violated invariants, separated by commas.
        - `error`: the message or traceback, if the run ended with an exception.
        - `duration_s`: the simulated time in seconds.
        - One column for each metric, in the unit that `leadersim show metrics` lists.

    Raises:
        ScenarioError: A scenario or a combination of settings is invalid.
        UserError: An argument is invalid, `out` cannot be used, or the scheduler cannot be reached.
        SweepLost: The scheduler or all of its workers disappeared during the sweep.

    Example:
        >>> import leadersim
        >>> runs = leadersim.sweep("leader-crash-stop", seeds=2, vary={"network.loss": ["0%", "1%"]})
        >>> runs[["vary.network.loss", "seed"]].values.tolist()
        [['0%', 0], ['0%', 1], ['1%', 0], ['1%', 1]]
    """
    import pyarrow as pa

    if resume and out is None:
        raise UserError("sweep(): resume needs out, the directory of the sweep to continue")
    planned = plan(scenarios, seeds=seeds, vary=vary, protocols=protocols, overrides=overrides)
    store = None if out is None else planned.store(Path(out), resume)
    tables: list[pa.Table] = []
    with progress(f"{planned.planned} runs", lambda: sum(map(len, tables)) / planned.planned):
        for batch in run_sweep(planned, store, jobs, scheduler):
            tables.append(arrow("runs", batch.configuration, batch.rows["runs"]))
    frame: pd.DataFrame = pa.concat_tables(tables).to_pandas()
    return frame


def plan(
    scenarios: Source | Sequence[Source],
    *,
    seeds: Seeds,
    vary: Mapping[str, Sequence[Any]] | None = None,
    protocols: Sequence[str] = (),
    overrides: Overrides = (),
    refused: list[Refused] | None = None,
    skipped: list[str] | None = None,
    trusted: Trusted = True,
) -> SweepPlan:
    """Return the plan of a sweep without running it.

    `sweep` describes most arguments, `configurations` describes `refused` and `skipped`, and `leadersim.load`
    describes `trusted`.
    """
    seeds, values, overrides = seed_list(seeds), varied(vary or {}), settings(overrides)
    grid = configurations(sources(scenarios), protocols, values, overrides, refused, skipped, trusted)
    arguments = {
        "scenarios": list(dict.fromkeys(configuration.scenario for configuration in grid)),
        "protocols": list(protocols),
        "vary": values,
        "set": list(overrides),
        "seeds": f"{seeds[0]}..{seeds[-1]}" if isinstance(seeds, range) and seeds.step == 1 else list(seeds),
    }
    return SweepPlan(grid, seeds, arguments)


@dataclass(frozen=True)
class SweepPlan:
    """The configurations and seeds of a sweep. `arguments` holds the user's request as JSON values."""

    configurations: tuple[Configuration, ...]
    seeds: Sequence[int]
    arguments: dict[str, Any]

    @property
    def planned(self) -> int:
        """The number of runs."""
        return len(self.configurations) * len(self.seeds)

    @cached_property
    def identity(self) -> dict[str, Any]:
        """What must be the same for a sweep to be resumed."""
        texts = {configuration.scenario: configuration.text for configuration in self.configurations}
        return {"leadersim": CODE, "arguments": self.arguments, "scenarios": texts}

    def store(self, folder: Path, resume: bool) -> Store:
        """Open and lock the output directory of this sweep."""
        store = Store(folder, self.identity)
        store.open(resume)
        return store


@dataclass(frozen=True, slots=True)
class Batch:
    """The rows of consecutive seeds of one configuration. `fresh` is False if they were read from disk."""

    configuration: Configuration
    rows: Rows
    fresh: bool


def run_sweep(
    plan: SweepPlan,
    store: Store | None = None,
    jobs: int | None = None,
    scheduler: str | None = None,
    metrics: Collection[str] = ALL_METRICS,
) -> Generator[Batch, None, None]:
    """Run what the store lacks, and yield all rows in the order of configurations and seeds.

    Close the iterator to stop the workers early. The store is closed at the end.

    Args:
        plan: What to run.
        store: Where to save the rows, and to find those of an earlier attempt.
        jobs: The number of worker processes, by default one per core. With one job, or little work,
            everything runs in this process.
        scheduler: A Dask scheduler to use instead.
        metrics: The metrics to compute. With a store, all of them are computed.
    """
    needs_main = any(b"__main__" in configuration.payload for configuration in plan.configurations)
    wanted = metrics if store is None else ALL_METRICS

    def work(span: Span) -> Work:
        seeds, payload = plan.seeds[span.start : span.stop], plan.configurations[span.configuration].payload
        return Work(payload, seeds, wanted, tables=store is not None, needs_main=needs_main)

    def keep(span: Span, done: Done) -> None:
        if store is not None:
            store.write(plan.configurations[span.configuration], span, done.rows)

    finished = [] if store is None else store.spans()
    missing = list(gaps(finished, len(plan.configurations), len(plan.seeds)))
    stored = ((span, None) for span in finished)
    try:
        for span, done in merge(
            stored, _fresh(missing, work, keep, jobs, scheduler), key=lambda pair: pair[0]
        ):
            if done is not None:
                yield Batch(plan.configurations[span.configuration], done.rows, fresh=True)
            elif store is not None:
                yield Batch(plan.configurations[span.configuration], store.read(span), fresh=False)
    finally:
        if store is not None:
            store.close()


def _fresh(
    missing: list[Span],
    work: Callable[[Span], Work],
    keep: Callable[[Span, Done], None],
    jobs: int | None,
    scheduler: str | None,
) -> Iterator[Finished]:
    """Run the missing spans. Without a cluster, the first seeds run in this process to measure their cost."""
    if not missing:
        return
    seconds_per_run = TARGET_S
    if scheduler is None:
        first = missing.pop(0)
        done = run_chunk(replace(work(first), budget_s=PROBE_S))
        span, seconds_per_run = replace(first, stop=first.start + done.ran), done.seconds_per_run
        if span.stop < first.stop:
            missing.insert(0, replace(first, start=span.stop))
        keep(span, done)
        yield span, done
    pool = pool_for(scheduler, jobs, seconds_per_run * sum(gap.length for gap in missing))
    try:
        yield from Dispatch(pool, missing, work, seconds_per_run).in_order(keep)
    finally:
        pool.close()


def pool_for(scheduler: str | None, jobs: int | None, work_s: float) -> Pool:
    """Return the pool that suits `work_s` CPU seconds of work."""
    if scheduler is not None:
        return DaskPool(scheduler)
    workers = cores() if jobs is None else jobs
    return Pool() if workers == 1 or work_s < SERIAL_S else LocalPool(workers)
