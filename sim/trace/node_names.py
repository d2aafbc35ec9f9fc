"""The names that a scenario gives to its nodes, and their insertion into the records of a run.

Inside a run, a node is known only by its default name, such as n1. Random streams, ranks, the order of events
and the host names of hosted programs all depend on that name, so the user's names can change nothing that
happens, and no digest. They replace the default names when the records leave the simulation.
"""

import re
from collections.abc import Iterable, Mapping
from dataclasses import fields, replace
from functools import cache
from typing import Any

from sim.trace.records import BrokenAssumption, Record


class NodeNames:
    """Replaces default names such as n1 by the user's. `given` maps the former to the latter."""

    def __init__(self, given: Mapping[str, str]) -> None:
        self._given = given
        # The user's names match too, and first, so that the n1 in `billing-n1` is left as it is.
        words = sorted((*given, *given.values()), key=len, reverse=True)
        self._words = re.compile(rf"\b(?:{'|'.join(map(re.escape, words))})\b")

    def in_text(self, text: str) -> str:
        """Return a node's name, or a text that mentions nodes, with the user's names.

        >>> NodeNames({"n1": "billing-a"}).in_text("n1 and n10 both lead")
        'billing-a and n10 both lead'
        """
        if not self._given:
            return text
        return self._words.sub(lambda word: self._given.get(word[0], word[0]), text)

    def in_value(self, value: Any) -> Any:
        """Return a value with the user's names in all its texts, however deeply they are nested."""
        if type(value) is str:
            return self.in_text(value)
        if type(value) in (tuple, list):
            return type(value)(map(self.in_value, value))
        if type(value) is BrokenAssumption:
            return value._replace(text=self.in_text(value.text), where=self.in_text(value.where))
        if type(value) is dict:
            return {self.in_value(key): self.in_value(part) for key, part in value.items()}
        return value

    def in_records(self, records: list[Record]) -> list[Record]:
        """Return the records with the user's names in each field that is not `VERBATIM`."""
        if not self._given:
            return records
        return [self._in_record(record) for record in records]

    def _in_record(self, record: Record) -> Record:
        kind: type = type(record)
        changes = {name: self.in_value(getattr(record, name)) for name in _list_fields_to_rename(kind)}
        return replace(record, **changes)


@cache
def _list_fields_to_rename(cls: type) -> Iterable[str]:
    return [field.name for field in fields(cls) if not field.metadata.get("verbatim")]
