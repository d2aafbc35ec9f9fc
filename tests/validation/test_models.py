"""The models behave like the Go libraries, whose results `make -C validation conformance` has recorded."""

import pytest

from validation.conformance.combinations import LIBRARIES, Combination, Library
from validation.conformance.known import KNOWN, UNEXPLAINED, may_differ, with_experiments
from validation.conformance.outcomes import (
    MODEL_SEEDS,
    SEEDS,
    differences,
    misses_split_brain,
    outcomes,
    recorded,
)

COMBINATIONS = [combination for library in LIBRARIES for combination in with_experiments(library)]


@pytest.mark.parametrize("library", LIBRARIES, ids=lambda library: library.name)
def test_the_tables_are_complete(library: Library) -> None:
    """A combination that is new or was changed needs `python -m validation.conformance --run missing`."""
    runs = [len(recorded(combination)) for combination in with_experiments(library)]

    assert len(runs) >= 20
    assert set(runs) == {SEEDS}


def test_known_differences_name_combinations_that_exist() -> None:
    """A stale entry would make the accuracy page explain a difference that nothing checks."""
    assert {*KNOWN, *UNEXPLAINED} <= {str(each) for each in COMBINATIONS if not each.experiment}


def test_every_explanation_has_an_experiment() -> None:
    """The last test shows that the difference is gone in the experiment."""
    assert all(difference.experiment for difference in KNOWN.values())


@pytest.mark.slow
@pytest.mark.parametrize("combination", [each for each in COMBINATIONS if may_differ(each)], ids=str)
def test_a_listed_difference_exists(combination: Combination) -> None:
    found = differences(recorded(combination), list(outcomes(combination, range(MODEL_SEEDS))))

    assert set(found) == may_differ(combination)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("combination", "seeds"),
    [
        # The soak has every combination. CI has time for only every fourth one.
        *((each, 30) for each in COMBINATIONS[2::4]),
        *(pytest.param(each, MODEL_SEEDS, marks=pytest.mark.soak) for each in COMBINATIONS),
    ],
    ids=str,
)
def test_the_model_agrees_with_the_library(combination: Combination, seeds: int) -> None:
    """Failover times, lost leadership and split brain differ only where `known.py` says so."""
    real = recorded(combination)

    found = differences(real, list(outcomes(combination, range(seeds))))

    assert set(found) <= may_differ(combination)
    assert not misses_split_brain(combination, real)
