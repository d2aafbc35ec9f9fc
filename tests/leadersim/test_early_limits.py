"""Input that would take too long is refused before the work begins."""

from typing import Any

import pytest

import leadersim
from leadersim.errors import ScenarioError, UserError
from leadersim.variants import RaftServer, variant
from protocols import registry
from sim.attempt import attempt
from sim.kernel import run_limits

SCENARIO = {"duration": "2s", "protocol": "raft"}


class Seconds(RaftServer):
    def election_timeout(self) -> int:
        return self.host.random.randint(1, 2)


SPEC = variant(Seconds)


def test_fuzz_explains_a_timeout_in_seconds() -> None:
    with pytest.raises(UserError, match="at most 2 ns; timers are set in nanoseconds"):
        leadersim.fuzz(SPEC, cases=1)


def test_a_test_case_keeps_no_more_records_than_a_run(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(run_limits, "RECORDS_MAX", 1000)

    with pytest.raises(UserError, match="records, more than the limit of 1,000"):
        attempt(leadersim.load(SCENARIO, protocol=SPEC), seed=1, steps=20_000)


def test_the_installed_packages_are_not_searched_for_each_unknown_key(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    searches = []

    def search() -> dict[str, str]:
        searches.append(1)
        return {}

    monkeypatch.setattr(registry, "_entry_points", search)
    with pytest.raises(ScenarioError, match="and 400 more problems"):
        leadersim.load(SCENARIO | {f"key{number}": 1 for number in range(500)})

    assert len(searches) < 10


def test_a_grid_of_a_million_configurations_is_refused() -> None:
    values = list(range(1, 101))
    vary: dict[str, Any] = {"seed": values, "protocol.nodes": values, "workload.clients": values}

    with pytest.raises(UserError, match="1,000,000 configurations"):
        leadersim.compare(SCENARIO, vary=vary)


def test_a_million_requests_a_second_are_refused() -> None:
    with pytest.raises(ScenarioError, match="more than the limit of 100000/s"):
        leadersim.load(SCENARIO | {"workload": {"name": "database-primary", "rate": "1000000/s"}})
