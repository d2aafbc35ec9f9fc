"""Availability is what the clients have, over all protocols and kinds of fault."""

from itertools import product

import pytest

from analysis.measures.metrics import Metrics
from protocols import registry
from sim.trace.records import Operation
from sim.workloads.registry import keeps_log
from tests.property import generated_scenarios as generated
from tests.property import matrix
from tests.property.generated_scenarios import Entry, Written
from tests.property.matrix import SYSTEMS, Coverage, measured, over_protocols, scenario, time, window

REQUESTS = 600
DEADLINE = "150ms"
SHORTEST_RUN_S = 40
"""A request may succeed a deadline after it began, and that must be well below 1 % of the run."""
STRIDE = 5
"""The soak takes every fifth case. No protocol has five kinds of store, so each kind has its turn."""
FEW_OUTAGES = 4
"""Retries hide the last moments of each outage, so with more the requests are too coarse a measure."""


def acknowledged(metrics: Metrics) -> float:
    """Return the share of the requests that succeeded, from the first that did to the scenario's duration."""
    requests = [each for each in metrics.facts.run.details if type(each) is Operation]
    first_ns = min(each.at_ns for each in requests if each.outcome == "ok")
    counted = [each for each in requests if first_ns <= each.at_ns < metrics.facts.start.duration_ns]
    assert len(counted) > REQUESTS / 2
    return sum(each.outcome == "ok" for each in counted) / len(counted)


def client_faults(protocol: str) -> list[Entry]:
    """Return the faults that separate the clients from each other, or the leader from its store."""
    entries: list[Entry] = [
        {"isolate": "c1"},
        {"partition": [["leader", "clients"], ["others"]]},
        {"partition": [["leader", "c1"], ["others", "c2", "c3"]]},
        {"partition": [["leader"], ["clients"]]},
        {"partition": [["leader"], ["resources"]]},
        {"pause": "resources"},
    ]
    return [{"at": window(protocol), **entry, "for": time(protocol, 1.5)} for entry in entries]


def densely_requested(protocol: str, fault: Entry, store: Entry) -> Written:
    """Return a scenario whose requests are dense and have a short deadline, so each samples one moment."""
    duration_s = max(4 * SYSTEMS[protocol].period_s, SHORTEST_RUN_S)
    workload = {
        "name": "database-primary",
        "rate": f"{REQUESTS / duration_s:.2f}/s",
        "arrival": "steady",
        "clients": 3,
        "attempt_timeout": "30ms",
        "retry_interval": "5ms",
        "deadline": DEADLINE,
    }
    written = scenario(protocol, [fault], workload | store)
    return written | {"duration": f"{duration_s}s", "client_timeout": DEADLINE}


def stores(protocol: str) -> list[Entry]:
    """Return the settings of the workload that give the protocol each kind of store."""
    spec, external = registry.get(protocol), {"external": True, "fenced": True}
    if spec.replication:
        return [{}, {"health_check": "500ms"}, external]
    return [{}, external] if keeps_log(spec) else [external]


@over_protocols("kubernetes", "raft")
def test_availability_is_the_share_of_acknowledged_requests(protocol: str, is_whole: bool) -> None:
    """Partial packet loss is left out: it fails requests at random although the leader would accept them."""
    coverage = Coverage(protocol, is_whole)
    faults = [fault for fault in matrix.faults(protocol) if matrix.kind_of(fault) != "loss"]
    if protocol == "zk-naive-create":
        # Flapping gives it three leaders. The newest counts as having fenced the others out, although no
        # client has called it.
        faults = [fault for fault in faults if "flap" not in fault]
    faults += client_faults(protocol)
    if not coverage.is_exhaustive:
        faults = faults[: len(matrix.leader_faults(protocol))]  # each of these causes one outage
    cases = product(faults, stores(protocol))
    valid = (written for case in cases if generated.is_valid(written := densely_requested(protocol, *case)))

    numbered = list(enumerate(coverage.choose(valid, sample=1)))
    for seed, written in numbered[::STRIDE]:
        metrics = measured(written, seed, with_operations=True)
        if len(metrics.facts.outages) > FEW_OUTAGES:
            continue
        tolerance = 0.03 if "health_check" in written["workload"] else 0.01
        expected = pytest.approx(acknowledged(metrics), abs=tolerance)
        coverage.compare(metrics["availability"], expected, written, seed)

    coverage.conclude(sample=1, whole=25 // STRIDE)


def test_leader_that_begins_a_new_term_without_stepping_down_serves_every_key() -> None:
    """This Bully hears its rival and announces itself again, while its requests to the store are lost."""
    fault = {"at": "2s", "isolate": "leader", "direction": "out", "for": "3s"}
    metrics = measured(densely_requested("bully", fault, {}), seed=0, with_operations=True)

    assert metrics["availability"] == pytest.approx(acknowledged(metrics), abs=0.01)
