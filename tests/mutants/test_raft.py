"""Each Raft mutant behaves differently from Raft in a scripted exchange of a few messages.

corpus.md lists which of them the fuzzer finds.
"""

from __future__ import annotations

from typing import Any

import pytest

from protocols.raft import SPEC
from tests.mutants.patching import without_invariants
from tests.mutants.raft import Story
from tests.mutants.raft_switches import CASES, MUTANTS


@pytest.mark.parametrize(("number", "story", "right", "wrong"), CASES)
def test_the_story_distinguishes_the_mutant_from_raft(
    number: str, story: Story, right: Any, wrong: Any
) -> None:
    """Raft and the mutant each give exactly the result that `known` declares."""
    assert story(SPEC) == right
    with without_invariants():
        assert story(MUTANTS[number]) == wrong
