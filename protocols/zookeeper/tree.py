"""The replicated state (the znode tree and the client sessions), and session expiry.

An ephemeral znode is removed when a client deletes it, or when the session that created it closes
(`DataTree._close_session`). The leader closes a session whose client has been inactive for the session
timeout (`SessionTracker`).

Sources: "ZooKeeper: Wait-free coordination for Internet-scale systems", USENIX ATC 2010, §2.2; DataTree.java,
SessionTrackerImpl.java, ExpiryQueue.java.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace
from typing import Any

from protocols.api import Host, Request, record
from protocols.common.client_sessions import KeyValue, KeyValueState
from protocols.zookeeper.messages import Txn

SEQUENCE_DIGITS = 10
ANY_VERSION = -1
"""The expected version with which a delete or set_data succeeds whatever the znode's version is."""

Event = tuple[str, str]
"""A change that can fire a watch: its kind (such as "deleted") and the path."""


@dataclass(frozen=True, slots=True)
class Znode:
    """A znode's data, its owner and its versions (Stat)."""

    data: Any
    owner: int  # the session of an ephemeral znode, or 0 for a persistent znode
    czxid: int  # the transaction that created the znode
    mzxid: int  # the last transaction that changed its data
    pzxid: int  # the last transaction that added or removed a child
    version: int = 0
    created_children: int = 0  # including deleted children; it is the next sequence number
    ctime_ms: int = 0  # the time of the transaction `czxid`
    mtime_ms: int = 0  # the time of the transaction `mzxid`


@dataclass(frozen=True, slots=True)
class TransactionResult:
    """The result of a transaction: an error code ("" on success), a value, and events for watches."""

    error: str = ""
    value: Any = None
    events: tuple[Event, ...] = ()


@record
class TreeState:
    """A snapshot of a `DataTree`."""

    nodes: tuple[tuple[str, Znode], ...]
    sessions: tuple[tuple[int, int], ...]  # id, timeout
    values: KeyValueState


def parent_of(path: str) -> str:
    """Return the path of the parent; the root is ""."""
    return path.rpartition("/")[0]


