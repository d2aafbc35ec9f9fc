"""The configuration of a directed link, as plain data."""

from dataclasses import dataclass

from sim.rng.distributions import Constant, Distribution


@dataclass(frozen=True, slots=True)
class Loss:
    """Packet loss: a `fraction` of the messages, in bursts of mean length `burst` (1: independent).

    Bursts follow Gilbert's two-state model (Bell System Technical Journal 39, 1960), in which the bad state
    loses every message. P(bad -> good) is 1 / `burst`, and P(good -> bad) is chosen so that the mean loss is
    `fraction`.
    """

    fraction: float = 0.0
    burst: float = 1.0


@dataclass(frozen=True, slots=True)
class LinkSpec:
    """How a directed link treats messages."""

    latency: Distribution = Constant(1_000_000)
    loss: Loss = Loss()
    duplicate: float = 0.0  # fraction of messages that arrive twice
    reorder: float = 0.0  # fraction of messages that get an extra delay
    reorder_by: Distribution = Constant(0)  # that extra delay
    fifo: bool = False  # whether messages arrive in the order of sending
    bytes_per_second: int | None = None  # None: without limit
    extra_latency: Distribution | None = None  # added to `latency`: jitter on a measured base
    only: str | None = None  # restricts a degradation to one class of message
    slowed_to: tuple[Distribution, ...] = ()  # the latencies of faults; each applies where it is slower
