"""Metamorphic tests: a change that should not matter moves none of the three results, and no verdict."""

import json
from collections.abc import Callable
from dataclasses import replace
from functools import cache
from typing import Any

import pytest
import yaml

import leadersim
from analysis.results.result import Result
from leadersim.errors import ScenarioError
from protocols import registry
from sim.faults.registry import FAULTS
from sim.workloads.registry import BUILT_IN as WORKLOADS

pytestmark = pytest.mark.slow
Document = dict[str, Any]

SEEDS = range(10)
TOLERANCE_S = 0.2
"""A twentieth of the timeout, and far less than the heartbeat by which a cliff moves a figure."""
OUTLIERS = 1
"""A fault that came just before a renewal may now come just after it. That is rare, unlike a cliff."""

TIMERS_US = {
    "raft": ("heartbeat_interval", 1_333_000),  # 0.1 % more no longer fits into the timeout three times
    "lease": ("renew_interval", 1_333_000),
    "zookeeper": ("tick_time", 266_000),
    "etcd": ("election_timeout", 1_000_000),
}
DEFAULTS = {
    "raft": {"election_timeout": "4s..8s"},
    "lease": {"ttl": "4s"},
    "zookeeper": {"session_timeout": "4s"},
    "etcd": {"ttl": "4s"},
}
MAIN_FAULTS: dict[str, Document] = {
    "crash": {"crash": "leader"},
    "partition": {"partition": ["leader", "others"], "for": "10s"},
    "pause": {"pause": "leader", "for": "10s"},
}
STORE = {"workload": {"name": "external-store", "rate": "2/s"}}


def build(protocol: str, fault: Document) -> Document:
    timer, length_us = TIMERS_US[protocol]
    settings: Document = {"name": protocol, "nodes": 3, "timeout": "4s", timer: f"{length_us}us"}
    if protocol == "raft":
        settings |= {"pre_vote": True, "check_quorum": True}
    return {
        "warm_up": "40s" if protocol == "raft" else "5s",  # so that its timers can drift apart
        "duration": "20s",
        "protocol": settings,
        "network": {"latency": "1ms..3ms"},  # with a constant one, any change decides the ties anew
        "faults": [fault | {"at": "1s..5s"}],
    }


def measure(scenario: Document, seed: int) -> Document:
    return _measure_once(json.dumps(scenario), seed)


@cache
def _measure_once(scenario: str, seed: int) -> Document:
    result = leadersim.run(json.loads(scenario), seed=seed)
    names = "election_time", "split_brain_time", "split_brain_incidents", "downtime"
    return {name: result.metrics[name] for name in names} | {"status": result.status}


def add_service_time(scenario: Document) -> Document:
    return scenario | {"nodes": {"service_time": "1us"}}


def lengthen_timer(scenario: Document) -> Document:
    timer, length_us = TIMERS_US[scenario["protocol"]["name"]]
    return scenario | {"protocol": scenario["protocol"] | {timer: f"{length_us * 1001 // 1000}us"}}


def state_defaults(scenario: Document) -> Document:
    return scenario | {
        "protocol": scenario["protocol"] | DEFAULTS[scenario["protocol"]["name"]],
        "network": scenario["network"] | {"loss": "0%"},
        "nodes": {"service_time": "0s"},
        "client_timeout": "1s",
    }


def lengthen_quiet_end(scenario: Document) -> Document:
    return scenario | {"duration": "30s"}


def rename_nodes(scenario: Document) -> Document:
    return scenario | {"names": {"n1": "zulu", "n2": "mike", "n3": "alfa"}}


def add_tiny_loss(scenario: Document) -> Document:
    return scenario | {"network": scenario["network"] | {"loss": "0.0001%"}}


def cut_unused_link(scenario: Document) -> Document:
    """Cut the store off from a follower, until before that can be elected."""
    cut = {"at": "100ms", "partition": ["a follower", "resources"], "for": "500ms"}
    return scenario | {"faults": [*scenario["faults"], cut]}


@pytest.fixture(params=["raft", "lease", "zookeeper", pytest.param("etcd", marks=pytest.mark.soak)])
def protocol(request: pytest.FixtureRequest) -> str:
    return str(request.param)


