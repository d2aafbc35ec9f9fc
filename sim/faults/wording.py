"""English phrases for the selectors and values of faults, as a scenario writes them."""

from collections.abc import Mapping, Sequence

from sim.syntax.selectors import ROLES
from sim.trace.wording import join_words

_SELECTORS = {
    **{word: f"the {word}" for word in ("leader", "service leader", "followers", *ROLES)},
    "others": "the other nodes",
    "random": "a random contender",
    "all": "all nodes",
}


def in_words(value: object) -> str:
    """Return a duration, a distribution or another value from a scenario file as a short phrase."""
    if isinstance(value, Mapping) and "uniform" in value:
        return " to ".join(map(in_words, value["uniform"]))
    if isinstance(value, Mapping):
        phrases = []
        for key, part in value.items():
            shown = part if key == "request" else in_words(part)  # a request keeps its underscores
            phrases.append(f"{in_words(key)} {shown}")
        return ", ".join(phrases)
    if isinstance(value, list | tuple):
        return ", ".join(map(in_words, value))
    return str(value).replace("_", " ")


def with_duration(noun: str, written: object) -> str:
    """Return a phrase such as "latency of 1ms to 5ms". Other distributions are too long to spell out."""
    if isinstance(written, Mapping) and "uniform" not in written:
        return f"{noun} of random length"
    return f"{noun} of {in_words(written)}"


def describe_selector(written: str | Sequence[str]) -> str:
    """Return a selector, as it is written in a scenario file, in words.

    >>> describe_selector(["leader", "n2"]), describe_selector("minority with the leader")
    ('the leader and n2', 'a minority with the leader')
    """
    if not isinstance(written, str):
        return join_words([describe_selector(part) for part in written])
    if written.partition(" ")[0] in ("majority", "minority"):
        return f"a {written}"
    return _SELECTORS.get(written, written)
