"""Sends, drops and delivers the messages of one directed link.

`Link.send` hands a message to a `Lane`, which draws its latency. The message then waits in SimPy's queue,
until `Arrival.deliver` passes it to the target node. A link has one lane for its normal state, and one for
each fault that degrades it.

A message can be dropped in three places:

- `Link.send`, while a partition cuts the link. The trace calls this "cut". (A cut in the mode "hold"
  keeps its messages instead, and sends them when it heals.)
- `Lane.send`, if the latency that it draws is `LOST`. This is packet loss, or "lost".
- At the target, if its process is "down", or has no handler for the message, which is then "ignored".
  The node decides that in `Node.receive`.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Literal, Protocol

from protocols.api import Process, label_of
from sim.kernel.recorder import Trace, code_of, codec_of, plain_fields
from sim.network.contact import Contact
from sim.network.latency import LOST, Block, LatencyDraws
from sim.network.spec import LinkSpec
from sim.rng.sampling import Sampler
from sim.rng.streams import Seed
from sim.trace.client_stats import Costs
from sim.trace.records import Message, MessageOutcome, kind_of

DEFAULT_SIZE_BYTES = 100
"""The size of a message that has no `size_bytes` attribute."""

Mode = Literal["drop", "hold"]
Parcel = tuple[object, int]
"""A message on its way, and the time at which it was sent."""


# The sending end --------------------------------------------------------------------------------


class Link:
    """A directed link between two nodes.

    Several faults can act on it at once. Each passes a `token`, with which it later undoes only its own part.
    """

    def __init__(
        self, name: str, spec: LinkSpec, seed: Seed, arrival: Arrival, first: Block | None = None
    ) -> None:
        self.name = name
        self.contact = arrival.contact
        self._seed = seed
        self._arrival = arrival
        self._queue = TransmitQueue(arrival.kernel.start_ns)
        self._normal = Lane(spec, seed, name, arrival, self._queue, first)
        self._lanes: dict[object, Lane] = {}  # degradations by token, the newest last
        self._cuts: dict[object, Mode] = {}
        self._held: list[object] = []

    def send(self, message: object) -> None:
        """Send a message over the link in its current state."""
        lane = self._lane_of(message) if self._lanes else self._normal
        if not self._cuts:
            lane.send(message)
        elif "drop" in self._cuts.values():
            lane.draw_delays()  # so that later messages get the same latencies as without the partition
            self._arrival.lose(message, "cut")
        else:
            self._held.append(message)

    def _lane_of(self, message: object) -> Lane:
        """Return the lane of the newest degradation that applies to the message, or the normal lane."""
        for lane in reversed(self._lanes.values()):
            if lane.spec.only is None or lane.spec.only == kind_of(type(unwrap(message))):
                return lane
        return self._normal

    @property
    def is_cut(self) -> bool:
        """True while the link delivers nothing: a fault cuts it, or it loses every message."""
        if self._cuts:
            return True
        for lane in reversed(self._lanes.values()):
            # A lane that loses all messages of one class leaves the answer to the lanes below it.
            if lane.spec.only is None or lane.spec.loss.fraction < 1:
                return lane.spec.loss.fraction == 1
        return self._normal.spec.loss.fraction == 1

    def cut(self, token: object, mode: Mode) -> None:
        """Add a cut."""
        self._cuts[token] = mode

    def heal(self, token: object) -> None:
        """Remove the cut of `token`. If it was the last one, send the held messages."""
        if self._cuts.pop(token, None) is not None and not self._cuts:
            held = self._held
            self._held = []
            for message in held:
                self.send(message)

    def degrade(self, token: object, spec: LinkSpec, stream: str) -> None:
        """Send according to `spec` from now on, with separate random streams."""
        self._lanes[token] = Lane(spec, self._seed, f"{self.name} {stream}", self._arrival, self._queue)

    def restore(self, token: object) -> int:
        """Undo the degradation of `token`; return how many messages were sent under it."""
        lane = self._lanes.pop(token, None)
        return 0 if lane is None else lane.draws.used

    @property
    def sent(self) -> int:
        """Number of messages sent over the link, lost ones included."""
        return self._normal.draws.used + sum(lane.draws.used for lane in self._lanes.values())


class Lane:
    """Delays, loses and duplicates messages as one `LinkSpec` says.

    Each effect has a random stream of its own, so switching one on does not change the others.
    """

    def __init__(
        self,
        spec: LinkSpec,
        seed: Seed,
        name: str,
        arrival: Arrival,
        queue: TransmitQueue,
        first: Block | None = None,
    ) -> None:
        self.spec = spec
        self.draws = LatencyDraws(spec, seed, name, first)
        self._arrival = arrival
        self._queue = queue
        if spec.reorder:
            self._reorders = seed.stream(f"link {name} reorder")
            self._reorder_delays = Sampler(spec.reorder_by, seed.key(f"link {name} reorder by"))
        if spec.duplicate:
            self._duplicates = seed.stream(f"link {name} duplicate")
            lossless = LinkSpec(latency=spec.latency, extra_latency=spec.extra_latency)
            self._copy_draws = LatencyDraws(lossless, seed, f"{name} copy")

    def send(self, message: object) -> None:
        """Schedule the delivery of a message and of any duplicate, or lose it."""
        kernel = self._arrival.kernel
        now_ns = kernel.now
        departure_ns = now_ns
        if self.spec.bytes_per_second is not None:
            departure_ns += self._queue.delay(now_ns, message, self.spec.bytes_per_second)

        delays = self.draw_delays()
        if not delays:
            self._arrival.lose(message, "lost")
        for delay_ns in delays:
            arrival_ns = self._queue.in_order(departure_ns + delay_ns, self.spec.fifo)
            kernel.call_at(arrival_ns, self._arrival.deliver, (message, now_ns))

    def draw_delays(self) -> list[int]:
        """Return a delay for each copy of the next message: one, two for a duplicate, or none for a loss."""
        spec = self.spec
        latency_ns = self.draws.draw()
        delays = [latency_ns]
        if spec.reorder and self._reorders.chance(spec.reorder):
            delays[0] += self._reorder_delays.draw()
        if spec.duplicate and self._duplicates.chance(spec.duplicate):
            delays.append(self._copy_draws.draw())
        # A lost message takes all its draws too, so that a loss does not shift those of later messages.
        if latency_ns == LOST:
            return []
        return delays


class TransmitQueue:
    """The bandwidth and FIFO state of a link, shared by all its lanes."""

    def __init__(self, start_ns: int) -> None:
        self._free_at = start_ns
        self._last_arrival = start_ns

    def delay(self, now: int, message: object, bytes_per_second: int) -> int:
        """Return the queueing delay plus the transmission time of a message, in nanoseconds."""
        start = max(now, self._free_at)
        self._free_at = start + size_of(message) * 1_000_000_000 // bytes_per_second
        return self._free_at - now

    def in_order(self, arrival_ns: int, fifo: bool) -> int:
        """Return the arrival time, delayed if `fifo` forbids overtaking an earlier message.

        >>> queue = TransmitQueue(start_ns=0)
        >>> queue.in_order(50, fifo=True), queue.in_order(30, fifo=True), queue.in_order(30, fifo=False)
        (50, 51, 30)
        """
        if arrival_ns > self._last_arrival:
            self._last_arrival = arrival_ns
        elif fifo:
            self._last_arrival = arrival_ns = self._last_arrival + 1
        return arrival_ns


# The receiving end ------------------------------------------------------------------------------


class Arrival:
    """The receiving end of a link, which delivers or loses a message and records the outcome.

    `on_delay` is called with the delay of each delivered message.
    """

    def __init__(
        self,
        trace: Trace,
        source: str,
        target: Receiver,
        costs: Costs,
        contact: Contact,
        on_delay: Callable[[int], None] | None = None,
    ) -> None:
        self.kernel = trace.kernel
        self.contact = contact
        self._trace = trace
        self._source = source
        self._target = target
        self._costs = costs
        self._code = code_of(f"{source}>{target.name}")
        self._counts_bytes = trace.digest is not None and costs.weigh
        self._announces = bool(trace.listeners.get("received"))
        self._is_observed = self._counts_bytes or self._announces or trace.level == "full"
        self._on_delay = on_delay

    def deliver(self, parcel: Parcel) -> None:
        """Record that a message has arrived, and pass it to the target."""
        message, sent_ns = parcel
        now_ns = self.kernel.now
        if self._is_observed:
            self._observe(message, sent_ns)
        if self._on_delay is not None:
            self._on_delay(now_ns - sent_ns)
        if self._trace.digest is not None:
            cls: type = type(message)
            encode = codec_of(cls)
            self._trace.digest.add(encode(now_ns, self._code, message))
        if getattr(message, "is_contact", True):
            self.contact.note_arrival(sent_ns, now_ns)
        self._target.receive(self._source, message)

    def _observe(self, message: object, sent_ns: int) -> None:
        if self._announces and self._target.process is not None:
            self._trace.emit("received", self._target.name, unwrap(message))
        self._record(message, sent_ns, self._target.reception(type(message)))

    def lose(self, message: object, outcome: MessageOutcome) -> None:
        """Record that a message that is sent now will not arrive."""
        self._record(message, self.kernel.now, outcome)
        if self._trace.digest is not None:
            self._trace.digest.add((self.kernel.now, self._code, code_of(outcome)))

    def _record(self, message: object, sent_ns: int, outcome: MessageOutcome) -> None:
        if self._counts_bytes:
            self._costs.bytes += size_of(message)
        if self.kernel.now >= self._trace.messages_from_ns:
            shown = unwrap(message)
            record = Message(
                self.kernel.now,
                sent_ns,
                self._source,
                self._target.name,
                type(shown).__name__,
                outcome,
                plain_fields(shown),
                label_of(shown),
            )
            self._trace.detail(record)


class Receiver(Protocol):
    """The interface of a node that the network uses."""

    name: str

    @property
    def process(self) -> Process | None:
        """The node's process, or None while it is down."""

    def receive(self, source: str, message: object) -> None:
        """Handle a message."""

    def reception(self, cls: type) -> MessageOutcome:
        """Return the trace outcome of a message of class `cls` that arrives now."""


def unwrap(message: object) -> Any:
    """Return the payload of a TCP segment, or the message itself."""
    return getattr(message, "carried", message)


def size_of(message: object) -> int:
    """Return the estimated size of a message in bytes."""
    return getattr(message, "size_bytes", DEFAULT_SIZE_BYTES)
