"""Answers: what a command says, as values, and the one renderer that puts them on a screen or a page.

A result object, such as a `Summary`, builds an `Answer` from blocks, findings and a conclusion. Findings are
worded in `catalogue.yaml`. `terminal`, `markdown` and `html` render it, and `Answer.as_dict` gives its JSON.
Nothing reads the text back: only the checks in `analysis.verdict` decide a verdict.
"""

from analysis.render.blocks import Alarming, Block, Code, Column, Lanes, Paragraph, Plot, Section, Table
from analysis.render.catalogue import Severity
from analysis.render.displayable import Displayable
from analysis.render.finding import Finding, by_severity
from analysis.render.model import LABELS, Answer, Conclusion, NextStep, format_verdict

__all__ = [
    "LABELS",
    "Alarming",
    "Answer",
    "Block",
    "Code",
    "Column",
    "Conclusion",
    "Displayable",
    "Finding",
    "Lanes",
    "NextStep",
    "Paragraph",
    "Plot",
    "Section",
    "Severity",
    "Table",
    "by_severity",
    "format_verdict",
]
