"""Quorum arithmetic: pure functions shared by all protocols that count votes or replicas."""

from collections.abc import Collection, Container, Iterable


def majority(voters: int) -> int:
    """Return the size of the smallest majority of `voters` servers.

    >>> [majority(n) for n in (1, 2, 3, 4, 5)]
    [1, 2, 2, 3, 3]
    """
    return voters // 2 + 1


def has_majority(voters: Collection[object], acks: Container[object]) -> bool:
    """Return whether more than half of `voters` are in `acks`. Non-voters in `acks` are ignored."""
    return sum(1 for voter in voters if voter in acks) >= majority(len(voters))


def committed_index(match: Iterable[int]) -> int:
    """Return the largest index that a majority has reached, given the match index of each voter.

    In ascending order the value at position (n - 1) // 2 has n - (n - 1) // 2 values at or above it,
    and that is the smallest majority of n.

    >>> committed_index([7, 3, 5, 9, 1])
    5
    """
    ascending = sorted(match)
    return ascending[(len(ascending) - 1) // 2]
