"""The SQL types that the server has, their conversions, and their formats on the wire."""

import math
import struct
from decimal import ROUND_HALF_UP, Decimal, InvalidOperation
from enum import IntEnum
from typing import Any
from uuid import UUID  # noqa: TID251  only to parse and format

from leadersim._addons.hosted.servers.postgres_port import times
from leadersim._addons.hosted.servers.postgres_port.errors import SqlError, UnsupportedSql

Row = dict[str, Any]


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
    TIMESTAMP = 1114
    TIMESTAMPTZ = 1184
    INTERVAL = 1186
    NUMERIC = 1700
    VOID = 2278
    UUID = 2950


NUMBERS = (Type.SMALLINT, Type.INTEGER, Type.BIGINT, Type.NUMERIC, Type.FLOAT8)
"""Each can be converted implicitly to the later ones."""
INTEGERS = (*NUMBERS[:3], Type.OID)
TEXTS = (Type.TEXT, Type.VARCHAR, Type.NAME)
TIMESTAMPS = (Type.TIMESTAMP, Type.TIMESTAMPTZ)
BINARY = dict(
    zip(
        (*INTEGERS, Type.BOOLEAN, Type.FLOAT8, *TIMESTAMPS),
        map(struct.Struct, ["!h", "!i", "!q", "!I", "!?", "!d", "!q", "!q"]),
        strict=True,
    )
)
_FIRST_US = times.parsed_timestamp("0001-01-01", has_zone=False)
_LAST_US = times.parsed_timestamp("9999-12-31 23:59:59.999999", has_zone=False)
_NEGATIVE = 0x4000  # the sign of a numeric


def checked(value: Any, kind: Type) -> Any:
    """Return `value`, or fail if it is outside the range of its type."""
    if kind in INTEGERS:
        try:
            BINARY[kind].pack(value)
        except struct.error:
            raise SqlError("22003", f"{kind.name.lower()} out of range") from None
    if kind in (Type.NUMERIC, Type.FLOAT8) and not math.isfinite(value):
        raise UnsupportedSql(f"the number {value}")
    if kind in TIMESTAMPS and not _FIRST_US <= value <= _LAST_US:
        raise UnsupportedSql("a timestamp that is infinite, or outside the years 1 to 9999")
    if kind is Type.INTERVAL and abs(value) > _LAST_US - _FIRST_US:
        raise UnsupportedSql("an interval of more than 9999 years")
    return value


def signed(value: int, bits: int) -> int:
    """Return the low bits of `value` in two's complement."""
    return (value + (1 << bits - 1)) % (1 << bits) - (1 << bits - 1)


def fits(given: Type, wanted: Type) -> bool:
    """Return whether PostgreSQL converts between two types implicitly."""
    for family in (NUMBERS, TIMESTAMPS):
        if given in family and wanted in family:
            return family.index(given) <= family.index(wanted)
    return (
        given in (wanted, Type.UNKNOWN)
        or {given, wanted} <= {*TEXTS}
        or (wanted is Type.OID and given in INTEGERS)
    )


def is_assignable(given: Type, wanted: Type) -> bool:
    """Return whether a value of one type can be stored in a column of the other."""
    if wanted in TEXTS:
        return given in (*TEXTS, *NUMBERS, Type.OID, Type.UUID)
    return fits(given, wanted) or fits(wanted, given)


def converted(value: Any, given: Type, wanted: Type) -> Any:
    """Return a value as another type. An OID and a 32-bit integer are converted bit for bit."""
    if given in TEXTS or wanted in TEXTS:
        return parsed(_text(value, given), wanted)
    if wanted is Type.OID and given is not Type.BIGINT:
        return value % (1 << 32)
    if (given, wanted) == (Type.OID, Type.INTEGER):
        return signed(value, 32)
    if wanted in INTEGERS:
        return int(value.to_integral_value(ROUND_HALF_UP)) if given is Type.NUMERIC else round(value)
    if wanted is Type.NUMERIC:
        return Decimal(f"{value:.15g}" if given is Type.FLOAT8 else value)
    return float(value) if wanted is Type.FLOAT8 else value


