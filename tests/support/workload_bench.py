"""Helpers for the tests of workloads: a resource that only the test acts on.

All contenders are down, so that the test says what the resource sees, and under which terms.
"""

from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

from protocols.api import MS
from sim.cluster.cluster import Cluster
from sim.trace.records import AnomalyDetected, AnomalyTotal
from sim.workloads.resource import StoreRead, StoreReply, StoreWrite
from tests.support.faults import at, of, world


def deliver(
    cluster: Cluster, source: str, request: Any, to: str = "r1", reply: Callable[[Any], None] = lambda _: None
) -> None:
    """Hand a request to a resource as if it had arrived on a connection, and pass its answer to `reply`."""
    resource: Any = cluster.nodes[to].process
    if resource is not None:
        resource.receive(SimpleNamespace(peer=source, send=reply), request)


class Bench:
    """A world whose contenders are dead: `write` and `read` speak in their names.

    `judged` are (term, accepted) of the writes in order, `answered` when each answer left, in ms.
    """

    def __init__(
        self, name: str, fenced: bool, *faults: dict[str, Any], fsync: str = "0s", **workload: Any
    ) -> None:
        dead = {"at": "0s", "crash": ["n1", "n2", "n3"]}
        settings = {"name": name, "fenced": fenced, **workload}
        self.cluster: Cluster = world([dead, *faults], workload=settings, disk={"fsync": fsync})
        self.answers: dict[int, StoreReply] = {}
        self.answered: list[int] = []
        self.judged: list[tuple[int, bool]] = []
        self._number = 0
        self.cluster.trace.listen("store_write", lambda r, node, *judged: self.judged.append(judged[:2]))

    def _answered(self, reply: StoreReply) -> None:
        self.answers[reply.number] = reply
        self.answered.append(self.cluster.now // MS)

    def write(
        self, time_ms: float, node: str, term: int, *action: Any, to: str = "r1", number: int = 0
    ) -> StoreReply:
        """Let a write arrive at that time; return the answer, a moment later."""
        return self.answers[self.send(time_ms, node, StoreWrite, term, action, to, number)]

    def read(self, time_ms: float, node: str, term: int, *question: Any) -> StoreReply:
        """Let a read arrive at that time; return the answer, a moment later."""
        return self.answers[self.send(time_ms, node, StoreRead, term, question)]

    def send(
        self,
        time_ms: float,
        node: str,
        kind: Any,
        term: int,
        body: Any = (),
        to: str = "r1",
        number: int = 0,
    ) -> int:
        """Let a request arrive at that time; return its number, a moment later."""
        self._number += 1
        number = number or self._number
        at(self.cluster, time_ms)
        deliver(self.cluster, node, kind(term, number, body), to, self._answered)
        at(self.cluster, time_ms + 0.5)
        return number

    def anomalies(self, time_ms: float = 10_000) -> dict[str, int]:
        """Return all that was counted (lengths in nanoseconds), at the end of a run of that length."""
        at(self.cluster, time_ms).finish()
        found = {total.metric: total.value for total in of(self.cluster, AnomalyTotal)}
        sums: dict[str, int] = {}
        for record in of(self.cluster, AnomalyDetected):
            sums[record.anomaly] = sums.get(record.anomaly, 0) + record.amount
        assert all(found[name] == amount for name, amount in sums.items())
        return found
