"""The Markdown files and notebooks of the repository, parsed as GitHub parses them."""

import json
from functools import cache
from pathlib import Path

from markdown_it import MarkdownIt
from markdown_it.token import Token
from mdit_py_plugins.anchors import anchors_plugin

from tests.support.paths import ROOT

FOLDERS = ("analysis", "docs", "leadersim", "protocols", "scenarios", "sim", "tests", "tools", "validation")
PAGES = sorted(
    [
        *ROOT.glob("*.md"),
        ROOT / "page" / "README.md",  # not the whole folder, which may contain node_modules
        *(page for folder in FOLDERS for page in (ROOT / folder).rglob("*.md")),
        *ROOT.glob("notebooks/*.ipynb"),
    ]
)
_PARSER = MarkdownIt().enable("table").use(anchors_plugin, max_level=6)


@cache
def parse_page(page: Path) -> list[Token]:
    """Return the tokens of the blocks of a page, each followed by those of its text."""
    text = page.read_text("utf-8")
    if page.suffix == ".ipynb":
        cells = json.loads(text)["cells"]
        text = "\n\n".join("".join(cell["source"]) for cell in cells if cell["cell_type"] == "markdown")
    return [token for block in _PARSER.parse(text) for token in (block, *(block.children or ()))]


def name_page(page: Path) -> str:
    """Return the name of a page in the name of a test."""
    return page.relative_to(ROOT).as_posix()
