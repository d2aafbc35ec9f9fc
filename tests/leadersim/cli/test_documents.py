"""`-o` writes a page or Markdown, and never turns the name of a file into a directory."""

import json
from pathlib import Path
from typing import Any

import pytest

from leadersim._cli import status
from tests.support.program import leadersim
from tests.support.runs import RAFT_CRASH
from tests.support.screens import visible

COMMANDS = {
    "run toy.yaml": "PASSED",
    "run toy.yaml leader-crash-stop": "PASSED",
    "run toy.yaml --seeds 2": "PASSED",
    "compare toy.yaml --protocol raft,bully --seeds 2": "PASSED",
    "compare toy.yaml --vary protocol.nodes=3,5 --seeds 2": "PASSED",
}


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """Return a directory with a scenario."""
    text = "description: It dies.\nduration: 2s\nprotocol: raft\nfaults: [{at: 1s, crash: leader}]\n"
    (tmp_path / "toy.yaml").write_text(text)
    return tmp_path


@pytest.mark.parametrize(("command", "label"), COMMANDS.items())
def test_markdown_has_the_verdict(command: str, label: str, folder: Path) -> None:
    """The file has the Markdown that the saved result gives in Python."""
    done = leadersim(*command.split(), "--jobs=1", "-o", "new/x.md", folder=folder)

    assert label in done.stdout
    assert done.stderr == "wrote new/x.md\n"
    assert f"**{label}**" in (folder / "new" / "x.md").read_text("utf-8")


@pytest.mark.slow
@pytest.mark.parametrize(("command", "label"), COMMANDS.items())
def test_a_page_has_the_verdict_and_shows_a_run(command: str, label: str, folder: Path) -> None:
    """A sweep keeps no traces, so its worst run is repeated."""
    leadersim(*command.split(), "--jobs=1", "-o", "x.html", folder=folder)
    page = (folder / "x.html").read_text("utf-8")
    text = visible(page)

    assert label.lower() in text
    assert "it dies." in text
    assert "<leader-lanes" in page


@pytest.mark.parametrize("command", COMMANDS)
@pytest.mark.parametrize("out", ["x.jpg", "x.JSON", "x.txt"])
def test_the_name_of_another_file_is_refused(command: str, out: str, folder: Path) -> None:
    """Nothing runs, and nothing is created."""
    done = leadersim(*command.split(), "-o", out, folder=folder)

    assert done.returncode == 2
    assert done.stdout == ""
    assert "expected a directory" in done.stderr
    assert [path.name for path in folder.iterdir()] == ["toy.yaml"]


def test_a_directory_may_have_a_dot(folder: Path) -> None:
    """A version is no suffix."""
    leadersim("run", "toy.yaml", "-o", "etcd-3.5", folder=folder)

    assert (folder / "etcd-3.5" / "result.json").is_file()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "files"),
    [
        ("run toy.yaml", "a.md b.md"),
        ("run toy.yaml --seeds 2 --jobs 1", "a.md b.md"),
        ("compare toy.yaml --protocol raft,bully --jobs 1", "a.svg b.svg"),
        ("check kubernetes --findings-only", "a.md b.html"),
        ("report saved --kind cdf", "a.md b.svg"),
    ],
)
def test_every_file_of_a_repeated_out_is_written_and_named(command: str, files: str, folder: Path) -> None:
    first, second = files.split()
    leadersim("run", "toy.yaml", "-o", "saved", folder=folder)
    done = leadersim(*command.split(), "-o", first, "-o", second, folder=folder)

    assert done.stderr == f"wrote {first}\nwrote {second}\n"
    assert (folder / first).stat().st_size
    assert (folder / second).stat().st_size


def test_a_run_writes_a_document_beside_its_directory(folder: Path) -> None:
    leadersim("run", "toy.yaml", "-o", "x.md", "-o", "saved", folder=folder)

    assert (folder / "x.md").is_file()
    assert (folder / "saved" / "result.json").is_file()


@pytest.mark.parametrize("command", ["run toy.yaml", "run toy.yaml --seeds 2"])
def test_two_directories_are_refused_before_anything_runs(command: str, folder: Path) -> None:
    done = leadersim(*command.split(), "-o", "a", "-o", "b", folder=folder)

    assert (done.returncode, done.stdout) == (2, "")
    assert "two directories" in done.stderr


def written(folder: Path, name: str, values: dict[str, Any]) -> str:
    path = folder / f"{name}.yaml"
    path.write_text(json.dumps(values))
    return str(path)


@pytest.mark.slow
@pytest.mark.usefixtures("hasty")
def test_markdown_is_written_by_explain(tmp_path: Path) -> None:
    path = written(tmp_path, "raft", RAFT_CRASH)

    status(["explain", path, "--jobs", "1", "-o", str(tmp_path / "answer.md")])

    assert (tmp_path / "answer.md").read_text().startswith("## raft")
