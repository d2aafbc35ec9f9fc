"""An answer as GitHub Flavored Markdown."""

from __future__ import annotations

import html
import re
from collections.abc import Iterator, Sequence

from analysis.render.blocks import Block, Code, Lanes, Paragraph, Section, Table
from analysis.render.finding import Finding
from analysis.render.lanes.text import plain_picture
from analysis.render.model import Answer
from sim.escaping import defuse_ci_commands, escape, escape_lines

_MARKUP = re.compile(r"[\\`*\[\]<>|@#&~]|(?<!\w)_|:(?=//)")
_LIST_MARKER = re.compile(r"^(\d+(?=[.)] )|(?=[-+]))")
"""What precedes the character that would turn a paragraph into a list or a rule."""


def render(answer: Answer) -> str:
    """Return an answer as Markdown. Unlike in a terminal, `blocks` follow the verdict, as on a page."""
    parts = [f"## {_escape(answer.title)}"] if answer.title else []
    picture = [answer.picture] if answer.picture else []
    parts += _blocks([*answer.subject, *picture, *answer.story, *answer.figures], level=3)
    parts.append("\n".join(map(_render_finding, answer.listed)))
    if conclusion := answer.conclusion:
        parts.append(f"**{_escape(conclusion.label)}** {_escape(conclusion.sentences)}".rstrip())
    parts += _blocks([*answer.blocks, *answer.details], level=3)
    for step in answer.steps:
        parts.append(f"{step.label}: {_escape(step.text)}".rstrip())
        if step.command:
            parts.append(_fence(step.command))
    return defuse_ci_commands("\n\n".join(filter(None, parts)) + "\n")


def _escape(text: str) -> str:
    """Return text on one line, so that the words of a scenario cannot become links or mentions."""
    return _MARKUP.sub(r"\\\g<0>", escape(" ".join(text.split())))


def _fence(text: str) -> str:
    fence = "```"
    while fence in text:
        fence += "`"
    return f"{fence}\n{escape_lines(text)}\n{fence}"


def _render_finding(finding: Finding) -> str:
    return f"- **{finding.severity}** {_escape(str(finding))} (`{finding.code}`)"


def _blocks(blocks: Sequence[Block], level: int) -> Iterator[str]:
    for block in blocks:
        match block:
            case Paragraph():
                yield _LIST_MARKER.sub(r"\1\\", _escape(block.text))
            case Code():
                yield _fence(block.text)
            case Lanes():
                yield _fence(plain_picture(block.metrics.facts))
            case Table() if block.rows:
                yield _table(block)
            case Section(folded=True):
                if inner := list(_blocks(block.blocks, level + 1)):
                    title = html.escape(escape(" ".join(block.title.split())))
                    yield from (f"<details><summary>{title}</summary>", *inner, "</details>")
            case Section():
                yield f"{'#' * level} {_escape(block.title)}"
                yield from _blocks(block.blocks, level + 1)


def _table(table: Table) -> str:
    titles = []
    alignments = []
    for column in table.columns:
        titles.append(_escape(column.title))
        alignments.append("--:" if column.kind == "number" else ":--")
    rows = [titles, alignments]
    for first, *others in table.rows:
        indent = "&emsp;" if first.startswith(" ") else ""
        rows.append([indent + _escape(first), *map(_escape, others)])
    return "\n".join(f"| {' | '.join(row)} |" for row in rows)
