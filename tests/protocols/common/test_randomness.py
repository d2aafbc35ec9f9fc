"""The methods that `Host.random` shares with `random.Random`."""

from collections import Counter
from collections.abc import Callable
from math import factorial

import pytest
from scipy import stats

from protocols.common.randomness import Random
from sim.rng.streams import Stream

DRAWS = 2000
SIGNIFICANCE = 0.001


@pytest.fixture
def random() -> Random:
    """Return a stream with a fixed seed."""
    return Stream(1)


@pytest.mark.parametrize(
    ("draw", "cdf"),
    [
        (lambda random: random.uniform(2, 5), stats.uniform(2, 3).cdf),
        (lambda random: random.expovariate(4), stats.expon(scale=1 / 4).cdf),
        (lambda random: random.gauss(1, 2), stats.norm(1, 2).cdf),
        (lambda random: random.getrandbits(100) / 2**100, stats.uniform().cdf),
    ],
    ids=["uniform", "expovariate", "gauss", "getrandbits"],
)
def test_floats_have_their_distribution(
    random: Random, draw: Callable[[Random], float], cdf: Callable[[float], float]
) -> None:
    """The Kolmogorov-Smirnov test does not tell the draws from SciPy's distribution."""
    assert stats.kstest([draw(random) for _ in range(DRAWS)], cdf).pvalue > SIGNIFICANCE


def shuffled(random: Random) -> tuple[int, ...]:
    """Return a permutation of three numbers."""
    items = [1, 2, 3]
    random.shuffle(items)
    return tuple(items)


@pytest.mark.parametrize(
    ("draw", "outcomes"),
    [
        (lambda random: random.randrange(3), 3),
        (lambda random: random.randint(1, 3), 3),
        (lambda random: random.choice("abc"), 3),
        (lambda random: tuple(random.choices("abc", k=2)), 3 * 3),
        (lambda random: tuple(random.sample("abc", 2)), 3 * 2),
        (shuffled, factorial(3)),
    ],
    ids=["randrange", "randint", "choice", "choices", "sample", "shuffle"],
)
def test_all_outcomes_are_equally_likely(
    random: Random, draw: Callable[[Random], object], outcomes: int
) -> None:
    """Every outcome occurs, and the chi-squared test finds no bias."""
    counts = Counter(draw(random) for _ in range(DRAWS))

    assert len(counts) == outcomes
    assert stats.chisquare(list(counts.values())).pvalue > SIGNIFICANCE


def test_choices_follow_their_weights(random: Random) -> None:
    """An element of weight 0 is never chosen."""
    counts = Counter(random.choices("abc", [1, 0, 3], k=DRAWS))

    assert "b" not in counts
    assert stats.binomtest(counts["a"], DRAWS, 1 / 4).pvalue > SIGNIFICANCE
