"""Measures runs, stores the libraries' results as tables, and compares a model with them.

The measures are computed here from trace records, and not by `analysis`, so that a change to the definition
of a metric does not invalidate the tables.
"""

import csv
import json
import zlib
from collections.abc import Callable, Iterable, Iterator, Sequence
from math import sqrt
from pathlib import Path
from statistics import fmean, variance
from typing import Any, NamedTuple
from unittest.mock import patch

from numpy import quantile

from leadersim._run.loading import from_dict
from protocols.api import MS
from protocols.products.etcd.raft import EtcdRaft
from sim.run import simulate
from sim.trace.records import BecameLeader, FaultStarted, LostLeadership, Paused, Resumed
from validation.conformance.combinations import Combination, Library

TABLES = Path(__file__).parent / "results"
SEEDS, MODEL_SEEDS = 50, 100
"""The runs of a library and of its model in each combination."""
TOLERANCE = 0.1
STANDARD_ERRORS = 3.3
"""What counts as sampling error. Chance exceeds it once in a thousand comparisons, and we make hundreds."""


class RunOutcome(NamedTuple):
    """What happened in one run, from the start of its fault.

    Attributes:
        failover_ms: The time until a node next became leader, or None if none did.
        lost: How often a leadership ended.
        split_brain_ms: For how long two running nodes considered themselves leader. In Raft this is harmless
            by itself, but it shows when the old leader steps down.
    """

    failover_ms: int | None
    lost: int
    split_brain_ms: int


def measure(records: Iterable[Any], end_ns: int, blocks_ms: float = 0) -> RunOutcome:
    """Return the outcome of a run, ignoring what happened after `end_ns`."""
    leaders: set[str] = set()
    paused: set[str] = set()
    fault_ns = failover_ms = None
    lost = split_ns = now_ns = 0
    for record in records:
        if (
            not isinstance(record, FaultStarted | BecameLeader | LostLeadership | Paused | Resumed)
            or record.at_ns > end_ns
        ):
            continue
        split_ns += (record.at_ns - now_ns) * (len(leaders - paused) > 1)
        now_ns = record.at_ns
        match record:
            case FaultStarted():
                fault_ns = now_ns
            case BecameLeader():
                leaders.add(record.node)
                if fault_ns is not None and failover_ms is None:
                    failover_ms = round((now_ns - fault_ns) / MS - blocks_ms)
            case LostLeadership():
                leaders.discard(record.node)
                lost += fault_ns is not None
            case Paused():
                paused.add(record.node)
            case Resumed():
                paused.discard(record.node)
    split_ns += (end_ns - now_ns) * (len(leaders - paused) > 1)
    return RunOutcome(failover_ms, lost, round(split_ns / MS))


def outcomes(combination: Combination, seeds: Iterable[int], real: bool = False) -> Iterator[RunOutcome]:
    """Run the model, or the real library, once for each seed."""
    scenario = from_dict(combination.scenario(real))
    for seed in seeds:
        # It is etcd's server that skips ticks after a restart, and the library runs without that server.
        with patch.object(EtcdRaft, "advance_ticks"):
            run = simulate(scenario, seed, "off")
        yield measure(run.records, scenario.duration_ns, combination.disturbance.blocks)


# Tables -------------------------------------------------------------------------------------------


def _key(combination: Combination) -> list[str]:
    """Return the cells that identify a row. The checksum reveals a table that is older than its scenario."""
    checksum = zlib.crc32(json.dumps(combination.scenario(real=True), sort_keys=True).encode())
    return [combination.fault, combination.changes, f"{checksum:08x}"]


def write(library: Library, results: Iterable[tuple[Combination, Sequence[RunOutcome]]]) -> None:
    """Write a library's table. A cell of results has one value for each seed, and `-` for None."""
    with (TABLES / f"{library.name}.csv").open("w", encoding="utf-8", newline="") as file:
        table = csv.writer(file, lineterminator="\n")
        table.writerow(["fault", "settings", "scenario", *RunOutcome._fields])
        for combination, runs in results:
            cells = [" ".join(map(str, column)).replace("None", "-") for column in zip(*runs, strict=True)]
            table.writerow([*_key(combination), *cells])


def recorded(combination: Combination) -> list[RunOutcome]:
    """Return the real library's outcomes from its table, or none if the table lacks this scenario."""
    path, key = TABLES / f"{combination.library.name}.csv", _key(combination)
    for row in csv.reader(path.read_text("utf-8").splitlines() if path.exists() else ()):
        if row[:3] == key:
            runs = zip(*map(str.split, row[3:]), strict=True)
            return [
                RunOutcome(None if time == "-" else int(time), int(lost), int(split))
                for time, lost, split in runs
            ]
    return []


# Comparison ---------------------------------------------------------------------------------------


def failovers(runs: Iterable[RunOutcome]) -> list[int]:
    """Return the failover times of the runs that had one."""
    return [run.failover_ms for run in runs if run.failover_ms is not None]


def quantiles_agree(real: Sequence[int], model: Sequence[int], level: float) -> bool:
    """Return whether two quantiles are within the tolerance, or within sampling error.

    The latter is Mood's median test, applied to any quantile: both samples should have the same fraction of
    their values above the quantile of their union.
    """
    if not real or not model:
        return True
    expected = quantile(real, level)
    if abs(quantile(model, level) - expected) <= TOLERANCE * abs(expected):
        return True
    pooled = float(quantile([*real, *model], level))
    above = [fmean((value > pooled) + (value == pooled) / 2 for value in side) for side in (real, model)]
    error = sqrt(level * (1 - level) * (1 / len(real) + 1 / len(model)))
    return abs(above[0] - above[1]) <= STANDARD_ERRORS * error


def means_agree(real: Sequence[int], model: Sequence[int]) -> bool:
    """Return whether two means are within the tolerance, or within sampling error."""
    error = sqrt(variance([*real, *model]) * (1 / len(real) + 1 / len(model)))
    return abs(fmean(model) - fmean(real)) <= max(TOLERANCE * fmean(real), STANDARD_ERRORS * error)


QUANTILES = {"median failover": 0.5, "p90 failover": 0.9}
"""The quantiles of the failover time that are compared."""
COUNTS: dict[str, Callable[[RunOutcome], int]] = {
    "new leader": lambda run: int(run.failover_ms is not None),
    "lost leadership": lambda run: run.lost,
    "split brain": lambda run: int(run.split_brain_ms > 0),
}
"""The measures whose means are compared."""


def differences(real: Sequence[RunOutcome], model: Sequence[RunOutcome]) -> list[str]:
    """Return the names of the measures in which the model differs from the library."""
    names = [
        name
        for name, level in QUANTILES.items()
        if not quantiles_agree(failovers(real), failovers(model), level)
    ]
    return names + [
        name for name, of in COUNTS.items() if not means_agree([*map(of, real)], [*map(of, model)])
    ]


def misses_split_brain(combination: Combination, real: Iterable[RunOutcome], seeds: int = 1000) -> bool:
    """Return whether the library has split brain and the model has none in so many runs."""
    if not any(run.split_brain_ms for run in real):
        return False
    return not any(run.split_brain_ms for run in outcomes(combination, range(seeds)))


def cells(runs: Sequence[RunOutcome]) -> list[str]:
    """Return the quantiles of the failover time, and the mean of each count."""
    times = failovers(runs)
    return [
        *(f"{quantile(times, level):.0f}" if times else "-" for level in QUANTILES.values()),
        *(f"{fmean(map(of, runs)):.2f}" for of in COUNTS.values()),
    ]
