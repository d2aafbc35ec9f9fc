"""Amazon's DynamoDB lock client: the holder of a lock keeps changing its record version number.

A contender that sees the same version for a whole lease, on its own clock, replaces the item. No absolute
times are stored. The version is random and has no order, so that a fence must compare and set (README.md).

Source: awslabs/amazon-dynamodb-lock-client, AmazonDynamoDBLockClient.java and its README.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from protocols.api import (
    SECOND,
    Assumptions,
    Group,
    Handler,
    Host,
    NodeId,
    ProtocolSpec,
    message,
    parameter,
    record,
)
from protocols.lease.base import (
    CLOCKS,
    Contender,
    Image,
    RequestId,
    clock_must_not_step,
    contender_role,
    one_of,
    seconds,
    server_role,
)
from protocols.script import Call, Script, Sleep


@dataclass(frozen=True, slots=True)
class DynamoDbParameters:
    """AmazonDynamoDBLockClientOptions and AcquireLockOptions, with their defaults."""

    nodes: int = parameter(3, "count", "Number of contenders.", 1)
    lease_duration: int = parameter(
        20 * SECOND, "duration", "A lock unchanged for so long may be taken.", 1, kind="lease"
    )
    heartbeat_period: int = parameter(
        5 * SECOND, "duration", "Time between two heartbeats.", 1, kind="renewal"
    )
    refresh_period: int = parameter(
        SECOND, "duration", "Time between two reads of a waiting contender.", 1, kind="poll"
    )
    request_timeout: int = parameter(2 * SECOND, "duration", "A request unanswered for so long failed.", 1)
    clock: str = parameter(
        "monotonic", "text", "On which clock contenders measure: monotonic or wall.", choices=CLOCKS
    )
    hold_for: int = parameter(
        0, "duration", "The holder releases the lock after so long; 0: it keeps it.", 0, kind="hold_time"
    )
    unsafe: bool = parameter(False, "flag", "Accept settings that break the rules, to see what happens.")


def check(parameters: DynamoDbParameters) -> Iterator[str]:
    """Yield one sentence for each rule that the settings break."""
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
    """ownerName, leaseDuration and recordVersionNumber; `data` is the user's. No absolute times."""

    owner_name: NodeId
    lease_duration: int
    record_version_number: int
    data: int


@record
class Stored:
    """The item of the table as it is now; None: there is none."""

    item: LockItem | None


@message
class GetItem:
    """Read the item, consistently."""

    request: RequestId


@message
class ItemReply:
    """The item; None: there is none."""

    request: RequestId
    item: LockItem | None


@message
class PutItem:
    """Replace the item (None: delete it) if its version is `expected`; None: if there is no item."""

    request: RequestId
    item: LockItem | None
    expected: int | None


@message
class PutReply:
    """False: ConditionalCheckFailedException."""

    request: RequestId
    ok: bool


# The table ----------------------------------------------------------------------------------------


class Table:
    """Holds one item, and knows nothing of leases. Its writes are conditional and durable."""

    def __init__(self, host: Host, group: Group, parameters: DynamoDbParameters, image: Image) -> None:
        stored = image.last(Stored)
        self.host = host
        self.item = stored.item if stored else None
        self.handlers: Mapping[type, Handler] = {GetItem: self.on_get, PutItem: self.on_put}

    def start(self) -> None:
        """Nothing to do but wait."""

    def on_get(self, source: NodeId, asked: GetItem) -> None:
        """Answer with the item."""
        self.host.send(source, ItemReply(asked.request, self.item))

    def on_put(self, source: NodeId, asked: PutItem) -> None:
        """Write if the condition holds."""
        ok = self._holds(asked)
        if ok:
            self.item = asked.item
            self.host.save(Stored(asked.item))
        self.host.send(source, PutReply(asked.request, ok))

    def _holds(self, asked: PutItem) -> bool:
        version = None if self.item is None else self.item.record_version_number
        return version == asked.expected


# The client ---------------------------------------------------------------------------------------


class LockClient(Contender):
    """Leads while its lock is not expired, counted from the send of the last write.

    The version of the item when it was taken names the leadership; later heartbeats change it.
    """

    replies = (ItemReply, PutReply)

    def __init__(self, host: Host, group: Group, parameters: DynamoDbParameters, image: Any) -> None:
        super().__init__(host, parameters.clock)
        self.parameters = parameters
        self.server = group.servers[0]
        self.seen: LockItem | None = None  # lockTryingToBeAcquired; of a holder, its own item
        self.seen_at = 0  # its lookupTime

    def run(self) -> Script:
        """Acquire, keep, and start again when the lock is lost."""
        period = self.parameters.heartbeat_period
        yield from self.stagger(self.parameters.refresh_period)
        while True:
            yield from self._acquire()
            yield from self.keep(self.parameters.hold_for, period, lambda: period)

    def _acquire(self) -> Script:
        """acquireLock: take the item when it may be taken; look again after refresh_period."""
        self.seen = None
        while self.term is None:
            reply = yield self._ask(GetItem(self.next_request()))
            if reply is not None and self._may_take(reply.item):
                yield from self._take(reply.item)
            if self.term is None:
                yield Sleep(self.parameters.refresh_period)

    def _may_take(self, item: LockItem | None) -> bool:
        """Return whether there is no lock, or its version is the same as a whole lease ago."""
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
        """sendHeartbeat: change the version, if it is still the own one; one that is not has been stolen."""
        sent = self.clock()
        ok = yield from self._put(self._item(), self.seen)
        until = sent + self.parameters.lease_duration
        return ok is not None and self.settle(term, ok, until, "stolen")

    def release(self, term: int | None) -> Script:
        """releaseLock: delete the item, and let others have it first."""
        if term is not None:
            yield from self._put(None, self.seen)
            yield Sleep(self.parameters.refresh_period)

    def _put(self, item: LockItem | None, old: LockItem | None) -> Script:
        """Put an item in the place of the old one; return whether that worked, None without an answer."""
        expected = None if old is None else old.record_version_number
        reply = yield self._ask(PutItem(self.next_request(), item, expected))
        if reply is not None and reply.ok:
            self.seen = item
        return None if reply is None else reply.ok

    def _item(self) -> LockItem:
        version = self.host.random.randrange(1, 1 << 62)
        return LockItem(self.host.id, self.parameters.lease_duration, version, 0)

    def _ask(self, message: Any) -> Call:
        return self.call(self.server, message, self.parameters.request_timeout)


SPEC = ProtocolSpec(
    name="dynamodb",
    summary="DynamoDB lock client: a record version that must keep changing, time on the own clock",
    parameters=DynamoDbParameters,
    roles=(contender_role(LockClient), server_role(Table)),
    check=check,
    term_name="version",
    # Holder and contender count the same length: there is no margin for clocks that differ in rate.
    assumptions=Assumptions(clock_rate_ppm=0, pause_ns=0),
    exclusive_leadership=True,
    ordered_terms=False,
)
