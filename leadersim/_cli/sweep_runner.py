"""Runs the sweep that a command line describes, for `run --seeds`, `compare`, `tune` and baselines."""

from __future__ import annotations

import sys
from collections import Counter
from collections.abc import Callable, Sequence
from contextlib import closing
from typing import Any

from analysis.summary.comparison import Comparison, Purpose
from analysis.summary.summary import Summary
from analysis.sweep import summarise
from leadersim._cli.options import Request, is_several, say_skipped
from leadersim._cli.output.console import OF_VERDICT, Exit, json_of, rendered, say, warn, worst
from leadersim._cli.output.progress import Progress
from leadersim._sweeps import SweepPlan, plan, run_sweep
from leadersim._sweeps.grid import Configuration, Refused, settings, split_vary
from leadersim._sweeps.store import Rows
from leadersim.errors import SweepLost
from sim.errors import UserError


def measure(
    request: Request, purpose: Purpose = "sweep", goal: str = "downtime", refused: list[Refused] | None = None
) -> Exit:
    """Run the sweep, print its summary, and return the exit code."""
    sweep = Sweep(request, refused, purpose, goal)
    summaries = {c.key: c.summary() for c in sweep.plan.configurations}
    if purpose == "tune":
        sweep.plan.check_tunable(goal)
    sweep.run(sweep.plan.metrics(goal), lambda configuration, rows: summaries[configuration.key].add(rows))
    finished = [summary for summary in summaries.values() if summary.runs]
    # An unfinished sweep has different seeds for each configuration, so it is not ranked.
    summary = summarise(finished, "sweep" if sweep.stopped else purpose, goal) if finished else None
    if request.as_json:
        sys.stdout.write(json_of(_as_dict(sweep, summary, refused)))
    elif summary is not None and not request.quiet:
        sys.stdout.write(rendered(summary._answer(request.verbose)))
        sys.stdout.writelines(f"Refused: {', '.join(settings(v))}: {why}\n" for _, v, why in refused or ())
    sys.stdout.flush()
    _print_follow_up(finished, sweep, purpose)
    codes = [sweep.code] if sweep.stopped else []
    return worst(codes + ([OF_VERDICT[summary.status]] if summary else []))


def _as_dict(
    sweep: Sweep, summary: Summary | Comparison | None, refused: list[Refused] | None
) -> dict[str, Any]:
    """Return the object that --json prints. It has a list of `configurations` even if there is only one."""
    listed = Comparison([summary]) if isinstance(summary, Summary) else summary
    return {
        **sweep.plan.arguments,
        "leadersim": sweep.plan.identity["leadersim"],
        "planned": sweep.plan.planned,
        "runs": summary.runs if summary else 0,
        "stopped": sweep.stopped or None,
        "out": None if sweep.out is None else str(sweep.out),
        **(listed.as_dict() if listed else {"configurations": []}),
        "refused": [{"protocol": name, "vary": varied, "reason": why} for name, varied, why in refused or ()],
    }


def plan_sweep(
    request: Request, refused: list[Refused] | None = None, skipped: list[str] | None = None
) -> SweepPlan:
    """Return the plan of the requested sweep. The default is 100 seeds."""
    values: dict[str, tuple[str, ...]] = {}
    for path, listed in map(split_vary, request.vary):
        if path in values:
            raise UserError(f"--vary {path}: given twice; list all its values in one")
        values[path] = listed
    return plan(
        request.paths,
        seeds=request.seeds or range(100),
        vary=values,
        protocols=request.protocols,
        overrides=request.overrides,
        refused=refused,
        skipped=skipped,
        trusted=request.trusted,
    )


class Sweep:
    """A planned sweep and its state.

    Attributes:
        code: The worst exit code so far.
        stopped: Why the sweep ended early, or "" if it did not.
        skipped: The scenarios that are invalid with one of the protocols, each with the reason.
    """

    def __init__(
        self,
        request: Request,
        refused: list[Refused] | None = None,
        purpose: Purpose = "sweep",
        goal: str = "downtime",
    ) -> None:
        """Plan the sweep, so that invalid input is reported before anything runs.

        If `refused` is a list, invalid combinations of varied values are appended to it instead of raising.
        """
        self.skipped: list[str] = []
        self.plan = plan_sweep(request, refused, self.skipped if is_several(request.paths) else None)
        if request.resume and request.out is None:
            raise UserError("--resume needs the directory of the interrupted sweep: --out DIR")
        self.out = request.out
        self._store = None if self.out is None else self.plan.store(self.out, request.resume, purpose, goal)
        self._where = request.jobs, request.scheduler
        self.quiet = request.quiet
        self.code, self.stopped = Exit.PASS, ""

    def run(self, metrics: Sequence[str], take: Callable[[Configuration, Rows], object]) -> None:
        """Run the sweep and pass each configuration's rows, which have these metrics, to `take`."""
        done = 0 if self._store is None else sum(span.length for span in self._store.spans())
        batches = run_sweep(self.plan, self._store, *self._where, metrics)
        with Progress(self.plan.planned - done, self.quiet, show_rate=True) as progress, closing(batches):
            try:
                for batch in batches:
                    verdicts = Counter(row["verdict"] for row in batch.rows["runs"])
                    self.code = worst((self.code, *(OF_VERDICT[verdict] for verdict in verdicts)))
                    if batch.fresh:
                        progress.advance(verdicts.total(), verdicts.total() - verdicts["pass"])
                    take(batch.configuration, batch.rows)
            except KeyboardInterrupt:
                self._stop(Exit.INTERRUPTED, "interrupted")
            except SweepLost as lost:
                self._stop(Exit.INCOMPLETE, str(lost))
            except UserError as error:
                self._stop(Exit.BAD_INPUT, str(error))

    def _stop(self, code: Exit, why: str) -> None:
        self.code, self.stopped = worst((self.code, code)), why


def _print_follow_up(summaries: Sequence[Summary], sweep: Sweep, purpose: Purpose) -> None:
    """Print on stderr how to replay failed runs, what was not run, and where the results are."""
    for summary in summaries:
        for run in summary.not_passed[: 1 if len(summaries) > 1 or not sweep.quiet else 3]:
            label = " ".join([summary.scenario, summary.protocol, *settings(summary.varied)])
            if purpose == "sweep" or sweep.quiet or run["verdict"] == "crashed":
                say(f"{run['verdict']}: {label}, seed {run['seed']}: {run['reason'].rpartition(chr(10))[2]}")
            say(f"replay: {run['replay']}")
        if sweep.quiet:
            for outcome in (outcome for outcome in summary.expectations if not outcome.ok):
                say(f"{summary.scenario}: {outcome}")
    say_skipped(sweep.skipped)
    if sweep.stopped:
        warn(sweep.stopped)
        if sweep.out is not None:
            say("finished runs are saved; add --resume to the same command to continue")
    if sweep.out is not None:
        say(f"rows: {sweep.out}/runs/ outages/ split_brain/ leader_changes/ ... (Parquet)")
