"""A server's epochs and transaction log, in memory and on disk.

Source: "Zab: High-performance broadcast for primary-backup systems", Junqueira, Reed and Serafini, DSN 2011,
§IV (f.a, f.e, h_f); ZooKeeper's files acceptedEpoch, currentEpoch, log and snapshot.
"""

from bisect import bisect_right
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from operator import attrgetter
from typing import Any

from protocols.api import Entry, Host, record
from protocols.zookeeper.messages import Txn, epoch_of
from protocols.zookeeper.tree import DataTree, TransactionResult


@dataclass(slots=True, eq=False)
class TxnLog:
    """The transaction log after the snapshot, in zxid order. It implements `protocols.api.ReplicatedLog`."""

    entries: list[Entry] = field(default_factory=list)
    base_index: int = 0  # the last index that the snapshot covers
    base_zxid: int = 0

    @property
    def first_index(self) -> int:
        """Index of the oldest transaction in the log."""
        return self.base_index + 1

    @property
    def last_index(self) -> int:
        """Index of the newest transaction, or of the snapshot."""
        return self.base_index + len(self.entries)

    @property
    def last_zxid(self) -> int:
        """The zxid of the newest transaction, or of the snapshot."""
        return self.entries[-1].command.zxid if self.entries else self.base_zxid

    def entry(self, index: int) -> Entry:
        """Return the entry at `index`, first_index <= index <= last_index."""
        return self.entries[index - self.base_index - 1]

    def slice(self, first_index: int, last_index: int) -> tuple[Entry, ...]:
        """Return the entries from first to last, both included."""
        return tuple(self.entries[first_index - self.base_index - 1 : last_index - self.base_index])

    def index_up_to(self, zxid: int) -> int:
        """Return the index of the newest transaction whose zxid is at most `zxid`."""
        return self.base_index + bisect_right(self.entries, zxid, key=attrgetter("command.zxid"))

    def zxid_at(self, index: int) -> int:
        """Return the zxid at `index`, base_index <= index <= last_index."""
        return self.base_zxid if index == self.base_index else self.entry(index).command.zxid

    def append(self, entries: Sequence[Entry]) -> None:
        """Add transactions at the end."""
        self.entries += entries

    def truncate_from(self, index: int) -> None:
        """Remove the transaction at `index`, and all that follow it."""
        del self.entries[index - self.base_index - 1 :]

    def reset(self, index: int, zxid: int) -> None:
        """Empty the log, because a snapshot now covers everything up to `index` and `zxid`."""
        self.entries.clear()
        self.base_index = index
        self.base_zxid = zxid

    def copy(self) -> TxnLog:
        """Return an independent copy. The entries are shared: they never change."""
        return replace(self, entries=self.entries.copy())


# On disk ----------------------------------------------------------------------------------------


@record
class AcceptedEpoch:
    """The promise to follow no leader of an older epoch (file acceptedEpoch)."""

    epoch: int


@record
class CurrentEpoch:
    """The epoch of the last leader that this server synchronised with (file currentEpoch)."""

    epoch: int


@record
class Logged:
    """Transactions were added at the end of the log."""

    entries: tuple[Entry, ...]


@record
class Truncated:
    """The transaction at `from_index`, and all that follow it, were removed."""

    from_index: int


@record
class SnapshotReceived:
    """A leader's snapshot, which replaces the whole log. Its last transaction is `zxid`, at `index`."""

    index: int
    zxid: int
    state: Any


@dataclass(slots=True, eq=False)
class ZooKeeperStorage:
    """A server's durable state: two epochs, a log and a snapshot; implements `protocols.api.Storage`."""

    accepted_epoch: int = 0
    current_epoch: int = 0
    log: TxnLog = field(default_factory=TxnLog)
    snapshot: SnapshotReceived | None = None

    def apply(self, record: Logged | Truncated | SnapshotReceived | AcceptedEpoch | CurrentEpoch) -> None:
        """Apply one saved record."""
        match record:
            case Logged():
                self.log.append(record.entries)
            case Truncated():
                self.log.truncate_from(record.from_index)
            case SnapshotReceived():
                self.snapshot = record
                self.log.reset(record.index, record.zxid)
            case AcceptedEpoch():
                self.accepted_epoch = record.epoch
            case CurrentEpoch():
                self.current_epoch = record.epoch

    def copy(self) -> ZooKeeperStorage:
        """Return an independent copy."""
        return replace(self, log=self.log.copy())


