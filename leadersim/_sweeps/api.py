"""Sweeps: every combination of scenarios, protocols and varied settings, run with the same seeds.

`grid` builds the configurations. `dispatch` cuts their seeds into chunks and submits them to one of the
`pools`, where `worker` runs them. `store` writes the resulting rows to Parquet files, and `baseline`
compares them with earlier ones.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Collection, Generator, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from heapq import merge
from pathlib import Path
from typing import Any

from analysis.summary.comparison import Purpose
from analysis.summary.summary import SUMMARY_METRICS
from analysis.sweep import Sweep
from leadersim._arguments import Overrides, Seeds, Source, checked, seed_list, settings, sources, varied
from leadersim._runner.notebook_progress import progress
from leadersim._runner.single import run
from leadersim._sweeps.dispatch import TARGET_S, Dispatch, Finished
from leadersim._sweeps.grid import Configuration, Refused, Span, configurations
from leadersim._sweeps.pools import pool_for
from leadersim._sweeps.store import Rows, Store, gaps
from leadersim._sweeps.user_code import UserCode
from leadersim._sweeps.worker import ALL_METRICS, CODE, Done, Work, run_chunk
from sim.errors import UserError
from sim.schema.trust import Trusted

WITHOUT_CONDITIONS = ("preconditions=[]", "expect={}")
"""With these overrides `compare` drops the conditions, which were written for the scenario's protocol."""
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
) -> Sweep:
    """Run every combination of scenarios, protocols and settings with every seed, like `run --seeds`.

    Args:
        scenarios: One scenario or several. Each is a `Scenario`, the path of a file or a directory, the name
            of a shipped scenario, or a mapping with the keys of a scenario file.
        seeds: The number of seeds, counted from 0, or a list of distinct seeds. All configurations use the
            same ones, so their runs can be compared in pairs.
        vary: The values to try for each setting, such as `{"network.loss": ["0%", "5%"]}`.
        protocols: The names of the protocols to use. The default is each scenario's own.
        overrides: Values to change in all scenarios, such as `{"protocol.nodes": 7}`, as for `load`.
        out: A directory in which to save Parquet files. `leadersim.read` loads it.
        jobs: The number of worker processes. The default is one per core. It does not affect the results.
        scheduler: The address or scheduler file of a Dask cluster to use instead of local processes.
        resume: Whether to continue the sweep in `out` and run only what is missing there.

    Returns:
        The result, with its `summary` and with DataFrames such as `runs` and `outages`.

    Raises:
        ScenarioError: A scenario or a combination of settings is invalid.
        UserError: An argument is invalid, `out` cannot be used, or the scheduler cannot be reached.
        SweepLost: The scheduler or all of its workers disappeared during the sweep.

    Example:
        >>> import leadersim
        >>> runs = leadersim.sweep("leader-crash-stop", seeds=2, vary={"network.loss": ["0%", "1%"]}).runs
        >>> runs[["vary.network.loss", "seed"]].values.tolist()
        [['0%', 0], ['0%', 1], ['1%', 0], ['1%', 1]]
    """
    planned = plan(scenarios, seeds=seeds, vary=vary, protocols=protocols, overrides=overrides)
    return _run(planned, out, jobs, scheduler, resume)


@checked
def compare(
    scenarios: Source | Sequence[Source],
    protocols: Sequence[str],
    *,
    seeds: Seeds = 100,
    vary: Mapping[str, Sequence[Any]] | None = None,
    overrides: Overrides = (),
    out: Path | str | None = None,
    jobs: int | None = None,
    scheduler: str | None = None,
    resume: bool = False,
) -> Sweep:
    """Run several protocols under the same faults and seeds, and rank them by downtime, like `compare`.

    Settings that a protocol does not have are left out, as are the scenario's `expect:` and `preconditions:`.
    Only protocols that pass and recover in every run are ranked.

    Args:
        scenarios: One scenario or several, as for `sweep`.
        protocols: The names of two or more protocols.
        seeds: As for `sweep`.
        vary: As for `sweep`. The protocols are ranked for each combination of values.
        overrides: As for `sweep`.
        out: As for `sweep`.
        jobs: As for `sweep`.
        scheduler: As for `sweep`.
        resume: As for `sweep`.

    Returns:
        The result. Its `summary` is a `Comparison`, whose `best` lists the winner, those that tie, or none.

    Raises:
        ScenarioError: A scenario is invalid with one of the protocols.
        UserError: There are fewer than two protocols, or another argument is invalid.
        SweepLost: The scheduler or all of its workers disappeared.

    Example:
        >>> import leadersim
        >>> result = leadersim.compare("answer-leader-crash", ["raft", "kubernetes"], seeds=5)
        >>> result.summary.best[0].protocol
        'raft'
    """
    if len(protocols) < 2:
        raise UserError("compare(): expected two or more protocols")
    overrides = (*WITHOUT_CONDITIONS, *overrides)
    planned = plan(scenarios, seeds=seeds, vary=vary, protocols=protocols, overrides=overrides)
    return _run(planned, out, jobs, scheduler, resume, "compare")


