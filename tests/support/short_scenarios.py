"""Scenarios of one line, for tests that vary a fault or an expectation."""

from __future__ import annotations

import leadersim


def load(faults: str, *overrides: str) -> leadersim.Scenario:
    """Return 30 s of a lease of 4 s, with these faults in YAML and these arguments of `--set`."""
    cluster = "protocol: {name: lease, nodes: 3, timeout: 4s}, network: {latency: 2ms}"
    return leadersim.loads(
        f"{{warm_up: auto, duration: 30s, {cluster}, faults: [{faults}]}}", overrides=overrides
    )


def list_codes(result: leadersim.Result | leadersim.Sweep) -> list[str]:
    """Return the codes of a result's findings."""
    return [finding.code for finding in result.summary.findings]
