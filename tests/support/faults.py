"""Helpers for the tests of faults: small worlds that run to a given time and are then inspected."""

from collections.abc import Sequence
from typing import Any

from leadersim._run.loading import from_dict
from protocols.api import MS
from sim.cluster.cluster import Cluster
from sim.cluster.topology import Topology
from sim.run import build


def scenario(faults: Sequence[dict[str, Any]] = (), **parts: Any) -> dict[str, Any]:
    """Return a scenario of three Raft servers on a network that takes 1 ms; `parts` replace its keys."""
    return {
        "warm_up": "0s",
        "name": "small-world",
        "description": "A world for a test.",
        "duration": "10s",
        "protocol": {"name": "raft", "nodes": 3},
        "faults": list(faults),
        **parts,
    }


def world(faults: Sequence[dict[str, Any]] = (), seed: int = 1, **parts: Any) -> Cluster:
    """Return a world with these faults, started."""
    cluster = build(Topology(from_dict(scenario(faults, **parts))), seed)
    cluster.start()
    return cluster


def at(cluster: Cluster, time_ms: float) -> Cluster:
    """Run a world up to just before a time, in milliseconds."""
    cluster.kernel.run(until=int(time_ms * MS))
    return cluster


def of(cluster: Cluster, kind: type) -> list[Any]:
    """Return the trace events of one kind so far."""
    return [record for record in cluster.trace.events if type(record) is kind]


def times_ms(cluster: Cluster, kind: type) -> list[int]:
    """Return when trace events of one kind happened, in whole milliseconds."""
    return [record.at_ns // MS for record in of(cluster, kind)]
