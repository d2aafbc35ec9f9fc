"""Stratified estimates of yearly totals, with confidence and prediction intervals.

A *figure* is a quantity that is measured in each incident, such as downtime. A *hit* is an incident in which
the figure is not zero.
"""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace

import numpy as np

from analysis.confidence import remove_skew
from analysis.grouping import group_by
from leadersim._year.arrivals import Floats
from leadersim._year.strata import Kind
from sim.rng.streams import BLOCK, Seed, first_words

Z95 = 1.959964
NONE_SEEN = 3.0
"""The rule of three: after n trials without a hit, 3 / n is a 95 % upper bound on its probability."""
YEARS = 1000
"""The number of years that are resampled for a Monte Carlo interval."""
UNREACHABLE = 1000
"""If bounding a figure that was never seen would take this many incidents, they are not simulated."""
NORMAL_ABOVE = 300
"""With more incidents per year than this, their sum is approximated by a normal distribution."""


@dataclass(slots=True)
class StratumSample:
    """The simulated incidents of one stratum: the quantile of each fault's duration, and the figures."""

    kind: Kind
    counted: int | None = None  # the number of observed faults, if the rate comes from `seen:`
    fractions: list[float] = field(default_factory=list)
    values: dict[str, list[float]] = field(default_factory=dict)

    @property
    def size(self) -> int:
        """The number of incidents."""
        return len(self.fractions)

    def add(self, fraction: float, figures: Mapping[str, float]) -> None:
        """Add an incident whose fault duration is at the quantile `fraction` of its band."""
        self.fractions.append(fraction)
        for name, value in figures.items():
            self.values.setdefault(name, []).append(value)

    def ordered(self, name: str) -> Floats:
        """Return a figure of all incidents, in the order of fault duration."""
        values: Floats = np.array(self.values[name], dtype=float)[np.argsort(self.fractions)]
        return values


@dataclass(frozen=True, slots=True)
class Yearly:
    """The estimate of one figure's total per year. Times are in seconds.

    Attributes:
        name: The name of the figure, such as "downtime".
        mean: The expected total per year.
        low: The lower limit of the 95 % confidence interval of the mean.
        high: The upper limit of that interval.
        causes: The fraction of the mean that each cause contributes, the largest first.
        hits: The number of simulated incidents in which the figure was not zero.
        unseen: A 95 % upper bound on further incidents per year with a nonzero figure, among the kinds of
            incident in which it was never seen. It is 0 if `high` already includes them.
        by_rates: Whether the width of the interval comes mostly from fault rates that were estimated from a
            count (`seen:`). Simulating more incidents does not narrow it then.
        censored: Whether an incident did not end, so that the total is unknown. `mean` and `high` are then
            NaN, and `low` is the expected total without what did not end, or with its simulated part.
    """

    name: str
    mean: float
    low: float
    high: float
    causes: dict[str, float]
    hits: int
    unseen: float
    by_rates: bool = False
    censored: bool = False


def mean_and_error(values: Floats) -> tuple[float, float]:
    """Return the mean of values that are ordered by fault duration, and its standard error.

    Fault durations are stratified, so the variance is estimated from successive differences. The error also
    allows for one more or one fewer hit of typical size, because a sample can easily miss a rare one.
    """
    size, hits = len(values), values[values != 0]
    steps = float((np.diff(values) ** 2).sum()) / (2 * max(size - 1, 1))
    typical = float(np.abs(hits).mean()) if len(hits) else 0.0
    return float(values.mean()), math.hypot(math.sqrt(steps / size), typical / size)


def without_hits(samples: Sequence[StratumSample], name: str) -> list[list[StratumSample]]:
    """Return the groups of strata in which a figure was never seen but might occur.

    A longer fault is assumed to do at least as much harm as a shorter one with the same cause. If no band of
    a cause had a hit, its bands form one group. Otherwise each band without a hit is its own group, starting
    with the one just below the shortest band that had a hit.
    """
    families = group_by(samples, lambda sample: (sample.kind.cause, sample.kind.who))
    groups = []
    for family in families.values():  # ordered by fault duration
        hit = [any(sample.values[name]) for sample in family]
        if any(hit):
            first = max(hit.index(True) - 1, 0)
            groups += [[family[i]] for i in range(first, len(family)) if not hit[i]]
        else:
            groups.append(family)
    return groups


