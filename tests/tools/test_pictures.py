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
def test_the_comparison_is_current_and_its_page_has_a_run_of_each_row(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """Only the texts of the picture are compared, since its layout depends on the version of matplotlib."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "80")

    assert status([*read_recipe("Makefile"), "--jobs", "1"]) == 0
    now, committed = (
        re.findall(r">([^<]+)</text>", (folder / "comparison.svg").read_text("utf-8"))
        for folder in (tmp_path, FOLDER)
    )
    page = html.unescape(Path("comparison.html").read_text("utf-8"))
    replays = re.findall(r"<pre>leadersim (run .*)</pre>", page)

    assert now == committed != []
    assert capsys.readouterr().out.count("\ncrashed-leader") == 1  # the table is not split
    assert len(set(replays)) == page.count("<leader-lanes><script") == 6 * 4
    assert status(shlex.split(replays[-1])) == 0
    assert "database-primary" in capsys.readouterr().out
