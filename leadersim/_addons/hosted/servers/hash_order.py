"""The order in which a server lists the names in a hash table."""

from collections.abc import Iterable
from typing import Any


def in_hash_order[T: (str, bytes)](host: Any, names: Iterable[T]) -> list[T]:
    """Return `names` in an order that depends only on the seed of the run in which `host` is a node.

    As in a hash table, the order is arbitrary, but two names keep theirs from one call to the next. A client
    that takes the first name for the oldest therefore works until a newcomer happens to come before it.
    """
    seed = host._node.network.seed
    return sorted(names, key=lambda name: seed.key(f"hash of {name!r}"))
