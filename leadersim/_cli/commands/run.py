"""`leadersim run`: run scenarios once or as a sweep, validate them, or check them against a baseline."""

from __future__ import annotations

import sys
import tempfile
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click
from click.core import ParameterSource

import leadersim
from analysis import answers
from analysis.answers import Step
from analysis.measures.metrics import format_metric
from leadersim import _replay_command as replay
from leadersim._cli.options import Request, need_paths, request_options, say_skipped
from leadersim._cli.output.console import (
    OF_VERDICT,
    Exit,
    current_look,
    discard,
    json_of,
    read_percentage,
    rendered,
    say,
    warn,
    worst,
)
from leadersim._cli.output.progress import Progress
from leadersim._cli.program import report_exception
from sim.errors import OUT_OF_MEMORY, Problem, ScenarioError, UserError

if TYPE_CHECKING:
    from sim.engine.recorder import Level

TRACE_LEVELS = ("off", "digest", "summary", "full")


@dataclass(frozen=True, slots=True)
class Job:
    """One run: the scenario with its overrides, the seed, the replay command and the output directory."""

    scenario: leadersim.Scenario
    seed: int
    replay: str
    folder: Path | None = None


Formatter = Callable[["leadersim.Result", Job], str]


@click.command()
@request_options
@click.option(
    "--trace", type=click.Choice(TRACE_LEVELS), default="digest", show_default=True,
    help="How much of the trace to record for --out. off also disables the invariants.",
)  # fmt: skip
@click.option("--verify-determinism", "verify", is_flag=True, help="Run twice more and compare the traces.")
@click.option(
    "--safety", is_flag=True, help="Check only the protocol's guarantees, not expect: or preconditions:."
)
@click.option("--dry-run", is_flag=True, help="Validate the scenarios without running them.")
@click.option(
    "--save-baseline", metavar="FILE", type=click.Path(path_type=Path),
    help="Run 400 seeds per scenario, and save the metrics as a baseline.",
)  # fmt: skip
@click.option(
    "--baseline", metavar="FILE", type=click.Path(path_type=Path),
    help="Rerun the scenarios of a baseline, and fail on a regression.",
)  # fmt: skip
@click.option(
    "--allow", type=read_percentage, metavar="PERCENT", default="10%", show_default=True,
    help="The largest regression from the baseline that still passes.",
)  # fmt: skip
def run(
    trace: Level,
    verify: bool,
    dry_run: bool,
    save_baseline: Path | None,
    baseline: Path | None,
    allow: float,
    **flags: Any,
) -> Exit:
    """Run scenarios, and report failover time, split brain and invariant violations.

    SCENARIO is a YAML file, a directory, or the name of an example.

    \b
    leadersim run leader-crash
    leadersim run my.yaml --seeds 100 --vary protocol.nodes=3,5
    leadersim run scenarios/ --save-baseline baseline.json
    leadersim run --baseline baseline.json --allow 10%

    Several seeds, protocols or values make a sweep. It prints the distributions over the runs, and
    --out saves Parquet tables.
    """
    _refuse_unused_options()
    request = Request.of(**flags, allow_code=not dry_run)
    if baseline is not None:
        from leadersim._cli.commands.baseline import check

        return check(request, baseline, allow)
    need_paths(request)
    if dry_run:
        return _check_only(request)
    if save_baseline is not None:
        from leadersim._cli.commands.baseline import save

        return save(request, save_baseline)
    if not request.is_many:
        return _run_each(request, trace, verify)
    if trace != "digest" or verify:
        raise click.UsageError(
            "--trace and --verify-determinism need a single seed, protocol and setting",
            click.get_current_context(),
        )
    from leadersim._cli.sweep_runner import measure

    return measure(request)


def _refuse_unused_options() -> None:
    """Refuse options that would have no effect in combination with the others."""
    context = click.get_current_context()
    given = {
        option.opts[0]
        for option in context.command.params
        if context.get_parameter_source(str(option.name)) is ParameterSource.COMMANDLINE
    }
    if "--allow" in given and "--baseline" not in given:
        raise click.UsageError("--allow has no effect without --baseline")
    mode = sorted(given & {"--baseline", "--save-baseline", "--dry-run"})
    others = mode[1:] + sorted(given & {"--trace", "--verify-determinism"})
    if mode and others:
        raise click.UsageError(f"{mode[0]} cannot be combined with {others[0]}")


def _run_each(request: Request, trace: Level, verify: bool) -> Exit:
    """Run each scenario once, one after the other."""
    from sim.scenario import find

    protocol = request.protocols[0] if request.protocols else None
    files = find(request.paths)
    skipped: list[str] = []
    files, scenarios = _load_all(files, request, protocol, skipped)
    out = request.out
    if out is not None:
        _check_folder(out, scenarios)

    def jobs() -> Iterator[Job]:
        for file, scenario in zip(files, scenarios, strict=True):
            seed = request.seeds[0] if request.seeds else scenario.seed
            subfolder = f"{scenario.name}-{scenario.protocol.name}-{seed}" if len(scenarios) > 1 else ""
            folder = None if out is None else out / subfolder.replace(":", "-")  # Windows allows no colon
            changes = replay.flags(protocol, request.overrides, scenario.needs_trust)
            yield Job(scenario, seed, replay.command(file, seed, changes), folder)

    runs = Runs(len(scenarios), _formatter(request, scenarios), trace, request.quiet, verify)
    runs.run_all(jobs())
    _print_totals(runs, out, request.as_json)
    say_skipped(skipped)
    return runs.code


