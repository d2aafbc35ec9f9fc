"""Compute how many incidents of each kind a year has, from the rates and durations of faults.

A fault occupies the cluster from its start until `recovery_ns` after its end. Faults whose occupied periods
overlap form one *incident*. Faults arrive as Poisson processes, independent of the cluster's state, so
incidents are the busy periods of an M/G/infinity queue. Their frequency follows from the rates; only their
effect has to be simulated. The durations of each fault are stratified: a *band* is one range of quantiles.
"""

from __future__ import annotations

import math
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from inspect import isgeneratorfunction

import numpy as np
import numpy.typing as npt

from protocols.api import SECOND
from sim.errors import UserError
from sim.faults import Fault
from sim.rng.distributions import Distribution
from sim.rng.sampling import quantiles
from sim.rng.streams import Stream
from sim.run import topology_of
from sim.scenario import Scenario

YEAR_S = 365 * 86_400
SLICES = 400
"""The number of equally probable slices into which a band is divided for numerical integration."""
LONGER = 1.15
"""The longest tenth of the durations gets a band of its own if it spans at least this factor."""
RAREST = 1e-4
"""A band is not split further if the new band would have fewer incidents per year than this."""

SEVERAL, QUIET = "several faults at once", "no fault"
"""The causes of the incidents that do not consist of one fault."""

Floats = npt.NDArray[np.float64]
Strike = tuple[int, int, int]
"""One fault of an incident: its delay after the first (ns), the index of its cause, and its duration (ns)."""


@dataclass(frozen=True, slots=True)
class Cause:
    """An entry of `faults:` that occurs at random times.

    Attributes:
        index: Its position in `faults:`.
        name: Its description, or else the name of the fault; numbered if that is not unique.
        rate: Occurrences per second in the whole cluster.
        counted: The number of observed occurrences, if the rate comes from `seen:`.
        length: Its duration in nanoseconds, or the distribution of that.
    """

    index: int
    name: str
    rate: float
    counted: int | None
    length: int | Distribution


def causes_of(scenario: Scenario) -> tuple[Cause, ...]:
    """Return a cause for each fault of a scenario.

    Raises:
        UserError: A fault has no rate or never ends.
    """
    group = topology_of(scenario).group
    causes: list[Cause] = []
    for index, fault in enumerate(scenario.faults):
        often, problem = fault.cluster_rate(group), _why_unsuitable(fault)
        if often is None or problem:
            raise UserError(f"{scenario.source}: faults.{index}: {problem}")
        # A count for `each contender` is per node, so scale it to the whole cluster.
        counted = (
            round(fault.seen.events * often.per_second / fault.seen.rate.per_second) if fault.seen else None
        )
        length = fault.duration_ns if fault.lasts and fault.duration_ns is not None else 0
        label, taken = fault.description or fault.name, {SEVERAL, QUIET, *(cause.name for cause in causes)}
        names = (label, *(f"{label} {number}" for number in range(2, len(taken) + 2)))
        name = next(name for name in names if name not in taken)
        causes.append(Cause(index, name, often.per_second, counted, length))
    return tuple(causes)


def _why_unsuitable(fault: Fault) -> str:
    if not (fault.rate or fault.seen):
        timing = next(name for name in ("at", "every", "when") if getattr(fault, name) is not None)
        return f"found `{timing}`, expected how often it happens, such as `rate: 2/year`"
    if fault.from_ is not None or fault.until is not None:
        return "found `from` or `until`; leave it out, since faults come all through the year"
    if fault.lasts and fault.duration_ns is None:
        key = "restart_after" if hasattr(fault, "restart_after") else "for"
        if isgeneratorfunction(fault.begin):
            return (
                f"a {fault.noun} ends by itself, but year needs an upper bound of its duration: `{key}: 5min`"
            )
        return f"found a {fault.name} without an end, expected its length, such as `{key}: 5min`"
    return ""


# Incidents ------------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Band:
    """The durations of one cause between two quantiles, such as 0.9 and 0.99."""

    cause: int
    low: float
    high: float


