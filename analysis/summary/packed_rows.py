"""`PackedRows`: the rows of one table as compressed Arrow columns, which a large sweep keeps in memory.

As dicts, the rows of one run take about 15 kB. Plain Arrow columns still take 3 kB, although most values
are the same in every run. Each column is compressed separately, because a summary reads only a few at a time.

A single run does not import Arrow, and the course in a browser does not have it, so it is imported late.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import cache
from typing import TYPE_CHECKING, Any

from analysis.measures.columns import TABLES, Row, stored_columns

if TYPE_CHECKING:
    import pyarrow as pa

_CODEC = "zstd"


class PackedRows:
    """Rows of the table called `table`, whose `contents` have its `arrow_schema`."""

    def __init__(self, table: str, contents: pa.Table) -> None:
        import pyarrow as pa

        self._table = table
        self._length: int = contents.num_rows
        # By position: the size and the compressed bytes of each column that has any value.
        self._columns: dict[int, tuple[int, bytes]] = {}
        for position, column in enumerate(contents.columns):
            if column.null_count < self._length:
                plain = pa.record_batch([column.combine_chunks()], ["values"]).serialize()
                self._columns[position] = plain.size, pa.compress(plain, _CODEC, asbytes=True)

    def __len__(self) -> int:
        return self._length

    def has_values(self, name: str) -> bool:
        """Return whether the table has such a column, with any value other than None."""
        return arrow_schema(self._table).get_field_index(name) in self._columns

    def read_column(self, name: str) -> list[Any]:
        """Return a column as Python values. All are None if the table has no such column."""
        position = arrow_schema(self._table).get_field_index(name)
        values: list[Any] = [None] * self._length
        if position in self._columns:
            values = self._decompress(position).to_pylist()
        if TABLES[self._table].get(name) in ("texts", "ints"):
            return [tuple(value or ()) for value in values]
        return values

    def unpack(self) -> pa.Table:
        """Return the contents that were packed."""
        import pyarrow as pa

        schema = arrow_schema(self._table)
        columns = []
        for position, field in enumerate(schema):
            if position in self._columns:
                columns.append(self._decompress(position))
            else:
                columns.append(pa.nulls(self._length, field.type))
        return pa.Table.from_arrays(columns, schema=schema)

    def _decompress(self, position: int) -> pa.Array:
        import pyarrow as pa

        size, compressed = self._columns[position]
        plain = pa.decompress(compressed, size, _CODEC)
        return pa.ipc.read_record_batch(plain, _column_schema(self._table, position)).column(0)


def to_arrow(table: str, rows: Sequence[Row] | PackedRows) -> pa.Table:
    """Return rows of the table called `table` as an Arrow table. A value that a row lacks is null."""
    import pyarrow as pa

    if isinstance(rows, PackedRows):
        return rows.unpack()
    return pa.Table.from_pylist(list(rows), arrow_schema(table))


@cache
def arrow_schema(table: str) -> pa.Schema:
    """Return the names and the Arrow types of the `stored_columns` of a table."""
    import pyarrow as pa

    types = {
        "text": pa.string(),
        "seed": pa.uint64(),
        "int": pa.int64(),
        "float": pa.float64(),
        "time": pa.float64(),
        "bool": pa.bool_(),
        "texts": pa.list_(pa.string()),
        "ints": pa.list_(pa.int64()),
    }
    return pa.schema({name: types[kind] for name, kind in stored_columns(table).items()})


@cache
def _column_schema(table: str, position: int) -> pa.Schema:
    import pyarrow as pa

    return pa.schema([arrow_schema(table).field(position)])
