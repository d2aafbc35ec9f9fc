"""Requirements on the figures of a configuration, and the search for settings that meet them."""

import re
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from operator import eq, ge, gt, le, lt

from leadersim._addons.check.measurements import BOUND_MAX_NS, DELAYS, MeasuredFigure, measure
from leadersim._addons.check.runner import ExperimentRunner
from leadersim._addons.check.systems.base import (
    IMPACTS,
    LIMITS,
    STATISTICS,
    TIMES,
    FigureName,
    System,
)
from leadersim._addons.check.systems.coordination import CoordinationSystem
from leadersim._addons.check.systems.registry import FAULT_NAMES
from protocols.api import MS, SECOND
from sim.errors import UserError
from sim.syntax.base import nearest
from sim.syntax.quantities import positive_duration

FORMS = "'failover_time.p99 < 20s', 'survives.pause >= 5s' or 'lost_writes.partition <= 0'"
_OPERATORS = {"<": lt, "<=": le, "==": eq, ">=": ge, ">": gt}


@dataclass(frozen=True)
class Requirement:
    """An upper bound on a time or on lost writes, or a lower bound on the size of a fault.

    Attributes:
        figure: The figure that it is about.
        operator: The comparison.
        written: The bound as the user wrote it.
        bound: The bound in seconds or writes.
    """

    figure: FigureName
    operator: str
    written: str
    bound: float

    @classmethod
    def parse(cls, text: str) -> Requirement:
        """Return the requirement in a text such as `failover_time.p99 < 20s`, or raise UserError."""
        match = re.fullmatch(r"\s*(\w+)\.(\w+)\s*(<=?|>=?|==(?= *0s?\s*$))\s*(\S+)\s*", text)
        group, subject, operator, bound = match.groups() if match else ("", "", "", "")
        groups = LIMITS if ">" in operator else (*TIMES, *IMPACTS)
        if group not in groups:
            raise UserError(f"found the requirement {text!r}, expected one such as {FORMS}")
        subjects = STATISTICS if group in TIMES else (*FAULT_NAMES, "any")
        if subject not in subjects:
            raise UserError(f"the requirement {text!r}: unknown '{subject}'{nearest(subject, subjects)}")
        try:
            return cls(FigureName(group, subject), operator, bound, _bound(group, bound))
        except ValueError as error:
            raise UserError(f"the requirement {text!r}: {error}") from None

    def __str__(self) -> str:
        return f"{self.figure} {self.operator} {self.written}"

    @property
    def is_upper_bound(self) -> bool:
        """Whether less is better, so that shorter timeouts help to meet it."""
        return self.figure.group not in LIMITS

    @property
    def reach_ns(self) -> int:
        """The smallest size of a fault that shows that a lower bound holds, or 0 for an upper bound."""
        if self.is_upper_bound:
            return 0
        bound_ns = round(self.bound * SECOND)
        return bound_ns + MS if self.operator == ">" else bound_ns

    def is_met_by(self, figure: MeasuredFigure | None) -> bool:
        """Return whether a figure is within the bound."""
        if figure is None or (self.is_upper_bound and figure.censored):
            return False
        return bool(_OPERATORS[self.operator](figure.value, self.bound))


def _bound(group: str, text: str) -> float:
    if group == "lost_writes":
        if not re.fullmatch("[0-9]{1,9}", text):
            raise ValueError(f"found {text}, expected a number of writes")
        return int(text)
    if text in ("0", "0s") and group not in LIMITS:
        return 0
    if positive_duration(text) > BOUND_MAX_NS:
        raise ValueError(f"found {text}, expected at most 1h")
    return positive_duration(text) / SECOND


def figures_of(requirements: Sequence[Requirement]) -> dict[FigureName, tuple[int, ...]]:
    """Return the figures that decide some requirements, as `measure` takes them."""
    reaches: dict[FigureName, tuple[int, ...]] = defaultdict(tuple)
    for requirement in requirements:
        reaches[requirement.figure] += (requirement.reach_ns,)
    return dict(reaches)


def recommend(runner: ExperimentRunner, system: System, requirements: Sequence[Requirement]) -> System | None:
    """Return a configuration near this one that meets all requirements.

    If the requirements conflict, the result meets either the upper or the lower bounds. It is None if no
    configuration meets even those.
    """
    closest = None
    for closest in _proposals(runner, system, requirements):
        if _meets(runner, requirements, closest):
            break
    return closest


def _meets(runner: ExperimentRunner, requirements: Iterable[Requirement], system: System) -> bool:
    """Return whether a configuration meets requirements. Nothing is measured after the first that fails."""
    for requirement in requirements:
        if requirement.figure not in system.figure_names():
            return False
        measured = measure(runner, system, figures_of([requirement]))
        if not requirement.is_met_by(measured.figures.get(requirement.figure)):
            return False
    return True


def _proposals(
    runner: ExperimentRunner, system: System, requirements: Sequence[Requirement]
) -> Iterator[System]:
    """Yield the configuration with the safeguards that help, and then the best of each series of timers."""
    for requirement in requirements:
        if requirement.figure.group in TIMES or _meets(runner, [requirement], system):
            continue
        for safeguarded in _safeguarded(system):
            if _meets(runner, [requirement], safeguarded):
                system = safeguarded
                yield system
                break
    yield from _propose_timers(runner, system, requirements)


def _propose_timers(
    runner: ExperimentRunner, system: System, requirements: Sequence[Requirement]
) -> Iterator[System]:
    """Search each series from the present timeout: upwards if that is fast enough, and else downwards."""
    upper_bounds = []
    lower_bounds = []
    safety = []
    margin_ns = 0
    for requirement in requirements:
        if requirement.is_upper_bound:
            upper_bounds.append(requirement)
        else:
            lower_bounds.append(_with_headroom(requirement, system))
        group, fault = requirement.figure
        if group == "no_split_brain":
            safety.append(requirement)
            if fault in DELAYS:
                margin_ns = max(margin_ns, requirement.reach_ns)
    is_fast = partial(_meets, runner, upper_bounds)
    is_tolerant = partial(_meets, runner, lower_bounds)

    timeout_ns = system.timeout_ns
    for candidates in system.candidates(margin_ns):
        series = [candidate for candidate in candidates if _meets(runner, safety, candidate)]
        if not series:
            continue
        here = bisect_left(series, timeout_ns, hi=len(series) - 1, key=lambda candidate: candidate.timeout_ns)
        if is_fast(series[here]):
            found = _first(series[here:], is_tolerant)
        else:
            found = _first(series[here::-1], is_fast)
        timeout_ns = (found or system).timeout_ns
        if found:
            yield found


def _with_headroom(requirement: Requirement, system: System) -> Requirement:
    """Return a requirement that the limit of a search meets only if it lies a step beyond the bound.

    The least timeout that passes often equals the fault, and then loses the race in a few runs of a thousand.
    """
    if requirement.figure.group == "survives" and isinstance(system, CoordinationSystem):
        return replace(requirement, operator=">")
    return requirement


def _safeguarded(system: System) -> Iterator[System]:
    """Yield the configuration with each safeguard, and then with all of them."""
    yield from (safeguard.system for safeguard in system.safeguards())
    while remaining := system.safeguards():
        system = remaining[0].system
    yield system


def _first(series: Sequence[System], holds: Callable[[System], bool]) -> System | None:
    """Return the first configuration for which `holds` is true, by an exponential search."""
    last = len(series) - 1
    low = 0
    high = 0
    while not holds(series[high]):
        if high == last:
            return None
        low = high + 1
        high = min(3 * high + 1, last)
    return series[bisect_left(series, True, low, high, key=holds)]
