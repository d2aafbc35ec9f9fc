"""Pieces of Markdown that GitHub and the site show alike."""

import re

CODE_OR_MARKUP = re.compile(r"(`[^`]*`)|(<(?=[A-Za-z/!?])|[$~]|(?<=\w)\*(?=\w))")
"""A span of code, or a character outside one that could start HTML, a formula, a deletion or emphasis."""


def escape(text: str) -> str:
    """Return a description from the code as Markdown. Its spans of code stay as they are."""
    return CODE_OR_MARKUP.sub(lambda found: found[1] or f"\\{found[2]}", text)


def fence(language: str, code: str) -> str:
    """Return a block of code."""
    return f"\n```{language}\n{code}\n```\n"


def start_table(*columns: str) -> str:
    """Return the head of a table."""
    return f"\n| {' | '.join(columns)} |\n{'|---' * len(columns)}|"


def format_cell(text: str) -> str:
    """Return a description as a cell of a table."""
    return " ".join(escape(text).replace("|", "\\|").split())


def make_anchor(heading: str) -> str:
    """Return the anchor that GitHub gives to the first heading with this text."""
    return re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")


def name_part(name: str) -> str:
    """Return the heading of a part of a scenario. The part Disk must not share its anchor with the fault."""
    return f"Part: {name.strip('_')}"
