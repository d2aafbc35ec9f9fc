"""The SQL types that the server has, their formats on the wire, and its errors."""

from __future__ import annotations

import struct
from enum import IntEnum
from typing import Any, NoReturn

from sim.hosted.servers import refusal


class SqlError(Exception):
    """An ErrorResponse. The arguments are its SQLSTATE and its message."""


class Fatal(Exception):
    """Like `SqlError`, but it also ends the session."""


class Unsupported(Exception):
    """The server does not implement a part of a statement. The argument names that part."""


def refuse(what: str) -> NoReturn:
    """Abort the run."""
    advice = "it has advisory locks, transactions and pg_locks but no tables, so stub this in the test"
    refusal.refuse("postgres", what, advice)


class Type(IntEnum):
    """A type by its OID. UNKNOWN is that of a quoted literal or a parameter until its use determines one."""

    UNKNOWN = 0
    BOOLEAN = 16
    NAME = 19
    BIGINT = 20
    SMALLINT = 21
    INTEGER = 23
    TEXT = 25
    OID = 26
    FLOAT8 = 701
    VARCHAR = 1043
    NUMERIC = 1700
    VOID = 2278


NUMBERS = (Type.SMALLINT, Type.INTEGER, Type.BIGINT, Type.NUMERIC, Type.FLOAT8)
"""Each can be converted implicitly to the later ones."""
INTEGERS = (*NUMBERS[:3], Type.OID)
TEXTS = (Type.TEXT, Type.VARCHAR, Type.NAME)
BINARY = dict(
    zip(
        (*INTEGERS, Type.BOOLEAN, Type.FLOAT8),
        map(struct.Struct, ["!h", "!i", "!q", "!I", "!?", "!d"]),
        strict=True,
    )
)


def checked(value: Any, kind: Type) -> Any:
    """Return `value`, or fail if it is outside the range of an integer type."""
    if kind in INTEGERS:
        try:
            BINARY[kind].pack(value)
        except struct.error:
            raise SqlError("22003", f"{kind.name.lower()} out of range") from None
    return value


def parsed(text: str, kind: Type) -> Any:
    """Return the value that `text` stands for."""
    try:
        if kind is Type.BOOLEAN:
            return ["f", "false", "off", "no", "0", "t", "true", "on", "yes", "1"].index(
                text.strip().lower()
            ) >= 5
        if kind in (*NUMBERS, Type.OID):
            return checked(int(text), kind) if kind in INTEGERS else float(text)
    except ValueError:
        raise SqlError("22P02", f'invalid input syntax for type {kind.name.lower()}: "{text}"') from None
    return text


def decoded(data: bytes, kind: Type, binary: int) -> Any:
    """Return the value of a parameter."""
    if binary and kind is Type.NUMERIC:
        refuse("a numeric parameter in the binary format")
    return BINARY[kind].unpack(data)[0] if binary and kind in BINARY else parsed(data.decode(), kind)


def encoded(value: Any, kind: Type, binary: int) -> bytes:
    """Return a column of a row, with its length."""
    if value is None:
        return struct.pack("!i", -1)
    if binary and kind in BINARY:
        data = BINARY[kind].pack(value)
    elif kind is Type.BOOLEAN:
        data = b"t" if value else b"f"
    else:
        data = str(value).encode()
    return struct.pack("!i", len(data)) + data


def hash_bytes(data: bytes, seed: int = 0) -> int:
    """Return PostgreSQL's variant of Bob Jenkins's lookup3 hash, as a signed 64-bit integer.

    The low half is the 32-bit hash. Source: `hash_bytes_extended` in `src/common/hashfn.c`.
    """
    mask = 0xFFFF_FFFF
    state = [0x9E37_79B9 + len(data) + 3_923_095] * 3

    def rotated(word: int, bits: int) -> int:
        return (word << bits | (word & mask) >> 32 - bits) & mask

    def add(*words: int) -> None:
        state[:] = [(old + word) & mask for old, word in zip(state, words, strict=True)]

    def mix() -> None:
        for step, bits in enumerate((4, 6, 8, 16, 19, 4)):
            x, y, z = step % 3, (step + 1) % 3, (step + 2) % 3
            state[x] = (state[x] - state[z]) & mask ^ rotated(state[z], bits)
            state[z] = (state[z] + state[y]) & mask

    if seed:
        add(seed >> 32, seed, 0)
        mix()
    whole = len(data) - len(data) % 12
    for words in struct.iter_unpack("<3I", data[:whole]):
        add(*words)
        mix()
    a, b, c = struct.unpack("<3I", data[whole:].ljust(12, b"\0"))
    add(a, b, c << 8)
    for step, bits in enumerate((14, 11, 25, 16, 4, 14, 24)):
        x, y = (step + 2) % 3, (step + 1) % 3
        state[x] = ((state[x] ^ state[y]) - rotated(state[y], bits)) & mask
    return int.from_bytes(struct.pack("<2I", state[2], state[1]), "little", signed=True)
