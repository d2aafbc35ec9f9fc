"""The tables in docs/upgrading.md agree with the renames that the code knows."""

from __future__ import annotations

import re

import leadersim
from sim.renames import RENAMED
from tests.support.paths import ROOT

PAGE = (ROOT / "docs" / "upgrading.md").read_text("utf-8")


def test_the_page_lists_exactly_the_renames_of_the_loader() -> None:
    """Each renamed key, metric and protocol has one row."""
    rows = re.findall(r"^\| (\w+) \| `(.+)` \| `(.+)` \|$", PAGE, re.MULTILINE)

    assert rows == [(kind, old, new) for kind, names in RENAMED.items() for old, new in names.items()]


def test_the_page_lists_the_renamed_python_names() -> None:
    """Names that only moved to a submodule are covered by a sentence instead of a row."""
    rows = re.findall(r"^\| `leadersim\.(\w+)` \| `(.+)` \|$", PAGE, re.MULTILINE)
    replacements = {old: hint.split()[0] for old, hint in leadersim._REPLACEMENTS.items()}

    assert dict(rows) == {old: new for old, new in replacements.items() if not new.endswith(f".{old}")}
