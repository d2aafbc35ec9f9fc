"""`SourceMutant` changes one function for a while, and nothing else."""

import pytest

from tests.mutants.coincidences import COINCIDENCES
from tests.mutants.patching import SourceMutant
from tests.mutants.subtle import SUBTLE


def share(total: int) -> int:
    parts = 2
    return total // parts


def test_the_context_is_reusable_and_restores_the_function() -> None:
    context = SourceMutant("raft", "Too many parts.", share, "2", "3").applied()
    for _ in range(2):
        with context:
            assert share(6) == 2
        assert share(6) == 3


def test_added_lines_do_not_move_a_traceback() -> None:
    wrong = SourceMutant("raft", "No parts.", share, "2", "2\n    parts = 0")
    with pytest.raises(ZeroDivisionError) as raised, wrong.applied():
        share(6)
    place = raised.traceback[-1]  # pytest counts lines from 0
    assert (str(place.path), place.lineno + 1) == (__file__, share.__code__.co_firstlineno + 2)
    assert share(6) == 3


@pytest.mark.parametrize(("old", "count"), [("pytest", 0), ("parts", 2)])
def test_the_old_text_must_be_in_the_function_once(old: str, count: int) -> None:
    wrong = SourceMutant("raft", "Unclear.", share, old, "other")
    with pytest.raises(ValueError, match=f"{count} times"), wrong.applied():
        pass


@pytest.mark.parametrize("number", SUBTLE | COINCIDENCES)
def test_a_subtle_mutant_still_applies(number: str) -> None:
    wrong = (SUBTLE | COINCIDENCES)[number]
    mutated, original = wrong.compiled(), wrong.function.__code__
    assert (mutated.co_code, mutated.co_consts) != (original.co_code, original.co_consts)
