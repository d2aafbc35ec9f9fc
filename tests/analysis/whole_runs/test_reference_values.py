"""Election time, downtime and split brain have the values that a separate implementation computed.

The table of scenarios and values is tests/data/reference_values.yaml.
"""

from collections import defaultdict
from statistics import median_low

import pytest

from analysis.measures.columns import Row
from analysis.summary.summary import Summary
from leadersim._addons.hosted import patroni
from tests.support.reference_values import CASES, Written, p50, swept

pytestmark = pytest.mark.slow

PER_RUN = {
    "downtime": "downtime",
    "split_brain": "split_brain_time",
    "stale_leader": "stale_leader_time",
    "rejected_writes": "rejected_writes",
    "stale_writes": "stale_writes",
    "lost_writes": "lost_writes",
}
"""The metric behind each key of `per_run`."""


def changes_by_fault(summary: Summary) -> list[Written]:
    """Return the leader changes of a sweep in the form of the table."""
    groups: defaultdict[tuple[int | None, bool, bool], list[Row]] = defaultdict(list)
    for row in summary.rows("leader_changes"):
        groups[row["fault"], row["planned"], row["from_last_contact"]].append(row)
    entries = []
    for (fault, planned, from_last_contact), rows in sorted(groups.items(), key=str):
        entry: Written = {"fault": fault, "count": len(rows)}
        if planned:
            entry["planned"] = True
        if from_last_contact:
            entry["from_last_contact"] = True
        for name in ("election", "election_at_least", "blocked", "failover", "failover_at_least"):
            column = name.replace("_at", "_time_at") if name.endswith("_at_least") else f"{name}_time"
            if values := [row[column] for row in rows if row[column] is not None]:
                entry[name] = p50(values)
        if entry.get("blocked") == 0:
            del entry["blocked"]
        if fault is None:
            entry["downtime"] = p50(row["downtime"] for row in rows)
        entries.append(entry)
    return entries


@pytest.mark.parametrize("name", CASES)
def test_each_case_has_its_expected_leader_changes_and_figures(name: str) -> None:
    """The number of changes, their faults and their times, and the figures of a run."""
    case = CASES[name]
    if name.startswith("patroni") and not patroni.is_installed():
        pytest.skip("Patroni is not installed")
    summary = swept(case["scenario"], case.get("seeds", 10))
    expected = {"split_brain": 0} | case["per_run"]

    found = {key: p50(summary.values(PER_RUN[key]).values()) for key in expected.keys() & PER_RUN.keys()}
    found["availability_percent"] = round(100 * median_low(summary.values("availability").values()), 1)

    assert {"changes": changes_by_fault(summary)} | found == {"changes": case["changes"]} | expected
