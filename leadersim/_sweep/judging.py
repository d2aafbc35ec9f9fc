"""Judges a scenario on as many seeds as it needs, which `run`, `explain` and pytest do unless given a seed.

The scenario's own seed runs first, and its events say how many more the budget allows. Those are an ordinary
sweep, so the verdict is that of `run --seeds` with the same seeds.
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import closing
from dataclasses import replace

from analysis.results.result import Result
from analysis.summary.chunks import Chunk
from analysis.summary.rows import checks_in
from analysis.summary.runs import TABLES
from analysis.summary.shown_run import Judgement
from analysis.summary.summary import Summary, find_fix
from analysis.verdict.check import rank_of
from analysis.verdict.one_run import misses_only_precondition
from analysis.verdict.problems import expects_problem
from leadersim._run.excuses import report_excuses_in_test
from leadersim._sweep.incident_rows import load_rows
from leadersim._sweep.planning import SweepPlan, plan
from leadersim._sweep.running import run_sweep
from leadersim.config import Scenario
from sim.faults.reach import may_miss_leader
from sim.run import topology_of
from sim.scenario import model
from sim.scenario.model import SEED_MAX
from sim.trace.expectation import count_runs_needed, default_runs

RUNS = 30
"""They find a problem that one run in ten has with a probability of 96%."""
EVENTS = 1_000_000
"""The budget for all runs, or about ten CPU seconds. Unlike a time, it is the same on every machine."""
PERCENTILE_RUNS_FACTOR = 16
"""If few runs measure a percentile, as under `crash: random`, it gets up to this many times its runs."""
ReportProgress = Callable[[int, int], None]
"""Gets the number of finished runs, and that of all runs."""


def _ignore(done: int, total: int) -> None:
    pass


def run_and_judge(
    run: Callable[[Scenario, int], Result],
    scenario: Scenario,
    jobs: int | None = None,
    report: ReportProgress = _ignore,
) -> Result:
    """Return the run that stands for a scenario, with the verdict of all its seeds.

    Args:
        run: Returns the result of a scenario and a seed. The last call is for the run that is shown.
        scenario: The scenario. If it has `occurs`, the worst of its rows stands for it.
        jobs: The number of processes for the other seeds, as for `sweep`.
        report: Is told of the progress.
    """
    judged = []
    for row in load_rows(scenario, scenario, (), None, True):
        first = run(row, scenario.seed)
        judgement = judge_seeds(first, jobs, report)
        judged.append((row, first if judgement is None else first._with_judgement(judgement)))
    row, result = min(judged, key=lambda pair: rank_of(pair[1].status))
    judgement = result._judgement
    seed = scenario.seed if judgement is None else judgement.shown_seed
    if seed != scenario.seed or row is not judged[-1][0]:
        result = run(row, seed)
    if judgement is not None:
        result = result._with_judgement(judgement)
        report_excuses_in_test([result._summary])
    return result


def judge_seeds(first: Result, jobs: int | None, report: ReportProgress = _ignore) -> Judgement | None:
    """Run the seeds that follow that of a run, and judge them all. Return None if one run has to do."""
    scenario = first.scenario
    assert scenario is not None  # only a saved run lacks it
    # A scenario that requires a problem demonstrates one course of events, and claims nothing about others.
    if first.level == "off" or any(map(expects_problem, scenario.expect)):
        return None
    affordable = EVENTS // max(1, first._events)
    wanted = _count_runs(scenario, affordable)
    if wanted == 1:
        return None

    planned = plan(scenario, seeds=_list_seeds(first.seed, 0, wanted), as_written=True)
    chunks = [Chunk(first._list_rows(planned.metrics, TABLES))]
    asked = [first.seed] if "seed" in scenario.model_fields_set else []
    done = 1
    while done < wanted:
        report(done, wanted)
        for chunk in _run_seeds(replace(planned, seeds=_list_seeds(first.seed, done, wanted)), jobs):
            chunks.append(chunk)
            done += chunk.runs
            report(done, wanted)
        counted = [_leave_out_untested(chunk, asked) for chunk in chunks]
        has_runs = any(chunk.runs for chunk in counted)
        summary = planned.configurations[0].summary().with_runs(counted if has_runs else chunks)
        wanted = _count_runs_to_decide(summary, affordable, done)
    return Judgement.of(summary, first.notices, first.seed, left_out=done - summary.runs)


def _count_runs(scenario: model.Scenario, affordable: int) -> int:
    """Return with how many seeds to begin, if the budget allows so many."""
    percentiles = [each.percentile for each in scenario.expect if each.percentile]
    fewest = max(map(count_runs_needed, percentiles), default=1)
    if any(map(may_miss_leader, scenario.faults)):
        fewest = max(fewest, min(RUNS, len(topology_of(scenario).group.contenders)))
    usual = default_runs(percentiles) if percentiles else RUNS
    return max(fewest, min(usual, affordable))


def _count_runs_to_decide(summary: Summary, affordable: int, done: int) -> int:
    """Return how many seeds to run in all, which is more than are `done` if only seeds are lacking."""
    fix = find_fix([summary])
    if fix.keys() != {"seeds"}:
        return done
    too_few = [check for check in summary.checks if check.reason == "too-few-runs" and check.fields]
    needed = max((int(str((check.fields or {})["needed"])) for check in too_few), default=0)
    wanted = int(str(fix["seeds"])) * done // summary.runs  # some seeds may not count
    return min(wanted, max(affordable, PERCENTILE_RUNS_FACTOR * needed))


def _list_seeds(first: int, start: int, stop: int) -> list[int]:
    return [(first + offset) % (SEED_MAX + 1) for offset in range(start, stop)]


def _run_seeds(planned: SweepPlan, jobs: int | None) -> Iterator[Chunk]:
    with closing(run_sweep(planned, jobs=jobs, metrics=planned.metrics)) as batches:
        for batch in batches:
            yield batch.chunk


def _leave_out_untested(chunk: Chunk, asked: Sequence[int]) -> Chunk:
    """Return the runs without those that only miss a precondition, unless the user has `asked` for them."""
    runs = chunk.select("runs", "seed", "error", "checks")
    untested = {run["seed"] for run in runs if misses_only_precondition(checks_in(run))}
    untested.difference_update(asked)
    if not untested:
        return chunk
    tables = {}
    for table in ("runs", *TABLES):
        tables[table] = [row for row in chunk.select(table) if row["seed"] not in untested]
    return Chunk(tables)
