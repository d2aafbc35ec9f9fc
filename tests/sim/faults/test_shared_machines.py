"""Faults of a machine hit all nodes that `machines:` places on it, and faults of a process do not."""

import json
from itertools import permutations
from pathlib import Path
from typing import Any

import pytest

import leadersim
from leadersim._run.loading import from_dict
from leadersim.errors import ScenarioError
from sim.cluster.cluster import Cluster
from sim.trace.records import FaultStarted
from tests.support.faults import at, of, scenario, world

PAIRS = [["n1", "s1"], ["n2", "s2"], ["n3", "s3"]]
SENTINEL: dict[str, Any] = {"protocol": "redis-sentinel", "machines": PAIRS}


def after(*faults: dict[str, Any], **parts: Any) -> Cluster:
    """Return a cluster just after some faults, which begin 100 ms apart."""
    timed = [{"at": f"{100 * number}ms", **fault} for number, fault in enumerate(faults, 1)]
    return at(world(timed, **SENTINEL | parts), 100 * len(faults) + 1)


def down(cluster: Cluster) -> set[str]:
    return {name for name, node in cluster.nodes.items() if node.process is None}


def cut(cluster: Cluster) -> set[tuple[str, str]]:
    return {(a, b) for a, b in permutations(cluster.nodes, 2) if cluster.network.is_cut(a, b)}


def links(sources: str, targets: str) -> set[tuple[str, str]]:
    return {(a, b) for a in sources.split() for b in targets.split()}


@pytest.mark.parametrize(
    ("fault", "hit"),
    [
        ({"power_off": "leader"}, ("n1", "s1")),
        ({"freeze": "s2", "for": "1s"}, ("s2", "n2")),
        ({"clock": {"of": "n1", "step": "1s"}}, ("n1", "s1")),
        ({"disk": {"of": "n1", "stall": True}}, ("n1", "s1")),
        ({"degrade": {"from": "n1", "to": "n2", "loss": "1%"}, "for": "1s"}, ("n1", "s1", "n2", "s2")),
        ({"crash": "leader"}, ("n1",)),
        ({"stop": "leader"}, ("n1",)),
        ({"pause": "leader", "for": "1s"}, ("n1",)),
    ],
)
def test_the_record_names_the_nodes_that_were_hit(fault: dict[str, Any], hit: tuple[str, ...]) -> None:
    assert [record.targets for record in of(after(fault), FaultStarted)] == [hit]


OUT, IN = links("n1 s1", "n2 s2 n3 s3"), links("n2 s2 n3 s3", "n1 s1")


@pytest.mark.parametrize(
    ("fault", "expected"),
    [
        ({"isolate": "leader"}, OUT | IN),
        ({"partition": [["leader"], ["others"]]}, OUT | IN),
        ({"partition": [["leader"], ["followers"]]}, OUT | IN),
        ({"cut": {"from": "leader", "to": "all"}}, OUT),
        ({"flap": {"between": ["leader", "all"], "up": "1s", "down": "1s"}, "for": "1s"}, OUT | IN),
        ({"partition": [["n1"], ["s1"]]}, {("n1", "s1"), ("s1", "n1")}),
        ({"bridge": "n2"}, links("n1 s1", "n3 s3") | links("n3 s3", "n1 s1")),
    ],
)
def test_a_machine_keeps_its_own_links_unless_they_are_named(fault: dict[str, Any], expected: object) -> None:
    assert cut(after(fault)) == expected


def test_a_restart_boots_a_machine_that_is_off_and_otherwise_starts_one_process() -> None:
    assert down(after({"power_off": "n1"})) == {"n1", "s1"}
    assert down(after({"power_off": "n1"}, {"restart": "s1"})) == set()
    assert down(after({"crash": ["n1", "s1"]}, {"restart": "s1"})) == {"n1"}


def test_the_names_of_the_user_are_accepted() -> None:
    cluster = after({"power_off": "db"}, names={"n1": "db", "s2": "kv"}, machines=[["db", "kv"]])

    assert down(cluster) == {"n1", "s2"}


@pytest.mark.parametrize("machines", [["n1", "s1"], [["n1", "s9"]], [["n1", "leader"]], [*PAIRS, ["n1"]]])
def test_invalid_machines_are_refused(machines: object) -> None:
    with pytest.raises(ScenarioError, match="machines"):
        from_dict(scenario(protocol="redis-sentinel", machines=machines))


def test_a_node_that_an_override_removes_is_left_out(tmp_path: Path) -> None:
    values = scenario(protocol="redis-sentinel", names={"n3": "db"}, machines=[["n1", "s1"], ["db", "s3"]])
    path = tmp_path / "shared.yaml"
    path.write_text(json.dumps(values))
    smaller = leadersim.load(path, overrides={"protocol.replicas": 1})

    assert from_dict(smaller.as_dict()).machines == {"n1": ("n1", "s1"), "s1": ("n1", "s1"), "s3": ("s3",)}
