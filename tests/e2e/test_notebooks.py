"""The notebooks run from top to bottom, what their prose says is true, and their outputs are current."""

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from matplotlib.figure import Figure

from tests.support.paths import ROOT
from tools.notebooks.display import describe
from tools.notebooks.execution import NOTEBOOKS, execute, start_kernel

CLAIMS: dict[str, dict[str, str]] = yaml.safe_load(
    Path(__file__).with_name("notebook_claims.yaml").read_text("utf-8")
)


@pytest.fixture(scope="module")
def kernel() -> Iterator[Any]:
    with start_kernel() as manager:
        yield manager


def cells_of(path: Path, kind: str) -> list[dict[str, Any]]:
    """Return the "code" or "markdown" cells of a notebook."""
    return [cell for cell in json.loads(path.read_text("utf-8"))["cells"] if cell["cell_type"] == kind]


def text_of(path: Path, kind: str) -> str:
    """Return the text of those cells."""
    return "\n".join("".join(cell["source"]) for cell in cells_of(path, kind))


@pytest.mark.slow
@pytest.mark.parametrize("path", NOTEBOOKS, ids=lambda path: path.stem)
def test_the_claims_hold_and_the_outputs_are_current(path: Path, kernel: Any) -> None:
    """Each claim is evaluated after the last cell. A figure's text is a hash of what it shows."""
    claims = CLAIMS[path.stem]
    fresh, truths = execute(path, kernel, claims.values())

    assert [phrase for phrase, is_true in zip(claims, truths, strict=True) if not is_true] == []
    assert without_images(path.read_text("utf-8")) == without_images(json.dumps(fresh)), (
        "make -C tools notebooks"
    )


def without_images(notebook: str) -> Any:
    """Return the cells of a notebook, with None for each image."""
    return json.loads(notebook, object_hook=lambda part: part | dict.fromkeys(part.keys() & {"image/png"}))[
        "cells"
    ]


@pytest.mark.parametrize("kind", ["plot", "bar", "scatter", "fill_between"])
def test_the_text_of_a_figure_follows_its_data_and_words_but_not_its_size(kind: str) -> None:
    def draw(height: float = 2, label: str = "a", width: float = 4) -> str:
        figure = Figure(figsize=(width, 3))
        getattr(figure.add_subplot(xlabel=label), kind)([0, 1], [1, height])
        return describe(figure)

    assert draw() == draw(width=9) not in (draw(height=2.001), draw(label="b"))


@pytest.mark.parametrize("name", sorted({*CLAIMS, *(path.stem for path in NOTEBOOKS)}))
def test_claims_are_quoted_from_the_notebook(name: str) -> None:
    """A sentence cannot change without its check."""
    prose = text_of(ROOT / "notebooks" / f"{name}.ipynb", "markdown")

    assert [phrase for phrase in CLAIMS[name] if phrase not in prose] == []


@pytest.mark.parametrize("path", NOTEBOOKS, ids=lambda path: path.stem)
def test_a_repository_viewer_can_show_the_notebook(path: Path) -> None:
    """It is small, shows every plot, and has no scripts, warnings, local paths or test code."""
    cells = cells_of(path, "code")
    drawing = [cell for cell in cells if re.search(r"\b(sub)?plots?[.(]", "".join(cell["source"]))]
    shown = [cell for cell in cells if any("image/png" in each.get("data", {}) for each in cell["outputs"])]
    text = json.dumps(without_images(path.read_text("utf-8")))

    assert shown == drawing != []
    assert path.stat().st_size < 250_000
    assert re.findall(r"<script|<iframe|<progress|stderr| at 0x|[ '\"]/\w+/", text) == []
    assert re.findall(r"\b(?:assert|tempfile|schema)\b", text_of(path, "code")) == []
