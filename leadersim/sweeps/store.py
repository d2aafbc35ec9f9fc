"""The rows of a sweep, and the directory that keeps them.

    DIR/sweep.json                      what was run, by which code, with the texts of the scenarios
    DIR/runs/0000-000000000-000000499.parquet      configuration 0, the first 500 seeds; likewise
    DIR/elections/ incidents/ leaderships/ failovers/ outages/  the rows of the same runs

Sorted by name, the parts are in the order of configurations and seeds. The part in `runs` is written last:
where it exists, the chunk is finished.
"""

from __future__ import annotations

import json
import platform
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

import analysis.measures.columns
from analysis import sweep_files
from analysis.measures.columns import Columns, readers
from analysis.measures.metrics import METRICS
from leadersim.sweeps.grid import Configuration, Span
from sim.errors import TraceError, UserError
from sim.files import lock, write_atomically, write_text

if TYPE_CHECKING:
    import pyarrow as pa

# Rows -----------------------------------------------------------------------------------------------

Row = dict[str, Any]
"""Columns by name: the seed, and what is known of a run, or of a thing that happened in it."""
Rows = dict[str, list[Row]]
"""Rows by table."""

LOCK = ".lock"
CRASHED = "crashed"
"""The verdict of a run that did not come to an end, by a bug of leadersim; `error` says which."""
OUTCOME = ("digest", "verdict", "reason", "violated", "error")
TABLES = ("elections", "incidents", "leaderships", "failovers", "outages", "runs")
"""In the order of writing: `runs` last, so that a part of it vouches for the others."""
COLUMNS: dict[str, Columns] = {
    **{name: {"seed": "seed", **analysis.measures.columns.TABLES[name]} for name in TABLES if name != "runs"},
    "runs": {"seed": "seed", **dict.fromkeys(OUTCOME, "text"), "duration_s": "float"}
    | {name: "int" if each.unit in ("count", "bytes") else "float" for name, each in METRICS.items()},
}
_READERS = {table: readers(table) for table in TABLES if table != "runs"}


def rows_of(table: str, seed: int, found: Iterable[object]) -> list[Row]:
    """Return a row for each thing that happened in one run."""
    read = _READERS[table].items()
    return [{"seed": seed, **{name: column(each) for name, column in read}} for each in found]


def crashed(seed: int, error: str, verdict: str = CRASHED) -> Rows:
    """Return the rows of a run that did not come to an end; it failed if that is not leadersim's mistake."""
    return {"runs": [{"seed": seed, **dict.fromkeys(OUTCOME, ""), "verdict": verdict, "error": error}]}


def schema(table: str, paths: Iterable[str]) -> pa.Schema:
    """Return the Arrow schema of a table in a sweep that varies `paths`; metrics have their unit in it."""
    import pyarrow as pa

    types = sweep_files.arrow_types()
    units = {name: {"unit": metric.unit} for name, metric in METRICS.items()} if table == "runs" else {}
    configuration = ("scenario", "protocol", *(f"vary.{path}" for path in paths))
    return pa.schema(
        [pa.field(name, pa.string()) for name in configuration]
        + [pa.field(name, types[kind], metadata=units.get(name)) for name, kind in COLUMNS[table].items()]
    )


def arrow(table: str, configuration: Configuration, rows: Iterable[Row]) -> pa.Table:
    """Return rows of one configuration as an Arrow table, with the columns of the configuration."""
    import pyarrow as pa

    layout = schema(table, configuration.varied)
    same = dict(zip(layout.names, configuration.key, strict=False))
    return pa.Table.from_pylist([same | row for row in rows], schema=layout)


# The directory --------------------------------------------------------------------------------------


