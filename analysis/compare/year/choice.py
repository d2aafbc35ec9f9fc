"""Which of the designs that meet a target to choose."""

from collections.abc import Sequence

from analysis.compare.year.target import judge_year
from analysis.compare.year.totals import Year

_ABOUT_AS_MANY = 1.05
"""Leader changes that differ by less than this factor are a tie, since they have no confidence limits."""


def list_candidates(years: Sequence[Year], target: float | None) -> list[Year]:
    """Return the designs that pass and meet the target. With a single design, there is nothing to choose."""
    if target is None or len(years) < 2:
        return []
    return [year for year in years if year.verdict == "pass" and judge_year(year, target) == "meets"]


def choose_design(years: Sequence[Year], target: float | None) -> Year | None:
    """Return a candidate with about the fewest leader changes.

    Among those, it prefers no split brain, and then the least downtime.
    The result is None if there is no candidate, or if their leader changes cannot be compared.
    """
    candidates = list_candidates(years, target)
    if len(candidates) < 2:
        return next(iter(candidates), None)
    if any(year.hides_changes for year in candidates):
        return None
    fewest = min(year.leader_changes or 0 for year in candidates)
    calm = [year for year in candidates if (year.leader_changes or 0) <= _ABOUT_AS_MANY * fewest]
    return min(calm, key=lambda year: (year.split_brain_time > 0, year.most))
