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


INSTANT_DISK = {"disk": {"fsync": "0s"}}
KNOWN = {
    "hashicorp-raft: graceful stop, leadership_transfer=true": Difference(
        ("median failover",),
        "The handover takes about 2 ms longer in the library, which saves a new term and a vote in three "
        "writes, where the model needs fewer. The difference disappears if an fsync takes no time.",
        INSTANT_DISK,
    ),
    "etcd-raft: graceful stop, default": Difference(
        ("median failover",),
        "The handover takes about 1 ms longer in the library, because our program finishes each write before "
        "it sends a message. The model's candidate requests votes while it is still writing its own. The "
        "difference disappears if an fsync takes no time.",
        INSTANT_DISK,
    ),
}
"""The explained differences, by the name of their combination."""
UNEXPLAINED: dict[str, tuple[str, ...]] = {}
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
