"""Refusing a request that a simulated server does not implement."""

from typing import NoReturn

from leadersim._addons.hosted.stdlib import patches
from sim.errors import NotSimulated


def refuse(server: str, what: str, instead: str = "leave it out in this test") -> NoReturn:
    """Abort the run because a client asked `server` for something that it does not implement.

    An error reply would not do: clients retry or log errors, and the run would show an outage that the real
    server does not cause.
    """
    place = patches.last_sender and f" (last request sent at {patches.last_sender})"
    patches.refusals.append(f"servers.{server} does not implement {what}{place}; {instead}")
    raise NotSimulated(patches.refusals[0])
