"""Random faults within the protocol's fault model. Durations scale with its timeouts and failover time."""

import math
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import Any

from protocols.api import Assumptions
from sim.faults import FAULTS, Fault
from sim.rng.streams import Stream
from sim.syntax.quantities import write_duration

Fragment = dict[str, Any]
"""Some keys of a scenario file, such as an entry of `faults:` or a part of one."""

US = 1000
SHORTEST_NS = 2000
"""Pauses are generated only if the protocol tolerates longer ones than this."""
DRIFT_MAX_PPM = 300_000
"""The largest error of a clock's rate that is generated, whatever the protocol tolerates."""
MAX_OCCURRENCES = 300
"""A cap on the expected occurrences of one recurring fault, which leaves steps for the protocol."""


def log_uniform(rng: Stream, low: float, high: float) -> float:
    """Return a log-uniform sample between `low` and `high`: all orders of magnitude are equally likely."""
    return low * math.exp(rng.random() * math.log(high / low))


def us(ns: float) -> str:
    """Format nanoseconds as a scenario duration in whole microseconds, at least one."""
    return write_duration(max(ns, US), "us", US)


def largest_drift_ppm(tolerates: Assumptions, if_unbounded: int) -> int:
    """Return the largest error of a clock's rate to generate within a fault model."""
    return if_unbounded if tolerates.clock_rate_ppm is None else min(DRIFT_MAX_PPM, tolerates.clock_rate_ppm)


@dataclass(frozen=True, slots=True)
class FaultContext:
    """What fault generation needs to know about a test case."""

    timeouts: list[int]  # the protocol's configured durations, in ns
    latency_ns: float
    span_ns: float  # the duration of the phase in which faults begin
    failover_ns: float  # the time to replace a leader
    tolerates: Assumptions  # the fault model, which no fault may exceed
    admin_commands: tuple[str, ...]  # those that the processes handle, such as "transfer service leader"
    victims: tuple[str, ...]  # the only nodes that may crash; empty if any may
    has_service: bool  # whether the contenders are clients of separate servers
    uses_tcp: bool = False  # whether contenders and servers have connections

    @property
    def allows_any_delay(self) -> bool:
        """Whether a fault may hold messages back, because the protocol assumes no bound on their delay."""
        return self.tolerates.delay_ns is None

    def duration(self, rng: Stream) -> str:
        """Return a random fault duration on the scale of the failover time or of one of the timeouts."""
        if rng.chance(0.5):
            return us(self.failover_ns * log_uniform(rng, 0.7, 5))
        return us(rng.choice(self.timeouts) * log_uniform(rng, 0.05, 3))


def random_faults(rng: Stream, context: FaultContext, count: int) -> list[Fragment]:
    """Return `count` faults with random kinds, targets and timing."""
    return [_timing(rng, context) | any_fault(rng, context, rng.choice(TARGETS)) for _ in range(count)]


def any_fault(rng: Stream, context: FaultContext, target: str) -> Fragment:
    """Return a fault of a random kind that the protocol tolerates, without its timing."""
    return rng.choice(_kinds(context))(rng, context, target)


def _timing(rng: Stream, context: FaultContext) -> Fragment:
    if rng.chance(0.7):
        gap_ns = rng.choice((context.failover_ns, rng.choice(context.timeouts))) * log_uniform(rng, 0.7, 5)
        rate = min(60_000, max(1, round(60e9 / max(gap_ns, context.span_ns / MAX_OCCURRENCES))))
        return {"rate": f"{rate}/min", "from": us(context.span_ns * 0.6 * rng.random())}
    # Use a time range: the loader rejects faults at fixed times that contradict each other.
    start = context.span_ns * (0.03 + 0.87 * rng.random())
    return {"at": f"{us(start)}..{us(start + context.latency_ns + 2000)}"}


TARGETS = (
    *("leader",) * 6, *("service leader",) * 3, *("a follower",) * 2, *("a server",) * 3, "a contender",
    "minority", "majority without the leader", "minority with the leader",
)  # fmt: skip


# Kinds --------------------------------------------------------------------------------------------

Kind = Callable[[Stream, FaultContext, str], Fragment]


def _crash(rng: Stream, context: FaultContext, target: str) -> Fragment:
    """Crash the target, sometimes so briefly that its peers do not notice."""
    duration = us(context.latency_ns) if rng.chance(0.4) else context.duration(rng)
    action = "power_off" if rng.chance(0.2) else "crash"
    return {action: list(context.victims) or target, "for": duration}


def _crash_all(rng: Stream, context: FaultContext, target: str) -> Fragment:
    return {"crash": rng.choice(("all", "servers", "contenders")), "for": context.duration(rng)}


def _stop(rng: Stream, context: FaultContext, target: str) -> Fragment:
    return {"stop": target, "for": context.duration(rng)}


def _pause(rng: Stream, context: FaultContext, target: str) -> Fragment:
    limit_ns = context.tolerates.pause_ns
    action = "freeze" if context.uses_tcp and rng.chance(0.5) else "pause"  # without TCP they are the same
    return {action: target, "for": context.duration(rng) if limit_ns is None else us(0.95 * limit_ns)}


def _reset(rng: Stream, context: FaultContext, target: str) -> Fragment:
    return {"reset_connections": target}


def _mode(rng: Stream, context: FaultContext) -> Fragment:
    held = context.allows_any_delay and rng.chance(0.4)
    return {"mode": "hold"} if held else {}


def _isolate(rng: Stream, context: FaultContext, target: str) -> Fragment:
    direction = rng.choice(("both", "both", "in", "out"))
    return {"isolate": target, "for": context.duration(rng), "direction": direction, **_mode(rng, context)}


