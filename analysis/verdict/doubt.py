"""A reason why a run may be worse than it seems. `analysis.verdict.doubts` lists them all."""

from collections.abc import Iterable, Mapping
from math import inf
from typing import NamedTuple

from analysis.measures.metrics import Metrics
from analysis.measures.overrun import add_overrun
from analysis.verdict.fixes import NO_FIX, Fix
from sim.trace.expectation import HIGHER_IS_BETTER, SHARES


class Doubt(NamedTuple):
    """Something that a run could not see, how much worse that could make it, and what would show it."""

    worst: Mapping[str, float]  # the worst value of each metric; if there is none, the whole run is in doubt
    subject: str = ""  # the name of its own check, if it is no part of the check of a limit
    fields: Mapping[str, object] | None = None  # of its finding; None for the name, limit and value
    fix: Fix = NO_FIX
    growth_s: float = 0  # how much longer than the `fix` a run must be for each unit of a limit
    covered_by: tuple[str, ...] = ()  # the metrics that show it, so that a limit on one of them removes it
    one_seed_suffices: bool = False  # whether another seed can settle it
    is_settled: bool = False  # whether this run is such a seed
    code: str = ""  # of its finding, which `list_doubts` fills in

    def concerns(self, metric: str, limited: Iterable[str] = ()) -> bool:
        """Return whether it could make a metric worse, unnoticed by the other metrics that are `limited`."""
        return metric in self.worst and not any(name in self.covered_by for name in limited)


def without_bound(names: Iterable[str]) -> dict[str, float]:
    """Return each of some metrics with the worst value that it can have."""
    return {name: 0 if name in HIGHER_IS_BETTER else 1 if name in SHARES else inf for name in names}


def read_value(metrics: Metrics, name: str) -> float:
    """Return the value of a metric by which a limit is checked, or 0 if there was nothing to measure."""
    observed = metrics.observe(name)
    return add_overrun(metrics.facts, name, observed).observed.value if observed else 0
