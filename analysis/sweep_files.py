"""The directory that many runs leave: what describes it, and how the files with their rows are named.

Each file is a part: consecutive runs of one configuration. `runs/` has one of each, and the other tables
have one of the same name. `leadersim.sweeps.store` writes them, `analysis.tables` reads them.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from sim.errors import TraceError, one_line
from sim.files import read_file

if TYPE_CHECKING:
    import pyarrow as pa

FORMAT = "leadersim-sweep"
VERSION = 2
DESCRIPTION = "sweep.json"
DESCRIPTION_MAX = 1 << 28
ROWS_MAX = 10_000_000
"""In one part; ours are the rows of a second or two of simulation."""
_NAME = re.compile(r"(\d+)-(\d+)-(\d+)\.parquet", re.ASCII)


class Part(NamedTuple):
    """Runs of one configuration by their positions: from `start` up to, not including, `stop`."""

    configuration: int
    start: int
    stop: int

    @property
    def name(self) -> str:
        """The name of its files: configuration, first and last run."""
        return f"{self.configuration:04d}-{self.start:09d}-{self.stop - 1:09d}.parquet"


def parts(folder: Path) -> list[Part]:
    """Return the parts that are finished, in the order of configurations and runs, the longer first."""
    matches = (_NAME.fullmatch(path.name) for path in (folder / "runs").glob("*.parquet"))
    found = (Part(int(m[1]), int(m[2]), int(m[3]) + 1) for m in matches if m)
    return sorted(found, key=lambda part: (part.configuration, part.start, -part.stop))


def disjoint(found: Iterable[Part]) -> list[Part]:
    """Return parts of which no two have a run in common, of those that are in order."""
    kept: list[Part] = []
    for part in found:
        if not kept or part.configuration > kept[-1].configuration or part.start >= kept[-1].stop:
            kept.append(part)
    return kept


def describe(folder: Path) -> dict[str, Any]:
    """Return what `sweep.json` says; TraceError if it is none of this version."""
    path = folder / DESCRIPTION
    try:
        told = json.loads(read_file(path, DESCRIPTION_MAX))
    except (OSError, ValueError, RecursionError) as error:
        raise TraceError(f"{path}: not the description of a sweep: {error}") from error
    if not isinstance(told, dict) or told.get("format") != FORMAT:
        raise TraceError(f"{path}: not the description of a sweep")
    if told.get("version") != VERSION:
        raise TraceError(
            f"{path}: sweep version {told.get('version')}; this leadersim reads version {VERSION}. "
            "Run the sweep again with a new --out folder to renew it"
        )
    return told


def arrow_types() -> dict[str, pa.DataType]:
    """Return how each kind of column is stored; the kinds are those of `analysis.measures.columns`."""
    import pyarrow as pa

    return {
        "text": pa.string(),
        "seed": pa.uint64(),
        "int": pa.int64(),
        "float": pa.float64(),
        "bool": pa.bool_(),
        "texts": pa.list_(pa.string()),
        "ints": pa.list_(pa.int64()),
    }


def read(folder: Path, table: str, part: Part, kinds: Mapping[str, str], whole: bool = False) -> pa.Table:
    """Return these columns of one part of a table, or all of them; TraceError if it is damaged."""
    import pyarrow as pa
    import pyarrow.parquet as pq

    path, types = folder / table / part.name, arrow_types()
    try:
        with path.open("rb") as file, pq.ParquetFile(file) as stored:
            rows, runs = stored.metadata.num_rows, part.stop - part.start
            if rows > ROWS_MAX or (table == "runs" and rows != runs):
                raise TraceError(f"{path}: damaged: found {rows} rows of {runs} runs")
            for name, kind in kinds.items():
                found = stored.schema_arrow.field(name).type
                if found != types[kind]:
                    raise TraceError(f"{path}: damaged: found {found} as {name}, expected {types[kind]}")
            return stored.read(None if whole else list(kinds))
    except (OSError, pa.ArrowException, KeyError) as error:
        raise TraceError(f"{path}: damaged: {one_line(error)}") from error
