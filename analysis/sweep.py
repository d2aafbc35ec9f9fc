"""The result of many runs."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING

from analysis.measures.columns import KEY, TABLES, series, with_columns
from analysis.summary.comparison import Comparison, Purpose
from analysis.summary.summary import Summary
from sim.errors import UserError

if TYPE_CHECKING:
    import pandas as pd

STORED = (
    "elections",
    "split_brain",
    "leaderships",
    "outages",
    "faults",
    "violations",
    "exceptions",
    "assumptions",
    "runs",
)
"""The tables that a sweep keeps. `runs` is last, because its file marks the others as complete."""


def summarise(summaries: Sequence[Summary], purpose: Purpose, goal: str) -> Summary | Comparison:
    """Return the only summary of a plain sweep, or the comparison of several."""
    return (
        summaries[0] if len(summaries) == 1 and purpose == "sweep" else Comparison(summaries, purpose, goal)
    )


@dataclass(frozen=True, eq=False, repr=False)
class Sweep:
    """The result of `leadersim.sweep`, `compare` or `tune`. Every table and plot function accepts it.

    In a notebook it is displayed as its `summary`.

    Attributes:
        summaries: One `Summary` for each configuration, ordered by scenario, protocol and varied values.
        purpose: The function that returned it: "sweep", "compare" or "tune".
        goal: The metric by which configurations are ranked.

    Example:
        >>> import leadersim
        >>> sweep = leadersim.sweep("leader-crash-stop", seeds=3)
        >>> sweep.summary.status, sweep.runs["seed"].tolist()
        ('pass', [0, 1, 2])
    """

    summaries: Sequence[Summary]
    purpose: Purpose = "sweep"
    goal: str = "downtime"

    @cached_property
    def summary(self) -> Summary | Comparison:
        """What the command prints: a `Summary` for one configuration, and otherwise a `Comparison`."""
        return summarise(self.summaries, self.purpose, self.goal)

    @cached_property
    @with_columns
    def runs(self) -> pd.DataFrame:
        """A DataFrame with one row per run.

        The metrics, which `leadersim.runs` lists, follow these columns:

        {columns of key}
        {columns of outcome}
        """
        return self.table("runs")

    @cached_property
    @with_columns
    def outages(self) -> pd.DataFrame:
        """A DataFrame with one row per outage of any run.

        The columns are:

        {columns of key}
        {columns of outages}
        """
        return self.table("outages")

    @cached_property
    def failovers(self) -> pd.DataFrame:
        """The rows of `outages` that are failovers or handovers."""
        return self.outages[self.outages["kind"] != "interruption"].reset_index(drop=True)

    @cached_property
    @with_columns
    def split_brain(self) -> pd.DataFrame:
        """A DataFrame with one row per split-brain incident of any run.

        The columns are:

        {columns of key}
        {columns of split_brain}
        """
        return self.table("split_brain")

    def table(self, name: str) -> pd.DataFrame:
        """Return one of the tables that a sweep keeps, for all runs.

        Args:
            name: "runs", "outages", "split_brain", "elections", "leaderships", "faults", "violations",
                "exceptions" or "assumptions".

        Raises:
            UserError: A sweep does not keep this table.
        """
        import pandas as pd

        if name not in STORED:
            raise UserError(
                f"a sweep keeps no {name}, only {', '.join(STORED)}; run one of its seeds instead"
            )
        owners = [summary for summary in self.summaries for _ in summary.rows(name)]
        rows = [row for summary in self.summaries for row in summary.rows(name)]
        columns = {
            key: series((getattr(owner, key) for owner in owners), KEY[key])
            for key in ("scenario", "protocol")
        }
        for path in self.summaries[0].varied:
            columns[f"vary.{path}"] = series((owner.varied[path] for owner in owners), "text")
        for column, kind in {"seed": "int", **TABLES[name]}.items():
            columns[column] = series((row.get(column) for row in rows), kind)
        return pd.DataFrame(columns)

    def __repr__(self) -> str:
        return str(self.summary)

    def _repr_html_(self) -> str:
        return self.summary._repr_html_()
