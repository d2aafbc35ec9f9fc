"""The figure by which configurations are ranked, on hand-made runs with known failover times."""

from __future__ import annotations

from collections.abc import Sequence

import pytest

from analysis.compare.comparison import Comparison
from analysis.summary.goal import Goal
from analysis.summary.summary import Summary
from protocols.api import MS
from tests.support.handmade_summaries import failover, summary_of


def taking(name: str, times_ms: Sequence[int | None]) -> Summary:
    """Return a run for each failover time. With None, there is no successor."""
    times_ns = [time and time * MS for time in times_ms]
    return summary_of(lambda seed: failover(times_ns[seed]), len(times_ns), name)


def best(*summaries: Summary) -> list[str]:
    """Return the names of those that a comparison puts first."""
    return [summary.protocol for summary in Comparison(summaries, "compare").best]


@pytest.mark.parametrize(("slower_ms", "expected"), [(2020, ["a", "b"]), (2200, ["a"])])
def test_figures_that_print_alike_tie(slower_ms: int, expected: list[str]) -> None:
    """Although b is slower in every run, 2.02 s prints as 2.0 s."""
    assert best(taking("a", [2000] * 10), taking("b", [slower_ms] * 10)) == expected


def test_the_value_is_the_mean() -> None:
    """Three failovers of 0.1 s for each one of 3 s are 0.825 s on average."""
    assert Goal("failover_time").value(taking("a", [100, 100, 100, 3000])) == pytest.approx(0.825)


def test_a_censored_mean_has_no_value() -> None:
    assert Goal("failover_time").value(taking("a", [100, 200, None])) is None
