"""Runs commands in this process, and reads their output as an operator would.

Tests of what an output means use this module, so that only it depends on wording and on the layout of JSON.
"""

from __future__ import annotations

import html
import io
import json
import re
from collections.abc import Iterable, Iterator
from contextlib import redirect_stderr, redirect_stdout
from dataclasses import dataclass
from typing import Any

from analysis.formatting import format_duration
from leadersim._cli import status
from leadersim._cli.output.console import Exit
from protocols.api import SECOND

SPLIT_BRAIN = "split.brain"
STALE_WRITES = "stale write"
LOST_WRITES = r"lost (write|update)|(write|update)s? (was |were )?lost"
MISSED_JOBS = r"missed jobs?|jobs? (was |were )?missed"
DUPLICATE_JOBS = r"duplicate jobs?|jobs? (was |were )?(run|ran) twice"
NEVER_LED = "never had a leader|no leader ever served"
NOT_RECOVERED = "not recover"
REASSURANCE = "never lost|no difference|nothing went wrong|kept (?:its|their) guarantees"

_DENIED_BEFORE = re.compile(r"\b(no|nor|without|never ha[sd]|prevents?)( [\w-]+( [\w-]+)? or)?( the| any)? $")
_DENIED_AFTER = re.compile(r"\w*:? ((was|were|is|are) )?(not measured|none\b|in 0 of)")
_RANKS = re.compile(r"^use |\b(first|fastest|least|lowest|best|wins|tied?|ties|equally)\b")
_UNITS_S = {"ms": 0.001, "s": 1, "min": 60, "h": 3600}


@dataclass(frozen=True)
class Screen:
    """The exit code and the output of a command."""

    code: Exit
    out: str
    err: str

    @property
    def head(self) -> str:
        """The first three lines, in lower case and joined. They come from stderr if stdout is empty."""
        return _flat(" ".join((self.out or self.err).splitlines()[:3]))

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


def says(text: str, finding: str) -> bool:
    """Return whether the text reports a finding. "No split brain" does not report split brain."""
    return any(
        not _DENIED_BEFORE.search(text[: match.start()]) and not _DENIED_AFTER.match(text[match.end() :])
        for match in re.finditer(finding, text)
    )


def shows(text: str, duration_s: float) -> bool:
    """Return whether the text has the duration, in either style of the formatter."""
    styles = (format_duration(duration_s * SECOND, compact=compact) for compact in (False, True))
    return any(re.search(rf"(?<![\d.]){re.escape(style)}\b", text) for style in styles)


def durations(text: str, censored: bool = False) -> list[float]:
    """Return the durations in the text, in seconds: the measured ones, or those that follow ">"."""
    found = re.findall(r"(> ?)?(?<![\w.])(\d+(?:\.\d+)?) ?(ms|s|min|h)\b", text)
    return [float(value) * _UNITS_S[unit] for sign, value, unit in found if bool(sign) == censored]


def sentences(text: str) -> list[str]:
    """Return the sentences of a text that is on one line."""
    return re.split(r"(?<=\.) ", text)


def recommended(screen: Screen, key: str) -> str | None:
    """Return the value of the setting `key` that `tune` says to use, if any."""
    match = re.search(rf"(?<!not )\buse (?:[\w.]+\.)?{key}=(\[[^]]*]|[\w%]+)", screen.head)
    return match and match[1]


def ranked_first(screen: Screen, protocols: Iterable[str]) -> set[str]:
    """Return the protocols that `compare` puts first: one, several in a tie, or none."""
    names = rf"(?<![\w-])({'|'.join(protocols)})(?![\w-])"
    for sentence in sentences(screen.head):
        rank, named = _RANKS.search(sentence), re.findall(names, sentence)
        if rank and named and not re.search(r"\b(no|not|none|neither|never)\b", sentence[: rank.start()]):
            return set(named if re.search(r"\b(tied?|ties|equally)\b", sentence) else named[:1])
    return set()


def numbers(document: Any) -> Iterator[float]:
    """Yield every number in a JSON document, wherever it is."""
    if isinstance(document, dict | list):
        for value in document.values() if isinstance(document, dict) else document:
            yield from numbers(value)
    elif isinstance(document, int | float) and not isinstance(document, bool):
        yield document


def per_year(screen: Screen, metric: str) -> float:
    """Return the mean of a metric from the output of `year --json`; 0 if it was not measured."""
    return float((screen.json["figures"].get(metric) or {}).get("mean") or 0)
