"""The words of a plot of many runs: the names of its groups, and the note on what it leaves out."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import pandas as pd

from analysis.formatting import (
    counted,
    setting_name,
)
from analysis.measures.columns import AT_LEAST
from analysis.measures.leader_changes import TIMES
from analysis.plots.style import truncated
from analysis.sweep import Sweep, is_sweep, missing_runs, read_sweep
from analysis.tables.per_run import Source, items


class Captions:
    """The captions for one source.

    Attributes:
        source: The elements of the source. Unlike an iterator, they can be read again.
    """

    def __init__(self, source: Source) -> None:
        self.source = [
            read_sweep(item) if isinstance(item, Path) and is_sweep(item) else item for item in items(source)
        ]
        self._sweeps = [item for item in self.source if isinstance(item, Sweep)]

    def name(self, column: str) -> str:
        """Return the name of a column of the table of runs, such as "pause duration"."""
        if not column.startswith("vary."):
            return column
        faults = (row for sweep in self._sweeps for each in sweep.summaries for row in each.rows("faults"))
        return setting_name(column.removeprefix("vary."), faults)

    def label(self, columns: Sequence[str], values: Sequence[Any]) -> str:
        """Return the label of a group, such as "raft, loss=5%", or "all" if it has no columns."""
        texts = (
            str(value) if column in ("scenario", "protocol", "cause") else f"{self.name(column)}={value}"
            for column, value in zip(columns, values, strict=True)
        )
        return truncated(", ".join(texts) or "all", 160)

    def left_out(self, runs: pd.DataFrame, *metrics: str) -> Iterator[str]:
        """Yield a sentence for each reason why runs have none of `metrics`, the first of which it names."""
        for sweep in self._sweeps:
            if sweep.unfinished:
                yield missing_runs(sweep.summary.runs, sweep.planned).text
        # A table that was made by hand may lack any of these columns.
        values = runs.filter([name + bound for name in metrics for bound in ("", AT_LEAST)])
        absent = runs[values.isna().all(axis=1).to_numpy()]
        errors = absent.filter(["error"]).fillna("").ne("").any(axis=1).sum()
        quantity, total = metrics[0].replace("_", " "), counted(len(runs), "run")
        others = len(absent) - errors
        if errors:
            yield f"Left out: {errors:,} of {total}, which ended with an error."
        if metrics[0] in TIMES:
            if leaderless := absent.filter(["startup_time" + AT_LEAST]).notna().any(axis=1).sum():
                yield (
                    f"Left out of {quantity}: {leaderless:,} of {total}, which never had an effective leader."
                )
            if others := others - leaderless:
                yield (
                    f"Left out of {quantity}: {others:,} of {total}, which had no such leader change to time."
                )
        elif others:
            yield f"Left out of {quantity}: {others:,} of {total}, which did not measure it."
