"""Readers for the CSV files that a scenario can name: measured values, and round-trip times between regions.

Both take their values from the column that is named, or else from the only one that can be meant. Errors are
ValueErrors. They quote no header until the file is known to be a table of numbers, because a scenario can
name any file and its errors may appear in a public CI log.
"""

import re
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import NamedTuple

from sim.syntax.csv_cells import (
    Cell,
    Row,
    Table,
    check_decimal_marks,
    check_widths,
    is_number,
    read_number,
    read_table,
)
from sim.syntax.data_files import DataFile
from sim.syntax.quantities import DURATIONS

_UNIT_NAMES = {
    "ns": ("nsec", "nsecs", "nanos", "nanosecond", "nanoseconds"),
    "us": ("usec", "usecs", "micros", "microsecond", "microseconds"),
    "ms": ("msec", "msecs", "millis", "millisecond", "milliseconds"),
    "s": ("sec", "secs", "second", "seconds"),
    "min": ("mins", "minute", "minutes"),
    "h": ("hour", "hours"),
    "d": ("day", "days"),
    "%": ("percent",),
}
_TOTAL = (
    r"(grand|sub)?-?total(s|e|es)?|sum(me|ma|a|mary)?|overall|average|avg|mean|totaal|somme|soma|razem"
    r"|gesamt\w*|insgesamt|ergebnis|mittelwert|durchschnitt|moyenne|promedio|итого?|всего|[合总總小][計计]|総計|합계"
)
_SUMMARY = re.compile(
    rf"({_TOTAL})([ _].*)?|.*[ _]({_TOTAL})|all( .*)?|count|median|(min|max)(imum)?|std ?(dev)?"
)
"""The label of a row that sums up others, such as `Total (ms)` or `eu-west total`, but not `total-01`."""
_NOT_MEASURED = re.compile(
    r"|unnamed 0|run|trial|seed|samples?|row|index|n|port|date"
    r"|(.* )?(id|seq|number|count|timestamp|bytes|percent|%|per (s|sec|second))"
)
"""The words of a header whose numbers cannot be meant, such as `run`, `icmp_seq` or none at all."""
_COUNTS = re.compile(r"(.* )?count|samples|n")
_CHOICES_MAX = 12


# Measured values --------------------------------------------------------------------------------


def read_column(
    file: DataFile, units: Mapping[str, int], name: str | None, unit: str | None
) -> tuple[int, ...]:
    """Return one column of measured values, sorted, in the smallest of `units`.

    `unit` is needed if the column's header does not end in a unit, as `latency_ms` and `Pause (ms)` do.
    """
    path = file.path
    table = read_table(file)
    header, body = _split_header(table, is_named=name is not None)
    check_widths(path, body, len(header))
    columns = dict(enumerate(header))
    index = _choose_column(table, columns, units, name, "set `column:` to one of")
    _refuse_totals(path, body)
    if name is None and any(_COUNTS.fullmatch(" ".join(_split_words(heading))) for heading in header):
        raise ValueError(
            f"{path}: a column may say how often each value occurred; write one row for each measurement, or "
            "set `column:` to read each row once"
        )
    size = _choose_size(path, header[index], _find_units(columns, units).get(index), unit, units)
    cells = [row.cell(index) for row in body]
    check_decimal_marks(table, cells)
    values = [read_number(path, cell, size) for cell in cells if not cell.is_missing]
    if not values:
        raise ValueError(f"{path} has no values")
    return tuple(sorted(values))


def _refuse_totals(path: Path, rows: list[Row]) -> None:
    """Refuse a row with a label such as Total. Its value shows nothing: 1, 2, 3 and 6 may all be measured."""
    for row in rows:
        if any(_SUMMARY.fullmatch(text[:200].lower().strip("*:.=()[] ")) for text in row.texts):
            raise ValueError(
                f"{path}, line {row.line}: found a total or another summary; remove this row, or change its "
                "label if it is a measurement"
            )


def _split_header(table: Table, is_named: bool) -> tuple[list[str], list[Row]]:
    """Return the header and the other rows. A single column needs no header, and then gets an empty one."""
    first, *body = table.rows
    place = f"{table.path}, line {first.line}"
    if is_named or any(text and not is_number(text) for text in first.texts):
        return first.texts, body
    if len(first.texts) > 1:
        raise ValueError(
            f"{place}: found several numbers and no header; add a header such as run,latency_ms, or write "
            "0.5 if 0,5 is one number"
        )
    if first.texts == ["0"]:
        raise ValueError(
            f"{place}: found 0, which may be a value, or what pandas calls an unnamed column; begin the file "
            "with a header such as latency_ms"
        )
    return [""], table.rows


