"""A limiter's decisions are wrong only if no position of its windows justifies them."""

from collections import Counter
from collections.abc import Iterable
from random import Random

import pytest

from protocols.api import SECOND
from sim.workloads.window_limits import Decision, find_excess, find_needless_refusals

LIMIT = 10


def decide(starts_s: Iterable[float], rate: float, seed: int = 1, window_s: float = 1) -> list[Decision]:
    """Return the decisions on Poisson arrivals in windows that each have a budget of their own."""
    random, decisions = Random(seed), []
    for start_s in starts_s:
        at_s, count = start_s, 0
        while (at_s := at_s + random.expovariate(rate)) < start_s + window_s:
            count += 1
            decisions.append(Decision(round(at_s * SECOND), count > LIMIT, "n1", 1))
    return sorted(decisions)


def count_excess(decisions: Iterable[Decision]) -> int:
    return len(find_excess((decision for decision in decisions if not decision.is_refusal), LIMIT, SECOND))


@pytest.mark.parametrize(("burst", "excess"), [(20, 0), (23, 3)])
def test_a_burst_may_fill_the_windows_on_both_sides_of_an_edge(burst: int, excess: int) -> None:
    assert count_excess(Decision(SECOND // 2 + index, False, "n1", 1) for index in range(burst)) == excess


@pytest.mark.parametrize("rate", [10, pytest.param(20, marks=pytest.mark.slow)])
@pytest.mark.parametrize("window_s", [0.9999, 1.0001])
def test_an_hour_at_100_ppm_has_no_anomaly(rate: int, window_s: float) -> None:
    decisions = decide((0.3 + index * window_s for index in range(3600)), rate, window_s=window_s)

    assert count_excess(decisions) == 0
    assert list(find_needless_refusals(decisions, LIMIT, SECOND)) == []


def test_a_second_budget_counts_for_no_more_than_in_the_best_fixed_windows() -> None:
    for seed in range(40):
        decisions = decide([*range(10), 4], rate=20, seed=seed)
        times_ns = [decision.at_ns for decision in decisions if not decision.is_refusal]
        by_phase = [Counter((at_ns - phase_ns) // SECOND for at_ns in times_ns) for phase_ns in times_ns]
        fewest = min(sum(max(0, count - LIMIT) for count in counts.values()) for counts in by_phase)

        assert 0 < count_excess(decisions) <= fewest
