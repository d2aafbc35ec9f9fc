"""Random orders of servers, so that what a client experiences does not depend on their names."""

from __future__ import annotations

from collections.abc import Iterable

from protocols.api import NodeId, Random


def shuffled(servers: Iterable[NodeId], random: Random) -> list[NodeId]:
    """Return the servers in a uniformly random order."""
    left = list(servers)
    return [left.pop(random.randrange(0, size)) for size in range(len(left), 0, -1)]
