"""The herd recipe: a leader change wakes all clients, and notifications keep a mute leader connected."""

from collections import Counter
from typing import Any
from unittest.mock import patch

import pytest

from leadersim import run
from leadersim._run.single import run_as_written
from protocols.common.tcp import Connection
from protocols.zookeeper.service import ClientService
from sim.trace.records import BecameLeader

CRASH_NS = 10_000_000_000


def change(recipe: str, contenders: int) -> tuple[int, int]:
    """Return how many watches fire after the leader's crash, and how many leaders there were in all."""
    notifications: Counter[str] = Counter()
    notify = ClientService._notify

    def count(service: ClientService, connection: Connection, event: str, path: str) -> None:
        notify(service, connection, event, path)
        notifications["after" if service.host.now() >= CRASH_NS else "before"] += 1

    scenario: dict[str, Any] = {
        "warm_up": "0s",
        "name": "herd",
        "description": "The leader is killed when all have entered.",
        "duration": "25s",
        "protocol": {
            "name": "zookeeper",
            "nodes": contenders,
            "recipe": recipe,
        },
        "network": {"latency": {"uniform": ["200us", "1ms"]}},
        "faults": [{"at": "10s", "crash": "leader"}],
    }
    with patch.object(ClientService, "_notify", count):
        result = run_as_written(scenario, seed=1)
    return notifications["after"], sum(isinstance(record, BecameLeader) for record in result.records)


def split_brain(recipe: str, seed: int) -> Any:
    """Return how long two led when a leader's pings are lost, then somebody joins, then all is cut.

    No guarantee may be violated.
    """
    scenario: dict[str, Any] = {
        "warm_up": "0s",
        "name": "news",
        "description": "The news of the one who joins is the last thing that the leader hears.",
        "duration": "40s",
        "protocol": {"name": "zookeeper", "recipe": recipe},
        "network": {"latency": "1ms"},
        "faults": [
            {"at": "5s", "crash": "a follower", "for": "19s"},
            {"at": "20s", "isolate": "leader", "direction": "out"},
            {"at": "25s", "isolate": "leader"},
        ],
        "expect": "safety",
    }
    result = run(scenario, seed=seed)
    assert result.verdict.ok
    return result.metrics["split_brain_time"]


def test_watch_events_keep_an_unheard_herd_leader_connected_and_cause_split_brain() -> None:
    """The leader of the herd recipe watches the list, so only that recipe can have two leaders."""
    assert any(split_brain("herd", seed) for seed in range(1, 5))
    assert not any(split_brain("sequential", seed) for seed in range(1, 5))


@pytest.mark.slow
@pytest.mark.parametrize("contenders", [10, 100])
def test_a_leader_change_wakes_all_contenders_of_the_herd_recipe_and_one_of_the_sequential(
    contenders: int,
) -> None:
    """ZOOKEEPER-1483: linear in the number of contenders, or constant."""
    assert change("herd", contenders) == (contenders - 1, 2)
    assert change("sequential", contenders) == (1, 2)
