"""Builds and reads runs of the protocol `patroni`."""

from typing import Any

import pytest

from leadersim import Result
from leadersim._addons.hosted import patroni
from leadersim._run.loading import from_dict
from sim.scenario import Scenario
from sim.trace.records import BecameLeader, ReasonLogged

needs_patroni = pytest.mark.skipif(not patroni.is_installed(), reason="the extra `patroni` is not installed")
SHORT: dict[str, Any] = {"ttl": "20s", "loop_wait": "5s", "retry_timeout": "5s"}
"""The shortest ttl that Patroni accepts, which keeps the runs short."""


def patroni_scenario(
    *faults: dict[str, Any], duration: str = "50s", workload: dict[str, Any] | None = None, **protocol: Any
) -> Scenario:
    """Return a cluster on a LAN whose clients write ten times a second."""
    return from_dict(
        {
            "warm_up": "0s",
            "duration": duration,
            "protocol": {"name": "patroni", **protocol},
            "network": {"latency": {"uniform": ["100us", "500us"]}},
            "workload": {"name": "database-primary", "rate": "10/s", **(workload or {})},
            "faults": list(faults),
        }
    )


def primaries(result: Result) -> list[tuple[float, str]]:
    """Return when each primary began to accept writes, in seconds, and its name."""
    return [(record.at_ns / 1e9, record.node) for record in result.records if type(record) is BecameLeader]


def logged(result: Result) -> str:
    """Return the reasons that the programs gave, one on each line."""
    return "\n".join(record.message for record in result.records if type(record) is ReasonLogged)
