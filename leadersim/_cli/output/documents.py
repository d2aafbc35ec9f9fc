"""The files that `-o` writes for people to read: a page, Markdown, or a plot."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from leadersim._cli.output.console import import_matplotlib
from sim.errors import UserError
from sim.shell import path_argument, quoted
from sim.untrusted.files import check_writable, delete, write_atomically, write_text

if TYPE_CHECKING:
    from analysis.render import Answer
    from analysis.results.result import Result
    from analysis.results.sweep import Sweep

DOCUMENTS = (".html", ".md")
PLOTS = (".png", ".svg", ".pdf")
_EXPORTS = (*PLOTS, ".csv")
_OTHER_FILES = (
    ".htm", ".markdown", ".txt", ".log", ".rst", ".xml", ".yaml", ".yml", ".toml", ".json", ".jsonl",
    ".parquet", ".tsv", ".xlsx", ".docx", ".ipynb", ".jpg", ".jpeg", ".gif", ".zip", ".gz",
)  # fmt: skip


def is_document(out: Path, suffixes: Sequence[str] = DOCUMENTS) -> bool:
    """Return whether a path names a page or a Markdown file, or a file with one of other suffixes."""
    return out.suffix.lower() in suffixes and not out.is_dir()


def check_out(out: Path) -> None:
    """Raise UserError if a document cannot be written, or if the name of a file would become a directory."""
    if out.is_dir():
        return
    suffix = out.suffix.lower()
    if suffix in DOCUMENTS:
        check_writable(out)
    elif suffix in (*_EXPORTS, *_OTHER_FILES):
        message = f"--out {out}: expected a directory, or a name that ends in {' or '.join(DOCUMENTS)}"
        if suffix == ".json":
            message += "; --json prints JSON"
        elif suffix in _EXPORTS:
            command = quoted(["leadersim", "report", "DIRECTORY", "-o", path_argument(out)])
            message += f"; save a directory, and then: {command}"
        raise UserError(message)


@contextmanager
def reading_input(outs: Sequence[Path]) -> Iterator[None]:
    """Enclose the reading of a command's input, and then delete the files that it is going to replace.

    If the command is stopped, nobody can then take an older page for its result. Only invalid input leaves
    the files alone.
    """
    try:
        yield
    except UserError, click.ClickException:
        outs = ()
        raise
    finally:
        for out in outs:
            delete(out, to_target=True)


def check_counterexample_out(out: Path) -> None:
    """Raise UserError if the name of a counterexample promises another format than YAML."""
    if out.suffix.lower() in (*DOCUMENTS, *_EXPORTS, ".htm", ".json"):
        raise UserError(
            f"--out {out}: a counterexample is a YAML file, so end its name with .yaml; "
            "`leadersim run` replays it, and can write a report"
        )


def write_document(
    out: Path, source: Result | Sweep, is_saved: bool = False, lists_runs: bool = False, verbose: bool = False
) -> None:
    """Write the report on a result as a page or as Markdown. Of many runs, Markdown has only the screen.

    With `lists_runs`, the screens of the single runs that a sweep was gathered from follow its own. With
    `verbose`, a run has all its events.
    """
    from analysis.report.page import note_saved, of_only_run, report
    from analysis.results.gathering import gather
    from analysis.results.sweep import Sweep

    if out.suffix.lower() == ".html":
        import_matplotlib()
        write_text(out, report(source, is_saved, verbose))
        return
    sweep = source if isinstance(source, Sweep) else gather([source])
    incident = of_only_run(sweep, verbose=verbose)
    answer = incident or source._answer()
    answers = [note_saved(answer, sweep) if is_saved else answer]
    if lists_runs and incident is None:
        answers += [run._answer() for runs in sweep._results.values() for run in runs]
    write_answers(out, answers)


def write_plot(out: Path, kind: str, source: Any, **options: Any) -> None:
    """Write the plot that has this name in `analysis.plots.KINDS`."""
    import_matplotlib()
    from analysis.plots import draw, render

    picture = render(partial(draw, kind, source, **options), out.suffix.lower()[1:])
    write_atomically(out, lambda file: file.write(picture))


def write_answers(out: Path, answers: Sequence[Answer]) -> None:
    """Write answers as a page or as Markdown, depending on the suffix.

    The first answer has the verdict on the whole. Unless that passes, no later part says PASSED, or it might
    be the last word.
    """
    from analysis.render import html, markdown

    whole, *parts = answers
    if not _has_passed(whole):
        answers = [whole, *(replace(part, conclusion=None) if _has_passed(part) else part for part in parts)]
    if out.suffix.lower() == ".html":
        write_text(out, html.page(answers))
    else:
        write_text(out, "\n".join(map(markdown.render, answers)))


def _has_passed(answer: Answer) -> bool:
    return answer.conclusion is not None and answer.conclusion.status == "pass"
