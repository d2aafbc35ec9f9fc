"""One line of a causal chain."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from math import inf
from typing import Any

from analysis.render.catalogue import fill


@dataclass(frozen=True, slots=True)
class ChainStep:
    """Something that happened in a run.

    Attributes:
        at_ns: The simulated time, in nanoseconds.
        key: The kind of step, such as "chain-led". Programs rely on it and on `fields`.
        text: The sentence, without the time.
        fields: The values that the sentence is about. Durations are in seconds.
        is_raw: Whether it is a single message, timer or save, which is shown only on request.
        position: Its place among the trace events of the run, which orders the steps of one instant.
    """

    at_ns: int
    key: str
    text: str
    fields: Mapping[str, Any]
    is_raw: bool = False
    position: float = field(default=inf, compare=False)


def chain_step(at_ns: int, key: str, sentence: str, /, **fields: Any) -> ChainStep:
    """Return a step whose text is `sentence` with the `fields` in its slots, as in the catalogue."""
    return ChainStep(at_ns, key, fill(sentence, fields), fields, is_raw=key.startswith("chain-raw-"))
