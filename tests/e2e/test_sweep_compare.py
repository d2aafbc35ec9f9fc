"""`leadersim compare` as a shell sees it."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from leadersim._cli import status
from tests.e2e.test_sweep import TOY, environment
from tests.support.paths import ROOT

OTHER = """\
from dataclasses import replace
from protocols.raft import SPEC as RAFT
SPEC = replace(RAFT, name="other:SPEC")
"""


@pytest.fixture
def toy(tmp_path: Path) -> Path:
    """Return a scenario of one second."""
    path = tmp_path / "toy.yaml"
    path.write_text(TOY)
    return path


def compare(path: str, *arguments: str) -> subprocess.CompletedProcess[str]:
    """Run the program to its end."""
    return subprocess.run(
        [sys.executable, "-m", "leadersim", "compare", *arguments],
        env=environment(PYTHONPATH=path), capture_output=True, text=True, check=False,
    )  # fmt: skip


@pytest.mark.slow
def test_compare_pairs_the_runs_of_two_protocols(toy: Path, tmp_path: Path) -> None:
    """A protocol against itself under another name: the same seeds make the same runs, no difference."""
    (tmp_path / "other.py").write_text(OTHER)
    path = os.pathsep.join([str(tmp_path), str(ROOT), *sys.path])
    arguments = [str(toy), "--protocol", "raft,other:SPEC", "--seeds", "20"]
    done, shown = compare(path, *arguments, "--json"), compare(path, *arguments)
    assert done.returncode == 0, done.stderr
    (found,) = json.loads(done.stdout)["differences"]

    assert (found["protocol"], found["to"]["protocol"]) == ("other:SPEC", "raft")
    assert found["means"]["downtime"] == {"value": 0.0, "interval": [None, None]}
    assert [each["protocol"] for each in json.loads(done.stdout)["best"]] == ["raft", "other:SPEC"]
    assert shown.stdout.count(", tie") == 2


def test_compare_needs_two_protocols(toy: Path) -> None:
    """Exit code 2."""
    done = compare(os.pathsep.join([str(ROOT), *sys.path]), str(toy), "--protocol", "raft")

    assert (done.returncode, "two or more names" in done.stderr) == (2, True)


def test_compare_names_the_settings_left_out(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """Otherwise the ranking would seem to compare the protocols with the same timeout."""
    file = tmp_path / "raft.yaml"
    file.write_text("{duration: 4s, protocol: {name: raft, election_timeout: [400ms, 800ms]}}", "utf-8")

    status(["compare", str(file), "--protocol", "raft,etcd-cluster", "--seeds", "1", "--jobs", "1"])

    assert "election_timeout cannot be applied to etcd-cluster" in " ".join(capsys.readouterr().out.split())
