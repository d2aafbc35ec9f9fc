"""A limit on election or failover time needs a fault that reached the leader, in some seed."""

import re

import pytest

import leadersim
from leadersim.faults import Fault, Targets

pytestmark = pytest.mark.slow

# In Bully and in a ZooKeeper ensemble, the node with the highest number wins the first election.
BULLY = "protocol: {name: bully, nodes: 3, timeout: 1s}"
ENSEMBLE = "protocol: {name: zookeeper-ensemble, nodes: 3}"
RAFT = "protocol: {name: raft, nodes: 3, timeout: 1s, pre_vote: true, check_quorum: true}"
LEASE = "protocol: {name: lease, nodes: 3, timeout: 4s}"
STORE = "workload: {name: external-store, fenced: true}"
REGIONS = "network: {regions: {place: {n1: eu, n2: us, n3: us}, matrix: {us: {eu: 10ms}}}}"
BLIP = "{at: 1s, pause: leader, for: 10ms}"


class Kill(Fault):
    nodes: Targets

    def begin(self, on):
        on.nodes[0].crash()


class KillFirst(Fault):
    def begin(self, on):
        on.world.nodes["n1"].crash()


def sweep(cluster, faults, seeds=3, limit="failover_time: < 9s"):
    text = f"duration: 8s\n{cluster}\nfaults: [{faults}]\nexpect: {{{limit}}}"
    return leadersim.sweep(leadersim.loads(text), seeds=seeds, jobs=1)


def list_unreached(result):
    names = result.checks.query("reason == 'leader-not-reached'")["name"]
    return [name for name in names if name.startswith("faults.")]


@pytest.mark.parametrize(
    ("cluster", "fault"),
    [
        (ENSEMBLE, "at: 2s, power_off: n1"),
        (ENSEMBLE, "at: 2s, partition: [n1, others]"),
        (ENSEMBLE, "at: 2s, partition: [n1, [n2, n3]]"),
        (ENSEMBLE, "at: 2s, cut: {from: all, to: n1}"),
        (f"{ENSEMBLE}\n{REGIONS}", "at: 2s, power_off: region eu"),
        (f"{ENSEMBLE}\n{REGIONS}", "at: 2s, partition: [region us, region eu]"),
        (BULLY, "at: 2s, pause: n1, for: 500ms"),
        (RAFT, "rate: 1/s, pause: a follower, for: 10ms"),
        (LEASE, "at: 2s, crash: followers"),
        (LEASE, "at: 2s, partition: [a follower, others]"),
        (f"{LEASE}\n{STORE}", f"at: 2s, name: '{__name__}:Kill', nodes: a follower"),
        (f"{ENSEMBLE}\n{STORE}", f"at: 2s, name: '{__name__}:KillFirst'"),
    ],
)
def test_no_other_fault_stands_in_for_one_that_spares_the_leader(cluster, fault):
    result = sweep(cluster, f"{BLIP}, {{{fault}}}")

    assert (result.status, list_unreached(result)) == ("inconclusive", ["faults.1.leader"])


@pytest.mark.parametrize(
    ("cluster", "faults"),
    [
        (RAFT, "{at: 2s, partition: [leader, a follower], for: 4s}"),
        (RAFT, "{at: 2s, bridge: a follower, for: 4s}"),
        (RAFT, "{at: 2s, crash: random}"),
        (RAFT, "{at: 2s, pause: followers, for: 100ms}"),
        (RAFT, "{at: 1s, crash: a follower, for: 1s}, {at: 4s, crash: leader}"),
        (ENSEMBLE, "{at: 2s, partition: [n3, n1], for: 1s}"),
        (LEASE, "{at: 2s, crash: s1, for: 100ms}"),
        (f"{LEASE}\n{STORE}", "{at: 2s, pause: r1, for: 100ms}"),
        ("protocol: etcd", "{at: 2s, crash: service leader, for: 4s}"),
        ("protocol: etcd", "{at: 2s, crash: a server, for: 4s}"),
    ],
)
def test_a_fault_that_reaches_the_leader_in_some_seed_passes(cluster, faults):
    assert sweep(cluster, faults).status == "pass"


