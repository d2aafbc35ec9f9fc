"""etcd's multi-version key-value store, with its leases and watches.

`Store` and `EtcdMachine` are replicated, so only committed operations change them. Watches are local to a
member. Source: etcd documentation, "Data model" and "KV API guarantees"; `server/storage/mvcc`,
`server/etcdserver/apply`.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from operator import attrgetter, eq, gt, lt, ne
from typing import Any

from protocols.api import MS, Host, record
from protocols.common import client_sessions
from protocols.common.tcp import Connection
from protocols.products.etcd.leases import Lease, Lessor
from protocols.products.etcd.messages import (
    NO_LEASE,
    Compact,
    Compare,
    Delete,
    DeleteLockKeys,
    DeleteResponse,
    Done,
    Failed,
    Get,
    GetResponse,
    KeyValue,
    LeaseCheckpoint,
    LeaseGrant,
    LeaseGrantResponse,
    LeaseId,
    LeaseRevoke,
    Put,
    PutResponse,
    Response,
    Txn,
    TxnResponse,
    WatchCancel,
    WatchCreate,
    WatchEvent,
    WatchResponse,
)

# Keys --------------------------------------------------------------------------------------------

_RELATIONS: dict[str, Callable[[Any, Any], bool]] = {"=": eq, "!=": ne, "<": lt, ">": gt}
_revision = attrgetter("mod_revision")
_event_revision = attrgetter("kv.mod_revision")


@record
class StoreState:
    """A snapshot of the store, with all uncompacted history."""

    revision: int
    compact_revision: int
    history: tuple[tuple[str, tuple[KeyValue, ...]], ...]  # tombstones included
    events: tuple[WatchEvent, ...]


class Store:
    """Keys and their history. Each transaction that changes a key creates a revision, starting at 2."""

    def __init__(self) -> None:
        self.revision = 1
        self.compact_revision = 0
        self.current: dict[str, KeyValue] = {}
        self._history: dict[str, list[KeyValue]] = {}
        self._events: list[WatchEvent] = []

    @property
    def newest(self) -> int:
        """Return the revision of the newest change, which may belong to an unfinished transaction."""
        return self._events[-1].kv.mod_revision if self._events else self.revision

    def get(self, request: Get) -> GetResponse | Failed:
        """Return the requested keys, or `Failed` if the revision is compacted or in the future."""
        if failed := self.unreadable(request.revision):
            return failed
        kvs = self._find_matches(request)
        if request.max_create_revision:
            kvs = [kv for kv in kvs if kv.create_revision <= request.max_create_revision]
        if request.order != "key" and kvs:
            pick = min if request.order == "first_create" else max
            kvs = [pick(kvs, key=attrgetter("create_revision"))]
        return GetResponse(self.newest, tuple(kvs))

    def unreadable(self, revision: int) -> Failed | None:
        """Return why the store cannot be read as of a revision, or None if it can."""
        if revision > self.revision:
            return Failed("future_revision")
        return Failed("compacted", self.compact_revision) if 0 < revision < self.compact_revision else None

    def _find_matches(self, request: Get) -> list[KeyValue]:
        names = [request.key]
        if request.prefix:
            # An earlier revision may contain keys that have since been deleted.
            keys: Iterable[str] = self._history if request.revision else self.current
            names = sorted(key for key in keys if key.startswith(request.key))
        return [kv for key in names if (kv := self._at(key, request.revision)) is not None]

    def _at(self, key: str, revision: int) -> KeyValue | None:
        if not revision:
            return self.current.get(key)
        versions = self._history.get(key, [])
        index = bisect_right(versions, revision, key=_revision)
        # Version 0 is the tombstone of a deleted key.
        return versions[index - 1] if index and versions[index - 1].version else None

    def holds(self, compare: Compare) -> bool:
        """Return whether a condition holds now."""
        kv = self.current.get(compare.key)
        if kv is None and compare.target == "value":
            return False
        value = 0 if kv is None else getattr(kv, compare.target)
        return _RELATIONS[compare.relation](value, compare.value)

    def events_from(self, revision: int, key: str, prefix: bool) -> list[WatchEvent]:
        """Return the changes of a key, or of all keys with a prefix, from a revision on, in order."""
        first = bisect_left(self._events, revision, key=_event_revision)
        return [event for event in self._events[first:] if matches(key, prefix, event)]

    def put(self, request: Put) -> PutResponse:
        """Set a key."""
        old = self.current.get(request.key)
        revision = self.revision + 1
        created, version = (old.create_revision, old.version) if old else (revision, 0)
        kv = KeyValue(request.key, request.value, created, revision, version + 1, request.lease)
        self.current[request.key] = kv
        self._remember(WatchEvent("put", kv))
        return PutResponse(revision)

    def delete(self, request: Delete) -> DeleteResponse:
        """Delete the matching keys."""
        keys = [kv.key for kv in self._find_matches(Get(request.key, request.prefix))]
        for key in keys:
            del self.current[key]
            tombstone = KeyValue(key, None, 0, self.revision + 1, 0, NO_LEASE)
            self._remember(WatchEvent("delete", tombstone))
        return DeleteResponse(self.newest, len(keys))

    def _remember(self, event: WatchEvent) -> None:
        self._events.append(event)
        self._history.setdefault(event.kv.key, []).append(event.kv)

    def end(self) -> list[WatchEvent]:
        """End a transaction, and return its changes. They all have one revision."""
        if self.newest == self.revision:
            return []
        self.revision += 1
        return self._events[bisect_left(self._events, self.revision, key=_event_revision) :]

    def compact(self, revision: int) -> Failed | None:
        """Discard versions overwritten or deleted up to `revision`. Return `Failed` if it is invalid."""
        if revision <= self.compact_revision:
            return Failed("compacted", self.compact_revision)
        if revision > self.revision:
            return Failed("future_revision")
        self.compact_revision = revision
        del self._events[: bisect_left(self._events, revision, key=_event_revision)]
        for key, versions in list(self._history.items()):
            # The last version up to then is still current at that revision, unless it is a tombstone.
            old = bisect_right(versions, revision, key=_revision)
            if old and versions[old - 1].version:
                old -= 1
            del versions[:old]
            if not versions:
                del self._history[key]
        return None

    def snapshot(self) -> StoreState:
        """Return an immutable snapshot of the state."""
        history = tuple((key, tuple(versions)) for key, versions in self._history.items())
        return StoreState(self.revision, self.compact_revision, history, tuple(self._events))

    def restore(self, state: StoreState) -> None:
        """Replace the whole state by a snapshot."""
        self.revision = state.revision
        self.compact_revision = state.compact_revision
        self._history = {key: list(versions) for key, versions in state.history}
        newest = ((key, versions[-1]) for key, versions in self._history.items())
        self.current = {key: kv for key, kv in newest if kv.version}
        self._events = list(state.events)


def matches(key: str, prefix: bool, event: WatchEvent) -> bool:
    """Return whether a watch of `key`, or of all keys with that prefix, reports an event."""
    return event.kv.key.startswith(key) if prefix else event.kv.key == key


# Operations --------------------------------------------------------------------------------------


@record
class MachineState:
    """A snapshot of the whole state machine."""

    plain: client_sessions.KeyValueState
    store: StoreState
    leases: tuple[tuple[LeaseId, int, int, tuple[str, ...]], ...]  # (lease, TTL, remaining time, keys)


class EtcdMachine:
    """The replicated state machine: the store and its leases; implements `client_sessions.StateMachine`.

    A command is an etcd API request. Workloads send tuples such as ("put", key, value), which run on a
    separate plain map. `watches` and `lessor` are local to the member, and are notified of changes.
    """

    def __init__(self) -> None:
        self.store = Store()
        self.leases: dict[LeaseId, Lease] = {}
        self.watches: Watches | None = None
        self.lessor: Lessor | None = None
        self._plain = client_sessions.KeyValue()
        self._run: dict[type, Callable[[Any], Any]] = {
            Get: self.store.get,
            Put: self._put,
            Delete: self.store.delete,
            DeleteLockKeys: self._delete_lock_keys,
            Txn: self._txn,
            LeaseGrant: self._grant,
            LeaseRevoke: self._revoke,
            LeaseCheckpoint: self._checkpoint,
            Compact: lambda compact: self.store.compact(compact.revision) or Done(self.store.revision),
            tuple: self._plain.execute,
        }

    def apply(self, command: object) -> Any:
        """Execute a command, report the changes to the watches, and return the response."""
        response = self._run[type(command)](command)
        events = self.store.end()
        if events and self.watches is not None:
            self.watches.on_change(events)
        return response

    def read(self, operation: Get | Txn) -> Response:
        """Answer a request that changes nothing."""
        response: Response = self._run[type(operation)](operation)
        return response

    def snapshot(self) -> MachineState:
        """Return an immutable snapshot of the state."""
        leases = ((id, lease.ttl_ns, lease.remaining_ns, self._keys(id)) for id, lease in self.leases.items())
        return MachineState(self._plain.snapshot(), self.store.snapshot(), tuple(leases))

    def restore(self, state: MachineState) -> None:
        """Replace the whole state by a snapshot."""
        self._plain.restore(state.plain)
        self.store.restore(state.store)
        self.leases.clear()
        self.leases.update((id, Lease(ttl, rest)) for id, ttl, rest, _ in state.leases)

    def _keys(self, lease: LeaseId) -> tuple[str, ...]:
        return tuple(key for key, kv in self.store.current.items() if kv.lease == lease)

    def _lacks_lease(self, operation: object) -> bool:
        return isinstance(operation, Put) and operation.lease not in (NO_LEASE, *self.leases)

    def _put(self, put: Put) -> Response:
        return Failed("lease_not_found") if self._lacks_lease(put) else self.store.put(put)

    def _delete_lock_keys(self, asked: DeleteLockKeys) -> tuple[str, ...]:
        return tuple(owner for key, owner in asked.owners if self.store.delete(Delete(key)).deleted)

    def _txn(self, txn: Txn) -> Response:
        # All conditions, even nested ones, are evaluated before the first change (`compareToPath`).
        outcomes: list[bool] = []
        for operation in self._choose_operations(txn, outcomes):
            # One invalid operation fails the whole transaction (`checkRequestPut`, `checkRequestRange`).
            if self._lacks_lease(operation):
                return Failed("lease_not_found")
            if isinstance(operation, Get) and (failed := self.store.unreadable(operation.revision)):
                return failed
        return self._branch(txn, iter(outcomes))

    def _choose_operations(self, txn: Txn, outcomes: list[bool]) -> Iterator[Put | Get | Delete]:
        """Yield the operations that will run, and append the outcome of each transaction to `outcomes`."""
        outcomes.append(all(map(self.store.holds, txn.compare)))
        for step in txn.success if outcomes[-1] else txn.failure:
            yield from self._choose_operations(step, outcomes) if isinstance(step, Txn) else (step,)

    def _branch(self, txn: Txn, outcomes: Iterator[bool]) -> TxnResponse:
        succeeded = next(outcomes)
        steps = txn.success if succeeded else txn.failure
        responses = tuple(
            self._branch(step, outcomes) if isinstance(step, Txn) else self._run[type(step)](step)
            for step in steps
        )
        return TxnResponse(self.store.newest, succeeded, responses)

    def _grant(self, grant: LeaseGrant) -> Response:
        if grant.lease in self.leases:
            return Failed("lease_exists")
        self.leases[grant.lease] = Lease(grant.ttl_ns)
        if self.lessor is not None:
            self.lessor.on_grant(grant.lease)
        return LeaseGrantResponse(grant.lease, grant.ttl_ns)

    def _revoke(self, revoke: LeaseRevoke) -> Response:
        if revoke.lease not in self.leases:
            return Failed("lease_not_found")
        for key in sorted(self._keys(revoke.lease)):
            self.store.delete(Delete(key))
        del self.leases[revoke.lease]
        if self.lessor is not None:
            self.lessor.on_revoke(revoke.lease)
        return Done(self.store.revision)

    def _checkpoint(self, checkpoint: LeaseCheckpoint) -> Response:
        for lease, remaining_ns in checkpoint.remaining:
            if lease in self.leases:
                self.leases[lease].remaining_ns = remaining_ns
                if self.lessor is not None:
                    self.lessor.on_checkpoint(lease)
        return Done(self.store.revision)


# Watches -----------------------------------------------------------------------------------------

SYNC_INTERVAL = 100 * MS
"""The interval at which unsynced watches catch up (`syncWatchersLoop`)."""


@dataclass(slots=True)
class MemberWatch:
    """A member's state of a watch. Events before `next_revision` were already sent or not requested."""

    connection: Connection
    id: int
    key: str
    prefix: bool
    next_revision: int


