"""A node restarts with an empty disk: what is lost, how each product rejoins, and who is blamed."""

from typing import Any

import pytest

import leadersim
from leadersim._run.loading import from_dict
from protocols import registry
from protocols.api import SECOND
from protocols.products.hashicorp.autopilot import AUTOPILOT_INTERVAL, STABILIZATION_TIME
from sim.errors import UserError
from sim.trace.records import BecameLeader, MembersChanged, Operation, Started, StateLost, Violated
from tests.support.faults import at, of, scenario, times_ms, world
from tests.support.verdicts import list_failed_properties

WRITES = {"name": "database-primary", "rate": "5/s", "reads": "0%"}
ALL_WIPED = [{"at": "3s", "wipe": "servers", "for": "1s"}]
# n1 and n2 commit without n3. Then n2 forgets that, and elects n3 while n1 is down.
FORGOTTEN_COMMITS = [
    {"at": "0s", "isolate": "n3", "for": "3s"},
    {"at": "3s", "crash": "n1"},
    {"at": "3s", "wipe": "n2", "for": "100ms"},
]


def run_small_world(faults: list[dict[str, Any]], **parts: Any) -> leadersim.Result:
    return leadersim.run(from_dict(scenario(faults, **parts)), seed=1, trace="summary")


def codes(result: leadersim.Result) -> set[str]:
    return {finding.code for finding in result.findings}


def test_the_process_ends_and_the_disk_is_empty() -> None:
    cluster = world([{"at": "1s", "wipe": "n1", "for": "500ms"}])

    assert at(cluster, 999).durable_vote("n1") != (0, None)
    assert at(cluster, 1001).durable_vote("n1") == (0, None)
    assert not cluster.nodes["n1"].up
    assert at(cluster, 1501).nodes["n1"].up
    assert [record.nodes for record in of(cluster, StateLost)] == [("n1",)]


def test_a_node_that_is_down_restarts_when_the_earlier_fault_says() -> None:
    faults = [{"at": "1s", "stop": "n1", "for": "2s"}, {"at": "2s", "wipe": "n1"}]

    assert times_ms(at(world(faults), 3001), Started)[3:] == [3000]


@pytest.mark.parametrize("target", ["leader", "n1", "a follower"])
def test_nodes_that_store_nothing_are_refused(target: str) -> None:
    with pytest.raises(UserError, match="store nothing"):
        from_dict(scenario([{"at": "1s", "wipe": target}], protocol="lease"))


def test_the_store_of_a_workload_is_refused() -> None:
    with pytest.raises(UserError, match="belongs to the workload"):
        run_small_world([{"at": "1s", "wipe": "r1"}], workload="external-store")


# Rejoining ------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    "name", ["raft", "hashicorp-raft", "nomad-cluster", "vault-cluster", "zookeeper-ensemble"]
)
def test_a_follower_gets_the_log_again_from_the_same_leader(name: str) -> None:
    faults = [{"at": "20s", "wipe": "a follower", "for": "100ms"}]
    cluster = world(
        faults, protocol={"name": name, "nodes": 3}, duration="40s", workload=WRITES | {"rate": "1/s"}
    )
    leader = at(cluster, 19_999).leader()
    assert leader is not None
    before = cluster.durable_log(leader)
    assert before is not None
    last_index = before.last_index

    at(cluster, 35_000)
    logs = [cluster.durable_log(node) for node in cluster.servers]

    assert cluster.leader() == leader
    assert all(log is not None and log.last_index >= last_index > 1 for log in logs)


@pytest.mark.parametrize(
    ("name", "wiped", "has_leader"),
    [
        ("hashicorp-raft", "followers", True),  # an empty server votes
        ("hashicorp-raft", "servers", False),  # but does not campaign
        ("consul-cluster", "servers", True),  # bootstrap_expect forms a new cluster
        ("vault-cluster", "followers", False),  # a sealed server does not vote
    ],
)
def test_empty_servers_of_hashicorp(name: str, wiped: str, has_leader: bool) -> None:
    cluster = world([{"at": "20s", "wipe": wiped, "for": "1s"}], protocol=name, duration="70s")

    assert (at(cluster, 69_000).leader() is not None) == has_leader


def test_an_empty_server_of_consul_has_no_vote_until_it_is_stable() -> None:
    """It has a new ID. In Consul 1.7.3 it lost its vote after 0.6 s, and had it again after 14 s."""
    faults = [{"at": "20s", "wipe": "a follower", "for": "1s"}]

    *_, demoted, promoted = of(
        at(world(faults, protocol="consul-cluster", duration="1min"), 50_000), MembersChanged
    )

    assert (len(demoted.voters), len(promoted.voters)) == (2, 3)
    assert STABILIZATION_TIME < promoted.at_ns - demoted.at_ns < STABILIZATION_TIME + 2 * AUTOPILOT_INTERVAL


