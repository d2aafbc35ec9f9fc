"""The store: revisions, transactions, the past, compaction, leases of keys, and watches."""

from typing import Any

import pytest

from protocols.products.etcd.messages import (
    Compact,
    Compare,
    Delete,
    DeleteResponse,
    Failed,
    Get,
    GetResponse,
    KeyValue,
    LeaseGrant,
    LeaseRevoke,
    Put,
    PutResponse,
    Txn,
    TxnResponse,
    WatchCancel,
    WatchCreate,
    WatchEvent,
    WatchResponse,
)
from protocols.products.etcd.store import SYNC_INTERVAL, EtcdMachine, Watches
from protocols.testing import RecordingHost


def machine(*operations: Any) -> EtcdMachine:
    """Return a state machine after these operations; the first change has revision 2."""
    made = EtcdMachine()
    for operation in operations:
        made.apply(operation)
    return made


def values(response: Any) -> list[Any]:
    assert isinstance(response, GetResponse)
    return [kv.value for kv in response.kvs]


def test_key_has_the_revisions_of_its_creation_and_of_its_last_change() -> None:
    """mvccpb.KeyValue: create_revision, mod_revision, version."""
    store = machine(Put("a", 1), Put("b", 1), Put("a", 2)).store

    assert store.get(Get("a")) == GetResponse(4, (KeyValue("a", 2, 2, 4, 2, 0),))


def test_key_that_is_made_again_begins_anew() -> None:
    """A deletion resets the version."""
    made = machine(Put("a", 1))
    assert made.apply(Delete("a")) == DeleteResponse(3, 1)
    assert made.store.get(Get("a")) == GetResponse(3, ())
    assert made.apply(Put("a", 2)) == PutResponse(4)

    assert made.store.get(Get("a")).kvs == (KeyValue("a", 2, 4, 4, 1, 0),)  # type: ignore[union-attr]


def test_deleting_nothing_makes_no_revision() -> None:
    """A request that changes nothing has the revision of the last change."""
    made = machine(Put("a", 1))

    assert made.apply(Delete("b")) == DeleteResponse(2, 0)
    assert made.store.revision == 2


def test_transaction_is_one_revision() -> None:
    """All its writes share it, and its reads see the writes before them."""
    made = machine(Put("a", 1))
    txn = Txn((Compare("a", "create_revision", "=", 2),), (Put("b", 1), Get("b"), Delete("a"), Put("c", 1)))
    response = made.apply(txn)

    assert isinstance(response, TxnResponse)
    assert response.revision == 3
    assert response.succeeded is True
    assert values(response.responses[1]) == [1]
    assert {kv.mod_revision for kv in made.store.current.values()} == {3}
    assert [event.kv.key for event in made.store.events_from(3, "", True)] == ["b", "a", "c"]


def test_transaction_that_fails_does_the_other_branch() -> None:
    """A transaction that only reads makes no revision."""
    made = machine(Put("a", 1))
    response = made.apply(Txn((Compare("a", "version", ">", 1),), (Put("a", 2),), (Get("a"),)))

    assert response.succeeded is False
    assert response.revision == 2
    assert values(response.responses[0]) == [1]


@pytest.mark.parametrize(
    ("compare", "holds"),
    [
        (Compare("a", "value", "=", 1), True),
        (Compare("a", "value", "!=", 1), False),
        (Compare("a", "version", "<", 2), True),
        (Compare("a", "mod_revision", ">", 1), True),
        (Compare("a", "lease", "=", 0), True),
        (Compare("none", "create_revision", "=", 0), True),
        (Compare("none", "version", ">", 0), False),
        (Compare("none", "value", "!=", 1), False),
    ],
)
def test_comparisons(compare: Compare, holds: bool) -> None:
    """A key that does not exist has 0 everywhere, and no value to compare."""
    assert machine(Put("a", 1)).store.holds(compare) is holds


def test_oldest_and_newest_are_by_creation_not_by_name_or_change() -> None:
    """WithFirstCreate, WithLastCreate, WithMaxCreateRev: what elections ask for."""
    store = machine(Put("p/z", 1), Put("p/a", 2), Put("p/m", 3), Put("p/z", 4)).store

    assert values(store.get(Get("p/", True, "first_create"))) == [4]
    assert values(store.get(Get("p/", True, "last_create"))) == [3]
    assert values(store.get(Get("p/", True, "last_create", 3))) == [2]
    assert values(store.get(Get("p/", True))) == [2, 3, 4]
    assert values(store.get(Get("p/", True, "last_create", 1))) == []


