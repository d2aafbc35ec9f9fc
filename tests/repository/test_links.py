"""The pages outside docs/ are the map of the repository. Sphinx checks the links of those inside."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from tests.support.paths import ROOT

MAPPED = ("protocols", "sim", "analysis", "leadersim", "validation")
READMES = sorted(page for folder in MAPPED for page in (ROOT / folder).rglob("README.md"))
PAGES = [ROOT / "README.md", ROOT / "DESIGN.md", ROOT / "CONTRIBUTING.md", *READMES]


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.relative_to(ROOT).as_posix())
def test_links_and_quoted_paths_lead_to_files(page: Path) -> None:
    text = page.read_text("utf-8")
    links = re.findall(r"\]\(([\w./-]+)[)#]", text)
    quoted = re.findall(rf"`((?:{'|'.join(MAPPED)}|tests|tools|docs)/[\w./-]+)`", text)

    assert [link for link in links if not (page.parent / link).exists()] == []
    assert [path for path in quoted if not (ROOT / path).exists()] == []


@pytest.mark.parametrize("folder", MAPPED)
def test_a_readme_names_each_package_beside_it(folder: str) -> None:
    text = (ROOT / folder / "README.md").read_text("utf-8")
    packages = {module.parent.name for module in (ROOT / folder).glob("*/*.py")}

    assert {name for name in packages if f"{name}/" not in text} == set()
