"""`availability.p90: ">= X"` requires nine runs in ten to reach X."""

import leadersim
from tests.support.short_scenarios import load


def test_a_minimum_counts_from_the_best_run() -> None:
    scenario = load("{at: 2s, crash: leader}", "expect.availability.p90=>= 89%")
    result = leadersim.sweep(scenario, seeds=30, jobs=1)
    best_first = sorted(result.runs["availability"], reverse=True)

    assert best_first[3] > 0.89
    assert list(result.checks.query("outcome == 'failed'")["observed"]) == [best_first[26]]
