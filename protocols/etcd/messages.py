"""The API of etcd: its requests and responses, and the messages that carry them.

Names are those of etcd's API. All messages but `Renew` and its reply travel on a connection
(`protocols.tcp`), which neither loses nor reorders them.
Source: etcd API reference v3 (KV, Lease, Watch); `api/etcdserverpb/rpc.proto`, `api/mvccpb/kv.proto`;
`server/lease/leasehttp` for renewals between members.
"""

from __future__ import annotations

from typing import Any, Literal

from protocols.api import message

LeaseId = int
NO_LEASE: LeaseId = 0


@message
class KeyValue:
    """A key at one revision. `version` counts the changes since its creation; a tombstone has 0."""

    key: str
    value: Any
    create_revision: int
    mod_revision: int
    version: int
    lease: LeaseId


@message
class WatchEvent:
    """A change of one key. After a deletion `kv` has only the key and the revision."""

    kind: Literal["put", "delete"]
    kv: KeyValue


# Requests ----------------------------------------------------------------------------------------


@message
class Compare:
    """A condition of a transaction. For a missing key, numbers are 0 and no condition on the value holds."""

    key: str
    target: Literal["create_revision", "mod_revision", "version", "value", "lease"]
    relation: Literal["=", "!=", "<", ">"]
    value: Any


@message
class Put:
    """Set a key and attach it to `lease`, detaching it from any earlier lease."""

    key: str
    value: Any
    lease: LeaseId = NO_LEASE


@message
class Get:
    """Read a key, or all keys with a prefix.

    With `order` "key", all matches are returned sorted by key. "first_create" and "last_create" return only
    the key with the lowest or highest create revision. A nonzero `max_create_revision` excludes keys created
    later. A nonzero `revision` reads the store as of that revision.
    """

    key: str
    prefix: bool = False
    order: Literal["key", "first_create", "last_create"] = "key"
    max_create_revision: int = 0
    revision: int = 0


@message
class Delete:
    """Delete a key, or all keys with a prefix."""

    key: str
    prefix: bool = False


@message
class Txn:
    """Do `success` if all of `compare` hold, else `failure`. All changes have one revision."""

    compare: tuple[Compare, ...]
    success: tuple[Put | Get | Delete | Txn, ...]
    failure: tuple[Put | Get | Delete | Txn, ...] = ()


@message
class LeaseGrant:
    """Create a lease. The member raises `ttl_ns` to the minimum TTL before it proposes the request."""

    lease: LeaseId
    ttl_ns: int


@message
class LeaseRevoke:
    """Revoke a lease and delete its keys."""

    lease: LeaseId


@message
class LeaseCheckpoint:
    """Record remaining TTLs as (lease, ns) pairs. 0 resets a lease to its full TTL."""

    remaining: tuple[tuple[LeaseId, int], ...]


@message
class Compact:
    """Discard the versions that were overwritten or deleted up to a revision."""

    revision: int


def only_reads(operation: Any) -> bool:
    """Return whether a request changes nothing."""
    if isinstance(operation, Txn):
        return all(isinstance(step, Get) for step in (*operation.success, *operation.failure))
    return isinstance(operation, Get)


# Responses ---------------------------------------------------------------------------------------


@message
class GetResponse:
    """The keys that were found, and the revision of the store at that time."""

    revision: int
    kvs: tuple[KeyValue, ...]


@message
class PutResponse:
    """The revision that the put created."""

    revision: int


@message
class DeleteResponse:
    """The revision after the deletion, and the number of deleted keys."""

    revision: int
    deleted: int


@message
class TxnResponse:
    """The revision after a transaction, the branch that ran, and the responses to its operations."""

    revision: int
    succeeded: bool
    responses: tuple[GetResponse | PutResponse | DeleteResponse | TxnResponse, ...]


@message
class LeaseGrantResponse:
    """The lease and its granted TTL."""

    lease: LeaseId
    ttl_ns: int


@message
class Done:
    """A successful request without a result, and the store's current revision."""

    revision: int


@message
class Failed:
    """The store refused the request and changed nothing. "compacted" comes with `compact_revision`."""

    code: Literal["lease_not_found", "lease_exists", "compacted", "future_revision"]
    compact_revision: int = 0


Response = GetResponse | PutResponse | DeleteResponse | TxnResponse | LeaseGrantResponse | Done | Failed


# Between a client and a member -------------------------------------------------------------------


@message
class Unary:
    """A unary request. With `serializable`, the member reads its local state, which may be stale."""

    serial: int
    operation: Any
    serializable: bool


@message
class UnaryReply:
    """The reply: "ok" with a response, or "timeout", after which the request may still take effect."""

    serial: int
    outcome: Literal["ok", "timeout"]
    response: Any


@message
class KeepAlive:
    """Renew a lease (stream LeaseKeepAlive). The answer has the same `number`."""

    lease: LeaseId
    number: int


@message
class KeepAliveReply:
    """The TTL of the renewed lease, or 0 if the lease no longer exists."""

    lease: LeaseId
    number: int
    ttl_ns: int


@message
class KeepAliveBroken:
    """The member closes the LeaseKeepAlive stream, because it has no leader or the leader does not reply."""


@message
class WatchCreate:
    """Report the changes of a key, or of all keys with a prefix, from a revision on."""

    watch: int
    key: str
    prefix: bool
    start_revision: int


@message
class WatchCancel:
    """End a watch."""

    watch: int


@message
class WatchResponse:
    """Events in revision order, and the revision of the sender's store.

    A nonzero `compact_revision` (ErrCompacted) cancels the watch, because some of its events were compacted.
    """

    watch: int
    events: tuple[WatchEvent, ...]
    revision: int
    compact_revision: int = 0


@message
class Ping:
    """Ask whether the peer is alive (gRPC keepalive)."""


@message
class Pong:
    """The answer to a `Ping`."""


# Between members ---------------------------------------------------------------------------------


@message
class Renew:
    """A renewal that a member forwards to the leader. The reply has the same `ticket`."""

    ticket: int
    lease: LeaseId


@message
class RenewReply:
    """The TTL of the renewed lease, 0 if there is no such lease, or -1 if the sender is not the primary."""

    ticket: int
    ttl_ns: int
