"""The requests of clients (Raft §8, and Figure 2, leaders 2)."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from protocols.api import NodeId, Reply, Request
from protocols.common.client_sessions import NEW, STALE
from protocols.raft.extension import Extension
from protocols.raft.service import Outcome

if TYPE_CHECKING:
    from protocols.raft.server import Raft


class Clients(Extension):
    """Appends each client's command to the leader's log once, and answers when it has been applied."""

    def __init__(self, server: Raft) -> None:
        self._server = server
        self.accepted: dict[tuple[NodeId, int], int] = {}  # the index of each request that is not applied yet
        self.waiting: dict[int, NodeId] = {}  # the client that waits for the entry at an index
        self.handlers = {Request: self.on_request}

    def became_leader(self) -> None:
        """Note the requests that earlier leaders left in the log, so that a retry is not appended again."""
        log, first_index = self._server.log, self._server.last_applied + 1
        for index, entry in enumerate(log.slice(first_index, log.last_index), first_index):
            if type(entry.command) is Request:
                self.accepted[entry.command.client, entry.command.serial] = index

    def stopped_leading(self) -> None:
        """Tell the waiting clients that the outcome of their requests is unknown."""
        for index, source in self.waiting.items():
            self.reply(source, self._server.log.entry(index).command, "unknown", None)
        self.waiting.clear()
        self.accepted.clear()

    def on_request(self, source: NodeId, request: Request) -> None:
        """Append a client's command (leaders 2), unless it is a duplicate (§8) or a read without the log."""
        server = self._server
        if server.role != "leader" or server.transferee is not None:
            self.reply(source, request, "not_leader", None)
            return
        if server.reads is not None and server.machine.readable(request.command):
            server.reads.answer(source, request)
            return
        result = server.machine.recall(request)
        if result is not NEW:
            self._answer(source, request, result)
            return
        index = self.accepted.get((request.client, request.serial))
        if index is None:
            index = server.log.last_index + 1
            self.accepted[request.client, request.serial] = index
            self.waiting[index] = source
            server.replicate(request)
        else:
            self.waiting[index] = source

    def apply(self, request: Request) -> Any:
        """Execute a committed request, answer the client if it waits here, and return the result."""
        result = self._server.machine.apply(request)
        self.accepted.pop((request.client, request.serial), None)
        source = self.waiting.pop(self._server.last_applied, None)
        if source is not None:
            self._answer(source, request, result)
        return result

    def _answer(self, source: NodeId, request: Request, result: Any) -> None:
        # STALE means that the client abandoned the request, and its session no longer has the result.
        if result is STALE:
            self.reply(source, request, "unknown", None)
        else:
            self.reply(source, request, "ok", result)

    def reply(self, source: NodeId, request: Request, outcome: Outcome, value: Any) -> None:
        """Answer a client; see `protocols.api.Reply`."""
        server = self._server
        reply = Reply(request.client, request.serial, outcome, value, server.leader_id, server.current_term)
        server.host.send(source, reply)
