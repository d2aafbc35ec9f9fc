"""Replicated state machines with client sessions, which execute each request at most once (Raft §8).

`Sessions` adds client sessions to any state machine. `KeyValue` has its own inlined copy of `apply`,
because it runs on every server in most runs, and one call fewer per command is measurably faster.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Hashable
from dataclasses import dataclass
from enum import Enum
from typing import Any, Final, Protocol

from protocols.api import NodeId, Request, record


class Unknown(Enum):
    """The reason why a session has no result for a request."""

    NEW = "new"  # the request has not been executed
    STALE = "stale"  # the client has abandoned it, and it may or may not have been executed


PRUNE_THRESHOLD = 32
"""A session is pruned once it holds this many results. Pruning after every command would be too slow."""

NEW: Final = Unknown.NEW
STALE: Final = Unknown.STALE

SavedSessions = tuple[tuple[NodeId, int, tuple[tuple[int, object], ...]], ...]
"""The sessions in a snapshot: (client, oldest, (serial, result) pairs) for each."""


@dataclass(slots=True)
class Session:
    """The session of one client: the results of its requests, from serial `oldest` on."""

    oldest: int
    results: dict[int, object]

    def prune(self) -> None:
        """Drop the results that the client will not ask for again."""
        oldest = self.oldest
        self.results = {serial: result for serial, result in self.results.items() if serial >= oldest}


class StateMachine(Protocol):
    """A state machine to replicate. The same commands in the same order must produce the same state."""

    def apply(self, command: Any) -> object:
        """Execute a command and return its result, which the client gets."""

    def snapshot(self) -> object:
        """Return the whole state; later commands must not change what was returned."""

    def restore(self, state: Any) -> None:
        """Replace the whole state by a snapshot."""


class MachineWithSessions(ABC):
    """A state machine with client sessions, which is what a replicating server uses (Raft §8)."""

    def __init__(self) -> None:
        self.sessions: dict[NodeId, Session] = {}

    def recall(self, request: Request) -> object:
        """Return the remembered result of a request, `NEW` or `STALE`."""
        session = self.sessions.get(request.client)
        if session is None:
            return NEW
        return STALE if request.serial < session.oldest else session.results.get(request.serial, NEW)

    def is_read_only(self, command: tuple[object, ...]) -> bool:
        """Return whether a client's command only reads, so that it can be executed without the log."""
        return False

    @abstractmethod
    def apply(self, request: Request) -> object:
        """Execute a request unless that was done before; return its result, or `STALE`."""

    @abstractmethod
    def execute(self, command: Any) -> object:
        """Execute a command outside any session and return its result."""

    @abstractmethod
    def snapshot(self) -> object:
        """Return the whole state with the sessions."""

    @abstractmethod
    def restore(self, state: Any) -> None:
        """Replace the state and the sessions with a snapshot."""

    def _save_sessions(self) -> SavedSessions:
        return tuple(
            (client, session.oldest, tuple(session.results.items()))
            for client, session in self.sessions.items()
        )

    def _restore_sessions(self, saved: SavedSessions) -> None:
        self.sessions = {client: Session(oldest, dict(results)) for client, oldest, results in saved}


@record
class SessionsState:
    """A snapshot of the state machine and its sessions."""

    state: object
    sessions: SavedSessions


class Sessions(MachineWithSessions):
    """Gives a plain state machine client sessions."""

    def __init__(self, machine: StateMachine) -> None:
        super().__init__()
        self.machine = machine

    def apply(self, request: Request) -> object:
        """Execute the request and return its result, at most once per (client, serial); or `STALE`."""
        session = self.sessions.setdefault(request.client, Session(request.oldest, {}))
        known = self.recall(request)
        if known is not NEW:
            return known
        result = session.results[request.serial] = self.execute(request.command)
        session.oldest = max(session.oldest, request.oldest)
        if len(session.results) >= PRUNE_THRESHOLD:
            session.prune()
        return result

    def execute(self, command: Any) -> object:
        """Execute a command outside any session and return its result."""
        return self.machine.apply(command)

    def snapshot(self) -> SessionsState:
        """Return the whole state, with the sessions in order of creation."""
        return SessionsState(self.machine.snapshot(), self._save_sessions())

    def restore(self, state: SessionsState) -> None:
        """Replace the state and the sessions with a snapshot."""
        self.machine.restore(state.state)
        self._restore_sessions(state.sessions)


def with_sessions(machine: Callable[[], StateMachine]) -> Callable[[], MachineWithSessions]:
    """Wrap a factory of state machines so that each machine gets client sessions."""
    return lambda: Sessions(machine())


# Key-value store --------------------------------------------------------------------------------
# Commands are tuples: ("put", key, value) -> None; ("get", key) -> the value, None when there is none;
# ("cas", key, old, new) -> whether the value was `old` and is `new` now; ("noop",) -> None.

NOOP: Final[tuple[str, ...]] = ("noop",)
"""The command of a log entry that has no effect."""


@record
class KeyValueState:
    """A snapshot: the key-value pairs and the sessions.

    Both are in insertion order, which is the same on every server.
    """

    pairs: tuple[tuple[Hashable, object], ...]
    sessions: SavedSessions


class KeyValue(MachineWithSessions):
    """A deterministic key-value store with client sessions."""

    def __init__(self) -> None:
        super().__init__()
        self.data: dict[Hashable, object] = {}
        self._operations: dict[str, Callable[..., object]] = {
            "put": self.data.__setitem__,
            "get": self.data.get,
            "cas": self._compare_and_set,
            "noop": _do_nothing,
        }

    def apply(self, request: Request) -> object:
        """Execute the request and return its result, at most once per (client, serial) (Raft §8).

        A retry returns the stored result. A request that its client has abandoned (its serial is below the
        `oldest` of another request) returns `STALE`. Neither changes the data.

        Raises:
            ValueError: The command is unknown.
        """
        # This runs on every server for every command, so the session logic is inlined.
        session = self.sessions.get(request.client)
        if session is None:
            session = self.sessions[request.client] = Session(request.oldest, {})
        serial = request.serial
        results = session.results
        if serial < session.oldest:
            return STALE
        if serial in results:
            return results[serial]
        command = request.command
        if command[0] == "put":
            result = None
            self.data[command[1]] = command[2]
        else:
            result = self.execute(command)
        results[serial] = result
        if request.oldest > session.oldest:
            session.oldest = request.oldest
            if len(results) >= PRUNE_THRESHOLD:
                session.prune()
        return result

    def is_read_only(self, command: tuple[object, ...]) -> bool:
        """Return whether a command only reads."""
        return command[0] == "get"

    def snapshot(self) -> KeyValueState:
        """Return the whole state; later commands do not change what was returned."""
        return KeyValueState(tuple(self.data.items()), self._save_sessions())

    def restore(self, state: KeyValueState) -> None:
        """Replace the whole state by a snapshot."""
        # Update in place, because `_operations` holds bound methods of this dict.
        self.data.clear()
        self.data.update(state.pairs)
        self._restore_sessions(state.sessions)

    def execute(self, command: tuple[Any, ...]) -> object:
        """Execute a command outside any session and return its result.

        Raises:
            ValueError: The command is unknown.
        """
        operation = self._operations.get(command[0])
        if operation is None:
            raise ValueError(f"{command[0]!r} is not one of {', '.join(self._operations)}")
        return operation(*command[1:])

    def _compare_and_set(self, key: Hashable, old: object, new: object) -> bool:
        if self.data.get(key) != old:
            return False
        self.data[key] = new
        return True


def _do_nothing() -> None:
    return None
