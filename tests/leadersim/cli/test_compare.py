"""The text around the table of `leadersim compare`."""

from __future__ import annotations

from pathlib import Path

import pytest

from analysis.confidence import FEWEST_FOR_A_MEAN
from tests.support.program import leadersim


@pytest.mark.parametrize(("seeds", "has_intervals"), [(2, False), (FEWEST_FOR_A_MEAN, True)])
def test_brackets_are_explained_only_if_there_are_any(
    seeds: int, has_intervals: bool, tmp_path: Path
) -> None:
    """Too few runs give no confidence interval."""
    (tmp_path / "toy.yaml").write_text("duration: 2s\nprotocol: raft\nfaults: [{at: 1s, crash: leader}]\n")
    arguments = f"compare toy.yaml --protocol raft,bully --seeds {seeds} --jobs 1"
    text = leadersim(*arguments.split(), folder=tmp_path).stdout

    assert "the same faults and seeds" in text
    assert (" s]" in text, "brackets" in text) == (has_intervals, has_intervals)
