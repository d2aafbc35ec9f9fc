"""The settings of `clocks:`, `network:` and `disk:` are possible causes, like faults."""

import pytest

import leadersim
from leadersim._explain.injected import without_injected
from leadersim._run.loading import from_dict
from protocols.api import MS
from sim.cluster.topology import Topology
from tests.support.paths import ROOT

RAFT = {"duration": "3s", "protocol": {"name": "raft", "nodes": 3}, "expect": {"leader_changes": 0}}
CRASH = {"at": "2s", "crash": "leader"}


def list_needed(explanation: leadersim.Explanation) -> list[list[str]]:
    return [row["names"] for row in explanation.as_dict()["faults"] if row["necessary"]]


def read_chain(explanation: leadersim.Explanation, key: str, field: str) -> dict[str, float]:
    """Return a field of the steps of one kind, by node."""
    steps = [step["fields"] for step in explanation.as_dict()["chain"] if step["key"] == key]
    return {step["node"]: step[field] for step in steps}


@pytest.mark.slow
@pytest.mark.usefixtures("few_reruns")
def test_drift_is_needed_beside_the_partition_and_a_longer_session_is_no_cure() -> None:
    explanation = leadersim.explain(ROOT / "tests/data/explain/drift-and-partition.yaml")
    rates = read_chain(explanation, "chain-clock-drift", "rate_ppm")

    assert list_needed(explanation) == [["partition of the leader from the servers"], ["clock drift"]]
    assert {(node[0], rate) for node, rate in rates.items()} == {("n", -300_000), ("s", 300_000)}
    assert explanation.mitigations == ["workload.fenced=true"]
    assert explanation.as_dict()["stopgaps"][0]["set"] == ["protocol.session_timeout=40s"]


@pytest.mark.slow
def test_a_bound_on_drift_is_told_as_a_rule_since_each_election_changes_the_rates() -> None:
    scenario = {
        "protocol": {"name": "lock-server", "ttl": "4s"},
        "clocks": {"drift": "30%"},
        "duration": "10s",
    }
    explanation = leadersim.explain(scenario | {"faults": [{"at": "2s", "isolate": "leader"}]})
    steps = [step for step in explanation.as_dict()["chain"] if step["key"].endswith("drift")]

    assert [step["fields"] for step in steps] == [{"bound": "30%"}]


@pytest.mark.slow
def test_latency_is_a_cause_without_any_fault_and_a_longer_timeout_cures_it() -> None:
    environment = {"network": {"latency": "100ms"}, "clocks": {"drift": "50ppm"}}
    explanation = leadersim.explain(RAFT | environment | {"protocol": "raft", "duration": "10s"})

    assert list_needed(explanation) == [["network latency of 100ms"]]
    assert read_chain(explanation, "chain-clock-drift", "rate_ppm") == {}
    assert explanation.mitigations[0].startswith("protocol.election_timeout=")


@pytest.mark.slow
def test_a_setting_is_named_although_a_fault_can_take_its_place() -> None:
    explanation = leadersim.explain(RAFT | {"network": {"loss": "50%"}, "faults": [CRASH]}, seed=1)

    assert list_needed(explanation) == [["process crash of the leader", "message loss of 50%"]]


@pytest.mark.usefixtures("hasty")
def test_the_chain_has_the_offsets_of_the_clocks() -> None:
    """A lease of 20 s that is renewed every 10 s seems expired only to a clock that is 10 s further ahead."""
    timers = {"ttl": "20s", "renew_interval": "10s", "poll_interval": "10s"}
    protocol = {"name": "lease", "time": "client", "unsafe": True, **timers}
    clocks = {"offset": {"uniform": ["-30s", "30s"]}}
    explanation = leadersim.explain({"duration": "30s", "protocol": protocol, "clocks": clocks})
    errors = read_chain(explanation, "chain-clock-offset", "error")
    old, new = read_chain(explanation, "chain-led", "term")

    assert errors[new] - errors[old] > 10


@pytest.mark.usefixtures("hasty")
def test_harmless_settings_are_not_listed() -> None:
    environment = {"network": {"latency": "3ms"}, "clocks": {"drift": "50ppm"}, "disk": {"fsync": "1ms"}}
    explanation = leadersim.explain(RAFT | environment | {"faults": [CRASH]})

    assert explanation.faults["names"].tolist() == [["process crash of the leader"]]


def test_regions_lose_their_distances_but_keep_their_names() -> None:
    regions = {"place": {"all": "us", "n3": "eu"}, "matrix": {"us": {"eu": "200ms"}}}
    case = RAFT | {"network": {"regions": regions}, "faults": [{"at": "1s", "isolate": "region eu"}]}

    assert Topology(from_dict(without_injected(case, {1}))).environment.round_trip_ns == 2 * MS
