"""The workload that checks what a hosted service lists in `writes`. It replaces the scenario's workload.

A request to a listed server carries its `Origin`, and the server reports when it has executed it. What a
listed function does is unknown, so each call stands for one request to the resource.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, ClassVar

from protocols.api import NodeId, record
from sim.trace.records import WritePending, WriteReachedStore
from sim.workloads.registry import RESOURCE, STALE_WRITES, ExtraNode, WorkloadSpec
from sim.workloads.resource import (
    AnomalyChecker,
    Resource,
    ResourceImage,
    StoreWrite,
    count_accepted,
    list_in_flight,
    report_write,
    would_be_stale,
)

if TYPE_CHECKING:
    from sim.world import World

NEVER_LED = -1
"""The term of a process that has not been leader."""
OVERLAP = "two_in_critical_section"


@record
class Origin:
    """Where a request to `store` comes from. `term` is the last one that its process had led by then."""

    store: str
    node: NodeId
    term: int
    line: str
    sent_at_ns: int


class WriteChecker(AnomalyChecker):
    """Judges the writes of a service, and the calls of its leader-only functions."""

    current: ClassVar[WriteChecker]
    """The checker of this run. Each hosted run has a process of its own."""

    def __init__(self, world: World, has_functions: bool) -> None:
        super().__init__(world, [*STALE_WRITES, OVERLAP] if has_functions else STALE_WRITES)
        self.fenced = world.scenario.is_fenced
        self.before_leading: dict[NodeId, Origin] = {}  # the last write to a server under `NEVER_LED`
        self._has_functions = has_functions
        self._highest: dict[str, int] = {}  # by store: the rank of the newest writer
        self._fences: dict[str, int] = {}  # by store: the highest token
        self._led_at_ns: dict[int, int] = {}  # by rank
        self._first_write_ns: dict[tuple[NodeId, int, str], int] = {}  # by process and line
        self._reported: set[tuple[str, tuple[NodeId, ...]]] = set()
        world.trace.listen("led", self._on_led)
        world.list_pending_writes = self._list_pending_writes

    def _on_led(self, node: NodeId, term: int) -> None:
        self._led_at_ns.setdefault(self.world.nodes[node].terms.rank(node, term), self.world.now)

    def _rank(self, origin: Origin) -> int:
        return self.world.nodes[origin.node].terms.rank(origin.node, origin.term)

    def begin_wait(self, node: NodeId, since_ns: int) -> None:
        """Note that a node waits for a server, unless the calls of functions decide the availability.

        If the program gives up, the wait continues until a later request is answered.
        """
        if not self._has_functions:
            self.world.trace.emit("store_requested", node, since_ns, since_ns - self.world.now)

    def end_wait(self, origin: Origin) -> None:
        """Note that the reply to a request has arrived, or that none is due."""
        if not self._has_functions:
            self.world.trace.emit("store_confirmed", origin.node, origin.sent_at_ns)

    def on_connect_ended(self, node: NodeId, server: NodeId, since_ns: int, is_open: bool) -> None:
        """Count a failed or late attempt to connect to a listed server as a part of the next request."""
        is_timely = is_open and self.world.now - since_ns <= self.world.scenario.client_timeout_ns
        if server in self.world.group.resources and not is_timely:
            self.begin_wait(node, since_ns)

    def on_executed(self, server: NodeId, origin: Origin, is_certain: bool = True) -> None:
        """Judge a request that has changed a server's data.

        A user's own server does not say whether it has. It is then assumed to reject outdated tokens if the
        scenario is fenced.
        """
        if origin.term == NEVER_LED:
            self.before_leading[origin.node] = origin
        is_outdated = origin.term < self._fences.get(origin.store, NEVER_LED)
        if not is_outdated:
            self._fences[origin.store] = origin.term
        self._judge(server, origin, accepted=is_certain or not (self.fenced and is_outdated))

    def on_call_arrived(self, origin: Origin, accepted: bool) -> None:
        """Judge the request that stands for a call.

        The caller did not wait for it, as it would for a real one. A request that was made in good time and
        was answered within the client timeout is therefore not stale, even if a successor's overtook it.
        """
        highest = self._highest.get(RESOURCE, NEVER_LED)
        was_overtaken = (
            NEVER_LED < self._rank(origin) < highest and origin.sent_at_ns <= self._led_at_ns[highest]
        )
        if was_overtaken and self.world.now - origin.sent_at_ns <= self.world.scenario.client_timeout_ns:
            count_accepted(self.world)
        else:
            self._judge(RESOURCE, origin, accepted)

    def report_overlap(self, node: NodeId, function: str, other: NodeId) -> None:
        """Report a call that began while one was in progress on the node `other`."""
        evidence = f"{node} called {function} while leader-only work was still running on {other}"
        self.made_at = ""
        self.count(OVERLAP, RESOURCE, node, self.world.leading_term(node) or 0, evidence)
        if not self.fenced:
            self._report("exclusive_work", (other, node), evidence)

    def _list_pending_writes(self) -> Iterator[WritePending]:
        """Yield the requests of old leaders that are still on their way. Any of them may be a write."""
        world = self.world
        for node in world.contenders:
            for server, payload in list_in_flight(world, node):
                origin = (
                    payload.action[0] if type(payload) is StoreWrite else getattr(payload, "origin", None)
                )
                if origin is not None and origin.term != NEVER_LED:
                    pending = WritePending(world.now, server, node, self._rank(origin))
                    if would_be_stale(world, pending):
                        yield pending

    def _judge(self, server: NodeId, origin: Origin, accepted: bool) -> None:
        world = self.world
        node = origin.node
        term = self._rank(origin)
        highest = self._highest.get(origin.store, NEVER_LED)
        if accepted:
            self._highest[origin.store] = max(highest, term)
        if accepted:
            count_accepted(world)
        world.checks["leader_writes"] = True
        if self._has_functions:
            world.checks["exclusive_work"] = True
        if accepted and term == NEVER_LED:
            if highest != NEVER_LED or self._is_recurring(origin):  # any copy may set the store up
                evidence = f"{node} wrote at {origin.line}, although its process had never been leader"
                self._report("leader_writes", (node,), evidence)
            return
        judged = WriteReachedStore(
            world.now, server, node, origin.term, accepted, highest, term - origin.term
        )
        report_write(world, judged, self.fenced)
        if judged.is_stale:
            self.made_at = origin.line
            self.count(
                "stale_writes", server, node, origin.term, f"under term {term} after a write under {highest}"
            )
        elif not self.fenced and self._was_replaced(origin):
            evidence = f"{node} wrote at {origin.line}, although another node had been elected by then"
            self._report("leader_writes", (node,), evidence)

    def _was_replaced(self, origin: Origin) -> bool:
        """Return whether a later leadership had begun when a request was sent."""
        for term, led_at_ns in reversed(self._led_at_ns.items()):
            if led_at_ns < origin.sent_at_ns:
                return term > self._rank(origin)
        return False

    def _is_recurring(self, origin: Origin) -> bool:
        """Return whether a process keeps writing from one line although another has been elected."""
        if not self._led_at_ns:
            return False
        writer = origin.node, self.world.nodes[origin.node].incarnation, origin.line
        first_ns = self._first_write_ns.setdefault(writer, origin.sent_at_ns)
        return origin.sent_at_ns - first_ns > self.world.scenario.client_timeout_ns

    def _report(self, property: str, nodes: tuple[NodeId, ...], evidence: str) -> None:
        if (property, nodes) not in self._reported:
            self._reported.add((property, nodes))
            self.world.report(property, nodes, evidence)


class _CallStore(Resource):
    """The resource that receives a request for each call. The action of the request holds its origin."""

    checker: WriteChecker

    def _record_write(self, node: NodeId, write: StoreWrite, accepted: bool, result: object) -> None:
        self.checker.on_call_arrived(write.action[0], accepted)


def is_function(name: str) -> bool:
    """Return whether an item of `writes` is a function, as in "billing:charge", and not a server."""
    return ":" in name


def own_writes(has_functions: bool, servers: tuple[NodeId, ...]) -> WorkloadSpec:
    """Return the workload of a service that lists functions, the servers on these nodes, or both."""

    def attach(parameters: None, world: World) -> dict[str, ExtraNode]:
        checker = WriteChecker.current = WriteChecker(world, has_functions)
        node = _CallStore.on_node(ResourceImage(), checker.fenced, checker)
        return {RESOURCE: node} if has_functions else {}

    stores = (RESOURCE, *servers) if has_functions else servers
    summary = "the service's own writes"
    return WorkloadSpec("own-writes", summary, type(None), attach, resources=lambda *_: stores)
