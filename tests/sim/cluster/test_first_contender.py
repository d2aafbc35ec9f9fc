"""Where one contender would always win the lock, the seeds take turns in which one starts first."""

from itertools import permutations

import pytest

import leadersim
from sim.trace.records import BecameLeader, Started
from tests.support.runs import make_scenario, run

REGIONS = {
    "regions": {
        "place": {"n1": "us", "n2": "eu", "n3": "ap", "s1": "us"},
        "matrix": {"us": {"eu": "70ms", "ap": "110ms"}, "eu": {"ap": "140ms"}},
    }
}
LEASE = {"name": "lease", "nodes": 3, "timeout": "2s"}


def warm_up(protocol, network=REGIONS, **keys):
    return run(protocol, "1s", network=network, **{"warm_up": "auto", **keys})


def list_leaders(result):
    return [record.node for record in result.records if type(record) is BecameLeader]


def list_starts(result):
    return [record for record in result.records if type(record) is Started]


@pytest.mark.slow
@pytest.mark.parametrize("name", ["lease", "kubernetes", "zookeeper", "etcd", "consul-lock", "lock-server"])
def test_each_contender_leads_in_one_of_three_seeds(name):
    leaders = [list_leaders(warm_up({"name": name, "nodes": 3}, seed=seed))[0] for seed in (1, 2, 3)]

    assert leaders == ["n1", "n2", "n3"]


def test_over_equal_links_a_crash_of_any_replica_of_kubernetes_hits_the_leader_in_some_seed():
    for node in ("n1", "n2", "n3"):
        fault = {"at": "5s", "crash": node}
        scenario = make_scenario(
            {"name": "kubernetes", "nodes": 3},
            "30s",
            fault,
            warm_up="auto",
            expect={"longest_outage": "< 5s"},
        )

        statuses = [leadersim.run(scenario, seed=seed).status for seed in range(3)]

        assert sorted(statuses) == ["fail", "pass", "pass"]


def test_a_lock_protocol_of_your_own_takes_turns_over_equal_links():
    results = [warm_up("leadersim.examples.zookeeper:SPEC", {}, seed=seed) for seed in (1, 2, 3)]

    assert [list_leaders(result) for result in results] == [["n1"], ["n2"], ["n3"]]


def test_in_six_seeds_each_of_three_contenders_succeeds_each_other_one():
    crash = {"at": "1s..2s", "crash": "leader"}
    results = [
        run("leadersim.examples.zookeeper:SPEC", "20s", crash, warm_up="auto", seed=seed) for seed in range(6)
    ]

    assert {tuple(list_leaders(result)) for result in results} == set(permutations(["n1", "n2", "n3"], 2))


def test_the_first_seed_for_each_contender_makes_each_a_successor_once():
    protocol = {"name": "leadersim.examples.zookeeper:SPEC", "nodes": 5}
    crash = {"at": "1s..2s", "crash": "leader"}
    results = [run(protocol, "20s", crash, warm_up="auto", seed=seed) for seed in range(5)]

    assert sorted(list_leaders(result)[1] for result in results) == ["n1", "n2", "n3", "n4", "n5"]


def test_one_slow_link_is_enough_to_take_turns():
    network = {"links": [{"from": "s1", "to": "n2", "latency": "50ms"}]}

    assert list_leaders(warm_up(LEASE, network, seed=2)) == ["n2"]


def test_the_other_contenders_start_in_any_order_before_the_warm_up_ends():
    orders = set()
    for seed in range(1, 30, 3):
        starts = list_starts(warm_up(LEASE, seed=seed))
        assert starts[-1].at_ns < 0
        orders.add(tuple(start.node for start in starts if start.node != "s1"))

    assert orders == {("n1", "n2", "n3"), ("n1", "n3", "n2")}


def test_another_contender_leads_by_time_0_if_the_first_cannot_reach_the_server():
    network = {"links": [{"from": "n1", "to": "s1", "loss": "100%"}]}

    (elected,) = (record for record in warm_up(LEASE, network).records if type(record) is BecameLeader)

    assert elected.at_ns < 0


@pytest.mark.parametrize(
    ("protocol", "keys"),
    [
        (LEASE, {"network": {"latency": "30ms"}}),
        (LEASE, {"warm_up": "0s"}),
        (LEASE, {"nodes": {"start": "0s"}}),
        ("raft", {}),
        ("bully", {}),
        ({"name": "redis-sentinel", "down_after_milliseconds": "1s", "failover_timeout": "2s"}, {}),
    ],
    ids=["equal links", "no warm-up", "stated starts", "raft", "bully", "a primary with replicas"],
)
def test_all_nodes_start_together(protocol, keys):
    assert len({start.at_ns for start in list_starts(warm_up(protocol, **keys))}) == 1


def test_the_default_seed_tests_the_failure_of_n1_as_leader():
    fault = {"at": "5s", "power_off": "n1"}
    expect = {"longest_outage": "< 5s"}  # the Lease lasts 15 s
    scenario = make_scenario({"name": "kubernetes", "nodes": 3}, "40s", fault, network=REGIONS, expect=expect)

    assert leadersim.run(scenario).status == "fail"
