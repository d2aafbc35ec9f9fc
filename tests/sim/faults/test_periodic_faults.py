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


@pytest.mark.parametrize(("until", "hits_s"), [("12s", [10]), ("10s", [])])
def test_occurrences_neither_pile_up_nor_outlast_until(until: str, hits_s: list[int]) -> None:
    fault = f"{{every: 3s, until: {until}, crash: leader}}"

    assert list_hits_s(load(fault, "warm_up=0s", "nodes.start=10s")) == hits_s
