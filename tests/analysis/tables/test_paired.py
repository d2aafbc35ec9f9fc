"""Comparisons on the same seeds, and intervals that cover what they should."""

from __future__ import annotations

import math

import pandas as pd
import pytest

from analysis import tables
from analysis.confidence import difference
from sim.errors import UserError


def table(**columns: object) -> pd.DataFrame:
    """Return four runs: two protocols under two seeds."""
    return pd.DataFrame(
        {"scenario": "s", "protocol": ["a", "a", "b", "b"], "seed": [1, 2, 1, 2], "failover_time": 0.0}
        | columns
    )


def test_pairs_are_made_by_seed_not_by_place() -> None:
    """Rows in any order; differences 1 and 3, and two pairs have no interval."""
    found = tables.differences(
        table(failover_time=[10.0, 20.0, 23.0, 11.0], seed=[1, 2, 2, 1]), metrics=["failover_time"]
    ).iloc[0]

    assert (found["pairs"], found["difference"], math.isnan(found["low"])) == (2, 2, True)
    assert (found["baseline_mean"], found["other_mean"], found["ratio"]) == (15, 17, pytest.approx(17 / 15))
    assert found["lower_fraction"] == 0


def test_run_that_measured_nothing_is_counted_not_averaged() -> None:
    """b elected nobody under seed 2."""
    found = tables.differences(
        table(failover_time=[10.0, 20.0, 5.0, math.nan]), metrics=["failover_time"]
    ).iloc[0]

    assert (found["pairs"], found["unpaired"], found["difference"]) == (1, 1, -5)
    assert math.isnan(found["low"])
    assert found["lower_fraction"] == 1


def test_settings_are_compared_within_each_protocol() -> None:
    """The protocols are not pooled, because their pairs share seeds and are not independent."""
    runs = table(**{"vary.x": ["1", "2", "1", "2"], "seed": 1, "failover_time": [1.0, 4.0, 2.0, 5.0]})
    found = tables.differences(runs, by="vary.x", baseline="2", metrics=["failover_time"])

    assert found[["other", "baseline", "within", "pairs", "difference"]].values.tolist() == [
        ["1", "2", "protocol=a", 1, -3],
        ["1", "2", "protocol=b", 1, -3],
    ]


def test_what_cannot_be_compared_is_refused() -> None:
    """No such value, no such column, and runs that nothing tells apart."""
    with pytest.raises(UserError, match="baseline 'c' is not one of a, b"):
        tables.differences(table(), baseline="c", metrics=["failover_time"])
    with pytest.raises(UserError, match="the table has no column 'nothing'"):
        tables.differences(table(), metrics=["nothing"])
    with pytest.raises(UserError, match="so they cannot be paired"):
        tables.differences(table(seed=1), metrics=["failover_time"])


def test_the_intervals_are_those_of_the_terminal() -> None:
    """`analysis.confidence` has them, from a hundred runs on."""
    ours, theirs = ([0.9 + (7 * i % modulus) / 1000 for i in range(100)] for modulus in (31, 23))
    runs = pd.DataFrame(
        {
            "scenario": "s",
            "protocol": ["a"] * 100 + ["b"] * 100,
            "seed": [*range(100)] * 2,
            "failover_time": theirs + ours,
        }
    )
    found, expected = tables.differences(runs, metrics=["failover_time"]).iloc[0], difference(ours, theirs)

    assert (found["difference"], found["low"], found["high"]) == (expected.value, expected.low, expected.high)


def test_a_censored_pair_leaves_no_mean() -> None:
    """b is faster under seed 1 and never recovers under seed 2. It must not look better."""
    runs = table(
        failover_time=[10.0, 20.0, 5.0, math.nan], **{"failover_time.at_least": [*[math.nan] * 3, 9]}
    )
    found = tables.differences(runs, metrics=["failover_time"]).iloc[0]

    assert (found["censored"], math.isnan(found["difference"]), math.isnan(found["ratio"])) == (1, True, True)


def test_availability_of_several_runs() -> None:
    """A run that never had a leader counts as unavailable, and varied settings are not pooled."""
    runs = table(
        protocol="a", period_s=100.0, availability=[0.9, 0.0, 0.99, 0.95], downtime=[10.0, 100.0, 1.0, 5.0],
        split_brain_time=[0.0, 0.0, 6.0, 0.0], lost_writes=[2, 3, 0, None],
        **{"vary.x": ["1", "1", "2", "2"]},
    )  # fmt: skip
    found = tables.availability(runs)

    assert found["availability"].tolist() == pytest.approx([0.45, 0.97])
    assert found["nines"][1] == pytest.approx(-math.log10(0.03))
    assert found[["runs", "period_s", "downtime_s"]].values.tolist() == [[2, 100, 55], [2, 100, 3]]
    assert found[["split_brain_runs", "split_brain_s"]].values.tolist() == [[0, 0], [1, 3]]
    assert found["lost_writes_runs"].tolist() == [2, 0]
