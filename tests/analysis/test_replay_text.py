"""A caller can give `Result` and `Summary` the replay command as text."""

from dataclasses import replace
from pathlib import Path

import pytest

import leadersim
from analysis.summary.summary import Summary


def test_a_summary_puts_the_seed_into_the_text() -> None:
    summary = Summary("toy", "raft", replay="./simulate --seed 1 -v")

    assert summary.replay(27) == "./simulate --seed 27 -v"


def test_a_result_passes_the_text_to_its_summary() -> None:
    result = replace(leadersim.run("leader-crash-stop"), replay="./simulate")

    assert result.replay == "./simulate"
    assert result._summary.replay(result.seed) == "./simulate"


@pytest.mark.slow
def test_the_text_is_not_read_from_a_file(tmp_path: Path) -> None:
    result = replace(leadersim.examples.split_brain(), replay="./simulate")
    result.write(tmp_path)
    saved = leadersim.read(tmp_path)

    assert isinstance(saved, leadersim.Result)
    assert saved.replay == ""
