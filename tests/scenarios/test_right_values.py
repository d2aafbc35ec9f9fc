"""Election time, downtime and split brain have the right values, and the commands conclude rightly.

The table of scenarios and values is tests/data/reference_values.yaml.
"""

from __future__ import annotations

from collections import defaultdict
from pathlib import Path
from statistics import fmean, median_low

import pytest
import yaml

import leadersim
from analysis.measures.columns import Row
from leadersim import Summary
from leadersim._addons.hosted import patroni
from leadersim._cli.output.console import Exit
from protocols.api import MS, SECOND
from tests.support.reference_values import CASES, Written, completed, load_completed, p50, swept
from tests.support.screens import command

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


def saved(written: Written, folder: Path) -> Path:
    """Write a scenario to a file, for the command line."""
    path = folder / "scenario.yaml"
    path.write_text(yaml.safe_dump(completed(written), sort_keys=False), "utf-8")
    return path


# The table ------------------------------------------------------------------------------------------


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


def test_stop_that_takes_the_successors_quorum_away_is_a_failure() -> None:
    """One member is still down after a crash when the leader hands over and exits."""
    faults = [{"at": "8s", "crash": "a follower", "restart_after": "5s"}, {"at": "10s", "stop": "leader"}]
    result = leadersim.run(load_completed({"duration": "20s", "protocol": "etcd-cluster", "faults": faults}))
    handover, failure = result.metrics.facts.leader_changes

    assert handover.planned is True
    assert failure.planned is False
    assert handover.fault == failure.fault
    assert failure.old == handover.new
    assert failure.blocked_ns == pytest.approx(3 * SECOND, abs=20 * MS)


def test_partitioned_raft_leader_has_the_same_election_time_at_any_write_rate() -> None:
    """Raft cannot elect in less than its timeout of 150 ms minus a heartbeat of 50 ms."""
    written = CASES["raft-store-fenced"]["scenario"]
    sparse, dense = (
        swept(written | {"workload": written["workload"] | {"rate": rate}}, 5).values("election_time")
        for rate in ("2/s", "200/s")
    )

    assert len(sparse) == 5
    assert min(sparse.values()) > 0.1
    assert dense == sparse


def test_slow_clock_of_a_partitioned_holder_keeps_the_election_time() -> None:
    """The server's clock ends the lease. Availability rises only because both leaders serve."""
    written = CASES["holder-slow-clock"]["scenario"]
    clock, partition = written["faults"]
    healthy = swept(written | {"faults": [clock | {"clock": {"of": "leader", "rate": "0%"}}, partition]}, 10)
    slow = swept(written, 10)

    # The lease of 6 s was last renewed up to a third of it earlier, and a waiter polls once a second.
    for summary in (healthy, slow):
        assert [4 < value < 7.1 for value in summary.values("election_time").values()] == [True] * 10
    assert (healthy.runs_with("downtime"), healthy.runs_with("split_brain_time")) == (10, 0)
    assert (slow.runs_with("downtime"), slow.runs_with("split_brain_time")) == (0, 10)


def test_quiet_database_fails_over_as_fast_as_a_busy_one() -> None:
    """A ready leader is effective before a client calls."""
    written = CASES["quiet-database"]["scenario"]
    quiet = swept(written, 5)
    busy = swept(written | {"workload": written["workload"] | {"rate": "2/s"}}, 5)

    assert len(quiet.values("failover_time")) == 5
    assert quiet.values("failover_time") == busy.values("failover_time")


def test_split_brain_of_a_restarted_master_is_blamed_on_its_crash() -> None:
    """The run fails although no write is lost after the restart."""
    result = leadersim.run(load_completed(CASES["sentinel-restart"]["scenario"]))

    assert result.verdict.status == "fail"
    assert result.split_brain["fault"].tolist() == [0]


# An isolated holder of a lease ----------------------------------------------------------------------

ISOLATED = {
    "duration": "2min",
    "protocol": {"name": "kubernetes", "nodes": 3},
    "faults": [{"at": "30s..35s", "isolate": "leader", "for": "60s"}],
}


def test_compare_measures_an_isolated_holder_by_the_wait_for_its_successor() -> None:
    """A node that reaches nobody cannot serve, so a long lease is not an advantage."""
    protocols = ["kubernetes", "zookeeper", "lease", "lock-server"]
    sweep = leadersim.compare(load_completed(ISOLATED), protocols, seeds=10, jobs=1)
    by_protocol = {summary.protocol: summary for summary in sweep.summaries}

    # ZooKeeper's session lasts 10 s, Kubernetes' lease 15 s, and the others 30 s.
    assert sweep.configurations.set_index("protocol")["downtime"].idxmin() == "zookeeper"
    assert round(fmean(by_protocol["lock-server"].values("downtime").values()), 1) == 26.2
    assert p50(swept(ISOLATED, 20).values("failover_time").values()) == 17.1


def test_compare_charges_a_long_lease_in_full() -> None:
    """The successor waits for two thirds to all of the TTL, and for up to one poll of a second."""
    written = ISOLATED | {"protocol": "lock-server"}
    sweep = leadersim.compare(load_completed(written), vary={"protocol.ttl": ["60s", "6s"]}, seeds=20, jobs=1)

    for summary, ttl_s in zip(sweep.summaries, (60, 6), strict=True):
        downtimes = summary.values("downtime").values()
        assert 2 / 3 * ttl_s - 0.1 < min(downtimes) <= max(downtimes) < ttl_s + 1.1


# Random faults --------------------------------------------------------------------------------------

