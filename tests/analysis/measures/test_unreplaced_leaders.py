"""A leader that stays in place without serving has not survived its fault."""

from __future__ import annotations

import pytest

import leadersim
from tests.support.short_scenarios import list_codes, load
from tests.support.verdicts import list_expected

ISOLATION = "{at: 2s, isolate: leader, for: 25s}"


@pytest.mark.parametrize("name", ["election_time", "failover_time", "failover_time.p50"])
def test_the_wait_breaks_an_expectation(name: str) -> None:
    result = leadersim.sweep(load(ISOLATION, "timeout=60s", f"expect.{name}=< 5s"), seeds=5, jobs=1)

    assert list(result.checks.query("outcome == 'failed'")["observed"]) == [25]
    assert "leader-not-replaced" in list_codes(result)


@pytest.mark.parametrize(
    ("faults", "outcome"),
    [
        ("{at: 2s, isolate: leader, for: 4s}", "ok"),
        ("{at: 2s, partition: [leader, servers], for: 25s}", "ok"),
        ("{at: 2s, latency: 1500ms, for: 7s}", "unknown"),
    ],
)
def test_a_leader_survives_only_if_it_is_known_to_have_served(faults: str, outcome: str) -> None:
    result = leadersim.run(load(faults, "timeout=60s", "expect.failover_time=< 5s"))

    assert [check.outcome for check in list_expected(result.verdict)] == [outcome]


def test_a_quick_failover_does_not_hide_an_earlier_wait() -> None:
    faults = "{at: 2s, partition: [leader, r1], for: 10s}, {at: 12s, crash: leader}"
    result = leadersim.run(load(faults, "workload=external-store", "expect.election_time=< 5s"))

    assert list_expected(result.verdict)[0].observed == pytest.approx(13.5, abs=0.1)


def test_short_waits_do_not_make_up_for_long_ones() -> None:
    """No run has a failover, so only the waits above the limit are values: too few for a median."""
    scenario = load("{at: 2s, isolate: leader, for: 1s..6s}", "timeout=60s", "expect.failover_time.p50=< 5s")
    result = leadersim.sweep(scenario, seeds=20, jobs=1)

    assert result.runs["downtime"].median() < 5 < result.runs["downtime"].max()
    assert result.status == "inconclusive"


@pytest.mark.parametrize("name", ["failover_time", "failover_time.p50"])
def test_a_quick_failover_does_not_vouch_for_a_fault_whose_effect_is_unseen(name: str) -> None:
    faults = "{at: 1s, crash: leader}, {at: 10s, latency: 400ms, for: 15s}"

    assert leadersim.sweep(load(faults, f"expect.{name}=< 5s"), seeds=5, jobs=1).status == "inconclusive"
