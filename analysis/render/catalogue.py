"""The coded findings of `catalogue.yaml`, and how values fill the slots of their sentences."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from enum import StrEnum
from functools import cache
from pathlib import Path
from string import Formatter
from typing import Any

from analysis.formatting import (
    capitalise,
    format_count,
    format_percent,
    format_seconds,
    format_share,
)
from sim.interface import Argument
from sim.trace.wording import join_words


class Severity(StrEnum):
    """How much a finding matters, from the most to the least."""

    UNSAFE = "unsafe"  # an invariant was violated, a write was stale or lost, or split brain was not fenced
    ERROR = "error"  # the cluster did not recover, a program failed, or an expectation does not hold
    INCONCLUSIVE = "inconclusive"  # the runs did not test what they were meant to
    WARNING = "warning"  # a problem that does not decide the verdict
    NOTE = "note"  # what a reader needs in order to use the results
    DETAIL = "detail"  # shown only with --verbose

    @property
    def rank(self) -> int:
        """The position in the order above, from 0."""
        return list(Severity).index(self)


@dataclass(frozen=True, slots=True)
class CatalogueEntry:
    """What the catalogue says about one code of findings.

    Attributes:
        severity: How much such a finding matters.
        title: Its subject in a few words, such as "stale writes".
        one: The template for one run, and for findings that are not counted in runs.
        many: The template for many runs, or "" if `one` serves.
        about: A paragraph on what it means and what to do about it.
        is_rule: Whether it reports that settings break a rule of their protocol.
        doubts: What it puts in doubt, if it is one of `analysis.verdict.doubts`.
    """

    severity: Severity
    title: str
    one: str
    many: str
    about: str
    is_rule: bool
    doubts: str = ""


@cache
def catalogue() -> dict[str, CatalogueEntry]:
    """Return the entries of `catalogue.yaml` by their codes."""
    import yaml  # imported late, so that --help starts quickly

    text = Path(__file__).with_suffix(".yaml").read_text("utf-8")
    loaded = yaml.load(text, getattr(yaml, "CSafeLoader", yaml.SafeLoader))
    return {
        code: CatalogueEntry(
            Severity(entry["severity"]),
            entry["title"],
            entry["one"],
            entry.get("many", ""),
            entry["about"],
            entry.get("rule", False),
            entry.get("doubts", ""),
        )
        for code, entry in loaded.items()
    }


def fill(template: str, fields: Mapping[str, object]) -> str:
    """Fill the slots of a template. The head of `catalogue.yaml` lists their formats.

    >>> fill("{nodes:and} made {count:write|writes}.", {"nodes": ["n1", "n2", "n3"], "count": 1200})
    'n1, n2 and n3 made 1,200 writes.'
    """
    return _Slots().vformat(template, (), {**fields, **Argument.__members__})


_FORMATS: dict[str, Callable[[Any], str]] = {
    "seconds": format_seconds,
    "percent": format_percent,
    "share": format_share,
    "and": join_words,
    "or": lambda items: join_words(items, "or"),
    "sentence": capitalise,
    "title": lambda code: catalogue()[code].title,
    "measured": lambda value: "not measured" if value is None else str(value),
}


class _Slots(Formatter):
    def format_field(self, value: Any, format_spec: str) -> str:
        """Format a value as `str.format` does, with the further formats of the catalogue."""
        if "|" in format_spec:
            return format_count(value, *format_spec.split("|"))
        if format_spec in _FORMATS:
            return _FORMATS[format_spec](value)
        return format(value, format_spec)
