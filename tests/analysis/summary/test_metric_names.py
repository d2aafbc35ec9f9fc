"""A misspelt metric is an error, or it would look like a problem that no run had."""

import pytest

from tests.support.synthetic_summaries import summary_of


@pytest.mark.parametrize(
    "method",
    ["values", "lower_bounds", "above_zero", "setting", "runs_with", "mean", "distribution"],
)
def test_an_unknown_metric_is_refused(method: str) -> None:
    summary = summary_of(lambda seed: [], runs=1)

    with pytest.raises(KeyError, match="split_brain"):
        getattr(summary, method)("split_brain")
