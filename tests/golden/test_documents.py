"""What the documents show is what happens: their screens, their files and their Python.

A block of ```console has commands after `$ `, and what each prints in a terminal of 80 columns. A line `...`
stands for any lines. A file is a block after its name and a colon: `` `my.yaml`: ``. Python runs from top to
bottom. `pytest tests/golden --rewrite` writes the screens anew.
"""

from __future__ import annotations

import os
import re
import shlex
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from leadersim.cli import status
from leadersim.loading import load
from tests.support.paths import ROOT

PAGES = [ROOT / "README.md", *sorted((ROOT / "docs").glob("*.md"))]
LONG = ("check", "year")
"""Their commands simulate for up to half a minute."""
FILE = re.compile(r"^`([\w./-]+)`:\n\n```\w+\n(.*?)^```$", re.MULTILINE | re.DOTALL)
BLOCK = re.compile(r"^```(\w+)\n(.*?)^```$", re.MULTILINE | re.DOTALL)
COMMAND = re.compile(r"^\$ ((?:leadersim|pytest) .*(?:\\\n.*)*)\n((?:(?!\$ ).*\n)*)", re.MULTILINE)
TOOK = re.compile(r"\b[0-9.]+s$", re.MULTILINE)  # what pytest says of its own time

Shown = Callable[[str], str]


@pytest.fixture
def shown(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> Shown:
    """Return what runs a command in an empty folder and returns its screen."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setenv("NO_COLOR", "1")
    monkeypatch.setenv("COLUMNS", "80")

    def run(command: str) -> str:
        program, *arguments = shlex.split(command.replace("\\\n", ""))
        if program == "pytest":
            return subprocess.run(
                [sys.executable, "-m", "pytest", "-p", "no:cacheprovider", *arguments],
                env=os.environ | {"PYTHONPATH": str(ROOT), "PYTEST_ADDOPTS": ""},
                capture_output=True, text=True,
            ).stdout  # fmt: skip
        monkeypatch.setattr(sys.stdout, "isatty", lambda: True, raising=False)
        status(arguments)
        return capsys.readouterr().out

    return run


def write_files(text: str) -> None:
    """Write the files that a page has into the current folder."""
    for name, content in FILE.findall(text):
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text(content, "utf-8")


@pytest.mark.slow
@pytest.mark.parametrize(
    "page",
    [pytest.param(page, marks=pytest.mark.soak if page.stem in LONG else ()) for page in PAGES],
    ids=lambda page: page.stem,
)
def test_screens_are_real(page: Path, shown: Shown, request: pytest.FixtureRequest) -> None:
    """Each command prints now what the page says."""
    text = page.read_text("utf-8")
    write_files(text)

    def printed(command: re.Match[str]) -> str:
        now = shown(command[1])
        pattern = re.escape(TOOK.sub("", command[2])).replace(r"\.\.\.\n", r"(?:.*\n)*")
        same = re.fullmatch(pattern, TOOK.sub("", now.rstrip("\n") + "\n"))
        return command[0] if same or not command[2] else f"$ {command[1]}\n{now}"

    def anew(block: re.Match[str]) -> str:
        return COMMAND.sub(printed, block[0]) if block[1] == "console" else block[0]

    renewed = BLOCK.sub(anew, text)
    if request.config.getoption("--rewrite"):
        page.write_text(renewed, "utf-8")
    assert renewed == text, "the screens have changed; if that is meant: pytest tests/golden --rewrite"


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.stem)
def test_scenarios_are_valid(page: Path, shown: Shown) -> None:
    """A block that looks like a scenario can be run."""
    text = page.read_text("utf-8")
    write_files(text)
    for language, content in BLOCK.findall(text):
        if language == "yaml" and "schema: 2\n" in content:
            Path("shown.yaml").write_text(content, "utf-8")
            load("shown.yaml")


@pytest.mark.slow
@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.stem)
def test_python_runs(page: Path, shown: Shown) -> None:
    """The Python of a page runs from its top to its end, as a reader types it."""
    text = page.read_text("utf-8")
    write_files(text)
    script = "\n".join(
        content for language, content in BLOCK.findall(FILE.sub("", text)) if language == "python"
    )
    exec(compile(script, page.name, "exec"), {"__name__": "__main__"})
