"""Statistics over many runs: failover times, availability, and paired differences."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import Any

import numpy as np
import pandas as pd

from analysis.confidence import Estimate, difference, mean
from analysis.measures.columns import OUTCOME, with_columns
from analysis.measures.metrics import METRICS
from analysis.tables.per_run import Source, runs, table
from sim.errors import UserError


def grouped(table: pd.DataFrame, by: Sequence[str]) -> Iterator[tuple[tuple[Any, ...], pd.DataFrame]]:
    """Yield the values of `by` and the rows of each group, in order of first appearance.

    Raises:
        UserError: The table has no such column.
    """
    missing = next((name for name in by if name not in table.columns), None)
    if missing is not None:
        raise UserError(
            f"no column {missing!r} to group by; choose from {', '.join(map(str, table.columns))}"
        )
    if not by:
        yield (), table
        return
    for key, rows in table.groupby(list(by), sort=False, dropna=False):
        yield key if isinstance(key, tuple) else (key,), rows


def by_group(
    table: pd.DataFrame,
    by: str | Sequence[str],
    columns: dict[str, str],
    rows_of: Callable[[pd.DataFrame], Any],
) -> pd.DataFrame:
    """Apply `rows_of` to each group and concatenate the results, with the columns `by` first."""
    keys = [by] if isinstance(by, str) else list(by)
    parts = [
        pd.DataFrame(rows_of(rows)).assign(**dict(zip(keys, key, strict=True)))
        for key, rows in grouped(table, keys)
    ]
    parts = [part[[*keys, *columns]].astype(columns) for part in parts if len(part)]
    return pd.concat(parts, ignore_index=True) if parts else empty(dict.fromkeys(keys, "string") | columns)


def empty(columns: dict[str, str]) -> pd.DataFrame:
    """Return an empty table with these columns and dtypes."""
    return pd.DataFrame({name: pd.Series(dtype=kind) for name, kind in columns.items()})


# Failover times ----------------------------------------------------------------------------------

_FAILOVER_METRICS = {
    # For each metric: its column in `failovers`, and whether it applies to planned handovers.
    "failover_time": ("duration_s", False),
    "election_time": ("election_s", False),
    "recovery_time": ("recovery_s", False),
    "handover_time": ("duration_s", True),
}
_FAILOVER_TIMES = {
    "fault": "Int64", "cause": "string", "median_s": "float64", "low_s": "float64", "high_s": "float64",
    "worst_s": "float64", "runs": "int64", "not_recovered": "int64",
}  # fmt: skip


@with_columns
def durations(source: Source, metric: str = "failover_time") -> pd.DataFrame:
    """Return the individual observations behind a failover metric, for example to plot their distribution.

    Args:
        source: A `Result`, the path of a trace file or of a directory written by `--out`, a list of these, or
            a table from `failovers`.
        metric: "failover_time", "election_time", "recovery_time" or "handover_time".

    Returns:
        A DataFrame with one row per failover to which the metric applies, and these columns:

        {columns of key}
        {columns of failovers}
        - `lasted_s` (seconds): the value of the metric for this failover. It is a lower bound if the run
          ended before the measured interval did.

    Raises:
        UserError: `metric` is not one of the four.
        TraceError: A file is missing, corrupt or from another version.

    Example:
        >>> import leadersim
        >>> table = leadersim.durations(leadersim.examples.three_elections(), "election_time")
        >>> table[["cause", "old_leader", "lasted_s"]]
           cause old_leader  lasted_s
        0  crash         n1      0.25
    """
    if metric not in _FAILOVER_METRICS:
        raise UserError(f"metric {metric!r} is not one of {', '.join(_FAILOVER_METRICS)}")
    column, planned = _FAILOVER_METRICS[metric]
    rows = table(source, "outages")
    rows = rows[(rows["kind"] == ("handover" if planned else "failover")) & rows[column].notna()]
    return rows.assign(lasted_s=rows[column])


# Availability ------------------------------------------------------------------------------------

_AVAILABILITY = {
    "runs": "int64", "period_s": "float64", "availability": "float64", "low": "float64", "high": "float64",
    "nines": "float64", "nines_low": "float64", "nines_high": "float64", "downtime_s": "float64",
}  # fmt: skip


def availability(source: Source, by: str | Sequence[str] = ("scenario", "protocol")) -> pd.DataFrame:
    """Return the fraction of the time with a working leader, averaged over runs.

    Each run counts from its first working leader, and runs that never had one are left out. The confidence
    interval is Student's, corrected for skew (Hall, Journal of the Royal Statistical Society B 54, 1992).

    Args:
        source: A `Result`, the path of a trace file or of a directory written by `--out`, a list of these, or
            a table from `runs`.
        by: The column or columns to group by, such as "protocol" or "vary.network.loss".

    Returns:
        A DataFrame with one row per group. It has the columns of `by`, followed by:

        - `runs` (integer): runs that had a working leader.
        - `period_s` (seconds): mean time from the first working leader to the end of the run.
        - `availability` (fraction): mean availability.
        - `low`, `high` (fraction): its 95 % confidence interval; NaN for fewer than 100 runs, or if all runs
          have the same value.
        - `nines`, `nines_low`, `nines_high` (float): the three previous columns as numbers of nines.
        - `downtime_s` (seconds): mean time without a working leader per run.

    Raises:
        UserError: There is no such column.
        TraceError: A file is missing, corrupt or from another version.

    Example:
        >>> import leadersim
        >>> table = leadersim.availability(leadersim.examples.split_brain(), by="protocol")
        >>> table[["runs", "period_s", "availability", "nines"]].round(3)
           runs  period_s  availability  nines
        0     1      9.82         0.971  1.545
    """
    return by_group(
        runs(source), by, _AVAILABILITY,
        lambda rows: [_available(rows.dropna(subset=["startup_time"]))] if len(rows) else [],
    )  # fmt: skip


def nines(fraction: float) -> float:
    """Convert an availability to a number of nines.

    Args:
        fraction: The availability, from 0 to 1.

    Returns:
        -log10(1 - fraction), which is infinite for 1.

    Example:
        >>> import leadersim
        >>> round(leadersim.nines(0.999), 6)
        3.0
    """
    return float("inf") if fraction >= 1 else float(-np.log10(1 - fraction))


def _limits(estimate: Estimate | None) -> tuple[float, float]:
    """Return the confidence limits of an estimate, with NaN for an unknown limit."""
    limits = (None, None) if estimate is None else (estimate.low, estimate.high)
    low, high = (float("nan") if limit is None else limit for limit in limits)
    return low, high


def _available(rows: pd.DataFrame) -> dict[str, Any]:
    estimate = mean(rows["availability"].tolist()) if len(rows) else None
    fraction = float("nan") if estimate is None else estimate.value
    low, high = _limits(estimate)
    return {
        "runs": len(rows), "period_s": (rows["duration_s"] - rows["startup_time"]).mean(),
        "availability": fraction, "low": low, "high": high,
        "nines": nines(fraction), "nines_low": nines(low), "nines_high": nines(high),
        "downtime_s": rows["downtime"].mean(),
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


def differences(
    source: Source,
    by: str = "protocol",
    baseline: str | None = None,
    metrics: Sequence[str] = COMPARED,
) -> pd.DataFrame:
    """Compare metrics between protocols or settings, pairing the runs that have the same seed.

    Two runs form a pair if they agree in scenario, protocol, seed and all varied settings, except in `by`.
    The confidence interval is computed as in `availability`.

    Args:
        source: A `Result`, the path of a trace file or of a directory written by `--out`, a list of these, or
            a table from `runs`.
        by: The column whose values are compared, such as "protocol" or "vary.network.loss".
        baseline: The value that the others are compared with. The default is the first one.
        metrics: The names of the metrics to compare.

    Returns:
        A DataFrame with one row per metric and value other than the baseline, and these columns:

        - `metric`, `unit` (string): the metric and its unit.
        - `other`, `baseline` (string): the two values of `by`.
        - `pairs` (integer): pairs in which both runs measured the metric.
        - `unpaired` (integer): pairs in which only one did. Check this column: a run that never elected a
          leader is the slowest of all, but does not enter the means.
        - `baseline_mean`, `other_mean` (in `unit`): means over the pairs.
        - `difference` (in `unit`): other_mean - baseline_mean.
        - `low`, `high` (in `unit`): its 95 % confidence interval; NaN for fewer than 100 pairs.
        - `ratio` (float): other_mean / baseline_mean.
        - `lower_fraction` (fraction): pairs in which `other` is lower, with ties counted as half, so that 0.5
          means no effect.

    Raises:
        UserError: There is no such column, value or metric, or the runs cannot be paired unambiguously.
        TraceError: A file is missing, corrupt or from another version.

    Example:
        >>> import leadersim
        >>> import pandas as pd
        >>> runs = pd.DataFrame({"protocol": ["a", "a", "b", "b"], "seed": [1, 2, 1, 2]})
        >>> runs["availability"] = [0.90, 0.80, 0.95, 0.87]
        >>> table = leadersim.differences(runs, metrics=["availability"])
        >>> table[["other", "pairs", "difference", "lower_fraction"]].round(3)
          other  pairs  difference  lower_fraction
        0     b      2        0.06             0.0
    """
    rows = runs(source)
    missing = [name for name in (by, *metrics) if name not in rows.columns]
    if missing:
        raise UserError(f"no column {', '.join(missing)} in the table of runs")
    values = [str(value) for value in rows[by].unique()]
    first = baseline or next(iter(values), "")
    if baseline is not None and baseline not in values:
        raise UserError(f"baseline {baseline!r} is not one of {', '.join(values)}")
    shared = [name for name in rows.columns if name not in {*METRICS, *OUTCOME, *metrics, by}]
    sides = {value: _side(rows, by, value, shared) for value in values}
    differences = [
        {"other": other, "baseline": first} | _difference(sides[first], sides[other], metric)
        for other in values
        if other != first
        for metric in metrics
    ]
    if not differences:
        return empty(_DIFFERENCES)
    return pd.DataFrame(differences)[[*_DIFFERENCES]].astype(_DIFFERENCES)


def _side(rows: pd.DataFrame, by: str, value: str, shared: list[str]) -> pd.DataFrame:
    """Return the runs with one value of `by`, indexed by the columns on which runs are paired."""
    side = rows[rows[by].astype("string") == value].set_index(shared)
    if not side.index.is_unique:
        alike = f"the same {', '.join(shared)}, so they cannot be paired"
        raise UserError(f"several runs have {by} {value}, and {alike}")
    return side


def _difference(first: pd.DataFrame, other: pd.DataFrame, metric: str) -> dict[str, Any]:
    both = pd.DataFrame({"first": first[metric].astype("float64"), "other": other[metric].astype("float64")})
    pairs = both.dropna()
    estimate = difference(pairs["other"].tolist(), pairs["first"].tolist()) if len(pairs) else None
    low, high = _limits(estimate)
    lower = (pairs["other"] < pairs["first"]).mean() + (pairs["other"] == pairs["first"]).mean() / 2
    means = pairs.mean()
    return {
        "metric": metric, "unit": METRICS[metric].unit if metric in METRICS else "", "pairs": len(pairs),
        "unpaired": int((both["first"].isna() != both["other"].isna()).sum()),
        "baseline_mean": means["first"], "other_mean": means["other"],
        "difference": float("nan") if estimate is None else estimate.value,
        "low": low, "high": high,
        "ratio": means["other"] / means["first"] if means["first"] else float("nan"),
        "lower_fraction": lower,
    }  # fmt: skip