def parsed(text: str, kind: Type) -> Any:
    """Return the value that `text` stands for."""
    if kind in TIMESTAMPS:
        return times.parsed_timestamp(text, has_zone=kind is Type.TIMESTAMPTZ)
    if kind is Type.INTERVAL:
        return times.parsed_interval(text)
    try:
        if kind is Type.BOOLEAN:
            return ["f", "false", "off", "no", "0", "t", "true", "on", "yes", "1"].index(
                text.strip().lower()
            ) >= 5
        if kind in (*NUMBERS, Type.OID):
            return {Type.NUMERIC: Decimal, Type.FLOAT8: float}.get(kind, int)(text)
        if kind is Type.UUID:
            return str(UUID(text))
    except ValueError, InvalidOperation:
        raise SqlError("22P02", f'invalid input syntax for type {kind.name.lower()}: "{text}"') from None
    return text


def _text(value: Any, kind: Type) -> str:
    if kind is Type.BOOLEAN:
        return "t" if value else "f"
    if kind in TIMESTAMPS:
        return times.timestamp_text(value, has_zone=kind is Type.TIMESTAMPTZ)
    if kind is Type.INTERVAL:
        return times.interval_text(value)
    if kind is Type.FLOAT8:
        return repr(value).removesuffix(".0")
    return f"{value:zf}" if kind is Type.NUMERIC else str(value)


def _unpacked(data: bytes, kind: Type) -> Any:
    if kind in BINARY:
        return BINARY[kind].unpack(data)[0]
    if kind is Type.INTERVAL:
        time_us, days, months = struct.unpack("!qii", data)
        if months:
            raise UnsupportedSql("an interval of months")
        return time_us + days * times.DAY_US
    if kind is Type.NUMERIC:
        count, weight, sign, scale = struct.unpack_from("!hhHh", data)
        if sign not in (0, _NEGATIVE):
            return Decimal("NaN")
        digits = "".join(f"{digit:04}" for digit in struct.unpack_from(f"!{count}h", data, 8))
        number = Decimal(f"0.{digits}e{4 * (weight + 1)}")
        number = Decimal(f"{number:.{scale}f}")
        return number.copy_negate() if sign else number
    return str(UUID(bytes=data)) if kind is Type.UUID else data.decode()


def _packed(value: Any, kind: Type) -> bytes:
    if kind in BINARY:
        return BINARY[kind].pack(value)
    if kind is Type.INTERVAL:
        return struct.pack("!qii", value, 0, 0)
    if kind is Type.NUMERIC:  # its digits have the base 10,000
        whole, _, fraction = f"{value:f}".lstrip("-0").partition(".")
        groups = math.ceil(len(whole) / 4)
        text = whole.zfill(4 * groups) + fraction
        digits = [int(text[at : at + 4].ljust(4, "0")) for at in range(0, len(text), 4)]
        sign = _NEGATIVE if value < 0 else 0
        return struct.pack(f"!hhHh{len(digits)}h", len(digits), groups - 1, sign, len(fraction), *digits)
    return UUID(value).bytes if kind is Type.UUID else str(value).encode()


def decoded(data: bytes, kind: Type, binary: int) -> Any:
    """Return the value of a parameter."""
    return checked(_unpacked(data, kind) if binary else parsed(data.decode(), kind), kind)


def encoded(value: Any, kind: Type, binary: int) -> bytes:
    """Return a column of a row, with its length."""
    if value is None:
        return struct.pack("!i", -1)
    data = _packed(value, kind) if binary else _text(value, kind).encode()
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
            x = step % 3
            y = (step + 1) % 3
            z = (step + 2) % 3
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
        x = (step + 2) % 3
        y = (step + 1) % 3
        state[x] = ((state[x] ^ state[y]) - rotated(state[y], bits)) & mask
    return int.from_bytes(struct.pack("<2I", state[2], state[1]), "little", signed=True)
