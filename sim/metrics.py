"""Every number that a run can be judged by: its name in `expect:`, its unit and its meaning.

What people ask for has a short name. Everything else begins with `detail.` and is shown with --verbose.

A metric that had nothing to measure (no client, no loss of a leader) is None. Counts are never None, but for
those of damage, which only the workload that they belong to measures.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal

from sim.workloads.registry import BUILT_IN

DETAIL = "detail."
MetricUnit = Literal["seconds", "fraction", "count", "per_second", "bytes"]


@dataclass(frozen=True, slots=True)
class Metric:
    """Unit and meaning of one metric."""

    unit: MetricUnit
    doc: str


HEADLINES: dict[str, Metric] = {
    "failover_time": Metric(
        "seconds", "the longest time from the last working leader to the next, after a fault or by itself"
    ),
    "election_time": Metric("seconds", "the longest part of such a time until the next leader was elected"),
    "recovery_time": Metric(
        "seconds", "the longest part of such a time in which a majority was up and connected"
    ),
    "handover_time": Metric("seconds", "the longest planned time from the last working leader to the next"),
    "startup_time": Metric("seconds", "time from the start of the run to the first working leader"),
    "downtime": Metric("seconds", "time without a working leader in all, after the first one"),
    "availability": Metric(
        "fraction", "share of the time after the first working leader in which there was one"
    ),
    "leader_changes": Metric("count", "terms led by another node than the term before (the first is none)"),
    "split_brain_time": Metric(
        "seconds",
        "time in which two leaders ran and could both write; writes to a replicated log do not count",
    ),
    "split_brain_incidents": Metric("count", "intervals with two such leaders"),
    "stale_writes": Metric(
        "count",
        "writes that a store accepted from a replaced leader, after its successor wrote or read there",
    ),
    "lost_writes": Metric("count", "confirmed writes that vanished, and logs that differ"),
    "same_term": Metric("count", "terms in which two nodes led, at once or not; always a bug"),
    "failed_writes": Metric("fraction", "share of the clients' commands not confirmed within the bound"),
    "messages_per_second": Metric("per_second", "messages sent per simulated second"),
}
"""What people ask for. They are in `analysis.measures.failovers` and `analysis.measures.availability`,
with all details.

A leader *works* if it runs, leads, has served once, reaches what it needs, and has no write that waits for
longer than the bound.
"""


ELECTED = {
    "elected": "until a running node thought that it leads in a higher term",
    "announced": "until a majority of the contenders knew the new leader",
    "served": "until the new leader committed its first command",
    "answered": "until a client saw the first success of the new leader",
}
"""Where an election can be said to end. It begins with a fault on the leader, or with the run."""
PHASES = {
    "detection": "from the fault to the first candidacy",
    "candidacy": "from the first candidacy to the one that won (failed rounds between them included)",
    "votes": "from the winning candidacy until the winner thought that it leads",
    "first_service": "from there to its first commit",
}
SPLIT_BRAIN = {
    "overlap": "two nodes thought at once that they lead, in different terms; a paused one counts",
    "same_term": "two nodes led in one term, at once or not",
    "stale_write": "a store accepted a write from a replaced leader",
    "lost_write": "a committed or confirmed write was lost or changed",
}
"""The kinds of incidents."""
DAMAGE: dict[str, Metric] = {
    name: Metric("seconds" if "." in name else "count", meaning)
    for harms in BUILT_IN.values()
    for name, meaning in harms.items()
}
"""What two leaders, or none, cost. Each is measured by the workload that has the resource."""
COUNTED = {"stale_writes": "stale_writes", "updates_lost": "lost_writes"}
"""The damage that a short name counts; the others are `detail.anomalies.<name>`."""


def of_damage(name: str) -> str:
    """Return the metric that counts a kind of damage."""
    return COUNTED.get(name, f"{DETAIL}anomalies.{name}")


VIEWS = {
    "system": "no leader worked (the start of the run is one)",
    "leadership": "no running node thought that it leads",
    "client": "the clients' commands were not answered within the bound",
}
"""What can be missing, and for whom."""


def _details() -> dict[str, Metric]:
    found: dict[str, Metric] = {}
    for name, doc in ELECTED.items():
        for end in ("shortest", "longest"):
            found[f"election.{name}.{end}"] = Metric("seconds", f"the {end} time from a fault {doc}")
    for name, doc in PHASES.items():
        found[f"election.{name}"] = Metric("seconds", f"the mean time {doc}")
    found |= {
        "elections": Metric("count", "leader losses (the start of the run is one) that called for a leader"),
        "elections.not_recovered": Metric("count", "of these, without a new leader at the end of the run"),
        "early_faults": Metric("count", "faults that struck before a leader worked (at 0s none does)"),
        "split_votes": Metric("count", "terms with a candidate and no winner"),
        "unforced_changes": Metric("count", "changes of the leader with no fault on the old one"),
        "leaderships": Metric("count", "intervals in which one node led in one term"),
        "highest_term": Metric("count", "the highest term that was led or campaigned for"),
        "overlaps": Metric("count", f"intervals in which {SPLIT_BRAIN['overlap']}"),
        "overlaps.longest": Metric("seconds", "the longest of these intervals"),
        "overlaps.total": Metric("seconds", "the sum of these intervals"),
        "writes.accepted": Metric("count", "writes that stores accepted from leaders"),
        "writes.refused": Metric("count", "writes that fenced stores refused"),
        "anomalies": Metric("count", "harms of all kinds that the workload counts at its resource"),
    }
    found |= {f"anomalies.{name}": metric for name, metric in DAMAGE.items() if name not in COUNTED}
    for view, doc in VIEWS.items():
        found |= {
            f"outages.{view}": Metric("count", f"intervals in which {doc}"),
            f"outages.{view}.longest": Metric("seconds", "the longest of these intervals"),
            f"outages.{view}.total": Metric("seconds", "the sum of these intervals"),
        }
    found |= {
        "outages.with_majority": Metric(
            "seconds", "time without a working leader in which a majority was up and connected"
        ),
        "outages.no_majority": Metric("seconds", "the rest of that time"),
        "operations": Metric("count", "client commands that ended"),
        "operations.ok": Metric("count", "of these, done"),
        "operations.fail": Metric("count", "of these, certainly not done"),
        "operations.info": Metric("count", "of these, unknown whether done (also those open at the end)"),
        "operations.attempts": Metric("count", "requests sent, retries included"),
        "latency.p50": Metric("seconds", "median time from a client's command to its success"),
        "latency.p99": Metric("seconds", "its 99th percentile"),
        "latency.longest": Metric("seconds", "its longest"),
        "messages": Metric("count", "messages sent"),
        "bytes": Metric(
            "bytes", "bytes sent, by the protocol's own estimate (at trace level digest only if asked for)"
        ),
        "disk_syncs": Metric("count", "disk synchronisations"),
        "violations": Metric("count", "violations of properties while the protocol's assumptions held"),
        "violations.assumptions_broken": Metric("count", "violations after an assumption was broken"),
    }
    return found


METRICS: dict[str, Metric] = HEADLINES | {DETAIL + name: metric for name, metric in _details().items()}
VIOLATION_PREFIX = "detail.violations."
"""`detail.violations.<property>` counts one property's violations, for every invariant there is."""
