"""The output and the exit codes of `leadersim compare`."""

import json
from dataclasses import replace
from pathlib import Path

import pytest

from leadersim._cli import status
from protocols import registry
from tests.e2e.sweeping import TOY
from tests.support.program import leadersim


@pytest.fixture
def toy(tmp_path: Path) -> Path:
    """Return a scenario of one second."""
    path = tmp_path / "toy.yaml"
    path.write_text(TOY)
    return path


@pytest.mark.slow
def test_compare_pairs_the_runs_of_two_protocols(toy: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A protocol equals itself under another name, because the same seeds give the same runs."""
    monkeypatch.setitem(registry._registered, "other", replace(registry.get("raft"), name="other"))
    arguments = ("compare", toy, "--protocol", "raft,other", "--seeds", "5", "--jobs", "1")
    done = leadersim(*arguments, "--json")
    assert done.returncode == 0, done.stderr
    raft, other = json.loads(done.stdout)["configurations"]

    assert (other["protocol"], other["means"]) == ("other", raft["means"])


def test_compare_needs_two_protocols(toy: Path) -> None:
    done = leadersim("compare", toy, "--protocol", "raft")

    assert done.returncode == 2
    assert "two or more names" in done.stderr


def test_compare_names_the_timeout_that_a_protocol_could_not_take(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """The table must not seem to compare the protocols with the same timeout."""
    file = tmp_path / "raft.yaml"
    file.write_text("{duration: 4s, protocol: {name: raft, election_timeout: [400ms, 800ms]}}", "utf-8")

    status(["compare", str(file), "--protocol", "raft,etcd-cluster", "--seeds", "1", "--jobs", "1"])

    assert "raft 400ms and etcd-cluster 1s" in " ".join(capsys.readouterr().out.split())