def unseen(samples: Sequence[StratumSample], name: str) -> float:
    """Return an upper bound on the incidents per year with a hit, among the strata that showed none.

    The largest bound of any one group also holds for their sum, because hits in one group leave less room for
    hits in another.
    """
    limits = (
        NONE_SEEN * sum(sample.kind.per_year for sample in group) / sum(sample.size for sample in group)
        for group in without_hits(samples, name)
    )
    return max(limits, default=0.0)


def yearly(samples: Sequence[StratumSample], name: str, censored: bool = False) -> Yearly:
    """Estimate the yearly total of a figure. If it is `censored`, the samples give only a lower bound."""
    if censored:
        bound = yearly(samples, name)
        return replace(bound, mean=math.nan, low=bound.mean, high=math.nan, censored=True)
    parts = [(sample, *mean_and_error(sample.ordered(name))) for sample in samples]
    mean = math.fsum(sample.kind.per_year * value for sample, value, _ in parts)
    error = math.sqrt(math.fsum((sample.kind.per_year * value) ** 2 for sample, _, value in parts))
    hits = sum(1 for sample in samples for value in sample.values[name] if value)
    beyond = unseen(samples, name)
    if not hits:
        return Yearly(name, 0.0, 0.0, 0.0, {}, 0, beyond)
    causes: dict[str, float] = {}
    for sample, value, _ in parts:
        causes[sample.kind.cause] = causes.get(sample.kind.cause, 0.0) + sample.kind.per_year * value / mean
    # If unseen hits could exceed the mean, they are reported separately instead of widening the interval.
    more = beyond * _mean_if_nonzero(samples, name)
    skew = _skew(samples, name)
    low = mean - error * remove_skew(Z95, skew, 1)
    above = math.hypot(error * remove_skew(-Z95, skew, 1), more if more < mean else 0.0)
    high = mean + above
    simulated = high - low
    rates = _rates(samples)
    if rates:
        drawn = mean + error * _normal(_uniform("chance", YEARS))
        for sample, value, _ in parts:
            if sample.kind.cause in rates:
                drawn += sample.kind.per_year * value * (rates[sample.kind.cause] - 1)
        wide = np.quantile(drawn, [0.025, 0.975])
        low, high = min(low, float(wide[0])), max(high, float(wide[1]))
    return Yearly(
        name, mean, max(low, 0.0), high, dict(sorted(causes.items(), key=lambda pair: -pair[1])), hits,
        0.0 if more < mean else beyond, high - low > 1.5 * simulated,
    )  # fmt: skip


def _mean_if_nonzero(samples: Sequence[StratumSample], name: str) -> float:
    """Return the mean of a figure over the incidents in which it is not zero."""
    total = frequency = 0.0
    for sample in samples:
        hits = [value for value in sample.values[name] if value]
        total += sample.kind.per_year / sample.size * math.fsum(hits)
        frequency += sample.kind.per_year / sample.size * len(hits)
    return total / frequency


def _skew(samples: Sequence[StratumSample], name: str) -> float:
    """Return the skewness of the estimated mean, which rare and large values cause."""
    square = cube = 0.0
    for sample in samples:
        deviations = np.array(sample.values[name]) - np.mean(sample.values[name])
        scale = sample.kind.per_year / sample.size
        square += scale**2 * float((deviations**2).sum())
        cube += scale**3 * float((deviations**3).sum())
    return cube / square**1.5 if square else 0.0


# Prediction intervals -----------------------------------------------------------------------------------