def _choose_size(
    path: Path, heading: str, in_header: str | None, stated: str | None, units: Mapping[str, int]
) -> int:
    """Return the size of the unit that the scenario states, or else of that in the header."""
    unit = in_header if stated is None else _find_symbol(stated.lower(), units)
    if unit is None:
        known = ", ".join(symbol for symbol in units if symbol.isascii())
        problem = "the values have no unit" if stated is None else "the unit is unknown"
        raise ValueError(f"{path}: {problem}; set `unit:` to one of {known}")
    may_be_minimum = _split_words(heading)[-1:] == ["min"]
    if in_header and units[in_header] != units[unit] and not may_be_minimum:
        raise ValueError(f"{path}: the header says {in_header}, but `unit:` says {unit}; correct one of them")
    return units[unit]


# Round-trip times -------------------------------------------------------------------------------


class RoundTrips(NamedTuple):
    """Round-trip times between regions. Cells are parsed on demand, since a scenario uses few of them."""

    regions: tuple[str, ...]
    between: Callable[[str, str], int | None]
    """Returns the round-trip time between two regions in nanoseconds, or None if there is no value."""


class _Matrix(NamedTuple):
    """The cells of either layout by their two regions, and the nanoseconds in a unit of their values."""

    regions: tuple[str, ...]
    cells: dict[tuple[str, str], Cell]
    size: int


_SOURCES = ("from", "source", "src", "from_region", "a", "region_from")
_TARGETS = ("to", "target", "destination", "dst", "to_region", "b", "region_to")
_ONE_WAY = re.compile("latenc|delay|owd|one ?way")
_ROUND_TRIP = re.compile("rtt|round ?trip")
_WITH_UNIT = "end the header in ns, us, ms or s, as in rtt_ms"


def read_round_trips(file: DataFile) -> RoundTrips:
    """Read round-trip times from `from,to,rtt_ms` rows, or from a square matrix with row and column names.

    A square matrix is in milliseconds, unless its corner ends in another unit.
    """
    path = file.path
    table = read_table(file)
    _refuse_totals(path, table.rows[1:])
    matrix = _read_pairs(table) or _read_square(table)
    check_decimal_marks(table, matrix.cells.values())

    def between(source: str, target: str) -> int | None:
        # Fall back to the opposite direction if this one is missing.
        for pair in ((source, target), (target, source)):
            cell = matrix.cells.get(pair)
            if cell is None or cell.is_missing:
                continue
            time_ns = read_number(path, cell, matrix.size)
            if time_ns < 0:
                raise ValueError(
                    f"{path}, line {cell.line}: found {cell.text}, expected a time that is not negative"
                )
            return time_ns
        return None

    return RoundTrips(matrix.regions, between)


def _read_pairs(table: Table) -> _Matrix | None:
    """Return the matrix of a table with a row for each pair of regions, or None if it has another layout."""
    path = table.path
    header, *body = table.rows
    names = ["_".join(_split_words(text)) for text in header.texts]
    source = next((index for index, name in enumerate(names) if name in _SOURCES), None)
    target = next((index for index, name in enumerate(names) if name in _TARGETS), None)
    if source is None or target is None or len(names) < 3:
        return None
    if body and is_number(body[0].cell(target).text) and body[0].texts[0] in header.texts:
        return None  # a square whose regions are called a and b
    check_widths(path, body, len(names))
    columns = {index: text for index, text in enumerate(header.texts) if index not in (source, target)}
    index = _choose_column(table, columns, DURATIONS, None, "keep only one of")
    size = _find_round_trip_size(path, columns[index])
    if size is None:
        raise ValueError(f"{path}: the times have no known unit; {_WITH_UNIT}")
    cells: dict[tuple[str, str], Cell] = {}
    for row in body:
        if len(row.texts) <= max(source, target, index):
            raise ValueError(
                f"{path}, line {row.line}: found {len(row.texts)} cells, expected from, to and a time"
            )
        pair = row.texts[source], row.texts[target]
        if not all(pair):
            raise ValueError(f"{path}, line {row.line}: found an empty cell, expected the name of a region")
        if pair in cells:
            raise ValueError(f"{path}, line {row.line}: found {pair[0]} to {pair[1]} a second time")
        cells[pair] = row.cell(index)
    regions = dict.fromkeys(region for pair in cells for region in pair)
    return _Matrix(tuple(regions), cells, size)


def _read_square(table: Table) -> _Matrix:
    path = table.path
    header, *body = table.rows
    regions = tuple(row.texts[0] for row in body)
    # The top row repeats the names of the rows, with or without a cell for the corner.
    has_corner = len(header.texts) > len(regions)
    corner, *top = header.texts if has_corner else ["", *header.texts]
    if not regions or sorted(top) != sorted(set(regions)) or len(top) != len(regions):
        raise ValueError(
            f"{path}: expected from,to,rtt_ms in the first line, or a square with the same names on top and "
            "left, without a title or row numbers"
        )
    check_widths(path, body, len(top) + 1)
    position = {region: index for index, region in enumerate(top, 1)}
    cells = {}
    for region, row in zip(regions, body, strict=True):
        # A row may end at the diagonal. In a shorter one, it is unclear which cells were left out.
        if len(row.texts) <= position[region]:
            raise ValueError(f"{path}, line {row.line}: found too few cells, expected one for each region")
        for target, text in zip(top, row.texts[1:], strict=False):
            cells[region, target] = Cell(row.line, text)
    size = _find_round_trip_size(path, corner)
    if size is None and _suggests_unit(corner):
        raise ValueError(f"{path}: the corner of the matrix has no known unit; {_WITH_UNIT}")
    return _Matrix(regions, cells, size or DURATIONS["ms"])


