"""What many runs say about a number, and how sure that is: the 95 % intervals.

There are four estimates, and no options:

- `quantile(runs, share)`: the median or a percentile of lengths, of which a run may have several;
- `mean(values)`: the mean of one value per run;
- `difference(ours, theirs)`: the mean difference between two settings under the same seeds;
- `share(hits, runs)`: the share of runs in which something happened.

Each returns an `Estimate`. Its limits are None where the runs do not tell them. Then the worst run says more.
`is_rarer` says whether two counts of runs differ by more than chance.
"""

from __future__ import annotations

import math
from bisect import bisect_left
from collections.abc import Sequence
from dataclasses import dataclass

FEWEST_FOR_A_MEAN = 100
"""Below so many runs a mean has no interval: one rare long loss that they have missed would move it far."""
_BELOW, _ABOVE = 0.025, 0.975
_TOLERANCE = 1e-9  # products of floats miss shares like 9/10 by a few units in the last place


@dataclass(frozen=True, slots=True)
class Estimate:
    """A number and the limits of its 95 % interval; a limit is None where it is not known."""

    value: float
    low: float | None = None
    high: float | None = None


def quantile(runs: Sequence[Sequence[float]], share: float) -> Estimate:
    """Return the smallest length that at least `share` of all do not exceed, 0 < share < 1.

    `runs` has the lengths of each run; there is at least one length. Both limits are lengths that were seen.
    The number of lengths below the true quantile is binomial, whatever their distribution (Conover, Practical
    Nonparametric Statistics, §3.2). So a median has limits from 6 lengths on, a p99 an upper one from 368 on.

    Lengths of one run are alike and tell less. They count as the smaller number of independent lengths that
    would tell as much (Korn and Graubard, Survey Methodology 24, 1998).
    """
    from scipy.special import bdtr

    ordered = sorted(length for run in runs for length in run)
    count = len(ordered)
    value = ordered[max(1, math.ceil(share * count - _TOLERANCE)) - 1]
    independent = _independent(runs, count, share, value)
    numbers = range(independent + 1)
    low, high = (
        bisect_left(numbers, level, key=lambda number: bdtr(number, independent, share))
        for level in (_BELOW, _ABOVE)
    )
    scale = count / independent
    return Estimate(
        value,
        ordered[math.floor(low * scale) - 1] if low else None,
        ordered[math.ceil((high + 1) * scale) - 1] if high < independent else None,
    )


def _independent(runs: Sequence[Sequence[float]], count: int, share: float, value: float) -> int:
    """Return how many independent lengths would tell as much about the quantile."""
    from scipy.special import stdtrit

    filled = [run for run in runs if run]
    if len(filled) == count:
        return count
    if len(filled) == 1:
        return 1
    surplus = (sum(length <= value for length in run) - share * len(run) for run in filled)
    alike = max(1.0, math.fsum(each * each for each in surplus) / (count * share * (1 - share)))
    # The likeness itself is estimated, from few runs badly.
    unsure = float(stdtrit(len(filled) - 1, _ABOVE) / stdtrit(count - 1, _ABOVE)) ** 2
    return max(1, int(count / (alike * unsure)))


def mean(values: Sequence[float]) -> Estimate:
    """Return the mean of one value per run; with limits from 100 runs on, unless all values are alike.

    Rare long losses make the values skew, and Student's interval too low. Hall's transformation corrects it
    (Journal of the Royal Statistical Society B 54, 1992).
    """
    from scipy.special import stdtrit

    count = len(values)
    centre = math.fsum(values) / count
    if count < FEWEST_FOR_A_MEAN or min(values) == max(values):
        return Estimate(centre)
    deviation = math.sqrt(math.fsum((value - centre) ** 2 for value in values) / count)
    skew = math.fsum(((value - centre) / deviation) ** 3 for value in values) / count
    half = float(stdtrit(count - 1, _ABOVE)) / math.sqrt(count)
    error = deviation * math.sqrt(count / (count - 1))
    low, high = (centre - error * unskewed(each, skew, count) for each in (half, -half))
    return Estimate(centre, low, high)


def unskewed(error: float, skew: float, count: int) -> float:
    """Return the error of a mean, in standard deviations, that Hall's transformation takes to `error`.

    `skew` is that of one of `count` values.
    """
    third = skew / 3
    if abs(third) < _TOLERANCE:
        return error
    return (math.cbrt(1 + 3 * third * (error - skew / (6 * count))) - 1) / third


def difference(ours: Sequence[float], theirs: Sequence[float]) -> Estimate:
    """Return the mean of ours - theirs, run by run; both have the same seeds in the same order."""
    return mean([our - their for our, their in zip(ours, theirs, strict=True)])


def share(hits: int, runs: int) -> Estimate:
    """Return in which share of the runs it happened, with exact binomial limits (Clopper and Pearson, 1934).

    Of 100 runs without a hit the upper limit is 0.036: "at most 4 in 100".
    """
    from scipy.special import betaincinv

    low = float(betaincinv(hits, runs - hits + 1, _BELOW)) if hits else 0.0
    high = float(betaincinv(hits + 1, runs - hits, _ABOVE)) if hits < runs else 1.0
    return Estimate(hits / runs, low, high)


def is_rarer(hits: int, than: int, runs: int) -> bool:
    """Return whether `hits` of so many runs are fewer than `than` of as many, and hardly by chance.

    Fisher's exact test, one-sided, at 5 %.
    """
    from scipy.stats import fisher_exact

    return bool(fisher_exact([[hits, runs - hits], [than, runs - than]], "less").pvalue < 2 * _BELOW)
