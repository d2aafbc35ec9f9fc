"""With fencing, split brain causes no anomalies in any workload or protocol.

What a missing leader costs (late jobs, refused requests) is not counted here, nor what the network may
do to one leader alone.
"""

from collections import Counter
from typing import Any

import pytest

from analysis.measures.metrics import anomaly_metric
from analysis.results.result import Result
from leadersim import run
from protocols import registry
from sim.rng.streams import Seed, Stream
from tests.scenarios.workload_settings import QUICK, WORK

PROTOCOLS = (
    "raft",
    "lock-server",
    "lease",
    "kubernetes",
    "zookeeper",
    "etcd",
)

SPLIT_BRAIN_ANOMALIES = {
    "config-updates": ("duplicate_numbers", "older_after_newer"),
    "database-primary": ("stale_writes", "updates_overwritten", "updates_lost"),
    "distributed-lock": ("updates_lost",),
    "external-store": ("stale_writes",),
    "job-scheduler": ("jobs_run_twice",),
    "rate-limiter": ("admitted_over_limit",),
}
"""The anomalies that split brain causes in an unfenced resource."""


def faults(draw: Stream) -> list[dict[str, Any]]:
    """Return one to three kinds of fault, at random times."""
    who = ("leader", "a contender")
    kinds: list[dict[str, Any]] = [
        {"rate": "20/min", "pause": draw.choice(who), "for": draw.choice(("300ms", "1s", "3s"))},
        {"rate": "10/min", "isolate": draw.choice(who), "for": "2s"},
        {"rate": "8/min", "crash": draw.choice((*who, "r1", "a server")), "for": "500ms"},
        {"rate": "10/min", "clock": {"of": "a contender", "step": draw.choice(("-3s", "5s"))}},
    ]
    return [{"from": "1s", **kind} for kind in draw.subset(kinds, draw.randrange(1, 4))]


def swarm(seed: int, fenced: bool) -> dict[str, Any]:
    """Return the scenario of a seed; fenced or not, it is the same but for that."""
    draw = Seed(seed).stream("workload swarm")
    protocol, workload = draw.choice(PROTOCOLS), draw.choice(tuple(WORK))
    network = {
        "latency": {"uniform": ["1ms", "20ms"]},
        "loss": "3%" if draw.chance(0.4) else "0%",
        "duplicate": "3%" if draw.chance(0.3) else "0%",
    }
    return {
        "warm_up": "0s",
        "name": f"workload-swarm-{seed}",
        "description": "Everything is drawn from the seed.",
        "duration": "15s",
        "protocol": {"name": protocol, **QUICK.get(protocol, {})},
        "network": network,
        "disk": {"fsync": "2ms"} if draw.chance(0.5) else {},
        "workload": {"name": workload, **WORK[workload], "fenced": fenced},
        "faults": faults(draw),
    }


def count_anomalies(seed: int, fenced: bool) -> tuple[int, Result]:
    """Return the number of anomalies in the run with that seed, and its result."""
    scenario = swarm(seed, fenced)
    result = run(scenario, seed=seed)
    names = SPLIT_BRAIN_ANOMALIES[scenario["workload"]["name"]]
    if any("clock" in fault for fault in scenario["faults"]):  # a step cuts a window short, fenced or not
        names = tuple(name for name in names if name != "admitted_over_limit")
    return sum(int(result.metrics[anomaly_metric(name)] or 0) for name in names), result


def seeds_with_anomalies(seeds: range) -> list[int]:
    """Return the seeds in which a fenced resource had an anomaly, or accepted a stale term."""
    found = []
    for seed in seeds:
        anomalies, result = count_anomalies(seed, True)
        stale = result.metrics["violations.fencing"] or result.metrics["stale_writes"]
        if anomalies or stale:
            found.append(seed)
    return found


@pytest.mark.slow
def test_only_unfenced_resources_have_anomalies() -> None:
    """Several runs without fencing must have anomalies, or the swarm would prove nothing."""
    assert seeds_with_anomalies(range(1, 21)) == []
    assert sum(count_anomalies(seed, False)[0] > 0 for seed in range(1, 21)) >= 3


@pytest.mark.soak
def test_fenced_resources_have_no_anomalies_in_many_runs() -> None:
    assert seeds_with_anomalies(range(21, 421)) == []


def test_a_limiter_that_resumes_its_term_counts_the_requests_on_their_way() -> None:
    """The limiter's ZooKeeper session survives an isolation, which delays the admitted requests."""
    result = run(swarm(793, True) | {"protocol": "zookeeper"}, seed=793)

    assert result.leaderships.duplicated(["node", "term"]).any()
    assert result.metrics[anomaly_metric("admitted_over_limit")] == 0


def test_swarm_draws_every_protocol_and_workload() -> None:
    drawn = Counter((swarm(seed, True)["protocol"]["name"]) for seed in range(200))
    jobs = Counter((swarm(seed, True)["workload"]["name"]) for seed in range(200))

    assert set(drawn) == set(PROTOCOLS) <= set(registry.names())
    assert set(jobs) == set(WORK) == set(SPLIT_BRAIN_ANOMALIES)
