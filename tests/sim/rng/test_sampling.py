"""From words to draws: each distribution against scipy, and draws that every machine repeats."""

from bisect import bisect_right
from hashlib import blake2b
from itertools import pairwise
from typing import Any

import numpy as np
import pytest
from scipy import special, stats

from protocols.api import MS
from sim.rng.distributions import (
    Constant,
    Distribution,
    Empirical,
    Exponential,
    Lognormal,
    Normal,
    Pareto,
    Uniform,
)
from sim.rng.normal_table import LOW, NODES, SCALE
from sim.rng.sampling import Sampler, transform
from sim.rng.streams import Seed

Z99 = float(special.ndtri(0.99))

# Each distribution with scipy's of the same shape.
SHAPES: dict[str, tuple[Distribution, Any]] = {
    "uniform": (Uniform(MS, 5 * MS), stats.uniform(MS, 4 * MS)),
    "normal": (Normal(50 * MS, 2 * MS), stats.norm(50 * MS, 2 * MS)),
    "normal drift": (Normal(0, 20_000, -(10**9)), stats.norm(0, 20_000)),
    "lognormal": (Lognormal(MS, 8 * MS), stats.lognorm(np.log(8) / Z99, scale=MS)),
    "exponential": (Exponential(10 * MS), stats.expon(0, 10 * MS)),
    "exponential shifted": (Exponential(10 * MS, 4 * MS), stats.expon(4 * MS, 6 * MS)),
    "pareto": (Pareto(MS, 2.5), stats.pareto(2.5, scale=MS)),
    "pareto heavy": (Pareto(MS, 1.1), stats.pareto(1.1, scale=MS)),
}
OTHERS: dict[str, Distribution] = {
    "constant": Constant(7 * MS),
    "empirical": Empirical((3 * MS, MS, 2 * MS, 40 * MS)),
}
ALL = {name: shape for name, (shape, _) in SHAPES.items()} | OTHERS


def _draws(distribution: Distribution, size: int, seed: int = 1) -> list[int]:
    sampler = Sampler(distribution, Seed(seed).key("test"))
    found: list[int] = []
    while len(found) < size:
        found.extend(sampler.array().tolist()[::-1])
    return found[:size]


# Shapes ------------------------------------------------------------------------------------------


@pytest.mark.parametrize("name", SHAPES)
def test_draws_follow_the_distribution(name: str) -> None:
    """20,000 draws pass a Kolmogorov-Smirnov test against scipy (p > 0.001; the seed is fixed)."""
    distribution, expected = SHAPES[name]

    assert stats.kstest(_draws(distribution, 20_000), expected.cdf).pvalue > 0.001


def _at(distribution: Distribution, position: int) -> int:
    """Return the draw that the middle of 32-bit cell `position` gives, as near as there is a node."""
    return int(transform(distribution)(np.array([position << 32], dtype=np.uint64))[0])


@pytest.mark.parametrize("name", [name for name in SHAPES if name != "uniform"])
def test_the_nodes_of_the_tables_are_exact(name: str) -> None:
    """At each node, in both tails down to 2**-33, the quantile of scipy, to 1e-12 and a nanosecond."""
    distribution, expected = SHAPES[name]
    nodes = [*NODES, *(2**32 - 1 - x for x in NODES)]
    values = [_at(distribution, x) for x in nodes]
    # The survival function keeps its precision where the distribution function is almost 1.
    lower = expected.ppf([(x + 0.5) / 2**32 for x in nodes])
    upper = expected.isf([(2**32 - 1 - x + 0.5) / 2**32 for x in nodes])
    exact = np.where(np.array(nodes) < 2**31, lower, upper)

    minimum = getattr(distribution, "minimum", 0)
    assert np.allclose(values, np.maximum(exact, minimum), rtol=1e-12, atol=1.0)


