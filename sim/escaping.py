"""Make foreign text safe to show. It is escaped where it enters a screen, before colours are added to it."""

import re

# Control characters, the separators of lines, the controls of the direction of text, and surrogates.
_CONTROL = re.compile("[\x00-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069\ud800-\udfff]")
_CI_COMMAND = re.compile(r"^([^\S\n]*:)(?=:)|(#)(?=#[\w-]*\[)", re.MULTILINE)


def escape(text: object) -> str:
    r"""Return text as one line, with its control characters written as in Python.

    >>> print(escape("a\r\x1b[2J\nb"))
    a\r\x1b[2J\nb
    """
    return _CONTROL.sub(lambda match: ascii(match[0])[1:-1], str(text))


def escape_lines(text: str) -> str:
    """Return text as `escape` does, but keep its line breaks, and turn its tabs into spaces."""
    return "\n".join(map(escape, text.expandtabs().split("\n")))


def defuse_ci_commands(text: str) -> str:
    """Put a space into what a CI system would obey in its log: `::` at the start of a line, or `##name[`.

    Unlike `escape`, this applies to finished lines, because wrapping decides where a line starts.

    >>> defuse_ci_commands("::error::no ##vso[task.complete]")
    ': :error::no # #vso[task.complete]'
    """
    return _CI_COMMAND.sub(r"\1\2 ", text)