def _partition(rng: Stream, context: FaultContext, target: str) -> Fragment:
    # With one server on the other side, the rest stay connected to both sides.
    other_side = "others" if rng.chance(0.6) else "a server"
    return {"partition": [[target], [other_side]], "for": context.duration(rng), **_mode(rng, context)}


def _cut(rng: Stream, context: FaultContext, target: str) -> Fragment:
    start, end = rng.choice(((target, "a server"), ("a server", target), (target, "all"), ("all", target)))
    return {"cut": {"from": start, "to": end}, "for": context.duration(rng), **_mode(rng, context)}


def _shape(rng: Stream, context: FaultContext, target: str) -> Fragment:
    """Partition the servers partially, so that some can still reach a majority."""
    shape: Fragment = rng.choice(({"ring": True}, {"bridge": "leader"}, {"bridge": "a follower"}))
    return {**shape, "for": context.duration(rng)}


def _flap(rng: Stream, context: FaultContext, target: str) -> Fragment:
    phases = {"up": context.duration(rng), "down": context.duration(rng)}
    return {"flap": {"between": [target, "a server"], **phases}, "for": context.duration(rng)}


def _lossy(rng: Stream, context: FaultContext, target: str) -> Fragment:
    return {"degrade": {rng.choice(("from", "to")): target, "loss": "50%"}, "for": context.duration(rng)}


def _late(rng: Stream, context: FaultContext, target: str) -> Fragment:
    kinds: tuple[Fragment, ...] = (
        {"latency": context.duration(rng)},
        {"duplicate": "80%"},
        {"reorder": {"probability": "50%", "by": context.duration(rng)}},
    )
    return {
        "degrade": {rng.choice(("from", "to")): target, **rng.choice(kinds)},
        "for": context.duration(rng),
    }


def _disk(rng: Stream, context: FaultContext, target: str) -> Fragment:
    kinds: tuple[Fragment, ...] = (
        {"fsync": context.duration(rng)}, {"fsync": context.duration(rng)}, {"stall": True}, {"torn": True},
    )  # fmt: skip
    return {"disk": {"of": target, **rng.choice(kinds)}, "for": context.duration(rng)}


def _step(rng: Stream, context: FaultContext, target: str) -> Fragment:
    return {"clock": {"of": target, "step": rng.choice(("", "-")) + context.duration(rng)}}


def _rate(rng: Stream, context: FaultContext, target: str) -> Fragment:
    rate = largest_drift_ppm(context.tolerates, DRIFT_MAX_PPM)
    return {
        "clock": {"of": target, "rate": rng.choice(("", "-")) + f"{rate}ppm"},
        "for": context.duration(rng),
    }


def _slow(rng: Stream, context: FaultContext, target: str) -> Fragment:
    return {"slow": target, "factor": f"{round(log_uniform(rng, 2, 200))}x", "for": context.duration(rng)}


def _transfer(rng: Stream, context: FaultContext, target: str) -> Fragment:
    command = rng.choice([name for name in context.admin_commands if name.startswith("transfer ")])
    successor: Fragment = {"to": "a follower"} if command == "transfer leader" and rng.chance(0.3) else {}
    return {"transfer": command.removeprefix("transfer "), **successor}


def _members(rng: Stream, context: FaultContext, target: str) -> Fragment:
    changes: tuple[Fragment, ...] = (
        {"voters": "a server"},
        {"voters": "majority"},
        {"learners": "a server"},
        {"remove": "a server"},
        {"remove": "leader", "voters": "all"},
        {"remove": "minority", "voters": "a server"},
    )
    return {"members": rng.choice(changes)}


def _campaign(rng: Stream, context: FaultContext, target: str) -> Fragment:
    return {"campaign": rng.choice(("a contender", "a follower"))}


def _registered(fault: type[Fault], rng: Stream, context: FaultContext, target: str) -> Fragment:
    """Return an entry that the fault class generates itself."""
    victims = list(context.victims) if fault.category == "crash" else []
    return fault.random_entry(rng, victims or target, context.duration(rng))


def admin_commands(context: FaultContext) -> list[tuple[Kind, int]]:
    """Return a generator and a weight for each admin command that the processes handle."""
    known = {command.partition(" ")[0] for command in context.admin_commands}
    kinds = {"transfer": (_transfer, 2), "members": (_members, 4), "campaign": (_campaign, 1)}
    return [kind for name, kind in kinds.items() if name in known]


def _kinds(context: FaultContext) -> list[Kind]:
    """Return the generators of all tolerated faults, each repeated according to its weight."""
    tolerates = context.tolerates
    any_delay = tolerates.delay_ns is None
    any_pause = tolerates.pause_ns is None
    allowed: tuple[tuple[Kind, int, bool], ...] = (
        (_crash, 5, True),
        (_crash_all, 1, not context.victims),
        (_stop, 1, not context.victims),
        (_pause, 2, any_pause or (tolerates.pause_ns or 0) > SHORTEST_NS),
        (_reset, 2, context.uses_tcp),
        (_isolate, 2, True),
        (_partition, 4, True),
        (_cut, 2, True),
        (_shape, 1, True),
        (_flap, 1, True),
        (_lossy, 1, True),
        (_late, 1, any_delay),
        (_disk, 2, True),
        (_step, 1, tolerates.clock_error_ns is None),
        (_rate, 1, tolerates.clock_rate_ppm != 0),
        (_slow, 1, any_pause and any_delay),
        *((kind, weight, True) for kind, weight in admin_commands(context)),
        *((partial(_registered, fault), fault.fuzz_weight(tolerates), True) for fault in FAULTS.values()),
    )
    return [kind for kind, weight, is_tolerated in allowed if is_tolerated for _ in range(weight)]
