"""The pictures of the README show what the simulator gives now. `make -C tools pictures` renews them."""

from __future__ import annotations

import re

import pytest

from tools.pictures import comparison, fencing
from tools.pictures.svg import FOLDER


def test_the_animation_is_current() -> None:
    assert (FOLDER / "fencing.svg").read_text("utf-8") == fencing.draw()


def test_the_comparison_has_the_medians_that_its_command_prints() -> None:
    """The README's screen is itself checked, by tests/golden/test_documents.py."""
    readme, chart = (path.read_text("utf-8") for path in (comparison.README, FOLDER / "comparison.svg"))
    printed = re.findall(r"^  (\w+ \d+s) +([\d.]+ s) ", readme, re.MULTILINE)
    drawn = re.findall(r">(\w+ \d+s)</text>.*?>([\d.]+ s)</text>", chart, re.DOTALL)

    assert len(printed) == readme.count("--protocol")
    assert drawn == printed


@pytest.mark.soak
def test_the_comparison_is_current() -> None:
    assert (FOLDER / "comparison.svg").read_text("utf-8") == comparison.draw()
