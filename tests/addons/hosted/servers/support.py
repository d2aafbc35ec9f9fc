"""Runs small services against the servers."""

from typing import Any

import leadersim


def run_with_store(
    spec: str, *faults: dict[str, Any], duration_s: int = 60, **settings: Any
) -> leadersim.Result:
    """Run the service `MODULE:NAME` with writes to an external store."""
    scenario = {
        "warm_up": "0s",
        "name": "servers",
        "description": "A service talks to a server.",
        "duration": f"{duration_s}s",
        "protocol": {"name": spec, **settings},
        "network": {"latency": {"uniform": ["1ms", "5ms"]}},
        "workload": {"name": "external-store", "rate": "5/s", "work": "10ms"},
        "faults": list(faults),
    }
    return leadersim.run(scenario)
