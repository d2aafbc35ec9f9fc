"""Timestamps and intervals as text. Both are integers of microseconds, which timestamps count from 2000.

The time zone of every session is UTC, so a day always has 24 hours. Months have no fixed length, and are
refused. So is all other text that is not understood, because PostgreSQL accepts many more forms.
"""

import re
from datetime import UTC, datetime, timedelta
from fractions import Fraction

from leadersim._addons.hosted.servers.postgres_port.errors import UnsupportedSql

SECOND_US = 1_000_000
MINUTE_US = 60 * SECOND_US
HOUR_US = 3600 * SECOND_US
DAY_US = 86_400 * SECOND_US
UNIX_EPOCH_US = -946_684_800 * SECOND_US
_ORIGIN = datetime(2000, 1, 1, tzinfo=UTC)
UNITS_US = {
    **dict.fromkeys(("us", "microsecond", "microseconds"), 1),
    **dict.fromkeys(("ms", "millisecond", "milliseconds"), 1000),
    **dict.fromkeys(("s", "sec", "secs", "second", "seconds"), SECOND_US),
    **dict.fromkeys(("m", "min", "mins", "minute", "minutes"), MINUTE_US),
    **dict.fromkeys(("h", "hour", "hours"), HOUR_US),
    **dict.fromkeys(("d", "day", "days"), DAY_US),
    **dict.fromkeys(("w", "week", "weeks"), 7 * DAY_US),
}
_QUANTITY = rf"([-+]?\d+(?:\.\d+)?) *({'|'.join(UNITS_US)}|$)(?: +|$)"
_CLOCK = r"([-+]?)(\d+):([0-5]\d):([0-5]\d(?:\.\d+)?)$"
_TIMESTAMP = r"\d{4}-\d\d-\d\d([ T]\d\d:\d\d(:\d\d(\.\d{1,6})?)?(Z|[-+]\d\d(:\d\d)?)?)?"


def parsed_interval(text: str) -> int:
    """Return the length of an interval such as `1 min 30s` or `00:01:30`."""
    plain = re.sub(_CLOCK, r"\1\2h \1\3m \1\4s", text.strip().lower())
    parts = [(Fraction(number), UNITS_US[unit or "s"]) for number, unit in re.findall(_QUANTITY, plain)]
    if not re.fullmatch(f"(?:{_QUANTITY})+", plain) or len({size for _, size in parts}) < len(parts):
        raise UnsupportedSql(f"the interval '{text}'", "write it like '10 seconds', in units up to weeks")
    return sum(round(number * size) for number, size in parts)


def interval_text(length_us: int) -> str:
    """Return an interval as PostgreSQL writes the difference of two timestamps."""
    sign = "-" if length_us < 0 else ""
    length = timedelta(microseconds=abs(length_us))
    days = f"{sign}{length.days} days " if length.days else ""
    return f"{days}{sign}{(_ORIGIN + length % timedelta(days=1)).time()}"


def parsed_timestamp(text: str, has_zone: bool) -> int:
    """Return the time that ISO 8601 text stands for. A type without a time zone ignores an offset."""
    if text == "epoch":
        return UNIX_EPOCH_US
    if not re.fullmatch(_TIMESTAMP, text):
        raise UnsupportedSql(f"the timestamp '{text}'", "write it in ISO 8601, or use 'epoch'")
    try:
        moment = datetime.fromisoformat(text)
    except ValueError:
        raise UnsupportedSql(f"the timestamp '{text}'") from None
    if not has_zone or moment.tzinfo is None:
        moment = moment.replace(tzinfo=UTC)
    return (moment - _ORIGIN) // timedelta(microseconds=1)


def timestamp_text(time_us: int, has_zone: bool) -> str:
    """Return a timestamp in the ISO style."""
    text = str(_ORIGIN.replace(tzinfo=None) + timedelta(microseconds=time_us))
    return f"{text}+00" if has_zone else text
