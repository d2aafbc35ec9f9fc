"""What an invariant sees and says.

An invariant watches the events of a run while it goes on, and reports what must never happen. It sees the
truth (a *god view* that no node of the cluster has) and keeps only what it needs to judge the next event.
After a violation it goes on, so that one run shows everything that is wrong with it.

Events come in the order in which they happen. Nothing else happens before all handlers of one have returned:
a fault that an event triggers must be applied after it, not within it.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Sequence
from typing import Any, ClassVar, Generic, Protocol, TypeVar

from protocols.api import NOTES, Entry, ReplicatedLog

REPORTS_MAX = 10
"""So many violations of one property are reported; the first ones tell what is wrong."""

Handler = Callable[..., None]
Report = Callable[[str, tuple[str, ...], str], None]
"""Called with the property, the nodes involved and the evidence; the world adds the time."""

KINDS: dict[str, tuple[str, ...]] = {
    **NOTES,  # reported by the process when it happens, so before the next event of that node
    "led": ("term",),  # a contender thinks from now on that it leads
    "followed": ("reason",),  # it no longer does
    "service_led": ("term",),  # the same of the members of a service, whose terms are their own
    "service_followed": ("reason",),
    "started": ("incarnation",),
    "crashed": (),  # the end of every process
    "effect": ("node", "term", "accepted", "fenced"),  # of the resource that judged it
    "answered_leader": ("node", "term"),  # of the resource that it read from
    "answered_client": ("term", "newest"),  # newest: from which clients had answers when it was asked
    "decided": ("index", "entry"),  # the node led when it committed that, or was the first; from `History`
}
"""The kinds of event and their values, each passed as `handler(node, *values)`."""


_wanted: dict[type, tuple[str, ...]] = {}


def handlers(checker: object) -> dict[str, Handler]:
    """Return what to call for each kind of event: the method of that name, where there is one."""
    cls = type(checker)
    if cls not in _wanted:
        _wanted[cls] = tuple(kind for kind in KINDS if hasattr(cls, kind))
    return {kind: getattr(checker, kind) for kind in _wanted[cls]}


class View(Protocol):
    """The whole truth about a running cluster."""

    @property
    def servers(self) -> tuple[str, ...]:
        """The members of the service, whose majority decides."""

    def log(self, node: str) -> ReplicatedLog | None:
        """Return the log of the live process; None when it is down or keeps none.

        The same object until the process ends or notes `truncated` or `restored`.
        """

    def durable_log(self, node: str) -> ReplicatedLog | None:
        """Return the log that a restart would find on disk; None when the node keeps none."""

    def durable_vote(self, node: str) -> tuple[int, str | None] | None:
        """Return the term on a node's disk and who has its vote in it; None if that is no `VotingStorage`."""

    def clock(self, node: str) -> int:
        """Return what the node's monotonic clock shows, in nanoseconds."""

    def reads_alone(self, node: str) -> bool:
        """Return whether the live process answers reads now without asking anybody (`LeaseReader`)."""


class Invariant:
    """One property, checked event by event. A subclass says what it is and where it is from.

    It has a method for each kind of event that it wants, of that name. `appended` and `committed` come
    through the `History`, which passes on only what is not evidently in order.
    """

    name: ClassVar[str]

    def __init__(self, history: History, report: Report) -> None:
        self.history = history
        self.view = history.view
        self._report = report
        self._reported: set[Hashable] = set()

    def violated(self, key: Hashable, nodes: tuple[str, ...], evidence: str) -> None:
        """Report, unless the same `key` was reported before or there were `REPORTS_MAX` reports."""
        if key in self._reported or len(self._reported) >= REPORTS_MAX:
            return
        self._reported.add(key)
        self._report(self.name, nodes, evidence)


def show(value: Any) -> str:
    """Return an entry or a command as short text for evidence."""
    text = repr(value)
    return text if len(text) <= 80 else text[:77] + "..."


T = TypeVar("T")
Appended = tuple[Entry, int, str]
"""An entry, the term of its predecessor, and the node that appended it first."""
Committed = tuple[Entry, int, str]
"""An entry, the term in which the first node reported it as committed, and that node."""

RETAINED_MAX = 20_000
"""At most so many indices are kept, however far behind the slowest server is.

A server that was down for longer than this many entries is checked from the first index on that is kept.
"""
RETAINED_MIN = 1_024
"""The newest indices are kept even when every server is past them, for servers that restart."""
PRUNE_EVERY = 1_024

JUDGED = ("appended", "committed", "decided")
"""Kinds of event that the history passes on to the invariants.

Of `appended` and `committed` they get what is not evidently in order. `decided` is the history's own: the
node committed that entry while it led, or before anybody else, so it decided and did not merely follow.
"""
_UNKNOWN = -1


