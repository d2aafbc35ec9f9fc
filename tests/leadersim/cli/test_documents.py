"""`-o` writes a page or Markdown, and never turns the name of a file into a directory."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.program import leadersim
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
