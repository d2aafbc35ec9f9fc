"""What etcd's Raft library does differently: it counts time in ticks, and announces commits at once.

Source: etcd-io/raft, `raft.go`. The settings of the etcd server are in `protocols.etcd.cluster`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from math import ceil

from protocols.api import Host, NodeId, Timer, message
from protocols.raft.membership import Configuration
from protocols.raft.messages import FixedSize
from protocols.raft.parameters import RaftParameters
from protocols.raft.progress import Progress
from protocols.raft.timers import ElectionTimer, Role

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

    def __init__(
        self, host: Host, parameters: RaftParameters, rank: int, on_timeout: Callable[[], None]
    ) -> None:
        self.ticks = Ticks(host, parameters.tick)
        super().__init__(host, parameters, rank, on_timeout)
        self._now, self.draw = self.ticks.now, self._draw
        self._refusals: set[NodeId] = set()  # the servers that refused the current campaign
        self._redraw()

    def new_timer(self, name: str, callback: Callable[[], None]) -> Timer:
        """Return a timer that counts the same ticks."""
        return TickTimer(super().new_timer(name, callback), self.ticks)

    def on_follow(self, previous_role: Role) -> None:
        """Draw a new timeout, and restart the timer (`becomeFollower`).

        A candidate that cannot win thus delays the others with each new term. etcd has no priorities, with
        which a preferred candidate could do that forever, so with them the timer keeps running.
        """
        super().on_follow(previous_role)
        self._redraw()
        if previous_role != "leader" and not self._parameters.priorities:
            self.reset()

    def on_campaign(self, role: Role) -> None:
        """Restart the timer. A candidate draws a new timeout, and a pre-candidate keeps its own."""
        self._refusals = set()
        if role == "candidate":
            self._redraw()
        super().on_campaign(role)

    def count_refusal(self, source: NodeId, configuration: Configuration) -> bool:
        """Return whether the campaign ends, because it cannot be won any more (`VoteLost`)."""
        self._refusals.add(source)
        return not configuration.is_quorum(set(configuration.members) - self._refusals)

    def _redraw(self) -> None:
        """Draw the timeout from [n, 2n - 1] ticks (`resetRandomizedElectionTimeout`)."""
        parameters = self._parameters
        ticks = parameters.election_ticks
        self._drawn_ns = self._host.random.randrange(ticks, 2 * ticks) * parameters.tick

    def _timeout(self, first: int, last: int) -> int:
        return self._drawn_ns


class CommitAnnouncements:
    """Sends a new commit index to the followers at once (`bcastAppend` after `maybeCommit`)."""

    def __init__(self, progress: Progress, send_entries: Callable[[Iterable[NodeId]], None]) -> None:
        self._progress, self._send_entries = progress, send_entries
        self._announced: dict[NodeId, int] = {}  # the last commit index announced to each follower

    def announce(self, commit_index: int, peers: Iterable[NodeId]) -> None:
        """Send a heartbeat to the idle followers that do not know the index yet."""
        for peer in peers:
            if self._announced.get(peer, 0) < commit_index and self._progress.is_idle(peer):
                self._announced[peer] = commit_index
                self._send_entries((peer,))

    def reset(self) -> None:
        """Forget what was announced."""
        self._announced = {}


@message
class LogExpected(FixedSize):
    """A heartbeat with the commit index up to the follower's match index. A shorter log makes it panic.

    Every real heartbeat has that index (`sendHeartbeat`, `commitTo`). It matters only if a log was lost.
    """

    commit: int

    label = "heartbeat"