@checked
def tune(
    scenario: Source,
    vary: Mapping[str, Sequence[Any]],
    *,
    minimise: str = "downtime",
    seeds: Seeds = 100,
    protocols: Sequence[str] = (),
    overrides: Overrides = (),
    out: Path | str | None = None,
    jobs: int | None = None,
    scheduler: str | None = None,
    resume: bool = False,
) -> Sweep:
    """Search a grid of settings for the best one that passes and recovers in every run, like `tune`.

    State constraints under `expect:` in the scenario. A recommendation needs at least 100 seeds. Combinations
    of values that the protocol refuses are left out, with a notice.

    Args:
        scenario: One scenario, as for `sweep`.
        vary: The values to try for each setting, such as `{"protocol.lease_duration": ["15s", "30s"]}`.
        minimise: The metric whose mean is minimised.
        seeds: As for `sweep`.
        protocols: As for `sweep`.
        overrides: As for `sweep`.
        out: As for `sweep`.
        jobs: As for `sweep`.
        scheduler: As for `sweep`.
        resume: As for `sweep`.

    Returns:
        The result. Its `summary` is a `Comparison`, whose `best` lists the recommended configuration, those
        that tie, or none.

    Raises:
        ScenarioError: The scenario is invalid with every combination of values.
        UserError: An argument is invalid.
        SweepLost: The scheduler or all of its workers disappeared.

    Example:
        >>> import leadersim
        >>> result = leadersim.tune("leader-crash-stop", {"protocol.nodes": [3, 5]}, seeds=2)
        >>> result.summary.headline
        'No recommendation from 2 runs; it needs 100 (--seeds).'
    """
    if not vary:
        raise UserError("tune(): expected values to try, such as vary={'protocol.nodes': [3, 5]}")
    refused: list[Refused] = []
    planned = plan(
        scenario, seeds=seeds, vary=vary, protocols=protocols, overrides=overrides, refused=refused
    )
    planned.check_tunable(minimise)
    for _, values, reason in refused:
        logging.getLogger("leadersim").warning("refused %s: %s", ", ".join(settings(values)), reason)
    return _run(planned, out, jobs, scheduler, resume, "tune", minimise)


def _run(
    planned: SweepPlan,
    out: Path | str | None,
    jobs: int | None,
    scheduler: str | None,
    resume: bool,
    purpose: Purpose = "sweep",
    goal: str = "downtime",
) -> Sweep:
    """Run a sweep, and keep the rows of all tables."""
    if resume and out is None:
        raise UserError("resume needs out, the directory of the sweep to continue")
    store = None if out is None else planned.store(Path(out), resume, purpose, goal)
    summaries = {configuration.key: configuration.summary() for configuration in planned.configurations}
    with progress(
        f"{planned.planned} runs", lambda: sum(s.runs for s in summaries.values()) / planned.planned
    ):
        for batch in run_sweep(planned, store, jobs, scheduler):
            summaries[batch.configuration.key].add(batch.rows)
    scenarios = {summaries[each.key]: each.load().as_dict() for each in planned.configurations}
    return Sweep(list(scenarios), purpose, goal, planned.planned, scenarios, rerun=run)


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
        files = UserCode.of(self.uses).fingerprints()
        identity = {"leadersim": CODE, "arguments": self.arguments, "scenarios": texts}
        return identity | ({"files": files} if files else {})

    @cached_property
    def uses(self) -> list[Mapping[str, Any]]:
        """The scenarios as mappings, which name the user's code."""
        return [configuration.load().written for configuration in self.configurations]

    def check_tunable(self, goal: str) -> None:
        """Raise UserError for a goal that should be high, or for several scenarios."""
        if goal == "availability":
            raise UserError("the lowest availability is the worst; to maximise it, minimise downtime")
        if len(self.arguments["scenarios"]) > 1:
            raise UserError(f"expected one scenario to tune, found {len(self.arguments['scenarios'])}")

    def metrics(self, goal: str) -> list[str]:
        """Return the metrics that the summaries need, including `goal` and those in `expect:`."""
        expected = (c.metric for configuration in self.configurations for c in configuration.load().expect)
        return list(dict.fromkeys((*SUMMARY_METRICS, goal, *expected)))

    def store(self, folder: Path, resume: bool, purpose: Purpose = "sweep", goal: str = "downtime") -> Store:
        """Open and lock the output directory of this sweep."""
        store = Store(folder, self.identity)
        described = [configuration.described() for configuration in self.configurations]
        store.open(resume, purpose=purpose, goal=goal, planned=self.planned, configurations=described)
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
        metrics: The metrics to compute. With a store, or by default, all metrics and tables are computed.
    """
    wanted = metrics if store is None else ALL_METRICS

    def work(span: Span) -> Work:
        seeds, payload = plan.seeds[span.start : span.stop], plan.configurations[span.configuration].payload
        return Work(payload, seeds, wanted, tables=wanted is ALL_METRICS)

    def keep(span: Span, done: Done) -> None:
        if store is not None:
            store.write(plan.configurations[span.configuration], span, done.rows)

    finished = [] if store is None else store.spans()
    missing = list(gaps(finished, len(plan.configurations), len(plan.seeds)))
    stored = ((span, None) for span in finished)
    try:
        for span, done in merge(
            stored, _fresh(missing, work, keep, jobs, scheduler, plan.uses), key=lambda pair: pair[0]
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
    uses: Sequence[Mapping[str, Any]],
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
    with pool_for(scheduler, jobs, seconds_per_run * sum(gap.length for gap in missing), uses) as pool:
        yield from Dispatch(pool, missing, work, seconds_per_run).in_order(keep)
