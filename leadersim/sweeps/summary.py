"""Aggregate the runs of one configuration: verdicts, failover times, downtime and anomalies.

A few numbers of every run are kept, because medians and their confidence intervals need all values.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any

from analysis.confidence import Estimate, difference, mean
from analysis.measures.failovers import FailoverGroup, by_fault, merge_groups
from leadersim.sweeps.grid import Configuration
from leadersim.sweeps.store import CRASHED, Row, Rows

DAMAGE = ("stale_writes", "lost_writes")
AVERAGED = ("downtime", "availability", "failover_time", "failed_writes", "messages_per_second")
EARLY = "detail.early_faults"
MEASURED = (*AVERAGED, *DAMAGE, EARLY)
"""The metrics that are needed of each run."""
BAD_MAX = 10
"""The number of runs that did not pass whose seed and reason are kept."""


@dataclass(slots=True)
class Summary:
    """The aggregated runs of one configuration."""

    configuration: Configuration
    goal: str = "downtime"  # the metric to minimise
    verdicts: Counter[str] = field(default_factory=Counter)
    values: dict[str, dict[int, float]] = field(default_factory=dict)  # by metric, then by seed
    measured: Counter[str] = field(default_factory=Counter)  # by anomaly: runs that could detect it
    affected: Counter[str] = field(default_factory=Counter)  # by anomaly: runs that had it
    bad: list[Row] = field(default_factory=list)  # the first runs that did not pass, with their replay
    _failovers: list[tuple[int, Row]] = field(default_factory=list)  # with their seeds

    @property
    def runs(self) -> int:
        """The number of runs."""
        return self.verdicts.total()

    def mean(self, name: str = "") -> Estimate | None:
        """Return the mean of a metric, by default of the goal; None if no run measured it."""
        values = self.values.get(name or self.goal)
        return mean([*values.values()]) if values else None

    def add(self, rows: Rows) -> None:
        """Add the rows of more runs."""
        for row in rows["runs"]:
            verdict = row["verdict"]
            self.verdicts[verdict] += 1
            if verdict != "pass" and len(self.bad) < BAD_MAX:
                reason, replay = row["error"].strip() or row["reason"], self.configuration.replay(row["seed"])
                self.bad.append({"seed": row["seed"], "verdict": verdict, "reason": reason, "replay": replay})
            if not row["error"]:
                self._measure(row)
        self._failovers += [(row["seed"], row) for row in rows.get("failovers", ())]

    def _measure(self, row: Row) -> None:
        for name in (*AVERAGED, self.goal):
            if row[name] is not None:
                self.values.setdefault(name, {})[row["seed"]] = row[name]
        for name in DAMAGE:
            self.measured[name] += row[name] is not None
            self.affected[name] += bool(row[name])
        self.affected[EARLY] += row[EARLY] > 0

    @property
    def is_comparable(self) -> bool:
        """Whether the goal was measured, and at least 95 % of the runs had a leader before the faults."""
        return self.goal in self.values and self.affected[EARLY] <= self.runs // 20

    @property
    def by_fault(self) -> list[FailoverGroup]:
        """The failovers, grouped by the fault that caused them."""
        return by_fault(self._failovers)

    def failovers(self, planned: bool = False) -> FailoverGroup | None:
        """Return all unplanned failovers as one group, or all planned ones; None if there are none."""
        return merge_groups(group for group in self.by_fault if group.planned is planned)

    def minus(self, other: Summary, name: str = "") -> Estimate | None:
        """Return the mean paired difference of a metric from `other`; None if they share no seed."""
        ours, theirs = (summary.values.get(name or self.goal, {}) for summary in (self, other))
        seeds = [seed for seed in ours if seed in theirs]
        if not seeds:
            return None
        return difference([ours[seed] for seed in seeds], [theirs[seed] for seed in seeds])

    def as_dict(self) -> dict[str, Any]:
        """Return the summary as JSON values, with times in seconds and 95 % confidence intervals."""
        return {
            "scenario": self.configuration.scenario,
            "protocol": self.configuration.protocol,
            "vary": self.configuration.varied,
            "runs": self.runs,
            "verdicts": {
                verdict: self.verdicts[verdict] for verdict in ("pass", "fail", "inconclusive", CRASHED)
            },
            "failovers": [
                {"fault": group.fault, "cause": group.cause or None, "planned": group.planned}
                | {"median": as_dict(group.median), "worst": group.worst, "runs": len(group.durations)}
                | {"not_recovered": group.not_recovered}
                for group in self.by_fault
            ],
            "means": {name: as_dict(self.mean(name)) for name in dict.fromkeys((*AVERAGED, self.goal))},
            "runs_with": {name: self.affected[name] if self.measured[name] else None for name in DAMAGE},
            "not_passed": self.bad,
        }


def as_dict(estimate: Estimate | None) -> dict[str, float | Sequence[float | None]] | None:
    """Return an estimate as JSON values."""
    return None if estimate is None else {"value": estimate.value, "interval": [estimate.low, estimate.high]}
