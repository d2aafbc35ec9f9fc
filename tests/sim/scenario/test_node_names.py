"""Nodes can have the user's names, which results show and which change nothing in a run."""

import json
import re
from typing import Any

import pytest

import leadersim
from leadersim._addons.hosted import patroni
from leadersim._cases.shrink import shrink
from leadersim._play.close_up import close_up
from leadersim.faults import Crash
from protocols.api import MS
from sim.cluster.topology import Topology
from sim.errors import ScenarioError
from sim.trace.node_names import NodeNames
from sim.trace.records import FaultStarted, as_dict, get_start

DEFAULT_NAME = re.compile(r"\b[nscr][1-9]\b")
HEAD = "protocol: {name: raft, nodes: 3}\nduration: 2s\n"
STALE_WRITES = {
    "protocol": {"name": "lock-server", "nodes": 2, "ttl": "1s"},
    "workload": {"name": "external-store", "fenced": False},
    "duration": "6s",
    "faults": [{"at": "2s", "pause": "leader", "for": "3s", "description": "full GC"}],
}


def with_names(values: dict[str, Any]) -> dict[str, Any]:
    """Return the scenario with a name for each node. The names sort in the reverse order of the nodes."""
    group = Topology(leadersim.from_dict(values)).group
    nodes = sorted({*group.contenders, *group.servers, *group.clients, *group.resources}, reverse=True)
    return values | {"names": {node: f"host_{chr(ord('a') + place)}" for place, node in enumerate(nodes)}}


@pytest.mark.slow
@pytest.mark.parametrize("protocol", ["raft", "kubernetes", "zookeeper", "redis-sentinel", "patroni"])
def test_names_change_nothing_in_a_run(protocol: str) -> None:
    """Names are inserted after the run, so the protocols differ only in the texts that their records have."""
    if protocol == "patroni" and not patroni.is_installed():
        pytest.skip("Patroni is not installed")
    faults = [
        {"at": "20s", "isolate": "leader", "for": "40s"},
        {"at": "70s", "pause": "leader", "for": "5s"},
        {"at": "80s", "crash": "a server", "for": "2s"},
    ]
    values: dict[str, Any] = {"protocol": protocol, "duration": "90s", "faults": faults}

    plain, named = leadersim.run(values), leadersim.run(with_names(values))

    assert named.digest == plain.digest
    assert dict(named.metrics) == dict(plain.metrics)
    assert not DEFAULT_NAME.findall(repr(named.records))


def test_no_record_of_a_full_trace_has_a_default_name() -> None:
    result = leadersim.run(with_names(STALE_WRITES | {"clocks": {"drift": {"all": "1ppm"}}}), trace="full")
    everything = [*map(as_dict, [*result.records, *result.details]), result.drawn]

    assert "host_" in result.violations[0].evidence
    assert not DEFAULT_NAME.findall(json.dumps(everything))


