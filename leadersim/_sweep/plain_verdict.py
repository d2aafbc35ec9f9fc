"""Shows one run of a scenario with the verdict of all its seeds, for `run`, `explain` and pytest.

`seeds` chooses the seeds, and the loop of every sweep runs them. Only the first run and the one that is shown
are made here, since they need a trace.
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import closing
from dataclasses import replace
from functools import partial

from analysis.measures.columns import Rows
from analysis.render import Finding
from analysis.results.result import Result
from analysis.saved.parts import STORED
from analysis.summary.rows import checks_in
from analysis.summary.shown_run import Judgement
from analysis.verdict.check import rank_of
from analysis.verdict.many_runs import has_failed_for_good
from leadersim._run.excuses import report_excuses_in_test
from leadersim._sweep.collector import Collector
from leadersim._sweep.long_wait import explaining_long_wait
from leadersim._sweep.planning import plan
from leadersim._sweep.running import Batch, run_sweep
from leadersim._sweep.worker import ALL_METRICS, rows_of_seed, run_one
from leadersim.config import Scenario
from sim.errors import LeadersimError, SweepLost

EVENTS_TO_CONFIRM = 1_000_000
"""A failure ends the runs once they have taken about ten CPU seconds. This never decides a verdict."""


def run_and_judge(
    run: Callable[[Scenario, int], Result],
    scenario: Scenario,
    jobs: int | None = None,
    *,
    seeds: Sequence[int] | None = None,
    watch: Callable[[Collector], None] | None = None,
    keeps_rows: bool = False,
) -> Result:
    """Return the run that stands for a scenario, with the verdict of all its seeds.

    Args:
        run: Returns the result of a scenario and a seed. The last call is for the run that is shown.
        scenario: The scenario. If it has `occurs`, the worst of its rows stands for it.
        jobs: The number of processes for the other seeds, as for `sweep`.
        seeds: The seeds, if the user has named them. All of those are run.
        watch: Gets the collector of the runs before the first, for example to show their progress.
        keeps_rows: Whether to measure all that a sweep saves, in case the runs are interrupted.

    Raises:
        KeyboardInterrupt: Its attribute `sweep` has the runs that had finished, if there are any.
        SweepLost: Likewise.
        Exception: The run that stands for the scenario has raised it. Its attribute `sweep` has all runs.
    """
    collector = Collector(plan(scenario, seeds=seeds, is_plain=True), jobs)
    if watch is not None:
        watch(collector)
    try:
        result = _judge(run, collector, jobs, keeps_rows)
    except (KeyboardInterrupt, SweepLost) as error:
        collector.attach_runs(error)
        raise
    report_excuses_in_test([result._summary])
    return result


def _judge(
    run: Callable[[Scenario, int], Result], collector: Collector, jobs: int | None, keeps_rows: bool
) -> Result:
    planned = collector.plan
    grid = planned.configurations
    metrics = ALL_METRICS if keeps_rows else planned.metrics
    first: list[Result] = []

    def run_first(seed: int) -> Rows:
        try:
            first.append(run(grid[0].scenario, seed))
        except LeadersimError, MemoryError:  # such as a busy loop, which takes long to detect
            raise
        except (
            Exception
        ):  # the other seeds show whether it is rare, and the run that is shown raises it again
            return run_one(partial(rows_of_seed, metrics=metrics), grid[0].scenario, seed)
        return first[0]._list_rows([name for name in metrics if name != "digest"], STORED[:-1])

    batches = run_sweep(planned, None, jobs, None, metrics, collector.replan, run_first)
    with explaining_long_wait(collector), closing(batches):
        for batch in batches if planned.seeds.named else _stop_after_slow_failure(batches):
            collector.add(batch)
    if first and collector.plan.planned == 1:
        return first[0]

    sweep = collector.result()
    rows = zip(grid, sweep._summaries, strict=False)
    worst, summary = min(rows, key=lambda row: rank_of(row[1].status))
    if not_run := collector.plan.planned - collector.runs:
        summary = summary.with_notices([Finding("seeds-not-run", {"count": not_run, "done": collector.runs})])
    judgement = Judgement.of(summary, first[0].notices if first else ())
    seed = judgement.shown_seed
    if first and worst is grid[0] and seed == first[0].seed:
        return first[0]._with_judgement(judgement)
    try:
        return run(worst.scenario, seed)._with_judgement(judgement)
    except Exception as error:
        raised = summary.has_finished.count(False)
        if raised and summary.runs > 1:
            vars(error)["sweep"] = replace(sweep, planned=collector.runs)
            error.add_note(
                f"This is seed {seed} of {summary._write_seeds()}. An exception ended {raised:,} of those "
                f"{summary.runs:,} runs."
            )
        raise


def _stop_after_slow_failure(batches: Iterator[Batch]) -> Iterator[Batch]:
    """Yield the runs until one has failed for good, and all of them have taken `EVENTS_TO_CONFIRM`.

    Runs arrive in the order of their seeds, so the number of processes does not move the cut.
    """
    events = 0
    has_failed = False
    for batch in batches:
        runs = batch.chunk.select("runs", "seed", "error", "checks")
        for count, (run, own_events) in enumerate(zip(runs, batch.events, strict=True), start=1):
            events += own_events
            has_failed = has_failed or has_failed_for_good(checks_in(run))
            if has_failed and events >= EVENTS_TO_CONFIRM:
                yield replace(batch, chunk=batch.chunk.take(count))
                return
        yield batch
