"""Find the intervals in which each node considered itself leader."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

from sim.trace.records import Crashed, Followed, Led, Record


@dataclass(frozen=True, slots=True)
class Leadership:
    """A maximal interval in which `node` considered itself leader in `term`.

    `ended_by` is "crash", "new term" if the node continued as leader of another term, "end" if the run ended,
    or the reason that the protocol gave for stepping down.
    """

    node: str
    term: int
    from_ns: int
    to_ns: int
    ended_by: str

    @property
    def duration_ns(self) -> int:
        """The duration of the leadership."""
        return self.to_ns - self.from_ns


def leaderships(records: Sequence[Record]) -> list[Leadership]:
    """Return the leaderships of a run, ordered by their start.

    A crash ends a leadership. A pause does not, because the process may resume in the middle of an action. A
    leadership that starts and ends at the same instant is included, since its term was won.
    """
    tracker = _LeadershipTracker()
    for record in records:
        kind = type(record)
        if kind is Led:
            tracker.begin(record)
        elif kind is Followed:
            tracker.end(record.node, record.at_ns, record.reason)
        elif kind is Crashed:
            tracker.crash(record)
    for node in list(tracker.open):
        tracker.end(node, records[-1].at_ns, "end")
    return sorted(
        tracker.closed, key=lambda leadership: (leadership.from_ns, leadership.term, leadership.node)
    )


class _LeadershipTracker:
    __slots__ = ("closed", "open")

    def __init__(self) -> None:
        self.open: dict[str, Led] = {}
        self.closed: list[Leadership] = []

    def begin(self, led: Led) -> None:
        before = self.open.get(led.node)
        if before is None or before.term != led.term:
            self.end(led.node, led.at_ns, "new term")
            self.open[led.node] = led

    def end(self, node: str, at_ns: int, reason: str) -> None:
        led = self.open.pop(node, None)
        if led is not None:
            self.closed.append(Leadership(node, led.term, led.at_ns, at_ns, reason))

    def crash(self, record: Crashed) -> None:
        self.end(record.node, record.at_ns, "crash")
        # A crash often comes right after a Followed at the same instant, which has closed the leadership.
        for i in range(len(self.closed) - 1, -1, -1):
            if self.closed[i].to_ns != record.at_ns:
                break
            if self.closed[i].node == record.node:
                self.closed[i] = replace(self.closed[i], ended_by="crash")