def test_earlier_revisions_can_be_read() -> None:
    """Any revision since the last compaction can be read, with keys that are deleted by now."""
    store = machine(Put("a", 1), Put("a", 2), Delete("a"), Put("b", 1)).store

    assert [values(store.get(Get("a", revision=revision))) for revision in (2, 3, 4, 5)] == [[1], [2], [], []]
    assert values(store.get(Get("", True, revision=3))) == [2]
    assert store.get(Get("a", revision=6)) == Failed("future_revision")


def test_compaction_forgets_what_was_overwritten_or_deleted() -> None:
    """Compaction keeps the current keys, and the keys as they were at the compacted revision."""
    made = machine(Put("a", 1), Put("a", 2), Put("b", 1), Delete("b"), Put("c", 1))
    made.apply(Compact(5))

    assert made.store.get(Get("a", revision=4)) == Failed("compacted", 5)
    assert values(made.store.get(Get("", True, revision=5))) == [2]
    assert values(made.store.get(Get("", True))) == [2, 1]
    assert [event.kind for event in made.store.events_from(0, "", True)] == ["delete", "put"]
    assert made.apply(Compact(5)) == Failed("compacted", 5)
    assert made.apply(Compact(9)) == Failed("future_revision")


def test_revoking_a_lease_deletes_its_keys_under_one_revision() -> None:
    """The keys are deleted in the order of their names, and only if they are still attached to the lease."""
    made = machine(
        LeaseGrant(7, 10), LeaseGrant(8, 10), Put("b", 1, 7), Put("a", 1, 7), Put("c", 1, 7), Put("c", 2, 8)
    )
    made.apply(LeaseRevoke(7))

    assert list(made.store.current) == ["c"]
    deleted = made.store.events_from(6, "", True)
    assert [(event.kind, event.kv.key, event.kv.mod_revision) for event in deleted] == [
        ("delete", "a", 6), ("delete", "b", 6),
    ]  # fmt: skip


def test_put_without_lease_takes_the_key_out_of_it() -> None:
    """E06: a key that is put again without its lease outlives it."""
    made = machine(LeaseGrant(7, 10), Put("a", 1, 7), Put("a", 2), LeaseRevoke(7))

    assert list(made.store.current) == ["a"]


def test_lease_that_is_not_there_holds_nothing() -> None:
    """The put or the whole transaction does nothing."""
    made = machine()

    assert made.apply(Put("a", 1, 7)) == Failed("lease_not_found")
    assert made.apply(Txn((), (Put("b", 1), Put("a", 1, 7)))) == Failed("lease_not_found")
    assert made.apply(LeaseRevoke(7)) == Failed("lease_not_found")
    assert (made.store.revision, made.store.current) == (1, {})


def test_lease_is_granted_once() -> None:
    """A second grant of the same number fails."""
    assert machine(LeaseGrant(7, 10)).apply(LeaseGrant(7, 10)) == Failed("lease_exists")


def test_snapshot_restores_everything_and_shares_nothing() -> None:
    """A member that was restored goes on exactly like one that applied everything."""
    before = [LeaseGrant(7, 10), Put("a", 1, 7), Put("a", 2, 7), Put("b", 1), Delete("b"), ("put", "k", "v")]
    after = [Put("a", 3, 7), LeaseRevoke(7), Put("b", 2), ("cas", "k", "v", "w")]
    whole, first = machine(*before), machine(*before)
    state = first.snapshot()
    first.apply(Put("a", "later"))
    restored = machine(Put("x", 1))
    restored.restore(state)

    assert [whole.apply(each) for each in after] == [restored.apply(each) for each in after]
    assert whole.snapshot() == restored.snapshot()
    assert first.snapshot() != restored.snapshot()


def test_watches_and_lessor_hear_of_changes_as_they_are_applied() -> None:
    """One call per revision; none for a request that changes nothing."""
    heard: list[Any] = []

    class Listener:
        def on_change(self, events: list[WatchEvent]) -> None:
            heard.append([(event.kind, event.kv.key) for event in events])

        def on_grant(self, lease: int) -> None:
            heard.append(("granted", lease))

        def on_revoke(self, lease: int) -> None:
            heard.append(("revoked", lease))

    made, listener = machine(), Listener()
    made.watches = made.lessor = listener  # type: ignore[assignment]
    for operation in (LeaseGrant(7, 10), Put("a", 1, 7), Delete("none"), LeaseRevoke(7)):
        made.apply(operation)

    assert heard == [("granted", 7), [("put", "a")], ("revoked", 7), [("delete", "a")]]


# Watches -----------------------------------------------------------------------------------------


