"""The table of all doubts in `docs/reference/rules.md`, which is otherwise written by hand."""

import re
from inspect import getdoc

from analysis.render.catalogue import catalogue
from analysis.verdict.doubts import DOUBTS
from tests.support.paths import ROOT

PAGE = ROOT / "docs" / "reference" / "rules.md"
_HEAD = "| doubt | situation | what it puts in doubt |\n|---|---|---|\n"


def render_page() -> str:
    """Return the page with a table that has today's doubts."""
    rows = []
    for code, find in DOUBTS.items():
        situation = str(getdoc(find)).partition("\n")[0]
        rows.append(f"| [`{code}`](findings.md#{code}) | {situation} | {catalogue()[code].doubts} |\n")
    before, _, after = PAGE.read_text("utf-8").partition(_HEAD)
    return before + _HEAD + "".join(rows) + re.sub(r"\A(\|.*\n)*", "", after)
