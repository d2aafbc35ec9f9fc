"""Each Raft mutant behaves differently from Raft in a scripted exchange of a few messages.

corpus.md lists which of them the fuzzer finds.
"""

from typing import Any

import pytest

from protocols.raft import SPEC
from tests.mutants.patching import without_invariants
from tests.mutants.raft import Story
from tests.mutants.raft_switches import CASES, MUTANTS
from tests.support.raft import figure_8_c


@pytest.mark.parametrize(("number", "story", "right", "wrong"), CASES)
def test_the_story_distinguishes_the_mutant_from_raft(
    number: str, story: Story, right: Any, wrong: Any
) -> None:
    """Raft and the mutant each give exactly the result that `known` declares."""
    assert story(SPEC) == right
    with without_invariants():
        assert story(MUTANTS[number]) == wrong


def test_commit_on_quorum_finds_the_commit_of_figure_8() -> None:
    """The invariant allows some commits of an entry of an earlier term, but not this one."""
    with pytest.raises(AssertionError, match="commit_on_quorum"):
        figure_8_c(MUTANTS["R11"])
