"""English phrases for the nodes of a record. Faults use them, and so does the analysis."""

from collections.abc import Sequence

LISTED_MAX = 4
"""More nodes than this are counted instead of named."""


def with_article(noun: str) -> str:
    """Return a noun with its indefinite article: "a crash", "an isolation"."""
    article = "an" if noun.startswith(tuple("aeiou")) else "a"
    return f"{article} {noun}"


def join_words(items: Sequence[str], conjunction: str = "and") -> str:
    """Join words as a sentence does.

    >>> join_words(["n1"]), join_words(["n1", "n2", "n3"], "or")
    ('n1', 'n1, n2 or n3')
    """
    if len(items) < 2:
        return "".join(items)
    return f"{', '.join(items[:-1])} {conjunction} {items[-1]}"


def name_nodes(nodes: Sequence[str]) -> str:
    """Return the nodes that a fault has hit, such as "n1 and n2" or "7 nodes"."""
    if not nodes:
        return "no node"
    return join_words(nodes) if len(nodes) <= LISTED_MAX else f"{len(nodes)} nodes"


def were(nodes: Sequence[str], participle: str) -> str:
    """Return a clause such as "n1 was paused" or "n1 and n2 were paused"."""
    verb = "were" if len(nodes) > 1 else "was"
    return f"{name_nodes(nodes)} {verb} {participle}"


def name_parts(nodes: Sequence[str], thing: str) -> str:
    """Return a phrase such as "s2's disk" or "the disks of s1 and s2"."""
    if len(nodes) == 1:
        return f"{nodes[0]}'s {thing}"
    return f"the {thing}s of {name_nodes(nodes)}"