def _uniform(purpose: str, count: int) -> Floats:
    """Return uniform random numbers in (0, 1) that depend only on `purpose`."""
    keys = Seed(0).keys(np.arange(-(-count // BLOCK), dtype=np.uint64) + np.uint64(Seed(0).key(purpose) >> 1))
    words = first_words(keys, BLOCK).ravel()[:count]
    return np.asarray(((words >> np.uint64(12)) + 0.5) * 2.0**-52, dtype=np.float64)


def _normal(quantiles: Floats) -> Floats:
    from scipy.special import ndtri

    return np.asarray(ndtri(quantiles), dtype=np.float64)


def _rates(samples: Sequence[StratumSample]) -> dict[str, Floats]:
    """Draw the ratio of the true to the observed rate, for each counted cause and each resampled year.

    After n observed events, the posterior of the rate under Jeffreys' prior is a gamma distribution with
    shape n + 1/2.
    """
    from scipy.special import gammaincinv

    counted = {sample.kind.cause: sample.counted for sample in samples if sample.counted}
    return {
        cause: gammaincinv(n + 0.5, _uniform(f"rate {position}", YEARS)) / n
        for position, (cause, n) in enumerate(counted.items())
    }


def prediction_interval(samples: Sequence[StratumSample], name: str) -> tuple[float, float]:
    """Return the 90 % prediction interval of a year's total, by resampling the simulated incidents."""
    sums, rates = np.zeros(YEARS), _rates(samples)
    for number, sample in enumerate(samples):
        values = np.array(sample.values[name], dtype=float)
        if values.any():
            frequency = sample.kind.per_year * rates.get(sample.kind.cause, np.ones(YEARS))
            sums += _sums(values, frequency, f"{number}")
    low, high = np.quantile(sums, [0.05, 0.95])
    return float(low), float(high)


def _sums(values: Floats, frequency: Floats, purpose: str) -> Floats:
    """Return, for each year, the sum of a Poisson number of resampled values. `frequency` is its mean."""
    if frequency.mean() > NORMAL_ABOVE:
        spread = np.sqrt(frequency * (values**2).mean())
        normal: Floats = frequency * values.mean() + spread * _normal(_uniform(f"sum {purpose}", YEARS))
        return normal
    counts = _poisson(frequency, _uniform(f"count {purpose}", YEARS))
    which = (_uniform(f"which {purpose}", int(counts.sum())) * len(values)).astype(int)
    return np.bincount(np.repeat(np.arange(YEARS), counts), values[which], YEARS).astype(np.float64)


def _poisson(mean: Floats, quantiles: Floats) -> np.ndarray[tuple[int, ...], np.dtype[np.int64]]:
    """Return these quantiles of Poisson distributions with these means."""
    from scipy.special import pdtr

    counts = np.zeros(len(mean), dtype=np.int64)
    left = quantiles > pdtr(0, mean)
    while left.any():
        counts[left] += 1
        left &= quantiles > pdtr(counts, mean)
    return counts


# Sample sizes -------------------------------------------------------------------------------------------


def needed(samples: Sequence[StratumSample], names: Sequence[str], relative_error: float) -> list[int]:
    """Return the sample size of each stratum at which the named figures reach the relative error.

    Samples are allocated in proportion to each stratum's contribution to the error (Neyman, 1934). Strata
    without a hit get enough samples to show that hits are rare.
    """
    wanted = [sample.size for sample in samples]
    for name in names:
        mean = yearly_mean(samples, name)
        if mean:
            sizes = _needed(samples, name, relative_error * mean)
            wanted = [max(pair) for pair in zip(wanted, sizes, strict=True)]
    return wanted


def yearly_mean(samples: Sequence[StratumSample], name: str) -> float:
    """Return the expected yearly total of a figure, without an interval."""
    return math.fsum(sample.kind.per_year * float(np.mean(sample.values[name])) for sample in samples)


def _needed(samples: Sequence[StratumSample], name: str, target: float) -> list[int]:
    """Return sample sizes that split the target error: 0.8 for variance and 0.6 for unseen hits."""
    spreads = [
        sample.kind.per_year * mean_and_error(sample.ordered(name))[1] * math.sqrt(sample.size)
        for sample in samples
    ]
    typical = _mean_if_nonzero(samples, name)
    error = 0.8 * target / Z95
    wanted = [math.ceil(spread * math.fsum(spreads) / error**2) for spread in spreads]
    for group in without_hits(samples, name):
        frequency = sum(sample.kind.per_year for sample in group)
        enough = NONE_SEEN * frequency * typical / (0.6 * target)
        for sample in group if enough < UNREACHABLE else ():
            wanted[samples.index(sample)] = math.ceil(enough * sample.kind.per_year / frequency)
    return wanted
