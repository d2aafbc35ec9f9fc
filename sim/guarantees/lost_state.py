"""Finds the wiped disk or the deleted lock that can have caused a violation.

What a contender has lost, such as its lock, says nothing about the servers.
A replicated service hides the loss of a server from its clients, until it has lost a commit.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from sim.invariants.registry import OF_LIVENESS
from sim.trace.rules import LOST_COMMIT

if TYPE_CHECKING:
    from sim.world import World

OF_CONSENSUS = LOST_COMMIT | {"election_safety"}
"""The properties that rest on no timing: one leader in each term, and that no commit is lost."""
_OF_SESSIONS = ("session_lifetime", "ephemeral_lifetime")


class LostState:
    """The first loss of state among the contenders of a run, and the first among its servers."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._of_contenders = self._of_servers = ""
        self._is_hidden = False  # whether the servers' log has so far hidden their loss from the contenders

    def add(self, nodes: tuple[str, ...], event: str) -> None:
        """Record a loss, as in `StateLost`."""
        world = self._world
        has_log = any(hasattr(world.nodes[server].disk.image, "log") for server in world.servers)
        is_replicated = has_log and world.group.has_lock_service
        if not set(nodes).isdisjoint(world.contenders):
            self._of_contenders = self._of_contenders or event
        if not self._of_servers and not set(nodes).isdisjoint(world.servers):
            self._of_servers = event
            self._is_hidden = is_replicated
            self._let_terms_start_again(world.servers)
        if not is_replicated or world.protocol.replication:  # the revisions of a log outlast a deleted key
            self._let_terms_start_again(world.contenders)

    def note_violation(self, property: str, nodes: tuple[str, ...]) -> None:
        """Take note of a violation, which may show that the loss is no longer hidden."""
        if self._is_hidden and property in OF_CONSENSUS and set(nodes) <= set(self._world.servers):
            self._is_hidden = False
            self._let_terms_start_again(self._world.contenders)

    def _let_terms_start_again(self, nodes: tuple[str, ...]) -> None:
        for name in nodes:
            self._world.nodes[name].terms.may_start_again = True

    def find_cause(self, property: str | None, nodes: tuple[str, ...]) -> str:
        """Return the loss that can cause a violation by these nodes, or "". None stands for any property."""
        if property is None or property in OF_LIVENESS:
            return self._of_contenders or self._of_servers
        is_about_contenders = not set(nodes).isdisjoint(self._world.contenders)
        if is_about_contenders and self._of_contenders:
            return self._of_contenders
        if self._is_hidden and (is_about_contenders or property in _OF_SESSIONS):
            return ""
        return self._of_servers
