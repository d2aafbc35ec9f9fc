"""How a summary stores its runs: as a list of chunks, each with the rows and the aggregate of some runs.

A chunk holds its rows as dicts, or as `PackedRows` if it is part of a large or a saved sweep. Code that may
see a million runs names the columns that it needs, and does not have to know which of the two it reads.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import chain
from typing import TYPE_CHECKING, Any

from analysis.measures.columns import Row, stored_columns
from analysis.summary.aggregate import AGGREGATED_COLUMNS, Aggregate, aggregate_runs, merge_aggregates
from analysis.summary.packed_rows import PackedRows, to_arrow

if TYPE_CHECKING:
    import pyarrow as pa

JOINED_RUNS = 32
"""Packed chunks with fewer runs are joined, because a chunk takes about 30 kB however few runs it has."""


class Chunk:
    """The rows that some consecutive runs have in each table.

    Args:
        tables: The rows, by the name of their table. A table without rows may be left out.
        aggregate: The aggregate of these runs, if it is already known.
    """

    def __init__(
        self, tables: Mapping[str, Sequence[Row] | PackedRows], aggregate: Aggregate | None = None
    ) -> None:
        self._tables = tables
        self._aggregate = aggregate
        self.runs = self.count("runs")
        self.is_packed = isinstance(tables.get("runs"), PackedRows)

    @property
    def aggregate(self) -> Aggregate:
        """The checks and findings of the runs. Raises TraceError if they come from a damaged file."""
        if self._aggregate is None:
            self._aggregate = aggregate_runs(self.select("runs", *AGGREGATED_COLUMNS))
        return self._aggregate

    def count(self, table: str) -> int:
        """Return the number of rows in a table."""
        return len(self._tables.get(table, ()))

    def has_values(self, table: str, name: str) -> bool:
        """Return whether a column has any value other than None. This unpacks nothing."""
        rows = self._tables.get(table, ())
        if isinstance(rows, PackedRows):
            return rows.has_values(name)
        return any(row.get(name) is not None for row in rows)

    def column(self, table: str, name: str) -> list[Any]:
        """Return a column of a table, with None for each row that has no such value."""
        rows = self._tables.get(table, ())
        if isinstance(rows, PackedRows):
            return rows.read_column(name)
        return [row.get(name) for row in rows]

    def select(self, table: str, *names: str) -> Iterator[Row]:
        """Return the rows of a table with only these columns, or with all columns if none is named."""
        rows = self._tables.get(table, ())
        if not names and not isinstance(rows, PackedRows):
            return iter(rows)
        names = names or tuple(stored_columns(table))
        columns = [self.column(table, name) for name in names]
        return (dict(zip(names, values, strict=True)) for values in zip(*columns, strict=True))

    def take(self, runs: int) -> Chunk:
        """Return the rows of the first runs."""
        seeds = set(self.column("runs", "seed")[:runs])
        tables = {}
        for table in self._tables:
            tables[table] = [row for row in self.select(table) if row["seed"] in seeds]
        return Chunk(tables)

    def to_arrow(self, table: str) -> pa.Table:
        """Return a table as Arrow columns."""
        return to_arrow(table, self._tables.get(table, ()))

    def pack(self) -> Chunk:
        """Return the same runs as compressed columns, together with their aggregate."""
        aggregate = self.aggregate
        try:
            return Chunk({name: PackedRows(name, self.to_arrow(name)) for name in self._tables}, aggregate)
        except OverflowError, TypeError, ValueError:
            # A user's protocol may report what Arrow cannot hold, such as a term of more than 64 bits.
            return self


def join_chunks(chunks: Sequence[Chunk]) -> Chunk:
    """Return one packed chunk with the runs of all these chunks."""
    tables = {}
    for name in dict.fromkeys(chain.from_iterable(chunk._tables for chunk in chunks)):
        tables[name] = _join_table(name, chunks)
    # Runs that were read from disk are aggregated only if somebody asks for their verdict.
    if any(chunk._aggregate is None for chunk in chunks):
        return Chunk(tables)
    return Chunk(tables, merge_aggregates([chunk.aggregate for chunk in chunks]))


def _join_table(name: str, chunks: Sequence[Chunk]) -> PackedRows:
    """Return the rows of one table, from all these chunks."""
    import pyarrow as pa

    if any(chunk.is_packed for chunk in chunks):
        return PackedRows(name, pa.concat_tables(chunk.to_arrow(name) for chunk in chunks))
    # Single results have a chunk each, and are ten times faster to convert together.
    rows = chain.from_iterable(chunk.select(name) for chunk in chunks)
    return PackedRows(name, to_arrow(name, list(rows)))


class ChunkedTables:
    """The tables of any number of runs.

    Attributes:
        chunks: The runs, in the order in which they were added.
    """

    def __init__(self, chunks: Iterable[Chunk] = ()) -> None:
        self.chunks = list(chunks)

    def add(self, chunk: Chunk) -> None:
        """Add runs. Even if Ctrl-C interrupts this, either all their rows are added or none."""
        self.chunks.append(chunk)

        # Slow runs arrive in chunks of one or two.
        small: list[Chunk] = []
        for last in reversed(self.chunks):
            if not last.is_packed or last.runs >= JOINED_RUNS:
                break
            small.insert(0, last)
        if sum(each.runs for each in small) >= JOINED_RUNS:
            self.chunks[-len(small) :] = [join_chunks(small)]

    def count(self, table: str) -> int:
        """Return the number of rows in a table."""
        return sum(chunk.count(table) for chunk in self.chunks)

    def has_values(self, table: str, name: str) -> bool:
        """Return whether a column has any value other than None."""
        return any(chunk.has_values(table, name) for chunk in self.chunks)

    def column(self, table: str, name: str) -> Iterator[Any]:
        """Return the values of a column, with None for each row that has no such value."""
        return chain.from_iterable(chunk.column(table, name) for chunk in self.chunks)

    def select(self, table: str, *names: str) -> Iterator[Row]:
        """Yield the rows of a table with only these columns, or with all columns if none is named."""
        for chunk in self.chunks:
            yield from chunk.select(table, *names)

    def select_run(self, table: str, seed: object) -> Iterator[Row]:
        """Yield the rows that the run with this seed has in a table."""
        for chunk in self.chunks:
            if seed in chunk.column(table, "seed"):
                yield from (row for row in chunk.select(table) if row["seed"] == seed)

    def split(self, runs: int) -> Iterator[Chunk]:
        """Yield all rows in chunks of about this many runs. There is always at least one chunk."""
        group: list[Chunk] = []
        runs_in_group = 0
        for chunk in self.chunks:
            if runs_in_group >= runs and chunk.runs:
                yield join_chunks(group)
                group = []
                runs_in_group = 0
            group.append(chunk)
            runs_in_group += chunk.runs
        yield join_chunks(group)
