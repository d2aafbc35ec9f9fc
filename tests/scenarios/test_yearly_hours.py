"""`leadersim year` agrees with simulating every hour. `validation.calibration.yearly` compares more."""

from __future__ import annotations

from dataclasses import replace

import pytest

from leadersim._year import Year, year
from tests.support.years import first_round_only
from validation.calibration.yearly import SCENARIOS, Comparison, compare, every_hour, is_chance


@pytest.fixture(scope="module")
def rows() -> list[dict[str, float]]:
    """Return 6 hours of Kubernetes contenders with 72 faults, as the engine runs them."""
    return [every_hour("kubernetes", seed, hours=1) for seed in range(6)]


@pytest.fixture(scope="module")
def found() -> Year:
    """Return the year of the same scenario, estimated from incidents."""
    return year(SCENARIOS["kubernetes"], relative_error=0.4, jobs=1)


@pytest.mark.slow
def test_sampled_incidents_agree_with_simulating_every_hour(
    rows: list[dict[str, float]], found: Year
) -> None:
    compared = compare("kubernetes", rows, found)

    assert len(compared) == 5
    assert all(each.hourly[0] > 0 for each in compared)
    assert is_chance(compared), compared


@pytest.mark.slow
def test_twice_as_many_incidents_would_be_noticed(rows: list[dict[str, float]], found: Year) -> None:
    usual = found.samples
    found.samples = [replace(s, kind=replace(s.kind, per_year=2 * s.kind.per_year)) for s in usual]
    wrong = compare("kubernetes", rows, found)
    found.samples = usual

    assert not is_chance(wrong)


def test_chance_allows_one_figure_of_fifteen_to_be_far_off() -> None:
    def apart(*errors: float) -> list[Comparison]:
        return [
            Comparison("a", "x", (0.0, 1.0), (error, 0.0)) for error in (*errors, *[0.5] * (15 - len(errors)))
        ]

    assert is_chance(apart(2.6))
    assert not is_chance(apart(2.6, -2.6))
    assert not is_chance(apart(3.6))


@pytest.mark.slow
def test_worker_processes_change_no_number(monkeypatch: pytest.MonkeyPatch) -> None:
    faults = [{"rate": "12/year", "pause": "leader", "for": {"uniform": ["10s", "60s"]}}]
    scenario = {"duration": "1h", "protocol": {"name": "lock-server", "nodes": 2}, "faults": faults}
    with first_round_only():
        here = year(scenario, jobs=1)
        monkeypatch.setattr("leadersim._sweep.pools.SERIAL_S", 0.0)
        there = year(scenario, jobs=2)

    assert here.rows == there.rows
    assert here.figures == there.figures