def _formatter(request: Request, scenarios: Sequence[leadersim.Scenario]) -> Formatter:
    if request.as_json:
        return _as_json
    if len(scenarios) == 1 and not request.quiet:
        return _as_report(request.verbose)
    seeds = [request.seeds[0]] if request.seeds else [scenario.seed for scenario in scenarios]
    return _as_line(scenarios, seeds, request.quiet)


def _check_only(request: Request) -> Exit:
    """Validate scenarios without running them. Print `FILE: ok`, or each problem with its location."""
    from leadersim._cli.sweep_runner import plan_sweep
    from leadersim._loading import load
    from sim.run import build, topology_of
    from sim.scenario import find

    by_file: dict[Path, list[Problem]] = {}
    for path in find(request.paths):
        try:
            if request.is_many:
                configurations = plan_sweep(replace(request, paths=(str(path),))).configurations
                scenarios = [configuration.load() for configuration in configurations]
            else:
                protocol = next(iter(request.protocols), None)
                scenarios = [load(path, request.overrides, protocol, trusted=request.trusted)]
            for scenario in scenarios:
                build(topology_of(scenario), scenario.seed)  # some errors appear only on assembly
            by_file[path] = []
        except ScenarioError as error:
            by_file[path] = error.problems
        except UserError as error:
            by_file[path] = [Problem(str(path), 1, 1, "", str(error))]
    if request.as_json:
        listed = [
            {"file": str(path), "ok": not problems, "problems": [*map(asdict, problems)]}
            for path, problems in by_file.items()
        ]
        sys.stdout.write(json_of(listed))
    else:
        if not request.quiet:
            sys.stdout.writelines(f"{path}: ok\n" for path, problems in by_file.items() if not problems)
            sys.stdout.flush()
        distinct = dict.fromkeys(problem for problems in by_file.values() for problem in problems)
        sys.stderr.writelines(f"{problem}\n" for problem in distinct)
    return Exit.BAD_INPUT if any(by_file.values()) else Exit.PASS


def _print_totals(runs: Runs, out: Path | None, as_json: bool) -> None:
    """Print why the runs stopped, where their files are, and the count of each verdict."""
    if runs.stopped:
        warn(runs.stopped)
    if runs.saved and not runs.quiet:
        folders = f"{out}/*/" if runs.planned > 1 else f"{out}/"
        say(f"wrote result.json, trace.jsonl, trace.parquet: {folders}")
    if runs.planned > 1 and not (as_json or runs.quiet):
        ended = [f"{runs.counts[status]} {status}" for status in OF_VERDICT if runs.counts[status]]
        left = runs.planned - runs.counts.total()
        if left > 0:
            ended.append(f"{left} not run")
        sys.stdout.write(f"{runs.planned} runs: {', '.join(ended)}\n")


def _load_all(
    files: Sequence[Path], request: Request, protocol: str | None, skipped: list[str]
) -> tuple[list[Path], list[leadersim.Scenario]]:
    """Return the files and their scenarios, or raise one ScenarioError with the problems of all of them.

    If there are several scenarios, one that is valid only with its own protocol is added to `skipped`. For
    example, it may name a node that the other protocol does not have.
    """
    from leadersim._loading import load

    def is_valid(file: Path) -> bool:
        try:
            load(file, request.overrides, trusted=request.trusted)
        except ScenarioError:
            return False
        return True

    loaded: dict[Path, leadersim.Scenario] = {}
    problems: dict[Problem, None] = {}
    for file in files:
        try:
            loaded[file] = load(file, request.overrides, protocol, trusted=request.trusted)
        except ScenarioError as error:
            if protocol and len(files) > 1 and is_valid(file):
                skipped.append(f"{replay.shortest(file)} with {protocol}: {error.problems[0].message}")
            else:
                problems |= dict.fromkeys(error.problems)
    if problems:
        raise ScenarioError(list(problems))
    if not loaded:
        raise UserError(f"nothing to run: {skipped[0]}")
    return [*loaded], [*loaded.values()]


def _check_folder(out: Path, scenarios: Sequence[leadersim.Scenario]) -> None:
    """Check before anything runs that the results can be written and will not overwrite each other."""
    names = [scenario.name for scenario in scenarios]
    duplicate = next((name for name in names if names.count(name) > 1), None)
    if duplicate is not None:
        raise UserError(
            f"--out {out}: two scenarios are named {duplicate}, and would overwrite each other's files"
        )
    try:
        out.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryFile(dir=out):
            pass
    except OSError as error:
        raise UserError(f"--out {out}: cannot be written: {error.strerror or error}") from None


