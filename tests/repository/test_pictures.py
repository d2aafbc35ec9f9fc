"""The pictures of the README show what the simulator gives now. `make pictures` renews them."""

from __future__ import annotations

import pytest

from tools.pictures import comparison, fencing
from tools.pictures.svg import FOLDER


def test_the_animation_is_current() -> None:
    assert (FOLDER / "fencing.svg").read_text("utf-8") == fencing.draw()


@pytest.mark.soak
def test_the_comparison_is_current() -> None:
    assert (FOLDER / "comparison.svg").read_text("utf-8") == comparison.draw()
