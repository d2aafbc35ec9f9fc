"""Many runs: scenarios x protocols x values under the same seeds, on many cores or machines.

    from leadersim.sweeps import sweep
    runs = sweep("leader-crash", seeds=range(100), vary={"network.loss": ["0%", "5%"]})

A DataFrame with a row per run comes back; with `out`, a directory of Parquet files is left too.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Collection, Generator, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from heapq import merge
from pathlib import Path
from typing import TYPE_CHECKING, Any

from leadersim.runner.notebook_progress import progress
from leadersim.sweeps.dispatch import TARGET_S, Dispatch, Finished
from leadersim.sweeps.grid import Configuration, Refused, Source, Span, configurations
from leadersim.sweeps.pools import DaskPool, LocalPool, Pool, cores
from leadersim.sweeps.store import Rows, Store, arrow, gaps
from leadersim.sweeps.worker import CODE, EVERYTHING, Done, Work, run_chunk
from sim.errors import UserError
from sim.schema.trust import Trusted

if TYPE_CHECKING:
    import pandas as pd

SERIAL_S = 2.0
"""Below so much work, worker processes take longer to start than they save."""
PROBE_S = 0.25


def sweep(
    scenarios: Source | Sequence[Source],
    *,
    seeds: Sequence[int] = range(100),
    vary: Mapping[str, Sequence[Any]] | None = None,
    protocols: Sequence[str] = (),
    overrides: Sequence[str] = (),
    out: Path | str | None = None,
    jobs: int | None = None,
    scheduler: str | None = None,
    resume: bool = False,
) -> pd.DataFrame:
    """Run every combination under every seed; return one row per run, in that order.

    Columns: scenario, protocol, `vary.<path>` for each varied path, seed, digest, verdict ("pass",
    "fail", "inconclusive", or "crashed" by a bug of leadersim), reason, violated, error, and every
    metric of `leadersim show metrics` in its unit (seconds, shares, counts).

    `out` also leaves Parquet files there; with `resume`, only what is missing in it is run. `jobs` is
    the number of processes, `scheduler` the address or file of a Dask scheduler to use instead.

    Raises:
        ScenarioError: a scenario, or a combination, is not valid.
        UserError: nothing to run, `out` cannot be used, the scheduler cannot be reached.
        SweepLost: the scheduler, or all of its workers, went away in the middle.
    """
    import pyarrow as pa

    ready = plan(scenarios, seeds=seeds, vary=vary, protocols=protocols, overrides=overrides)
    store = None if out is None else ready.store(Path(out), resume)
    tables: list[pa.Table] = []
    with progress(f"{ready.planned} runs", lambda: sum(map(len, tables)) / ready.planned):
        for batch in run_sweep(ready, store, jobs, scheduler):
            tables.append(arrow("runs", batch.configuration, batch.rows["runs"]))
    frame: pd.DataFrame = pa.concat_tables(tables).to_pandas()
    return frame


def plan(
    scenarios: Source | Sequence[Source],
    *,
    seeds: Sequence[int],
    vary: Mapping[str, Sequence[Any]] | None = None,
    protocols: Sequence[str] = (),
    overrides: Sequence[str] = (),
    refused: list[Refused] | None = None,
    skipped: list[str] | None = None,
    trusted: Trusted = True,
) -> SweepPlan:
    """Return what would be run; see `sweep`, and `leadersim.load` for `trusted`.

    `refused` and `skipped` get what cannot be run, as `configurations` says.
    """
    sources = [scenarios] if isinstance(scenarios, str | Path | Mapping) else list(scenarios)
    if not seeds or (not isinstance(seeds, range) and len(set(seeds)) < len(seeds)):
        raise UserError("expected seeds, each once")
    # A value is written as --set takes it: JSON is YAML.
    values = {
        path: [each if isinstance(each, str) else json.dumps(each) for each in listed]
        for path, listed in (vary or {}).items()
    }
    found = configurations(sources, protocols, values, overrides, refused, skipped, trusted)
    asked = {
        "scenarios": list(dict.fromkeys(configuration.scenario for configuration in found)),
        "protocols": list(protocols),
        "vary": values,
        "set": list(overrides),
        "seeds": f"{seeds[0]}..{seeds[-1]}" if isinstance(seeds, range) else list(seeds),
    }
    return SweepPlan(found, seeds, asked)


@dataclass(frozen=True)
class SweepPlan:
    """Configurations under the same seeds. `arguments` are what the user asked for, as JSON has it."""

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
        """Return the directory of this sweep, opened."""
        store = Store(folder, self.identity)
        store.open(resume)
        return store


@dataclass(frozen=True, slots=True)
class Batch:
    """Rows of consecutive seeds of one configuration; `fresh` if they were run now."""

    configuration: Configuration
    rows: Rows
    fresh: bool


def run_sweep(
    plan: SweepPlan,
    store: Store | None = None,
    jobs: int | None = None,
    scheduler: str | None = None,
    metrics: Collection[str] = EVERYTHING,
) -> Generator[Batch, None, None]:
    """Run what is missing and yield everything, in the order of configurations and seeds.

    `jobs` processes at once, by default one per core; in this process if one is asked for, or if there
    is little to do. `scheduler` is that of a Dask cluster to use instead. Rows have these `metrics`, and all
    of them where a `store` keeps the rows. Close the iterator to end the workers.
    In the end the `store` is closed.
    """
    needs_main = any(b"__main__" in configuration.payload for configuration in plan.configurations)
    wanted = metrics if store is None else EVERYTHING

    def work(span: Span) -> Work:
        seeds, payload = plan.seeds[span.start : span.stop], plan.configurations[span.configuration].payload
        return Work(payload, seeds, wanted, tables=store is not None, needs_main=needs_main)

    def keep(span: Span, done: Done) -> None:
        if store is not None:
            store.write(plan.configurations[span.configuration], span, done.rows)

    finished = [] if store is None else store.spans()
    missing = list(gaps(finished, len(plan.configurations), len(plan.seeds)))
    old = ((span, None) for span in finished)
    try:
        for span, done in merge(old, _fresh(missing, work, keep, jobs, scheduler), key=lambda each: each[0]):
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
    """Run what is missing. Without a cluster the first seeds run here, to see what a run costs."""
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
    pool = pool_for(scheduler, jobs, seconds_per_run * sum(each.length for each in missing))
    try:
        yield from Dispatch(pool, missing, work, seconds_per_run).in_order(keep)
    finally:
        pool.close()


def pool_for(scheduler: str | None, jobs: int | None, work_s: float) -> Pool:
    """Return where so many CPU seconds of work are done best."""
    if scheduler is not None:
        return DaskPool(scheduler)
    workers = cores() if jobs is None else jobs
    return Pool() if workers == 1 or work_s < SERIAL_S else LocalPool(workers)
