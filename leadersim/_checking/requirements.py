"""Requirements on the figures of a configuration, and the search for timers that meet them."""

from __future__ import annotations

import math
import re
from bisect import bisect_left
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

from leadersim._checking.measurements import LIMITS, TIMES, Figure, Measurements
from leadersim._checking.systems.base import System
from protocols.api import MS, SECOND
from sim.errors import UserError
from sim.schema.quantities import positive_duration

FORMS = "'failover_time.p99 < 20s', 'survives.pause >= 5s' or 'lost_writes.partition <= 0'"
COSTS = (*TIMES, "outage", "lost_writes", "lost_write_period")
"""The groups of figures of which less is better."""
BOUND_MAX_NS = 3600 * SECOND
PERIODS_MAX = 1000
"""The most messages per timeout. A check of more would take many minutes."""
_STEPS = (10, 12, 15, 20, 25, 30, 35, 40, 45, 50, 55, 60, 65, 70, 75, 80, 90)
ROUND_TIMEOUTS_NS = [step * scale * MS for scale in (10, 100, 1000, 10_000) for step in _STEPS]


@dataclass(frozen=True)
class Requirement:
    """An upper bound on a time or on lost writes, or a lower bound on a limit."""

    name: str
    operator: str
    bound: str

    @classmethod
    def parse(cls, text: str) -> Requirement:
        """Return the requirement in a text such as `failover_time.p99 < 20s`, or raise UserError."""
        match = re.fullmatch(r"\s*((\w+)\.\w+)\s*(<=?|>=?|==(?= *0s?\s*$))\s*(\S+)\s*", text)
        if not match or match[2] not in (LIMITS if ">" in match[3] else COSTS):
            raise UserError(f"found the requirement {text!r}, expected one such as {FORMS}")
        requirement = cls(match[1], match[3], match[4])
        try:
            if requirement.bound_ns > BOUND_MAX_NS and match[2] != "lost_writes":
                raise ValueError(f"found {match[4]}, expected at most 1h")
        except ValueError as error:
            raise UserError(f"the requirement {text!r}: {error}") from None
        return requirement

    def __str__(self) -> str:
        return f"{self.name} {self.operator} {self.bound}"

    @property
    def wants_speed(self) -> bool:
        """Whether shorter timeouts help to meet it."""
        return ">" not in self.operator

    @property
    def bound_ns(self) -> int:
        """The bound. A number of writes is scaled like seconds, as the value of its figure is."""
        if self.name.startswith("lost_writes."):
            if not re.fullmatch("[0-9]{1,9}", self.bound):
                raise ValueError(f"found {self.bound}, expected a number of writes")
            return int(self.bound) * SECOND
        return 0 if self.bound in ("0", "0s") and self.wants_speed else positive_duration(self.bound)

    @property
    def reach_ns(self) -> int:
        """The smallest size of a fault that shows that a lower bound holds."""
        return self.bound_ns + MS * (self.operator == ">")

    def judge(self, system: System, measured: Measurements) -> tuple[bool, Figure | None]:
        """Return whether a configuration meets it, and the figure that decides that."""
        figure = measured.figure(system, self.name, self.reach_ns)
        return self.is_met_by(figure), figure

    def is_met_by(self, figure: Figure | None) -> bool:
        """Return whether a figure is within the bound."""
        if figure is None or (self.wants_speed and figure.censored):
            return False
        margin_ns = (round(figure.value * SECOND) - self.bound_ns) * (-1 if self.wants_speed else 1)
        return margin_ns > 0 or (margin_ns == 0 and "=" in self.operator)


def ladder(system: System) -> list[System]:
    """Return the configuration with each round timeout that the product accepts, in ascending order."""
    rungs = {system.timeout_ns: system}
    for timeout_ns in ROUND_TIMEOUTS_NS:
        timers = system.retimed(timeout_ns)
        if timers and not any(system.spec.check(replace(system.parameters, **timers))):
            rung = system.changed(timers)
            rungs.setdefault(rung.timeout_ns, rung)
    return [rung for timeout_ns, rung in sorted(rungs.items()) if timeout_ns <= PERIODS_MAX * rung.period_ns]


def neighbours(system: System) -> list[System]:
    """Return the rungs that are nearest to half and to twice the timeout, and this one between them."""
    rungs = ladder(system)

    def nearest(timeout_ns: float) -> System:
        return min(rungs, key=lambda rung: abs(math.log(rung.timeout_ns / timeout_ns)))

    return [*dict.fromkeys(nearest(factor * system.timeout_ns) for factor in (0.5, 1, 2))]


class Advice(NamedTuple):
    """The nearest timers that meet all requirements or, if there are none, those that meet either side."""

    recommended: System | None = None
    fast: System | None = None
    tolerant: System | None = None


def advise(system: System, requirements: Sequence[Requirement], measured: Measurements) -> Advice:
    """Return what to change. Limits give a lowest rung of a ladder, and failover times a highest."""

    def meets(rung: System, speed: bool) -> bool:
        side = [each for each in requirements if each.wants_speed == speed]
        measured.prepare((), [(rung, each.name) for each in side])
        return all(each.judge(rung, measured)[0] for each in side)

    def nearest(rungs: list[System], speed: bool) -> System | None:
        """Return the first rung that meets one side. Far rungs are tried last, because they cost most."""
        low, high = 0, 1
        while low < len(rungs) and not meets(rungs[min(high, len(rungs)) - 1], speed):
            low, high = high, 2 * high
        if low >= len(rungs):
            return None
        return rungs[bisect_left(rungs, True, low, min(high, len(rungs)) - 1, key=lambda r: meets(r, speed))]

    ends = []
    for shape in dict.fromkeys(system.shapes()):
        rungs = ladder(shape)
        here = rungs.index(shape)
        # A timeout that is too short for the network has no stable leader, and no shorter one has.
        shorter = [rung for rung in rungs[here::-1] if rung is shape or rung.timeout_ns >= 10 * system.rtt_ns]
        ends.append(Advice(None, nearest(shorter, True), nearest(rungs[here:], False)))
        for rung in ends[-1]:
            if rung and meets(rung, True) and meets(rung, False):
                return Advice(rung)
    return ends[0]
