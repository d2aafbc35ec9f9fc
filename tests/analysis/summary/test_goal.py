"""The figure by which configurations are ranked, on hand-made runs with known failover times."""

from __future__ import annotations

from collections.abc import Sequence

import pytest

from analysis.compare.comparison import Comparison
from analysis.summary.goal import Goal
from analysis.summary.summary import Summary
from protocols.api import MS
from tests.support.answers import codes
from tests.support.handmade_summaries import failover, summary_of


def taking(name: str, times_ms: Sequence[int | None]) -> Summary:
    """Return a run for each failover time. With None, there is no successor."""
    times_ns = [time and time * MS for time in times_ms]
    return summary_of(lambda seed: failover(times_ns[seed]), len(times_ns), name)


def best(goal: str, *summaries: Summary) -> list[str]:
    """Return the names of those that a comparison puts first."""
    return [summary.protocol for summary in Comparison(summaries, "compare", goal).best]


@pytest.mark.parametrize(
    ("name", "goal"),
    [
        ("downtime", Goal("downtime")),
        ("failover_time.p99", Goal("failover_time", "p99")),
        ("detail.latency.p99", Goal("detail.latency.p99")),
    ],
)
def test_a_goal_is_spelled_as_in_expect(name: str, goal: Goal) -> None:
    assert Goal.from_name(name) == goal


def test_a_percentile_ranks_otherwise_than_the_mean() -> None:
    """Three failovers of 0.1 s for each one of 3 s are 0.825 s on average."""
    erratic, steady = taking("erratic", [100, 100, 100, 3000] * 25), taking("steady", [1500] * 100)

    assert Goal("failover_time").value(erratic) == pytest.approx(0.825)
    assert [Goal("failover_time", name).value(erratic) for name in ("p50", "p90")] == [0.1, 3]
    assert best("failover_time", erratic, steady) == ["erratic"]
    assert best("failover_time.p50", erratic, steady) == ["erratic"]
    assert best("failover_time.p90", erratic, steady) == ["steady"]


def test_the_maximum_ranks_otherwise_than_the_mean() -> None:
    """The one with the lower mean has the longer failovers in a quarter of the runs."""
    erratic, steady = taking("erratic", [100, 100, 100, 3000] * 5), taking("steady", [1500] * 20)

    assert best("failover_time.max", erratic, steady) == ["steady"]


def test_a_single_outlier_does_not_decide_the_maximum() -> None:
    """Of two equal configurations, either is as likely to have the longest run."""
    unlucky, lucky = taking("unlucky", [1500] * 19 + [3000]), taking("lucky", [1500] * 20)

    assert best("failover_time.max", unlucky, lucky) == ["lucky", "unlucky"]


def test_percentiles_tie_if_their_intervals_overlap() -> None:
    """The medians of 1.5 s and 1.6 s are neighbours among 30 times that are 0.1 s apart."""
    times = range(100, 3100, 100)
    lower, higher = taking("a", times), taking("b", [time + 100 for time in times])

    assert [Goal("failover_time", "p50").value(summary) for summary in (lower, higher)] == [1.5, 1.6]
    assert best("failover_time.p50", lower, higher) == ["a", "b"]


@pytest.mark.parametrize("goal", ["downtime", "failover_time.p50", "failover_time.max"])
@pytest.mark.parametrize(("slower_ms", "expected"), [(2020, ["a", "b"]), (2200, ["a"])])
def test_figures_that_print_alike_tie(goal: str, slower_ms: int, expected: list[str]) -> None:
    """Although b is slower in every run, 2.02 s prints as 2.0 s."""
    assert best(goal, taking("a", [2000] * 10), taking("b", [slower_ms] * 10)) == expected


def test_a_percentile_of_too_few_runs_ranks_nothing() -> None:
    """A p90 needs 30."""
    comparison = Comparison(
        [taking("a", [100] * 29), taking("b", [3000] * 29)], "compare", "failover_time.p90"
    )

    assert (comparison.best, comparison.status) == ([], "inconclusive")
    assert "goal-not-measured" in codes(comparison)


def test_a_censored_percentile_has_no_value() -> None:
    """The median is not affected by the one run without a successor."""
    summary = taking("a", [100, 200, None])

    assert [Goal("failover_time", name).value(summary) for name in ("p50", "max", "")] == [0.2, None, None]