class Watches:
    """The watches on one member. Each receives every event from its start revision, once and in order."""

    def __init__(self, host: Host, store: Store) -> None:
        self._host = host
        self._store = store
        # Watches that are up to date, and watches that must catch up, by connection and watch ID.
        self._synced: dict[tuple[Connection, int], MemberWatch] = {}
        self._behind: dict[tuple[Connection, int], MemberWatch] = {}
        self._timer = host.timer("watch sync", self._sync)

    def create(self, connection: Connection, message: WatchCreate) -> None:
        """Create a watch. One that starts at a past revision catches up at the next sync."""
        start = message.start_revision or self._store.revision + 1
        watch = MemberWatch(connection, message.watch, message.key, message.prefix, start)
        if start > self._store.revision:
            self._synced[connection, watch.id] = watch
        else:
            self._behind[connection, watch.id] = watch
            self._plan_sync()

    def cancel(self, connection: Connection, message: WatchCancel) -> None:
        """End a watch."""
        self._synced.pop((connection, message.watch), None)
        self._behind.pop((connection, message.watch), None)

    def on_closed(self, connection: Connection) -> None:
        """End the watches of a connection."""
        for watches in (self._synced, self._behind):
            for key in [key for key in watches if key[0] is connection]:
                del watches[key]

    def on_change(self, events: list[WatchEvent]) -> None:
        """Send new changes to the watches that have seen all earlier ones."""
        for watch in self._synced.values():
            matching = [event for event in events if matches(watch.key, watch.prefix, event)]
            if matching:
                self._send(watch, matching)

    def on_restore(self) -> None:
        """Mark all watches as behind: a snapshot replaced the store, so they may have missed events."""
        self._behind = {**self._synced, **self._behind}
        self._synced = {}
        if self._behind:
            self._plan_sync()

    def _plan_sync(self) -> None:
        # A real member syncs at every interval. The model skips the syncs at which no watch is behind.
        self._timer.set(SYNC_INTERVAL - self._host.now() % SYNC_INTERVAL)

    def _sync(self) -> None:
        behind = self._behind
        self._behind = {}
        for key, watch in behind.items():
            compacted = self._store.compact_revision
            if watch.next_revision < compacted:
                watch.connection.send(WatchResponse(watch.id, (), self._store.revision, compacted))
            else:
                self._send(watch, self._store.events_from(watch.next_revision, watch.key, watch.prefix))
                self._synced[key] = watch

    def _send(self, watch: MemberWatch, events: list[WatchEvent]) -> None:
        # A watch may begin in the future.
        matching = tuple(event for event in events if event.kv.mod_revision >= watch.next_revision)
        revision = self._store.revision
        watch.next_revision = max(watch.next_revision, revision + 1)
        if matching:
            watch.connection.send(WatchResponse(watch.id, matching, revision))