class DataTree:
    """The deterministic state machine: the same transactions in the same order produce the same tree."""

    def __init__(self) -> None:
        self.nodes: dict[str, Znode] = {"": Znode(None, 0, 0, 0, 0)}  # by path, in the order of creation
        self.children: dict[str, dict[str, None]] = {"": {}}  # paths, in the order of creation
        self.sessions: dict[int, int] = {}  # id -> timeout in ns
        self.values = KeyValue()
        self._operations: dict[str, Callable[..., TransactionResult]] = {
            "create": self._create,
            "delete": self._delete,
            "delete_lock": self._delete_lock,
            "set_data": self._set_data,
            "create_session": self._create_session,
            "close_session": self._close_session,
            "error": lambda txn, error: TransactionResult(error),  # the leader has rejected the request
        }

    def apply(self, txn: Txn) -> TransactionResult:
        """Execute a transaction."""
        operation = txn.operation
        if type(operation) is Request:
            return TransactionResult(value=self.values.apply(operation))
        name, *arguments = operation
        needs_session = name not in ("create_session", "delete_lock")
        if needs_session and txn.session not in self.sessions:
            return TransactionResult("session_expired")
        return self._operations[name](txn, *arguments)

    def read(self, name: str, path: str) -> tuple[str, object]:
        """Execute a read, and return an error code ("" on success) and a value.

        The value of "exists" is the czxid, or None if there is no such znode. That of "get_children" is the
        full paths of the children, and that of "get_data" is (data, owner, czxid).
        """
        node = self.nodes.get(path)
        if name == "exists":
            return "", None if node is None else node.czxid
        if node is None:
            return "no_node", None
        if name == "get_children":
            return "", tuple(self.children[path])
        return "", (node.data, node.owner, node.czxid)

    # Znodes -------------------------------------------------------------------------------------

    def _create(
        self, txn: Txn, path: str, data: object, ephemeral: bool, sequential: bool
    ) -> TransactionResult:
        parent_path = parent_of(path)
        parent = self.nodes.get(parent_path)
        if parent is None:
            return TransactionResult("no_node")
        if parent.owner:
            return TransactionResult("no_children_for_ephemerals")
        if sequential:
            path = f"{path}{parent.created_children:0{SEQUENCE_DIGITS}d}"
        if path in self.nodes:
            return TransactionResult("node_exists")
        owner = txn.session if ephemeral else 0
        self.nodes[path] = Znode(
            data,
            owner,
            czxid=txn.zxid,
            mzxid=txn.zxid,
            pzxid=txn.zxid,
            ctime_ms=txn.time_ms,
            mtime_ms=txn.time_ms,
        )
        self.children[path] = {}
        self.children[parent_path][path] = None
        self.nodes[parent_path] = replace(
            parent, pzxid=txn.zxid, created_children=parent.created_children + 1
        )
        return TransactionResult(
            value=(path, txn.zxid), events=(("created", path), ("children", parent_path))
        )

    def _delete(self, txn: Txn, path: str, version: int) -> TransactionResult:
        error = self._check_version(path, version)
        if error:
            return TransactionResult(error)
        if self.children[path]:
            return TransactionResult("not_empty")
        return TransactionResult(events=self._remove(path, txn.zxid))

    def _delete_lock(self, txn: Txn, owners: tuple[tuple[str, str], ...]) -> TransactionResult:
        """Remove ephemeral znodes for an operator, and return the owners of those that still existed."""
        found = {path: owner for path, owner in owners if path in self.nodes}
        return TransactionResult(value=tuple(found.values()), events=self._remove_all(found, txn.zxid))

    def _set_data(self, txn: Txn, path: str, data: object, version: int) -> TransactionResult:
        error = self._check_version(path, version)
        if error:
            return TransactionResult(error)
        node = self.nodes[path]
        self.nodes[path] = replace(
            node, data=data, mzxid=txn.zxid, mtime_ms=txn.time_ms, version=node.version + 1
        )
        return TransactionResult(value=node.version + 1, events=(("changed", path),))

    def _check_version(self, path: str, version: int) -> str:
        """Return an error code if the znode is absent or has another version, and "" otherwise."""
        node = self.nodes.get(path)
        if node is None:
            return "no_node"
        return "" if version in (ANY_VERSION, node.version) else "bad_version"

    def _remove_all(self, paths: Iterable[str], zxid: int) -> tuple[Event, ...]:
        events: list[Event] = []
        for path in paths:
            events += self._remove(path, zxid)
        return tuple(events)

    def _remove(self, path: str, zxid: int) -> tuple[Event, ...]:
        parent_path = parent_of(path)
        del self.nodes[path], self.children[path], self.children[parent_path][path]
        self.nodes[parent_path] = replace(self.nodes[parent_path], pzxid=zxid)
        return (("deleted", path), ("children", parent_path))

    # Sessions -----------------------------------------------------------------------------------

    def _create_session(self, txn: Txn, timeout: int) -> TransactionResult:
        """Open a session; its id is the zxid of this transaction."""
        self.sessions[txn.zxid] = timeout
        return TransactionResult(value=txn.zxid)

    def _close_session(self, txn: Txn) -> TransactionResult:
        """End a session and remove its ephemeral nodes, in one transaction."""
        del self.sessions[txn.session]
        paths = [path for path, node in self.nodes.items() if node.owner == txn.session]
        return TransactionResult(events=self._remove_all(paths, txn.zxid))

    # Snapshots ----------------------------------------------------------------------------------

    def snapshot(self) -> TreeState:
        """Return the whole state."""
        return TreeState(tuple(self.nodes.items()), tuple(self.sessions.items()), self.values.snapshot())

    def restore(self, state: TreeState) -> None:
        """Replace the whole state."""
        self.nodes = dict(state.nodes)
        self.children = {path: {} for path in self.nodes}
        for path in self.nodes:
            if path:
                self.children[parent_of(path)][path] = None
        self.sessions = dict(state.sessions)
        self.values.restore(state.values)


