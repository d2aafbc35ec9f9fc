"""The requests of clients that a leader has yet to answer (Raft §8)."""

from collections.abc import Callable

from protocols.api import NodeId, Outcome, Request
from protocols.common.client_sessions import NEW, STALE, MachineWithSessions
from protocols.raft.log import Log


class Clients:
    """Lets each request into the log only once, and calls `reply` when its outcome is known."""

    def __init__(
        self,
        log: Log,
        machine: MachineWithSessions,
        reply: Callable[[NodeId, Request, Outcome, object], None],
    ) -> None:
        self._log = log
        self._machine = machine
        self._reply = reply
        self.accepted: dict[tuple[NodeId, int], int] = {}  # the index of each request that is not applied yet
        self.waiting: dict[int, NodeId] = {}  # the client that waits for the entry at an index

    def admit(self, source: NodeId, request: Request) -> bool:
        """Return whether a request is new, in which case it must become the next entry of the log.

        A duplicate gets the result of the original: at once, or when that is applied.
        """
        result = self._machine.recall(request)
        if result is not NEW:
            self._answer(source, request, result)
            return False
        next_index = self._log.last_index + 1
        index = self.accepted.setdefault((request.client, request.serial), next_index)
        self.waiting[index] = source
        return index == next_index

    def complete(self, index: int, request: Request, result: object) -> None:
        """Answer the client, if one waits for the request that was applied at `index`."""
        self.accepted.pop((request.client, request.serial), None)
        source = self.waiting.pop(index, None)
        if source is not None:
            self._answer(source, request, result)

    def _answer(self, source: NodeId, request: Request, result: object) -> None:
        # STALE means that the client abandoned the request, and its session no longer has the result.
        if result is STALE:
            self._reply(source, request, "unknown", None)
        else:
            self._reply(source, request, "ok", result)

    def inherit_from(self, first_index: int) -> None:
        """Note the requests that earlier leaders left in the log, so that a retry is not appended again."""
        for index, entry in enumerate(self._log.slice(first_index, self._log.last_index), first_index):
            if type(entry.command) is Request:
                self.accepted[entry.command.client, entry.command.serial] = index

    def abandon_all(self) -> None:
        """Tell the waiting clients that the outcome of their requests is unknown."""
        for index, source in self.waiting.items():
            self._reply(source, self._log.entry(index).command, "unknown", None)
        self.waiting.clear()
        self.accepted.clear()