def _find_round_trip_size(path: Path, heading: str) -> int | None:
    """Return the size of the unit in a heading, if it has one. Refuse a heading that can be misread."""
    words = _split_words(heading)
    phrase = " ".join(words)
    unit = _find_unit(heading, DURATIONS)
    if words[-1:] == ["min"]:
        raise ValueError(f"{path}: min in the header may mean minutes or the minimum; {_WITH_UNIT}")
    if _ONE_WAY.search(phrase) and not _ROUND_TRIP.search(phrase):
        raise ValueError(
            f"{path}: the header suggests one-way times, but a matrix holds round-trip times; write "
            f"rtt_{unit or 'ms'} in the header, and double the values if they are one-way times"
        )
    return DURATIONS[unit] if unit else None


def _suggests_unit(corner: str) -> bool:
    """Return whether a corner is like `rtt_ticks`, `Ping (jiffies)` or `seconds_avg`, and not like `from`."""
    words = _split_words(corner)
    has_brackets = "(" in corner or "[" in corner
    return has_brackets or "rtt" in words[:-1] or any(_find_symbol(word, DURATIONS) for word in words[:-1])


# Headers ----------------------------------------------------------------------------------------


def _choose_column(
    table: Table, columns: Mapping[int, str], units: Mapping[str, int], name: str | None, advice: str
) -> int:
    """Return the index of the column with the values. `advice` precedes the choices in an error."""
    numeric: set[int] = set()
    for row in table.rows[1:]:
        # A column of values such as "70 ms" cannot be read, but may be the one that is meant.
        numeric.update(index for index, text in enumerate(row.texts) if is_number(text.rstrip("nuµms ")))
    if name is not None:
        found = [index for index, heading in columns.items() if heading.lower() == name.strip().lower()]
        problem = f"found {len(found) or 'no'} columns called '{name}'"
    elif found := list(_find_units(columns, units)):
        # A unit does not single out a column: in `latency,jitter_ms`, only the wrong one has it.
        for index, heading in columns.items():
            may_be_meant = index in numeric and not _NOT_MEASURED.fullmatch(" ".join(_split_words(heading)))
            if may_be_meant and index not in found:
                found.append(index)
        problem = f"found {len(found)} columns that may hold the values"
    else:
        found = list(columns)
        problem = "found no columns whose header ends in a unit"
    if len(found) == 1:
        return found[0]
    choices = [repr(heading[:40]) for index, heading in columns.items() if heading and index in numeric]
    if not choices or not any(map(is_number, table.rows[1].texts)):
        raise ValueError(
            f"{table.path}: expected one line of headers with numbers directly below it; remove any title"
        )
    if len(choices) > _CHOICES_MAX:
        choices[_CHOICES_MAX:] = ["..."]
    raise ValueError(f"{table.path}: {problem}; {advice} {', '.join(choices)}")


def _find_units(columns: Mapping[int, str], units: Mapping[str, int]) -> dict[int, str]:
    """Return the unit of each column that has one. Beside `rtt_max`, `rtt_min` is not in minutes."""
    endings = {index: _split_words(heading)[-1:] for index, heading in columns.items()}
    has_maximum = ["max"] in endings.values()
    found = {}
    for index, heading in columns.items():
        is_minimum = has_maximum and endings[index] == ["min"]
        if not is_minimum and (unit := _find_unit(heading, units)):
            found[index] = unit
    return found


def _find_unit(heading: str, units: Mapping[str, int]) -> str | None:
    """Return the unit in which a heading ends, as in `rtt_seconds`, `RTT (µs)` or `pauseMs`."""
    words = _split_words(heading)
    is_name = len(heading) < 2 or heading.lower() == "min"  # such as a column called d
    is_rate = words[-2:-1] == ["per"] or heading.rstrip(")]").endswith(("/s", "/sec", "/min", "/h"))
    if not words or is_name or is_rate:
        return None
    return _find_symbol(words[-1], units)


def _find_symbol(word: str, units: Mapping[str, int]) -> str | None:
    """Return the one of `units` for which a word in lower case stands."""
    for symbol in units:
        if word == symbol.lower() or word in _UNIT_NAMES.get(symbol, ()):
            return symbol
    return None


def _split_words(heading: str) -> list[str]:
    spaced = re.sub("(?<=[a-z]{2})(?=[A-Z][a-z])", " ", heading)
    return re.findall(r"[^\W_]+|%", spaced.lower())
