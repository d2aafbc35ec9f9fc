"""The guide reports the score that corpus.md records."""

from __future__ import annotations

import re

from tests.support.paths import ROOT
from validation.corpus.__main__ import HARMLESS, NOT_FOUND, ROW


def test_the_guide_gives_the_score_and_names_each_missed_mutant() -> None:
    outcomes = {row[1]: row[4] for row in ROW.finditer((ROOT / "tests/mutants/corpus.md").read_text("utf-8"))}
    not_found = [number for number, outcome in outcomes.items() if outcome.startswith(NOT_FOUND)]
    missed = [number for number in not_found if not HARMLESS.search(outcomes[number])]
    guide = (ROOT / "docs/guides/fuzz.md").read_text("utf-8")
    prose = " ".join(guide.split())

    found = len(outcomes) - len(not_found)
    assert f"planted {found + len(missed)} bugs" in prose
    assert f"found {found} of them" in prose
    assert re.findall(r"^\| ([A-Z]\d+\w*) \|", guide, re.MULTILINE) == missed
