"""A server's log, epochs and data tree, and what of them survives a restart."""

import pytest

from protocols.testing import Noted, RecordingHost, Saved
from protocols.zookeeper.history import History, ZooKeeperStorage
from tests.support.zab import A1, A2, A3, B0, B1, B2, disk, entries, entry, snapshot


class Server:
    """A `History`, with the host that records its effects and the results of what it has applied."""

    def __init__(self, storage: ZooKeeperStorage) -> None:
        self.disk = storage
        self.host = RecordingHost("n1")
        self.results: list[tuple[int, object]] = []
        self.history = History(
            self.host, storage.copy(), lambda txn, outcome: self.results.append((txn.zxid, outcome.value))
        )

    def restart(self) -> Server:
        """Return a new server that starts from what this one has saved."""
        for effect in self.host.take():
            if isinstance(effect, Saved):
                self.disk.apply(effect.record)
        return Server(self.disk)

    @property
    def applied(self) -> list[int]:
        return list(self.history.tree.sessions)

    @property
    def notes(self) -> list[Noted]:
        return [effect for effect in self.host.effects if isinstance(effect, Noted)]


# The log ----------------------------------------------------------------------------------------


def test_a_new_server_has_no_epoch_and_no_transactions() -> None:
    history = Server(ZooKeeperStorage()).history

    assert (history.accepted_epoch, history.current_epoch) == (0, 0)
    assert (history.log.first_index, history.log.last_index, history.log.last_zxid) == (1, 0, 0)
    assert (history.committed, history.committed_zxid) == (0, 0)


def test_log_indexes_continue_after_the_snapshot() -> None:
    log = disk(A3, B1, B2, after=snapshot(A1, A2)).log

    assert (log.first_index, log.last_index, log.last_zxid) == (3, 5, B2)
    assert log.entry(3) == entry(A3)
    assert log.slice(3, 4) == entries(A3, B1)
    assert [log.zxid_at(index) for index in (2, 3, 4, 5)] == [A2, A3, B1, B2]


@pytest.mark.parametrize(("zxid", "index"), [(A2, 2), (A3, 3), (B0, 3), (B1, 4), (B2, 4)])
def test_a_zxid_maps_to_the_newest_transaction_that_is_not_after_it(zxid: int, index: int) -> None:
    assert disk(A3, B1, after=snapshot(A1, A2)).log.index_up_to(zxid) == index


def test_a_running_server_changes_its_disk_only_through_saved_records() -> None:
    server = Server(disk(A1))

    server.history.append(entries(A2))

    assert server.disk.log.last_zxid == A1


# Changes, which must survive a restart ----------------------------------------------------------


def test_the_accepted_epoch_and_the_current_epoch_are_saved_separately() -> None:
    server = Server(disk())

    server.history.enter(2)
    server.history.accept(3)

    for history in (server.history, server.restart().history):
        assert (history.current_epoch, history.accepted_epoch) == (2, 3)


def test_appended_transactions_are_saved_and_reported_to_the_invariants() -> None:
    """The note "appended" also has the index and epoch of the entry before them, to check log matching."""
    server = Server(disk(A1, A2))

    server.history.append(entries(B1, B2))

    assert server.notes == [Noted("appended", (2, 1, entries(B1, B2)))]
    for history in (server.history, server.restart().history):
        assert history.log.slice(1, 4) == entries(A1, A2, B1, B2)


@pytest.mark.parametrize(("last_kept", "index"), [(A2, 3), (A3, 4), (B0, 4)])
def test_truncation_removes_the_later_transactions_from_memory_and_disk(last_kept: int, index: int) -> None:
    server = Server(disk(A3, B1, after=snapshot(A1, A2)))

    server.history.truncate_after(last_kept)

    assert server.notes == [Noted("truncated", (index,))]
    assert server.applied == [A1, A2]
    for history in (server.history, server.restart().history):
        assert history.log.last_index == index - 1


def test_an_empty_append_or_truncation_costs_no_disk_write() -> None:
    server = Server(disk(A1))

    server.history.append(())
    server.history.truncate_after(A1)

    assert server.host.effects == []


@pytest.mark.parametrize("removed", [(A3,), (A3, B1)], ids=["one", "two"])
def test_truncating_applied_transactions_rebuilds_the_tree_without_them(removed: tuple[int, ...]) -> None:
    """This happens only if the leader's disk has lost writes that it had acknowledged."""
    server = Server(disk())
    server.history.restore(snapshot(A1))
    server.history.append(entries(A2, *removed))
    server.history.commit(server.history.log.last_index, epoch=2)
    server.results.clear()

    server.history.truncate_after(A2)

    assert server.applied == [A1, A2]
    assert server.history.committed == 2
    assert server.results == [], "rebuilding must not notify clients again"


def test_a_snapshot_replaces_the_log_and_the_tree() -> None:
    server = Server(disk(A1, A2, A3))
    server.history.commit(3, epoch=1)
    server.host.take()

    server.history.restore(snapshot(A1, B1))

    assert server.notes == [Noted("restored", (2, 2))]
    for each in (server, server.restart()):
        assert each.applied == [A1, B1]
        assert (each.history.log.last_index, each.history.log.last_zxid) == (2, B1)
        assert (each.history.committed, each.history.committed_zxid) == (2, B1)


# Committing -------------------------------------------------------------------------------------


def test_a_restarted_server_applies_its_snapshot_but_not_its_log() -> None:
    """The log may end with transactions that were never committed."""
    server = Server(disk(A2, A3, after=snapshot(A1)))

    assert server.applied == [A1]
    assert server.history.committed_zxid == A1


def test_committed_transactions_are_applied_in_order_and_exactly_once() -> None:
    """Each transaction opens a session, so its result is its own zxid."""
    server = Server(disk(A1, A2, A3, B1))

    for index in (2, 2, 3):
        server.history.commit(index, epoch=2)

    assert server.results == [(A1, A1), (A2, A2), (A3, A3)]
    assert server.notes == [
        Noted("committed", (2, 2)),
        Noted("applied", (1, entries(A1, A2))),
        Noted("committed", (2, 2)),
        Noted("committed", (3, 2)),
        Noted("applied", (3, entries(A3))),
    ]


def test_the_committed_zxid_advances_with_each_transaction_of_a_batch() -> None:
    """The service puts this zxid into the replies and watch events that it sends for the transaction."""
    seen = []
    history = History(RecordingHost("n1"), disk(A1, A2), lambda *_: seen.append(history.committed_zxid))

    history.commit(2, epoch=1)

    assert seen == [A1, A2]
