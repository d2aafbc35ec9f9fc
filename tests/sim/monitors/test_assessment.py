"""Nodes in the same situation share their answers, which must be those that each would get by itself."""

from dataclasses import asdict
from itertools import permutations
from random import Random

import pytest

from protocols.quorum_rules import ClusterView, NoQuorum, QuorumRules
from sim.trace.records import (
    DiskBlocked,
    LinksCut,
    LinksHealed,
    MembersChanged,
    NodeAssessed,
    Paused,
    Record,
    Resumed,
)
from tests.support.synthetic_runs import recorded

SERVERS = tuple("abcde")


def draw_disturbance(random: Random, at_ns: int, nodes: tuple[str, ...]) -> Record:
    node, links = random.choice(nodes), tuple(permutations(nodes, 2))
    choices: list[Record] = [
        Paused(at_ns, node),
        Resumed(at_ns, node),
        DiskBlocked(at_ns, node, blocked=random.random() < 0.3),
        LinksCut(at_ns, tuple(random.sample(links, 3))),
        LinksHealed(at_ns, links),
        MembersChanged(at_ns, "a", voters=tuple(random.sample(SERVERS, 3)), learners=(), outgoing=()),
    ]
    return random.choice(choices)


@pytest.mark.parametrize("contenders", [(), ("x", "y", "z")])
@pytest.mark.parametrize("rules", [QuorumRules(), NoQuorum()])
def test_shared_answers_equal_those_of_each_node(rules: QuorumRules, contenders: tuple[str, ...]) -> None:
    random = Random(1)
    events = [draw_disturbance(random, at_ns, SERVERS + contenders) for at_ns in range(1, 400)]
    subclassed = type("AskedAboutEachNode", (type(rules),), {})(**asdict(rules))

    shared = recorded(*events, servers=SERVERS, contenders=contenders, end=400, rules=rules)

    assert shared == recorded(*events, servers=SERVERS, contenders=contenders, end=400, rules=subclassed)


def test_rules_of_a_user_can_single_out_a_node() -> None:
    class Unfair(QuorumRules):
        def has_quorum(self, view: ClusterView, node: str) -> bool:
            return node != "c"

    answers = {
        record.node: record.has_quorum for record in recorded(rules=Unfair()) if type(record) is NodeAssessed
    }

    assert answers == {"a": True, "b": True, "c": False}
