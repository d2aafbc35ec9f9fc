"""The columns `_low` and `_high` of `Sweep.configurations` are confidence limits, and never a range."""

from typing import Any

import pytest
from scipy import stats

from leadersim import Sweep
from leadersim.protocol import MS
from tests.support.synthetic_summaries import failover, summary_of


def configuration(runs: int, censored: int = 0) -> Any:
    """Return the row of runs whose elections take 10, 20, 30 ... ms. The first ones may never end."""
    summary = summary_of(lambda seed: failover(None if seed < censored else (seed + 1) * 10 * MS), runs)
    return Sweep([summary]).configurations.iloc[0]


def test_twenty_runs_give_limits_for_a_median_but_not_for_a_mean() -> None:
    row = configuration(20)

    # Of 20 observations, the 6th and the 15th enclose the median (Conover, table A3).
    assert (row["election_time_low"], row["election_time_high"]) == (0.06, 0.15)
    assert row[["downtime_low", "downtime_high", "availability_low", "availability_high"]].isna().all()


def test_a_hundred_symmetric_values_have_students_interval() -> None:
    row = configuration(100)
    downtimes = [(seed + 1) / 100 for seed in range(100)]
    low, high = stats.ttest_1samp(downtimes, 0).confidence_interval()

    assert (row["downtime_low"], row["downtime_high"]) == pytest.approx((low, high))
    # The first leader is elected after 1 s of the 10 s.
    assert (row["availability_low"], row["availability_high"]) == pytest.approx((1 - high / 9, 1 - low / 9))
    assert row[["split_brain_time_low", "split_brain_time_high"]].isna().all()  # all runs have 0


def test_a_median_has_no_limits_if_an_election_did_not_end() -> None:
    assert configuration(20, censored=1)[["election_time_low", "election_time_high"]].isna().all()