class Channel:
    """A connection that only remembers what was sent."""

    def __init__(self) -> None:
        self.sent: list[Any] = []

    def send(self, payload: Any) -> None:
        self.sent.append(payload)


class Served:
    """A store with its watches."""

    def __init__(self, *operations: Any) -> None:
        self.host = RecordingHost("s1")
        self.machine = machine(*operations)
        self.watches = self.machine.watches = Watches(self.host, self.machine.store)
        self.channel: Any = Channel()

    def apply(self, *operations: Any) -> None:
        for operation in operations:
            self.machine.apply(operation)

    def watch(self, key: str, revision: int, prefix: bool = False, number: int = 1) -> None:
        self.watches.create(self.channel, WatchCreate(number, key, prefix, revision))

    def sync(self) -> None:
        self.host.timers["watch sync"].fire()

    def seen(self) -> list[tuple[str, str, int]]:
        return [
            (event.kind, event.kv.key, event.kv.mod_revision)
            for response in self.channel.sent
            for event in response.events
        ]


def test_watch_reports_what_changes_from_now_on() -> None:
    """Revision 0 means from now on. Changes of other keys are not reported."""
    served = Served(Put("a", 1))
    served.watch("a", 0)
    served.apply(Put("a", 2), Put("b", 1), Delete("a"))

    assert served.seen() == [("put", "a", 3), ("delete", "a", 5)]


def test_watch_from_the_past_misses_nothing_and_repeats_nothing() -> None:
    """E12: it reports changes before the watch began, and changes before it is served."""
    served = Served(Put("a", 1), Put("a", 2), Delete("a"))
    served.watch("a", 3)
    served.apply(Put("a", 3))
    assert served.seen() == []
    served.sync()
    served.apply(Put("a", 4))

    assert served.seen() == [("put", "a", 3), ("delete", "a", 4), ("put", "a", 5), ("put", "a", 6)]


def test_watch_from_the_past_is_served_on_the_grid_of_the_sync_loop() -> None:
    """syncWatchersLoop: every 100 ms."""
    served = Served(Put("a", 1))
    served.host.now_ns = 3 * SYNC_INTERVAL + 7
    served.watch("a", 2)

    assert served.host.timers["watch sync"].after_ns == SYNC_INTERVAL - 7


def test_watch_of_the_future_waits_for_it() -> None:
    """A watch reports no events below its revision."""
    served = Served()
    served.watch("a", 4)
    served.apply(Put("a", 1), Put("a", 2), Put("a", 3))

    assert served.seen() == [("put", "a", 4)]


def test_events_of_one_revision_come_together() -> None:
    """All changes of a transaction or of a revoked lease are in one message."""
    served = Served(LeaseGrant(7, 10), Put("p/a", 1, 7), Put("p/b", 1, 7))
    served.watch("p/", 0, prefix=True)
    served.apply(LeaseRevoke(7))

    (response,) = served.channel.sent
    assert [event.kv.key for event in response.events] == ["p/a", "p/b"]


def test_watch_of_what_is_compacted_says_so_and_ends() -> None:
    """E13: ErrCompacted, with the revision from which it could be watched again."""
    served = Served(Put("a", 1), Put("a", 2), Put("a", 3), Compact(4))
    served.watch("a", 3)
    served.sync()
    served.apply(Put("a", 4))

    assert served.channel.sent == [WatchResponse(1, (), 5 - 1, 4)]


def test_watch_from_the_compacted_revision_is_served() -> None:
    """The keys as they were at that revision are kept."""
    served = Served(Put("a", 1), Put("a", 2), Put("a", 3), Compact(4))
    served.watch("a", 4)
    served.sync()

    assert served.seen() == [("put", "a", 4)]


def test_cancelled_and_closed_watches_are_silent() -> None:
    """A watch ends when the client cancels it, or with its connection."""
    served = Served()
    served.watch("a", 0, number=1)
    served.watch("a", 0, number=2)
    served.watches.cancel(served.channel, WatchCancel(1))
    served.apply(Put("a", 1))
    assert [response.watch for response in served.channel.sent] == [2]
    served.watches.on_closed(served.channel)
    served.apply(Put("a", 2))

    assert len(served.channel.sent) == 1


def test_watches_go_on_after_a_snapshot() -> None:
    """A member that was behind sends the changes that it skipped, once."""
    ahead = Served(Put("a", 1), Put("a", 2), Put("a", 3))
    served = Served(Put("a", 1))
    served.watch("a", 0)
    served.machine.restore(ahead.machine.snapshot())
    served.watches.on_restore()
    served.sync()
    served.apply(Put("a", 4))

    assert served.seen() == [("put", "a", 3), ("put", "a", 4), ("put", "a", 5)]
