"""What etcd's Raft library does differently: it counts time in ticks, and announces commits at once.

Source: etcd-io/raft, `raft.go`. The settings of the etcd server are in `protocols.etcd.cluster`.
"""

from __future__ import annotations

from collections.abc import Callable
from math import ceil
from typing import TYPE_CHECKING

from protocols.api import Host, NodeId, Timer
from protocols.raft.extension import Extension
from protocols.raft.timers import ElectionTimer

if TYPE_CHECKING:
    from protocols.raft.server import Raft

SLACK_NS = 1_000
"""A tick counts as complete this long before its end, because rounding can make a timer fire early."""


class Ticks:
    """A clock that advances in whole ticks, as in etcd. Its phase is drawn once, when the process starts."""

    def __init__(self, host: Host, tick_ns: int) -> None:
        self._now, self._tick_ns = host.now, tick_ns
        self.phase_ns = (host.now() + host.random.randrange(0, tick_ns)) % tick_ns

    def now(self) -> int:
        """Return the local time, rounded down to a whole number of ticks."""
        return (self._now() - self.phase_ns + SLACK_NS) // self._tick_ns * self._tick_ns

    def until(self, duration_ns: int) -> int:
        """Return the time until the n-th next tick, where n is `duration_ns` in whole ticks, at least 1."""
        whole_ns = (duration_ns // self._tick_ns or 1) * self._tick_ns
        return self.now() + whole_ns + self.phase_ns - self._now()


class TickTimer:
    """A timer that counts whole ticks; implements `protocols.api.Timer`."""

    def __init__(self, timer: Timer, ticks: Ticks) -> None:
        self._timer, self.ticks = timer, ticks
        self.cancel = timer.cancel

    def set(self, after_ns: float) -> None:
        """Fire after the number of whole ticks in `after_ns`, at least one."""
        self._timer.set(self.ticks.until(ceil(after_ns)))


class TickingTimer(ElectionTimer):
    """An election timer that counts ticks, and draws its timeout only for a new term or role (`tick`)."""

    def __init__(self, server: Raft, on_timeout: Callable[[], None]) -> None:
        self.ticks = Ticks(server.host, server.parameters.tick)
        super().__init__(server, on_timeout)
        self._now, self.draw = self.ticks.now, self._draw
        self._refusals: set[NodeId] = set()  # the servers that refused the current campaign
        self._redraw()

    def new_timer(self, name: str, callback: Callable[[], None]) -> Timer:
        """Return a timer that counts the same ticks."""
        return TickTimer(super().new_timer(name, callback), self.ticks)

    def became_follower(self, previous_role: str) -> None:
        """Draw a new timeout, and restart the timer (`becomeFollower`).

        A candidate that cannot win thus delays the others with each new term. etcd has no priorities, with
        which a preferred candidate could do that forever, so with them the timer keeps running.
        """
        self._redraw()
        if previous_role != "leader" and not self._server.parameters.priorities:
            self.reset()

    def began_campaign(self) -> None:
        """Restart the timer. A candidate draws a new timeout, and a pre-candidate keeps its own."""
        self._refusals = set()
        if self._server.role == "candidate":
            self._redraw()
        self.reset()

    def vote_refused(self, source: NodeId) -> None:
        """Give up a campaign that cannot be won any more, which draws a new timeout (`VoteLost`)."""
        server = self._server
        self._refusals.add(source)
        if not server.is_quorum(set(server.members) - self._refusals):
            server.become_follower(server.current_term, "vote_lost")

    def _redraw(self) -> None:
        """Draw the timeout from [n, 2n - 1] ticks (`resetRandomizedElectionTimeout`)."""
        parameters = self._server.parameters
        ticks = parameters.election_ticks
        self._drawn_ns = self._server.host.random.randrange(ticks, 2 * ticks) * parameters.tick

    def _timeout(self, first: int, last: int) -> int:
        return self._drawn_ns


class CommitAnnouncements(Extension):
    """Sends a new commit index to the followers at once (`bcastAppend` after `maybeCommit`)."""

    def __init__(self, server: Raft) -> None:
        self._server = server
        self._announced: dict[NodeId, int] = {}  # the last commit index announced to each follower

    def stopped_leading(self) -> None:
        """Forget what was announced."""
        self._announced = {}

    def committed(self) -> None:
        """Announce the commit to the followers that have nothing in flight."""
        if self._server.role == "leader":
            for peer in self._server.peers:
                self.acknowledged(peer)

    def acknowledged(self, source: NodeId) -> None:
        """Announce the commit index to a follower, if it has nothing in flight and does not know it yet."""
        server = self._server
        is_idle = not server.in_flight[source] and server.next_index[source] > server.log.last_index
        if server.role == "leader" and is_idle and self._announced.get(source, 0) < server.commit_index:
            self._announced[source] = server.commit_index
            server.send_entries((source,))
