"""A limit on outages needs a seed in which the node that a fault names leads."""

import pytest

import leadersim
from sim.run import topology_of
from tests.support.runs import make_scenario

RAFT = {"name": "raft", "nodes": 3}
LIMIT = {"longest_outage": "< 30s"}


def named(protocol, target, **keys):
    scenario = leadersim.load(make_scenario(protocol, "3s", {"at": "1s", "crash": target}, **keys))
    return topology_of(scenario).start_record.named_contenders


def test_a_contender_that_leads_by_chance_is_named():
    assert named(RAFT, "n2") == ((0, ("n2",)),)
    assert named("kubernetes", "n2", nodes={"start": {"n1": "1s"}}, warm_up="0s") == ((0, ("n2",)),)


@pytest.mark.parametrize(
    ("protocol", "target", "keys"),
    [
        (RAFT, "random", {}),
        ("lease", "s1", {}),
        ("bully", "n1", {}),
        ("ring", "n1", {}),
        ("redis-sentinel", "n2", {}),
        (RAFT | {"priorities": "3 1 1"}, "n2", {}),
        (RAFT | {"learners": 1, "membership": "single"}, "n3", {}),
        (RAFT, "n3", {"initial": {"log_lengths": [5, 5, 1]}, "warm_up": "0s"}),
        (RAFT, "n3", {"nodes": {"start": {"n3": "500ms"}}, "warm_up": "0s"}),
    ],
)
def test_no_contender_is_named_if_the_scenario_or_the_protocol_says_who_leads(protocol, target, keys):
    assert named(protocol, target, **keys) == ()


def test_a_fault_that_chooses_the_leader_exempts_only_the_later_ones():
    faults = (
        {"at": "1s", "pause": "n2", "for": "1s"},
        {"at": "3s", "campaign": "n1"},
        {"at": "4s", "crash": "n3"},
    )
    scenario = leadersim.load(make_scenario(RAFT, "5s", *faults))
    assert topology_of(scenario).start_record.named_contenders == ((0, ("n2",)),)


def crash_n2(*later, **keys):
    first = {"at": "3s", "crash": "n2", "for": "1s"}
    return make_scenario({"name": "kubernetes", "nodes": 2}, "40s", first, *later, expect=LIMIT, **keys)


def test_a_sweep_in_which_the_node_never_leads_is_inconclusive_but_each_run_passes():
    """Without a warm-up, n1 wins the tie for the lock in every seed."""
    sweep = leadersim.sweep(crash_n2(warm_up="0s"), seeds=2)
    unknown = sweep.checks.query("outcome == 'unknown'")

    assert sweep.status == "inconclusive"
    assert sweep.runs["verdict"].tolist() == ["pass", "pass"]
    assert unknown["name"].tolist() == ["faults.0.named_node", "longest_outage"]
    assert unknown["fix"].iloc[0] == "--set warm_up=auto"
    assert leadersim.run(crash_n2(warm_up="0s"))
    assert leadersim.sweep(crash_n2(warm_up="auto"), seeds=2)


def test_a_node_that_crashes_again_need_not_lead_again():
    assert leadersim.sweep(crash_n2({"at": "30s..35s", "crash": "n2"}), seeds=2)


def test_another_failover_does_not_stand_in_for_that_of_the_named_node():
    scenario = crash_n2({"at": "30s..35s", "crash": "leader"}, warm_up="0s")
    assert "named-node-never-led" in [finding.code for finding in leadersim.sweep(scenario, seeds=2).findings]
