"""How often faults strike and for how long, and which incidents that makes in a year.

A fault occupies the cluster from its start until `calm_ns` after its end. Faults whose occupied times
overlap are one *incident*. Faults strike at random and do not look at the cluster. So incidents are the busy
periods of an M/G/infinity queue: how many a year has follows from the rates, and only what one does has to be
simulated.
"""

from __future__ import annotations

import math
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from itertools import accumulate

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
CELLS = 400
"""In so many parts of equal probability a band of lengths is divided."""
LONGER = 1.15
"""Lengths get a band of their own where the longest tenth is longer by this factor."""
RAREST = 1e-4
"""Bands of which a year has fewer incidents are not told apart."""

Floats = npt.NDArray[np.float64]
Strike = tuple[int, int, int]
"""A fault of an incident: how long after the first one, the position of its cause, and its length, in ns."""


@dataclass(frozen=True, slots=True)
class Cause:
    """An entry of `faults:` that strikes at random.

    rate: per second, in the whole cluster. counted: how many were seen, if the rate is from a count.
    """

    index: int
    name: str
    rate: float
    counted: int | None
    length: int | Distribution


def causes_of(scenario: Scenario) -> tuple[Cause, ...]:
    """Return the causes of a scenario.

    Raises:
        UserError: a fault does not say how often it comes, or never ends.
    """
    group = topology_of(scenario).group
    found: list[Cause] = []
    for index, fault in enumerate(scenario.faults):
        often, wrong = fault.cluster_rate(group), _wrong(fault)
        if often is None or wrong:
            raise UserError(f"{scenario.source}: faults.{index}: {wrong}")
        # Of each contender so many were seen: of all of them together more.
        counted = (
            round(fault.seen.events * often.per_second / fault.seen.rate.per_second) if fault.seen else None
        )
        length = fault.duration_ns if fault.lasts and fault.duration_ns is not None else 0
        name = fault.description or fault.name
        same = sum(each.name.startswith(name) for each in found)
        found.append(Cause(index, f"{name} {same + 1}" if same else name, often.per_second, counted, length))
    return tuple(found)


def _wrong(fault: Fault) -> str:
    if not (fault.rate or fault.seen):
        timing = next(name for name in ("at", "every", "when") if getattr(fault, name) is not None)
        return f"found `{timing}`, expected how often it happens, such as `rate: 2/year`"
    if fault.from_ is not None or fault.until is not None:
        return "found `from` or `until`; leave it out, since faults come all through the year"
    if fault.lasts and fault.duration_ns is None:
        key = "for" if not fault.why_no_duration() else "restart_after"
        return f"found a {fault.name} without an end, expected its length, such as `{key}: 5min`"
    return ""


# Incidents ------------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Band:
    """Lengths of a cause between two shares of all: 0.9 to 0.99 is the longest tenth but for the last 1 %."""

    cause: int
    low: float
    high: float


class Arrivals:
    """The incidents that causes make: how many of each kind, and what is in one."""

    def __init__(self, causes: tuple[Cause, ...], calm_ns: int) -> None:
        self.causes = causes
        self.calm_ns = calm_ns
        self.bands = tuple(band for position in range(len(causes)) for band in self._bands(position))
        self._cells = {band: self._lengths_s(band) for band in self.bands}
        self._total = sum(cause.rate for cause in causes)

    def _bands(self, position: int) -> Iterator[Band]:
        """Yield the bands of a cause: long faults, which may do what others do not, are drawn on purpose."""
        cause, low, rest = self.causes[position], 0.0, 0.1
        while not isinstance(cause.length, int) and cause.rate * YEAR_S * rest > RAREST:
            shorter, longer = quantiles(cause.length, [1 - rest, 1 - rest / 10])
            if longer < LONGER * shorter or rest < 1e-7:
                break
            yield Band(position, low, 1 - rest)
            low, rest = 1 - rest, rest / 10
        yield Band(position, low, 1.0)

    def _at(self, band: Band, shares: Floats) -> Floats:
        """Return the lengths at these shares of the band, in ns."""
        length = self.causes[band.cause].length
        if isinstance(length, int):
            return np.full(shares.shape, float(length))
        return np.array(quantiles(length, list(band.low + (band.high - band.low) * shares)), dtype=float)

    def _lengths_s(self, band: Band) -> Floats:
        return self._at(band, (np.arange(CELLS) + 0.5) / CELLS) / SECOND

    def _alone(self, band: Band) -> Floats:
        """Return for each cell the chance that no other fault strikes while it occupies the cluster."""
        alone: Floats = np.exp(-self._total * (self._cells[band] + self.calm_ns / SECOND))
        return alone

    @cached_property
    def idle(self) -> float:
        """The share of the time in which no fault occupies the cluster."""
        busy = sum(
            self.causes[band.cause].rate
            * (band.high - band.low)
            * float((self._cells[band] + self.calm_ns / SECOND).mean())
            for band in self.bands
        )
        return math.exp(-busy)

    def per_year(self, band: Band) -> float:
        """Return how many incidents a year has that are one fault of this band."""
        share = (band.high - band.low) * float(self._alone(band).mean())
        return YEAR_S * self.causes[band.cause].rate * self.idle * share

    @cached_property
    def several_per_year(self) -> float:
        """How many incidents a year has of two faults or more."""
        return max(0.0, YEAR_S * self._total * self.idle - sum(map(self.per_year, self.bands)))

    def one(self, band: Band, share: float) -> int:
        """Return the length of the fault of an incident that has one, at that share of all such incidents."""
        return self._length_ns(band, self._alone(band), share)

    def _length_ns(self, band: Band, weights: Floats, share: float) -> int:
        upto = np.cumsum(weights)
        at = share * upto[-1]
        cell = min(int(np.searchsorted(upto, at, side="right")), CELLS - 1)
        inside = 1 - (upto[cell] - at) / weights[cell] if weights[cell] else 0.5
        return int(self._at(band, np.array([(cell + min(max(inside, 0.0), 1 - 1e-9)) / CELLS]))[0])

    def several(self, stream: Stream) -> list[Strike]:
        """Return an incident of two faults or more; the first gap is one that is short enough."""
        overtaken = {
            band: self.causes[band.cause].rate * (band.high - band.low) * (1 - self._alone(band))
            for band in self.bands
        }
        band = self._choose({band: float(weights.sum()) for band, weights in overtaken.items()}, stream)
        length_ns = self._length_ns(band, overtaken[band], stream.random())
        found, end_ns = [(0, band.cause, length_ns)], length_ns + self.calm_ns
        within = -math.expm1(-self._total * end_ns / SECOND)
        at_ns = self._gap_ns(stream.random() * within)
        while at_ns < end_ns:
            band = self._choose(
                {each: self.causes[each.cause].rate * (each.high - each.low) for each in self.bands}, stream
            )
            length_ns = self._length_ns(band, np.ones(CELLS), stream.random())
            found.append((at_ns, band.cause, length_ns))
            end_ns = max(end_ns, at_ns + length_ns + self.calm_ns)
            at_ns += self._gap_ns(stream.random())
        return found

    def _gap_ns(self, share: float) -> int:
        return int(-math.log1p(-share) / self._total * SECOND)

    @staticmethod
    def _choose(weights: dict[Band, float], stream: Stream) -> Band:
        at = stream.random() * math.fsum(weights.values())
        for band, upto in zip(weights, accumulate(weights.values()), strict=True):
            if at < upto:
                return band
        return next(reversed(weights))
