"""Reading and writing trace files, which are versioned JSON lines.

A header with the format and the version is followed by one record per line: first its `kind`, and then the
fields of its class in `sim.trace.records`. The last record is `run_ended`, which reveals truncation.
"""

from __future__ import annotations

import gc
import json
import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import MISSING, fields
from functools import lru_cache
from itertools import islice
from pathlib import Path
from types import UnionType
from typing import Any, BinaryIO, Literal, Union, get_args, get_origin, get_type_hints

from sim.errors import TraceError, one_line
from sim.trace.records import BY_KIND, Record, as_dict
from sim.untrusted.files import open_file, write_atomically

FORMAT = "leadersim-trace"
VERSION = 5
_BATCH = 512
_CONTROL = re.compile(rb"(?<!\\)(?:\\\\)*\\u00(?:[01]|7[fF]|[89])")  # as JSON writes it


def in_order(records: Iterable[Record]) -> list[Record]:
    """Return records of all kinds in order of time, `run_started` first and `run_ended` last."""
    rank = {"RunStarted": 0, "RunEnded": 2}
    return sorted(records, key=lambda record: (rank.get(type(record).__name__, 1), record.at_ns))


_text = json.JSONEncoder(separators=(",", ":")).encode


def write_jsonl(path: Path, records: Iterable[Record]) -> None:
    """Write a trace as JSON lines; UserError if the file cannot be written."""

    def write(file: BinaryIO) -> None:
        file.write(json.dumps({"format": FORMAT, "version": VERSION}).encode() + b"\n")
        file.writelines(f"{_text(as_dict(record))}\n".encode() for record in in_order(records))

    write_atomically(path, write)


def read(path: Path, leave_out: Collection[str] = ()) -> list[Record]:
    """Return the records of a trace file.

    Args:
        path: The file.
        leave_out: Kinds of record to skip without parsing them, such as "noted".

    Raises:
        TraceError: The file is not a trace, is corrupt or truncated, or has another version.
    """
    try:
        with without_collector():
            rows = list(_json_rows(path, leave_out))
            records = [_record(path, number, row) for number, row in rows]
    except OSError as error:
        raise TraceError(f"cannot read {path}: {error.strerror or error}") from error
    if not records or type(records[-1]).__name__ != "RunEnded":
        raise TraceError(f"{path}: truncated: the last record is not run_ended")
    return records


@contextmanager
def without_collector() -> Iterator[None]:
    """Disable the garbage collector. Reading creates no garbage, yet collections double its time."""
    was_on = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was_on:
            gc.enable()


def _json_rows(path: Path, leave_out: Collection[str]) -> Iterator[tuple[int, Any]]:
    begins = tuple(f'{{"kind":"{kind}",'.encode() for kind in leave_out)
    # Read bytes, so that invalid UTF-8 is reported with its line number.
    with open_file(path) as lines:
        _check_header(path, _parse(path, 1, lines.readline()))
        wanted = ((number, line) for number, line in enumerate(lines, start=2) if not line.startswith(begins))
        while batch := list(islice(wanted, _BATCH)):
            yield from _parsed(path, batch)


def _parsed(path: Path, batch: list[tuple[int, bytes]]) -> Iterator[tuple[int, Any]]:
    """Parse a batch of lines at once. On an error, parse them one by one to report the line."""
    array = b"[" + b",".join(line for _, line in batch) + b"]"
    try:
        rows = [] if b"\\u00" in array else json.loads(array)
    except (ValueError, RecursionError):
        rows = []
    if len(rows) != len(batch):
        rows = [_parse(path, number, line) for number, line in batch]
    yield from zip((number for number, _ in batch), rows, strict=True)


def _parse(path: Path, number: int, text: str | bytes) -> Any:
    """Parse one record. Control characters are refused, because they could reach a terminal or plot."""
    try:
        if _CONTROL.search(text if isinstance(text, bytes) else text.encode()):
            raise ValueError("found a control character")
        return json.loads(text)
    except (ValueError, TypeError, AttributeError, RecursionError) as error:
        raise TraceError(f"{path}:{number}: not a record: {one_line(error)}") from error


def _check_header(path: Path, header: Any) -> None:
    if not isinstance(header, dict) or header.get("format") != FORMAT:
        raise TraceError(f"{path}:1: not a leadersim trace")
    if str(header.get("version")) != str(VERSION):
        raise TraceError(
            f"{path}:1: trace version {header.get('version')}; this leadersim reads version {VERSION}. "
            "Run the scenario again with --out to renew it"
        )


def _record(path: Path, number: int, row: Any) -> Record:
    kind = str(row.pop("kind", "")) if isinstance(row, dict) else ""
    if kind not in BY_KIND:
        raise TraceError(f"{path}:{number}: unknown kind of record")
    cls, required, known, tuples = _shape(kind)
    if not required <= row.keys() <= known:
        raise TraceError(f"{path}:{number}: {cls.__name__} has fields {sorted(known)}, found {sorted(row)}")
    try:
        for name, hint in tuples.items():
            if name in row:
                row[name] = _tuples(hint, row[name])
        _check_types(cls, tuple(row), tuple(map(type, row.values())))
    except TypeError as error:
        raise TraceError(f"{path}:{number}: {cls.__name__}: {error}") from None
    return cls(**row)


@lru_cache(maxsize=4096)  # a trace has few combinations, and millions of records
def _check_types(cls: type, names: tuple[str, ...], types: tuple[type, ...]) -> None:
    """Raise TypeError if a field's type differs from the one that the record class declares."""
    hints = get_type_hints(cls)
    for name, actual in zip(names, types, strict=True):
        allowed = {get_origin(hint) or hint for hint in _alternatives(hints[name])}
        if not allowed & {actual, Any} and not (actual is int and float in allowed):
            raise TypeError(f"{name} is {actual.__name__}")


def _alternatives(hint: Any) -> tuple[Any, ...]:
    if get_origin(hint) is Literal:
        return tuple(map(type, get_args(hint)))
    if get_origin(hint) in (Union, UnionType):
        return tuple(each for part in get_args(hint) for each in _alternatives(part))
    return (hint,)


@lru_cache(maxsize=256)
def _shape(kind: str) -> tuple[type, frozenset[str], frozenset[str], dict[str, Any]]:
    """Return a kind's class, its required fields, all its fields, and the types of its tuple fields."""
    cls = BY_KIND[kind]
    hints = get_type_hints(cls)
    return (
        cls,
        frozenset(field.name for field in fields(cls) if field.default is MISSING),
        frozenset(field.name for field in fields(cls)),
        {name: hint for name, hint in hints.items() if get_origin(hint) is tuple},
    )


def _tuples(hint: Any, value: Any) -> Any:
    """Convert JSON lists to tuples where the type hint requires it. Raise TypeError if they do not fit it."""
    if get_origin(hint) is tuple:
        inner: Sequence[Any] = get_args(hint)
        if not isinstance(value, list):
            raise TypeError(f"found {type(value).__name__} instead of a list")
        if inner[-1] is ...:
            return tuple(_tuples(inner[0], item) for item in value)
        if len(value) != len(inner):
            raise TypeError(f"found a list of {len(value)} items instead of {len(inner)}")
        return tuple(map(_tuples, inner, value))
    if hint in (str, int) and type(value) is not hint:
        raise TypeError(f"found {type(value).__name__} in a list, instead of {hint.__name__}")
    return value
