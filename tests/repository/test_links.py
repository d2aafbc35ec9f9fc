"""Links lead somewhere in the repository itself, and the pages that map it are complete."""

import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from urllib.parse import unquote, urlsplit

import pytest

from tests.support.markdown import PAGES, name_page, parse_page
from tests.support.paths import ROOT

MAPPED = ("protocols", "sim", "analysis", "leadersim", "validation")
READMES = sorted(page for folder in MAPPED for page in (ROOT / folder).rglob("README.md"))
MAPS = [
    ROOT / "README.md",
    ROOT / "DESIGN.md",
    ROOT / "CONTRIBUTING.md",
    ROOT / "page" / "README.md",
    *READMES,
]
BUILT = (ROOT / "out", ROOT / "docs" / "notebooks")
"""The folders that only a build fills."""


def find_links(page: Path) -> Iterator[tuple[Path, str]]:
    """Yield the file and the anchor of each relative link and image of a page."""
    for token in parse_page(page):
        links = [str(token.attrs[key]) for key in ("href", "src") if key in token.attrs]
        if token.type.startswith("html_") and not token.content.startswith("<!--"):
            links += re.findall(r'\b(?:href|src|srcset)="([^"]+)"', token.content)
        for link in map(urlsplit, links):
            if not link.scheme:
                yield (page.parent / unquote(link.path)).resolve() if link.path else page, link.fragment


@cache
def find_anchors(page: Path) -> set[str]:
    """Return the anchors that GitHub gives to the headings of a page."""
    return {str(token.attrs["id"]) for token in parse_page(page) if token.type == "heading_open"}


def is_in_repository(file: Path, anchor: str) -> bool:
    """Return whether a reader of the repository finds the file, and a heading with the anchor in it."""
    if not file.exists() or not file.is_relative_to(ROOT) or any(map(file.is_relative_to, BUILT)):
        return False
    return not anchor or unquote(anchor) in find_anchors(file)


@pytest.mark.parametrize("page", PAGES, ids=name_page)
def test_links_lead_to_files_and_headings(page: Path) -> None:
    assert [link for link in find_links(page) if not is_in_repository(*link)] == []


def test_the_contents_list_every_page_and_notebook() -> None:
    index = ROOT / "docs" / "index.md"
    contents = index.read_text("utf-8").partition("\n## Contents\n")[2]
    listed = [(index.parent / link).resolve() for link in re.findall(r"\]\((.+)\)", contents)]
    pages = [page for page in PAGES if page.is_relative_to(index.parent) or page.suffix == ".ipynb"]

    assert sorted([index, *listed]) == pages


@pytest.mark.parametrize("page", MAPS, ids=name_page)
def test_quoted_paths_lead_to_files(page: Path) -> None:
    quoted = re.findall(rf"`((?:{'|'.join(MAPPED)}|tests|tools|docs)/[\w./-]+)`", page.read_text("utf-8"))

    assert [path for path in quoted if not (ROOT / path).exists()] == []


@pytest.mark.parametrize("folder", MAPPED)
def test_a_readme_names_each_package_beside_it(folder: str) -> None:
    text = (ROOT / folder / "README.md").read_text("utf-8")
    packages = {module.parent.name for module in (ROOT / folder).glob("*/*.py")}

    assert {name for name in packages if f"{name}/" not in text} == set()
