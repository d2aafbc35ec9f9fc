"""Makes a failing world small: the first simpler one that fails in the same way, again and again."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any

from protocols.registry import get as protocol_named
from sim.errors import UserError
from sim.load import work_s
from sim.scenario.units import duration, written_duration

World = dict[str, Any]
Path = tuple[str | int, ...]
Fails = Callable[[World], int | None]
"""Returns when a world fails in the way at hand, in nanoseconds; None if it does not."""

SIZES = ("nodes", "servers")
FEWEST_SEEDS, MOST_SEEDS = 3, 15
"""A simpler world draws other numbers, so that it may fail under another seed. So many are tried."""
PATIENCE_S = 0.2
"""Work to spend on the other seeds of one world."""
BLOCKS = ("clocks", "disk", "nodes", "tie_break", "workload", "converge", "stop_when", "reach", "initial")
ENDINGS = ("without", "cut_off", "settle")
PLAIN: Mapping[str, Any] = {"times": 1, "nth": 1, "delay": "0s", "clients": 1, "keys": 1}
DRAWN = ("latency", "for", "restart_after")
NEEDLESS = ("direction", "mode", "host", "silent_after", "jitter", "until", "about", "to", "fifo")


def smallest(world: World, fails: Fails, budget_s: float) -> World:
    """Return the smallest world that was found to fail, within so much work (`sim.load.work_s`)."""
    end = work_s() + budget_s
    tried: set[str] = set()
    while work_s() < end:
        begun = work_s()
        at_ns = fails(world)
        if at_ns is None:
            return world
        pace_s = max(work_s() - begun, 1e-4)
        seeds = range(1, 1 + min(MOST_SEEDS, max(FEWEST_SEEDS, int(PATIENCE_S / pace_s))))
        simpler = _first(_simpler(world, at_ns), fails, tried, seeds, end)
        if simpler is None:
            return world
        world = simpler
    return world


def _first(
    worlds: Iterable[World], fails: Fails, tried: set[str], seeds: Iterable[int], end: float
) -> World | None:
    for world in worlds:
        shape = repr({**world, "seed": 0})
        if shape in tried:
            continue
        tried.add(shape)
        for seed in dict.fromkeys((world["seed"], *seeds)):
            if work_s() > end:
                return None
            try:
                if fails({**world, "seed": seed}) is not None:
                    return {**world, "seed": seed}
            except UserError:  # what is left makes no scenario
                break
    return None


# What is simpler ------------------------------------------------------------------------------------


def _simpler(world: World, at_ns: int) -> Iterator[World]:
    """Yield worlds that are simpler in one respect, the largest steps first."""
    end_ns = -(-at_ns * 101 // 100 // 1_000_000) * 1_000_000 + 5_000_000
    if end_ns < duration(world["duration"]):
        yield {**without(world, ("converge",)), "duration": written_duration(end_ns)}
        yield put(world, ("duration",), written_duration(end_ns))
    yield from _fewer_faults(world)
    yield from (without(world, ("converge", key)) for key in ENDINGS if key in world.get("converge", ()))
    yield from (without(world, (block,)) for block in BLOCKS if block in world)
    network = world.get("network", {})
    yield from (without(world, ("network", key)) for key in network if key != "latency")
    yield from _usual_settings(world)
    yield from _fewer_nodes(world)
    yield from _single_times(world)
    yield from _plainer(world)


def _fewer_faults(world: World) -> Iterator[World]:
    """Yield the world with half of its faults, and without each of them."""
    faults = list(world.get("faults", ()))
    half = len(faults) // 2
    if half > 1:
        yield {**world, "faults": faults[:half]}
        yield {**world, "faults": faults[half:]}
    for index in range(len(faults)):
        yield {**world, "faults": faults[:index] + faults[index + 1 :]}


def _usual_settings(world: World) -> Iterator[World]:
    settings = world["protocol"]
    own = [key for key in settings if key not in ("name", "preset", "unsafe", *SIZES)]
    if len(own) > 1:
        yield {**world, "protocol": {key: value for key, value in settings.items() if key not in own}}
    yield from (without(world, ("protocol", key)) for key in own)


def _fewer_nodes(world: World) -> Iterator[World]:
    """Yield the world with fewer nodes, the fewest first."""
    settings = world["protocol"]
    usual = protocol_named(settings["name"]).parameters()
    for key in SIZES:
        now = settings.get(key, getattr(usual, key, 0))
        if isinstance(now, int):
            yield from (put(world, ("protocol", key), fewer) for fewer in range(1, now))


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
    found = [value for _, value in places(distribution) if _is_length(value)]
    return sorted(found, key=duration, reverse=True)[:1]


def _is_length(value: Any) -> bool:
    return isinstance(value, str) and re.fullmatch(r"\d+(us|ms|s)", value) is not None


def _rounder(value: str) -> Iterator[str]:
    """Yield a length of time, or a rate, with one digit, and with two."""
    if _is_length(value):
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
