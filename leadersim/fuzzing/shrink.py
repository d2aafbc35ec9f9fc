"""Makes a failing world small: any simpler one that fails in the same way, again and again."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import combinations, islice
from typing import Any

from protocols.registry import get as protocol_named
from sim.engine.run_limits import work_s
from sim.errors import UserError
from sim.scenario import from_dict
from sim.schema.quantities import duration, written_duration

World = dict[str, Any]
Path = tuple[str | int, ...]
Fails = Callable[[World], int | None]
"""Returns when a world fails in the way at hand, in nanoseconds; None if it does not."""
Step = Callable[[World], Iterator[World]]
"""Yields worlds that are simpler in one respect."""

SIZES = ("nodes", "servers")
SEEDS = (0, 3, 15)
"""A simpler world draws other numbers, and may fail under another seed. So many are tried, by round."""
MORE_SEEDS = (60, 240)
"""Further rounds, as long as a reader would have to follow more than these."""
FEW_FAULTS, FEW_NODES = 2, 3
BLOCKS = (
    "clocks",
    "disk",
    "nodes",
    "tie_break",
    "workload",
    "liveness",
    "stop_when",
    "preconditions",
    "initial",
)
ENDINGS = ("without", "cut_off", "settle")
PLAIN: Mapping[str, Any] = {"clients": 1, "keys": 1}
DRAWN = ("latency", "for", "restart_after")
NEEDLESS = (
    *("times", "nth", "delay", "jitter", "until", "stream", "description"),
    *("direction", "mode", "host", "silent_after", "to", "fifo"),
)


def smallest(world: World, fails: Fails, budget_s: float) -> World:
    """Return the smallest world that was found to fail, within so much work (`sim.engine.run_limits.work_s`).

    Nodes and faults go first, while the world is long and rough enough to fail under other seeds.
    """
    begun = work_s()
    at_ns = fails(world)
    if at_ns is None:
        return world
    best = _Best(world, at_ns, fails)
    best.simplify((_three_nodes,), max(SEEDS), begun + budget_s * 0.2)
    for seeds in (*SEEDS, *MORE_SEEDS):
        steps: list[Step] = [_three_nodes]
        if len(best.world.get("faults", ())) > FEW_FAULTS:
            steps.append(_fewer_faults)
        best.simplify(steps, seeds, begun + budget_s * 0.6)
    steps = [
        _fewer_faults,
        _fewer_nodes,
        best.shorter,
        _fewer_blocks,
        _usual_settings,
        _single_times,
        _plainer,
    ]
    for seeds in SEEDS:
        best.simplify(steps, seeds, begun + budget_s)
    return best.world


def fewest_parts(world: World, fails: Fails, budget_s: float) -> World:
    """Return a world that is known to fail without needless faults and nodes; all else stays."""
    best, end_s = _Best(world, 0, fails), work_s() + budget_s
    for seeds in SEEDS[:-1]:
        best.simplify((_fewer_faults, _three_nodes), seeds, end_s)
    return best.world


@dataclass(slots=True)
class _Best:
    """The simplest world so far that fails, and when it does."""

    world: World
    at_ns: int
    fails: Fails
    tried: set[str] = field(default_factory=set)

    def simplify(self, steps: Sequence[Step], seeds: int, end_s: float) -> None:
        """Take these steps in turns, until none helps. Each goes on where it has just helped."""
        before = None
        while self.world is not before:
            before = self.world
            for step in steps:
                passed = 0
                while work_s() < end_s and (simpler := next(islice(step(self.world), passed, None), None)):
                    passed += not self._take(simpler, seeds, end_s)

    def _take(self, simpler: World, seeds: int, end_s: float) -> bool:
        """Go on with a world if it fails, under its own seed or one of so many others."""
        for seed in (simpler["seed"], *range(1, 1 + seeds)):
            world = {**simpler, "seed": seed}
            if work_s() > end_s or repr(world) in self.tried:
                continue
            self.tried.add(repr(world))
            try:
                at_ns = self.fails(world)
            except UserError:  # what is left makes no scenario
                break
            if at_ns is not None:
                self.world, self.at_ns = world, at_ns
                return True
        return False

    def shorter(self, world: World) -> Iterator[World]:
        """Yield the world with an end soon after its failure."""
        end_ns = -(-self.at_ns * 101 // 100 // 1_000_000) * 1_000_000 + 5_000_000
        if end_ns < duration(world["duration"]):
            yield {**without(world, ("liveness",)), "duration": written_duration(end_ns)}
            yield put(world, ("duration",), written_duration(end_ns))


def _sizes(world: World) -> dict[str, int]:
    settings = world["protocol"]
    usual = protocol_named(settings["name"]).parameters()
    found = {key: settings.get(key, getattr(usual, key, None)) for key in SIZES}
    return {key: size for key, size in found.items() if isinstance(size, int)}


def spared(world: World, *faults: int) -> World:
    """Return the world without the faults at these places; the others draw what they drew."""
    kept = [(index, fault) for index, fault in enumerate(world["faults"]) if index not in faults]
    moved = [
        fault if new == old or "stream" in fault else {**fault, "stream": old}
        for new, (old, fault) in enumerate(kept)
    ]
    return {**world, "faults": moved}


# What is simpler ------------------------------------------------------------------------------------


def _fewer_faults(world: World) -> Iterator[World]:
    """Yield the world without each of its faults, the last first: a hunt lists the plain ones first."""
    yield from (spared(world, index) for index in reversed(range(len(world.get("faults", ())))))


def _three_nodes(world: World) -> Iterator[World]:
    """Yield the world with `FEW_NODES` in a role that has more."""
    for key, size in _sizes(world).items():
        if size > FEW_NODES:
            fewer = {**world, "protocol": _fitted({**world["protocol"], key: FEW_NODES})}
            yield fewer
            for path, victims in places(world):  # a minority of three is one node
                if path[-1] == "crash" and isinstance(victims, list):
                    fewer = put(fewer, path, victims[:1])
            yield fewer


def _fewer_nodes(world: World) -> Iterator[World]:
    """Yield the world with fewer nodes, the fewest first."""
    for key, size in _sizes(world).items():
        for fewer in range(1, size):
            yield {**world, "protocol": _fitted({**world["protocol"], key: fewer})}


def _fitted(settings: World) -> World:
    """Return the settings without the one or two that need more nodes, as a priority for each does."""
    for dropped in (keys for count in range(3) for keys in combinations(_own(settings), count)):
        left = {key: value for key, value in settings.items() if key not in dropped}
        with suppress(UserError):
            from_dict(
                {
                    "schema": 2,
                    "name": "fitted",
                    "description": "Settings.",
                    "duration": "1s",
                    "protocol": left,
                }
            )
            return left
    return settings


def _own(settings: World) -> list[str]:
    return [key for key in settings if key not in ("name", "preset", "unsafe", *SIZES)]


def _fewer_blocks(world: World) -> Iterator[World]:
    yield from (without(world, ("liveness", key)) for key in ENDINGS if key in world.get("liveness", ()))
    yield from (without(world, (block,)) for block in BLOCKS if block in world)
    yield from (without(world, ("network", key)) for key in world.get("network", ()) if key != "latency")


def _usual_settings(world: World) -> Iterator[World]:
    settings = world["protocol"]
    own = _own(settings)
    if len(own) > 1:
        yield {**world, "protocol": {key: value for key, value in settings.items() if key not in own}}
    yield from (without(world, ("protocol", key)) for key in own)


def _single_times(world: World) -> Iterator[World]:
    """Yield the world with one fault at a plain time, where it drew one or more."""
    for index, fault in enumerate(world.get("faults", ())):
        if isinstance(fault.get("at"), str) and ".." in fault["at"]:
            yield put(world, ("faults", index, "at"), fault["at"].partition("..")[0].strip())


def _plainer(world: World) -> Iterator[World]:
    """Yield the world with one value that says less."""
    for path, value in places(world):
        last: Any = path[-1]
        if last in PLAIN and value != PLAIN[last]:
            yield put(world, path, PLAIN[last])
        elif last in NEEDLESS and path[0] == "faults" and path[-2] not in ("cut", "transfer"):
            yield without(world, path)
        elif last in DRAWN and isinstance(value, Mapping):
            yield from (put(world, path, each) for each in _lengths(value))
        elif path[0] not in ("duration", "seed") and isinstance(value, str):
            yield from (put(world, path, each) for each in _rounder(value))


def _lengths(distribution: Mapping[str, Any]) -> list[str]:
    """Return the lengths in a distribution, the longest first."""
    found = [value for _, value in places(distribution) if is_length(value)]
    return sorted(found, key=duration, reverse=True)[:1]


def is_length(value: Any) -> bool:
    """Return whether a value is a length of time, as hunts write them."""
    return isinstance(value, str) and re.fullmatch(r"\d+(us|ms|s)", value) is not None


def _rounder(value: str) -> Iterator[str]:
    """Yield a length of time, or a rate, with one digit, and with two."""
    if is_length(value):
        exact = duration(value)
        for digits in (1, 2):
            step = 10 ** max(0, len(str(exact)) - digits)
            rounded = written_duration(round(exact / step) * step)
            if exact and rounded != value:
                yield rounded
    elif match := re.fullmatch(r"(\d{2,})(/min|/s)", value):
        step = 10 ** (len(match[1]) - 1)
        if int(match[1]) % step:
            yield f"{round(int(match[1]) / step) * step}{match[2]}"


# Values by their place ------------------------------------------------------------------------------


def places(value: Any, path: Path = ()) -> Iterator[tuple[Path, Any]]:
    """Yield every place in a scenario with its value, the outer ones first."""
    parts: Iterable[tuple[str | int, Any]] = ()
    if isinstance(value, Mapping):
        parts = value.items()
    elif isinstance(value, list | tuple):
        parts = enumerate(value)
    for key, inner in parts:
        yield (*path, key), inner
        yield from places(inner, (*path, key))


def put(world: Any, path: Path, value: Any) -> Any:
    """Return a copy of `world` with that value there."""
    if not path:
        return value
    if isinstance(world, Mapping):
        return {**world, path[0]: put(world.get(path[0]), path[1:], value)}
    return [put(part, path[1:], value) if at == path[0] else part for at, part in enumerate(world)]


def without(world: World, path: Path) -> World:
    """Return a copy of `world` without what is there."""
    inner: Any = world
    key: Any
    for key in path[:-1]:
        inner = inner[key]
    left: Any
    if isinstance(inner, Mapping):
        left = {key: value for key, value in inner.items() if key != path[-1]}
    else:
        left = [value for at, value in enumerate(inner) if at != path[-1]]
    changed: World = put(world, path[:-1], left)
    return changed