class Arrivals:
    """The arrival process of incidents: the frequency of each kind, and the faults in an incident."""

    def __init__(self, causes: tuple[Cause, ...], recovery_ns: int) -> None:
        self.causes = causes
        self.recovery_ns = recovery_ns
        self.bands = tuple(band for position in range(len(causes)) for band in self._bands(position))
        self._slices = {band: self._durations_s(band) for band in self.bands}
        self._total = sum(cause.rate for cause in causes)

    def _bands(self, position: int) -> Iterator[Band]:
        """Yield the bands of a cause. Rare long faults get their own, because they may do the most harm."""
        cause, low, rest = self.causes[position], 0.0, 0.1
        while not isinstance(cause.length, int) and cause.rate * YEAR_S * rest > RAREST:
            shorter, longer = quantiles(cause.length, [1 - rest, 1 - rest / 10])
            if longer < LONGER * shorter or rest < 1e-7:
                break
            yield Band(position, low, 1 - rest)
            low, rest = 1 - rest, rest / 10
        yield Band(position, low, 1.0)

    def _at(self, band: Band, fractions: Floats) -> Floats:
        """Return the durations at these quantiles of the band, in nanoseconds."""
        length = self.causes[band.cause].length
        if isinstance(length, int):
            return np.full(fractions.shape, float(length))
        return np.array(quantiles(length, list(band.low + (band.high - band.low) * fractions)), dtype=float)

    def _durations_s(self, band: Band) -> Floats:
        return self._at(band, (np.arange(SLICES) + 0.5) / SLICES) / SECOND

    def _rate(self, band: Band) -> float:
        """Return how many faults per second have a duration in this band."""
        return self.causes[band.cause].rate * (band.high - band.low)

    def _alone(self, band: Band) -> Floats:
        """Return, for each slice, the probability that no other fault overlaps a fault of that duration."""
        alone: Floats = np.exp(-self._total * (self._slices[band] + self.recovery_ns / SECOND))
        return alone

    @cached_property
    def idle(self) -> float:
        """The fraction of the time in which no fault occupies the cluster."""
        busy = sum(
            self._rate(band) * float((self._slices[band] + self.recovery_ns / SECOND).mean())
            for band in self.bands
        )
        return math.exp(-busy)

    def per_year(self, band: Band) -> float:
        """Return the number of incidents per year that consist of a single fault from this band."""
        fraction = (band.high - band.low) * float(self._alone(band).mean())
        return YEAR_S * self.causes[band.cause].rate * self.idle * fraction

    @cached_property
    def several_per_year(self) -> float:
        """The number of incidents per year that consist of two or more faults."""
        return max(0.0, YEAR_S * self._total * self.idle - sum(map(self.per_year, self.bands)))

    def one(self, band: Band, fraction: float) -> int:
        """Return the duration in ns at the quantile `fraction` of this band's single-fault incidents."""
        return self._duration_ns(band, self._alone(band), fraction)

    def _duration_ns(self, band: Band, weights: Floats, fraction: float) -> int:
        upto = np.cumsum(weights)
        at = fraction * upto[-1]
        index = min(int(np.searchsorted(upto, at, side="right")), SLICES - 1)
        inside = 1 - (upto[index] - at) / weights[index] if weights[index] else 0.5
        return int(self._at(band, np.array([(index + min(max(inside, 0.0), 1 - 1e-9)) / SLICES]))[0])

    def several(self, stream: Stream) -> list[Strike]:
        """Draw an incident of two or more faults. The first gap is conditioned on the faults overlapping."""
        overtaken = {band: self._rate(band) * (1 - self._alone(band)) for band in self.bands}
        (band,) = stream.choices(self.bands, [float(weights.sum()) for weights in overtaken.values()])
        length_ns = self._duration_ns(band, overtaken[band], stream.random())
        strikes, end_ns = [(0, band.cause, length_ns)], length_ns + self.recovery_ns
        within = -math.expm1(-self._total * end_ns / SECOND)
        at_ns = self._gap_ns(stream.random() * within)
        while at_ns < end_ns:
            (band,) = stream.choices(self.bands, [self._rate(other) for other in self.bands])
            length_ns = self._duration_ns(band, np.ones(SLICES), stream.random())
            strikes.append((at_ns, band.cause, length_ns))
            end_ns = max(end_ns, at_ns + length_ns + self.recovery_ns)
            at_ns += self._gap_ns(stream.random())
        return strikes

    def _gap_ns(self, fraction: float) -> int:
        return int(-math.log1p(-fraction) / self._total * SECOND)
