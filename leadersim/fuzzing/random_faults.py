"""Draws faults that a protocol has to bear: as long as its own times."""

from __future__ import annotations

import math
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import Any

from protocols.api import Assumptions
from sim.faults import FAULTS, Fault
from sim.rng.streams import Stream
from sim.schema.quantities import written_duration

Entry = dict[str, Any]

US = 1000
SHORTEST_NS = 2000
MOST = 300
"""So often one kind of fault happens at most, so that a world has time for the protocol."""


def log_uniform(rng: Stream, low: float, high: float) -> float:
    """Return a log-uniform draw: every order of magnitude is as likely as any other."""
    return low * math.exp(rng.random() * math.log(high / low))


def us(ns: float) -> str:
    """Return a length of time in whole microseconds, at least one."""
    return written_duration(max(ns, US), "us", US)


@dataclass(frozen=True, slots=True)
class FaultContext:
    """What the faults of one world are drawn around."""

    times: list[int]  # that the protocol is set to
    latency_ns: float
    span_ns: float  # faults begin within it
    pace_ns: float  # how long it takes to replace a leader
    tolerates: Assumptions  # nothing goes beyond
    orders: tuple[str, ...]  # what its processes can be told: "transfer service leader"
    victims: tuple[str, ...]  # the only nodes that may crash, where memory matters; else empty
    has_service: bool  # the servers are not the contenders

    def length(self, rng: Stream) -> str:
        """Return how long something lasts."""
        if rng.chance(0.5):
            return us(self.pace_ns * log_uniform(rng, 0.7, 5))
        return us(rng.choice(self.times) * log_uniform(rng, 0.05, 3))


def by_chance(rng: Stream, ground: FaultContext, count: int) -> list[Entry]:
    """Return so many faults of any kind, at any time."""
    return [_timing(rng, ground) | any_fault(rng, ground, rng.choice(WHO)) for _ in range(count)]


def any_fault(rng: Stream, ground: FaultContext, who: str) -> Entry:
    """Return a fault of any kind that the protocol bears, without its timing."""
    return rng.choice(_kinds(ground))(rng, ground, who)


def _timing(rng: Stream, ground: FaultContext) -> Entry:
    if rng.chance(0.7):
        gap_ns = rng.choice((ground.pace_ns, rng.choice(ground.times))) * log_uniform(rng, 0.7, 5)
        rate = min(60_000, max(1, round(60e9 / max(gap_ns, ground.span_ns / MOST))))
        return {"rate": f"{rate}/min", "from": us(ground.span_ns * 0.6 * rng.random())}
    # Faults at one fixed time each may contradict each other, and would be refused.
    start = ground.span_ns * (0.03 + 0.87 * rng.random())
    return {"at": f"{us(start)}..{us(start + ground.latency_ns + 2000)}"}


WHO = (
    *("leader",) * 6, *("service leader",) * 3, *("a follower",) * 2, *("a server",) * 3, "a contender",
    "minority", "majority without the leader", "minority with the leader",
)  # fmt: skip


# Kinds --------------------------------------------------------------------------------------------

Kind = Callable[[Stream, FaultContext, str], Entry]


def _crash(rng: Stream, ground: FaultContext, who: str) -> Entry:
    """Crash somebody for long, or for a moment: then others have not missed it."""
    length = us(ground.latency_ns) if rng.chance(0.4) else ground.length(rng)
    host: Entry = {"host": "down"} if rng.chance(0.2) else {}
    return {"crash": list(ground.victims) or who, "restart_after": length, **host}


def _crash_all(rng: Stream, ground: FaultContext, who: str) -> Entry:
    return {"crash": rng.choice(("all", "servers", "contenders")), "restart_after": ground.length(rng)}


def _stop(rng: Stream, ground: FaultContext, who: str) -> Entry:
    return {"stop": who, "restart_after": ground.length(rng)}


def _pause(rng: Stream, ground: FaultContext, who: str) -> Entry:
    most = ground.tolerates.pause_ns
    return {"pause": who, "for": ground.length(rng) if most is None else us(0.95 * most)}


def _mode(rng: Stream, ground: FaultContext) -> Entry:
    held = ground.tolerates.delay_ns is None and rng.chance(0.4)
    return {"mode": "hold"} if held else {}


def _isolate(rng: Stream, ground: FaultContext, who: str) -> Entry:
    direction = rng.choice(("both", "both", "in", "out"))
    return {"isolate": who, "for": ground.length(rng), "direction": direction, **_mode(rng, ground)}


def _partition(rng: Stream, ground: FaultContext, who: str) -> Entry:
    whom = "others" if rng.chance(0.6) else "a server"  # the rest may still elect a leader
    return {"partition": [[who], [whom]], "for": ground.length(rng), **_mode(rng, ground)}


def _cut(rng: Stream, ground: FaultContext, who: str) -> Entry:
    start, end = rng.choice(((who, "a server"), ("a server", who), (who, "all"), ("all", who)))
    return {"cut": {"from": start, "to": end}, "for": ground.length(rng), **_mode(rng, ground)}


