"""A split brain that outlasts its run is a lower bound in every output."""

from __future__ import annotations

from pathlib import Path

import pytest

import leadersim
from leadersim._play.playground import Playground
from tests.support.screens import command


@pytest.fixture
def file(tmp_path: Path) -> Path:
    """Return a scenario with a partition that never heals, and a protocol without a quorum."""
    path = tmp_path / "split.yaml"
    path.write_text("{duration: 10s, protocol: {name: bully, nodes: 3}, faults: [{at: 3s, isolate: leader}]}")
    return path


def test_an_unfinished_split_brain_has_no_mean(file: Path) -> None:
    assert leadersim.run(file).summary.mean("split_brain_time") is None


def test_the_list_of_metrics_has_a_lower_bound(file: Path) -> None:
    assert "split_brain_time > " in command("run", file, "--verbose").text


def test_the_playground_has_a_lower_bound(file: Path) -> None:
    ground = Playground(file)

    assert ground.glance(ground.start()["setup"])["texts"][1].startswith("> ")
