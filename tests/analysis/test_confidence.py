"""What many runs say: estimates with limits that can be derived independently, and where there are none."""

import math
from collections.abc import Sequence
from statistics import NormalDist

import numpy as np
import pytest
from scipy.stats import binom

from analysis.confidence import Estimate, is_positive, is_rarer, mean, proportion, quantile


def test_the_limits_of_a_median_are_those_of_the_sign_test() -> None:
    """Published for 20 values: the 6th and the 15th (Conover, table A3)."""
    assert quantile(range(1, 21), 0.5) == Estimate(10, 6, 15)


def test_a_median_has_limits_from_six_lengths_on() -> None:
    """Five values lie on one side of the median in 2 of 32 cases."""
    assert quantile([1, 2, 3, 4, 5], 0.5) == Estimate(3)
    assert quantile([1, 2, 3, 4, 5, 6], 0.5) == Estimate(3, 1, 6)


@pytest.mark.parametrize(("runs", "known"), [(367, False), (368, True)])
def test_a_high_percentile_has_an_upper_limit_only_if_enough_was_seen(runs: int, known: bool) -> None:
    """All of n values are below the p99 in 0.99^n of cases: in 2.5 % from 368 on."""
    assert (quantile(range(runs), 0.99).high is not None) is known


def test_a_mean_has_an_interval_from_a_hundred_runs_on() -> None:
    """Without skew it is Student's: 1.984 standard errors. Equal values do not prove that all are equal."""
    values = [0.0, 2.0] * 50
    found = mean(values)
    error = math.sqrt(100 / 99) / 10

    assert mean(values[:98]) == Estimate(1.0)
    assert mean([3.0] * 100) == Estimate(3.0)
    assert (found.low, found.high) == pytest.approx((1 - 1.98422 * error, 1 + 1.98422 * error), abs=1e-5)


def test_the_interval_of_a_mean_reaches_farther_to_the_rare_long_values() -> None:
    """Runs may have missed some of them."""
    found = mean([0.2] * 95 + [5.0] * 5)

    assert found.low is not None
    assert found.high is not None
    assert found.high - found.value > 1.5 * (found.value - found.low)


def test_a_count_is_rarer_if_chance_would_hardly_make_it_so() -> None:
    """Of 2n runs, n fail. All of them are on one side in 1 of 6 orders for n = 2, and 1 of 70 for n = 4."""
    assert not is_rarer(0, 2, 2)
    assert is_rarer(0, 4, 4)
    assert not is_rarer(4, 0, 4)
    # Among many runs each failure is a coin: four on one side in 1 of 16 cases, five in 1 of 32.
    assert not is_rarer(0, 4, 1000)
    assert is_rarer(0, 5, 1000)


def test_paired_differences_are_positive_beyond_the_table_value_of_t() -> None:
    """With two degrees of freedom that is 6.965, and m - 1, m, m + 1 have t = 1.732 m."""
    assert is_positive([3.1, 4.1, 5.1])
    assert not is_positive([3.0, 4.0, 5.0])


def test_nothing_in_a_hundred_runs_can_still_be_four_in_a_hundred() -> None:
    """The limits of Clopper and Pearson: (0.05 / 2) ** (1 / 100) runs without it."""
    none, some, all_of_them = proportion(0, 100), proportion(5, 100), proportion(100, 100)

    assert (none.value, none.low, none.high) == pytest.approx((0, 0, 1 - 0.025**0.01))
    assert (some.value, some.low, some.high) == pytest.approx((0.05, 0.01643, 0.11284), abs=1e-5)
    assert (all_of_them.value, all_of_them.low, all_of_them.high) == pytest.approx((1, 0.025**0.01, 1))


# How often the intervals hold ---------------------------------------------------------------------

REPETITIONS = pytest.mark.parametrize("repetitions", [200, pytest.param(1000, marks=pytest.mark.slow)])
RARE = 0.05
"""The share of losses that last 3 to 8 s; the others last some 0.2 s."""


def drawn(rng: np.random.Generator, runs: int) -> list[float]:
    """Return the length of a loss for each run."""
    usual = 0.2 * np.exp(0.3 * rng.normal(size=runs))
    found = np.where(rng.random(runs) < RARE, rng.uniform(3, 8, runs), usual)
    return [float(length) for length in found]


def held(estimates: Sequence[Estimate], truth: float) -> float:
    """Return in which share of the estimates the truth is within the limits."""
    holding = [(e.low is None or e.low <= truth) and (e.high is None or truth <= e.high) for e in estimates]
    return sum(holding) / len(holding)


def chance(repetitions: int) -> float:
    """Return how far a share of 95 % may be off by chance: two standard errors."""
    return 2 * math.sqrt(0.95 * 0.05 / repetitions)


@REPETITIONS
@pytest.mark.parametrize("runs", [20, 100, 400])
def test_the_interval_of_a_median_holds_in_95_percent(runs: int, repetitions: int) -> None:
    rng = np.random.default_rng(1)
    truth = 0.2 * math.exp(0.3 * NormalDist().inv_cdf(0.5 / (1 - RARE)))
    found = [quantile(drawn(rng, runs), 0.5) for _ in range(repetitions)]

    assert held(found, truth) >= 0.95 - chance(repetitions)


@REPETITIONS
@pytest.mark.parametrize("runs", [100, 400])
def test_the_interval_of_a_mean_holds_in_93_to_98_percent(runs: int, repetitions: int) -> None:
    """The values are skewed: five runs in a hundred have a long outage."""
    rng = np.random.default_rng(1)
    truth = (1 - RARE) * 0.2 * math.exp(0.3**2 / 2) + RARE * 5.5
    found = [mean(drawn(rng, runs)) for _ in range(repetitions)]

    assert 0.93 - chance(repetitions) <= held(found, truth) <= 0.98 + chance(repetitions)


@pytest.mark.parametrize("runs", [20, 100, 400])
def test_the_interval_of_a_share_holds_in_95_percent(runs: int) -> None:
    """Worked out, not drawn: over all numbers of hits, for true shares from 0.5 to 99.5 %."""
    estimates = [proportion(hits, runs) for hits in range(runs + 1)]
    for truth in np.linspace(0.005, 0.995, 100):
        often = binom.pmf(range(runs + 1), runs, truth)
        assert sum(p for p, e in zip(often, estimates, strict=True) if held([e], truth)) >= 0.95
