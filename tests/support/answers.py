"""Reads the findings and the figures of a result, so that tests need not depend on wording or layout."""

from unicodedata import east_asian_width

from analysis.compare.comparison import Comparison
from analysis.render import Finding, Table
from analysis.summary.summary import Summary


def codes(summary: Summary | Comparison) -> list[str]:
    """Return the codes of all findings, the most severe first."""
    return [finding.code for finding in summary.findings]


def serious_codes(summary: Summary | Comparison) -> list[str]:
    """Return the codes of the findings that are at least warnings."""
    return [finding.code for finding in summary.findings if finding.is_serious]


def finding_of(summary: Summary | Comparison, code: str) -> Finding:
    """Return the only finding with a code."""
    assert codes(summary).count(code) == 1, codes(summary)
    return summary.findings[codes(summary).index(code)]


def main_table(summary: Summary | Comparison, verbose: bool = False) -> Table:
    """Return the table of the results."""
    table = summary.answer(verbose).figures[0]
    assert isinstance(table, Table)
    return table


def figures_of(summary: Summary, verbose: bool = False) -> dict[str, list[str]]:
    """Return the lines of each main figure of one run by its label, such as "availability"."""
    figures: dict[str, list[str]] = {}
    lines: list[str] = []
    for label, line in main_table(summary, verbose).rows:
        if label:
            lines = figures[label] = []
        lines.append(line)
    return figures


def too_wide(screen: str, columns: int) -> list[str]:
    """Return the lines that exceed a terminal. An East Asian wide character takes two columns."""
    return [line for line in screen.splitlines() if sum(map(_columns, line)) > columns]


def _columns(character: str) -> int:
    return 2 if east_asian_width(character) in "WF" else 1
