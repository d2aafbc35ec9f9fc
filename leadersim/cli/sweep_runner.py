"""Runs the sweep that a command line describes, for `run --seeds`, `compare`, `tune` and baselines."""

from __future__ import annotations

import sys
from collections import Counter
from collections.abc import Callable, Sequence
from contextlib import closing
from dataclasses import dataclass
from typing import Any

from analysis.measures.metrics import format_metric
from leadersim.cli.options import Request, is_several, say_skipped
from leadersim.cli.output.console import OF_VERDICT, Exit, say, warn, worst
from leadersim.cli.output.progress import Progress
from leadersim.errors import SweepLost
from leadersim.sweeps import SweepPlan, plan, run_sweep
from leadersim.sweeps.grid import Configuration, Refused, split_vary
from leadersim.sweeps.store import Row, Rows
from leadersim.sweeps.summary import MEASURED, Summary
from protocols.api import SECOND
from sim.errors import UserError

VERDICT_LABELS = {
    # Exit code -> the verdict of the runs that caused it, and its label.
    Exit.PASS: ("pass", "PASSED"),
    Exit.FAIL: ("fail", "FAILED"),
    Exit.INCONCLUSIVE: ("inconclusive", "INCONCLUSIVE"),
    Exit.OUR_BUG: ("crashed", "CRASHED"),
}


@dataclass(frozen=True, slots=True)
class SweepOutcome:
    """A finished or stopped sweep, with a summary of each configuration."""

    request: Request
    sweep: Sweep
    summaries: list[Summary]

    @property
    def is_shown(self) -> bool:
        """Whether to print a summary: something was measured, and --quiet was not given."""
        return not self.request.quiet and any(summary.values for summary in self.summaries)

    def as_dict(self) -> dict[str, Any]:
        """Return the object that --json prints."""
        sweep = self.sweep
        return {
            **sweep.plan.arguments,
            "leadersim": sweep.plan.identity["leadersim"],
            "planned": sweep.plan.planned,
            "runs": sum(summary.runs for summary in self.summaries),
            "stopped": sweep.stopped or None,
            "out": None if sweep.out is None else str(sweep.out),
            "configurations": [summary.as_dict() for summary in self.summaries],
        }

    def verdict(self) -> str:
        """Return the line with the overall verdict, followed by the notes."""
        plan, verdicts = (
            self.sweep.plan,
            sum((summary.verdicts for summary in self.summaries), Counter[str]()),
        )
        runs = sum(summary.runs for summary in self.summaries)
        if self.sweep.code in VERDICT_LABELS:
            status, label = VERDICT_LABELS[self.sweep.code]
            text = f"{label}  {verdicts[status]} of {runs} runs"
            text += f", {plan.planned} planned" if runs < plan.planned else ""
        else:
            text = f"NOT FINISHED  {runs} of {plan.planned} planned runs, {verdicts['pass']} passed"
        protocols = ", ".join(dict.fromkeys(summary.configuration.protocol for summary in self.summaries))
        return f"{text} ({protocols}, seeds {plan.arguments['seeds']})\n{self.notes()}"

    def notes(self) -> str:
        """Return caveats: stale writes were not measured, or faults have no random timing."""
        text = ""
        if not any(summary.measured.total() for summary in self.summaries):
            text += "Stale writes were not measured: the scenario has no workload.\n"
        fixed = next(
            (at for fault in self.summaries[0].configuration.load().faults if (at := fault.fixed_at)), 0
        )
        if fixed and self.summaries[0].runs > 1:
            at_s = fixed // SECOND
            text += f"Faults strike at the same time in each run. Better: at: {at_s}s..{at_s + 5}s\n"
        return text

    def close(self) -> Exit:
        """Print the follow-up on stderr and return the exit code."""
        sys.stdout.flush()
        _print_follow_up(self.summaries, self.sweep)
        return self.sweep.code


def measure(request: Request, goal: str = "downtime", refused: list[Refused] | None = None) -> SweepOutcome:
    """Run the sweep and summarise each configuration. With --verbose, also print a line per run."""
    sweep = Sweep(request, refused)
    configurations = {
        configuration.key: Summary(configuration, goal) for configuration in sweep.plan.configurations
    }
    lines: list[str] = []

    def take(configuration: Configuration, rows: Rows) -> None:
        configurations[configuration.key].add(rows)
        if request.verbose and not request.as_json:
            lines.extend(_line(configuration, row) for row in rows["runs"])

    sweep.run((*MEASURED, goal), take)
    sys.stdout.writelines([*lines, "\n"] if lines else [])
    return SweepOutcome(request, sweep, [*configurations.values()])


def _line(configuration: Configuration, row: Row) -> str:
    """Return the line that --verbose prints for one run."""
    figures = f"failover {format_metric('failover_time', row.get('failover_time'))}"
    return f"{row['verdict']:<12}  {configuration.label}  seed {row['seed']}  {figures}\n"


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

    def __init__(self, request: Request, refused: list[Refused] | None = None) -> None:
        """Plan the sweep, so that invalid input is reported before anything runs.

        If `refused` is a list, invalid combinations of varied values are appended to it instead of raising.
        """
        self.skipped: list[str] = []
        self.plan = plan_sweep(request, refused, self.skipped if is_several(request.paths) else None)
        if request.resume and request.out is None:
            raise UserError("--resume needs the directory of the interrupted sweep: --out DIR")
        self.out = request.out
        self._store = None if self.out is None else self.plan.store(self.out, request.resume)
        self._where = request.jobs, request.scheduler
        self._quiet = request.quiet
        self.code, self.stopped = Exit.PASS, ""

    def run(self, metrics: Sequence[str], take: Callable[[Configuration, Rows], None]) -> None:
        """Run the sweep and pass each configuration's rows, which have these metrics, to `take`."""
        done = 0 if self._store is None else sum(span.length for span in self._store.spans())
        batches = run_sweep(self.plan, self._store, *self._where, metrics)
        with Progress(self.plan.planned - done, self._quiet, show_rate=True) as progress, closing(batches):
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


def _print_follow_up(summaries: Sequence[Summary], sweep: Sweep) -> None:
    """Print on stderr how to replay failed runs, what was not run, and where the results are."""
    limit = 3 if len(summaries) == 1 else 1
    for summary in summaries:
        for bad in summary.bad[:limit]:
            reason = bad["reason"].rpartition("\n")[2]
            say(
                f"{bad['verdict']}: {summary.configuration.label}, seed {bad['seed']}: {reason}\n"
                f"  replay: {bad['replay']}"
            )
        others = summary.runs - summary.verdicts["pass"] - len(summary.bad[:limit])
        if others > 0:
            say(f"  and {others} more of {summary.configuration.label} that did not pass")
    say_skipped(sweep.skipped)
    if sweep.stopped:
        warn(sweep.stopped)
        if sweep.out is not None:
            say("finished runs are saved; add --resume to the same command to continue")
    if sweep.out is not None:
        say(f"rows: {sweep.out}/runs/ elections/ incidents/ leaderships/ outages/ (Parquet)")