def _shape(rng: Stream, ground: FaultContext, who: str) -> Entry:
    """Cut some links between servers so that a leader is still possible."""
    shape: Entry = rng.choice(({"ring": True}, {"bridge": "leader"}, {"bridge": "a follower"}))
    return {**shape, "for": ground.length(rng)}


def _flap(rng: Stream, ground: FaultContext, who: str) -> Entry:
    times = {"up": ground.length(rng), "down": ground.length(rng)}
    return {"flap": {"between": [who, "a server"], **times}, "for": ground.length(rng)}


def _lossy(rng: Stream, ground: FaultContext, who: str) -> Entry:
    return {"degrade": {rng.choice(("from", "to")): who, "loss": "50%"}, "for": ground.length(rng)}


def _late(rng: Stream, ground: FaultContext, who: str) -> Entry:
    kinds: tuple[Entry, ...] = (
        {"latency": ground.length(rng)},
        {"duplicate": "80%"},
        {"reorder": {"share": "50%", "by": ground.length(rng)}},
    )
    return {
        "degrade": {rng.choice(("from", "to")): who, **rng.choice(kinds)},
        "for": ground.length(rng),
    }


def _disk(rng: Stream, ground: FaultContext, who: str) -> Entry:
    kinds: tuple[Entry, ...] = (
        {"fsync": ground.length(rng)}, {"fsync": ground.length(rng)}, {"stall": True}, {"torn": True},
    )  # fmt: skip
    return {"disk": {"of": who, **rng.choice(kinds)}, "for": ground.length(rng)}


def _step(rng: Stream, ground: FaultContext, who: str) -> Entry:
    return {"clock": {"of": who, "step": rng.choice(("", "-")) + ground.length(rng)}}


def _rate(rng: Stream, ground: FaultContext, who: str) -> Entry:
    most = ground.tolerates.clock_rate_ppm
    rate = 300_000 if most is None else min(300_000, most)
    return {
        "clock": {"of": who, "rate": rng.choice(("", "-")) + f"{rate}ppm"},
        "for": ground.length(rng),
    }


def _slow(rng: Stream, ground: FaultContext, who: str) -> Entry:
    return {"slow": who, "factor": f"{round(log_uniform(rng, 2, 200))}x", "for": ground.length(rng)}


def _transfer(rng: Stream, ground: FaultContext, who: str) -> Entry:
    told = rng.choice([each for each in ground.orders if each.startswith("transfer ")])
    target: Entry = {"to": "a follower"} if told == "transfer leader" and rng.chance(0.3) else {}
    return {"transfer": told.removeprefix("transfer "), **target}


def _members(rng: Stream, ground: FaultContext, who: str) -> Entry:
    changes: tuple[Entry, ...] = (
        {"voters": "a server"},
        {"voters": "majority"},
        {"learners": "a server"},
        {"remove": "a server"},
        {"remove": "leader", "voters": "all"},
        {"remove": "minority", "voters": "a server"},
    )
    return {"members": rng.choice(changes)}


def _campaign(rng: Stream, ground: FaultContext, who: str) -> Entry:
    return {"campaign": rng.choice(("a contender", "a follower"))}


def _registered(fault: type[Fault], rng: Stream, ground: FaultContext, who: str) -> Entry:
    """Return an entry that the fault class draws itself."""
    victims = list(ground.victims) if fault.category == "crash" else []
    return fault.random_entry(rng, victims or who, ground.length(rng))


def orders(ground: FaultContext) -> list[tuple[Kind, int]]:
    """Return the kinds of order that the processes know, each with its weight."""
    known = {each.partition(" ")[0] for each in ground.orders}
    kinds = {"transfer": (_transfer, 2), "members": (_members, 4), "campaign": (_campaign, 1)}
    return [kind for name, kind in kinds.items() if name in known]


def _kinds(ground: FaultContext) -> list[Kind]:
    """Return what may be done in this world; what stands there twice is drawn twice as often."""
    tolerates = ground.tolerates
    timely = tolerates.delay_ns is None
    still = tolerates.pause_ns is None
    allowed: tuple[tuple[Kind, int, bool], ...] = (
        (_crash, 5, True),
        (_crash_all, 1, not ground.victims),
        (_stop, 1, not ground.victims),
        (_pause, 2, still or (tolerates.pause_ns or 0) > SHORTEST_NS),
        (_isolate, 2, True),
        (_partition, 4, True),
        (_cut, 2, True),
        (_shape, 1, True),
        (_flap, 1, True),
        (_lossy, 1, True),
        (_late, 1, timely),
        (_disk, 2, True),
        (_step, 1, tolerates.clock_error_ns is None),
        (_rate, 1, tolerates.clock_rate_ppm != 0),
        (_slow, 1, still and timely),
        *((kind, weight, True) for kind, weight in orders(ground)),
        *((partial(_registered, fault), fault.fuzz_weight(tolerates), True) for fault in FAULTS.values()),
    )
    return [kind for kind, weight, fits in allowed if fits for _ in range(weight)]
