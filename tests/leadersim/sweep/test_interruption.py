"""The exception that ends a sweep early has the runs that were collected."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest

import leadersim
from analysis.summary.summary import TO_DECIDE
from leadersim._sweep import api, planning
from leadersim.errors import SweepLost, UserError

ARGUMENTS: dict[str, Any] = {"seeds": 1, "jobs": 1, "vary": {"nodes": [3, 5, 7]}}


@pytest.mark.parametrize("kind", [KeyboardInterrupt, SweepLost, UserError])
def test_the_finished_runs_are_kept_and_do_not_pass(
    kind: type[BaseException], monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    def stop_after_two(*arguments: Any) -> Iterator[planning.Batch]:
        batches = planning.run_sweep(*arguments)
        yield next(batches)
        yield next(batches)
        batches.close()
        raise kind("stopped")

    with monkeypatch.context() as patch:
        patch.setattr(api, "run_sweep", stop_after_two)
        with pytest.raises(kind, match=r"2 of 3 runs .* sys\.last_value\.sweep") as raised:
            leadersim.sweep("leader-crash-stop", out=tmp_path, **ARGUMENTS)
    partial = vars(raised.value)["sweep"]
    complete = leadersim.sweep("leader-crash-stop", out=tmp_path, resume=True, **ARGUMENTS)

    assert (partial.status, complete.status) == ("inconclusive", "pass")
    assert partial.configurations["verdict"].tolist() == ["inconclusive"] * 2
    assert partial.runs["digest"].tolist() == complete.runs["digest"].tolist()[:2]


def test_an_unfinished_sweep_does_not_suggest_other_options() -> None:
    """The missing runs may decide the percentile, and `resume` would refuse another number of seeds."""
    finished = leadersim.sweep("leader-crash-stop", seeds=2, overrides={"expect": {"downtime.p90": "< 9s"}})
    unfinished = replace(finished, planned=1000)

    assert TO_DECIDE in [step.label for step in finished._answer().steps]
    assert TO_DECIDE not in [step.label for step in unfinished._answer().steps]


def test_an_interrupt_never_leaves_half_a_run(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(planning, "PACKED_RUNS_MIN", 0)
    monkeypatch.setattr(planning, "PACKED_SEEDS_MIN", 0)
    monkeypatch.setattr(planning, "PROBE_S", 0)
    monkeypatch.setattr("analysis.summary.chunks.JOINED_RUNS", 2)
    monkeypatch.setattr("analysis.summary.chunks.join_chunks", Mock(side_effect=KeyboardInterrupt))
    with pytest.raises(KeyboardInterrupt) as raised:
        leadersim.sweep("leader-crash-stop", seeds=2, jobs=1)
    partial = vars(raised.value)["sweep"]

    assert (len(partial.runs), len(partial.leader_changes)) == (2, 2)


@pytest.mark.slow
@pytest.mark.parametrize("seeds", [1, 2])
def test_an_unfinished_sweep_has_a_report_with_its_settings(seeds: int) -> None:
    unfinished = replace(leadersim.sweep("leader-crash-stop", seeds=seeds), planned=1000)
    page = leadersim.report(unfinished)

    assert "NOT FINISHED" in page
    assert "crash: leader" in page
