"""Many deadlines on one timer."""

from __future__ import annotations

from collections.abc import Callable
from heapq import heappop, heappush
from typing import Generic, TypeVar

from protocols.api import Host

T = TypeVar("T")


class TimerQueue(Generic[T]):
    """Calls `callback(item)` at each item's own deadline, using a single timer for all items.

    Items for which `is_needed` returns false are skipped, and the timer is not set for them. Requests that
    are answered in time therefore do not each cost a timer event.
    """

    def __init__(
        self,
        host: Host,
        name: str,
        callback: Callable[[T], None],
        is_needed: Callable[[T], bool] = lambda item: True,
    ) -> None:
        self._host = host
        self._callback = callback
        self._is_needed = is_needed
        self._due: list[tuple[int, int, T]] = []  # a heap, ordered by local time and then by insertion
        self._sequence = 0
        self._timer = host.timer(name, self._fire)

    def add(self, after_ns: int, item: T) -> None:
        """Schedule the callback for `item` after `after_ns` on the local clock."""
        self._sequence += 1
        heappush(self._due, (self._host.now() + after_ns, self._sequence, item))
        if self._due[0][1] == self._sequence:
            self._timer.set(after_ns)

    def cancel_all(self) -> None:
        """Cancel all scheduled callbacks."""
        self._due.clear()
        self._timer.cancel()

    def _fire(self) -> None:
        due, now = self._due, self._host.now()
        while due:
            at, _, item = due[0]
            if not self._is_needed(item):
                heappop(due)
            elif at > now:
                self._timer.set(at - now)
                return
            else:
                heappop(due)
                self._callback(item)
