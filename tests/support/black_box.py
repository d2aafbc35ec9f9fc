"""An oracle for the three results, which sees a run as an operator's logs would show it.

It knows who claimed to lead, which processes ran, when faults struck, and when each request was sent and how
it ended. It knows nothing of links, quorums or readiness, and shares no code with the measurements. It is
written from the definitions in docs/concepts/measure.md, and must stay independent of their implementation.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from itertools import pairwise

from sim.trace.records import (
    Crashed,
    FaultStarted,
    Followed,
    Led,
    Operation,
    Paused,
    Record,
    Resumed,
    RunEnded,
    RunStarted,
    Started,
)


@dataclass(frozen=True)
class Period:
    """A time in which nothing that the oracle sees changes."""

    from_ns: int
    to_ns: int
    leaders: frozenset[str]  # those that claim to lead, and run
    clients: frozenset[str]  # those that run
    failing: frozenset[str]

    @property
    def unserved(self) -> float:
        """The share of the running clients that are certainly not served."""
        if not self.leaders:
            return 1.0
        return len(self.failing) / len(self.clients) if self.clients else 0.0


class BlackBox:
    """What can be seen of one run from outside. The run needs the trace level "summary".

    Requests sent before `startup_ns` are left out, since waiting for the first leader is not downtime.
    """

    def __init__(self, records: Iterable[Record], startup_ns: int) -> None:
        records = list(records)
        self.start = next(each for each in records if isinstance(each, RunStarted))
        self.startup_ns = startup_ns
        self.end_ns = next(each.at_ns for each in records if isinstance(each, RunEnded))
        self.faults = [each for each in records if isinstance(each, FaultStarted) and not each.missed]
        seen = (Led, Followed, Started, Crashed, Paused, Resumed)
        self.events = [each for each in records if isinstance(each, seen)]
        self.elections = [each for each in self.events if isinstance(each, Led)]
        self.halts = [each for each in self.events if isinstance(each, Crashed | Paused)]
        sent = sorted((each for each in records if isinstance(each, Operation)), key=lambda each: each.at_ns)
        sent = [each for each in sent if each.at_ns >= startup_ns]
        self.requests = [each for each in sent if self.is_timely(each) or not self._is_interrupted(each)]
        self.failures = {client: list(self._failures(client)) for client in self.start.clients}
        self.periods = list(self._periods())

    def is_timely(self, request: Operation) -> bool:
        """Return whether the request succeeded within the client timeout."""
        waited_ns = request.completed_at_ns - request.at_ns
        return request.outcome == "ok" and waited_ns <= self.start.client_timeout_ns

    def _runs_until(self, node: str, at_ns: int) -> int:
        """Return when the node next crashes or is paused, or else the end of the run."""
        halts = (each.at_ns for each in self.halts if each.node == node and each.at_ns >= at_ns)
        return next(halts, self.end_ns)

    def _is_interrupted(self, request: Operation) -> bool:
        """Return whether the client or the run ended before the request was answered or overdue."""
        decided_ns = request.at_ns + self.start.client_timeout_ns
        if request.completed_at_ns >= 0:
            decided_ns = min(decided_ns, request.completed_at_ns)
        return self._runs_until(request.client, request.at_ns) <= decided_ns

    def _failures(self, client: str) -> Iterator[tuple[int, int]]:
        """Yield the times from each request that failed until the client's next timely success."""
        own = [each for each in self.requests if each.client == client]
        successes = sorted(each.completed_at_ns for each in own if self.is_timely(each))
        successes.append(self.end_ns + 1)
        until_ns = -1
        for request in own:
            if request.at_ns >= until_ns and not self.is_timely(request):
                success_ns = successes[bisect_right(successes, request.at_ns)]
                until_ns = min(success_ns, self._runs_until(client, request.at_ns))
                yield request.at_ns, until_ns

    def _periods(self) -> Iterator[Period]:
        changes = [(self.start.at_ns, "running", "", False), (self.end_ns, "running", "", False)]
        for event in self.events:
            state = "claiming" if isinstance(event, Led | Followed) else "running"
            changes.append((event.at_ns, state, event.node, isinstance(event, Led | Started | Resumed)))
        for client, failures in self.failures.items():
            for from_ns, to_ns in failures:
                changes += [(from_ns, "failing", client, True), (to_ns, "failing", client, False)]
        changes.sort(key=lambda change: change[0])
        nodes: dict[str, frozenset[str]] = dict.fromkeys(("claiming", "running", "failing"), frozenset())
        for (from_ns, state, node, enters), (to_ns, *_) in pairwise(changes):
            nodes[state] = nodes[state] | {node} if enters else nodes[state] - {node}
            if from_ns < to_ns:
                leaders = nodes["running"] & nodes["claiming"]
                clients = nodes["running"].intersection(self.start.clients)
                yield Period(from_ns, to_ns, leaders, clients, nodes["failing"])

    def seconds(self, weight: Callable[[Period], float], from_ns: int = 0, to_ns: int | None = None) -> float:
        """Return the time between the two instants, with each period counted by its weight."""
        to_ns = self.end_ns if to_ns is None else to_ns
        lengths = ((each, min(each.to_ns, to_ns) - max(each.from_ns, from_ns)) for each in self.periods)
        return sum(weight(each) * length_ns for each, length_ns in lengths if length_ns > 0) / 1e9

    def leaders_before(self, at_ns: int) -> frozenset[str]:
        """Return the running nodes that claimed to lead just before the instant."""
        return next(
            (each.leaders for each in self.periods if each.from_ns < at_ns <= each.to_ns), frozenset()
        )
