"""Readers for the CSV files that a scenario can name: measured values, and round-trip times between regions.

Errors are ValueErrors that name the file and the line. They quote no content until the file is known to be
a table, because a scenario can name any file and its errors may appear in a public CI log.
"""

from __future__ import annotations

import csv
import re
from collections.abc import Callable, Mapping
from decimal import Decimal, InvalidOperation
from pathlib import Path
from typing import NamedTuple

from sim.syntax.quantities import DURATION_MAX_NS, DURATIONS
from sim.untrusted.files import read_file

FILE_MAX = 1 << 24
LINES_MAX = 1_000_000
_MISSING = ("", "-", "na", "n/a", "nan", "null", "none", "*", "inf")
Rows = list[tuple[int, list[str]]]  # line number from 1, cells


# Measured values --------------------------------------------------------------------------------


def read_column(path: Path, units: Mapping[str, int], name: str | None, unit: str | None) -> tuple[int, ...]:
    """Return one column of measured values, sorted, in the smallest of `units`.

    The column is the one called `name`. Without `name` it is the first numeric column if `unit` is given, and
    otherwise the only one whose header ends in a unit (`latency_ms`). A file without a header needs `unit`.
    """
    table = read_rows(path)
    _, first_row = table[0]
    header = []
    if not _is_number(first_row[0]):
        header = [cell.lower() for cell in first_row]
        table = table[1:]
    sizes = {symbol.lower(): size for symbol, size in units.items()}
    index = _find_column(path, table, header, sizes, name, unit)
    if header and not unit:
        unit = header[index].rpartition("_")[2]
    size = sizes.get((unit or "").lower())
    if size is None:
        known = ", ".join(symbol for symbol in units if symbol.isascii())
        raise ValueError(f"{path}: the values have no unit; set `unit:` to one of {known}")
    values = []
    for line, row in table:
        if index < len(row) and row[index].lower() not in _MISSING:
            values.append(_read_cell(path, line, row[index], size))
    if not values:
        raise ValueError(f"{path} has no values")
    return tuple(sorted(values))


def _find_column(
    path: Path, body: Rows, header: list[str], units: Mapping[str, int], name: str | None, unit: str | None
) -> int:
    """Return the index of the column with the values."""
    if name is not None:
        if name.lower() not in header:
            raise ValueError(f"{path} has no column '{name}' in its first line")
        return header.index(name.lower())
    if unit is not None:
        first_row = body[0][1] if body else []
        for index, cell in enumerate(first_row):
            if _is_number(cell):
                return index
        raise ValueError(f"{path} has no numeric column")
    with_unit = [i for i, cell in enumerate(header) if "_" in cell and cell.rpartition("_")[2] in units]
    if len(with_unit) != 1:
        raise ValueError(
            f"{path}: expected one column such as latency_ms, found {len(with_unit)}; set `column:`"
        )
    return with_unit[0]


# Round-trip times -------------------------------------------------------------------------------


class RoundTrips(NamedTuple):
    """Round-trip times between regions. Cells are parsed on demand, since a scenario uses few of them."""

    regions: tuple[str, ...]
    between: Callable[[str, str], int | None]
    """Returns the round-trip time between two regions in nanoseconds, or None if there is no value."""


_SOURCES = ("from", "source", "src", "from_region", "a", "region_from")
_TARGETS = ("to", "target", "destination", "dst", "to_region", "b", "region_to")
_Cell = Callable[[tuple[str, str]], tuple[int, str]]  # two regions -> line and text, "" where there is none


def read_round_trips(path: Path) -> RoundTrips:
    """Read round-trip times from `from,to,rtt_ms` rows, or from a square matrix with row and column names.

    Values are in milliseconds, unless the third header (or the corner of the matrix) ends in another unit. If
    that header contains `latency`, `one_way`, `owd` or `delay` but not `rtt`, the values are one-way times
    and are doubled.
    """
    table = read_rows(path)
    header = [cell.lower() for cell in table[0][1]]
    long_form = len(header) >= 3 and header[0] in _SOURCES and header[1] in _TARGETS
    names, cell = _read_pairs(path, table[1:]) if long_form else _read_square(path, table)
    if long_form:
        heading = header[2]
    elif len(header) > len(names):
        heading = header[0]
    else:
        heading = ""
    unit = re.split(r"[^a-z]+", heading.strip(" )]"))[-1]
    one_way = re.search("latency|one.?way|owd|delay", heading) and "rtt" not in heading
    scale = DURATIONS.get(unit, DURATIONS["ms"]) * (2 if one_way else 1)

    def between(source: str, target: str) -> int | None:
        # Fall back to the opposite direction if this one is missing.
        for line, text in (cell((source, target)), cell((target, source))):
            if text.lower() not in _MISSING:
                time_ns = _read_cell(path, line, text, scale)
                if time_ns >= 0:
                    return time_ns
                raise ValueError(f"{path}, line {line}: found {text}, expected a time that is not negative")
        return None

    return RoundTrips(names, between)


