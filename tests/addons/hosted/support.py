"""Scenarios for the services in `lock.py` and `planted.py`."""

from typing import Any

STORE = {"name": "external-store", "rate": "20/s", "work": "10ms"}
CUT = [{"at": "20s", "isolate": "leader", "for": "20s"}]
PAUSE = {"when": {"event": "leader_elected"}, "pause": "that node", "for": "5s"}


def lock_scenario(lock: str, faults: list[dict[str, Any]], **settings: Any) -> dict[str, Any]:
    """Return a one-minute scenario for the service of that name in `lock.py`."""
    return {
        "warm_up": "0s",
        "name": "lock",
        "description": "Three copies of a service want a lock.",
        "duration": "60s",
        "protocol": {"name": f"tests.addons.hosted.lock:{lock}", **settings},
        "network": {"latency": {"uniform": ["1ms", "5ms"]}},
        "workload": STORE,
        "faults": faults,
    }


def planted_scenario(name: str, *faults: dict[str, Any], nodes: int = 2, **keys: Any) -> dict[str, Any]:
    """Return a short scenario for the service of that name in `planted.py`."""
    protocol = {"name": f"tests.addons.hosted.planted:{name}", "nodes": nodes}
    return {
        "warm_up": "0s",
        "duration": "10s",
        "protocol": protocol,
        "faults": [*faults],
        "expect": "safety",
        **keys,
    }
