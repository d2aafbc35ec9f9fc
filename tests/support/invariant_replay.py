"""Check a list of events after the fact, without a world.

The logs that the invariants want to see are rebuilt from the events themselves. So a written history is
enough to ask whether a property holds.
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import Any

from protocols.api import Entry
from sim.invariants import attach
from sim.invariants.base import Handler, Invariant

Event = tuple[Any, ...]
"""A kind, the node, and the values of that kind (`sim.kinds.KINDS`).

Five more kinds are for tests. `disk` (entries, first_index) is what a node has on its disk from now on; else
what it appends is durable at once. `compacted` (first_index) drops what is below that index from its log.
`lease` (holds) says whether the node may read alone from now on, and `vote` (term, candidate) what its disk
has of its vote. `clock` (ns) is what its clock shows.
"""

Violation = tuple[str, tuple[str, ...], str]
"""The property, the nodes involved, and the evidence."""

SERVERS = ("n1", "n2", "n3")


class ListLog:
    """A log with all its entries from `first_index` on; implements `protocols.api.ReplicatedLog`."""

    def __init__(self, entries: Sequence[Entry] = (), first_index: int = 1) -> None:
        self.entries = list(entries)
        self.first_index = first_index

    @property
    def last_index(self) -> int:
        """Index of the newest entry; `first_index - 1` when there is none."""
        return self.first_index + len(self.entries) - 1

    def entry(self, index: int) -> Entry:
        """Return the entry at `index`, first_index <= index <= last_index."""
        return self.entries[index - self.first_index]

    def split(self, index: int) -> tuple[list[Entry], list[Entry]]:
        """Return the entries below that index, and those from it on."""
        at = max(index - self.first_index, 0)
        return self.entries[:at], self.entries[at:]


class Replay:
    """A world of which nothing is known but its events; implements `sim.invariants.base.View`.

    Events go in one by one; `violations` has what the invariants said so far.
    """

    def __init__(self, classes: Sequence[type[Invariant]], servers: tuple[str, ...] = SERVERS) -> None:
        self.servers = servers
        self.logs = {server: ListLog() for server in servers}
        self.disks: dict[str, ListLog] = {}
        self.leases: dict[str, bool] = {}
        self.clocks: dict[str, int] = {}
        self.votes: dict[str, tuple[int, str | None]] = {}
        self.violations: list[Violation] = []
        self._down: dict[str, bool] = {}
        self._table: defaultdict[str, list[Handler]] = defaultdict(list)
        self.invariants = attach(tuple(classes), self, self._listen, self._report)

    def _listen(self, kind: str, handler: Handler) -> None:
        self._table[kind].append(handler)

    def _report(self, name: str, nodes: tuple[str, ...], evidence: str) -> None:
        self.violations.append((name, nodes, evidence))

    def log(self, node: str) -> ListLog | None:
        """Return the log, None while the node is down or if it is no server."""
        return None if self._down.get(node) else self.logs.get(node)

    def durable_log(self, node: str) -> ListLog | None:
        """Return what is on disk, which outlives a crash."""
        return self.disks.get(node) or self.logs.get(node)

    def durable_vote(self, node: str) -> tuple[int, str | None] | None:
        """Return the vote that was said to be on disk."""
        return self.votes.get(node)

    def clock(self, node: str) -> int:
        """Return what its clock was said to show."""
        return self.clocks.get(node, 0)

    def reads_alone(self, node: str) -> bool:
        """Return whether it was said to have a read lease."""
        return self.leases.get(node, False)

    def event(self, kind: str, node: str, *values: Any) -> None:
        """Let one event happen, and then be judged."""
        change = getattr(self, f"_on_{kind}", None)
        if change is not None:
            change(node, *values)
        for handler in self._table[kind]:
            handler(node, *values)

    def _on_appended(self, node: str, prev_index: int, prev_term: int, entries: Sequence[Entry]) -> None:
        self._on_truncated(node, prev_index + 1)
        self.logs[node].entries.extend(entries)

    def _on_truncated(self, node: str, from_index: int) -> None:
        self.logs[node].entries, _ = self.logs[node].split(from_index)

    def _on_restored(self, node: str, index: int, term: int) -> None:
        self._on_compacted(node, index + 1)

    def _on_crashed(self, node: str) -> None:
        self._down[node] = True
        if node in self.disks:
            self.logs[node] = ListLog(self.disks[node].entries, self.disks[node].first_index)

    def _on_started(self, node: str, incarnation: int) -> None:
        self._down[node] = False

    def _on_disk(self, node: str, entries: Sequence[Entry], first_index: int = 1) -> None:
        self.disks[node] = ListLog(entries, first_index)

    def _on_vote(self, node: str, term: int, candidate: str | None) -> None:
        self.votes[node] = term, candidate

    def _on_clock(self, node: str, ns: int) -> None:
        self.clocks[node] = ns

    def _on_lease(self, node: str, holds: bool) -> None:
        self.leases[node] = holds

    def _on_compacted(self, node: str, first_index: int) -> None:
        self.logs[node] = ListLog(self.logs[node].split(first_index)[1], first_index)


def replay(
    classes: Sequence[type[Invariant]], events: Iterable[Event], servers: tuple[str, ...] = SERVERS
) -> list[Violation]:
    """Return what these invariants say about the events, in order."""
    run = Replay(classes, servers)
    for event in events:
        run.event(*event)
    return run.violations