def test_a_new_leader_lets_an_empty_member_of_etcd_rejoin() -> None:
    faults = [
        {"at": "5s", "wipe": "a follower"},
        {"at": "6s", "transfer": "leader"},
        {"at": "8s", "restart": "all"},
    ]
    cluster = at(world(faults, protocol={"name": "etcd-cluster", "initial_cluster_state": "existing"}), 9999)

    assert all((log := cluster.log(node)) is not None and log.last_index for node in cluster.servers)


@pytest.mark.slow
@pytest.mark.parametrize("name", [name for name in registry.BUILT_IN if not registry.is_hosted(name)])
@pytest.mark.parametrize("target", ["a server", "servers"])
def test_no_protocol_is_blamed_or_raises(name: str, target: str) -> None:
    faults = [{"at": "20s", "wipe": target, "for": "2s"}]
    # With this recipe, each put triggers the next one, so only the latency limits the cost of a run.
    keys = {"network": {"latency": "40ms"}} if name == "etcd-naive-key-per-node" else {}

    result = run_small_world(faults, protocol=name, duration="60s", **keys)

    blamed = [
        record for record in result.records if type(record) is Violated and not record.broken_assumption
    ]
    # A deliberately unsafe recipe has two leaders without any fault, and again whenever a node rejoins.
    own_bugs = {violation.property for violation in blamed if violation.at_ns <= 20 * SECOND}
    assert {violation.property for violation in blamed} == own_bugs
    assert not own_bugs or "naive" in name
    assert "recovery-overdue" not in codes(result)


# Harm and blame -------------------------------------------------------------------------------------


def test_one_wiped_follower_does_no_harm() -> None:
    result = run_small_world([{"at": "3s", "wipe": "a follower", "for": "1s"}], workload=WRITES)

    assert (result.status, result.metrics["lost_writes"]) == ("pass", 0)
    assert "state-lost" not in codes(result)


def test_a_lost_commit_is_unsafe_but_no_bug() -> None:
    result = run_small_world(FORGOTTEN_COMMITS, workload=WRITES)

    assert result.status == "fail"
    assert codes(result) >= {"lost-write", "lost-commit", "state-lost"}
    assert "invariant-violated" not in codes(result)


def test_a_scenario_can_demand_that_lost_state_does_no_harm() -> None:
    result = run_small_world(FORGOTTEN_COMMITS, workload=WRITES, must_tolerate={"lost_state": True})

    assert "invariant-violated" in codes(result)
    assert not codes(result) & {"lost-commit", "state-lost"}


@pytest.mark.parametrize("name", ["raft", "etcd-cluster", "zookeeper-ensemble"])
def test_all_writes_that_were_acknowledged_before_all_disks_were_wiped_are_lost(name: str) -> None:
    result = run_small_world(ALL_WIPED, protocol={"name": name, "nodes": 3}, workload=WRITES)

    operations = [record for record in result.details if type(record) is Operation]
    acknowledged = [each for each in operations if each.outcome == "ok" and each.completed_at_ns < 3 * SECOND]
    assert result.metrics["lost_writes"] == len(acknowledged) > 0


def test_a_leader_whose_term_has_started_again_serves() -> None:
    faults = [{"at": "1s", "crash": "leader", "for": "1s"}, *ALL_WIPED]

    result = run_small_world(faults, workload=WRITES)

    assert not result.metrics["not_recovered"]
    assert (result.metrics["downtime"] or 0) < 1 + 2 * 0.6  # the second without servers, and two elections


@pytest.mark.parametrize("fenced", [False, True])
def test_a_new_leader_with_a_lower_token_is_not_stale(fenced: bool) -> None:
    """Only a store that has seen the old tokens minds: it rejects the rightful leader."""
    faults = [
        {"at": "1s", "crash": "leader", "for": "20s"},
        {"at": "30s", "crash": "contenders", "for": "2s"},
        {"at": "30s", "wipe": "servers", "for": "1s"},
    ]
    workload = {"name": "external-store", "fenced": fenced, "rate": "2/s"}

    result = run_small_world(faults, protocol="lease", duration="40s", workload=workload)

    assert list(result.leaderships["term"])[:3] == [1, 2, 1]
    assert result.metrics["stale_writes"] == 0
    assert (result.metrics["rejected_writes"] or 0) <= 2 * 10 * fenced, "not those of the extended run"
    assert ("tokens-started-again" in codes(result)) == fenced


@pytest.mark.parametrize("harmless", [{"delete_lock": "a follower"}, {"wipe": "a server", "for": "1s"}])
def test_what_a_loss_cannot_cause_still_counts(harmless: dict[str, str]) -> None:
    """A leader of etcd 3.4 whose disk hangs revokes live leases."""
    protocol = {"name": "etcd", "preset": "etcd-3.4", "ttl": "10s", "servers": 5}
    faults: list[dict[str, Any]] = [
        {"at": "3s", **harmless},
        {"at": "15s", "disk": {"of": "service leader", "stall": True}, "for": "25s"},
        {"at": "15.1s", "stop": "a follower", "for": "1s"},
    ]

    assert "session_lifetime" in list_failed_properties(
        run_small_world(faults, protocol=protocol, duration="45s").verdict
    )