@pytest.mark.parametrize("name", SHAPES)
def test_between_the_nodes_the_error_is_small(name: str) -> None:
    """Linear interpolation misses the quantile by less than 0.3 % of it, or of a standard deviation."""
    distribution, expected = SHAPES[name]
    positions = np.array([(x + y) // 2 for x, y in pairwise(NODES[16:])])
    for cells, exact in (
        (positions, expected.ppf((positions + 0.5) / 2**32)),
        (2**32 - 1 - positions, expected.isf((positions + 0.5) / 2**32)),
    ):
        values = transform(distribution)(cells.astype(np.uint64) << np.uint64(32))
        spread = min(expected.std(), 10 * MS)
        assert np.allclose(values, exact, rtol=0.003, atol=0.003 * spread)


def test_normal_quantiles_are_those_of_scipy() -> None:
    """Every value, to 2e-15 relative: ndtri itself is not better than that."""
    exact = special.ndtri((np.array(NODES) + 0.5) / 2**32)

    assert len(LOW) == len(NODES)
    assert np.allclose(np.array(LOW) / SCALE, exact, rtol=2e-15, atol=1.0 / SCALE)
    assert list(NODES) == sorted(set(NODES))


# Rules of each distribution ------------------------------------------------------------------------


def test_constant_is_constant() -> None:
    """Always the same value."""
    assert {7 * MS} == set(_draws(Constant(7 * MS), 1000))


def test_uniform_stays_within_its_half_open_interval() -> None:
    """Every value in [low, high), each of them; an empty interval is its lower end."""
    assert {-2, -1, 0, 1, 2} == set(_draws(Uniform(-2, 3), 1000))
    assert {4} == set(_draws(Uniform(4, 4), 100))


def test_normal_is_truncated_at_its_minimum() -> None:
    """What lies below becomes `minimum`: half of the draws, if that is the mean."""
    draws = _draws(Normal(100, 50, 100), 4000)

    assert min(draws) == 100
    assert abs(draws.count(100) - 2000) < 5 * (4000 * 0.25) ** 0.5 + 4000 * 0.01


def test_lognormal_has_the_median_and_the_p99_that_were_asked_for() -> None:
    """The fractions of draws below each, within 5 sigma of the binomial distribution."""
    draws = np.array(_draws(Lognormal(MS, 8 * MS), 20_000))

    for limit, fraction in ((MS, 0.5), (8 * MS, 0.99)):
        sigma = (fraction * (1 - fraction) / len(draws)) ** 0.5
        assert abs(float(np.mean(draws < limit)) - fraction) < 5 * sigma
    assert {MS} == set(_draws(Lognormal(MS, MS), 100))


def test_exponential_has_its_mean_and_its_minimum() -> None:
    """`mean` includes the shift; sigma of the mean of n draws is (mean - minimum) / sqrt(n)."""
    draws = _draws(Exponential(10 * MS, 4 * MS), 20_000)

    assert min(draws) >= 4 * MS
    assert abs(sum(draws) / 20_000 - 10 * MS) < 5 * 6 * MS / 20_000**0.5


def test_pareto_starts_at_its_minimum_and_is_bounded() -> None:
    """The heaviest tail gives integers still: beyond a century nothing is told apart."""
    draws = _draws(Pareto(MS, 0.05), 20_000)

    assert min(draws) >= MS
    assert 10**17 < max(draws) <= 3 * 10**18


def test_empirical_interpolates_between_the_sorted_values() -> None:
    """Quantiles i / (n - 1) are the values themselves; a single value is a constant."""
    distribution = Empirical((30, 10, 20))
    assert (_at(distribution, 0), _at(distribution, 2**32 - 1)) == (10, 30)
    assert [_at(distribution, quarter << 30) for quarter in (1, 2, 3)] == [15, 20, 25]
    draws = _draws(Empirical((30 * MS, 10 * MS, 20 * MS)), 20_000)
    assert stats.kstest(draws, stats.uniform(10 * MS, 20 * MS).cdf).pvalue > 0.001
    assert {5} == set(_draws(Empirical((5,)), 100))
    assert {5} == set(_draws(Empirical((5, 5, 5)), 100))


# The same on every machine -----------------------------------------------------------------------


@pytest.mark.parametrize("name", ALL)
def test_a_draw_does_not_depend_on_its_block(name: str) -> None:
    """Begun after n draws, a sampler goes on as if it had drawn them."""
    whole = _draws(ALL[name], 400)
    for drawn in (1, 31, 32, 95, 96, 97):
        sampler = Sampler(ALL[name], Seed(1).key("test"), drawn)
        assert whole[drawn : drawn + 32] == sampler.array().tolist()[::-1][:32]


def _slow_draws(distribution: Distribution, size: int) -> list[int]:
    """Draw in plain Python, word by word: Python's floats are IEEE 754 doubles as numpy's are."""
    stream, found = Seed(1).stream("test"), []
    nodes = [*NODES, *(2**32 - 1 - x for x in reversed(NODES))]
    quantiles = [*LOW, *(-z for z in reversed(LOW))]
    for word in (stream.word() for _ in range(size)):
        if isinstance(distribution, Uniform):
            fraction = (word >> 11) / 2**53
            found.append(distribution.low + int(fraction * (distribution.high - distribution.low)))
        elif isinstance(distribution, Normal):
            index = min(bisect_right(nodes, word >> 32) - 1, len(nodes) - 2)
            low, high = (
                float(max(distribution.mean + z * distribution.sd // SCALE, distribution.minimum))
                for z in quantiles[index : index + 2]
            )
            slope = (high - low) / (nodes[index + 1] - nodes[index])
            found.append(int(((word >> 32) - nodes[index]) * slope + low))
    return found


@pytest.mark.parametrize("name", ["uniform", "normal", "normal drift"])
def test_draws_equal_a_second_version_in_plain_python(name: str) -> None:
    """Bit by bit: blocks of numpy do what the same formula does on single numbers."""
    assert _slow_draws(ALL[name], 2000) == _draws(ALL[name], 2000)


# A draw is a fixed function of integers: SplitMix64, tables computed with `decimal` (whose exp and ln are
# correctly rounded by specification) or stored as integers, and then one IEEE 754 subtraction,
# multiplication and addition per draw, each correctly rounded. None of this may differ between machines or
# versions of Python and numpy. The numbers were written by the code under test, whose values the tests above
# compare with scipy; that they never change is what this table is for: a change moves every digest.
PINNED = {
    "uniform": "0e78d02506484b4b",
    "normal": "43cc9aee6de9f24a",
    "normal drift": "a635c147d2f628e9",
    "lognormal": "95814283a6c15d19",
    "exponential": "5c1f6fc97a17e73c",
    "exponential shifted": "e74f9acdb2585bf0",
    "pareto": "55e290f8b90c2e09",
    "pareto heavy": "3f5be52fb987ccc3",
    "constant": "8990c8c79b2badfa",
    "empirical": "9efdfa89bb2f9eaf",
}


@pytest.mark.parametrize("name", ALL)
def test_the_first_thousand_draws_are_pinned(name: str) -> None:
    """The digest of 1000 draws of seed 1 is the one that every machine and version must get."""
    text = ",".join(map(str, _draws(ALL[name], 1000)))

    assert PINNED[name] == blake2b(text.encode(), digest_size=8).hexdigest()
