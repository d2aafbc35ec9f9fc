"""Refusing a request that a simulated server does not implement."""

from __future__ import annotations

from typing import NoReturn

from sim.errors import NotSimulated
from sim.hosted import stdlib_patches


def refuse(server: str, what: str, instead: str = "leave it out in this test") -> NoReturn:
    """Abort the run because a client asked `server` for something that it does not implement.

    An error reply would not do: clients retry or log errors, and the run would show an outage that the real
    server does not cause.
    """
    place = stdlib_patches.last_sender and f" (last request sent at {stdlib_patches.last_sender})"
    stdlib_patches.refusals.append(f"servers.{server} does not implement {what}{place}; {instead}")
    raise NotSimulated(stdlib_patches.refusals[0])