@pytest.mark.parametrize("fault", MAIN_FAULTS)
@pytest.mark.parametrize(
    ("change", "workload"),
    [
        (add_service_time, {}),
        (add_service_time, STORE),
        (lengthen_timer, {}),
        (lengthen_timer, STORE),
        (add_tiny_loss, STORE),
        (cut_unused_link, STORE),
    ],
)
def test_a_tiny_change_moves_no_result(
    protocol: str, fault: str, change: Callable[[Document], Document], workload: Document
) -> None:
    scenario = build(protocol, MAIN_FAULTS[fault]) | workload
    pairs = [(measure(scenario, seed), measure(change(scenario), seed)) for seed in SEEDS]
    moved = [(before, after) for before, after in pairs if after != pytest.approx(before, abs=TOLERANCE_S)]
    assert len(moved) <= OUTLIERS
    assert ("fail", "pass") not in [(before["status"], after["status"]) for before, after in pairs]


@pytest.mark.parametrize("fault", MAIN_FAULTS)
@pytest.mark.parametrize("workload", [{}, STORE])
@pytest.mark.parametrize("change", [state_defaults, lengthen_quiet_end, rename_nodes])
def test_the_same_events_give_exactly_the_same_results(
    protocol: str, fault: str, change: Callable[[Document], Document], workload: Document
) -> None:
    scenario = build(protocol, MAIN_FAULTS[fault]) | workload
    assert measure(change(scenario), seed=0) == measure(scenario, seed=0)


# Renamed twins --------------------------------------------------------------------------------------

EXAMPLES = {name: yaml.safe_load(kind.example) for name, kind in FAULTS.items()}


def describe(result: Result) -> tuple[object, ...]:
    codes = [finding.code for finding in result.verdict.findings]
    return result.status, dict(result.metrics), codes, result.metrics.facts.end.deviations


def run_if_accepted(scenario: Document) -> tuple[object, ...] | None:
    """Return what a run shows, or None if the scenario is refused. An internal error fails the test."""
    try:
        return describe(leadersim.run(scenario))
    except ScenarioError:
        return None


@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize("name", ["etcd-cluster", "kubernetes", "zookeeper"])
def test_a_renamed_fault_is_judged_like_the_original(
    name: str, fault: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(globals(), "Twin", type("Twin", (FAULTS[fault],), {"__module__": __name__}))
    scenario = {"duration": "18s", "protocol": name, "expect": {"downtime": "< 1min"}}
    original = run_if_accepted(scenario | {"faults": [EXAMPLES[fault]]})
    assert (
        run_if_accepted(scenario | {"faults": [EXAMPLES[fault] | {"name": f"{__name__}:Twin"}]}) == original
    )


@pytest.mark.parametrize("name", [name for name in registry.BUILT_IN if not registry.is_hosted(name)])
def test_a_renamed_protocol_is_judged_like_the_original(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(globals(), "TWIN", replace(registry.get(name), name="twin"))
    scenario = {"duration": "20s", "network": {"loss": "5%"}, "faults": [{"at": "12s", "stop": "leader"}]}
    original = describe(leadersim.run(scenario | {"protocol": name}))
    assert describe(leadersim.run(scenario | {"protocol": f"{__name__}:TWIN"})) == original


@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize("workload", [None, *WORKLOADS])
def test_no_fault_ends_in_an_internal_error(protocol: str, workload: str | None, fault: str) -> None:
    scenario = build(protocol, {}) | {"warm_up": "0s", "duration": "16s", "faults": [EXAMPLES[fault]]}
    if fault == "restart":
        scenario["faults"] = [{"at": "9s", "crash": "n1"}, EXAMPLES[fault]]
    if workload in ("database-primary", "external-store", "rate-limiter"):
        scenario["workload"] = {"name": workload, "rate": "2/s"}
    elif workload:
        scenario["workload"] = workload
    try:
        result = leadersim.run(scenario)
    except ScenarioError:
        # These need an ability that not every protocol has.
        assert FAULTS[fault].category == "admin" or fault in ("wipe", "reset_connections", "lose")
    else:
        assert "exception" not in [violation.property for violation in result.violations]
        assert str(result)
