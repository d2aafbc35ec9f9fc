"""A split brain that outlasts its run is a lower bound in every output."""

from pathlib import Path

import pytest

import leadersim
from leadersim._play.playground import Playground
from tests.support.runs import run_without_warm_up
from tests.support.screens import command


@pytest.fixture
def file(tmp_path: Path) -> Path:
    """Return a scenario with a partition that never heals, and a protocol without a quorum."""
    path = tmp_path / "split.yaml"
    path.write_text("{duration: 10s, protocol: {name: bully, nodes: 3}, faults: [{at: 3s, isolate: leader}]}")
    return path


def test_an_unfinished_split_brain_has_no_mean(file: Path) -> None:
    assert leadersim.run(file)._summary.mean("split_brain_time") is None


def test_the_list_of_metrics_has_a_lower_bound(file: Path) -> None:
    assert "split_brain_time > " in command("run", file, "--verbose").text


def test_the_playground_has_a_lower_bound(file: Path) -> None:
    ground = Playground.read(file)

    assert ground.glance(ground.start()["setup"])["texts"][1].startswith("> ")


@pytest.mark.parametrize(
    ("limit", "status"), [("< 20s", "inconclusive"), ("< 0.5s", "fail"), ("> 0.5s", "unsafe_as_expected")]
)
def test_split_brain_that_goes_on_at_the_end_is_a_lower_bound(file: Path, limit: str, status: str) -> None:
    """The rivals lead for all but the first second of the last 7 s, and would stay for ever."""
    result = leadersim.run(file, overrides={"expect": {"split_brain_time": limit}})

    assert result.verdict.status == status
    assert 6 <= (result.metrics.at_least("split_brain_time") or 0) < 7


def test_split_brain_that_begins_just_before_the_end_is_measured_in_full() -> None:
    """The old holder resumes 1 s before the end, and goes on for its renew deadline of 10 s."""
    result = run_without_warm_up("kubernetes", "60s", {"at": "30s", "pause": "leader", "for": "29s"})

    assert result.metrics.observe("split_brain_time") == (10, False)
