"""From what the simulated incidents did to what a year has of it, and how sure that is."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

import numpy as np

from analysis.confidence import unskewed
from leadersim.annual.arrivals import Floats
from leadersim.annual.strata import Kind
from sim.rng.streams import BLOCK, Seed, first_words

Z95 = 1.959964
NONE_SEEN = 3.0
"""Of n without a hit, at most 3 / n have one, with 95 % certainty."""
YEARS = 1000
UNREACHABLE = 1000
"""So many incidents without a hit are not simulated to tell how rare one is."""
MANY = 300
"""Of more incidents a year the sum is as good as normal."""


@dataclass(slots=True)
class Sample:
    """The simulated incidents of one kind: at which share of the lengths each stands, and what it did."""

    kind: Kind
    counted: int | None = None  # how many of its faults were seen, if its rate is from a count
    shares: list[float] = field(default_factory=list)
    values: dict[str, list[float]] = field(default_factory=dict)

    @property
    def size(self) -> int:
        """How many there are."""
        return len(self.shares)

    def add(self, share: float, figures: Mapping[str, float]) -> None:
        """Take in one more."""
        self.shares.append(share)
        for name, value in figures.items():
            self.values.setdefault(name, []).append(value)

    def ordered(self, name: str, count: int | None = None) -> Floats:
        """Return a figure of each incident, or of the first `count`, that with the shortest fault first."""
        found: Floats = np.array(self.values[name][:count], dtype=float)[np.argsort(self.shares[:count])]
        return found


@dataclass(frozen=True, slots=True)
class Yearly:
    """What a year has of something.

    low, high: the 95 % interval of the mean.
    causes: the share of each. hits: how many of the simulated incidents had it.
    unseen: at most so many incidents a year may have it beside them, of kinds in which it was not seen.
    by_rates: whether the interval is mostly that of rates which are from a count.
    """

    name: str
    mean: float
    low: float
    high: float
    causes: dict[str, float]
    hits: int
    unseen: float
    by_rates: bool = False


def mean_and_error(values: Floats) -> tuple[float, float]:
    """Return the mean of values in the order of their lengths, and its standard error.

    Lengths are spread evenly, so that only what differs between neighbours is chance. One in n may always
    have been different by a usual value: rare ones are missed as often as not.
    """
    size, hits = len(values), values[values != 0]
    steps = float((np.diff(values) ** 2).sum()) / (2 * max(size - 1, 1))
    usual = float(np.abs(hits).mean()) if len(hits) else 0.0
    return float(values.mean()), math.hypot(math.sqrt(steps / size), usual / size)


def without_hits(samples: Sequence[Sample], name: str) -> list[list[Sample]]:
    """Return the incidents in which a figure was never seen, in groups of which each may have hits.

    Longer faults of a cause are taken to do no less than shorter ones. So its bands are one group, if none
    had a hit. Else each band without a hit is one, down to the first below those with hits.
    """
    families: dict[tuple[str, str], list[Sample]] = {}
    for sample in samples:
        families.setdefault(sample.kind.family, []).append(sample)
    groups = []
    for family in families.values():  # the shortest lengths first
        hit = [any(sample.values[name]) for sample in family]
        if any(hit):
            first = max(hit.index(True) - 1, 0)
            groups += [[family[i]] for i in range(first, len(family)) if not hit[i]]
        else:
            groups.append(family)
    return groups


def unseen(samples: Sequence[Sample], name: str) -> float:
    """Return how many more incidents a year may have had a hit: the largest limit of a group that had none.

    For all groups together this is the limit, since hits in one leave less room for those in another.
    """
    limits = (
        NONE_SEEN * sum(s.kind.per_year for s in group) / sum(s.size for s in group)
        for group in without_hits(samples, name)
    )
    return max(limits, default=0.0)


def yearly(samples: Sequence[Sample], name: str) -> Yearly:
    """Return what a year has of a figure."""
    parts = [(s, *mean_and_error(s.ordered(name))) for s in samples]
    mean = math.fsum(s.kind.per_year * each for s, each, _ in parts)
    error = math.sqrt(math.fsum((s.kind.per_year * each) ** 2 for s, _, each in parts))
    hits = sum(1 for s in samples for value in s.values[name] if value)
    beyond = unseen(samples, name)
    if not hits:
        return Yearly(name, 0.0, 0.0, 0.0, {}, 0, beyond)
    causes: dict[str, float] = {}
    for s, each, _ in parts:
        causes[s.kind.cause] = causes.get(s.kind.cause, 0.0) + s.kind.per_year * each / mean
    # What is as rare as this limit cannot be told from it: then it stands beside the interval.
    more = beyond * _usual(samples, name)
    skew = _skew(samples, name)
    low = mean - error * unskewed(Z95, skew, 1)
    above = math.hypot(error * unskewed(-Z95, skew, 1), more if more < mean else 0.0)
    high = mean + above
    simulated = high - low
    rates = _rates(samples)
    if rates:
        drawn = mean + error * _normal(_uniform("chance", YEARS))
        for s, each, _ in parts:
            if s.kind.cause in rates:
                drawn += s.kind.per_year * each * (rates[s.kind.cause] - 1)
        wide = np.quantile(drawn, [0.025, 0.975])
        low, high = min(low, float(wide[0])), max(high, float(wide[1]))
    return Yearly(
        name, mean, max(low, 0.0), high, dict(sorted(causes.items(), key=lambda pair: -pair[1])), hits,
        0.0 if more < mean else beyond, high - low > 1.5 * simulated,
    )  # fmt: skip


def _usual(samples: Sequence[Sample], name: str) -> float:
    """Return how much an incident has of a figure on average, if it has any."""
    total = often = 0.0
    for sample in samples:
        hits = [value for value in sample.values[name] if value]
        total += sample.kind.per_year / sample.size * math.fsum(hits)
        often += sample.kind.per_year / sample.size * len(hits)
    return total / often


def _skew(samples: Sequence[Sample], name: str) -> float:
    """Return how skew the error of the mean is: rare and large values make it so."""
    square = cube = 0.0
    for sample in samples:
        apart = np.array(sample.values[name]) - np.mean(sample.values[name])
        scale = sample.kind.per_year / sample.size
        square += scale**2 * float((apart**2).sum())
        cube += scale**3 * float((apart**3).sum())
    return cube / square**1.5 if square else 0.0


# Many years ---------------------------------------------------------------------------------------------


def _uniform(purpose: str, count: int) -> Floats:
    """Return random numbers in (0, 1), always the same for a purpose."""
    keys = Seed(0).keys(np.arange(-(-count // BLOCK), dtype=np.uint64) + np.uint64(Seed(0).key(purpose) >> 1))
    words = first_words(keys, BLOCK).ravel()[:count]
    return np.asarray(((words >> np.uint64(12)) + 0.5) * 2.0**-52, dtype=np.float64)


def _normal(shares: Floats) -> Floats:
    from scipy.special import ndtri

    return np.asarray(ndtri(shares), dtype=np.float64)


def _rates(samples: Sequence[Sample]) -> dict[str, Floats]:
    """Return by how much the true rate of each cause that was counted may differ, once for each year.

    After n events in a time the rate is gamma-distributed with n + 1/2 (Jeffreys' prior).
    """
    from scipy.special import gammaincinv

    counted = {s.kind.cause: s.counted for s in samples if s.counted}
    return {
        cause: gammaincinv(n + 0.5, _uniform(f"rate of {cause}", YEARS)) / n for cause, n in counted.items()
    }


def prediction_interval(samples: Sequence[Sample], name: str) -> tuple[float, float]:
    """Return between what nine years in ten lie: years are put together from the simulated incidents."""
    sums, rates = np.zeros(YEARS), _rates(samples)
    for number, sample in enumerate(samples):
        values = np.array(sample.values[name], dtype=float)
        if values.any():
            often = sample.kind.per_year * rates.get(sample.kind.cause, np.ones(YEARS))
            sums += _sums(values, often, f"{number}")
    low, high = np.quantile(sums, [0.05, 0.95])
    return float(low), float(high)


def _sums(values: Floats, often: Floats, purpose: str) -> Floats:
    """Return for each year the sum of a Poisson number of values; `often` is its mean."""
    if often.mean() > MANY:
        spread = np.sqrt(often * (values**2).mean())
        normal: Floats = often * values.mean() + spread * _normal(_uniform(f"sum {purpose}", YEARS))
        return normal
    counts = _poisson(often, _uniform(f"count {purpose}", YEARS))
    which = (_uniform(f"which {purpose}", int(counts.sum())) * len(values)).astype(int)
    return np.bincount(np.repeat(np.arange(YEARS), counts), values[which], YEARS).astype(np.float64)


def _poisson(mean: Floats, shares: Floats) -> np.ndarray[tuple[int, ...], np.dtype[np.int64]]:
    """Return the Poisson numbers at these shares."""
    from scipy.special import pdtr

    counts = np.zeros(len(mean), dtype=np.int64)
    left = shares > pdtr(0, mean)
    while left.any():
        counts[left] += 1
        left &= shares > pdtr(counts, mean)
    return counts


# How many more ------------------------------------------------------------------------------------------


def needed(samples: Sequence[Sample], names: Sequence[str], within: float) -> list[int]:
    """Return how many incidents of each kind it takes for the means to be sure to +-`within`.

    The samples go where they help most (Neyman, 1934). What was never seen in a kind needs enough of them to
    say that it is rare.
    """
    wanted = [s.size for s in samples]
    for name in names:
        mean = yearly_mean(samples, name)
        if mean:
            each = _needed(samples, name, within * mean)
            wanted = [max(pair) for pair in zip(wanted, each, strict=True)]
    return wanted


def yearly_mean(samples: Sequence[Sample], name: str) -> float:
    """Return the mean of a figure alone."""
    return math.fsum(s.kind.per_year * float(np.mean(s.values[name])) for s in samples)


def _needed(samples: Sequence[Sample], name: str, target: float) -> list[int]:
    """Return the size of each sample; 0.8 of the target is for what differs, 0.6 for what was never seen."""
    spreads = [s.kind.per_year * mean_and_error(s.ordered(name))[1] * math.sqrt(s.size) for s in samples]
    typical = _usual(samples, name)
    error = 0.8 * target / Z95
    wanted = [math.ceil(spread * math.fsum(spreads) / error**2) for spread in spreads]
    for group in without_hits(samples, name):
        often = sum(s.kind.per_year for s in group)
        enough = NONE_SEEN * often * typical / (0.6 * target)
        for sample in group if enough < UNREACHABLE else ():
            wanted[samples.index(sample)] = math.ceil(enough * sample.kind.per_year / often)
    return wanted


# Two settings -------------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Change:
    """By which share a figure changes, and its 95 % interval: -0.5 is half of it less."""

    share: float
    error: float


def change(before: Sequence[Sample], after: Sequence[Sample], name: str) -> Change | None:
    """Return how a figure differs between the same incidents under two settings; None if there was none."""
    pairs = [
        (one.kind.per_year, one.ordered(name, two.size), two.ordered(name))
        for one, two in zip(before, after, strict=True)
    ]
    mean = math.fsum(often * float(old.mean()) for often, old, _ in pairs)
    if not mean:
        return None
    share = math.fsum(often * float(new.mean()) for often, _, new in pairs) / mean - 1
    # What changes by that share in each incident leaves no doubt.
    errors = (often * mean_and_error(new - (1 + share) * old)[1] for often, old, new in pairs)
    return Change(share, Z95 * math.sqrt(math.fsum(error**2 for error in errors)) / mean)
