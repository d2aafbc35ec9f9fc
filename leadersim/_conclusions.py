"""The summary of a result that is not a set of ordinary runs, such as a year or a search."""

from __future__ import annotations

from dataclasses import dataclass
from html import escape

from analysis.summary.findings import Finding
from analysis.summary.summary import lines_of


@dataclass(frozen=True, slots=True, repr=False)
class Conclusions:
    """Findings in order of severity, with the attributes of the same names that `Summary` has."""

    findings: list[Finding]
    notes: list[str]

    @property
    def headline(self) -> str:
        """The most severe finding."""
        return self.findings[0].text

    @property
    def lines(self) -> list[str]:
        """The findings as lines. All that are serious fit in the first three."""
        return lines_of(self.findings)

    def __repr__(self) -> str:
        return "\n".join([*self.lines, *self.notes])

    def _repr_html_(self) -> str:
        return preformatted(str(self))


def preformatted(text: str) -> str:
    """Return the output of a command as HTML for a notebook, with its first line in bold."""
    first, newline, rest = escape(text).partition("\n")
    return f'<pre style="white-space: pre-wrap"><b>{first}</b>{newline}{rest}</pre>'
