"""Cutting off a region cuts it off, and one file places the servers of every protocol."""

from typing import Any

import pytest

import leadersim
from leadersim.errors import ScenarioError

PROTOCOLS = ["raft", "lease", "zookeeper"]
MATRIX = {"east": {"west": "8ms", "eu": "8ms"}, "west": {"eu": "12ms"}}
CONTENDERS = {"n1": "west", "n2": "east", "n3": "eu"}


def build(protocol: str, place: dict[str, str], *faults: dict[str, Any]) -> dict[str, Any]:
    return {
        "duration": "4s",
        "protocol": {"name": protocol, "nodes": 3, "timeout": "500ms"},
        "network": {"regions": {"place": CONTENDERS | place, "matrix": MATRIX}},
        "workload": {"name": "job-scheduler", "interval": "500ms", "fenced": True},
        "faults": [{"at": "1s", "for": "2s", **fault} for fault in faults],
    }


def list_targets(scenario: dict[str, Any]) -> set[str]:
    events = leadersim.run(scenario).events
    return set(events.query("kind == 'fault_started'")["values"].iloc[0]["targets"])


@pytest.mark.parametrize("protocol", PROTOCOLS)
@pytest.mark.parametrize("store", ["east", "west", "eu"])
def test_others_equals_the_other_regions_spelled_out(protocol: str, store: str) -> None:
    def run(others: object) -> tuple[str, str]:
        cut = {"from": "region east", "to": others}
        faults: list[dict[str, Any]] = [{"partition": ["region east", others]}, {"cut": cut}]
        first, second = (leadersim.run(build(protocol, {"r1": store}, fault)).digest for fault in faults)
        return first, second

    assert run("others") == run(["region west", "region eu"])


def test_the_store_is_spared_unless_a_region_stands_opposite_and_the_store_is_placed() -> None:
    cut_off = {"partition": ["region east", "others"]}

    assert "r1" in list_targets(build("raft", {"r1": "eu"}, cut_off))
    assert "r1" not in list_targets(build("raft", {}, cut_off))
    assert "r1" not in list_targets(build("raft", {"r1": "eu"}, {"partition": ["leader", "others"]}))
    assert "r1" not in list_targets(build("raft", {"r1": "eu"}, {"crash": ["region west", "others"]}))


@pytest.mark.parametrize(
    ("protocol", "servers"), [("raft", set()), ("lease", {"s1"}), ("zookeeper", {"s1", "s2"})]
)
@pytest.mark.parametrize("place", [{"s1": "eu", "s2": "eu", "s3": "east"}, {"s1..s2": "eu", "s3": "east"}])
def test_a_protocol_ignores_the_servers_that_it_lacks(protocol: str, servers: set[str], place: Any) -> None:
    assert list_targets(build(protocol, place, {"crash": "region eu"})) == {"n3", *servers}


@pytest.mark.parametrize("place", [{"n4": "eu"}, {"db": "eu"}, {"s1": "euu"}])
def test_a_misspelt_node_or_region_is_still_an_error(place: dict[str, str]) -> None:
    with pytest.raises(ScenarioError, match=r"network\.regions\.place"):
        leadersim.load(build("raft", place))


def test_a_drift_of_a_missing_server_is_not_dropped() -> None:
    with pytest.raises(ScenarioError, match=r"clocks\.drift\.s1") as caught:
        leadersim.load(build("raft", {}) | {"clocks": {"drift": {"s1": "1%"}}})
    assert "servers" not in str(caught.value)


@pytest.mark.parametrize(
    "guess",
    [
        {"regions": ["east", "west"]},
        {"nodes": [{"name": "a", "region": "east"}]},
        {"nodes": {"n1": {"region": "east"}}},
        {"protocol": {"name": "raft", "regions": 3}},
        {"protocol": {"name": "raft", "nodes": [{"region": "east"}]}},
        {"network": {"regions": ["east", "west"]}},
        {"network": {"regions": {"place": {"n1": "east"}}}},
        {"network": {"latency": {"same_region": "1ms", "cross_region": "40ms"}}},
    ],
    ids=str,
)
def test_a_guessed_form_of_regions_is_shown_the_right_one_once(guess: dict[str, Any]) -> None:
    with pytest.raises(ScenarioError) as caught:
        leadersim.load({"duration": "1s", "protocol": "raft"} | guess)

    assert str(caught.value).count("network: {regions: {place:") == 1


@pytest.mark.parametrize(
    ("place", "fault", "status"),
    [
        ({}, {"partition": ["region east", "others"]}, "inconclusive"),
        ({}, {"partition": ["region east", "region west"]}, "inconclusive"),
        ({}, {"cut": {"from": "region east", "to": "others"}}, "inconclusive"),
        ({}, {"partition": ["region east", ["others", "r1"]]}, "pass"),
        ({}, {"isolate": "region east"}, "pass"),
        ({"r1": "eu"}, {"partition": ["region east", "others"]}, "pass"),
    ],
)
def test_a_store_in_no_region_leaves_a_partition_of_regions_undecided(place, fault, status):
    scenario = build("lease", place, fault) | {"expect": {"longest_outage": "< 3s"}}

    assert leadersim.run(scenario).status == status


@pytest.mark.parametrize("place", [{"n3": "eu"}, {"n2..n3": "eu"}, {"r1": "eu", "s1..s3": "west"}])
def test_a_scenario_that_an_override_has_made_smaller_can_be_saved_and_read_again(place):
    smaller = leadersim.load(build("lease", place), {"nodes": 2})

    assert leadersim.run(smaller.as_dict()).digest == leadersim.run(smaller).digest
