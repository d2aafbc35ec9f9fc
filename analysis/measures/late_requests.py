"""When the writes of a leader, and the requests of a client, took longer than the client timeout.

That something is late is known only afterwards, so `WriteStalled`, `ClientFailed` and `DeliveryOverdue` each
describe a period in the past. This module lets a replay know of each period from its start.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Sequence

from sim.trace.records import ClientFailed, DeliveryOverdue, Record, RunEnded, WriteStalled

_Sender = tuple[str, int] | str
"""A leader with its term, or a node that waits for a leader."""


class LateRequests:
    """Tells which leaders are stalled, and which clients are failing, as a replay advances."""

    def __init__(self, records: Sequence[Record]) -> None:
        self._open_periods: Counter[_Sender] = Counter()  # those of one sender can overlap
        self._changes: defaultdict[int, Counter[_Sender]] = defaultdict(Counter)  # by time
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

    @property
    def times_ns(self) -> Collection[int]:
        """When a period begins or ends. `advance` must be called with each of these times, in order."""
        return self._changes.keys()

    def advance(self, at_ns: int) -> None:
        """Begin and end the periods of an instant."""
        self._open_periods.update(self._changes.get(at_ns))

    def is_stalled(self, leader: str, term: int) -> bool:
        """Return whether a leader is waiting for a write that will be late."""
        return bool(self._open_periods[leader, term])

    def is_failing(self, node: str) -> bool:
        """Return whether a node waits for a timely success after a failed request, or for a late delivery."""
        return bool(self._open_periods[node])
