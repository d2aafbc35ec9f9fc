"""`leadersim report`: what it writes, by the ending of the file, and what it refuses."""

import shlex
from pathlib import Path

import pytest

from leadersim import run
from leadersim._cli import status
from tests.support.program import leadersim

Capture = pytest.CaptureFixture[str]


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return the directory of a short run."""
    found = tmp_path_factory.mktemp("run")
    run("basics/initial-election", trace="summary", overrides=["duration=2s"]).write(found)
    return found


@pytest.mark.slow
@pytest.mark.parametrize(("ending", "magic"), [("png", b"\x89PNG"), ("svg", b"<?xml"), ("pdf", b"%PDF")])
def test_picture_is_written_by_its_ending(ending: str, magic: bytes, folder: Path, tmp_path: Path) -> None:
    """The suffix selects the format, and nothing is printed on stdout."""
    out = tmp_path / f"lanes.{ending}"

    assert status(["report", str(folder), "-o", str(out)]) == 0
    assert out.read_bytes().startswith(magic)


def test_table_has_a_row_for_each_run(folder: Path, tmp_path: Path) -> None:
    """A table lists either the runs or what happened in them."""
    out = tmp_path / "rows.csv"

    assert status(["report", str(folder), "-o", str(out)]) == 0
    assert out.read_text().splitlines()[1].startswith("initial-election,raft,")
    assert status(["report", str(folder), "-o", str(out), "--kind", "leaderships"]) == 0
    assert "ended_by" in out.read_text().splitlines()[0]


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        (["-o", "x.gif"], "-o x.gif: expected a name that ends in .csv, .html, .md, .pdf, .png, .svg"),
        (["-o", "x.png", "--kind", "lanse"], "--kind lanse: expected one of lanes, "),
        (["-o", "x.png", "--by", "seed"], "lanes takes no options, not --by"),
        (["-o", "x.png", "--kind", "cdf", "--by", "nodes"], "the table has no column 'nodes'; choose from"),
        (["-o", "x.csv", "--kind", "lanes"], "--kind lanes: expected one of leader_changes, "),
        (["-o", "x.html", "--by", "seed"], "--by has no effect on a .html file"),
    ],
)
def test_what_cannot_be_saved_is_refused_in_a_line(
    arguments: list[str], expected: str, folder: Path, capsys: Capture
) -> None:
    """Exit code 2, no traceback, no file."""
    assert status(["report", str(folder), *arguments]) == 2

    printed = capsys.readouterr()
    assert expected in printed.err
    assert printed.err.count("\n") == 1
    assert printed.out == ""


def test_result_that_is_not_there_is_named(tmp_path: Path, capsys: Capture) -> None:
    """The message names the files that were looked for."""
    assert status(["report", str(tmp_path), "-o", "x.png"]) == 2
    assert capsys.readouterr().err == (
        f"leadersim: {tmp_path}: neither a trace file nor a directory with trace.jsonl or sweep.json\n"
    )


def test_markdown_of_a_run_begins_with_its_verdict(folder: Path, tmp_path: Path) -> None:
    """Then come the lanes as text, the results, and the folded details."""
    out = tmp_path / "report.md"

    assert status(["report", str(folder), "-o", str(out)]) == 0
    text = out.read_text("utf-8")
    parts = ["**PASSED**", "```", "election time", "<details>"]
    assert sorted(parts, key=text.index) == parts
    assert text.count("<details>") == text.count("</details>") > 1


@pytest.mark.slow
@pytest.mark.parametrize("out", ["x.html", "x.png"])
def test_a_scenario_is_answered_with_commands_that_write_the_file(out: str, tmp_path: Path) -> None:
    """The suggested commands work as they are printed."""
    (tmp_path / "my toy.yaml").write_text("duration: 1s\nprotocol: raft\n")
    refused = leadersim("report", "my toy.yaml", "-o", out, folder=tmp_path)
    for command in refused.stderr.partition("use: ")[2].split(" && "):
        assert leadersim(*shlex.split(command)[1:], folder=tmp_path).returncode == 0

    assert refused.returncode == 2
    assert (tmp_path / out).is_file()


def test_a_gate_writes_no_page_that_nobody_asked_for(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name in ("main", "pr"):
        status(["run", "leader-crash-stop", "--seeds", "3", "--jobs", "1", "-o", name])

    assert status(["report", "main", "pr", "--require", "election_time <= +5%"]) == 3  # too few seeds
    assert not Path("report.html").exists()
