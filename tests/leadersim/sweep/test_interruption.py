"""The exception that ends a sweep early has the runs that were collected."""

from collections.abc import Iterator
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest

import leadersim
from analysis.summary.summary import TO_DECIDE
from leadersim._sweep import api, dispatch, running
from leadersim.errors import SweepLost, UserError

ARGUMENTS: dict[str, Any] = {"seeds": 1, "jobs": 1, "vary": {"nodes": [3, 5, 7]}}


def interrupt_after(runs: int, monkeypatch: pytest.MonkeyPatch, error: BaseException) -> None:
    """Make `leadersim.sweep` stop with an error as soon as it has collected at least this many runs."""

    def run_some(*arguments: Any) -> Iterator[running.Batch]:
        collected = 0
        with closing(running.run_sweep(*arguments)) as batches:
            for batch in batches:
                yield batch
                collected += batch.chunk.runs
                if collected >= runs:
                    raise error

    monkeypatch.setattr(api, "run_sweep", run_some)


@pytest.mark.parametrize("kind", [KeyboardInterrupt, SweepLost, UserError])
def test_the_finished_runs_are_kept_and_do_not_pass(
    kind: type[BaseException], monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    with monkeypatch.context() as patch:
        interrupt_after(2, patch, kind("stopped"))
        with pytest.raises(kind, match=r"2 of 3 runs .* sys\.last_value\.sweep") as raised:
            leadersim.sweep("leader-crash-stop", out=tmp_path, **ARGUMENTS)
    partial = vars(raised.value)["sweep"]
    complete = leadersim.sweep("leader-crash-stop", out=tmp_path, resume=True, **ARGUMENTS)

    assert (partial.status, complete.status) == ("inconclusive", "pass")
    assert partial.configurations["verdict"].tolist() == ["inconclusive"] * 2
    assert partial.runs["digest"].tolist() == complete.runs["digest"].tolist()[:2]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("expect", "status"),
    [
        ({"downtime": "< 1ms"}, "fail"),
        ({"downtime.p50": "< 1ms"}, "inconclusive"),
        ({"split_brain_incidents": ">= 1"}, "inconclusive"),
    ],
)
def test_an_unfinished_sweep_fails_only_if_the_missing_runs_cannot_change_that(
    expect: dict[str, str], status: str, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    """Each run has a failover of over 100 ms, and none has split brain."""
    finished = leadersim.sweep("leader-crash-stop", seeds=5, jobs=1, overrides={"expect": expect})
    monkeypatch.setattr(running, "PROBE_S", 0)
    interrupt_after(5, monkeypatch, KeyboardInterrupt())
    with pytest.raises(KeyboardInterrupt) as raised:
        leadersim.sweep("leader-crash-stop", seeds=1000, jobs=1, overrides={"expect": expect}, out=tmp_path)
    unfinished = vars(raised.value)["sweep"]

    assert finished.status == "fail"
    assert (unfinished.status, leadersim.read(tmp_path).status) == (status, status)


@pytest.mark.slow
@pytest.mark.parametrize(("threshold", "finished"), [("< 9s", "pass"), ("< 1ms", "fail")])
def test_only_the_configuration_that_lacks_runs_is_inconclusive(
    threshold: str, finished: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(running, "PROBE_S", 0)
    monkeypatch.setattr(dispatch, "TARGET_S", 1e-9)  # so that each batch has one run
    interrupt_after(6 + 5, monkeypatch, KeyboardInterrupt())
    overrides = {"expect": {"election_time.p50": threshold, "not_recovered": ">= 0"}}
    with pytest.raises(KeyboardInterrupt) as raised:
        leadersim.sweep("leader-crash-stop", seeds=6, jobs=1, vary={"nodes": [3, 5]}, overrides=overrides)
    summaries = vars(raised.value)["sweep"]._summaries

    assert [(each.runs, each.status) for each in summaries] == [(6, finished), (5, "inconclusive")]


def test_an_unfinished_sweep_does_not_suggest_other_options() -> None:
    """The missing runs may decide the percentile, and `resume` would refuse another number of seeds."""
    finished = leadersim.sweep("leader-crash-stop", seeds=2, overrides={"expect": {"downtime.p90": "< 9s"}})
    unfinished = replace(finished, planned=1000)

    assert TO_DECIDE in [step.label for step in finished._answer().steps]
    assert TO_DECIDE not in [step.label for step in unfinished._answer().steps]


def test_an_unfinished_summary_does_not_suggest_other_options(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(running, "PROBE_S", 0)
    interrupt_after(1, monkeypatch, KeyboardInterrupt())
    with pytest.raises(KeyboardInterrupt) as raised:
        leadersim.sweep("leader-crash-stop", jobs=1, overrides={"expect": {"downtime.p90": "< 9s"}})
    summary = vars(raised.value)["sweep"]._summary

    assert TO_DECIDE not in [step.label for step in summary.answer().steps]


def test_an_interrupt_never_leaves_half_a_run(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(running, "PACKED_RUNS_MIN", 0)
    monkeypatch.setattr(running, "PACKED_SEEDS_MIN", 0)
    monkeypatch.setattr(running, "PROBE_S", 0)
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
