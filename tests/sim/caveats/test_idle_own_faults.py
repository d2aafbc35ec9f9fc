"""A user's own fault that touches nothing is without effect, like a built-in one."""

from dataclasses import replace

import pytest

import leadersim
from leadersim.faults import Fault, Targets
from protocols.api import MS
from sim.rng.distributions import Constant
from tests.support.runs import make_scenario, run
from tests.support.verdicts import list_reasons

RAFT = {"name": "raft", "nodes": 3}


def wait_and(action, on, node):
    yield on.env.timeout(100 * MS)
    action(on, node)


def slow_down_link(on, node):
    link = node.name, on.world.leader()
    network = on.world.network
    network.degrade(on, {link: replace(network.spec(*link), latency=Constant(9 * MS))}, "slow link")


ACTIONS = {
    "nothing": lambda on, node: node.crash,
    "only an undo": lambda on, node: on.at_end(node.start),
    "crash": lambda on, node: node.crash(),
    "cut": lambda on, node: on.cut([(node.name, on.world.leader())], "drop"),
    "clock": lambda on, node: node.clock.step(MS),
    "disk": lambda on, node: node.disk.stall(),
    "latency": slow_down_link,
    "in a process": lambda on, node: on.env.process(wait_and(ACTIONS["crash"], on, node)),
    "if it leads": lambda on, node: node.name == on.world.leader() and node.crash(),
}


class Now(Fault):
    nodes: Targets
    action: str

    def begin(self, on):
        ACTIONS[self.action](on, on.nodes[0])


class Later(Now):
    def begin(self, on):
        yield from wait_and(ACTIONS[self.action], on, on.nodes[0])


@pytest.mark.parametrize("kind", ["Now", "Later"])
@pytest.mark.parametrize("action", ACTIONS.keys())
def test_an_own_fault_is_idle_unless_it_changes_a_node_or_a_link(kind, action):
    fault = {"at": "200ms", "name": f"{__name__}:{kind}", "nodes": "a follower", "action": action}
    is_idle = action in ("nothing", "only an undo", "if it leads")

    assert ("fault-without-effect" in list_reasons(run(RAFT, "1s", fault).verdict)) == is_idle


@pytest.mark.parametrize("at", ["200ms", "500ms"])
def test_the_effect_of_another_fault_does_not_count(at):
    fault = {"at": "200ms", "name": f"{__name__}:Now", "nodes": "leader", "action": "nothing"}
    result = run(RAFT, "1s", fault, {"at": at, "crash": "a follower", "for": "100ms"})

    assert list_reasons(result.verdict) == ("fault-without-effect",)


@pytest.mark.slow
def test_an_effect_in_one_seed_is_enough():
    fault = {"at": "200ms", "name": f"{__name__}:Now", "nodes": "random", "action": "if it leads"}
    sweep = leadersim.sweep(make_scenario(RAFT, "1s", fault), seeds=3, jobs=1)

    assert sorted(sweep.runs["verdict"]) == ["inconclusive", "inconclusive", "pass"]
    assert sweep.status == "pass"
