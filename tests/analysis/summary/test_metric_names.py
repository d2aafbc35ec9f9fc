"""A misspelt metric is an error, or `assert not summary.runs_with("split_brain")` would always pass."""

from __future__ import annotations

import pytest

import leadersim
from leadersim.errors import UserError
from tests.support.handmade_summaries import failover, summary_of


@pytest.mark.parametrize(
    "method",
    ["values", "lower_bounds", "above_zero", "setting", "runs_with", "mean", "distribution"],
)
def test_an_unknown_metric_is_refused(method: str) -> None:
    summary = summary_of(lambda seed: [], runs=1)

    with pytest.raises(UserError, match="'split_brain'"):
        getattr(summary, method)("split_brain")


def test_the_refusal_of_one_propertys_count_does_not_send_the_user_to_a_list_that_has_it() -> None:
    summary = summary_of(lambda seed: [], runs=1)

    with pytest.raises(UserError, match=r"'violations\.stale_write'") as refusal:
        summary.runs_with("violations.stale_write")

    assert 'rows("violations")' in str(refusal.value)
    assert "show metrics" not in str(refusal.value)


@pytest.mark.parametrize("metric", ["downtime", "failover_time"])
def test_an_unknown_percentile_is_refused(metric: str) -> None:
    summary = summary_of(lambda seed: [], runs=1)

    with pytest.raises(UserError, match="'p95'"):
        summary.percentile(metric, "p95")


@pytest.mark.parametrize(("method", "name"), [("rows", "violation"), ("rows", "split_brain")])
def test_a_name_for_which_a_summary_may_lack_the_rows_is_refused(method: str, name: str) -> None:
    summary = summary_of(lambda seed: [], runs=1)

    with pytest.raises(UserError, match=repr(name)):
        getattr(summary, method)(name)


@pytest.mark.parametrize(("method", "column"), [("distribution", "simulated_time"), ("mean", "verdict")])
def test_a_column_that_does_not_suit_a_statistic_is_refused(method: str, column: str) -> None:
    summary = summary_of(lambda seed: [], runs=2)

    with pytest.raises(UserError, match=repr(column)):
        getattr(summary, method)(column)


def test_the_summary_of_a_result_has_the_metrics_that_its_screen_does_not_show() -> None:
    """A Raft leader that is isolated does not learn that it was replaced."""
    scenario = {"protocol": "raft", "duration": "3s", "faults": [{"at": "1s", "isolate": "leader"}]}

    assert leadersim.run(scenario)._summary.runs_with("stale_leaders") == 1


def test_a_failover_that_never_ended_is_above_zero() -> None:
    summary = summary_of(lambda seed: failover(None), runs=2)

    assert summary.runs_with("failover_time") == 2


def test_a_metric_that_no_run_measured_is_not_refused() -> None:
    summary = summary_of(lambda seed: [], runs=1)

    assert summary.runs_with("stale_reads") is None
    assert summary.lower_bounds("stale_reads") == {}
