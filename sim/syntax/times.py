"""Points in time. They are written as the duration since the start of the run, or as a time of day."""

import re
from collections.abc import Mapping
from typing import Annotated, Literal

from protocols.api import SECOND
from sim.syntax.base import Context
from sim.syntax.quantities import DURATIONS, Syntax, describe, duration, write_duration

_DAY_NS = DURATIONS["d"]
_TIME_OF_DAY = r"([01]?[0-9]|2[0-3]):([0-5][0-9])(?::([0-5][0-9])(?:\.([0-9]{1,9}))?)?"
_EXPECTED = "a time of day on the 24-hour clock, such as 14:00 or 14:00:05.250"
TIME_PATTERN = f"(?:{duration.pattern.strip('^$')}|{_TIME_OF_DAY})"
"""A point in time, as a regular expression."""


def read_time(written: object, context: Context) -> int:
    """Parse a point in time into nanoseconds since the start of the run.

    While the start is unknown, a time of day is only checked, and gives 0.
    """
    if not is_time_of_day(written):
        return duration(written)
    read_time_of_day(written)
    if not context.is_start_known:
        return 0
    start_ns = context.start_ns
    duration_ns = context.duration_ns
    if start_ns is None:
        raise ValueError(
            f"found the time of day {written}, but the scenario does not say when it starts; add a line "
            "such as `start: 14:00:00`, or write the time since the start, such as 1m20s"
        )
    time_ns = _read_time_since(start_ns, written)
    if duration_ns is None or time_ns <= duration_ns:
        return time_ns
    # The clock shows this time both before and after the run. The nearer one is probably meant.
    if _DAY_NS - time_ns < time_ns - duration_ns:
        start = write_time_of_day(start_ns)
        raise ValueError(f"found {written}, which is before the start at {start}; set an earlier `start`")
    end = write_time_of_day(start_ns + duration_ns)
    raise ValueError(f"found {written}, which is after the end of the run at {end}; set a longer `duration`")


def read_time_of_day(written: object) -> int:
    """Parse a time of day into nanoseconds since midnight.

    >>> read_time_of_day("00:01:30.5")
    90500000000
    """
    match = re.fullmatch(_TIME_OF_DAY, written) if isinstance(written, str) else None
    if match is None:
        raise ValueError(f"found {describe(written)}, expected {_EXPECTED}{_suggest_fix(written)}")
    hours, minutes, seconds, decimals = match.groups("0")
    return (int(hours) * 3600 + int(minutes) * 60 + int(seconds)) * SECOND + int(decimals.ljust(9, "0"))


def _suggest_fix(written: object) -> str:
    if type(written) in (int, float):
        return "; if another program has read the YAML first, put the time in quotes"
    if re.match(r"[0-9]{4}-[0-9]{2}-[0-9]{2}", str(written)):
        return "; leave the date out, or put it in `title`"
    if re.fullmatch(rf"{_TIME_OF_DAY} ?(Z|UTC|[A-Z]{{1,3}}T|[+-][0-9:]+)", str(written)):
        return "; leave the time zone out, and write all times in the same one"
    return ""


def write_time_of_day(since_midnight_ns: int) -> str:
    """Format a time of day for a scenario file. A time on a later day is written without that day.

    >>> write_time_of_day(read_time_of_day("23:59") + duration("61.5s"))
    '00:00:01.5'
    """
    seconds, rest_ns = divmod(since_midnight_ns % _DAY_NS, SECOND)
    decimals = f".{rest_ns:09}".rstrip("0") if rest_ns else ""
    return f"{seconds // 3600:02}:{seconds // 60 % 60:02}:{seconds % 60:02}{decimals}"


def is_time_of_day(written: object) -> bool:
    """Return whether a point in time is meant as a time of day, whether or not it is a valid one."""
    return isinstance(written, str) and ":" in written


def _read_time_since(start_ns: int, written: object) -> int:
    """Return how long after the start the clock first shows a time of day, which may be past midnight."""
    return (read_time_of_day(written) - start_ns) % _DAY_NS


def write_time(time_ns: int, context: Context) -> str:
    """Format a point in time for an error message: as a time of day if the scenario has a `start`."""
    if context.start_ns is None or time_ns >= _DAY_NS:
        return write_duration(time_ns)
    return write_time_of_day(context.start_ns + time_ns)


def read_time_in(scenario: Mapping[str, object], written: str) -> int:
    """Return a point in time of a valid scenario, which is given as a mapping, in ns since its start."""
    if is_time_of_day(written):
        return _read_time_since(read_time_of_day(scenario["start"]), written)
    return duration(written)


def _read_start(written: object, context: Context) -> int:
    context.is_start_known = False  # in case it is invalid
    context.start_ns = read_time_of_day(written)
    context.is_start_known = True
    return context.start_ns


def _read_warm_up(written: object, _: Context) -> int | Literal["auto"]:
    if written == "auto":
        return "auto"
    if str(written)[:1].isdigit():
        return duration(written)
    raise ValueError(f"found {describe(written)}, expected auto or a duration such as 10s")


def _build_warm_up_schema() -> dict[str, object]:
    return {"anyOf": [{"enum": ["auto"]}, duration.build_reference()]}


def _build_start_schema() -> dict[str, object]:
    return {"type": "string", "pattern": f"^{_TIME_OF_DAY}$", "description": _EXPECTED}


def _build_time_schema() -> dict[str, object]:
    description = "a duration since the start such as 20s, or a time of day such as 14:00:20"
    return {
        "anyOf": [{"type": "string", "pattern": f"^{TIME_PATTERN}$"}, {"const": 0}],
        "description": description,
    }


Start = Annotated[int, Syntax(_read_start, _build_start_schema, "timeOfDay")]
"""The time of day at which a run starts, in nanoseconds since midnight."""
WarmUpLength = Annotated[int | Literal["auto"], Syntax(_read_warm_up, _build_warm_up_schema)]
"""How long the processes run before the time 0, in nanoseconds, or "auto"."""
Time = Annotated[int, Syntax(read_time, _build_time_schema, "time")]
"""A point in time, in nanoseconds since the start of the run."""
