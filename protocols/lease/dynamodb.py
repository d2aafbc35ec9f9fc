"""Amazon's DynamoDB lock client, whose holder keeps a lock by changing its record version number.

A contender that sees the same version for a full lease duration, on its own clock, replaces the item. No
absolute times are stored. Versions are random and unordered, so fencing requires compare-and-set (README.md).

Source: awslabs/amazon-dynamodb-lock-client, AmazonDynamoDBLockClient.java and its README.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from protocols.api import (
    SECOND,
    Assumptions,
    Group,
    Host,
    NodeId,
    ProtocolSpec,
    message,
    parameter,
    record,
)
from protocols.lease.base import (
    CLOCKS,
    Image,
    RequestId,
    clock_must_not_step,
    contender_role,
    hold_for_parameter,
    one_of,
    release_on_stop_parameter,
    seconds,
    server_role,
    unsafe_parameter,
)
from protocols.lease.connections import Listener, TcpContender
from protocols.script import Script, Sleep


@dataclass(frozen=True, slots=True)
class DynamoDbParameters:
    """AmazonDynamoDBLockClientOptions and AcquireLockOptions, with their defaults."""

    nodes: int = parameter(3, "count", "Number of contenders.", 1)
    lease_duration: int = parameter(
        20 * SECOND,
        "duration",
        "How long a contender must see the lock unchanged before it may take over. Must be at least twice "
        "heartbeat_period.",
        1,
        kind="lease",
    )
    heartbeat_period: int = parameter(
        5 * SECOND,
        "duration",
        "Interval between the holder's heartbeats, each of which renews the lock.",
        1,
        kind="renewal",
    )
    refresh_period: int = parameter(
        SECOND, "duration", "Interval at which a waiting contender reads the lock.", 1, kind="poll"
    )
    additional_time_to_wait: int = parameter(
        SECOND,
        "duration",
        "How much longer than one lease duration acquireLock waits before it gives up "
        "(additionalTimeToWaitForLock). The application calls it again, which starts the wait anew.",
        1,
    )
    request_timeout: int = parameter(
        30 * SECOND,
        "duration",
        "How long a contender waits for a reply (socketTimeout in the AWS SDK for Java).",
        1,
    )
    connect_timeout: int = parameter(
        2 * SECOND,
        "duration",
        "How long a contender waits for a connection (connectionTimeout in the SDK).",
        1,
    )
    clock: str = parameter(
        "monotonic",
        "text",
        "The clock on which contenders measure the lease: monotonic, or wall (unsafe).",
        choices=CLOCKS,
    )
    hold_for: int = hold_for_parameter()
    release_on_stop: bool = release_on_stop_parameter(False)
    unsafe: bool = unsafe_parameter()


def check(parameters: DynamoDbParameters) -> Iterator[str]:
    """Yield an error message for each rule that the parameters break."""
    yield from one_of("clock", parameters.clock, CLOCKS)
    if parameters.unsafe:
        return
    heartbeat, lease = parameters.heartbeat_period, parameters.lease_duration
    if lease < 2 * heartbeat:
        yield (
            f"lease_duration ({seconds(lease)}) must be at least twice heartbeat_period "
            f"({seconds(heartbeat)}), or a single lost heartbeat ends the lock"
        )
    yield from clock_must_not_step("clock", parameters.clock)


# Messages -----------------------------------------------------------------------------------------


@record
class LockItem:
    """The lock item: ownerName, leaseDuration, recordVersionNumber and the application's `data`."""

    owner_name: NodeId
    lease_duration: int
    record_version_number: int
    data: int


@record
class Stored:
    """The durable contents of the table: the lock item, or None if there is none."""

    item: LockItem | None


@message
class GetItem:
    """Read the item with strong consistency."""

    request: RequestId


@message
class ItemReply:
    """The item that was read, or None if there is none."""

    request: RequestId
    item: LockItem | None


@message
class PutItem:
    """Write `item` if the stored version equals `expected`.

    An `item` of None deletes the item. An `expected` of None requires that no item exists.
    """

    request: RequestId
    item: LockItem | None
    expected: int | None


@message
class PutReply:
    """The result of a write. `ok` is false for a ConditionalCheckFailedException."""

    request: RequestId
    ok: bool


# The table ----------------------------------------------------------------------------------------


