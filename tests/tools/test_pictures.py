"""The pictures of the README show what the simulator gives now. `make -C tools pictures` renews them."""

from __future__ import annotations

import html
import re
import shlex
from pathlib import Path

import pytest

from leadersim._cli import status
from tests.support.paths import ROOT
from tools.pictures import fencing
from tools.pictures.svg import FOLDER


def test_the_animation_is_current() -> None:
    assert (FOLDER / "fencing.svg").read_text("utf-8") == fencing.draw()


def read_recipe(file: str) -> list[str]:
    """Return the arguments of the first command in a file that runs the shipped comparison."""
    text = (ROOT / file).read_text("utf-8").replace("\\\n", "")
    return shlex.split(re.findall(r"leadersim (compare comparison .*)", text)[0].replace("out/", ""))


def test_the_demo_and_the_help_begin_with_the_command_of_the_readme() -> None:
    command = read_recipe("README.md")

    assert read_recipe("Makefile")[: len(command)] == command
    assert read_recipe("leadersim/_cli/program.py") == command


@pytest.mark.slow
def test_the_demo_fits_a_screen_and_its_page_has_a_run_of_each_cell(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "80")

    assert status([*read_recipe("Makefile"), "--jobs", "1"]) == 0
    lines = capsys.readouterr().out.splitlines()
    page = html.unescape(Path("comparison.html").read_text("utf-8"))
    replays = re.findall(r"<pre>leadersim (run .*)</pre>", page)

    assert len(lines) <= 28
    assert max(map(len, lines)) <= 80
    assert len(set(replays)) == page.count("<leader-lanes><script") == 6 * 3
    assert status(shlex.split(replays[-1])) == 0


@pytest.mark.soak
def test_the_comparison_is_current(tmp_path: Path) -> None:
    """Only the texts of the picture are compared, since its layout depends on the version of matplotlib."""
    *command, _ = read_recipe("tools/Makefile")

    assert status([*command, str(tmp_path / "comparison.svg")]) == 0
    now, committed = (
        re.findall(r">([^<]+)</text>", (folder / "comparison.svg").read_text("utf-8"))
        for folder in (tmp_path, FOLDER)
    )
    assert now == committed != []
