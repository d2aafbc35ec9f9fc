"""Finds the code in leadersim's sentences, which mark it with backticks.

Titles, the subject of an answer and most cells of tables hold a user's words. They are not searched.
"""

import re
from collections.abc import Container, Iterator

_CODE = re.compile(r"(?<![\w`])`([^`\s](?:[^`]*[^`\s])?)`(?!`)")


def find_code(text: str) -> list[str]:
    """Return what a text has between backticks."""
    return _CODE.findall(text)


def split_code(sentences: str, quoted: Container[str] = ()) -> Iterator[tuple[str, bool]]:
    """Yield each part of a text, and whether it is code. What is `quoted` from a user stays as it is.

    >>> list(split_code("Add `--trust` to run it."))
    [('Add ', False), ('--trust', True), (' to run it.', False)]
    """
    for position, part in enumerate(_CODE.split(sentences)):
        is_marked = position % 2 == 1
        yield (f"`{part}`", False) if is_marked and part in quoted else (part, is_marked)
