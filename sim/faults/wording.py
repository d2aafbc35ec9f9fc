"""English phrases for the nodes, links and values of faults."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from sim.syntax.selectors import ROLES, Nodes

LISTED_MAX = 4
"""More nodes than this are counted instead of named."""

_SELECTORS = {
    **{word: f"the {word}" for word in ("leader", "service leader", "followers", *ROLES)},
    "others": "the other nodes",
    "all": "all nodes",
}


def with_article(noun: str) -> str:
    """Return a noun with its indefinite article: "a crash", "an isolation"."""
    article = "an" if noun.startswith(tuple("aeiou")) else "a"
    return f"{article} {noun}"


def join_words(words: Sequence[str]) -> str:
    """Return a list of at least one item in words.

    >>> join_words(["n1"]), join_words(["n1", "n2", "n3"])
    ('n1', 'n1, n2 and n3')
    """
    *first, last = words
    return f"{', '.join(first)} and {last}" if first else last


def in_words(value: object) -> str:
    """Return a duration, a distribution or another value from a scenario file as a short phrase."""
    if isinstance(value, Mapping) and "uniform" in value:
        return " to ".join(map(in_words, value["uniform"]))
    if isinstance(value, Mapping):
        # The underscores of a request are part of it.
        parts = {key: part if key == "request" else in_words(part) for key, part in value.items()}
        return ", ".join(f"{in_words(key)} {part}" for key, part in parts.items())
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


def name_nodes(nodes: Nodes) -> str:
    """Return the nodes that a fault has hit, such as "n1 and n2" or "7 nodes"."""
    if not nodes:
        return "no node"
    return join_words(nodes) if len(nodes) <= LISTED_MAX else f"{len(nodes)} nodes"


def were(nodes: Nodes, participle: str) -> str:
    """Return a clause such as "n1 was paused" or "n1 and n2 were paused"."""
    verb = "were" if len(nodes) > 1 else "was"
    return f"{name_nodes(nodes)} {verb} {participle}"


def name_parts(nodes: Nodes, thing: str) -> str:
    """Return a phrase such as "s2's disk" or "the disks of s1 and s2"."""
    if len(nodes) == 1:
        return f"{nodes[0]}'s {thing}"
    return f"the {thing}s of {name_nodes(nodes)}"
