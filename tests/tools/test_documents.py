"""The generated pages and the diagrams are current. `make fix` renews them, as does `--rewrite`."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from markdown_it import MarkdownIt

from sim.faults import FAULTS
from tests.conftest import Golden
from tests.support.paths import DOCUMENTS
from tests.support.public_api import public_objects
from tools.documents import diagrams, reference
from tools.documents.markdown import format_cell, start_table

DIAGRAMS = diagrams.find_diagrams()


@pytest.mark.parametrize(
    "name",
    [pytest.param(name, marks=pytest.mark.slow if name == "python" else ()) for name in reference.PAGES],
)
def test_the_reference_is_current(name: str, golden: Golden) -> None:
    golden.check(reference.FOLDER / f"{name}.md", reference.render_page(name))


@pytest.mark.parametrize("image", DIAGRAMS, ids=lambda image: image.stem)
def test_the_diagrams_are_current(image: Path, golden: Golden) -> None:
    golden.check(image, diagrams.draw_diagram(*DIAGRAMS[image]))


def test_each_image_of_lanes_is_one_diagram() -> None:
    """An image without a command or a caption would never be renewed, and get no player."""
    shown = sum(page.read_text("utf-8").count("pictures/lanes/") for page in DOCUMENTS)

    assert set(diagrams.FOLDER.iterdir()) == set(DIAGRAMS)
    assert shown == len(DIAGRAMS)


def test_the_python_reference_has_every_public_object_and_no_internals() -> None:
    text = (reference.FOLDER / "python.md").read_text("utf-8")
    faults = tuple(f"{name}." for name, value in public_objects().items() if value in FAULTS.values())
    names = (name for name in public_objects() if not name.startswith(faults))

    assert [name for name in names if ".".join(name.split(".")[-2:]) not in text] == []
    assert re.findall(r"model_config|Annotated|typing\.| at 0x", text) == []


def test_a_description_is_shown_as_it_was_written() -> None:
    cell = format_cell("Writes <name>.json for $1 or $2,\n  2*3*4 and `a|<b>`.")
    html = MarkdownIt().enable("table").render(f"{start_table('meaning')}\n| {cell} |")

    assert "<td>Writes &lt;name&gt;.json for $1 or $2, 2*3*4 and <code>a|&lt;b&gt;</code>.</td>" in html
