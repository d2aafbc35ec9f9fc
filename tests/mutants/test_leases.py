"""Each lease mutant causes an anomaly, and the original protocol causes none in the same scenario."""

from __future__ import annotations

from typing import Any

import pytest

from sim.workloads import resource
from tests.mutants.leases import MUTANTS, AsNumbers
from tests.support.lease import outcome, world_of

PAUSE: dict[str, Any] = {"faults": [{"at": "60s", "pause": "leader", "for": "40s"}], "duration": "110s"}


@pytest.mark.parametrize("number", MUTANTS)
def test_the_mutant_shows_its_anomaly(number: str) -> None:
    assert MUTANTS[number].shows_anomaly(), MUTANTS[number].about


@pytest.mark.parametrize("number", MUTANTS)
def test_the_original_shows_none_in_the_same_scenario(number: str) -> None:
    """The anomaly is therefore due to the mutant, not to the scenario."""
    assert MUTANTS[number].original_is_clean(), MUTANTS[number].about


@pytest.mark.parametrize(("fenced", "anomaly"), [(False, True), (True, False)])
def test_check_then_act_needs_a_fence(fenced: bool, anomaly: bool) -> None:
    """L02, L06: a pause between check and write causes a stale write, unless there is a fence."""
    work = {"name": "external-store", "rate": "1/s", "work": "990ms", "fenced": fenced}
    found = outcome(world_of("lock-server", workload=work, **PAUSE))

    assert anomaly == ("stale_write" in found.violated)


@pytest.mark.slow
def test_a_fence_by_tokens_without_an_order_is_none(monkeypatch: pytest.MonkeyPatch) -> None:
    """L07: a store that compares random values as numbers refuses the rightful leader."""
    work = {"name": "external-store", "rate": "2/s", "work": "450ms", "fenced": True}
    faults = [{"every": "30s", "pause": "leader", "for": "15s"}]
    plan = world_of("redlock", settings={"retry_delay": "2s"}, faults=faults, workload=work, duration="250s")
    right = outcome(plan)
    assert (right.locked_out, right.violated) == (0, frozenset({"exclusive_leadership"}))

    monkeypatch.setattr(resource, "choose_fence", lambda fenced, ordered: AsNumbers())
    assert outcome(plan).locked_out > 0


@pytest.mark.parametrize("step", ["10s", None])
def test_a_clock_that_jumps_breaks_redlock(step: str | None) -> None:
    """L13: n1 has s1, s2 and s3; another one gets s3, s4 and s5 when the clock of s3 jumps."""
    faults: list[dict[str, Any]] = [
        {"at": "0s", "pause": ["n2", "n3"], "for": "5s"},
        {"at": "0s", "cut": {"from": "n1", "to": ["s4", "s5"]}},
        {"at": "6s", "cut": {"from": ["n2", "n3"], "to": ["s1", "s2"]}},
    ]
    if step is not None:
        faults.append({"at": "8s", "clock": {"of": "s3", "step": step}})
    found = outcome(world_of("redlock", faults=faults, duration="13s"))

    assert (step is not None) == ("exclusive_leadership" in found.violated)


@pytest.mark.parametrize("frozen", [True, False])
def test_a_clock_that_stops_during_a_suspend_hides_the_end_of_a_lease(frozen: bool) -> None:
    """L28: CLOCK_MONOTONIC does not count a suspend, so that the holder goes on writing after it."""
    faults: list[dict[str, Any]] = [{"at": "61s", "pause": "leader", "for": "40s"}]
    if frozen:
        faults.append({"at": "61s", "clock": {"of": "leader", "freeze": True}, "for": "40s"})
    work = {"name": "external-store", "rate": "10/s"}
    found = outcome(world_of("lock-server", faults=faults, workload=work, duration="110s"))

    assert frozen == ("stale_write" in found.violated)
