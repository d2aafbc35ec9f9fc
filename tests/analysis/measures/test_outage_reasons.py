"""An outage names what kept clients from being served. Each value follows from the scenario's fault."""

from typing import Any

import pytest

import leadersim
from analysis.measures.outage_reasons import OutageReason
from protocols.api import SECOND
from tests.support.answers import main_table
from tests.support.runs import run_without_warm_up

RAFT = {"name": "raft", "nodes": 3}
LOCK = {"name": "lock-server", "nodes": 2, "ttl": "3s"}
STORE = {"name": "external-store", "rate": "20/s"}
CLIENTS = {"name": "database-primary", "rate": "20/s", "arrival": "steady"}


def run_with_faults_at_4_s(
    protocol: dict[str, Any], workload: dict[str, Any] | None, *faults: dict[str, Any]
) -> leadersim.Result:
    """Return a run of 16 s in which the faults strike at 4 s."""
    keys: dict[str, Any] = {"network": {"latency": "1ms"}}
    if workload:
        keys["workload"] = workload
    timed = [{"at": "4s", **fault} for fault in faults]
    return run_without_warm_up(protocol, "16s", *timed, **keys)


@pytest.mark.parametrize(
    (
        "protocol",
        "workload",
        "fault",
        "reason",
    ),
    [
        (
            RAFT,
            None,
            {"crash": "followers", "for": "6s"},
            OutageReason.NO_QUORUM,
        ),
        (
            RAFT,
            None,
            {"partition": [["n1"], ["n2"], ["n3"]], "for": "6s"},
            OutageReason.NO_QUORUM,
        ),
        (
            LOCK,
            None,
            {"crash": "contenders", "for": "6s"},
            OutageReason.NO_CANDIDATE,
        ),
        (
            RAFT,
            CLIENTS,
            {"isolate": "clients", "for": "6s"},
            OutageReason.UNREACHABLE,
        ),
        (
            LOCK,
            STORE,
            {"isolate": "r1", "for": "6s"},
            OutageReason.NO_STORE,
        ),
    ],
)
def test_a_reason_lasts_as_long_as_its_fault(
    protocol: dict[str, Any], workload: Any, fault: dict[str, Any], reason: OutageReason
) -> None:
    """The election that may follow it is downtime too, but no part of the reason."""
    result = run_with_faults_at_4_s(protocol, workload, fault)
    outage, *_ = result.metrics.facts.outages

    assert (outage.reason, outage.reason_downtime_ns) == (reason, 6 * SECOND)
    assert outage.downtime_ns >= outage.reason_downtime_ns
    assert any(line.startswith("nearly all") for _, line in main_table(result._summary).rows)


def test_a_lock_server_that_is_down_is_no_lost_quorum() -> None:
    """The holder serves until its lease of 3 s ends. It renewed that up to 1 s before the crash."""
    (outage,) = run_with_faults_at_4_s(LOCK, None, {"crash": "servers", "for": "6s"}).metrics.facts.outages

    assert outage.reason is OutageReason.NO_ELECTION
    assert 3 * SECOND <= outage.reason_downtime_ns <= 4.1 * SECOND
    assert outage.reason_downtime_ns == 10 * SECOND - outage.from_ns


def test_clients_that_do_not_reach_the_leader_count_by_their_share() -> None:
    """One of four clients is cut off for 6 s."""
    (outage,) = run_with_faults_at_4_s(
        RAFT, CLIENTS | {"clients": 4}, {"isolate": "c1", "for": "6s"}
    ).metrics.facts.outages

    assert (outage.reason, outage.reason_downtime_ns) == (OutageReason.UNREACHABLE, 1.5 * SECOND)


def test_a_leader_whose_disk_stalls_is_not_called_absent() -> None:
    """It stalls with its next write, which comes within 50 ms, and leads until the others replace it."""
    facts = run_with_faults_at_4_s(
        RAFT, CLIENTS, {"disk": {"of": "leader", "stall": True}, "for": "6s"}
    ).metrics.facts
    (outage,), (change,) = facts.outages, facts.leader_changes

    assert outage.reason is OutageReason.STALLED
    assert change.new is not None
    assert outage.reason_downtime_ns == pytest.approx(change.new.since_ns - 4 * SECOND, abs=0.05 * SECOND)


@pytest.mark.parametrize(
    "fault", [{"crash": "leader"}, {"isolate": "leader"}, {"pause": "leader", "for": "6s"}]
)
@pytest.mark.parametrize(("protocol", "workload"), [(RAFT, CLIENTS), (LOCK, STORE), (LOCK, None)])
def test_an_ordinary_failover_has_no_reason(protocol: Any, workload: Any, fault: dict[str, Any]) -> None:
    """The others can elect a successor, and merely wait for their timeout."""
    outage, *_ = run_with_faults_at_4_s(protocol, workload, fault).metrics.facts.outages

    assert (outage.reason, outage.reason_downtime_ns) == (None, 0)


def test_an_outage_with_two_reasons_shows_both() -> None:
    """The only server is down from 4 s to 10 s, and both contenders from 9 s to 13 s."""
    result = run_with_faults_at_4_s(
        LOCK,
        None,
        {"crash": "servers", "for": "6s"},
        {"at": "9s", "crash": ["n1", "n2"], "for": "4s"},
    )
    (outage,) = result.metrics.facts.outages

    assert [reason for reason, _ in outage.main_parts] == [
        OutageReason.NO_CANDIDATE,
        OutageReason.NO_ELECTION,
    ]
    assert outage.reason_downtime_ns == 4 * SECOND
    assert result._summary.values(OutageReason.NO_ELECTION.column) == {
        1: (9 * SECOND - outage.from_ns) / SECOND
    }
