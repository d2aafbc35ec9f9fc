"""Replays the step files that a command line names, for `run`."""

import sys
from collections.abc import Sequence
from pathlib import Path

from analysis.formatting import format_count
from analysis.render import Answer, Finding, NextStep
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
from leadersim._cli.output.screens import verdict_of_all
from leadersim._run.replay_command import shortest
from leadersim._steps.replay import Replay, Replayer, load_steps
from sim.errors import UserError
from sim.steps.file import StepFile


def load_step_file(path: Path, request: Request) -> StepFile:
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


class StepRunner:
    """The step files of a request that has no scenarios. Invalid input is reported before any is replayed."""

    def __init__(self, paths: Sequence[Path], request: Request) -> None:
        for out in request.outs:
            if out not in request.documents:
                raise UserError(
                    f"--out {out}: a step file has no trace; name a file that ends in .html or .md"
                )
            check_out(out)
        self._request = request
        self._files = {path: load_step_file(path, request) for path in paths}
        self._results: list[Replay] = []

    def run(self) -> None:
        """Replay each file once. Only a single one gets its diagram, unless the request is verbose."""
        for path, file in self._files.items():
            self._results.append(_replay(path, file, self._request, is_alone=len(self._files) == 1))

    def report(self) -> Exit:
        """Give the verdict over several files, write the documents, and return the exit code."""
        request = self._request
        statuses = [result.status for result in self._results]
        answers = [result._answer() for result in self._results]
        if len(statuses) > 1:
            title = format_count(len(statuses), "step file")
            answers.insert(0, Answer(title, conclusion=verdict_of_all(statuses, "step file")))
            if not (request.quiet or request.as_json):
                sys.stdout.write("\n" + rendered(answers[0]))
        for document in request.documents:
            write_answers(document, answers)
            request.say_written(document)
        return worst(OF_VERDICT[status] for status in statuses)


class StepsBesideScenarios:
    """The step files of a request that also has scenarios, for whose verdict they count.

    Attributes:
        findings: Why each file has not passed, or None if it has. Until its replay, a file is inconclusive.
    """

    def __init__(self, paths: Sequence[Path], request: Request) -> None:
        self._request = request
        self._files = {path: load_step_file(path, request) for path in paths}
        self.findings = {path: _judge(path, "inconclusive") for path in paths}

    @property
    def notices(self) -> list[Finding]:
        """The findings of the files that have not passed."""
        return [finding for finding in self.findings.values() if finding is not None]

    def replay(self) -> None:
        """Replay each file once."""
        for path, file in self._files.items():
            result = _replay(path, file, self._request, is_alone=False)
            self.findings[path] = _judge(path, result.status)
        if not (self._request.quiet or self._request.as_json):
            sys.stdout.write("\n")


def _judge(path: Path, status: str) -> Finding | None:
    if status == "pass":
        return None
    code = "step-file-failed" if status == "fail" else "step-file-inconclusive"
    return Finding(code, place=shortest(str(path)))


def _replay(path: Path, file: StepFile, request: Request, is_alone: bool) -> Replay:
    """Replay one file, and print its result."""
    result = Replayer(file, request.verbose).result(str(path))
    if request.as_json:
        print_json(result.as_dict(), indent=None)
    elif (is_alone or request.verbose) and not request.quiet:
        print_answer(result._answer())
    elif not (request.quiet and result.ok):
        sys.stdout.write(_verdict(result, request))
    return result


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
