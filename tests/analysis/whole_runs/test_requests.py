"""Which requests count in the metrics of writes."""

from pathlib import Path

import pytest

import leadersim
from tests.support.files import write_scenario
from tests.support.lease_lines import FENCED
from tests.support.runs import run_without_warm_up
from tests.support.short_scenarios import lease_scenario, run_with_short_timeout

SENTINEL = {"name": "redis-sentinel", "down_after_milliseconds": "5s"}
CUT_OFF = {"partition": [["leader"], ["others"]]}


def test_writes_that_are_lost_during_the_extension_are_not_failures_of_earlier_requests() -> None:
    """The partition begins 1 s before the end, and the replica is promoted about 6 s later."""
    workload = {"name": "database-primary", "rate": "10/s", "arrival": "steady"}
    metrics = run_without_warm_up(SENTINEL, "20s", {"at": "19s", **CUT_OFF}, workload=workload).metrics

    assert (metrics["lost_writes"] or 0) >= 50
    assert metrics["failed_writes"] == pytest.approx(1 / 20, abs=0.01)


def test_reads_have_no_part_in_the_figures_of_writes() -> None:
    protocol = "raft, voter_stickiness: true, reads: lease"
    keys = "network: {latency: 10ms}, workload: {name: database-primary, rate: 5/s, reads: 80%}"
    metrics = run_with_short_timeout(protocol, keys + ", client_timeout: 30ms").metrics

    assert metrics["latency.p50"] == 4 * 0.01  # a read crosses two links
    assert metrics["failed_writes"] == 1


def test_the_extension_adds_the_leader_changes_of_a_fault_but_no_writes() -> None:
    """Without Pre-Vote, the follower deposes the leader when it returns, 5 s after the duration."""
    faults = "faults: [{at: 10s, isolate: a follower, for: 15s}]"
    metrics = leadersim.run(lease_scenario("protocol: {name: raft, timeout: 1s}", FENCED, faults)).metrics

    assert (metrics["leader_changes"], metrics["outages"], metrics["downtime"]) == (1, 1, 0)
    assert metrics["accepted_writes"] == 2 * 20


@pytest.mark.slow
def test_requests_before_the_first_leader_have_not_failed(tmp_path: Path) -> None:
    """Like downtime, they count from the first leader on, which takes at least 3 s here."""
    protocol = "{name: raft, election_timeout: [3s, 4s]}"
    file = write_scenario(
        tmp_path, f"duration: 8s\nprotocol: {protocol}\nworkload: {{name: database-primary}}"
    )

    assert leadersim.run(file).metrics["failed_writes"] == 0