class Window(Generic[T]):
    """Items by log index, from `first` on. What is older was forgotten and is never taken back.

    `items` may be read directly, which is the fast path of the checkers, but only `put` writes.
    """

    __slots__ = ("first", "items", "last", "prune_at")

    def __init__(self) -> None:
        self.items: dict[int, T] = {}
        self.first = 1
        self.last = 0
        self.prune_at = RETAINED_MIN + PRUNE_EVERY

    def put(self, index: int, item: T) -> bool:
        """Remember `item` at `index`; return whether `prune` should be called now."""
        if index < self.first:
            return False
        self.items[index] = item
        if index > self.last:
            self.last = index
        return self.last >= self.prune_at

    def prune(self, slowest: int) -> None:
        """Forget what lies below both the index `slowest` and the newest `RETAINED_MIN` items."""
        newest = min(slowest + 1, self.last - RETAINED_MIN + 1)
        self.first = max(self.first, newest, self.last - (RETAINED_MAX - PRUNE_EVERY) + 1)
        for index in [index for index in self.items if index < self.first]:
            del self.items[index]
        self.prune_at = self.last + PRUNE_EVERY


def forget_oldest(known: dict[Any, Any]) -> None:
    """Keep a table at `RETAINED_MAX` items; call it after each new one."""
    if len(known) > RETAINED_MAX:
        del known[next(iter(known))]


def same_entry(one: Entry, other: Entry) -> bool:
    """Return whether two entries are equal; a copy of an entry is as good as the entry."""
    return one is other or (one.term == other.term and one.command == other.command)


