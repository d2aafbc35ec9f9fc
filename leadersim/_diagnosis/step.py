"""One line of a causal chain."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True, slots=True)
class ChainStep:
    """Something that happened in a run.

    Attributes:
        at_ns: The simulated time, in nanoseconds.
        key: The kind of step, such as "chain-led". Programs rely on it and on `fields`.
        text: The sentence, without the time.
        fields: The values that the sentence is about. Durations are in seconds.
        is_raw: Whether it is a single message, timer or save, which is shown only on request.
    """

    at_ns: int
    key: str
    text: str
    fields: Mapping[str, Any]
    is_raw: bool = False


def chain_step(at_ns: int, key: str, text: str, /, **fields: Any) -> ChainStep:
    """Return a step that is not raw."""
    return ChainStep(at_ns, key, text, fields)