RANDOM = {
    "duration": "5min",
    "protocol": {"name": "kubernetes", "nodes": 3},
    "workload": {"name": "external-store", "rate": "2/s", "fenced": True},
    "faults": [
        {"rate": "1/min", "crash": "a contender", "restart_after": "10s"},
        {"rate": "30/h", "isolate": "a contender", "for": "20s"},
        {"rate": "30/h", "pause": "leader", "for": "5s"},
    ],
}


def runs_that_a_fault_missed(summary: Summary) -> set[int]:
    """Return the seeds in which some fault struck, but never hit a node."""
    return {row["seed"] for row in summary.rows("faults") if row["occurrences"] and not row["hits"]}


def test_random_fault_that_finds_no_leader_in_a_few_runs_is_a_valid_sample() -> None:
    sweep = leadersim.compare(load_completed(RANDOM), ["kubernetes", "lock-server"], seeds=30, jobs=1)

    assert runs_that_a_fault_missed(sweep.summaries[0])
    assert [summary.status for summary in sweep.summaries] == ["pass", "pass"]
    assert sweep.summary.status == "pass"


def test_random_faults_cost_raft_less_than_a_lease() -> None:
    """Raft elects within a second, and Kubernetes' lease lasts 15 s. Some runs end in an outage."""
    raft = {"name": "raft", "check_quorum": True, "leader_lease_timeout": "120ms"}  # against split brain
    sweep = leadersim.compare(
        load_completed(RANDOM), {"kubernetes": "kubernetes", "raft": raft}, seeds=5, jobs=1
    )

    assert sweep.configurations.set_index("protocol")["downtime"].idxmin() == "raft"
    assert sweep.summary.status == "pass"


def test_random_fault_that_never_hits_is_inconclusive(tmp_path: Path) -> None:
    """The fault strikes only while every contender is down."""
    faults = [
        {"at": "10s", "crash": "contenders", "restart_after": "60s"},
        {"rate": "1/s", "from": "11s", "until": "20s", "pause": "leader", "for": "1s"},
    ]
    written = {"duration": "2min", "protocol": "kubernetes", "faults": faults}
    path = saved(written, tmp_path)

    assert runs_that_a_fault_missed(swept(written, 3)) == {0, 1, 2}
    assert command("run", path, "--seeds", 3).code is Exit.INCONCLUSIVE
    assert command("run", path, "--seed", 0).code is Exit.INCONCLUSIVE


# Percentiles ----------------------------------------------------------------------------------------


def times_after(summary: Summary, fault: int, column: str = "election_time") -> list[float]:
    """Return one time of each change after a fault, in ascending order."""
    return sorted(row[column] for row in summary.rows("leader_changes") if row["fault"] == fault)


def measured(summary: Summary) -> dict[str, float | None]:
    """Return the value that each expectation on a percentile was checked against."""
    return {check.name: check.observed for check in summary._checks if check.kind == "expect"}


def test_expected_percentile_is_over_changes_and_the_largest_of_any_fault() -> None:
    """ZooKeeper notices a crash at once, but a power failure only after `syncLimit` ticks, which is 10 s."""
    faults = [
        {"every": "30s", "crash": "leader", "restart_after": "2s"},
        {"at": "10s", "power_off": "leader", "restart_after": "15s"},
        {"at": "50s", "crash": "a follower", "restart_after": "2s"},
    ]
    written = {"duration": "100s", "protocol": "zookeeper-ensemble", "faults": faults}
    summary = swept(written | {"expect": {"election_time.p50": "< 2s"}}, 10)
    crashes, power_failures = times_after(summary, 0), times_after(summary, 1)

    assert median_low(crashes + power_failures) < 2 < median_low(power_failures)
    assert measured(summary) == {"election_time.p50": median_low(power_failures)}
    assert summary.status == "fail"


def test_expected_percentile_is_not_over_the_longest_change_of_each_run() -> None:
    """With five changes in each of 300 runs, the p99 is the 1,485th of 1,500."""
    faults = [{"every": "1500ms", "crash": "leader", "restart_after": "700ms"}]
    expect = {"election_time.p50": "< 1s", "election_time.p99": "< 1s"}
    written = {"duration": "8s", "protocol": {"name": "raft", "nodes": 3}, "faults": faults, "expect": expect}
    summary = swept(written, 300)
    times = times_after(summary, 0)

    assert len(times) == 1500
    assert measured(summary) == {"election_time.p50": times[749], "election_time.p99": times[1484]}
    assert times[749] < median_low(summary.values("election_time").values())


def test_handovers_are_not_pooled_with_failures() -> None:
    """Handovers are more frequent here and take milliseconds, so a pooled median would hide the crash."""
    faults = [
        {"at": "5s", "crash": "leader", "restart_after": "2s"},
        {"every": "10s", "stop": "leader", "restart_after": "2s"},
    ]
    expect = {"failover_time.p50": "> 0.9s", "handover_time.max": "< 0.1s"}
    scenario = {"duration": "42s", "protocol": "etcd-cluster", "faults": faults, "expect": expect}
    summary = swept(scenario | {"accept": ["instant-stop"]}, 10)
    failovers, handovers = (times_after(summary, fault, "failover_time") for fault in (0, 1))

    assert len(failovers) == 10 < len(handovers)
    assert measured(summary) == {"failover_time.p50": failovers[4], "handover_time.max": handovers[-1]}
    assert [(row.fault, row.metric) for row in summary.by_fault if row.metric] == [
        (0, "election_time"),
        (0, "failover_time"),
        (1, "handover_time"),
    ]
    assert summary.status == "pass"
