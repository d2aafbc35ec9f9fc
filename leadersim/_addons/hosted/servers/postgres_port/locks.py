"""The advisory locks of a server. Source: `LockAcquireExtended` in lock.c, and `ProcSleep` in proc.c."""

from dataclasses import dataclass


@dataclass(eq=False, slots=True)
class LockRequest:
    """One request for a lock. A session that takes a lock twice has two of these."""

    key: tuple[int, int, int, int]  # database, classid, objid and objsubid, as in pg_locks
    shared: bool
    pid: int
    granted: bool = False

    def conflicts(self, other: LockRequest) -> bool:
        """Return whether the two cannot be held together."""
        return self.key == other.key and self.pid != other.pid and not (self.shared and other.shared)


class Locks:
    """All requests. Those that wait and conflict with each other are granted in order."""

    def __init__(self) -> None:
        self.all: list[LockRequest] = []

    def _blockers(self, lock: LockRequest) -> list[LockRequest]:
        place = self.all.index(lock)
        return [
            other
            for at, other in enumerate(self.all)
            if (other.granted or at < place) and lock.conflicts(other)
        ]

    def request(self, lock: LockRequest, wait: bool) -> None:
        """Grant a lock if possible. Otherwise queue it if `wait` is true."""
        own = [held for held in self.all if (held.key, held.pid) == (lock.key, lock.pid)]
        # A holder goes ahead of those that wait for it, or they would be deadlocked.
        behind = (at for at, other in enumerate(self.all) if wait and any(map(other.conflicts, own)))
        self.all.insert(next(behind, len(self.all)), lock)
        lock.granted = any(held.shared == lock.shared for held in own) or not self._blockers(lock)
        if not lock.granted and not wait:
            self.all.remove(lock)

    def release(self, locks: list[LockRequest]) -> None:
        """Remove requests, and grant those that waited for them."""
        self.all = [lock for lock in self.all if lock not in locks]
        for lock in self.all:
            lock.granted = lock.granted or not self._blockers(lock)

    def is_deadlocked(self, pid: int, through_queues: bool) -> bool:
        """Return whether a session waits for itself, by way of holders or also of those ahead in a queue."""
        reached = [pid]
        for waiter in reached:
            for lock in (lock for lock in self.all if lock.pid == waiter and not lock.granted):
                found = [other.pid for other in self._blockers(lock) if other.granted or through_queues]
                if pid in found:
                    return True
                reached += [other for other in found if other not in reached]
        return False
