"""Finds the code in leadersim's sentences, which mark it with backticks.

Titles, the subject of an answer and most cells of tables hold a user's words. They are not searched.
"""

import re
from collections.abc import Iterator

_CODE = re.compile(r"(?<![\w`])`([^`\s](?:[^`]*[^`\s])?)`(?!`)")


def split_code(sentences: str) -> Iterator[tuple[str, bool]]:
    """Yield each part of a text, and whether it is code.

    >>> list(split_code("Add `--trust` to run it."))
    [('Add ', False), ('--trust', True), (' to run it.', False)]
    """
    for position, part in enumerate(_CODE.split(sentences)):
        yield part, position % 2 == 1
