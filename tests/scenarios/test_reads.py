"""What the clients of a partitioned leader read, for each read mode."""

from __future__ import annotations

import pytest

from analysis.linearizability import Conflict, Linearizable, check
from leadersim import run
from leadersim._loading import load
from tests.support.scenarios import scenario_file

SEEDS = (1, 2)


def verdicts(reads: str) -> list[type]:
    """Return what the checker says of each seed."""
    scenario = load(scenario_file(f"cut-off-leader-{reads}"))
    return [type(check(run(scenario, seed=seed, trace="summary").details)) for seed in SEEDS]


@pytest.mark.slow
def test_etcds_lease_read_is_stale_although_all_clocks_agree() -> None:
    """It depends on when the check of the quorum comes due, but not on luck alone."""
    assert Conflict in verdicts("unsafe-lease")


@pytest.mark.slow
@pytest.mark.parametrize("reads", ["log", "read-index", "lease"])
def test_every_other_read_is_linearizable(reads: str) -> None:
    """Dissertation §6.4: ReadIndex without clocks, a lease with clocks whose rates differ little."""
    assert verdicts(reads) == [Linearizable] * len(SEEDS)