class History:
    """Who leads, where each log ends, what was appended, and what was committed first.

    While the invariants judge an `appended`, `ends` is as before the event. While they judge a `committed`,
    the entries are remembered already; `before` is the node's commit index until then, `log` its live log,
    and `fresh` the newly committed indices that are still in that log.

    Memory: two windows, pruned below the slowest server, and the latest `RETAINED_MAX` entries that have the
    same index as one of a newer term. A server that is down counts as being where it was.
    """

    def __init__(self, view: View) -> None:
        self.view = view
        self.leading: dict[str, int] = {}  # the term under which each leader leads
        # Where members change: the sets of voters of each of which the node needs a majority.
        self.voters: dict[str, tuple[tuple[str, ...], ...]] = {}
        self.ends: dict[str, tuple[int, int]] = {}  # index and term of each log's last entry
        self.appends: Window[Appended] = Window()
        self.older: dict[tuple[int, int], Appended] = {}  # by index and term
        self.commits: Window[Committed] = Window()
        self.commit_index: dict[str, int] = {}  # of each incarnation
        self.before = 0
        self.log: ReplicatedLog | None = None
        self.fresh = range(0)
        self._appended_items = self.appends.items
        self._committed_items = self.commits.items
        self._logs: dict[str, ReplicatedLog] = {}
        self._ended: dict[str, int] = {}  # where a log ended whose end is not known now
        self._reached: dict[str, int] = {}
        self._judges: dict[str, list[Handler]] = {kind: [] for kind in JUDGED}

    def judge(self, kind: str, handler: Handler) -> None:
        """Call `handler` for each event of that kind, one of `JUDGED`."""
        self._judges[kind].append(handler)

    # Life and leadership ------------------------------------------------------------------------

    def led(self, node: str, term: int) -> None:
        """Take note of a leader."""
        self.leading[node] = term

    def followed(self, node: str, reason: str) -> None:
        """Take note of the end of a leadership."""
        self.leading.pop(node, None)

    service_led, service_followed = led, followed  # the log is that of the service's members

    def membership(
        self, node: str, voters: tuple[str, ...], outgoing: tuple[str, ...], learners: tuple[str, ...]
    ) -> None:
        """Another configuration is in force at a node."""
        self.voters[node] = (voters, outgoing) if outgoing else (voters,)

    def started(self, node: str, incarnation: int) -> None:
        """Take the end of the log from what the disk had."""
        log = self.view.log(node)
        if log is not None:
            self.ends[node] = (log.last_index, _UNKNOWN)

    def crashed(self, node: str) -> None:
        """Forget what is volatile (Raft Figure 2), but not how far the node was."""
        self.leading.pop(node, None)
        self._forget_log(node)
        reached = self.commit_index.pop(node, 0)
        self._reached[node] = max(reached, self._reached.get(node, 0))

    def restored(self, node: str, index: int, term: int) -> None:
        """Count what a snapshot covers as committed: only that goes into snapshots (Raft §7)."""
        self._forget_log(node)
        if index > self.commit_index.get(node, 0):
            self.commit_index[node] = index

    def _forget_log(self, node: str) -> None:
        self._ended[node] = self._end(node)
        self.ends.pop(node, None)
        self._logs.pop(node, None)

    def _end(self, node: str) -> int:
        end = self.ends.get(node)
        return self._ended.get(node, 0) if end is None else end[0]

    # Appending ----------------------------------------------------------------------------------

    def appended(self, node: str, prev_index: int, prev_term: int, entries: Sequence[Entry]) -> None:
        """Pass on what is not at the end of the log, or not what others appended there."""
        window = self.appends
        items = window.items
        index, term = prev_index, prev_term
        for entry in entries:
            index += 1
            known = items.get(index)
            if known is None:
                if index <= window.last:
                    break
                if window.put(index, (entry, term, node)):
                    self._prune_appends()
            elif known[0] is not entry or known[1] != term:
                break
            term = entry.term
        else:
            if self.ends.get(node) == (prev_index, prev_term):
                self.ends[node] = (index, term)
                return
        for judge in self._judges["appended"]:
            judge(node, prev_index, prev_term, entries)
        self._remember_appended(node, prev_index, prev_term, entries)

    def truncated(self, node: str, from_index: int) -> None:
        """Move the end of the log; the term there has to be looked up when it matters."""
        self.ends[node] = (from_index - 1, _UNKNOWN)
        self._logs.pop(node, None)

    def appended_at(self, index: int, term: int) -> Appended | None:
        """Return the entry of that term that was appended at `index` first, if it is remembered."""
        newest = self._appended_items.get(index)
        if newest is not None and newest[0].term == term:
            return newest
        return self.older.get((index, term))

    def _remember_appended(self, node: str, index: int, term: int, entries: Sequence[Entry]) -> None:
        prune = False
        for entry in entries:
            index += 1
            if self.appended_at(index, entry.term) is None:
                prune |= self._put(index, (entry, term, node))
            term = entry.term
        self.ends[node] = (index, term)
        if prune:
            self._prune_appends()

    def _prune_appends(self) -> None:
        self.appends.prune(min(map(self._end, self.view.servers)))
        for key in [key for key in self.older if key[0] < self.appends.first]:
            del self.older[key]

    def _put(self, index: int, record: Appended) -> bool:
        other = self._appended_items.get(index)
        if other is not None:
            # The newest term is what the servers converge to, so it takes the fast place.
            other, record = (other, record) if other[0].term < record[0].term else (record, other)
            self.older[index, other[0].term] = other
            forget_oldest(self.older)
        return self.appends.put(index, record)

    # Committing ---------------------------------------------------------------------------------

    def committed(self, node: str, index: int, term: int) -> None:
        """Pass on what are not the next entries of the node's log, or not what others committed there."""
        log, at = self._logs.get(node), self.commit_index.get(node, 0) + 1
        if log is None or not log.first_index <= at <= index <= log.last_index:
            self._judge_committed(node, index, term)
            return
        items, decides = self._committed_items, node in self.leading
        while at <= index:
            entry = log.entry(at)
            known = items.get(at)
            if known is None:
                decides |= self._commit_first(node, at, term, entry)
            elif known[0] is not entry:
                self._judge_committed(node, index, term)
                return
            at += 1
        self.commit_index[node] = index
        if decides:
            for judge in self._judges["decided"]:
                judge(node, index, entry)

    def _commit_first(self, node: str, index: int, term: int, entry: Entry) -> bool:
        """Remember a commitment, and return whether it is the first at that index."""
        if index <= self.commits.last:
            return False
        if self.commits.put(index, (entry, term, node)):
            self._prune_commits()
        return True

    def _judge_committed(self, node: str, index: int, term: int) -> None:
        self.before = before = self.commit_index.get(node, 0)
        self.fresh = range(0)
        decides = node in self.leading or index > self.commits.last
        if index > before:
            self.commit_index[node] = index
        log = self.log = self.view.log(node)
        if log is not None:
            self._logs[node] = log
            self.fresh = range(max(before + 1, log.first_index), min(index, log.last_index) + 1)
            if index > self.commits.last:
                self._remember_committed(node, term, log)
        for judge in self._judges["committed"]:
            judge(node, index, term)
        if log is not None and decides and index in self.fresh:
            for judge in self._judges["decided"]:
                judge(node, index, log.entry(index))

    def _remember_committed(self, node: str, term: int, log: ReplicatedLog) -> None:
        prune = False
        for index in range(max(self.fresh.start, self.commits.last + 1), self.fresh.stop):
            prune |= self.commits.put(index, (log.entry(index), term, node))
        if prune:
            self._prune_commits()

    def _prune_commits(self) -> None:
        self.commits.prune(min(map(self._progress, self.view.servers)))

    def _progress(self, node: str) -> int:
        return max(self.commit_index.get(node, 0), self._reached.get(node, 0))
