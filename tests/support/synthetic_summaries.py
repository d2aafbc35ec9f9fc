"""Results and summaries of synthetic runs of ten seconds."""

from collections.abc import Callable, Iterable
from dataclasses import replace
from typing import Any

from analysis.summary.chunks import Chunk
from analysis.summary.rows import rows_of
from analysis.summary.runs import TABLES
from analysis.summary.summary import SUMMARY_METRICS, Summary
from leadersim import Result
from sim.trace.records import (
    Record,
    RunEnded,
    Started,
)
from tests.support.cli_fakes import S, all_started, begun, result
from tests.support.synthetic_runs import crash, elected, fault


def ten_seconds(*happened: Record, seed: int = 0, **start: Any) -> Result:
    """Return a run in which n1 leads from 1 s on."""
    first = replace(begun(), **start)
    stores = [Started(0, store, 0) for store in first.resources]
    records = [first, *all_started(), *stores, *elected(S, "n1", 1), *happened]
    run = result([*records, RunEnded(10 * S, "duration")], seed=seed)
    return replace(run, writes_accepted=100) if stores else run


def failover(duration_ns: int | None, at_ns: int = 4 * S, number: int = 0) -> list[Record]:
    """Return a crash of n1, and its successor unless the duration is None."""
    successor = [] if duration_ns is None else elected(at_ns + duration_ns, "n2", 2)
    return [fault(at_ns, number, "crash", "n1"), *crash(at_ns, "n1", 1), *successor]


def summary_of(
    happened: Callable[[int], Iterable[Record]], runs: int, name: str = "raft", expect: Any = (), **start: Any
) -> Summary:
    """Return the summary of runs whose events depend on the seed. A `name` with "=" is a varied setting."""
    varied = dict([name.split("=")]) if "=" in name else {}
    chunks = []
    for seed in range(runs):
        one = ten_seconds(*happened(seed), seed=seed, **start)
        rows = rows_of(one.metrics, (), expect, SUMMARY_METRICS, TABLES)
        chunks.append(Chunk(rows))
    return Summary("toy", "raft" if varied else name, varied, expect).with_runs(chunks)
