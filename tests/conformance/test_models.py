"""The models behave like the Go libraries, whose results `make conformance` has recorded."""

from __future__ import annotations

import pytest

from tools.conformance.combinations import LIBRARIES, Combination, Library
from tools.conformance.known import KNOWN, NEVER_SPLIT
from tools.conformance.outcomes import (
    MODEL_SEEDS,
    SEEDS,
    differences,
    misses_split_brain,
    outcomes,
    recorded,
)

COMBINATIONS = [combination for library in LIBRARIES for combination in library.combinations()]


@pytest.mark.parametrize("library", LIBRARIES, ids=lambda library: library.name)
def test_the_tables_are_complete(library: Library) -> None:
    """A combination that is new or was changed needs `python -m tools.conformance --run missing`."""
    runs = [len(recorded(combination)) for combination in library.combinations()]

    assert len(runs) >= 20
    assert set(runs) == {SEEDS}


def test_known_differences_name_combinations_that_exist() -> None:
    """Otherwise the accuracy page would explain a difference that nothing checks."""
    assert set(KNOWN) <= set(map(str, COMBINATIONS))


@pytest.mark.slow
@pytest.mark.parametrize("seeds", [30, pytest.param(MODEL_SEEDS, marks=pytest.mark.soak)])
@pytest.mark.parametrize("combination", COMBINATIONS, ids=str)
def test_the_model_agrees_with_the_library(combination: Combination, seeds: int) -> None:
    """Failover times, lost leadership and split brain differ only where `known.py` explains why."""
    real = recorded(combination)
    known = KNOWN[str(combination)].measures if str(combination) in KNOWN else ()

    found = differences(real, list(outcomes(combination, range(seeds))))

    assert set(found) <= set(known)
    assert NEVER_SPLIT in known or not misses_split_brain(combination, real)
