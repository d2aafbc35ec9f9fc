"""How much two configurations differ, seed by seed. This describes, and never decides a verdict."""

from __future__ import annotations

from analysis.confidence import Estimate, mean
from analysis.summary.summary import Summary

COMPARED = ("election_time", "split_brain_time", "downtime")


def find_obstacle(first: Summary, second: Summary) -> str:
    """Return why the runs of two configurations cannot be paired, or ""."""
    if first.saved_by != second.saved_by:
        return "different releases have measured them"
    if set(first._seeds) != set(second._seeds) or first.is_unfinished or second.is_unfinished:
        return "they have not finished the same seeds"
    return "" if all(first.has_finished + second.has_finished) else "an exception has ended some runs"


def subtract(first: Summary, second: Summary, metric: str) -> Estimate | None:
    """Return the mean of the second value minus the first, or None unless each run has a final value.

    Leaving out a pair would favour the configuration whose worst runs never ended. Seeds are independent of
    each other, so the interval holds even if the two runs of a seed have no randomness in common.
    """
    before, after = first.values(metric), second.values(metric)
    is_censored = first.lower_bounds(metric) or second.lower_bounds(metric)
    if is_censored or not before or before.keys() != after.keys():
        return None
    return mean([after[seed] - value for seed, value in before.items()])
