"""Runs commands in this process, and reads their output as an operator would.

Tests of what an output means use this module, so that only it depends on wording and on the layout of JSON.
"""

import html
import io
import json
import re
from collections.abc import Iterator
from contextlib import redirect_stderr, redirect_stdout
from dataclasses import dataclass
from typing import Any

from analysis.formatting import format_duration
from leadersim._cli import status
from leadersim._cli.output.console import Exit
from protocols.api import SECOND

REASSURANCE = r"PASSED|no\s+difference"

_UNITS_S = {"ms": 0.001, "s": 1, "min": 60, "h": 3600}


@dataclass(frozen=True)
class Screen:
    """The exit code and the output of a command."""

    code: Exit
    out: str
    err: str

    @property
    def text(self) -> str:
        """All of the output, in lower case and on one line."""
        return _flat(f"{self.out} {self.err}")

    @property
    def codes(self) -> set[str]:
        """The codes of the serious findings, which a screen shows in brackets."""
        return set(re.findall(r"\[([a-z-]+)]", self.out))

    @property
    def json(self) -> Any:
        """The output of --json."""
        return json.loads(self.out)


def command(name: str, *arguments: object, may_refuse: bool = False) -> Screen:
    """Run a command without worker processes. It must neither crash nor, by default, refuse its input."""
    words = [name, *map(str, arguments), *(() if name in ("explain", "report") else ("--jobs", "1"))]
    with redirect_stdout(io.StringIO()) as out, redirect_stderr(io.StringIO()) as err:
        code = Exit(status(words))
    assert code is not Exit.OUR_BUG, err.getvalue()
    assert may_refuse or code is not Exit.BAD_INPUT, err.getvalue()
    return Screen(code, out.getvalue(), err.getvalue())


def _flat(text: str) -> str:
    return " ".join(text.lower().split())


def visible(page: str) -> str:
    """Return the text of an HTML page in lower case, without scripts, styles, plots and frames."""
    page = re.sub(r"<(script|style|svg|iframe)\b.*?</\1>", " ", page, flags=re.DOTALL)
    return _flat(html.unescape(re.sub("<[^>]*>", " ", page)))


def shows(text: str, duration_s: float) -> bool:
    """Return whether the text has the duration, in either style of the formatter."""
    styles = (format_duration(duration_s * SECOND, compact=compact) for compact in (False, True))
    return any(re.search(rf"(?<![\d.]){re.escape(style)}\b", text) for style in styles)


def durations(text: str, censored: bool = False) -> list[float]:
    """Return the durations in the text, in seconds: the measured ones, or else the lower bounds."""
    found = re.findall(r"(> ?|lasted\s+at\s+least\s+)?(?<![\w.])(\d+(?:\.\d+)?) ?(ms|s|min|h)\b", text)
    return [float(value) * _UNITS_S[unit] for sign, value, unit in found if bool(sign) == censored]


def numbers(document: Any) -> Iterator[float]:
    """Yield every number in a JSON document, wherever it is."""
    if isinstance(document, dict | list):
        for value in document.values() if isinstance(document, dict) else document:
            yield from numbers(value)
    elif isinstance(document, int | float) and not isinstance(document, bool):
        yield document


def viewer_data(page: str) -> list[dict[str, Any]]:
    """Return the input of each `<leader-lanes>` element of a report."""
    return [json.loads(text) for text in re.findall(r'<script type="application/json">(.*?)</script>', page)]
