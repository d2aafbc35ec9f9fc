"""The clients of `zookeeper-ensemble` stay with one server, and sleep before they turn to the next."""

from collections.abc import Iterator
from dataclasses import dataclass
from statistics import mean
from typing import Any

import pytest

import leadersim
from protocols.api import MS
from sim.workloads.client import Client, workload

WORKLOAD = {"name": "database-primary", "rate": "20/s", "clients": 1}


def measure_outage_s(seed: int, written_workload: dict[str, Any], victim: str = "leader") -> float:
    """Return the longest time without a write after a server is killed."""
    scenario = {
        "duration": "3s",
        "client_timeout": "100ms",
        "warm_up": "2s",
        "protocol": {"name": "zookeeper-ensemble", "tick_time": "100ms"},
        "workload": written_workload,
        "faults": [{"at": "1s", "crash": victim}],
    }
    return float(leadersim.run(scenario, seed=seed).metrics["longest_outage"] or 0)


@pytest.mark.slow
def test_a_client_is_down_about_as_long_as_curator_was_when_the_leader_is_killed() -> None:
    """Curator 5.9.0 was down for 1.2 s on average. With a standard deviation of 0.7 s, 40 runs give 0.3 s."""
    outages_s = [measure_outage_s(seed, WORKLOAD) for seed in range(40)]

    assert mean(outages_s) == pytest.approx(1.2, abs=0.3)
    assert max(outages_s) > 2  # it has tried all servers, and slept for a further second


@pytest.mark.slow
def test_only_the_client_of_a_killed_follower_has_to_reconnect() -> None:
    """It sleeps once, for 0.1 to 1.1 s. Its next request comes some 50 ms later."""
    outages_s = [measure_outage_s(seed, WORKLOAD, "a follower") for seed in range(12)]

    assert min(outages_s) == 0
    assert 0.1 < max(outages_s) < 1.4


def test_a_stated_retry_interval_replaces_the_sleep() -> None:
    """The election takes 0.4 s."""
    outages_s = [measure_outage_s(seed, WORKLOAD | {"retry_interval": "50ms"}) for seed in range(3)]

    assert max(outages_s) < 0.6


@dataclass(frozen=True)
class NoParameters:
    pass


def write_steadily(client: Client, parameters: NoParameters) -> Iterator[Any]:
    while True:
        yield client.execute("put", "key", 1)
        yield client.sleep(50 * MS)


WRITER = workload(write_steadily, NoParameters)


@pytest.mark.slow
def test_the_client_of_a_custom_workload_sleeps_too() -> None:
    outages_s = [measure_outage_s(seed, {"name": f"{__name__}:WRITER"}) for seed in range(6)]

    assert max(outages_s) > 1
