"""The three results of a configuration with their spread, which `Sweep.configurations` and its plot show."""

from __future__ import annotations

from statistics import fmean
from typing import NamedTuple

from analysis.measures.columns import AT_LEAST, Row
from analysis.measures.distribution import Observed
from analysis.render.finding import MODEL_LIMIT
from analysis.summary.figures import count_runs_with_rejections
from analysis.summary.runs import Runs
from analysis.summary.summary import Summary


class Spread(NamedTuple):
    """A typical value, and the lowest and the highest one that any run had."""

    typical: Observed
    lowest: float
    highest: Observed


def election_time(runs: Runs) -> Spread | None:
    """Return the median and the range of the election times, or None if no leader had to be replaced."""
    median, longest = runs.typical("election_time"), runs.percentile("election_time", "max")
    if median is None or longest is None:
        return None
    return Spread(median, min(row.observations[0].value for row in runs.times("election_time")), longest)


def per_run(runs: Runs, metric: str) -> Spread | None:
    """Return the mean and the range of a total per run, or None if no run measured it."""
    values, is_censored = runs.values(metric).values(), bool(runs.lower_bounds(metric))
    if not values:
        return None
    return Spread(Observed(fmean(values), is_censored), min(values), Observed(max(values), is_censored))


def warnings_of(summary: Summary) -> dict[str, str]:
    """Return the titles of a configuration's serious findings, by code. A limit of the model is none."""
    return {f.code: f.title for f in summary.findings if f.is_serious and f.code != MODEL_LIMIT}


def results_of(summary: Summary) -> Row:
    """Return the columns of `RESULTS` for a configuration. Unknown ones are absent."""
    row: Row = {
        "runs": summary.runs,
        "verdict": summary.status,
        "unsafe": bool(summary.unsafe),
        "split_brain_runs": summary.runs_with("split_brain_time"),
        "rejected_write_runs": count_runs_with_rejections(summary),
    }
    spreads = {
        "election_time": election_time(summary),
        "split_brain_time": per_run(summary, "split_brain_time"),
        "downtime": per_run(summary, "downtime"),
        "availability": per_run(summary, "availability"),
    }
    for name, spread in spreads.items():
        if spread is not None:
            row[f"{name}_min"] = spread.lowest
            for column, observed in ((name, spread.typical), (f"{name}_max", spread.highest)):
                row[column + AT_LEAST if observed.censored else column] = observed.value
    return row
