"""The score in corpus.md follows from its table."""

from pathlib import Path

from tests.support.paths import ROOT
from validation.corpus.__main__ import ALARMS_HEADING, ROW, renew


def test_renewing_an_unchanged_row_keeps_the_score_and_the_false_alarms(tmp_path: Path) -> None:
    text = (ROOT / "tests/mutants/corpus.md").read_text("utf-8")
    copy = tmp_path / "corpus.md"
    copy.write_text(text, "utf-8")

    renew(copy, ROW.findall(text)[0])

    assert ALARMS_HEADING in text
    assert copy.read_text("utf-8") == text
