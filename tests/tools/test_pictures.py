"""The pictures of the README show what the simulator gives now. `make -C tools pictures` renews them."""

import html
import re
import shlex
from pathlib import Path

import pytest

from leadersim._cli import status
from tests.support.paths import ROOT
from tools.pictures import fencing, partition
from tools.pictures.svg import FOLDER


def test_the_animation_is_current() -> None:
    assert (FOLDER / "fencing.svg").read_text("utf-8") == fencing.draw()


def test_the_plot_of_the_year_has_the_designs_of_its_guide() -> None:
    guide = (ROOT / "docs" / "guides" / "design-review.md").read_text("utf-8")
    designs = re.findall(r"^  (\w+) +(\d+s) .* 99\.", guide, re.MULTILINE)
    labels = re.findall(r">([^<>]+)</text>", (FOLDER / "year.svg").read_text("utf-8"))

    assert len(designs) == 6
    assert {word for design in designs for word in design} | {"target 99.95%"} <= set(labels)
    assert "The target allows 263min of downtime." in labels


def test_no_picture_takes_a_colour_from_a_css_variable() -> None:
    """Only browsers know these, and other viewers would draw the whole picture in black."""
    variables = set()
    for path in FOLDER.rglob("*.svg"):
        variables.update(re.findall(r"var\(--([\w-]+)", path.read_text("utf-8")))

    assert variables == {"at", "now"}  # the times of the animation


def read_recipe(file: str) -> list[str]:
    """Return the arguments of the first command in a file that runs the shipped comparison."""
    text = (ROOT / file).read_text("utf-8").replace("\\\n", "")
    return shlex.split(re.findall(r"leadersim (compare comparison .*)", text)[0].replace("out/", ""))


def test_the_demo_and_the_help_begin_with_the_command_of_the_readme() -> None:
    command = read_recipe("README.md")

    assert read_recipe("Makefile")[: len(command)] == command
    assert read_recipe("leadersim/_cli/program.py") == command


@pytest.mark.slow
def test_the_demo_fits_80_columns_and_its_page_has_a_run_of_each_cell(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "80")

    assert status([*read_recipe("Makefile"), "--jobs", "1"]) == 0
    lines = capsys.readouterr().out.splitlines()
    page = html.unescape(Path("comparison.html").read_text("utf-8"))
    replays = re.findall(r"<pre>leadersim (run .*)</pre>", re.sub("</?span[^>]*>", "", page))

    assert (
        sum(line.startswith("  raft ") for line in lines) == 1 + 6
    )  # or it would have needed a second table
    assert len(lines) <= 47
    assert not [line for line in lines if line.startswith(("note", "warning"))]
    assert max(map(len, lines)) <= 80
    assert re.findall("<h1>(.*)</h1>", page) == ["raft, lease and zookeeper in 6 scenarios"]
    assert page.index('class="conclusion') < page.index("<table") < page.index("<leader-lanes><script")
    assert len(set(replays)) == page.count("<leader-lanes><script") == 6 * 3
    assert status(shlex.split(replays[-1])) == 0


@pytest.mark.slow
def test_the_diagram_of_a_partition_is_current_and_agrees_with_the_demo() -> None:
    """Its election times and overlaps are those of single runs, but round to the medians of the demo."""
    compared = partition.compare()
    drawn = partition.draw(compared)
    runs = compared.runs.query("scenario == 'partitioned-with-drift'")
    elections = runs.groupby("protocol").election_time.median()
    overlaps = runs.query("split_brain_time > 0").groupby("protocol").split_brain_time.median()

    assert (FOLDER / "partition.svg").read_text("utf-8") == drawn
    assert f"--seeds {partition.SEEDS} " in " ".join(read_recipe("Makefile"))
    assert set(re.findall(r"election ([\d.]+) s", drawn)) == {f"{each:.1f}" for each in elections}
    assert set(re.findall(r"split brain ([\d.]+) s", drawn)) == {f"{each:.1f}" for each in overlaps}
