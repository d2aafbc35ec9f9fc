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
        {"scenario": "s", "protocol": ["a", "a", "b", "b"], "seed": [1, 2, 1, 2], "m": 0.0} | columns
    )


def test_pairs_are_made_by_seed_not_by_place() -> None:
    """Rows in any order; differences 1 and 3, and two pairs have no interval."""
    found = tables.compare(table(m=[10.0, 20.0, 23.0, 11.0], seed=[1, 2, 2, 1]), metrics=["m"]).iloc[0]

    assert (found["pairs"], found["difference"], math.isnan(found["low"])) == (2, 2, True)
    assert (found["baseline_mean"], found["other_mean"], found["ratio"]) == (15, 17, pytest.approx(17 / 15))
    assert found["lower_fraction"] == 0


def test_run_that_measured_nothing_is_counted_not_averaged() -> None:
    """b elected nobody under seed 2."""
    found = tables.compare(table(m=[10.0, 20.0, 5.0, math.nan]), metrics=["m"]).iloc[0]

    assert (found["pairs"], found["unpaired"], found["difference"]) == (1, 1, -5)
    assert math.isnan(found["low"])
    assert found["lower_fraction"] == 1


def test_settings_are_compared_within_each_protocol() -> None:
    """Varied values other than the one compared belong to what a pair has in common."""
    runs = table(**{"vary.x": ["1", "2", "1", "2"], "seed": 1, "m": [1.0, 4.0, 2.0, 5.0]})
    found = tables.compare(runs, by="vary.x", baseline="2", metrics=["m"]).iloc[0]

    assert (found["other"], found["baseline"], found["pairs"], found["difference"]) == ("1", "2", 2, -3)


def test_what_cannot_be_compared_is_refused() -> None:
    """No such value, no such column, and runs that nothing tells apart."""
    with pytest.raises(UserError, match="baseline 'c' is not one of a, b"):
        tables.compare(table(), baseline="c", metrics=["m"])
    with pytest.raises(UserError, match="no column nothing in the table of runs"):
        tables.compare(table(), metrics=["nothing"])
    with pytest.raises(UserError, match="so they cannot be paired"):
        tables.compare(table(seed=1), metrics=["m"])


def test_the_intervals_are_those_of_the_terminal() -> None:
    """`analysis.confidence` has them, from a hundred runs on."""
    ours, theirs = ([0.9 + (7 * i % modulus) / 1000 for i in range(100)] for modulus in (31, 23))
    runs = pd.DataFrame(
        {
            "scenario": "s",
            "protocol": ["a"] * 100 + ["b"] * 100,
            "seed": [*range(100)] * 2,
            "m": theirs + ours,
        }
    )
    found, expected = tables.compare(runs, metrics=["m"]).iloc[0], difference(ours, theirs)

    assert (found["difference"], found["low"], found["high"]) == (expected.value, expected.low, expected.high)


def test_availability_of_several_runs() -> None:
    """Means over the runs that had a leader, with the time that they are the share of."""
    runs = pd.DataFrame(
        {
            "scenario": "s", "protocol": "a", "seed": [1, 2, 3], "duration_s": [101.0, 102.0, 10.0],
            "startup_time": [1.0, 2.0, math.nan], "availability": [0.99, 0.95, 0.0],
            "downtime": [1.0, 5.0, 10.0],
        }
    )  # fmt: skip
    found = tables.availability(runs).iloc[0]

    assert found["availability"] == pytest.approx(0.97)
    assert found["nines"] == pytest.approx(-math.log10(0.03))
    assert math.isnan(found["low"])
    assert found[["runs", "period_s", "downtime_s"]].tolist() == [2, 100, 3]
