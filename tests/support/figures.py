"""Finds texts in a figure that cannot be read."""

from io import BytesIO
from itertools import combinations
from typing import Any

import pytest
from matplotlib.figure import Figure
from matplotlib.text import Text


def list_drawn_texts(figure: Figure) -> list[Text]:
    """Save the figure as a user would, and return the texts that it shows."""
    drawn = []
    draw_text = Text.draw

    def record(text: Text, renderer: Any) -> None:
        if text.get_visible() and text.get_text().strip():
            drawn.append(text)
        draw_text(text, renderer)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Text, "draw", record)
        figure.savefig(BytesIO(), format="raw")
    return list(dict.fromkeys(drawn))


def find_defects(figure: Figure) -> list[str]:
    """Return the texts that are cut off, or that overlap."""
    boxes = {text: text.get_window_extent().padded(-1) for text in list_drawn_texts(figure)}
    defects = []
    for text, box in boxes.items():
        if not all(figure.bbox.contains(x, y) for x, y in box.corners()):
            defects.append(f"{text} is cut off")
    for one, other in combinations(boxes, 2):
        if boxes[one].overlaps(boxes[other]):
            defects.append(f"{one} overlaps {other}")
    return defects
