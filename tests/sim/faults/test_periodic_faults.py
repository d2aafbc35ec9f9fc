"""A fault with `every` starts at `at`, and waits for a leader."""

import pytest

import leadersim
from leadersim._explain.injected import room_to_shift
from leadersim._run.loading import warn_of_shared_timing
from protocols.api import SECOND
from sim.trace.records import FaultStarted
from tests.support.short_scenarios import load


def list_hits_s(scenario: leadersim.Scenario) -> list[int]:
    records = leadersim.run(scenario).records
    return [
        record.at_ns // SECOND for record in records if type(record) is FaultStarted and not record.missed
    ]


def test_at_is_the_first_occurrence() -> None:
    assert list_hits_s(load("{at: 2s, every: 5s, until: 17s, pause: n1, for: 1s}")) == [2, 7, 12]


def test_a_range_moves_all_occurrences_together() -> None:
    scenario = load("{at: 1s..2s, every: 3s, until: 6s, pause: n1, for: 1s}", "duration=6s")
    starts_ns = set()
    for seed in (1, 2):
        records = leadersim.run(scenario, seed=seed).records
        first_ns, second_ns = (record.at_ns for record in records if type(record) is FaultStarted)
        starts_ns.add(first_ns)

        assert SECOND <= first_ns <= 2 * SECOND
        assert second_ns == first_ns + 3 * SECOND
    assert len(starts_ns) == 2


@pytest.mark.parametrize("at", ["4s", "4s..20s"])
def test_only_jitter_varies_the_timing_of_later_occurrences(at: str) -> None:
    scenario = load(f"{{at: {at}, every: 5s, pause: n1, for: 1s}}", "warm_up=auto")

    (warning,) = warn_of_shared_timing(scenario)

    assert "`jitter: " in str(warning)


def test_explain_does_not_shift_a_periodic_fault_towards_its_until() -> None:
    assert room_to_shift(load("{at: 8s, every: 1s, until: 10s, crash: n1}").as_dict()) == 0


def test_a_restart_may_precede_the_first_crash_if_it_repeats() -> None:
    scenario = load("{at: 5s, crash: n1}", "faults.1={at: 2s, every: 4s, restart: n1}")

    assert len(scenario.faults) == 2


def test_it_hits_the_next_holder_of_a_free_lock() -> None:
    lock = "workload={name: distributed-lock, hold: [1ms, 1ms]}"

    assert list_hits_s(load("{every: 6s, crash: leader, for: 1s}", lock)) == [6, 12, 18, 24]


@pytest.mark.parametrize("until", ["12s", "10s"])
def test_an_occurrence_waits_beyond_until_and_earlier_ones_do_not_pile_up(until: str) -> None:
    """The occurrence at 9 s waits for the first leader, as an entry with `at: 9s` would."""
    fault = f"{{every: 3s, until: {until}, crash: leader}}"

    assert list_hits_s(load(fault, "warm_up=0s", "nodes.start=10s")) == [10]