def _read_pairs(path: Path, body: Rows) -> tuple[tuple[str, ...], _Cell]:
    cells: dict[tuple[str, str], tuple[int, str]] = {}
    for line, row in body:
        if len(row) < 3:
            raise ValueError(f"{path}, line {line}: found {len(row)} cells, expected from, to and a time")
        if (row[0], row[1]) in cells:
            raise ValueError(f"{path}, line {line}: found {row[0]} to {row[1]} a second time")
        cells[row[0], row[1]] = (line, row[2])
    names = dict.fromkeys(name for pair in cells for name in pair)
    return tuple(names), lambda pair: cells.get(pair, (0, ""))


def _read_square(path: Path, table: Rows) -> tuple[tuple[str, ...], _Cell]:
    top = table[0][1]
    by_name = {row[0]: (line, row[1:]) for line, row in table[1:]}
    names = tuple(by_name)
    # The top row repeats the names of the rows, with or without a cell for the corner.
    if not names or tuple(top[-len(names) :]) != names or len(top) > len(names) + 1:
        raise ValueError(f"{path}: expected from,to,rtt_ms, or a square with the same names on top and left")
    position = {name: index for index, name in enumerate(names)}

    def cell(pair: tuple[str, str]) -> tuple[int, str]:
        line, row = by_name[pair[0]]
        return line, row[position[pair[1]]] if position[pair[1]] < len(row) else ""

    return names, cell


# Files, rows and cells --------------------------------------------------------------------------


def read_data_file(path: Path) -> str:
    """Return the text of a data file, unless it is too large."""
    try:
        data = read_file(path, FILE_MAX)
    except OSError as error:
        raise ValueError(f"cannot read {path}: {error.strerror}") from None
    if len(data) > FILE_MAX:
        raise ValueError(f"{path} is larger than the limit of {FILE_MAX} bytes")
    if data.count(b"\n") > LINES_MAX:
        raise ValueError(f"{path} has more lines than the limit of {LINES_MAX}")
    try:
        return data.decode("utf-8-sig")
    except UnicodeDecodeError:
        raise ValueError(f"{path} is not UTF-8 text") from None


def read_rows(path: Path) -> Rows:
    """Return the rows of a file whose cells are separated by commas, semicolons, tabs or spaces.

    Empty lines and lines that start with `#` are skipped.
    """
    text = read_data_file(path)
    lines = [
        (number, line)
        for number, line in enumerate(text.splitlines(), 1)
        if line.strip() and line.lstrip()[0] != "#"
    ]
    if not lines:
        raise ValueError(f"{path} is empty")
    _, first_line = lines[0]
    for separator in ",;\t":
        if separator in first_line:
            return [(number, _split_cells(path, number, line, separator)) for number, line in lines]
    return [(number, line.split()) for number, line in lines]


def _split_cells(path: Path, number: int, line: str, separator: str) -> list[str]:
    try:
        (cells,) = csv.reader([line], delimiter=separator, strict=True)
    except csv.Error as error:
        raise ValueError(f"{path}, line {number}: not CSV: {error}") from None
    return [cell.strip() for cell in cells]


def _is_number(text: str) -> bool:
    try:
        return Decimal(text).is_finite()
    except InvalidOperation:
        return False


def _read_cell(path: Path, line: int, text: str, scale: int) -> int:
    """Return a cell in the smallest unit. It is rounded, since measurements are not exact."""
    try:
        value = Decimal(text)
    except InvalidOperation:
        raise ValueError(f"{path}, line {line}: found text, expected a number") from None
    if not value.is_finite() or abs(value) * scale > DURATION_MAX_NS:
        raise ValueError(f"{path}, line {line}: found {text[:40]}, more than the limit of 10 years")
    return int((value * scale).to_integral_value())