class Store:
    """One directory, of a sweep that `identity` describes: code, arguments and scenario texts."""

    def __init__(self, folder: Path, identity: Mapping[str, Any]) -> None:
        self.folder = folder
        self._identity = json.loads(json.dumps(identity))
        self._lock: ExitStack | None = None

    def open(self, resume: bool) -> None:
        """Begin, or go on with what the same command began; nobody else can until `close`.

        Raises:
            UserError: the directory cannot be written, is being written, holds a sweep already, or one of
                other arguments or of other code.
        """
        from importlib.metadata import version

        self.close()
        self._lock = lock(self.folder / LOCK)
        description = self.folder / sweep_files.DESCRIPTION
        if description.exists():
            self._compare(sweep_files.describe(self.folder), resume)
            finished = {part(span) for span in self.spans()}
            # Of a client that was killed, or of two with the same runs; first what vouches for the others.
            for table in reversed(TABLES):
                for path in (self.folder / table).glob("*.par*"):
                    if path.name not in finished:
                        path.unlink(missing_ok=True)
        elif any(self.spans()):
            raise UserError(f"{self.folder}: has parts of a sweep, but no sweep.json; take another directory")
        else:
            versions = {name: version(name) for name in ("numpy", "simpy", "pyarrow")}
            versions["python"] = platform.python_version()
            told = {
                "format": sweep_files.FORMAT,
                "version": sweep_files.VERSION,
                **self._identity,
                "versions": versions,
            }
            write_text(description, json.dumps(told, indent=2) + "\n")

    def close(self) -> None:
        """Let others write to the directory."""
        if self._lock is not None:
            self._lock.close()
            self._lock = None

    def __del__(self) -> None:
        """Do so also where a sweep did not get as far as to run."""
        self.close()

    def _compare(self, found: Mapping[str, Any], resume: bool) -> None:
        if not resume:
            raise UserError(f"{self.folder} holds a sweep already: go on with --resume, or take another")
        for name, value in self._identity.items():
            if found.get(name) != value:
                difference = _difference(name, found.get(name), value)
                raise UserError(f"{self.folder}: cannot be resumed: {difference}")

    def spans(self) -> list[Span]:
        """Return which chunks are finished, in order; where two have runs in common, one of them."""
        return [Span(*each) for each in sweep_files.disjoint(sweep_files.parts(self.folder))]

    def write(self, configuration: Configuration, span: Span, rows: Rows) -> None:
        """Write the parts of a chunk; UserError, with the reason, if that cannot be."""
        import pyarrow.parquet as pq

        for table in TABLES:
            found = arrow(table, configuration, rows.get(table, ()))
            write_atomically(
                self.folder / table / part(span), partial(pq.write_table, found, compression="zstd")
            )

    def read(self, span: Span) -> Rows:
        """Return the rows of a finished chunk that summaries are made of."""
        return {table: self._load(table, span) for table in ("failovers", "runs")}

    def _load(self, table: str, span: Span) -> list[Row]:
        try:
            rows: list[Row] = sweep_files.read(self.folder, table, _part(span), COLUMNS[table]).to_pylist()
        except TraceError as error:
            raise UserError(f"{error}; remove {part(span)} in runs/") from error
        return rows


def part(span: Span) -> str:
    """Return the name of the files of a chunk."""
    return _part(span).name


def _part(span: Span) -> sweep_files.Part:
    return sweep_files.Part(span.configuration, span.start, span.stop)


def gaps(finished: Sequence[Span], configurations: int, runs: int) -> Iterator[Span]:
    """Yield what is missing of `configurations` times `runs` runs, in order."""
    for configuration in range(configurations):
        start = 0
        for span in finished:
            if span.configuration == configuration:
                if span.start > start:
                    yield Span(configuration, start, span.start)
                start = span.stop
        if start < runs:
            yield Span(configuration, start, runs)


def _difference(name: str, found: Any, wanted: Any) -> str:
    if isinstance(found, dict) and isinstance(wanted, dict):
        key = next(key for key in {**wanted, **found} if found.get(key) != wanted.get(key))
        if name == "scenarios":
            return f"the text of the scenario {key} is another"
        name, found, wanted = key, found.get(key), wanted.get(key)
    return f"it was begun with {name} = {found}, this is {name} = {wanted}"
