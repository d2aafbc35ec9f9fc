"""Damages files: their bytes, their tokens, their structure, and what they mean. One seed makes one file."""

import json
import re
from collections.abc import Callable, Iterator, Sequence
from random import Random
from typing import Any

HOSTILE = (
    "trap:SPEC", "trap:WORK", "trap:Nothing", "os:system", "/proc/self/environ", "../secret.csv", "/dev/zero",
    "pipe", "/etc/passwd", "secret.csv", "data.csv", "x\x1b[2J\x07", "::error::no", "=cmd|' /C calc'!A0",
    "\u202e", "\x00", "", " ", "null", "~", "on", "&a", "*a", "!!python/object/apply:os.system", "<<",
    "---", "{", "[", ":",
    "-1", "0", "1e999", "9" * 40, "0x10", "010", ".nan", "1_000", "-0s", "1ns", "10y", "9999999999s",
    "100%", "101%",
    "1000000", "1000001", "0/s", "1/ns", "1000000/s", "nan", "Infinity", "-Infinity", "$(id)", "`id`",
    "%s%n", "\\", "\ud7ff",
)  # fmt: skip
"""Words that mean something to somebody: to YAML, Python, a shell, a terminal, a spreadsheet, or to us."""

_TOKEN = re.compile(r"[\w.%/+-]+|\S", re.ASCII)


def damaged(data: bytes, others: Sequence[bytes], random: Random) -> bytes:
    """Return a file that one to four accidents have happened to; `others` are files of its kind."""
    for _ in range(random.choice((1, 1, 1, 2, 4))):
        data = random.choice(ACCIDENTS)(data, random.choice(others), random)
    return data


# Bytes --------------------------------------------------------------------------------------------


def _place(data: bytes, random: Random) -> int:
    return random.randrange(len(data) + 1)


def _cut_off(data: bytes, other: bytes, random: Random) -> bytes:
    return data[: _place(data, random)]


def _flip(data: bytes, other: bytes, random: Random) -> bytes:
    changed = bytearray(data)
    for _ in range(random.choice((1, 2, 8, 64))):
        if changed:
            changed[random.randrange(len(changed))] ^= 1 << random.randrange(8)
    return bytes(changed)


def _splice(data: bytes, other: bytes, random: Random) -> bytes:
    return data[: _place(data, random)] + other[_place(other, random) :]


def _repeat(data: bytes, other: bytes, random: Random) -> bytes:
    start = _place(data, random)
    part = data[start : start + random.choice((1, 10, 1000))]
    return data[:start] + part * random.choice((2, 50, 3000)) + data[start:]


# Tokens -------------------------------------------------------------------------------------------


def _tokens(data: bytes, other: bytes, random: Random) -> bytes:
    text = data.decode("utf-8", "replace")
    found = list(_TOKEN.finditer(text))
    if not found:
        return data
    place, source = random.choice(found), _TOKEN.findall(other.decode("utf-8", "replace")) or [""]
    new = random.choice((random.choice(HOSTILE), random.choice(source)))
    return (text[: place.start()] + new + text[place.end() :]).encode("utf-8", "replace")


def _lines(data: bytes, other: bytes, random: Random) -> bytes:
    lines, new = data.splitlines(keepends=True), other.splitlines(keepends=True) or [b""]
    at = random.randrange(len(lines) + 1)
    kind = random.randrange(3)
    if kind == 0:
        lines[at:at] = [random.choice(new)]
    elif kind == 1:
        del lines[at : at + 1]
    else:
        random.shuffle(lines)
    return b"".join(lines)


# Structure and meaning ------------------------------------------------------------------------------


def _structure(data: bytes, other: bytes, random: Random) -> bytes:
    """Move, remove, wrap and replace parts of what the file says."""
    values, source = _read(data), _read(other)
    if not isinstance(values, dict):
        return data
    places = list(_places(values))
    parts = [part[key] for part, key in _places(source)] if isinstance(source, dict) else [None]
    if not places:
        return data
    container, key = random.choice(places)
    value = container[key]
    kind = random.randrange(6)
    if kind == 0:
        del container[key]
    elif kind == 1:
        container[key] = random.choice(parts or [None])
    elif kind == 2:
        container[key] = [value] * random.choice((1, 2, 100))
    elif kind == 3:
        container[key] = {str(value)[:20]: value}
    elif kind == 4:
        container[key] = random.choice((None, True, 0, -1, 2**70, 1.5, "", [], {}, random.choice(HOSTILE)))
    else:
        container[key] = _changed(value, random)
    text = json.dumps(values, ensure_ascii=random.random() < 0.5, default=str)  # YAML has dates, too
    return text.encode("utf-8", "replace")


def _changed(value: Any, random: Random) -> Any:
    """Return a value of the same kind that means something else."""
    if isinstance(value, str) and (number := re.search(r"\d+", value)):
        other = random.choice(
            ("0", "1", "2", "7", "1000", "1000000", str(int(number[0]) * 10), str(int(number[0]) // 10))
        )
        return value[: number.start()] + other + value[number.end() :]
    if isinstance(value, bool):
        return not value
    if isinstance(value, int):
        return random.choice((0, 1, 2, value + 1, value * 10, 1000, 10**6))
    if isinstance(value, list):
        return random.sample(value, len(value))
    return value


def _read(data: bytes) -> Any:
    import yaml

    try:
        return yaml.load(data, Loader=yaml.CSafeLoader) if len(data) < 100_000 else None
    except Exception:
        return None


def _places(value: Any) -> Iterator[tuple[Any, Any]]:
    """Yield every container with each of its keys."""
    keys = list(value) if isinstance(value, dict) else range(len(value)) if isinstance(value, list) else ()
    for key in keys:
        yield value, key
        yield from _places(value[key])


ACCIDENTS: tuple[Callable[[bytes, bytes, Random], bytes], ...] = (
    _cut_off, _flip, _splice, _repeat, _lines, _tokens, _tokens, _tokens,
    _structure, _structure, _structure, _structure,
)  # fmt: skip
