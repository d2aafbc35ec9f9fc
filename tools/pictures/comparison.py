"""A plot of the failover times of Raft, a lease and ZooKeeper.

Defaults alone would credit a protocol with what its timeout does. So the three are also given the same
timeout, and a second experiment shows what a short timeout costs.
"""

from __future__ import annotations

from typing import Any

import leadersim
from tools.pictures.svg import render

SEEDS, NODES, PAUSE_S = 100, 3, 2
LATENCY_MS = (1, 5)

# The label, the settings in words, and the protocol. ZooKeeper's clients ping after a third of their timeout,
# so the others get that interval too. 4 s is the shortest session that its default tick allows.
GROUPS: dict[str, list[tuple[str, str, dict[str, Any]]]] = {
    "With leadersim's defaults": [
        ("Raft", "timeout 150 to 300 ms", {"name": "raft", "election_timeout": ["150ms", "300ms"]}),
        ("Lease", "TTL 30 s", {"name": "database-row", "ttl": "30s", "renew_interval": "10s"}),
        ("ZooKeeper", "session 10 s", {"name": "zookeeper-election", "session_timeout": "10s"}),
    ],
    "With timeouts from 4 s": [
        (
            "Raft",
            "timeout 4 to 8 s",
            {"name": "raft", "election_timeout": ["4s", "8s"], "heartbeat_interval": "1333ms"},
        ),
        ("Lease", "TTL 4 s", {"name": "database-row", "ttl": "4s", "renew_interval": "1333ms"}),
        ("ZooKeeper", "session 4 s", {"name": "zookeeper-election", "session_timeout": "4s"}),
    ],
}


def _sweep(protocol: dict[str, Any], fault: dict[str, str]) -> leadersim.Sweep:
    scenario = {
        "duration": "75s",
        "protocol": protocol | {"nodes": NODES},
        "network": {"latency": {"uniform": [f"{ms}ms" for ms in LATENCY_MS]}},
        # The fault falls anywhere between two renewals.
        "faults": [fault | {"at": "20s..40s"}],
    }
    return leadersim.sweep(scenario, seeds=SEEDS, jobs=1)


def _row(label: str, settings: str, protocol: dict[str, Any]) -> dict[str, Any]:
    times_s = _sweep(protocol, {"crash": "leader"}).runs["failover_time"]
    paused = _sweep(protocol, {"pause": "leader", "for": f"{PAUSE_S}s"})
    # A ZooKeeper client may step down until it has reconnected, which does not replace it.
    leaders = paused.table("leaderships").groupby("seed")["node"].nunique()
    if min(times_s.count(), len(leaders)) < SEEDS:
        raise RuntimeError(f"some runs of {protocol} have no result, and the plot would hide them")
    return {"label": label, "settings": settings, "times_s": sorted(times_s), "replaced": (leaders > 1).sum()}


def draw() -> str:
    """Simulate every configuration, and return the plot as SVG."""
    groups = {title: [_row(*each) for each in rows] for title, rows in GROUPS.items()}
    return render(
        "comparison", groups=groups, seeds=SEEDS, nodes=NODES, pause_s=PAUSE_S, latency_ms=LATENCY_MS
    )
