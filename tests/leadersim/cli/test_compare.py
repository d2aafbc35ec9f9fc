"""What `leadersim compare` says about the parts of a scenario that it cannot apply."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from leadersim import compare, load
from tests.support.program import leadersim

TOY = "duration: 2s\nprotocol: raft\nfaults: [{at: 1s, crash: leader}]\n"


@pytest.mark.parametrize(
    ("conditions", "keys"), [("", []), ("expect: {leader_changes: 9}\n", [{"keys": ["expect"]}])]
)
def test_conditions_that_are_left_out_are_named(conditions: str, keys: list[object], tmp_path: Path) -> None:
    """On the command line, and in Python for a scenario that is already loaded."""
    (tmp_path / "toy.yaml").write_text(TOY + conditions)
    done = leadersim("compare", "toy.yaml", "--protocol=raft,bully", "--seed=1", "--json", folder=tmp_path)
    summary = compare(load(tmp_path / "toy.yaml"), ["raft", "bully"], seeds=1).summary

    assert done.returncode == 0
    assert ("PASSED" in str(summary)) == (not conditions)
    for findings in (json.loads(done.stdout)["findings"], summary.as_dict()["findings"]):
        assert [each["fields"] for each in findings if each["code"] == "conditions-left-out"] == keys


def test_an_error_names_the_protocol_unless_all_have_it(tmp_path: Path) -> None:
    """Only Kubernetes has a lease_duration, and neither has a network with the key los."""
    (tmp_path / "toy.yaml").write_text(TOY)
    changes = ("--set=protocol.lease_duration=20s", "--set=network.los=1%")
    done = leadersim("compare", "toy.yaml", "--protocol=raft,kubernetes", *changes, folder=tmp_path)
    of_raft, of_both = sorted(done.stderr.splitlines(), reverse=True)

    assert "protocol.lease_duration: with raft: " in of_raft
    assert "network.los: unknown key" in of_both
