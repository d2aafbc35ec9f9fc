"""The combinations in which a model is known to differ from its library, and why.

A plausible cause once hid a bug in a model. Each cause therefore comes with an experiment that removes it.
The library's results in the experiment are recorded like any others, and the model must agree with them.
"""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any, NamedTuple

from validation.conformance.combinations import Combination, Library


class Difference(NamedTuple):
    """The measures that differ, the cause, and the keys of the scenario that remove that cause."""

    measures: tuple[str, ...]
    cause: str
    experiment: dict[str, Any]


KNOWN: dict[str, Difference] = {}
"""The explained differences, by the name of their combination."""
UNEXPLAINED = {
    "etcd-raft: graceful stop, default": ("p90 failover",),
}
"""The measures that differ for a reason that no experiment has confirmed; see validation/comparisons.md."""


def may_differ(combination: Combination) -> set[str]:
    """Return the measures in which the model may differ. In an experiment there are none."""
    known = KNOWN.get(str(combination))
    return set(known.measures if known else UNEXPLAINED.get(str(combination), ()))


def with_experiments(library: Library) -> Iterator[Combination]:
    """Yield the library's combinations, each followed by the experiment for its known difference, if any."""
    for combination in library.combinations():
        yield combination
        if known := KNOWN.get(str(combination)):
            yield replace(combination, experiment=known.experiment)