# In memory --------------------------------------------------------------------------------------


class History:
    """The epochs, the log and the data tree of a running server, initialised from its disk.

    Every change to the epochs or the log is also saved. The commit index is not, so a restarted server
    applies its log only once a leader is established. `applied` is called for each transaction that commits.
    """

    def __init__(
        self, host: Host, storage: ZooKeeperStorage, applied: Callable[[Txn, TransactionResult], None]
    ) -> None:
        self._host = host
        self._applied = applied
        self.accepted_epoch = storage.accepted_epoch
        self.current_epoch = storage.current_epoch
        self.log = storage.log
        self._snapshot = storage.snapshot
        self._rebuild(self.log.base_index)

    def _rebuild(self, index: int) -> None:
        """Rebuild the tree from the snapshot and the log up to `index`."""
        self.tree = DataTree()
        if self._snapshot is not None:
            self.tree.restore(self._snapshot.state)
        for entry in self.log.slice(self.log.first_index, index):
            self.tree.apply(entry.command)
        self.committed = index

    def report(self) -> None:
        """Report the snapshot that was recovered from disk, so that the invariants know what it covers."""
        if self._snapshot is not None:
            self._host.note("restored", self._snapshot.index, epoch_of(self._snapshot.zxid))

    @property
    def committed_zxid(self) -> int:
        """The zxid of the last applied transaction."""
        return self.log.zxid_at(self.committed)

    def accept(self, epoch: int) -> None:
        """Promise to follow no leader of an older epoch (Zab, discovery: f.a)."""
        self.accepted_epoch = epoch
        self._host.save(AcceptedEpoch(epoch))

    def enter(self, epoch: int) -> None:
        """Record that the log now matches that of this epoch's leader (Zab, synchronisation: f.e)."""
        self.current_epoch = epoch
        self._host.save(CurrentEpoch(epoch))

    def append(self, entries: tuple[Entry, ...]) -> None:
        """Append transactions. They become durable before any later message is sent."""
        if not entries:
            return
        previous_index = self.log.last_index
        previous_epoch = epoch_of(self.log.last_zxid)
        self.log.append(entries)
        self._host.note("appended", previous_index, previous_epoch, entries)
        self._host.save(Logged(entries))

    def truncate_after(self, zxid: int) -> None:
        """Remove all transactions after `zxid`."""
        index = self.log.index_up_to(zxid) + 1
        if index > self.log.last_index:
            return
        self.log.truncate_from(index)
        self._host.note("truncated", index)
        self._host.save(Truncated(index))
        # Applied transactions can be removed only if some server's disk has lost acknowledged writes.
        if self.committed >= index:
            self._rebuild(index - 1)

    def restore(self, snapshot: SnapshotReceived) -> None:
        """Replace the log and the tree with a leader's snapshot."""
        self._snapshot = snapshot
        self.log.reset(snapshot.index, snapshot.zxid)
        self._rebuild(snapshot.index)
        self._host.save(snapshot)
        self._host.note("restored", snapshot.index, epoch_of(snapshot.zxid))

    def commit(self, index: int, epoch: int) -> None:
        """Apply the transactions up to `index`, which a quorum has logged, in order and exactly once."""
        first_index = self.committed + 1
        self._host.note("committed", index, epoch)
        if index < first_index:
            return
        entries = self.log.slice(first_index, index)
        for entry in entries:
            self.committed += 1
            outcome = self.tree.apply(entry.command)
            self._applied(entry.command, outcome)
        self._host.note("applied", first_index, entries)