class Table:
    """A DynamoDB table with one item and durable conditional writes. It has no notion of leases."""

    def __init__(self, host: Host, group: Group, parameters: DynamoDbParameters, image: Image) -> None:
        stored = image.last(Stored)
        self.host = host
        self.item = stored.item if stored else None
        self.clients = Listener(host, {GetItem: self.on_get, PutItem: self.on_put})
        self.handlers = self.clients.handlers

    def start(self) -> None:
        """Do nothing: the table only reacts to requests."""

    def on_get(self, source: NodeId, asked: GetItem) -> None:
        """Answer with the item."""
        self.clients.reply(source, ItemReply(asked.request, self.item))

    def on_put(self, source: NodeId, asked: PutItem) -> None:
        """Write if the condition holds."""
        ok = self._holds(asked)
        if ok:
            self.item = asked.item
            self.host.save(Stored(asked.item))
        self.clients.reply(source, PutReply(asked.request, ok))

    def _holds(self, asked: PutItem) -> bool:
        version = None if self.item is None else self.item.record_version_number
        return version == asked.expected


# The client ---------------------------------------------------------------------------------------


class LockClient(TcpContender):
    """A contender that leads for one lease duration after sending its last successful write.

    Its term is the version with which it acquired the lock, although heartbeats change the stored version.
    """

    def __init__(self, host: Host, group: Group, parameters: DynamoDbParameters, image: Any) -> None:
        super().__init__(host, parameters.clock, parameters.release_on_stop)
        self.parameters = parameters
        self.server = group.servers[0]
        self.seen: LockItem | None = None  # lockTryingToBeAcquired, or the holder's own item
        self.seen_at = 0  # its lookupTime

    def run(self) -> Script:
        """Acquire the lock, renew it until it is lost, and repeat."""
        period = self.parameters.heartbeat_period
        yield from self.stagger(self.parameters.refresh_period)
        while True:
            yield from self._acquire()
            if (yield from self.keep(self.parameters.hold_for, period, lambda: period, fixed_rate=True)):
                yield Sleep(self.parameters.refresh_period)

    def _acquire(self) -> Script:
        """Poll every refresh_period until the lock is acquired, or the time is up (acquireLock)."""
        self.seen, parameters = None, self.parameters
        deadline = self.clock() + parameters.lease_duration + parameters.additional_time_to_wait
        while True:
            reply = yield from self._ask(GetItem(self.next_request()))
            if reply is not None and self._may_take(reply.item):
                yield from self._take(reply.item)
            if self.term is not None or self.clock() > deadline:
                return
            yield Sleep(parameters.refresh_period)

    def _may_take(self, item: LockItem | None) -> bool:
        """Return whether the lock is absent, or its version has not changed for a full lease duration."""
        if item is None:
            return True
        if self.seen is None or self.seen.record_version_number != item.record_version_number:
            self.seen, self.seen_at = item, self.clock()
            return False
        return self.clock() - self.seen_at > item.lease_duration

    def _take(self, old: LockItem | None) -> Script:
        item, sent = self._item(), self.clock()
        self.host.note("acquiring", item.record_version_number)
        if old is not None:
            self.host.note("campaigned", item.record_version_number)
        if (yield from self._put(item, old)):
            self.hold(item.record_version_number, sent + self.parameters.lease_duration)

    def renew(self, term: int) -> Script:
        """Write a new version (sendHeartbeat). If the condition fails, another client has taken the lock."""
        sent = self.clock()
        ok = yield from self._put(self._item(), self.seen)
        until = sent + self.parameters.lease_duration
        return ok is not None and self.settle(term, ok, until, "stolen")

    def release(self, term: int | None) -> Script:
        """Delete the item (releaseLock)."""
        if term is not None:
            yield from self._put(None, self.seen)

    def _put(self, item: LockItem | None, old: LockItem | None) -> Script:
        """Replace `old` with `item`. Return whether that succeeded, or None on a timeout."""
        expected = None if old is None else old.record_version_number
        reply = yield from self._ask(PutItem(self.next_request(), item, expected))
        if reply is not None and reply.ok:
            self.seen = item
        return None if reply is None else reply.ok

    def _item(self) -> LockItem:
        version = self.host.random.randrange(1, 1 << 62)
        return LockItem(self.host.id, self.parameters.lease_duration, version, 0)

    def _ask(self, message: Any) -> Script:
        if not (yield from self.connect(self.server, self.parameters.connect_timeout)):
            return None
        return (yield from self.ask(self.server, message, self.parameters.request_timeout))


SPEC = ProtocolSpec(
    name="dynamodb",
    summary="DynamoDB lock client: a lock expires when its record version stops changing",
    parameters=DynamoDbParameters,
    roles=(contender_role(LockClient), server_role(Table)),
    check=check,
    term_name="version",
    # The holder and the contenders measure the same duration, which leaves no margin for clock drift.
    assumptions=Assumptions(clock_rate_ppm=0, pause_ns=0),
    exclusive_leadership=True,
    ordered_terms=False,
)
