"""What the quorum rules of the protocols answer, and with which reason nobody can be elected."""

from typing import Any

import pytest

import leadersim
from protocols import registry
from protocols.quorum_rules import ClusterView, NoQuorum, QuorumRules
from sim.cluster.topology import Topology

CRASH = {
    "warm_up": "auto",
    "duration": "10s",
    "protocol": {"name": "raft", "nodes": 3, "timeout": "2s"},
    "faults": [{"at": "1s", "crash": "leader"}],
}


def view(contenders: str = "abc", servers: str = "abc", down: str = "", **state: Any) -> ClusterView:
    """Return a cluster with a letter for each node, in which all servers vote by default."""
    usual: dict[str, Any] = {"voters": [set(servers)], "running": {*contenders, *servers} - set(down)}
    return ClusterView(tuple(contenders), tuple(servers), **(usual | state))


def apart(node: str, others: str) -> set[tuple[str, str]]:
    """Return the links from a node to others. One direction is enough to disconnect them."""
    return {(node, other) for other in others}


def reason(rules: QuorumRules, cluster: ClusterView) -> str | None:
    """Return why nobody can be elected, or None."""
    blocked = rules.election_blocked(cluster)
    return blocked.reason if blocked else None


def rules_of(protocol: str, **settings: Any) -> QuorumRules:
    """Return the rules of a protocol with these settings."""
    spec = registry.get(protocol)
    return spec.quorum_rules(spec.parameters(**settings))


@pytest.mark.parametrize(
    ("cluster", "expected"),
    [
        pytest.param(view(down="a"), None, id="a minority down"),
        pytest.param(view(down="ab"), "no quorum", id="a majority down"),
        pytest.param(view(down="abc"), "no candidate", id="all down"),
        pytest.param(view(down="a", blocked={"b"}), "no quorum", id="a stalled disk"),
        pytest.param(view("xy", down="xy"), "no candidate", id="the contenders down"),
        pytest.param(view("xy", down="y", without_daemon=["x"]), "no candidate", id="a daemon down"),
        pytest.param(view("xy", down="ab"), "no quorum", id="most of a service down"),
        pytest.param(view("xy", "a", down="a"), "no server", id="the only server down"),
    ],
)
def test_an_election_needs_a_candidate_and_a_working_majority(
    cluster: ClusterView, expected: str | None
) -> None:
    assert reason(QuorumRules(), cluster) == expected
    assert QuorumRules().must_recover(cluster) is (expected is None)


def test_a_change_of_members_needs_a_majority_of_both_sets_of_voters() -> None:
    def has_quorum(down: str) -> bool:
        return QuorumRules().has_quorum(view("abcde", "abcde", down, voters=[set("abc"), set("cde")]), "c")

    assert [has_quorum(down) for down in ("ad", "ab", "de")] == [True, False, False]


def test_a_server_that_does_not_vote_has_no_quorum() -> None:
    assert not QuorumRules().has_quorum(view(voters=[set("ab")]), "c")


@pytest.mark.parametrize(
    ("cluster", "expected", "names_setting"),
    [
        pytest.param(view(), None, False, id="sound"),
        pytest.param(view(down="a"), "no candidate", True, id="the only candidate is down"),
        pytest.param(view(cut=apart("a", "bc")), "no candidate", True, id="it is cut off"),
        pytest.param(view(down="bc"), "no quorum", False, id="nobody has a majority"),
    ],
)
def test_a_setting_that_bars_contenders_is_named_only_if_it_blocks_the_election(
    cluster: ClusterView, expected: str | None, names_setting: bool
) -> None:
    rules = QuorumRules(never_elected=("b", "c"), setting="priority 0")
    blocked = rules.election_blocked(cluster)

    assert reason(rules, cluster) == expected
    assert (blocked is not None and "priority 0" in blocked.explanation) is names_setting


def test_without_a_quorum_any_working_contender_can_be_elected() -> None:
    assert reason(NoQuorum(), view(down="ab")) is None
    assert reason(NoQuorum(), view(down="ab", blocked={"c"})) == "no candidate"


@pytest.mark.parametrize(
    ("quorum", "state", "expected"),
    [
        pytest.param(2, {"down": "a"}, None, id="the quorum is met"),
        pytest.param(3, {"down": "a"}, "no server", id="the quorum is not met"),
        pytest.param(3, {"cut": apart("a", "bc")}, "no server", id="a sentinel is cut off"),
        pytest.param(1, {"down": "ab"}, "no server", id="no majority"),
        pytest.param(2, {"down": "xy"}, "no candidate", id="no replica"),
    ],
)
def test_a_failover_of_sentinel_needs_both_its_quorum_and_a_majority(
    quorum: int, state: dict[str, Any], expected: str | None
) -> None:
    assert reason(rules_of("redis-sentinel", sentinels=3, quorum=quorum), view("xy", **state)) == expected


@pytest.mark.parametrize(
    ("protocol", "needs"),
    [
        ({"name": "raft", "nodes": 4}, "3 of 4 nodes"),
        ({"name": "raft", "membership": "single", "learners": 2}, ""),
        ({"name": "bully", "nodes": 3}, "1 of 3 nodes"),
        ({"name": "zookeeper", "servers": 5}, "3 of 5 servers"),
        ({"name": "redis-sentinel", "quorum": 3}, "3 of 3 servers"),
        ({"name": "lease"}, "its one server"),
    ],
)
def test_what_a_protocol_needs_follows_from_its_quorum_rules(protocol: dict[str, Any], needs: str) -> None:
    assert Topology(leadersim.load(CRASH | {"protocol": protocol})).start_record.needs == needs