class SessionTracker:
    """The leader's session timers. It calls `expire(session)` when a session times out.

    Expiry times are rounded up to a tick so that sessions expire in batches. A session can therefore outlive
    its timeout by up to one tick. The tracker uses the monotonic clock (ZOOKEEPER-1366).
    """

    def __init__(self, host: Host, tick_ns: int, expire: Callable[[int], None]) -> None:
        self._now = host.now
        self._narrate = host.narrate
        self._note_renewed = host.noter("session_renewed")
        self._tick_ns = tick_ns
        self._phase_ns = host.random.randrange(0, tick_ns)  # System.nanoTime has an arbitrary origin
        self._expire = expire
        self._timer = host.timer("expiry", self._expire_overdue_sessions)
        self._timeouts: dict[int, int] = {}  # session -> timeout in ns
        self._expiry_of: dict[int, int] = {}  # session -> the tick at which it expires unless touched
        self._sessions_at: dict[int, dict[int, None]] = {}  # tick -> the sessions that expire then
        self.servers: dict[int, int] = {}  # session -> the only server that may forward its writes

    def start(self, sessions: Iterable[tuple[int, int]]) -> None:
        """Give every session its full timeout, because a new leader does not know their last activity."""
        for table in (self._timeouts, self._expiry_of, self._sessions_at, self.servers):
            table.clear()
        for session, timeout in sessions:
            self.open(session, timeout)

    def stop(self) -> None:
        """Stop expiring sessions, because this server is no longer the leader."""
        self._timer.cancel()

    def open(self, session: int, timeout: int) -> None:
        """Start tracking a session."""
        self._timeouts[session] = timeout
        self.touch(session)

    def touch(self, session: int) -> bool:
        """Restart a session's timeout. Return False if the session is unknown or is being closed."""
        if session not in self._timeouts:
            return False
        self._note_renewed(session, self._timeouts[session])
        expiry = self.round_up(self._now() + self._timeouts[session])
        old_expiry = self._expiry_of.get(session)
        if expiry != old_expiry:
            if old_expiry is not None:
                del self._sessions_at[old_expiry][session]
            self._expiry_of[session] = expiry
            self._sessions_at.setdefault(expiry, {})[session] = None
            self._set_timer()
        return True

    def round_up(self, time_ns: int) -> int:
        """Return the first tick after `time_ns` (ExpiryQueue.roundToNextInterval)."""
        return ((time_ns + self._phase_ns) // self._tick_ns + 1) * self._tick_ns - self._phase_ns

    def close(self, session: int) -> None:
        """Forget a session that was closed."""
        self._timeouts.pop(session, None)
        self.servers.pop(session, None)
        if session in self._expiry_of:
            del self._sessions_at[self._expiry_of.pop(session)][session]

    def _expire_overdue_sessions(self) -> None:
        """Expire the sessions whose tick has passed.

        The tracker forgets them at once, so that no client can resume a session while the transaction that
        closes it is being committed.
        """
        now = self._now()
        overdue: list[int] = []
        for tick in sorted(self._sessions_at):
            if tick <= now:
                overdue.extend(self._sessions_at.pop(tick))
        for session in overdue:
            sentence = "expired the session of {client} (timeout {timeout_ns})"
            self._narrate(sentence, session=session, timeout_ns=self._timeouts[session])
            del self._expiry_of[session], self._timeouts[session]
        self._set_timer()
        for session in overdue:
            self._expire(session)

    def _set_timer(self) -> None:
        if self._sessions_at:
            self._timer.set(max(0, min(self._sessions_at) - self._now()))
