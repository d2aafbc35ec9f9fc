"""`resume` takes more seeds, and the result equals a fresh sweep of those seeds."""

from pathlib import Path
from typing import Any

import pytest

import leadersim
from leadersim._sweep import plan
from leadersim.errors import UserError
from tests.support.saved_samples import list_values

CRASH = {
    "duration": "2s",
    "protocol": "raft",
    "faults": [{"at": "1s", "crash": "leader"}],
    "expect": {"failover_time.p50": "< 1s"},  # which needs five seeds
}
VARY = {"nodes": [3, 5]}


def sweep(seeds: Any, out: Path | None = None, resume: bool = False) -> leadersim.Sweep:
    return leadersim.sweep(CRASH, seeds=seeds, vary=VARY, out=out, resume=resume, jobs=1)


def list_contents(folder: Path) -> dict[Path, bytes]:
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


@pytest.mark.parametrize(("first", "then"), [(2, 5), ([7, 3], [7, 3, 0, 9, 1]), ([0, 1], 5)])
def test_a_grown_sweep_equals_a_fresh_one(first: Any, then: Any, tmp_path: Path) -> None:
    assert sweep(first, tmp_path).status == "inconclusive"
    parts = list_contents(tmp_path / "runs")

    grown = sweep(then, tmp_path, resume=True)

    fresh = sweep(then)
    assert fresh.status == "pass"
    for found in (grown, leadersim.read(tmp_path)):
        assert list_values(found) == list_values(fresh)
        assert str(found) == str(fresh)
    assert parts.items() < list_contents(tmp_path / "runs").items()


@pytest.mark.parametrize("seeds", [2, [0, 2, 1, 3], range(1, 9)])
def test_saved_seeds_can_be_neither_dropped_nor_reordered(seeds: Any, tmp_path: Path) -> None:
    sweep(3, tmp_path)
    before = list_contents(tmp_path)

    with pytest.raises(UserError, match="the seeds must begin with those that are saved"):
        sweep(seeds, tmp_path, resume=True)

    assert list_contents(tmp_path) == before


def test_interrupted_growth_is_not_finished_and_can_be_given_up(tmp_path: Path) -> None:
    finished = sweep(5, tmp_path)
    plan(CRASH, seeds=10**6, vary=VARY).store(tmp_path, resume=True).close()

    interrupted = leadersim.read(tmp_path)

    assert (finished.status, interrupted.status) == ("pass", "inconclusive")
    assert "NOT FINISHED" in str(interrupted)
    assert list_values(sweep(5, tmp_path, resume=True)) == list_values(finished)
