"""`leadersim run --save-baseline` records the metrics of scenarios; `--baseline` checks for regressions."""

from __future__ import annotations

import os
import sys
from dataclasses import replace
from itertools import pairwise
from pathlib import Path

from analysis.confidence import FEWEST_FOR_A_MEAN
from analysis.render import Answer
from analysis.verdict import ACCEPTED
from leadersim._arguments import Choice
from leadersim._cli.options import Request
from leadersim._cli.output.console import OF_VERDICT, Exit, json_of, rendered, warn, worst
from leadersim._cli.output.documents import check_out, write_answers
from leadersim._cli.output.screens import brief, verdict_of_all
from leadersim._cli.sweep_runner import SweepRunner
from leadersim._run import replay_command
from leadersim._sweep import baseline as baselines
from leadersim._sweep.baseline import BaselineCheck, Recorded
from sim.errors import UserError
from sim.untrusted.file_kinds import FileKind, mismatch
from sim.untrusted.files import check_writable, is_below


def save(request: Request, out: Path) -> Exit:
    """Run the scenarios under many seeds as `run` does, and write a baseline, whatever their verdict."""
    seeds = _from_zero(request.seeds or range(baselines.SEEDS))
    check_writable(out)
    runner = SweepRunner(replace(request, seeds=seeds))
    if skipped := [each for each in runner.plan.notices if each.code == "scenario-skipped"]:
        raise UserError(f"{out} would lack a scenario. {skipped[0]}")
    runner.run(("digest", *baselines.COMPARED))
    if runner.stopped:
        warn(f"{runner.stopped}; {out} was not written")
        return runner.code
    if not all(summary.values("period_s") for summary in runner.summaries.values()):
        code = runner.report()
        warn(f"an exception ended every run of a scenario; {out} was not written")
        return code
    configurations = runner.plan.configurations
    baselines.write(out, [Recorded.of(c, runner.summaries[c.key]) for c in configurations])
    code = runner.report()
    request.say_written(out)
    if len(seeds) < FEWEST_FOR_A_MEAN:
        warn(f"with under {FEWEST_FOR_A_MEAN} seeds, a baseline can only tell whether the runs are identical")
    return code


def _from_zero(seeds: range) -> range:
    if seeds.start:
        raise UserError("the seeds of a baseline start at 0; use --seeds N")
    return seeds


# Checking -----------------------------------------------------------------------------------------


def check(request: Request, file: Path, allow: float) -> Exit:
    """Rerun the scenarios of a baseline under the same seeds. Fail as `run` would, or on a regression.

    The test is sequential. It can stop after 50 seeds if the runs are identical to the baseline's, or if a
    change is far beyond `allow`.
    """
    if request.protocols or request.overrides or request.vary:
        raise UserError(f"{file} says which protocols and settings to run; leave them out")
    check_out(request.out)
    if request.folder is not None:
        raise UserError(f"--out {request.out}: the check of a baseline can be saved only as .html or .md")
    if wrong := mismatch(file, FileKind.BASELINE):
        raise UserError(f"{file}: {wrong}")
    recorded = _wanted(baselines.read(file), request.paths, file)
    if not request.paths and request.trusted is not True:
        _check_sources(recorded, file)
    max_seeds = len(_from_zero(request.seeds)) if request.seeds else baselines.SEEDS_MAX
    checks: list[BaselineCheck] = []
    try:
        for before in recorded:
            checks.append(_checked(before, min(max_seeds, before.seeds), allow, request))
            if not request.as_json:
                _print(checks[-1], request, is_one_of_several=len(recorded) > 1)
    finally:  # an interrupted check still reports the scenarios that it has finished
        if request.as_json and checks:
            sys.stdout.write(json_of([each.as_dict() for each in checks]))
    if len(checks) > 1 and not (request.as_json or request.quiet):
        sys.stdout.write(rendered(Answer(conclusion=verdict_of_all([each.status for each in checks]))))
    if request.document is not None:
        write_answers(request.document, [each.answer() for each in checks])
    return worst(OF_VERDICT[each.status] for each in checks)


def _print(checked: BaselineCheck, request: Request, is_one_of_several: bool) -> None:
    answer = checked.answer(request.verbose)
    if not request.quiet:
        sys.stdout.write(rendered(answer) + ("\n" if is_one_of_several else ""))
    elif checked.status not in ACCEPTED:
        sys.stdout.write(rendered(brief(answer, checked.summary)))
    sys.stdout.flush()


def _check_sources(recorded: list[Recorded], file: Path) -> None:
    """Refuse a baseline that names files elsewhere: error messages would quote from them."""
    folders = (Path.cwd().resolve(), file.parent.resolve())
    for source in (before.source for before in recorded):
        if not any(is_below(Path(os.path.realpath(source)), folder) for folder in folders):
            raise UserError(
                f"{file}: {source} is outside the working directory and the folder of the baseline; "
                "name it on the command line, or pass --trust"
            )


def _wanted(recorded: list[Recorded], paths: tuple[str, ...], file: Path) -> list[Recorded]:
    """Return the entries of the baseline for the named scenarios, or all entries if none is named."""
    from sim.scenario import find

    if not recorded:
        raise UserError(f"{file} has no scenarios; save it again with --save-baseline")
    if not paths:
        return recorded
    sources = [replay_command.shortest(path) for path in find(paths)]
    missing = set(sources) - {entry.source for entry in recorded}
    if missing:
        raise UserError(f"{min(missing)} is not in {file}; save it again with --save-baseline")
    # A scenario that has disappeared from a named folder is still wanted, and is then reported as missing.
    folders = [os.path.abspath(path) for path in paths if os.path.isdir(path)]
    return [
        entry
        for entry in recorded
        if entry.source in sources or any(map(Path(os.path.abspath(entry.source)).is_relative_to, folders))
    ]


def _checked(before: Recorded, seeds: int, allowed: float, original: Request) -> BaselineCheck:
    """Run one scenario in growing batches of seeds until the check is decided."""
    request = replace(
        original,
        paths=(before.source,),
        seeds=range(seeds),
        protocols=(Choice(before.label, before.protocol),),
        overrides=before.overrides,
    )
    runner = SweepRunner(request)
    (configuration,) = runner.plan.configurations
    is_edited = baselines.input_digest(configuration) != before.input_digest
    for since, upto in pairwise([0, *baselines.looks(seeds)]):
        runner.plan = replace(runner.plan, seeds=range(since, upto))
        runner.run(("digest", *before.metrics))
        if runner.stopped_by is not None:
            raise runner.stopped_by
        checked = BaselineCheck(before, runner.summaries[configuration.key], allowed, is_edited)
        if checked.is_decided:
            break
    return checked
