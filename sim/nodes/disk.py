"""A node's disk: an ordered log of records with group commit.

A record is durable once an fsync that started after its write has completed. Records saved during an fsync
are batched into the next one, as in real write-ahead logs.
"""

from collections.abc import Callable
from typing import Any

from protocols.api import Storage, WipeableStorage
from sim.kernel.kernel import Kernel
from sim.rng.distributions import Constant, Distribution
from sim.rng.sampling import Sampler
from sim.rng.streams import Seed

_ZERO = Constant(0)


class DiskFull(Exception):
    """A write failed because the disk is full. The process then crashes, as etcd does."""


class Disk:
    """The durable state of a node, and its pending writes."""

    __slots__ = (
        "_block", "_fsync", "_generation", "_interrupted", "_kernel", "_lied", "_next", "_on_write",
        "_once_ns", "_stalls", "_syncing", "_write", "blocked", "corrupt", "durable", "flawless", "fsyncs",
        "full", "image", "instant", "lying",
    )  # fmt: skip

    def __init__(self, kernel: Kernel, image: Storage) -> None:
        """Create a disk that holds `image` and has no latency."""
        self._kernel = kernel
        self.image = image
        self.durable: Callable[[int], None] = _ignore  # called with the number of records that became durable
        self.blocked: Callable[[bool], None] = _ignore  # called when a stall holds an fsync, or lets it go
        self._syncing: list[object] = []  # the records of the current fsync
        self._next: list[object] = []  # the records of the next fsync
        self.fsyncs = 0  # completed fsyncs
        self.full = self.lying = self.corrupt = False
        self._stalls = 0  # active stalls
        self._once_ns = 0  # the duration of the next fsync, if it is not drawn
        self._lied: list[object] = []
        self._interrupted = False  # the current fsync is waiting for a stall to end
        self._generation = 0
        self._block: list[int] = []
        self._on_write: Callable[[], None] | None = None  # see `watch`
        self.instant = self.flawless = True

    def set_speed(self, write: Distribution, fsync: Distribution, seed: Seed, stream: str) -> None:
        """Draw the latencies of writes and fsyncs from these distributions from now on."""
        self._write = None if write == _ZERO else Sampler(write, seed.key(f"{stream} disk write"))
        self._fsync = Sampler(fsync, seed.key(f"{stream} disk fsync"))
        self._block = []
        self.instant = write == fsync == _ZERO
        self.assess()

    def assess(self) -> None:
        """Update `flawless`, which enables the fast path: no latency, no fault and no pending fsync."""
        troubled = self._stalls or self._once_ns or self.full or self.lying or self._syncing
        self.flawless = self.instant and not troubled

    @property
    def unsynced(self) -> list[Any]:
        """The records that a crash would lose."""
        return self._syncing + self._next

    def save(self, record: object) -> bool:
        """Write `record`, and return whether it is already durable. Raise DiskFull if the disk is full."""
        if self.flawless:
            self.fsyncs += 1
            self.image.apply(record)
            return True
        self.write(record)
        return False

    def write(self, record: object) -> None:
        """Write `record` on the slow path. `durable` is called when its fsync completes."""
        if self.full:
            raise DiskFull
        if self._on_write is not None:
            self._on_write()
            self._on_write = None
        if self._syncing:
            self._next.append(record)
        else:
            self._sync([record])

    def watch(self, on_write: Callable[[], None]) -> None:
        """Make a call when a write next waits for the disk, which may be now. It replaces an earlier one."""
        if self._syncing:
            on_write()
        else:
            self._on_write = on_write

    def _sync(self, records: list[object]) -> None:
        self._syncing = records
        kernel = self._kernel
        time_ns = kernel.now
        if self._once_ns:
            time_ns = time_ns + self._once_ns
            self._once_ns = 0
        elif not self.instant:
            time_ns += (self._block or self._draw()).pop()
        kernel.call_at(time_ns, self._on_synced, self._generation)

    def _draw(self) -> list[int]:
        durations = self._fsync.array()
        block: list[int] = (durations if self._write is None else durations + self._write.array()).tolist()
        self._block = block
        return block

    def _on_synced(self, generation: int) -> None:
        if generation != self._generation:
            return
        if self._stalls:
            self._interrupted = True
            self.blocked(True)
            return
        records = self._syncing
        self.fsyncs += 1
        if self.lying:
            self._lied.extend(records)
        else:
            for record in records:
                self.image.apply(record)
        if self._next:
            self._sync(self._next)
            self._next = []
        else:
            self._syncing = []
            if self.instant:
                self.assess()
        self.durable(len(records))

    def slow_down_once(self, duration_ns: int) -> None:
        """Make the next fsync take this long."""
        self._once_ns = duration_ns
        self.assess()

    def stall(self) -> None:
        """Block fsyncs until the matching `release`. Stalls may overlap."""
        self._stalls += 1
        self.assess()

    def release(self) -> None:
        """End one stall."""
        self._stalls -= 1
        if not self._stalls and self._interrupted:
            self._interrupted = False
            self.blocked(False)
            self._on_synced(self._generation)
        self.assess()

    def stop_lying(self) -> None:
        """Stop lying about fsyncs, and persist the records that were falsely reported as durable."""
        self.lying = False
        for record in self._lied:
            self.image.apply(record)
        self._lied.clear()
        self.assess()

    def crash(self, survivors: int = 0) -> int:
        """Discard the unsynced records, except for the first `survivors`.

        Returns:
            The number of lost records that the disk had reported as durable.
        """
        for record in self.unsynced[:survivors]:
            if not self._lied:
                self.image.apply(record)
        self._syncing = []
        self._next = []
        self._interrupted = False
        self._generation += 1
        self.durable = _ignore
        exposed = len(self._lied)
        self._lied.clear()
        self.assess()
        return exposed

    def erase(self, create: Callable[[], Storage]) -> None:
        """Replace the disk by an empty one, while no process runs. `create` returns a role's first image."""
        self.image = self.image.wiped() if isinstance(self.image, WipeableStorage) else create()


def _ignore(count: int) -> None:
    """Do nothing. This is the default of the callbacks, and `durable` while no process runs."""
