"""What the Markdown of `-o` costs, and what it tells about its author."""

import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from leadersim._cli import status

pytestmark = pytest.mark.slow
SCENARIO = "{name: mine, duration: 2s, protocol: raft, faults: [{at: 1s, crash: leader}]}"
WRITE_MARKDOWN = """
import sys
import leadersim._run.single
from leadersim._cli import status

assert status(["run", "my.yaml", "-o", "saved"]) == 0
leadersim._run.single.excerpt = lambda *_: sys.exit("the run was replayed")
assert status(["run", "my.yaml", "-o", "run.md"]) == 0
assert status(["report", "saved", "-o", "saved.md"]) == 0
assert not {"matplotlib", "pandas"} & sys.modules.keys()
"""


def test_markdown_needs_no_plot_and_no_replay(tmp_path: Path) -> None:
    (tmp_path / "my.yaml").write_text(SCENARIO)
    subprocess.run([sys.executable, "-c", WRITE_MARKDOWN], cwd=tmp_path, check=True)

    assert "election time" in (tmp_path / "run.md").read_text()


def test_a_replay_command_hides_the_home_directory_and_still_runs(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    scenario = tmp_path / "alice" / "secret plans" / "my.yaml"
    scenario.parent.mkdir(parents=True)
    scenario.write_text(SCENARIO)
    (tmp_path / "elsewhere").mkdir()
    monkeypatch.setenv("HOME", str(tmp_path / "alice"))
    monkeypatch.chdir(tmp_path / "elsewhere")

    status(["run", str(scenario), "--seed=1", "--set", "expect.downtime=0s", "-o", "run.md", "-o", "saved"])
    text = Path("run.md").read_text()
    screen = capsys.readouterr().out.replace("\\\n", "")
    replay = next(line for line in screen.splitlines() if line.startswith("replay:")).removeprefix("replay:")
    status([*shlex.split(replay)[1:], "-o", "again.md"])

    assert "alice" not in replay
    assert "secret plans" not in text
    assert Path("again.md").read_text() == text
    assert "secret plans" not in Path("saved/result.json").read_text()
