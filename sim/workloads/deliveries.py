"""Records silence: the time in which a node waits in vain for a job, an admission or a configuration.

No request fails if a leader merely sends nothing, so `client_failures` cannot see this. All times are true
times, because the leader's clock may be the very reason for the silence.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, NamedTuple

from sim.trace.records import DeliveryOverdue

if TYPE_CHECKING:
    from sim.world import World


class _Wait(NamedTuple):
    """When a delivery was due, and how much later it arrived."""

    due_ns: int
    delay_ns: int


class Deliveries:
    """Writes a `DeliveryOverdue` for each delivery that `node` awaited for longer than the client timeout.

    Deliveries are normally `interval_ns` apart. A delay of up to `steady_delay_ns` is not silence if the
    delivery before or after it was as late, since they then keep coming at a slower pace.
    """

    def __init__(self, world: World, node: str, interval_ns: int, steady_delay_ns: int = 0) -> None:
        self.interval_ns = interval_ns
        self._world = world
        self._node = node
        self._timeout_ns = world.scenario.client_timeout_ns
        self._steady_delay_ns = steady_delay_ns
        self._due_ns: int | None = None
        self._waits: list[_Wait] = []
        world.deliveries[node] = self
        world.finalizers.append(self._record_silences)

    def expect(self, due_ns: int) -> None:
        """Begin to wait for a delivery, unless one is awaited already."""
        if self._due_ns is None:
            self._due_ns = due_ns

    def end_wait(self) -> None:
        """Stop waiting, and expect nothing further."""
        if self._due_ns is not None:
            self._waits.append(_Wait(self._due_ns, max(0, self._world.now - self._due_ns)))
            self._due_ns = None

    def expect_next(self) -> None:
        """Stop waiting, and expect the next delivery one interval from now."""
        self.end_wait()
        self.expect(self._world.now + self.interval_ns)

    def is_overdue(self) -> bool:
        """Return whether the present wait is silence, or may be about to add to the downtime.

        As with a request, it may be about to once a tenth of the timeout has passed.
        """
        if self._due_ns is None:
            return False
        delay_ns = self._discount_pace(self._world.now - self._due_ns, self._waits[-1:])
        if self._due_ns < self._world.scenario.duration_ns:
            return 10 * delay_ns > self._timeout_ns
        return delay_ns > self._timeout_ns

    def _discount_pace(self, delay_ns: int, neighbours: Iterable[_Wait]) -> int:
        """Return the part of a delay that a steady pace does not explain."""
        if delay_ns > self._steady_delay_ns:
            return delay_ns
        steady_ns = [wait.delay_ns for wait in neighbours if wait.delay_ns <= self._steady_delay_ns]
        return delay_ns - max(steady_ns, default=0)

    def _record_silences(self) -> None:
        self.end_wait()
        for index, (due_ns, delay_ns) in enumerate(self._waits):
            neighbours = self._waits[max(0, index - 1) : index] + self._waits[index + 1 : index + 2]
            if self._discount_pace(delay_ns, neighbours) > self._timeout_ns:
                record = DeliveryOverdue(self._world.now, self._node, due_ns, due_ns + delay_ns)
                self._world.trace.add_observation(record)
