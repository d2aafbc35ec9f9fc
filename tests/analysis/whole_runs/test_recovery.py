"""When a cluster counts as recovered, and what a result says if it has not recovered."""

from typing import Any

import pytest

import leadersim
from tests.support.result_cases import MEASURES, run_case
from tests.support.short_scenarios import list_codes, run_raft
from tests.support.verdicts import list_reasons

DATABASE = "workload: {name: database-primary, rate: 20/s}"


@pytest.mark.slow
@pytest.mark.parametrize("overrides", [{}, {"protocol.quorum": 2, "liveness.crash": ["n1", "s1", "s2"]}])
def test_too_few_sentinels_for_a_failover_violate_nothing(overrides: dict[str, Any]) -> None:
    result = run_case("sentinel-quorum-out-of-reach", {"protocol.failover_timeout": "30s", **overrides})

    assert not result.violations
    assert result.verdict.status == "inconclusive"


def test_cluster_whose_requests_keep_failing_has_not_recovered() -> None:
    verdict = leadersim.run(MEASURES / "outage-never-ends-passes.yaml").verdict

    assert verdict.status == "inconclusive"
    assert list_reasons(verdict) == ("not-recovered",)


def test_client_behind_a_lasting_partition_is_only_named() -> None:
    summary = run_raft(DATABASE, "faults: [{at: 5s, isolate: c1}]")._summary

    assert summary.status == "pass"
    assert summary.main_finding is not None
    assert summary.main_finding.code == "clients-cut-off"


def test_quorum_that_has_returned_is_no_reason_for_the_end() -> None:
    crash, latency = (
        "{at: 2s, crash: [leader, n1, n2], for: 1s}",
        "{at: 2s, degrade: {latency: 60s}, for: 1h}",
    )
    codes = list_codes(run_raft("protocol: {name: raft, nodes: 4}", f"faults: [{crash}, {latency}]"))

    assert "not-recovered" in codes
    assert "quorum-lost" not in codes


@pytest.mark.slow
def test_a_server_that_never_campaigns_may_have_the_only_complete_log() -> None:
    """n3 misses the entry of the second term. So n2 refuses it its vote, and cannot stand itself."""
    faults = [
        {"at": "1s", "crash": "n3", "for": "2s"},
        {"at": "1.5s", "crash": "n1", "for": "100ms"},
        {"at": "2.9s", "crash": "n1"},
    ]
    protocol = {"name": "raft", "nodes": 3, "priorities": "2 0 1"}
    result = leadersim.run({"duration": "7s", "protocol": protocol, "faults": faults})

    assert (result.metrics["not_recovered"], result.metrics["recovery_timeouts"]) == (1, 0)


@pytest.mark.slow
def test_servers_that_never_campaign_are_why_there_is_no_leader() -> None:
    """Two of three Raft servers are a majority, but neither may stand for election."""
    protocol = {"name": "raft", "nodes": 3, "priorities": "1 0 0"}
    result = leadersim.run({"duration": "2s", "protocol": protocol, "faults": [{"at": "1s", "crash": "n1"}]})

    (finding,) = (each for each in result.findings if each.code == "failover-impossible")
    assert "priority 0: n2, n3" in finding.text
    assert result.metrics["recovery_timeouts"] == 0
