"""Findings as a linter writes them: one line each, SARIF 2.1.0, or annotations for GitHub Actions."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any
from urllib.parse import quote

from analysis.answers import Answer, Code, Severity, terminal
from analysis.answers.catalogue import catalogue
from leadersim._checking.election import Diagnostic
from leadersim._sweeps.worker import CODE
from sim.escaping import escape, without_ci_commands

_LEVELS = {Severity.ERROR: "error", Severity.INCONCLUSIVE: "error", Severity.WARNING: "warning"}
"""Whatever makes the exit code other than 0 is an error."""
_IN_MESSAGE = {"%": "%25"}
_IN_PROPERTY = _IN_MESSAGE | {":": "%3A", ",": "%2C"}


def _message(diagnostic: Diagnostic) -> str:
    """Return the name of the election, if there is one, and the sentences."""
    return f"{diagnostic.location.short_name(diagnostic.election)}: {diagnostic.finding.text}".removeprefix(
        ": "
    )


def lines(diagnostics: Sequence[Diagnostic], look: terminal.Look | None = None) -> str:
    """Return a line for each finding, in the form that editors can follow. Only a terminal wraps it."""
    texts = [
        f"{each.location}: {each.finding.severity} [{each.code}] {_message(each)}" for each in diagnostics
    ]
    return terminal.render(Answer(blocks=[Code("\n".join(map(escape, texts)))]), look)


def _path(diagnostic: Diagnostic) -> Path:
    """Return the file relative to the current folder, which in CI is the root of the repository."""
    path = Path(diagnostic.location.file)
    with suppress(ValueError):
        path = path.relative_to(Path.cwd())
    return path


def sarif(diagnostics: Sequence[Diagnostic]) -> dict[str, Any]:
    """Return a log with one run, as JSON values."""
    entries = {each.code: catalogue().findings[each.code] for each in diagnostics}
    rules = [
        {
            "id": code,
            "shortDescription": {"text": entry.title},
            "fullDescription": {"text": entry.about},
            "help": {"text": entry.about},
        }
        for code, entry in entries.items()
    ]
    results = []
    for each in diagnostics:
        path = _path(each)
        uri = path.as_uri() if path.is_absolute() else quote(path.as_posix(), errors="surrogateescape")
        place = {"artifactLocation": {"uri": uri}, "region": {"startLine": each.location.line or 1}}
        results.append({
            "ruleId": each.code,
            "level": _LEVELS.get(each.finding.severity, "note"),
            "message": {"text": _message(each)},
            "locations": [{"physicalLocation": place}],
        })  # fmt: skip
    driver = {"name": "leadersim", "version": CODE, "rules": rules}
    return {
        "$schema": "https://json.schemastore.org/sarif-2.1.0.json",
        "version": "2.1.0",
        "runs": [{"tool": {"driver": driver}, "results": results}],
    }


def github(diagnostic: Diagnostic) -> str:
    """Return the workflow command that shows a finding in a pull request, as one line."""
    level = _LEVELS.get(diagnostic.finding.severity, "notice")
    file = escape(_path(diagnostic).as_posix()).translate(str.maketrans(_IN_PROPERTY))
    text = escape(_message(diagnostic)).translate(str.maketrans(_IN_MESSAGE))
    command = f"{level} file={file},line={diagnostic.location.line or 1},title={diagnostic.code}::{text}"
    return f"::{without_ci_commands(command)}\n"
