"""The combinations of a real system and a demo scenario, and the tables of their results.

README.md explains the columns of the tables.
"""

import csv
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from statistics import mean, median

TRIALS = Path(__file__).with_name("trials.csv")
PREDICTIONS = Path(__file__).with_name("predictions.csv")

PROTOCOLS: dict[str, dict[str, str | bool]] = {
    "etcd": {"name": "etcd-cluster", "preset": "etcd-3.4", "pre_vote": True, "timeout": "4s"},
    "lease": {"name": "lease", "timeout": "4s"},
    "curator-266": {
        "name": "zookeeper",
        "preset": "curator-5",
        "session_timeout": "4s",
        "tick_time": "266ms",
    },
    "curator-2000": {"name": "zookeeper", "preset": "curator-5", "session_timeout": "4s", "tick_time": "2s"},
}
"""The model of each real system, as the `protocol:` section of a scenario."""

FAULTS = (
    "crashed-leader",
    "high-latency",
    "partitioned-leader",
    "partitioned-with-drift",
    "paused-leader",
    "server-down",
)
"""The scenarios of the demo."""

Row = Mapping[str, str]


@dataclass(frozen=True, slots=True)
class Case:
    """One of the demo's scenarios on one real system."""

    system: str
    fault: str

    def __str__(self) -> str:
        return f"{self.system} {self.fault}"


def list_cases() -> list[Case]:
    """Return the combinations that can be measured."""
    cases = []
    for system in PROTOCOLS:
        for fault in FAULTS:
            cases.append(Case(system, fault))
    # Go reads the clock without the C library, so slow_clock.c cannot slow etcd down.
    cases.remove(Case("etcd", "partitioned-with-drift"))
    return cases


def read_table(path: Path) -> dict[Case, list[Row]]:
    """Return the rows of each case, without trials in which the system was unhealthy before the fault."""
    table: dict[Case, list[Row]] = {}
    with path.open(encoding="utf-8", newline="") as file:
        for row in csv.DictReader(file):
            if row.get("healthy_before") != "0":
                table.setdefault(Case(row["system"], row["fault"]), []).append(row)
    return table


def read_column(rows: Sequence[Row], name: str) -> list[float]:
    """Return a number from each row. A time is infinite if its event never happened."""
    return [float(row[name] or "inf") for row in rows]


@dataclass(frozen=True, slots=True)
class Summary:
    """The mean availability (0 to 1) and the median times of some trials or simulated runs."""

    availability: float
    election_s: float
    overlap_s: float


def summarise(rows: Sequence[Row]) -> Summary:
    return Summary(
        availability=mean(read_column(rows, "availability")),
        election_s=median(read_column(rows, "election")),
        overlap_s=median(read_column(rows, "overlap")),
    )
