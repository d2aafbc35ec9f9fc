"""Follow who replaces whom as leader, and when each contender is impaired.

`analysis.measures.timeline` feeds both classes while it replays a trace.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from operator import attrgetter
from statistics import median_low
from typing import NamedTuple

from analysis.measures.state_history import started
from protocols.api import RELEASED
from sim.trace.cluster_state import State
from sim.trace.records import FaultStarted, Followed, Led, NodeAssessed, Record

USUAL_WAITS = 3
"""How many times the usual wait for a released lock is allowed, in addition to the acquire bound."""


class Leader(NamedTuple):
    """A node that has led without a break since `since_ns`, most recently in `term`."""

    node: str
    term: int
    since_ns: int


class Replacement(NamedTuple):
    """`old` stepped down or was superseded at `lost_ns`. `new` is None if the run ended first."""

    old: Leader
    new: Leader | None
    lost_ns: int


class LockRelease(NamedTuple):
    """A holder gave up its lock on purpose.

    Attributes:
        due_ns: The time by which the next holder normally has it.
        acquired_ns: When the next holder acquired it, or None if there was none.
    """

    at_ns: int
    due_ns: int
    acquired_ns: int | None


def possible_releases(records: Sequence[Record]) -> dict[tuple[int, str], LockRelease]:
    """Return a `LockRelease` for each event with which a leader gave up on purpose, by its time and node."""
    start, waits = started(records), list(_waits(records))
    allowed_ns = start.acquire_bound_ns
    if not start.clients:  # clients would not wait for longer than the bound
        allowed_ns += USUAL_WAITS * _usual_wait_ns(records, waits)
    releases = {}
    for held_ns, released, acquired_ns in waits:
        due_ns = released.at_ns + allowed_ns
        if start.schedule_ns and not start.clients:
            # The next run is due a whole number of intervals after this one began.
            due_ns = released.at_ns + (held_ns - released.at_ns) % start.schedule_ns + start.client_timeout_ns
        releases[released.at_ns, released.node] = LockRelease(released.at_ns, due_ns, acquired_ns)
    return releases


class _Wait(NamedTuple):
    """When a holder had acquired its lock, its release, and when the next holder acquired it."""

    held_ns: int
    released: Followed
    acquired_ns: int | None


def _waits(records: Sequence[Record]) -> Iterator[_Wait]:
    held_ns: dict[str, int] = {}
    waiting: list[_Wait] = []
    for record in records:
        if type(record) is Led:
            held_ns[record.node] = record.at_ns
            yield from (wait._replace(acquired_ns=record.at_ns) for wait in waiting)
            waiting = []
        elif type(record) is Followed and record.reason in RELEASED:
            waiting.append(_Wait(held_ns[record.node], record, None))
    yield from waiting


def _usual_wait_ns(records: Sequence[Record], waits: Sequence[_Wait]) -> int:
    """Return the median wait before the first fault, which shows what the network and the disks cost."""
    hits = (record.at_ns for record in records if type(record) is FaultStarted and not record.missed)
    first_ns = next(hits, records[-1].at_ns)
    usual = [end - released.at_ns for _, released, end in waits if end is not None and end <= first_ns]
    return median_low(usual) if usual else 0


class Succession:
    """Tells the elections that replace a leader from those that do not.

    The first election replaces nobody. Neither does the acquisition of a released lock, or a rival beside a
    sound leader, which is split brain.
    """

    def __init__(self, cluster: State) -> None:
        self._cluster = cluster
        self.leaders: dict[str, Leader] = {}  # by node
        self.replacements: list[Replacement] = []
        self.releases: list[LockRelease] = []
        self._incumbent: Leader | None = None  # whom the next election replaces
        self._stepped_down_ns: int | None = None  # when the incumbent stepped down

    def is_free(self, at_ns: int) -> bool:
        """Return whether the lock has been released, and its next holder is not overdue."""
        return self._incumbent is None and bool(self.releases) and at_ns < self.releases[-1].due_ns

    def elected(self, led: Led) -> None:
        """Record that a node considers itself leader."""
        old, before = self._incumbent, self.leaders.get(led.node)
        # A leader may announce itself again, as in Bully. That does not end its leadership. Nor does the
        # restart of one that is still cut off, which leads again at once if it needs no votes.
        if old is not None and old.node == led.node and self._cluster.is_impaired(led.node):
            before = old
        new = Leader(led.node, led.term, before.since_ns if before else led.at_ns)
        self.leaders[led.node] = new
        if old is not None and old.node != new.node and self._is_rival(new, old):
            return
        if old is not None and before is None:
            self.replacements.append(Replacement(old, new, self._lost_ns(led.at_ns)))
        self._appoint(new)

    def _is_rival(self, new: Leader, old: Leader) -> bool:
        is_impaired = self._cluster.is_impaired
        if self._stepped_down_ns is not None or is_impaired(old.node):
            return False
        return new.term <= old.term or is_impaired(new.node)

    def stepped_down(self, at_ns: int, node: str, release: LockRelease | None) -> None:
        """Record that a node no longer considers itself leader. With `release`, it gave up on purpose."""
        leader, cluster = self.leaders.pop(node, None), self._cluster
        if leader is None or leader is not self._incumbent:
            return
        rivals = [rival for rival in self.leaders.values() if not cluster.is_impaired(rival.node)]
        if rivals and not cluster.start.needs_quorum_to_serve:  # a split brain ends without an election
            self._appoint(rivals[-1])
        elif release and self._has_freed_the_lock(node, release):
            self._appoint(None)
            self.releases.append(release)
        else:
            self._stepped_down_ns = at_ns

    def _has_freed_the_lock(self, node: str, release: LockRelease) -> bool:
        """Return whether a release has freed the lock. That of an impaired holder may never reach the server.

        For a scheduled job, even such a release counts if the next run of the job begins on time.
        """
        cluster = self._cluster
        if not cluster.is_impaired(node):
            return True
        is_on_time = release.acquired_ns is not None and release.acquired_ns <= release.due_ns
        return bool(cluster.start.schedule_ns) and is_on_time and node not in cluster.stopping

    def finish(self, at_ns: int, effective: tuple[Leader, ...]) -> None:
        """Record the replacement that is still due at the end of the run, if any."""
        old = self._incumbent
        if old is None or old in effective:
            return
        if self._stepped_down_ns is not None or self._cluster.is_impaired(old.node):
            self.replacements.append(Replacement(old, None, self._lost_ns(at_ns)))

    def _appoint(self, leader: Leader | None) -> None:
        self._incumbent, self._stepped_down_ns = leader, None

    def _lost_ns(self, now_ns: int) -> int:
        return now_ns if self._stepped_down_ns is None else self._stepped_down_ns


@dataclass(slots=True)
class Impairment:
    """A period in which a contender is impaired; see `State.is_impaired`.

    Attributes:
        fault: The fault whose start began it, if any.
        is_exit: Whether it began because the contender ended its own process, as many do on losing a lease.
        to_ns: Its end, or None if it lasts until the end of the run.
    """

    from_ns: int
    fault: FaultStarted | None
    is_exit: bool
    to_ns: int | None = None

    def lasts_until(self, at_ns: int) -> bool:
        """Return whether it had not ended before `at_ns`."""
        return self.to_ns is None or self.to_ns >= at_ns


class Impairments:
    """The impairments of each contender, in time order."""

    def __init__(self) -> None:
        self._by_node: defaultdict[str, list[Impairment]] = defaultdict(list)

    def update(self, record: NodeAssessed, fault: FaultStarted | None, is_exit: bool) -> None:
        """Record an assessment, which `fault` caused, or the node's own exit."""
        spans, at_ns = self._by_node[record.node], record.at_ns
        was_impaired = bool(spans) and spans[-1].to_ns is None
        if was_impaired == record.is_impaired:
            return
        if was_impaired:
            spans[-1].to_ns = at_ns
        elif spans and spans[-1].to_ns == at_ns and spans[-1].fault is not None:
            spans[-1].to_ns = None  # a recovery that lasts no time does not count
        else:
            spans.append(Impairment(at_ns, fault, is_exit))

    def latest(self, node: str, at_ns: int) -> Impairment | None:
        """Return the last impairment of a node that had begun by `at_ns`, other than its own exit."""
        spans = self._by_node[node]
        for index in reversed(range(bisect_right(spans, at_ns, key=attrgetter("from_ns")))):
            if not spans[index].is_exit:
                return spans[index]
        return None
