"""Makes a failing world small: any simpler one that fails in the same way, again and again."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import combinations, islice
from typing import Any

from leadersim.loading import from_dict
from protocols.registry import get as protocol_named
from sim.engine.run_limits import work_s
from sim.errors import UserError
from sim.schema.quantities import duration, written_duration

Case = dict[str, Any]
Path = tuple[str | int, ...]
Fails = Callable[[Case], int | None]
"""Returns when a world fails in the way at hand, in nanoseconds; None if it does not."""
Step = Callable[[Case], Iterator[Case]]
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


def shrink(case: Case, fails: Fails, budget_s: float) -> Case:
    """Return the smallest world that was found to fail, within so much work (`sim.engine.run_limits.work_s`).

    Nodes and faults go first, while the world is long and rough enough to fail under other seeds.
    """
    begun = work_s()
    at_ns = fails(case)
    if at_ns is None:
        return case
    best = _Best(case, at_ns, fails)
    best.simplify((_three_nodes,), max(SEEDS), begun + budget_s * 0.2)
    for seeds in (*SEEDS, *MORE_SEEDS):
        steps: list[Step] = [_three_nodes]
        if len(best.case.get("faults", ())) > FEW_FAULTS:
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
    return best.case


def shrink_faults_and_nodes(case: Case, fails: Fails, budget_s: float) -> Case:
    """Return a world that is known to fail without needless faults and nodes; all else stays."""
    best, end_s = _Best(case, 0, fails), work_s() + budget_s
    for seeds in SEEDS[:-1]:
        best.simplify((_fewer_faults, _three_nodes), seeds, end_s)
    return best.case


@dataclass(slots=True)
class _Best:
    """The simplest world so far that fails, and when it does."""

    case: Case
    at_ns: int
    fails: Fails
    tried: set[str] = field(default_factory=set)

    def simplify(self, steps: Sequence[Step], seeds: int, end_s: float) -> None:
        """Take these steps in turns, until none helps. Each goes on where it has just helped."""
        before = None
        while self.case is not before:
            before = self.case
            for step in steps:
                passed = 0
                while work_s() < end_s and (simpler := next(islice(step(self.case), passed, None), None)):
                    passed += not self._take(simpler, seeds, end_s)

    def _take(self, simpler: Case, seeds: int, end_s: float) -> bool:
        """Go on with a world if it fails, under its own seed or one of so many others."""
        for seed in (simpler["seed"], *range(1, 1 + seeds)):
            case = {**simpler, "seed": seed}
            if work_s() > end_s or repr(case) in self.tried:
                continue
            self.tried.add(repr(case))
            try:
                at_ns = self.fails(case)
            except UserError:  # what is left makes no scenario
                break
            if at_ns is not None:
                self.case, self.at_ns = case, at_ns
                return True
        return False

    def shorter(self, case: Case) -> Iterator[Case]:
        """Yield the world with an end soon after its failure."""
        end_ns = -(-self.at_ns * 101 // 100 // 1_000_000) * 1_000_000 + 5_000_000
        if end_ns < duration(case["duration"]):
            yield {**without(case, ("liveness",)), "duration": written_duration(end_ns)}
            yield put(case, ("duration",), written_duration(end_ns))


def _sizes(case: Case) -> dict[str, int]:
    settings = case["protocol"]
    usual = protocol_named(settings["name"]).parameters()
    found = {key: settings.get(key, getattr(usual, key, None)) for key in SIZES}
    return {key: size for key, size in found.items() if isinstance(size, int)}


def without_faults(case: Case, *faults: int) -> Case:
    """Return the world without the faults at these places; the others draw what they drew."""
    kept = [(index, fault) for index, fault in enumerate(case["faults"]) if index not in faults]
    moved = [
        fault if new == old or "stream" in fault else {**fault, "stream": old}
        for new, (old, fault) in enumerate(kept)
    ]
    return {**case, "faults": moved}


# What is simpler ------------------------------------------------------------------------------------


def _fewer_faults(case: Case) -> Iterator[Case]:
    """Yield the world without each of its faults, the last first: a hunt lists the plain ones first."""
    yield from (without_faults(case, index) for index in reversed(range(len(case.get("faults", ())))))


def _three_nodes(case: Case) -> Iterator[Case]:
    """Yield the world with `FEW_NODES` in a role that has more."""
    for key, size in _sizes(case).items():
        if size > FEW_NODES:
            fewer = {**case, "protocol": _fitted({**case["protocol"], key: FEW_NODES})}
            yield fewer
            for path, victims in walk(case):  # a minority of three is one node
                if path[-1] == "crash" and isinstance(victims, list):
                    fewer = put(fewer, path, victims[:1])
            yield fewer


def _fewer_nodes(case: Case) -> Iterator[Case]:
    """Yield the world with fewer nodes, the fewest first."""
    for key, size in _sizes(case).items():
        for fewer in range(1, size):
            yield {**case, "protocol": _fitted({**case["protocol"], key: fewer})}


def _fitted(settings: Case) -> Case:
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


def _own(settings: Case) -> list[str]:
    return [key for key in settings if key not in ("name", "preset", "unsafe", *SIZES)]


def _fewer_blocks(case: Case) -> Iterator[Case]:
    yield from (without(case, ("liveness", key)) for key in ENDINGS if key in case.get("liveness", ()))
    yield from (without(case, (block,)) for block in BLOCKS if block in case)
    yield from (without(case, ("network", key)) for key in case.get("network", ()) if key != "latency")


def _usual_settings(case: Case) -> Iterator[Case]:
    settings = case["protocol"]
    own = _own(settings)
    if len(own) > 1:
        yield {**case, "protocol": {key: value for key, value in settings.items() if key not in own}}
    yield from (without(case, ("protocol", key)) for key in own)


def _single_times(case: Case) -> Iterator[Case]:
    """Yield the world with one fault at a plain time, where it drew one or more."""
    for index, fault in enumerate(case.get("faults", ())):
        if isinstance(fault.get("at"), str) and ".." in fault["at"]:
            yield put(case, ("faults", index, "at"), fault["at"].partition("..")[0].strip())


def _plainer(case: Case) -> Iterator[Case]:
    """Yield the world with one value that says less."""
    for path, value in walk(case):
        last: Any = path[-1]
        if last in PLAIN and value != PLAIN[last]:
            yield put(case, path, PLAIN[last])
        elif last in NEEDLESS and path[0] == "faults" and path[-2] not in ("cut", "transfer"):
            yield without(case, path)
        elif last in DRAWN and isinstance(value, Mapping):
            yield from (put(case, path, each) for each in _lengths(value))
        elif path[0] not in ("duration", "seed") and isinstance(value, str):
            yield from (put(case, path, each) for each in _rounder(value))


def _lengths(distribution: Mapping[str, Any]) -> list[str]:
    """Return the lengths in a distribution, the longest first."""
    found = [value for _, value in walk(distribution) if is_duration(value)]
    return sorted(found, key=duration, reverse=True)[:1]


def is_duration(value: Any) -> bool:
    """Return whether a value is a length of time, as hunts write them."""
    return isinstance(value, str) and re.fullmatch(r"\d+(us|ms|s)", value) is not None


def _rounder(value: str) -> Iterator[str]:
    """Yield a length of time, or a rate, with one digit, and with two."""
    if is_duration(value):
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


def walk(value: Any, path: Path = ()) -> Iterator[tuple[Path, Any]]:
    """Yield every place in a scenario with its value, the outer ones first."""
    parts: Iterable[tuple[str | int, Any]] = ()
    if isinstance(value, Mapping):
        parts = value.items()
    elif isinstance(value, list | tuple):
        parts = enumerate(value)
    for key, inner in parts:
        yield (*path, key), inner
        yield from walk(inner, (*path, key))


def put(case: Any, path: Path, value: Any) -> Any:
    """Return a copy of `world` with that value there."""
    if not path:
        return value
    if isinstance(case, Mapping):
        return {**case, path[0]: put(case.get(path[0]), path[1:], value)}
    return [put(part, path[1:], value) if at == path[0] else part for at, part in enumerate(case)]


def without(case: Case, path: Path) -> Case:
    """Return a copy of `world` without what is there."""
    inner: Any = case
    key: Any
    for key in path[:-1]:
        inner = inner[key]
    left: Any
    if isinstance(inner, Mapping):
        left = {key: value for key, value in inner.items() if key != path[-1]}
    else:
        left = [value for at, value in enumerate(inner) if at != path[-1]]
    changed: Case = put(case, path[:-1], left)
    return changed
