"""One line of a causal chain."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from analysis.answers.catalogue import say


@dataclass(frozen=True, slots=True)
class ChainStep:
    """Something that happened in a run.

    Attributes:
        at_ns: The simulated time, in nanoseconds.
        key: The key of its sentence among the phrases of the catalogue.
        fields: The values for the slots of that sentence. Durations are in seconds.
        is_raw: Whether it is a single message, timer or save, which is shown only on request.
    """

    at_ns: int
    key: str
    fields: Mapping[str, Any]
    is_raw: bool = False

    @property
    def text(self) -> str:
        """The sentence, without the time."""
        return say(self.key, **self.fields)


def step(at_ns: int, key: str, /, **fields: Any) -> ChainStep:
    """Return a step that is not raw."""
    return ChainStep(at_ns, key, fields)
