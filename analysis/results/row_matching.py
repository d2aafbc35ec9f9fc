"""Finds out to which run of a sweep a row of a DataFrame belongs."""

from __future__ import annotations

from collections.abc import Sequence
from math import nan
from typing import TYPE_CHECKING, Any

from analysis.measures.columns import (
    Columns,
    Row,
    column_name,
    stored_columns,
)
from analysis.saved.parts import STORED
from analysis.summary.summary import Summary
from sim.errors import UserError

if TYPE_CHECKING:
    pass


def matches(row: Row, summary: Summary) -> bool:
    """Return whether a row can belong to a configuration. A column that the row lacks matches any value."""
    return all(row.get(column, value) == value for column, value in summary.columns.items())


def read_row(row: Any) -> Row:
    """Return the values of a Series or a named tuple. Raise UserError unless it is a row of a table."""
    import pandas as pd

    values: dict[Any, Any] = row._asdict() if hasattr(row, "_asdict") else {}
    if isinstance(row, pd.Series):
        values = row.to_dict()
    if "seed" not in values and "runs" not in values:
        raise UserError("expected one row with its seed, such as sweep.runs.iloc[0], or else seed=NUMBER")
    return values


def list_stored_tables(summary: Summary, seed: object) -> list[tuple[Columns, Sequence[Row]]]:
    """Return the columns of each table in `STORED`, and one run's rows. `runs` has the user's measures."""
    stored = summary.tables
    run_columns = stored_columns("runs") | dict.fromkeys(stored.column("measures", "name"), "float")
    measures = {row["name"]: row["value"] for row in stored.select_run("measures", seed)}
    runs = [run | measures for run in stored.select_run("runs", seed)]
    tables: list[tuple[Columns, Sequence[Row]]] = [(run_columns, runs)]
    for name in STORED:
        if name not in ("runs", "measures"):
            tables.append((stored_columns(name), list(stored.select_run(name, seed))))
    return tables


def share_columns(row: Row, columns: Columns) -> Columns:
    """Return the columns of a table that a row of a DataFrame has too."""
    return {name: kind for name, kind in columns.items() if column_name(name) in row}


def has_same_values(row: Row, own: Row, columns: Columns) -> bool:
    """Return whether a row of a DataFrame has the values of a stored row, apart from tuples."""
    import pandas as pd

    for name, kind in columns.items():
        if kind in ("texts", "ints"):
            continue
        expected = own.get(name, nan)
        found = row[column_name(name)]
        if pd.isna(expected) or pd.isna(found):
            is_same = pd.isna(expected) and pd.isna(found)
        else:
            is_same = found == expected
        if not is_same:
            return False
    return True