def test_a_livelock_is_overdue_once_the_wiped_node_has_rejoined() -> None:
    protocol = {"name": "raft", "nodes": 3, "election_timeout": "150ms..150.2ms"}
    faults = [{"at": "1s", "wipe": "n1", "for": "10ms"}, {"at": "20s", "crash": "leader"}]

    result = run_small_world(faults, protocol=protocol, network={"latency": "20ms"}, duration="30s")

    assert "recovery-overdue" in codes(result)


def test_writes_that_only_a_deposed_leader_lacks_are_not_lost() -> None:
    faults = [
        {"at": "1s", "wipe": "a follower", "for": "10ms"},
        {"at": "3s", "isolate": "leader"},
        {"at": "8s", "crash": "leader"},
    ]

    result = run_small_world(
        faults, protocol={"name": "raft", "nodes": 3, "check_quorum": False}, workload=WRITES
    )

    assert result.metrics["lost_writes"] == 0


def test_the_loss_of_a_service_is_no_lost_write_of_its_clients() -> None:
    result = run_small_world(ALL_WIPED, protocol={"name": "etcd", "nodes": 1}, workload="external-store")

    assert "lost-commit" in codes(result)
    assert not result.metrics["lost_writes"]


def test_sentinel_loses_all_writes_with_the_volume_of_its_master() -> None:
    """The master is back before the sentinels give it up, and its replica copies the empty data set."""
    protocol = {"name": "redis-sentinel", "replicas": 1, "down_after_milliseconds": "20s"}
    faults = [{"at": "5s", "wipe": "leader", "for": "14s"}]

    result = run_small_world(faults, protocol=protocol, duration="30s", workload=WRITES | {"clients": 1})

    operations = [record for record in result.details if type(record) is Operation]
    acknowledged = [each for each in operations if each.outcome == "ok" and each.completed_at_ns < 5 * SECOND]
    assert result.metrics["lost_writes"] == len(acknowledged) > 0


@pytest.mark.slow
def test_writes_that_no_node_has_any_more_are_lost_without_a_new_primary() -> None:
    faults = [{"at": "5s", "wipe": "contenders"}]
    protocol = {"name": "redis-sentinel", "failover_timeout": "30s"}  # the run waits ten times as long

    result = run_small_world(faults, protocol=protocol, workload=WRITES)

    acknowledged = [each for each in result.details if type(each) is Operation and each.outcome == "ok"]
    assert result.metrics["lost_writes"] == len(acknowledged) > 0


def test_the_lost_writes_of_the_warm_up_are_not_among_the_failed_requests() -> None:
    """The requests of 3 s are lost, and those of at most 1.5 s more fail."""
    result = run_small_world(ALL_WIPED, warm_up="30s", workload=WRITES | {"rate": "20/s"})

    assert 0.2 < (result.metrics["failed_writes"] or 0) < 0.55


def test_deleting_the_lease_of_a_dead_holder_does_no_harm() -> None:
    faults = [{"at": "5s", "power_off": "leader"}, {"at": "7s", "delete_lock": "contenders"}]

    result = run_small_world(faults, protocol="kubernetes", duration="15s")

    assert (result.status, result.metrics["leader_changes"]) == ("pass", 1)


def test_a_deleted_key_does_not_make_the_revisions_of_etcd_start_again() -> None:
    """A waiter whose key is gone may lead with its old token. It is then the stale one."""
    faults = [
        {"at": "3s", "delete_lock": "contenders"},
        {"at": "4s", "crash": "leader", "for": "1s"},
    ]

    result = run_small_world(faults, protocol={"name": "etcd", "ttl": "5s"}, duration="20s")

    assert not any(record.term_offset for record in result.records if type(record) is BecameLeader)


def test_a_harmless_deletion_is_not_named_beside_a_later_pause() -> None:
    faults = [{"at": "3s", "delete_lock": "a follower"}, {"at": "20s", "isolate": "leader", "for": "40s"}]
    protocol = {"name": "zookeeper", "recipe": "kazoo"}  # its holder leads on while it is disconnected

    result = run_small_world(faults, protocol=protocol, duration="50s")

    assert result.status == "fail"
    assert "state-lost" not in codes(result)


def test_a_wiped_primary_without_writes_proves_nothing() -> None:
    result = run_small_world([{"at": "3s", "wipe": "leader", "for": "1s"}], protocol="redis-sentinel")

    assert result.status == "inconclusive"


def test_a_stall_of_old_etcd_that_outlasts_the_run_proves_nothing() -> None:
    protocol = {"name": "etcd", "preset": "etcd-3.4", "write_interval": "1s"}

    result = run_small_world(
        [{"at": "3s", "disk": {"of": "service leader", "stall": True}}], protocol=protocol
    )

    assert result.status == "inconclusive"


# The search -----------------------------------------------------------------------------------------


@pytest.mark.slow
def test_fuzz_loses_state_on_request() -> None:
    result = leadersim.fuzz("lock-server", cases=200, lose_state=True)

    assert any("wipe" in fault for fault in result.scenario["faults"])
    assert "--lose-state" in result.command
    assert "invariant-violated" in codes(leadersim.run(from_dict(result.scenario)))