@pytest.mark.slow
def test_an_explanation_has_the_users_words(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("leadersim._explain.ablation.FAILURES_WANTED", 5)
    monkeypatch.setattr("leadersim._explain.ablation.CONFIRMING_FAILURES", 5)
    explanation = leadersim.explain(with_names(STALE_WRITES), jobs=1)

    assert "full GC" in str(explanation)
    assert "host_" in str(explanation)
    # The next step is a command that repeats the scenario, with its `names`.
    assert not DEFAULT_NAME.findall(str(explanation.as_dict()["text"] | {"steps": []}))


def test_the_close_up_of_play_has_the_names() -> None:
    scenario = leadersim.from_dict(with_names({"protocol": "raft", "duration": "1s"}))

    shown = close_up(leadersim.run(scenario, seed=1), 0, 500_000)

    assert all(shown[part] for part in ("messages", "terms", "timers"))
    assert not DEFAULT_NAME.findall(json.dumps(shown))


def test_every_selector_accepts_a_name() -> None:
    text = HEAD + (
        "clocks: {drift: {ONE: 5ppm}}\n"
        "network:\n"
        "  regions: {matrix: {eu: {us: 80ms}}, place: {all: eu, ONE: us}}\n"
        "  links: [{from: ONE, to: all, latency: 9ms}]\n"
        "faults:\n"
        "- {at: 500ms, partition: [[ONE], [others]], for: 200ms}\n"
        "- {when: {event: crashed, node: ONE}, pause: n2, for: 10ms}\n"
        "liveness: {heal_at: 1s, within: 900ms, crash: ONE}\n"
        "warm_up: 0s\n"
    )
    named = leadersim.loads(text.replace("ONE", "db.eu-1") + "names: {n1: db.eu-1}")

    assert named.network.regions is not None
    assert named.network.regions.one_way_ns["eu", "us"] == 40 * MS
    assert leadersim.run(named).digest == leadersim.run(leadersim.loads(text.replace("ONE", "n1"))).digest


def test_the_users_words_are_kept_as_they_are() -> None:
    faults = [Crash("db-n1", at="1s", description="n1 is what we call it"), Crash("n2", at="1s")]
    names = {"n1": "db-n1", "n2": "db_2"}
    result = leadersim.run(leadersim.Scenario(protocol="raft", duration="2s", names=names, faults=faults))

    first, second = (record for record in result.records if type(record) is FaultStarted)

    assert (first.description, first.event) == ("n1 is what we call it", "db-n1 crashed")
    assert (second.description, second.targets) == ("", ("db_2",))
    assert get_start(result.records).faults == ("n1 is what we call it", "process crash of db_2")


def test_naming_twice_changes_nothing() -> None:
    names = NodeNames({"n1": "db-n2", "n2": "n2.eu"})

    assert names.in_text(names.in_text("n1>n2, n12")) == "db-n2>n2.eu, n12"


@pytest.mark.parametrize(
    ("names", "column", "message"),
    [
        ("{n1: a, n2: a}", 20, "already the name of n1"),
        ("{n4: a}", 9, "expected one of the nodes n1..n3"),
        ("{a: n1}", 9, "write `n1: a`"),
        ("{n1: leader}", 13, "already has a meaning"),
        ("{n1: servers}", 13, "already has a meaning"),
        ("{n1: uniform}", 13, "already has a meaning"),
        ("{n1: n2}", 13, "default name of another node"),
        ("{n1: billing a}", 13, "expected a name such as billing-a"),
        ("{n1: [a]}", 13, "expected a name such as billing-a"),
        (f"{{n1: {'a' * 33}}}", 13, "limit of 32"),
        ("[a, b, c]", 8, "expected a mapping"),
    ],
)
def test_a_wrong_name_is_the_only_error(names: str, column: int, message: str) -> None:
    with pytest.raises(ScenarioError) as caught:
        leadersim.loads(f"{HEAD}names: {names}\nfaults: [{{at: 1s, crash: a}}]")

    (problem,) = caught.value.problems
    assert (problem.line, problem.column) == (3, column)
    assert message in problem.message


def test_errors_have_the_names() -> None:
    head = HEAD + "names: {n1: billing-a}\n"
    with pytest.raises(ScenarioError, match="did you mean 'billing-a'"):
        leadersim.loads(head + "faults: [{at: 1s, crash: biling-a}]")
    with pytest.raises(ScenarioError, match="still active on billing-a"):
        leadersim.loads(head + "faults: [{at: 1s, crash: billing-a}, {at: 1500ms, crash: n1}]")


def test_an_override_that_removes_a_node_drops_its_name() -> None:
    text = "protocol: etcd\nduration: 2s\nnames: {n1: a, s2: b}"

    scenario = leadersim.loads(text, protocol="raft")

    assert leadersim.from_dict(scenario.as_dict()).names == {"n1": "a"}


def test_named_nodes_can_be_shrunk_away() -> None:
    case = with_names({"protocol": {"name": "raft", "nodes": 3}, "duration": "1s", "seed": 1})

    shrunk = shrink(case, lambda candidate: leadersim.from_dict(candidate).duration_ns, budget_s=1)

    assert shrunk["protocol"]["nodes"] == 1
    assert list(shrunk["names"]) == ["n1"]
