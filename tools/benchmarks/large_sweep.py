"""A saved sweep of ten thousand runs with a million made-up rows, and two ways to read it."""

from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq

from analysis import tables
from analysis.results import reading
from analysis.saved import parts, sweeps
from analysis.summary.chunks import Chunk
from analysis.summary.packed_rows import PackedRows, arrow_schema
from analysis.tables import per_run
from leadersim._sweep import plan

RUNS, PARTS = 10_000, 20
SIZES = {
    "runs": 10_000,
    "leader_changes": 400_000,
    "split_brain": 90_000,
    "leaderships": 280_000,
    "outages": 220_000,
}


def analyse(folder: Path) -> None:
    """Read the tables of the sweep, and compute everything that the analysis offers for one."""
    sweep = reading.read(folder)
    frames = {name: per_run.table(sweep, name) for name in SIZES}
    assert sum(map(len, frames.values())) == sum(SIZES.values())
    tables.failover_phases(frames["leader_changes"]).groupby("protocol").mean(numeric_only=True)


def read(folder: Path) -> None:
    """Only read the files into DataFrames."""
    for name in SIZES:
        pq.read_table(folder / name).to_pandas()


def values(name: str, kind: pa.DataType, seeds: Any, rng: Any) -> Any:
    """Return a column of a part."""
    rows = len(seeds)
    if name == "seed":
        return seeds
    if name == "verdict":
        return ["pass"] * rows
    if pa.types.is_list(kind):
        return [["n1", "n2"] if name == "leaders" else [1, 2]] * rows
    if pa.types.is_string(kind):
        return rng.choice(["n1", "n2", "n3"], rows)
    if pa.types.is_boolean(kind):
        return rng.random(rows) < 0.1
    if pa.types.is_integer(kind):
        return rng.integers(0, 9, rows)
    lengths = rng.random(rows) if name in ("availability", "failed_writes") else rng.exponential(0.3, rows)
    return np.where(rng.random(rows) < 0.05, np.nan, lengths) if name == "failover_time" else lengths


def write(folder: Path) -> None:
    """Write a sweep of the size."""
    rng = np.random.default_rng(1)
    planned = plan("leader-crash-stop", seeds=RUNS // 2, protocols=["raft", "bully"])
    planned.store(folder, resume=False).close()
    stamp = sweeps.read_description(folder)["stamp"]
    for part in range(PARTS):
        first = part // 2 * (RUNS // PARTS)
        span = parts.Span(part % 2, first, first + RUNS // PARTS)
        packed = {}
        for table, rows in SIZES.items():
            seeds = np.repeat(np.arange(span.start, span.stop), rows // RUNS)
            layout = arrow_schema(table)
            made = [pa.array(values(f.name, f.type, seeds, rng), f.type, from_pandas=True) for f in layout]
            packed[table] = PackedRows(table, pa.Table.from_arrays(made, schema=layout))
        leading = planned.configurations[span.configuration].columns
        parts.write(folder, span, leading, Chunk(packed), stamp)
