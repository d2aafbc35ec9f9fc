"""Each lease mutant causes an anomaly, and the original protocol causes none in the same scenario."""

from typing import Any

import pytest

from tests.mutants.leases import MUTANTS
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


@pytest.mark.parametrize("step", ["30s", None])
def test_a_database_clock_that_jumps_ahead_causes_split_brain(step: str | None) -> None:
    """L13: the database sees the lease expire, while its holder still has most of it left."""
    faults = [] if step is None else [{"at": "5s", "clock": {"of": "s1", "step": step}}]
    found = outcome(world_of("lease", faults=faults, duration="9s"))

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