@dataclass(slots=True)
class Runs:
    """A sequence of single runs: its options, which do not affect the simulation, and its results so far."""

    planned: int
    show: Formatter
    trace: Level = "digest"
    quiet: bool = False
    verify: bool = False
    counts: Counter[str] = field(default_factory=Counter)  # by status
    saved: int = 0  # runs whose files were written
    code: Exit = Exit.PASS
    stopped: str = ""  # why the runs ended early, if they did

    def run_all(self, jobs: Iterable[Job]) -> None:
        """Run the jobs in order and print each result with `show`. An interruption skips the rest."""
        with Progress(self.planned, self.quiet) as progress:
            try:
                for job in jobs:
                    self._run(job, progress)
            except KeyboardInterrupt:
                self.stopped = f"interrupted: {self.counts.total()} of {self.planned} runs finished"
                self._record_exit(Exit.INTERRUPTED)
            except BrokenPipeError:
                discard(sys.stdout)  # as with `| head`, which is not a failure
            except UserError as error:
                self.stopped = str(error)
                self._record_exit(Exit.BAD_INPUT)

    def _record_exit(self, code: Exit) -> None:
        self.code = worst((self.code, code))

    def _run(self, job: Job, progress: Progress) -> None:
        text, status, ended = "", "crashed", False
        try:
            result = leadersim.run(job.scenario, seed=job.seed, trace=self.trace)
            result.replay = job.replay
            text, status, ended = self.show(result, job), result.verdict.status, True
        except UserError:
            raise
        except MemoryError:
            raise UserError(OUT_OF_MEMORY) from None
        except Exception:
            with progress.hidden():
                if report_exception(job.replay) is Exit.FAIL:
                    status = "fail"
        self.counts[status] += 1
        self._record_exit(OF_VERDICT[status])
        progress.advance(failed=status != "pass")
        try:
            if job.folder is not None and ended:
                result.write(job.folder)
                self.saved += 1
        finally:  # print the result even if the disk is full
            with progress.hidden():
                sys.stdout.write(text)
                sys.stdout.flush()
        if self.verify and ended:
            self._verify(job, progress)

    def _verify(self, job: Job, progress: Progress) -> None:
        """Run the job twice more, and report whether the two traces are identical."""
        divergence = leadersim.verify_determinism(job.scenario, job.seed)
        runs = f"two runs of {job.scenario.name}, seed {job.seed}"
        with progress.hidden():
            if divergence is not None:
                self._record_exit(Exit.OUR_BUG)
                say(f"NOT DETERMINISTIC: {runs} diverge at record {divergence.index}")
                say(f"  first:  {divergence.first or 'had ended'}")
                say(f"  second: {divergence.second or 'had ended'}")
                say(f"replay: {job.replay} --verify-determinism")
            elif not self.quiet:
                say(f"deterministic: {runs} left the same trace")


# Formatters -----------------------------------------------------------------------------------------

KEY_METRICS = {
    # Label in the line of a run -> metric.
    "failover": "failover_time",
    "available": "availability",
    "failed writes": "failed_writes",
}
_COLORS = {"pass": "green", "fail": "red", "inconclusive": "yellow"}


def _as_json(result: leadersim.Result, job: Job) -> str:
    if result.verdict.status != "pass":
        say(f"replay: {job.replay}")
    return json_of(result.as_dict(), indent=None)


def _as_report(verbose: bool) -> Formatter:
    def show(result: leadersim.Result, job: Job) -> str:
        answer = result._answer(verbose)
        if result.verdict.status == "pass":
            answer = replace(answer, steps=[*answer.steps, Step("next", answers.say("more-seeds"))])
        return rendered(answer)

    return show


def _as_line(scenarios: Sequence[leadersim.Scenario], seeds: Sequence[int], quiet: bool) -> Formatter:
    """Return a formatter that prints a line per run, with the reason and replay command for a failure."""
    color = current_look().color
    names = max(len(scenario.name) for scenario in scenarios)
    protocols = max(len(scenario.protocol.name) for scenario in scenarios)
    digits = len(str(max(seeds)))

    def show(result: leadersim.Result, job: Job) -> str:
        verdict = result.verdict
        if quiet and verdict.status == "pass":
            return ""
        status = f"{verdict.status:<12}"
        if color:
            status = click.style(status, _COLORS[verdict.status], bold=verdict.status == "fail")
        run = f"{result.name:<{names}}  {result.protocol:<{protocols}}  seed {result.seed:<{digits}}"
        figures = "  ".join(f"{label} {_metric_cell(result, name)}" for label, name in KEY_METRICS.items())
        line = f"{status}  {run}  {figures}".rstrip() + "\n"
        if verdict.status == "pass":
            return line
        return line + "".join(f"  {reason}\n" for reason in verdict.reasons[:1]) + f"  replay: {job.replay}\n"

    return show


def _metric_cell(result: leadersim.Result, name: str) -> str:
    at_least = result.metrics.at_least(name)
    text = (
        format_metric(name, result.metrics[name]) if at_least is None else ">" + format_metric(name, at_least)
    )
    return f"{text:<7}"
