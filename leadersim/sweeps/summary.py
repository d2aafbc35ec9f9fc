"""What the faults did to the cluster, over the runs of one configuration: time without a leader, and damage.

It keeps a few numbers of each run, since medians and their intervals need them all (`analysis.confidence`).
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
"""So many runs that did not pass are remembered by their seed."""


@dataclass(slots=True)
class Summary:
    """What the runs of one configuration came to."""

    configuration: Configuration
    goal: str = "downtime"  # the metric that should be small
    verdicts: Counter[str] = field(default_factory=Counter)
    values: dict[str, dict[int, float]] = field(default_factory=dict)  # by metric, then by seed
    measured: Counter[str] = field(default_factory=Counter)  # runs that measured a damage
    affected: Counter[str] = field(default_factory=Counter)  # runs that had it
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
        """Take in the rows of more runs."""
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
        """Whether it can be compared: a leader worked before the faults began, but for a few runs."""
        return self.goal in self.values and self.affected[EARLY] <= self.runs // 20

    @property
    def by_fault(self) -> list[FailoverGroup]:
        """The losses by the fault that caused them."""
        return by_fault(self._failovers)

    def failovers(self, planned: bool = False) -> FailoverGroup | None:
        """Return the losses of all faults together, or all planned ones; None if there are none."""
        return merge_groups(each for each in self.by_fault if each.planned is planned)

    def minus(self, other: Summary, name: str = "") -> Estimate | None:
        """Return the mean difference of a metric to another configuration, seed by seed; None if no seed has both."""
        ours, theirs = (each.values.get(name or self.goal, {}) for each in (self, other))
        seeds = [seed for seed in ours if seed in theirs]
        if not seeds:
            return None
        return difference([ours[seed] for seed in seeds], [theirs[seed] for seed in seeds])

    def as_dict(self) -> dict[str, Any]:
        """Return it for JSON; times in seconds, intervals of 95 %."""
        return {
            "scenario": self.configuration.scenario,
            "protocol": self.configuration.protocol,
            "vary": self.configuration.varied,
            "runs": self.runs,
            "verdicts": {
                verdict: self.verdicts[verdict] for verdict in ("pass", "fail", "inconclusive", CRASHED)
            },
            "failovers": [
                {"fault": each.fault, "cause": each.cause or None, "planned": each.planned}
                | {"median": as_dict(each.median), "worst": each.worst, "runs": len(each.durations)}
                | {"not_recovered": each.not_recovered}
                for each in self.by_fault
            ],
            "means": {name: as_dict(self.mean(name)) for name in dict.fromkeys((*AVERAGED, self.goal))},
            "runs_with": {name: self.affected[name] if self.measured[name] else None for name in DAMAGE},
            "not_passed": self.bad,
        }


def as_dict(found: Estimate | None) -> dict[str, float | Sequence[float | None]] | None:
    """Return an estimate for JSON."""
    return None if found is None else {"value": found.value, "interval": [found.low, found.high]}