@pytest.mark.parametrize(
    ("cluster", "faults"),
    [
        ("protocol: etcd", "{at: 2s, crash: minority without the leader}"),
        (RAFT, "{at: 2s, drift: 1%, node: a follower}"),
    ],
)
def test_some_fault_must_reach_the_leader(cluster, faults):
    assert list(sweep(cluster, faults).checks.query("outcome != 'ok'")["reason"]) == ["nothing-to-time"]


def test_different_seeds_may_test_different_faults():
    pauses = ", ".join(f"{{at: {number}s, pause: n{number}, for: 10ms}}" for number in (1, 2, 3))
    result = sweep(RAFT, pauses, seeds=12)

    assert set(result.runs["verdict"]) == {"inconclusive"}
    assert result.status == "pass"


def test_a_handover_stands_in_for_a_stop_but_not_for_a_crash():
    faults = "{at: 1s, stop: a follower, for: 1s}, {at: 3s, crash: a follower}, {at: 4s, stop: leader}"

    assert list_unreached(sweep(LEASE, faults, limit="election_time: < 9s")) == ["faults.1.leader"]


@pytest.mark.parametrize(("target", "status"), [("a follower", "inconclusive"), ("random", "pass")])
def test_a_percentile_needs_the_leader_too(target, status):
    """Five of 15 seeds draw the leader, which is enough for a median."""
    assert sweep(LEASE, f"{{at: 2s, crash: {target}}}", 15, "failover_time.p50: < 9s").status == status


def test_the_loss_of_a_follower_is_tested_by_other_limits():
    limits = "longest_outage: < 1s, leader_changes: 0"

    assert sweep(RAFT, "{at: 2s, crash: a follower}", limit=limits).status == "pass"


@pytest.mark.parametrize(("node", "shown"), [("n1", "UNKNOWN"), ("n3", "ok")])
def test_the_table_does_not_call_an_untested_limit_ok(node, shown):
    faults = f"{BLIP}, {{at: 2s..3s, crash: {node}}}"
    result = sweep(BULLY, faults, limit="failover_time: < 9s, downtime: < 9s")
    screen = str(result)

    assert result.checks.query("name == 'failover_time'")["outcome"].tolist() == [shown.lower()]
    assert re.search(rf"^ +{shown} +failover_time ", screen, re.M)
    assert re.search(r"^ +ok +downtime ", screen, re.M)


def test_a_saved_seed_that_spared_the_leader_passes_together_with_one_that_hit_it(tmp_path):
    faults = f"[{BLIP}, {{at: 2s..3s, crash: n1}}]"
    text = f"duration: 30s\nprotocol: kubernetes\nfaults: {faults}\nexpect: {{failover_time: < 60s}}"
    for seed in (1, 2):
        leadersim.sweep(leadersim.loads(text), seeds=[seed], jobs=1, out=tmp_path / str(seed))

    assert leadersim.read(tmp_path / "2").status == "inconclusive"
    assert leadersim.read(tmp_path / "1", tmp_path / "2").status == "pass"


def test_a_leader_that_wins_again_after_a_server_restart_stands_in_for_no_fault():
    faults = [{"at": "5s", "crash": "service leader", "for": "5s"}, {"at": "20s", "crash": "a follower"}]
    scenario = {"duration": "40s", "protocol": {"name": "zookeeper", "timeout": "10s"}, "faults": faults}

    result = leadersim.run(scenario | {"expect": {"failover_time": "< 5s"}})

    assert result.leader_changes["old_leader"].tolist() == result.leader_changes["new_leader"].tolist() != []
    assert "leader-not-reached" in [finding.code for finding in result.findings]
