"""When the writes of a leader, and the requests of a client, took longer than the client timeout.

That something is late is known only afterwards, so `WriteStalled`, `ClientFailed` and `DeliveryOverdue` each
describe a period in the past. This module lets a replay know of each period from its start.

A client whose request has failed is presumed to be failing until its next success. But if its last failed
request found no leader, and the next one succeeds much later, the timeline knows better how long that lasted.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Sequence
from math import inf

from sim.trace.records import ClientFailed, DeliveryOverdue, Record, RunEnded, WriteStalled

_Sender = tuple[str, int] | str
"""A leader with its term, or a node that waits for a leader."""


class LateRequests:
    """Tells which leaders are stalled, and which clients are failing, as a replay advances."""

    def __init__(self, records: Sequence[Record]) -> None:
        self._open_periods: Counter[_Sender] = Counter()  # those of one sender can overlap
        self._changes: defaultdict[int, Counter[_Sender]] = defaultdict(Counter)  # by time
        self._idle_from: defaultdict[int, list[tuple[str, int, int]]] = defaultdict(list)
        self._idle_until_ns: dict[str, int] = {}
        self._now_ns = 0
        self._led_since_ns: float = inf  # since when clients have had a leader, even one that is stalled
        end = records[-1]
        ends_with_leader = type(end) is RunEnded and end.reason == "duration"
        # A period that the end of the run has merely cut short stays open.
        for record in records:
            if type(record) is WriteStalled:
                self._changes[record.since_ns][record.node, record.term] += 1
                if record.until_ns < end.at_ns or ends_with_leader:
                    self._changes[record.until_ns][record.node, record.term] -= 1
            elif isinstance(record, ClientFailed | DeliveryOverdue):
                self._changes[record.since_ns][record.node] += 1
                if record.until_ns < end.at_ns:
                    self._changes[record.until_ns][record.node] -= 1
            if type(record) is ClientFailed and record.last_failure:
                sent_ns, ended_ns = record.last_failure
                self._idle_from[ended_ns].append((record.node, sent_ns, record.until_ns))

    @property
    def times_ns(self) -> Collection[int]:
        """When a period begins or ends. `advance` must be called with each of these times, in order."""
        return self._changes.keys() | self._idle_from.keys()

    def advance(self, at_ns: int) -> None:
        """Begin and end the periods of an instant."""
        self._open_periods.update(self._changes.get(at_ns))
        self._now_ns = at_ns
        for client, sent_ns, to_ns in self._idle_from.get(at_ns, ()):
            if sent_ns < self._led_since_ns:
                self._idle_until_ns[client] = to_ns

    def note_leader(self, has_leader: bool) -> None:
        """Note whether any client reaches a leader from now on, stalled or not."""
        self._led_since_ns = min(self._led_since_ns, self._now_ns) if has_leader else inf

    def is_stalled(self, leader: str, term: int) -> bool:
        """Return whether a leader is waiting for a write that will be late."""
        return bool(self._open_periods[leader, term])

    def is_failing(self, node: str) -> bool:
        """Return whether a node waits for a timely success after a failed request, or for a late delivery."""
        return bool(self._open_periods[node]) and self._now_ns >= self._idle_until_ns.get(node, -inf)
