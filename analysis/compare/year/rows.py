"""Which rows of a sweep stand for the incidents of a year, and which for the time without faults."""

from analysis.compare.cases import Scenarios
from analysis.summary.summary import Summary

QUIET = "time without faults"
_SURROUNDINGS = ("network", "clocks", "disk", "nodes")
"""The keys of a scenario that can cause an outage without any fault."""


def select_counted(design: Scenarios) -> Scenarios:
    """Return the rows that count. Where an incident has bands, its other row only checks its conditions."""
    banded = {summary.incident for summary in design if is_band(summary)}
    return {each: values for each, values in design.items() if is_band(each) or each.incident not in banded}


def is_band(summary: Summary) -> bool:
    """Return whether a row has only the incidents whose length is between two percentiles."""
    return summary.incident != summary.scenario


def select_quiet(design: Scenarios) -> list[Summary]:
    """Return the rows that stand for the time without faults.

    A scenario without faults replaces the few seconds before the faults of those in the same surroundings.
    """
    surroundings = {summary: [values.get(key) for key in _SURROUNDINGS] for summary, values in design.items()}
    measured = [summary for summary in design if summary.values("quiet_time")]
    faultless = [summary for summary in measured if not design[summary].get("occurs")]
    covered = [surroundings[summary] for summary in faultless]
    return faultless + [summary for summary in measured if surroundings[summary] not in covered]


def add_column(summary: Summary, column: str) -> float:
    """Return the sum of a column over the runs of a row."""
    return float(sum(summary.values(column).values()))
