"""The pictures of the README show what the simulator gives now. `make pictures` renews them."""

from __future__ import annotations

import pytest

import leadersim
from tools.pictures import comparison, fencing
from tools.pictures.svg import FOLDER


def test_the_animation_is_current() -> None:
    assert (FOLDER / "fencing.svg").read_text("utf-8") == fencing.draw()


def test_what_the_comparison_calls_defaults_are_the_defaults() -> None:
    for _, _, protocol in comparison.GROUPS["With leadersim's defaults"]:
        drawn, default = (
            leadersim.from_dict({"schema": 2, "duration": "1s", "protocol": block}).protocol.parameters
            for block in (protocol, protocol["name"])
        )
        assert drawn == default


@pytest.mark.soak
def test_the_comparison_is_current() -> None:
    assert (FOLDER / "comparison.svg").read_text("utf-8") == comparison.draw()
