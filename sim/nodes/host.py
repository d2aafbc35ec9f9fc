"""The `Host` through which a process acts on its simulated machine."""

from __future__ import annotations

from collections.abc import Callable
from math import isfinite
from numbers import Real
from typing import TYPE_CHECKING

from protocols.api import NOTES
from protocols.api.host import make_instance_id
from protocols.common.callbacks import check_timer
from sim.kernel.recorder import bind_listeners
from sim.nodes.clock import NodeTimer
from sim.nodes.disk import DiskFull
from sim.nodes.handlers import unknown_note
from sim.trace.records import Measured, WaitBegan

if TYPE_CHECKING:
    from sim.nodes.node import Node, Outbox
    from sim.rng.streams import Stream


class NodeHost:
    """The `protocols.api.Host` of one incarnation of a process.

    It makes a save a barrier: while a record is on its way to the disk, messages wait in an outbox. A vote
    therefore never leaves before it is durable.
    """

    __slots__ = (
        "_disk", "_later", "_listeners", "_node", "_saving", "_synced", "_timers",
        "_waiting", "id", "instance_id", "now", "outbox", "random", "tcp", "wall",
    )  # fmt: skip

    def __init__(self, node: Node, random: Stream) -> None:
        self.id = node.name
        self.instance_id = make_instance_id(node.incarnation)
        self.random = random
        self.now = node.clock.now
        self.wall = node.clock.wall
        self.tcp = node.tcp
        self._node = node
        self._disk = node.disk
        # Fetched as late as possible, so that most listeners have already subscribed.
        self._listeners = node.trace.of_node(node.name)
        self._saving = self._listeners["saving"]
        self._synced = self._listeners["saved"]
        self._timers: dict[str, NodeTimer] = {}
        # Messages that wait for the current fsync and for the next one. None if there is no such fsync.
        self._waiting: Outbox | None = None
        self._later: Outbox | None = None
        self.outbox: Outbox | None = None  # whichever of the two receives new messages
        node.disk.durable = self._on_durable

    def send(self, to: str, message: object) -> None:
        """Send once everything saved before is durable."""
        if self.outbox is None or getattr(message, "overtakes_saves", False):
            self._node.routes[to](message)
        else:
            self.outbox.append((to, message))

    def save(self, record: object) -> None:
        """Write a record to the disk. Later messages wait until it is durable."""
        for listener in self._saving:
            listener(self.id, record)
        disk = self._disk
        if disk.flawless:  # the record is durable at once
            disk.save(record)
            for listener in self._synced:
                listener(self.id, 1)
            return
        # A record that misses the running fsync waits for the next, and so do the messages after it:
        #
        #     send a   save   send b   save   send c
        #
        # Here a leaves at once, b after the first fsync (`_waiting`), and c after the second (`_later`).
        if self._waiting is None:
            self.outbox = self._waiting = []
        elif self._later is None:
            self.outbox = self._later = []
        try:
            disk.write(record)
        except DiskFull:
            self._node.crash_after_step("disk full")

    def _on_durable(self, count: int) -> None:
        outbox = self._waiting
        self._waiting = self._later
        self._later = None
        if self._waiting is None:
            self.outbox = None
        for listener in self._synced:
            listener(self.id, count)
        for to, message in outbox or ():
            if isinstance(to, str):
                self._node.transmit(to, message)
            else:
                to(message)

    def timer(self, name: str, callback: Callable[[], None]) -> NodeTimer:
        """Return the timer with this name. An existing timer keeps its callback."""
        timer = self._timers.get(name)
        if timer is None:
            timer = self._timers[name] = self._node.timer(name, callback)
        check_timer(name, callback, timer.callback)
        return timer

    def exit(self, reason: str) -> None:
        """End the process when its current handler returns."""
        self._node.exit(reason)

    def lead(self, term: int | None = None) -> None:
        """Record that the process considers itself leader."""
        self._node.start_leading(term)

    def follow(self, reason: str) -> None:
        """Record that the process has stopped leading."""
        if reason in ("crashed", "end"):  # the simulator's own words for a dead process, and the end of a run
            reason = f'"{reason}"'
        self._node.stop_leading(reason)

    def release(self, reason: str = "released") -> None:
        """Record that the process has given up its lock on purpose."""
        self._node.stop_leading(reason, released=True)

    def note(self, kind: str, *values: object) -> None:
        """Call the listeners to `kind`."""
        if kind not in NOTES:
            raise unknown_note(kind)
        for listener in self._listeners[kind]:
            listener(self.id, *values)

    def noter(self, kind: str) -> Callable[..., None]:
        """Return a function that calls the listeners to `kind`, including those added later."""
        if kind not in NOTES:
            raise unknown_note(kind)
        return bind_listeners(self.id, kind, self._listeners[kind])

    def measure(self, name: str, value: float) -> None:
        """Record a value of the protocol's own."""
        is_finite_number = isinstance(value, Real) and isfinite(value)
        if not isinstance(name, str) or not is_finite_number:
            raise ValueError(f"measure({name!r}, {value!r}): expected a name and a finite number")
        self._node.trace.add_observation(Measured(self._node.now, self.id, name, float(value)))

    def narrate(self, sentence: str, /, **values: object) -> None:
        """Record a wait, and call the listeners to all steps. There are none unless the trace is full."""
        lasts_ns = values.get("lasts_ns")
        if isinstance(lasts_ns, int) and len(values) == 1 and "{lasts_ns}" in sentence:
            self._node.trace.add_observation(WaitBegan(self._node.now, self.id, sentence, lasts_ns))
        for listener in self._listeners["narrated"]:
            listener(self.id, sentence, values)
