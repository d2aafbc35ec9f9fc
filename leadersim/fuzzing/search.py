"""Looks through numbered worlds, on all cores, until one breaks a promise.

A world follows from its number alone, and the find with the lowest number counts. So neither timing nor the
number of workers changes what is found; a limit of time only cuts the sequence.
"""

from __future__ import annotations

import time  # noqa: TID251  CPU time decides when a hunt ends, and nothing of a world
from collections import deque
from collections.abc import Iterator
from concurrent.futures import Future
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Any

from leadersim.fuzzing.generate import APART, CaseGenerator
from leadersim.fuzzing.oracle import Finding, judge
from leadersim.sweeps.pools import LocalPool
from sim.engine.run_limits import RunLimits
from sim.trace.records import Led, ServiceLed

BLOCK = 20
"""So many worlds go to a process at a time."""


def first_case(seed: int) -> int:
    """Return where the hunt with that seed begins."""
    return seed * APART % (1 << 63)


@dataclass(frozen=True, slots=True)
class Counterexample:
    """A world that breaks a promise, and the promise."""

    number: int
    case: dict[str, Any]
    finding: Finding


@dataclass(frozen=True, slots=True)
class FuzzTarget:
    """What is hunted: a protocol, without some settings and properties."""

    protocol: str
    keep: tuple[str, ...] = ()
    ignore: tuple[str, ...] = ()

    def generator(self) -> CaseGenerator:
        """Return its worlds."""
        return CaseGenerator(self.protocol, self.keep)


@dataclass(slots=True)
class FuzzStats:
    """What a hunt, or a part of it, has seen: worlds, leaders, kinds of events, seconds of CPU."""

    cases: int = 0
    elections: int = 0
    kinds: set[tuple[str, str]] = field(default_factory=set)
    cpu_s: float = 0.0

    def add(self, other: FuzzStats) -> None:
        """Add what another part has seen."""
        self.cases += other.cases
        self.elections += other.elections
        self.kinds |= other.kinds
        self.cpu_s += other.cpu_s


@dataclass(frozen=True, slots=True)
class Block:
    """Worlds for one process: so many from `first` on, for at most so much CPU time."""

    target: FuzzTarget
    first: int
    count: int
    budget_s: float


@lru_cache(maxsize=4)
def _generator(target: FuzzTarget) -> CaseGenerator:
    return target.generator()


def cpu_s() -> float:
    """Return the CPU time of this process, and of those that run services for it."""
    return time.process_time() + RunLimits.elsewhere_s


def search(block: Block) -> tuple[Counterexample | None, FuzzStats]:
    """Run the worlds of a block in order, up to the first find."""
    begun = cpu_s()
    cases, stats = _generator(block.target), FuzzStats()
    found: Counterexample | None = None
    for number in range(block.first, block.first + block.count):
        if found is not None or cpu_s() - begun > block.budget_s:
            break
        case = cases.case(number)
        finding, run = judge(case)
        if finding is not None and finding.property not in block.target.ignore:
            found = Counterexample(number, case, finding)
        stats.cases += 1
        for record in run.records:
            stats.elections += type(record) in (Led, ServiceLed)
            stats.kinds.add((type(record).__name__, str(getattr(record, "reason", ""))))
    stats.cpu_s = cpu_s() - begun
    return found, stats


# All cores ------------------------------------------------------------------------------------------


@dataclass(slots=True)
class SearchLimits:
    """When a hunt ends without a find: after so much CPU time on each core, or so many worlds."""

    seconds: float | None = None
    cases: int | None = None


def blocks(
    target: FuzzTarget, first: int, limits: SearchLimits, seen: FuzzStats, jobs: int
) -> Iterator[Block]:
    """Yield blocks until a limit is reached; `seen` is what there was so far."""
    number, last = first, None if limits.cases is None else first + limits.cases
    while last is None or number < last:
        left_s = float("inf") if limits.seconds is None else limits.seconds * jobs - seen.cpu_s
        if left_s <= 0:
            return
        count = BLOCK if last is None else min(BLOCK, last - number)
        yield Block(target, number, count, left_s)
        number += count


def find_counterexample(
    target: FuzzTarget, first: int, limits: SearchLimits, jobs: int, seen: FuzzStats
) -> Counterexample | None:
    """Hunt from a world on, and return the first find; `seen` adds up what there was."""
    work = blocks(target, first, limits, seen, jobs)
    for found, part in map(search, work) if jobs == 1 else _side_by_side(work, jobs):
        seen.add(part)
        if found is not None or part.cases < BLOCK:  # after a block that was cut short there would be a gap
            return found
    return None


def _side_by_side(work: Iterator[Block], jobs: int) -> Iterator[tuple[Counterexample | None, FuzzStats]]:
    """Yield the results of blocks in their order, whoever is ready first."""
    pool = LocalPool(jobs)
    flying: deque[Future[tuple[Counterexample | None, FuzzStats]]] = deque()
    try:
        while True:
            while len(flying) < jobs + 1 and (block := next(work, None)) is not None:
                flying.append(pool.call(search, block))
            if not flying:
                return
            yield flying.popleft().result()
    finally:
        pool.close()
