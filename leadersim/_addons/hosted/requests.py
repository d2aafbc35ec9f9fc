"""Divides what a program sends into requests, and records the requests of a run.

A request is what a program writes in one instant to a connection that it has opened. If it pipelines commands
that `describe` recognises as complete, each write is a request of its own. The reply is the next data on that
connection, except with ZooKeeper, whose replies name their request.
"""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING

from leadersim._addons.hosted.describe import describe, is_complete, may_answer
from protocols.common.tcp import Connection
from sim.faults.triggers import REQUEST_SENT, RecordedRequest, Request
from sim.guarantees.programs import tolerated_by
from sim.kernel.garbage_collection import quiet_collector
from sim.run import build, execute, extract_run, topology_of
from sim.trace.run_data import Run

if TYPE_CHECKING:
    from sim.cluster.cluster import Cluster
    from sim.nodes.node import Node
    from sim.scenario import Scenario


class PendingRequests:
    """The requests of one connection that have had no reply yet."""

    def __init__(self, node: Node, connection: Connection) -> None:
        self._node = node
        self._connection = connection
        self._pending: list[tuple[Request, bytes]] = []
        self._statements: dict[bytes, str] = {}
        self.is_lost = False  # a reply was lost, and so is all that arrives before the reset

    def sending(self, data: bytes) -> None:
        """Announce a write to the listeners of `request_sent`, unless it continues a request."""
        node = self._node
        text = describe(data, self._statements)
        if self._pending and self._pending[-1][0].sent_ns == node.now and not is_complete(data):
            return
        request = Request(node.name, self._connection, text, node.now)
        self._pending.append((request, data))
        node.trace.emit(REQUEST_SENT, node.name, request)

    def receives(self, data: bytes) -> bool:
        """Note the arrival of data, and return whether the program gets it."""
        for request, sent in self._pending:
            if may_answer(data, sent):
                request.answered_ns = self._node.now
                if request.instead_of_reply is not None:
                    self.is_lost = True
                    request.instead_of_reply()
        self._pending = [each for each in self._pending if each[0].answered_ns is None]
        return not self.is_lost


def record_requests(scenario: Scenario, seed: int) -> tuple[Run, list[RecordedRequest]]:
    """Return the run that `simulate` gives, without its digest, and its requests."""
    return execute(_record_requests, scenario, seed)


@quiet_collector()
def _record_requests(scenario: Scenario, seed: int) -> tuple[Run, list[RecordedRequest]]:
    from leadersim._addons.hosted import waiting
    from leadersim._addons.hosted.stdlib import patches

    cluster = build(topology_of(scenario), seed, digest=False)
    sent = []

    def note(node: str, request: Request) -> None:
        frames = [*patches.frames_from(sys._getframe())]
        stack = tuple((frame.f_code.co_filename, frame.f_lineno) for frame in frames)
        tolerated = tuple(sorted(tolerated_by(cluster, (node,))))
        sent.append((request, (_role(cluster, node), waiting.place_in_client(frames), stack, tolerated)))

    cluster.trace.listen(REQUEST_SENT, note)
    cluster.run()
    requests = [RecordedRequest(r.node, r.text, r.sent_ns, r.answered_ns, *more) for r, more in sent]
    return extract_run(cluster), requests


def _role(cluster: Cluster, node: str) -> str:
    if node not in cluster.contenders:
        return ""
    if cluster.leading_term(node) is not None:
        return "holder"
    return "waiter" if cluster.leader() else "candidate"
