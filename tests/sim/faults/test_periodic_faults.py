"""A fault with `every` waits for a leader."""

from __future__ import annotations

import pytest

import leadersim
from protocols.api import SECOND
from sim.trace.records import FaultStarted
from tests.support.short_scenarios import load


def list_hits_s(scenario: leadersim.Scenario) -> list[int]:
    records = leadersim.run(scenario).records
    return [
        record.at_ns // SECOND for record in records if type(record) is FaultStarted and not record.missed
    ]


def test_it_hits_the_next_holder_of_a_free_lock() -> None:
    lock = "workload={name: distributed-lock, hold: [1ms, 1ms]}"

    assert list_hits_s(load("{every: 6s, crash: leader, for: 1s}", lock)) == [6, 12, 18, 24]


@pytest.mark.parametrize("until", ["12s", "10s"])
def test_an_occurrence_waits_beyond_until_and_earlier_ones_do_not_pile_up(until: str) -> None:
    """The occurrence at 9 s waits for the first leader, as an entry with `at: 9s` would."""
    fault = f"{{every: 3s, until: {until}, crash: leader}}"

    assert list_hits_s(load(fault, "warm_up=0s", "nodes.start=10s")) == [10]
