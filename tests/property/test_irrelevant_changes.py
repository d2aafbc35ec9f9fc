"""An irrelevant change to a scenario does not change the answer. DESIGN.md states the two rules.

Unlike in `test_invariance.py`, every comparison is exact, and uses one seed.
"""

from dataclasses import replace

import pytest

import leadersim
from protocols import registry
from protocols.api import SECOND
from sim.trace.records import Record
from tests.support.verdicts import list_expected

pytestmark = pytest.mark.slow
Entry = dict[str, object]

# Patroni is a real program and not a model. It needs its own installation, and a minute for each run.
NAMES = [name for name in registry.BUILT_IN if name != "patroni"]
# These are slow to simulate, and share nearly all their code with a model that CI does test.
LEFT_TO_THE_SOAK = ("etcd-naive-blind-put", "etcd-naive-key-per-node", "nomad-cluster", "vault-cluster")
MODELS = [pytest.param(name, marks=pytest.mark.soak if name in LEFT_TO_THE_SOAK else ()) for name in NAMES]
SETTINGS: dict[str, Entry] = {
    "consul-lock": {"timeout": "10s"},  # the shortest that Consul accepts
    "redis-sentinel": {"timeout": "4s", "failover_timeout": "8s"},
}
CRASH: Entry = {"at": "1s", "crash": "leader", "for": "9s"}
RANKS = {"fail": 0, "inconclusive": 1, "unsafe_as_expected": 2, "pass": 2}

LATER_FAULTS_NS = 14 * SECOND
LATER_FAULTS: list[Entry] = [
    {"at": "15s", "isolate": "n2", "for": "100ms"},
    {"at": "15s", "pause": "n2", "for": "6s"},
    {"at": "15s", "loss": "1%", "for": "100ms"},
    {"at": "15s", "degrade": {"duplicate": "1%"}, "for": "100ms"},
    {"at": "15s", "drift": "1%", "node": "n2"},
    {"when": {"event": "crashed"}, "delay": "14s", "freeze": "n3", "for": "1ms"},
]


def build(model: str, *faults: Entry, **keys: object) -> Entry:
    return {
        "duration": "16s",
        "protocol": {"name": model, **SETTINGS.get(model, {"timeout": "4s"})},
        "network": {"latency": "1ms..5ms"},
        "faults": list(faults),
        **keys,
    }


def list_earlier_records(scenario: Entry) -> list[Record]:
    """Return all that happened before the later faults. The first record only describes the scenario."""
    result = leadersim.run(scenario | {"warm_up": "auto"}, trace="summary")
    return [record for record in (*result.records[1:], *result.details) if record.at_ns < LATER_FAULTS_NS]


def outline(scenario: Entry) -> tuple[str, list[tuple[int, type]]]:
    """Return what neither the names of the nodes nor the numbers of the faults can change."""
    result = leadersim.run(scenario)
    return result.status, [(record.at_ns, type(record)) for record in result.records]


# Rule 1: the past depends on no later fault, and on no expectation ----------------------------------


@pytest.mark.parametrize("model", MODELS)
def test_later_faults_change_no_earlier_record(model: str) -> None:
    before = list_earlier_records(build(model, CRASH))
    assert list_earlier_records(build(model, CRASH, *LATER_FAULTS)) == before


@pytest.mark.parametrize("model", MODELS)
def test_the_first_fault_changes_no_earlier_record(model: str) -> None:
    assert list_earlier_records(build(model, LATER_FAULTS[0])) == list_earlier_records(build(model))


@pytest.mark.parametrize("model", ["raft", "etcd-cluster", "lease", "zookeeper"])
@pytest.mark.parametrize("name", ["database-primary", "external-store"])
def test_later_faults_change_no_earlier_request(model: str, name: str) -> None:
    workload = {"name": name, "rate": "2/s"}
    before = list_earlier_records(build(model, CRASH, workload=workload))
    assert list_earlier_records(build(model, CRASH, *LATER_FAULTS, workload=workload)) == before


@pytest.mark.parametrize("model", MODELS)
def test_a_further_expectation_changes_no_record_and_improves_no_verdict(model: str) -> None:
    """A limit on a problem, such as `split_brain_time: < 1s`, is meant to allow it, and is left out."""
    limit = {"election_time": "< 3.5s"}
    further = {"startup_time": "< 1h", "bytes": ">= 0", "downtime": "< 1h"}

    before = leadersim.run(build(model, CRASH, warm_up="auto", expect=limit))
    after = leadersim.run(build(model, CRASH, warm_up="auto", expect=limit | further))

    assert after.records[:-1] == before.records[:-1]
    # The end lists the known limitations that the run has met. Vault has one for a limit on `startup_time`.
    assert replace(after.records[-1], deviations=()) == replace(before.records[-1], deviations=())
    assert RANKS[after.status] <= RANKS[before.status]


@pytest.mark.parametrize("model", MODELS)
def test_labels_change_nothing(model: str) -> None:
    labels = {"name": "other", "names": {"n1": "zeta", "n3": "alpha"}, "start": "14:00:00"}
    labelled = build(model, CRASH | {"description": "a full disk"}, **labels)
    assert outline(labelled) == outline(build(model, CRASH))


@pytest.mark.parametrize("model", MODELS)
def test_the_order_of_the_faults_changes_nothing_if_random_ones_state_their_stream(model: str) -> None:
    pause: Entry = {"at": "11s..12s", "pause": "random", "for": "1s", "stream": 7}
    assert outline(build(model, CRASH, pause)) == outline(build(model, pause, CRASH))


# Rule 2: a shorter duration hides no outage ---------------------------------------------------------

OUTAGES: dict[str, Entry] = {
    "power-off": {"power_off": "leader"},
    "partition": {"partition": ["leader", "others"]},
    "servers": {"power_off": "servers", "for": "12s"},
    "for-ever": {"crash": "contenders"},
}


@pytest.mark.parametrize("model", MODELS)
@pytest.mark.parametrize("outage", OUTAGES)
def test_a_shorter_duration_passes_no_limit_that_the_whole_outage_exceeds(model: str, outage: str) -> None:
    if outage == "servers" and model in ("bully", "ring"):
        pytest.skip("these protocols have no servers")
    fault = OUTAGES[outage] | {"at": "1s"}
    whole = leadersim.run(build(model, fault)).metrics
    downtime_s = whole["downtime"] or 0
    longest_s = whole["longest_outage"] or whole.at_least("longest_outage") or 0
    if downtime_s < 0.01:
        pytest.skip("the fault causes no outage")
    limits = {
        "downtime": f"< {int(900 * downtime_s)}ms",
        "longest_outage": f"< {int(900 * longest_s)}ms",
        "availability": f">= {100 - 90 * downtime_s / 16:.4f}%",
    }

    short = leadersim.run(build(model, fault, duration="1.01s", expect=limits))

    assert [check.name for check in list_expected(short.verdict) if check.outcome == "ok"] == []
