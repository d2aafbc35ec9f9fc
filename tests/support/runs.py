"""Build and run a scenario from its protocol, its duration and its faults.

All other keys keep leadersim's defaults. `short_scenarios.py` has scenarios that are written in YAML.
"""

from typing import Any

import leadersim

Entry = dict[str, Any]

RAFT_CRASH = {
    "duration": "2s",
    "protocol": {"name": "raft", "nodes": 3},
    "faults": [{"at": "1s", "crash": "leader"}],
}


def make_scenario(protocol: object, duration: str, *faults: Entry, **keys: object) -> dict[str, Any]:
    """Return a scenario as a mapping. `keys` are further keys of a scenario file, such as `workload`."""
    return {"protocol": protocol, "duration": duration, "faults": list(faults), **keys}


def run(
    protocol: object, duration: str, *faults: Entry, seed: int | None = None, **keys: Any
) -> leadersim.Result:
    """Run such a scenario, by default with seed 1."""
    return leadersim.run(make_scenario(protocol, duration, *faults, **keys), seed=seed)


def run_without_warm_up(protocol: object, duration: str, *faults: Entry, **keys: Any) -> leadersim.Result:
    """Run a scenario whose nodes start at time 0, so that the first election is a part of the run."""
    return run(protocol, duration, *faults, warm_up="0s", **keys)
