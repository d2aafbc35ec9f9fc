"""The part of `leadersim run` that replays step files."""

import sys
from collections.abc import Sequence
from pathlib import Path

from analysis.render import Answer, NextStep
from analysis.replay_command import ReplayCommand
from leadersim._cli.options import SAFETY_ONLY, Request
from leadersim._cli.output.console import (
    OF_VERDICT,
    Exit,
    print_answer,
    print_json,
    rendered,
    warn,
    worst,
)
from leadersim._cli.output.documents import check_out, write_answers
from leadersim._steps.replay import Replay, Replayer, load_steps
from sim.errors import UserError
from sim.steps.file import StepFile


def load(path: Path, request: Request) -> StepFile:
    """Return a step file with the changes that the options ask for, or raise UserError."""
    if request.vary or len(request.protocols) > 1:
        raise UserError(f"{path} is a step file, which takes neither --vary nor several protocols")
    try:
        return load_steps(path, _overrides(request), request.protocol, request.trusted)
    except UserError:
        if _overrides(request):  # a mistake in one names only the option
            warn(f"while reading the step file {path}:")
        raise


def _overrides(request: Request) -> list[str]:
    """Return the overrides without those of --safety, since a step file checks nothing else anyway."""
    return [each for each in request.overrides if each not in SAFETY_ONLY]


def _check_outs(request: Request, with_scenarios: bool) -> None:
    """Raise UserError if --out names something that cannot be written for step files."""
    for out in request.outs:
        if out in request.documents:
            if with_scenarios:
                raise UserError(f"--out {out}: one report cannot have both step files and scenarios")
            check_out(out)
        elif not with_scenarios:
            raise UserError(f"--out {out}: a step file has no trace; name a file that ends in .html or .md")


def replay_all(paths: Sequence[Path], request: Request, with_scenarios: bool) -> Exit:
    """Replay each file once. Only a single one gets its diagram, unless the request is verbose."""
    _check_outs(request, with_scenarios)
    files = {path: load(path, request) for path in paths}
    is_brief = request.quiet or ((with_scenarios or len(paths) > 1) and not request.verbose)
    results = []
    for path, file in files.items():
        result = Replayer(file, request.verbose).result(str(path))
        results.append(result)
        if request.as_json:
            print_json(result.as_dict(), indent=None)
        elif not is_brief:
            print_answer(result._answer())
        elif not (request.quiet and result.ok):
            sys.stdout.write(_verdict(result, request))
    if with_scenarios and not (request.quiet or request.as_json):
        sys.stdout.write("\n")
    for document in request.documents:
        write_answers(document, [result._answer() for result in results])
        request.say_written(document)
    return worst(OF_VERDICT[result.status] for result in results)


def _verdict(result: Replay, request: Request) -> str:
    """Return the name of a file and its verdict, with the command that draws it unless it passed."""
    steps = []
    if not result.ok:
        command = ReplayCommand(
            result.name, request.protocol or "", _overrides(request), request.trusted is True
        )
        steps.append(NextStep("replay", command=command.format(seed=None)))
    return rendered(Answer(result.name)) + rendered(
        Answer(conclusion=result._answer().conclusion, steps=steps)
    )
