"""A misspelt metric is an error, or `assert not summary.runs_with("split_brain")` would always pass."""

from __future__ import annotations

import pytest

from leadersim.errors import UserError
from tests.support.handmade_summaries import summary_of


@pytest.mark.parametrize(
    "method",
    ["values", "lower_bounds", "above_zero", "setting", "runs_with", "mean", "distribution", "typical"],
)
def test_an_unknown_metric_is_refused(method: str) -> None:
    summary = summary_of(lambda seed: [], runs=1)

    with pytest.raises(UserError, match="'split_brain'"):
        getattr(summary, method)("split_brain")


def test_a_metric_that_no_run_measured_is_not_refused() -> None:
    summary = summary_of(lambda seed: [], runs=1)

    assert summary.runs_with("stale_reads") is None
    assert summary.lower_bounds("stale_reads") == {}
