"""One fault has the same meaning under every protocol, or the run says that it had no effect."""

from typing import Any

import pytest

import leadersim
from sim.trace.records import Crashed
from tests.support.runs import run
from tests.support.verdicts import list_reasons

RAFT, LEASE = {"name": "raft", "nodes": 3}, {"name": "lock-server", "ttl": "4s"}


def run_faults_in_turn(protocol: object, *faults: dict[str, Any]) -> leadersim.Result:
    """Run 8 s, with one fault each second from 2 s on, unless it has a trigger."""
    timed = [fault if "when" in fault else {"at": f"{at}s", **fault} for at, fault in enumerate(faults, 2)]
    has_trigger = any("when" in fault for fault in faults)
    return run(protocol, "8s", *timed, warm_up="0s" if has_trigger else "auto")


@pytest.mark.parametrize("protocol", [LEASE, "redis-sentinel"])
def test_servers_without_an_election_have_a_service_leader(protocol: object) -> None:
    result = run_faults_in_turn(protocol, {"crash": "service leader", "for": "1s"})

    assert [record.node for record in result.records if type(record) is Crashed] == ["s1"]


def test_the_election_of_rafts_leader_is_that_of_its_service_leader() -> None:
    result = run_faults_in_turn(
        RAFT, {"when": {"event": "service_leader_elected"}, "delay": "1s", "crash": "that node"}
    )

    assert result.metrics["leader_changes"] == 1


@pytest.mark.parametrize("protocol", [RAFT, LEASE])
@pytest.mark.parametrize(
    "sides", [["leader", "servers"], ["all", "leader"], ["minority with the leader", "majority"]]
)
def test_these_partitions_depose_any_leader(protocol: object, sides: list[str]) -> None:
    result = run_faults_in_turn(protocol, {"partition": sides})

    assert result.metrics["leader_changes"] == 1
    assert result.status == "pass"


@pytest.mark.parametrize(
    ("protocol", "faults", "is_idle"),
    [
        (LEASE, [{"partition": ["leader", "followers"]}], True),
        (LEASE, [{"crash": "minority"}], True),
        (LEASE, [{"disk": {"of": "leader", "stall": True}, "for": "1s"}], True),
        (LEASE, [{"disk": {"of": "all", "stall": True}, "for": "1s"}], False),
        (LEASE, [{"partition": ["majority", "minority"]}], True),
        (RAFT, [{"partition": ["majority", "minority"]}], False),
        (LEASE, [{"bridge": "a follower"}], True),
        (RAFT, [{"partition": ["contenders", "servers"]}], True),
        (RAFT, [{"crash": "leader"}, {"restart": "leader"}], True),
        (RAFT, [{"crash": "leader"}, {"restart": "followers"}], False),
        (RAFT, [{"partition": ["a follower", "another follower"]}], False),
        (RAFT, [{"isolate": "n1", "for": "2s"}, {"partition": ["n1", "n2"]}], False),
        ("redis-sentinel", [{"partition": ["leader", "followers"]}], False),  # it stops the replication
    ],
)
def test_a_fault_that_touches_nothing_keeps_a_run_from_passing(
    protocol: object, faults: list[dict[str, Any]], is_idle: bool
) -> None:
    assert ("fault-without-effect" in list_reasons(run_faults_in_turn(protocol, *faults).verdict)) == is_idle
