"""What many runs say together: fail-over times, availability, and differences on the same seeds."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import Any

import numpy as np
import pandas as pd

from analysis.confidence import Estimate, difference, mean
from analysis.measures.columns import OUTCOME
from analysis.measures.failovers import FailoverGroup, by_fault
from analysis.measures.metrics import METRICS
from analysis.tables.per_run import Source, run_columns, runs, table
from sim.errors import UserError


def grouped(found: pd.DataFrame, by: Sequence[str]) -> Iterator[tuple[tuple[Any, ...], pd.DataFrame]]:
    """Yield (values of `by`, the rows that have them) in the order in which they appear.

    Raises:
        UserError: a column is not there.
    """
    missing = next((name for name in by if name not in found.columns), None)
    if missing is not None:
        raise UserError(f"no column {missing!r} to group by; there is {', '.join(map(str, found.columns))}")
    if not by:
        yield (), found
        return
    for key, rows in found.groupby(list(by), sort=False, dropna=False):
        yield key if isinstance(key, tuple) else (key,), rows


def by_group(
    found: pd.DataFrame,
    by: str | Sequence[str],
    columns: dict[str, str],
    rows_of: Callable[[pd.DataFrame], Any],
) -> pd.DataFrame:
    """Return the rows that `rows_of` makes of each group, with the columns `by` before them."""
    keys = [by] if isinstance(by, str) else list(by)
    parts = [
        pd.DataFrame(rows_of(rows)).assign(**dict(zip(keys, key, strict=True)))
        for key, rows in grouped(found, keys)
    ]
    parts = [part[[*keys, *columns]].astype(columns) for part in parts if len(part)]
    return pd.concat(parts, ignore_index=True) if parts else empty(dict.fromkeys(keys, "string") | columns)


def empty(columns: dict[str, str]) -> pd.DataFrame:
    """Return a table without rows that has these columns of these types."""
    return pd.DataFrame({name: pd.Series(dtype=kind) for name, kind in columns.items()})


# Fail-over times ---------------------------------------------------------------------------------

LENGTHS = {
    # The metric: the column of `failovers` that it comes from, and whether the losses were planned.
    "failover_time": ("duration_s", False),
    "election_time": ("election_s", False),
    "recovery_time": ("recovery_s", False),
    "handover_time": ("duration_s", True),
}
_CAUSED = {
    "fault": "Int64", "cause": "string", "median_s": "float64", "low_s": "float64", "high_s": "float64",
    "worst_s": "float64", "runs": "int64", "not_recovered": "int64",
}  # fmt: skip


def durations(source: Source, metric: str = "failover_time") -> pd.DataFrame:
    """Return the losses of a leader that a metric is about, with `lasted_s`: how long it was, of each.

    metric: "failover_time", "election_time", "recovery_time" or "handover_time".

    Raises:
        UserError: there is no such time.

    >>> from analysis.examples import three_elections
    >>> durations(three_elections(), "election_time")[["cause", "old_leader", "lasted_s"]]
       cause old_leader  lasted_s
    0  crash         n1      0.25
    """
    if metric not in LENGTHS:
        raise UserError(f"metric {metric!r} is not one of {', '.join(LENGTHS)}")
    column, planned = LENGTHS[metric]
    found = table(source, "failovers")
    found = found[(found["planned"] == planned) & found[column].notna()]
    return found.assign(lasted_s=found[column])


def failover_times(
    source: Source, metric: str = "failover_time", by: str | Sequence[str] = "protocol"
) -> pd.DataFrame:
    """Return how long the cluster had no leader, by group and by the fault of the scenario.

    The numbers are those of `leadersim run --seeds N`:

    - fault, cause: the number of the fault, and its action; <NA> and "" if none hit the leader
    - median_s, low_s, high_s: the median and its 95 % interval (see `analysis.confidence`), NaN where
    the runs
      are too few to tell
    - worst_s: the longest
    - runs: that had such a loss
    - not_recovered: how many had no end, since no leader worked again

    metric: as in `durations`.

    >>> from analysis.examples import three_elections
    >>> failover_times([three_elections()])[["protocol", "cause", "median_s", "worst_s", "not_recovered"]]
      protocol  cause  median_s  worst_s  not_recovered
    0     raft  crash      0.28     0.28           0
    1     raft  crash      5.00     5.00           1
    """

    def rows_of(found: pd.DataFrame) -> list[dict[str, Any]]:
        runs = found.groupby(run_columns(found), sort=False, dropna=False).ngroup()
        told: list[dict[Any, Any]] = found.astype(object).where(found.notna(), None).to_dict("records")
        return [_caused(each) for each in by_fault(zip(runs, told, strict=True), "lasted_s")]

    return by_group(durations(source, metric), by, _CAUSED, rows_of)


def _caused(found: FailoverGroup) -> dict[str, Any]:
    low, high = _limits(found.median)
    return {
        "fault": found.fault, "cause": found.cause, "median_s": found.median.value, "low_s": low,
        "high_s": high, "worst_s": found.worst, "runs": len(found.durations), "not_recovered": found.not_recovered,
    }  # fmt: skip


# Availability ------------------------------------------------------------------------------------

_AVAILABILITY = {
    "runs": "int64", "period_s": "float64", "availability": "float64", "low": "float64", "high": "float64",
    "nines": "float64", "nines_low": "float64", "nines_high": "float64", "downtime_s": "float64",
}  # fmt: skip


def availability(source: Source, by: str | Sequence[str] = ("scenario", "protocol")) -> pd.DataFrame:
    """Return for which share of the time there was a working leader, by group.

    - runs: that had one
    - period_s: of how many seconds it is the share: a run after its first working leader, on average
    - availability: the mean share over runs, 0 to 1; low and high: its 95 % interval (see
      `analysis.confidence`), NaN for fewer than 100 runs, and where all are alike, which proves nothing
    - nines: -log10(1 - availability), so 3 for 99.9 % and infinite for 1, with its interval
    - downtime_s: the time without a working leader, per run

    >>> from analysis.examples import two_leaders
    >>> availability([two_leaders()], by="protocol").round(3)[["runs", "period_s", "availability", "nines"]]
       runs  period_s  availability  nines
    0     1      9.82         0.971  1.545
    """
    return by_group(
        runs(source), by, _AVAILABILITY,
        lambda found: [_available(found.dropna(subset=["startup_time"]))] if len(found) else [],
    )  # fmt: skip


def nines(share: float) -> float:
    """Return how many nines an availability has: 3.0 for 0.999; infinite for 1.

    >>> round(nines(0.999), 6)
    3.0
    """
    return float("inf") if share >= 1 else float(-np.log10(1 - share))


def _limits(found: Estimate | None) -> tuple[float, float]:
    """Return the limits of an estimate; NaN where there are none."""
    limits = (None, None) if found is None else (found.low, found.high)
    low, high = (float("nan") if limit is None else limit for limit in limits)
    return low, high


def _available(found: pd.DataFrame) -> dict[str, Any]:
    estimate = mean(found["availability"].tolist()) if len(found) else None
    share = float("nan") if estimate is None else estimate.value
    low, high = _limits(estimate)
    return {
        "runs": len(found), "period_s": (found["duration_s"] - found["startup_time"]).mean(),
        "availability": share, "low": low, "high": high,
        "nines": nines(share), "nines_low": nines(low), "nines_high": nines(high),
        "downtime_s": found["downtime"].mean(),
    }  # fmt: skip


# Differences -------------------------------------------------------------------------------------

COMPARED = (
    "downtime",
    "failover_time",
    "split_brain_time",
    "stale_writes",
    "failed_writes",
    "messages_per_second",
)
_DIFFERENCES = {
    "metric": "string", "unit": "string", "other": "string", "baseline": "string", "pairs": "int64",
    "unpaired": "int64", "baseline_mean": "float64", "other_mean": "float64", "difference": "float64",
    "low": "float64", "high": "float64", "ratio": "float64", "lower_fraction": "float64",
}  # fmt: skip


def compare(
    source: Source,
    by: str = "protocol",
    baseline: str | None = None,
    metrics: Sequence[str] = COMPARED,
) -> pd.DataFrame:
    """Return differences of metrics between the values of a column, under the same seeds.

    A pair is two runs that are alike in scenario, seed and every varied value, but not in `by` ("protocol",
    "vary.network.loss"). One row per metric and value other than `baseline`, which is the first by default:

    - metric, unit, other, baseline, pairs
    - unpaired: runs of which only one side measured it. A run that elected no leader is the slowest of all,
      and no pair shows it.
    - baseline_mean, other_mean, ratio (of the means), difference (other minus baseline, in the unit)
    - low, high: its 95 % interval (see `analysis.confidence`); NaN for fewer than 100 pairs
    - lower_fraction: the share of pairs in which other is lower, ties counted half; 0.5 is no effect

    Raises:
        UserError: no such column, value or metric.

    >>> import pandas as pd
    >>> table = pd.DataFrame({"scenario": "s", "protocol": ["a", "a", "b", "b"], "seed": [1, 2, 1, 2],
    ...     "availability": [0.90, 0.80, 0.95, 0.87]})
    >>> found = compare(table, metrics=["availability"])
    >>> found[["other", "pairs", "difference", "lower_fraction"]].round(3)
      other  pairs  difference  lower_fraction
    0     b      2        0.06          0.0
    """
    found = runs(source)
    missing = [name for name in (by, *metrics) if name not in found.columns]
    if missing:
        raise UserError(f"no column {', '.join(missing)} in the table of runs")
    values = [str(value) for value in found[by].unique()]
    first = baseline or next(iter(values), "")
    if baseline is not None and baseline not in values:
        raise UserError(f"baseline {baseline!r} is not one of {', '.join(values)}")
    shared = [name for name in found.columns if name not in {*METRICS, *OUTCOME, *metrics, by}]
    sides = {value: _side(found, by, value, shared) for value in values}
    rows = [
        {"other": other, "baseline": first} | _difference(sides[first], sides[other], metric)
        for other in values
        if other != first
        for metric in metrics
    ]
    return pd.DataFrame(rows)[[*_DIFFERENCES]].astype(_DIFFERENCES) if rows else empty(_DIFFERENCES)


def _side(found: pd.DataFrame, by: str, value: str, shared: list[str]) -> pd.DataFrame:
    """Return the runs of one value, indexed by what a pair has in common."""
    side = found[found[by].astype("string") == value].set_index(shared)
    if not side.index.is_unique:
        alike = f"the same {', '.join(shared)}: nothing tells them apart"
        raise UserError(f"several runs have {by} {value}, and {alike}")
    return side


def _difference(first: pd.DataFrame, other: pd.DataFrame, metric: str) -> dict[str, Any]:
    both = pd.DataFrame({"first": first[metric].astype("float64"), "other": other[metric].astype("float64")})
    pairs = both.dropna()
    found = difference(pairs["other"].tolist(), pairs["first"].tolist()) if len(pairs) else None
    low, high = _limits(found)
    lower = (pairs["other"] < pairs["first"]).mean() + (pairs["other"] == pairs["first"]).mean() / 2
    means = pairs.mean()
    return {
        "metric": metric, "unit": METRICS[metric].unit if metric in METRICS else "", "pairs": len(pairs),
        "unpaired": int((both["first"].isna() != both["other"].isna()).sum()),
        "baseline_mean": means["first"], "other_mean": means["other"],
        "difference": float("nan") if found is None else found.value,
        "low": low, "high": high,
        "ratio": means["other"] / means["first"] if means["first"] else float("nan"),
        "lower_fraction": lower,
    }  # fmt: skip
