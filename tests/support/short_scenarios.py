"""Scenarios of a few lines of YAML, for tests that vary a fault or an expectation."""

import json
from pathlib import Path
from typing import Any

import yaml

import leadersim

_LEASE = {
    "warm_up": "auto",
    "duration": "20s",
    "protocol": {"name": "lease", "nodes": 3, "timeout": "4s"},
    "network": {"latency": "2ms"},
}
_RAFT = {
    "warm_up": "0s",
    "duration": "10s",
    "protocol": {"name": "raft", "nodes": 3},
    "network": {"latency": {"uniform": ["1ms", "3ms"]}},
}


def load(faults: str, *overrides: str) -> leadersim.Scenario:
    """Return 30 s of a lease of 4 s, with these faults in YAML and these arguments of `--set`."""
    cluster = "protocol: {name: lease, nodes: 3, timeout: 4s}, network: {latency: 2ms}"
    return leadersim.loads(
        f"{{warm_up: auto, duration: 30s, {cluster}, faults: [{faults}]}}", overrides=overrides
    )


def lease_scenario(*lines: str) -> dict[str, Any]:
    """Return a lease of 4 s that runs for 20 s, with these lines added or replaced."""
    return {**_LEASE, **yaml.safe_load("\n".join(lines))}


def write_lease_scenario(folder: Path, *lines: str) -> str:
    """Write that scenario, and return its path."""
    (folder / "s.yaml").write_text(json.dumps(lease_scenario(*lines)))
    return str(folder / "s.yaml")


def raft_scenario(*lines: str) -> dict[str, Any]:
    """Return three Raft nodes that run for 10 s without a warm-up, with these lines added or replaced."""
    return {**_RAFT, **yaml.safe_load("\n".join(lines))}


def run_raft(*lines: str) -> leadersim.Result:
    """Run that scenario."""
    return leadersim.run(raft_scenario(*lines))


def run_with_short_timeout(protocol: str, keys: str, seed: int = 1) -> leadersim.Result:
    """Run any protocol with a timeout of 2 s for 16 s. `keys` are separated by commas, as in `{...}`."""
    scenario = f"{{warm_up: auto, duration: 16s, protocol: {{timeout: 2s, name: {protocol}}}, {keys}}}"
    return leadersim.run(yaml.safe_load(scenario), seed=seed)


def list_codes(result: leadersim.Result | leadersim.Sweep) -> list[str]:
    """Return the codes of a result's findings."""
    return [finding.code for finding in result.findings]
