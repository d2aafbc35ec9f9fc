"""Splits a CSV file into cells, and reads numbers from them.

Errors are ValueErrors that name the file and the line. They quote no cell that is not a number, because a
scenario can name any file and its errors may appear in a public CI log.
"""

import csv
import re
from collections.abc import Iterable
from decimal import Decimal
from pathlib import Path
from typing import NamedTuple

from sim.syntax.data_files import DataFile
from sim.syntax.quantities import DURATION_MAX_NS

_MISSING = ("", "-", "na", "n/a", "nan", "null", "none", "*")
_NUMBER = re.compile(r"[+-]?([0-9]+([.,][0-9]*)?|[.,][0-9]+)([eE][+-]?[0-9]{1,3})?")
_INFINITE = re.compile(r"[+-]?(inf|infinity|∞)", re.IGNORECASE)
_THOUSANDS = re.compile(r"[+-]?[1-9][0-9]{0,2}[.,][0-9]{3}")
_DIGITS_MAX = 400


class Cell(NamedTuple):
    """The text of a cell, and its line, counted from 1."""

    line: int
    text: str

    @property
    def is_missing(self) -> bool:
        """Whether it says that nothing was measured."""
        return self.text.lower() in _MISSING


class Row(NamedTuple):
    """The texts of a row's cells, and its line, counted from 1."""

    line: int
    texts: list[str]

    def cell(self, index: int) -> Cell:
        """Return a cell, which is empty if the row ends before it."""
        return Cell(self.line, self.texts[index] if index < len(self.texts) else "")


class Table(NamedTuple):
    """A CSV file without its comments, its empty rows and its empty columns. It has at least one row."""

    path: Path
    separator: str
    rows: list[Row]


def read_table(file: DataFile) -> Table:
    """Return the cells of a file, which may be separated by commas, semicolons or tabs."""
    path = file.path
    lines = ["" if line.lstrip().startswith("#") else line for line in file.text.split("\n")]
    separator = _take_separator(lines)
    reader = csv.reader(
        (f"{line}\n" for line in lines), delimiter=separator, skipinitialspace=True, strict=True
    )
    try:
        rows = [Row(reader.line_num, [text.strip() for text in texts]) for texts in reader]
    except csv.Error as error:
        raise ValueError(f"{path}, line {reader.line_num}: not CSV: {error}") from None
    rows = _drop_empty(rows)
    if not rows:
        raise ValueError(f"{path} is empty")
    return Table(path, separator, rows)


def _take_separator(lines: list[str]) -> str:
    """Return the separator that the first line uses. Excel's line `sep=;` names it, and is cleared."""
    index = next((index for index, line in enumerate(lines) if line.strip()), 0)
    if named := re.fullmatch("sep=([,;|\t])", lines[index]):
        lines[index] = ""
        return named[1]
    outside_quotes = re.sub('"[^"]*"', "", lines[index])
    return next((sign for sign in "\t;" if sign in outside_quotes), ",")


def _drop_empty(rows: list[Row]) -> list[Row]:
    """Remove the empty rows and columns that a spreadsheet saves around a table."""
    filled: set[int] = set()
    for row in rows:
        filled.update(index for index, text in enumerate(row.texts) if text)
    kept = []
    for row in rows:
        if any(row.texts):
            kept.append(Row(row.line, [text for index, text in enumerate(row.texts) if index in filled]))
    return kept


def check_widths(path: Path, rows: Iterable[Row], width: int) -> None:
    """Refuse a row with more cells than the header, since it is unclear to which columns they belong."""
    for row in rows:
        if len(row.texts) > width:
            raise ValueError(
                f"{path}, line {row.line}: found {len(row.texts)} cells, but the first line has {width}; "
                "remove any title above the header, and write numbers without commas, as in 1234.5"
            )


def is_number(text: str) -> bool:
    """Return whether a text is a number, with a decimal point or comma. It may be infinite."""
    return bool(_NUMBER.fullmatch(text) or _INFINITE.fullmatch(text))


def check_decimal_marks(table: Table, cells: Iterable[Cell]) -> None:
    """Refuse values in which a comma or a point may separate thousands.

    `1,234` is 1.234 beside `0,5`, and is otherwise ambiguous. So is `1.234` in a file with semicolons, which
    spreadsheets write in the countries that use a decimal comma, and in a single column beside `980`.
    """
    numbers = [cell for cell in cells if _NUMBER.fullmatch(cell.text)]
    with_comma = [cell for cell in numbers if "," in cell.text]
    with_point = [cell for cell in numbers if "." in cell.text]
    if with_comma and with_point:
        raise ValueError(
            f"{table.path}: line {with_comma[0].line} has a number with a comma, and line "
            f"{with_point[0].line} one with a point; write all numbers like 1234.5"
        )
    is_beside_integers = len(table.rows[0].texts) == 1 and len(with_point) < len(numbers)
    doubtful = with_comma or (with_point if table.separator == ";" or is_beside_integers else [])
    if doubtful and all(_THOUSANDS.fullmatch(cell.text) for cell in doubtful):
        line, text = doubtful[0]
        whole, fraction = re.split("[.,]", text)
        raise ValueError(
            f"{table.path}, line {line}: found {text}, which may have decimals or a thousands separator; "
            f"write {whole}.{fraction}0 or {whole}{fraction}"
        )


def read_number(path: Path, cell: Cell, scale: int) -> int:
    """Return a cell in the smallest unit. It is rounded, since measurements are not exact."""
    place = f"{path}, line {cell.line}"
    if _INFINITE.fullmatch(cell.text):
        raise ValueError(
            f"{place}: found {cell.text}, which cannot be simulated; write a finite value such as your "
            "timeout, or simulate the loss with a fault"
        )
    if len(cell.text) > _DIGITS_MAX or not _NUMBER.fullmatch(cell.text):
        has_digits = re.match("[+-]?[0-9]", cell.text)
        hint = " such as 1234.5, without a unit, spaces or thousands separators" if has_digits else ""
        raise ValueError(f"{place}: found text, expected a number{hint}")
    value = Decimal(cell.text.replace(",", ".")) * scale
    if abs(value) > DURATION_MAX_NS:
        raise ValueError(f"{place}: found {cell.text[:40]}, more than the limit of 10 years")
    return int(value.to_integral_value())
