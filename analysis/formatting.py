"""Formatting of durations and other quantities for people to read.

Durations for scenario files are formatted by `sim.syntax.quantities.write_duration`.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from itertools import count
from typing import Any

from protocols.api import MS, SECOND

_COMPACT_UNITS = (
    # The shortest duration that uses the unit (ns), the size of the unit (ns), and its symbol.
    (36_000 * SECOND, 3_600 * SECOND, "h"),
    (600 * SECOND, 60 * SECOND, "min"),
    (SECOND, SECOND, "s"),
    (MS, MS, "ms"),
    (1_000, 1_000, "us"),
)


def format_duration(duration_ns: float, *, compact: bool = False) -> str:
    """Format a duration given in nanoseconds.

    The default style is for sentences. It uses seconds from 0.1 s upwards, so that neighbouring values are
    easy to compare. The compact style is for tables and axes: three significant digits and no space.

    >>> [format_duration(ns) for ns in (9_200_000, 242_159_081, 16_940_000_000, 123_000_000_000)]
    ['9.2 ms', '0.24 s', '16.9 s', '123 s']
    >>> format_duration(242_159_081, compact=True)
    '242ms'
    """
    if duration_ns < 0:
        return "-" + format_duration(-duration_ns, compact=compact)
    if compact:
        for shortest_ns, unit_ns, symbol in _COMPACT_UNITS:
            if duration_ns >= shortest_ns:
                return three_digits(duration_ns / unit_ns) + symbol
        return three_digits(duration_ns) + "ns" if duration_ns else "0s"
    seconds = duration_ns / SECOND
    if not seconds:
        return "0 s"
    if duration_ns < 1_000:
        return "an instant"
    if seconds < 0.0995:
        return f"{seconds * 1000:.0f} ms" if seconds >= 0.0095 else f"{seconds * 1000:.2g} ms"
    if seconds < 0.995:
        return f"{seconds:.2f} s"
    if seconds < 99.95:
        return f"{seconds:.1f} s"
    return f"{seconds:.0f} s"


def format_seconds(seconds: float) -> str:
    """Format a duration given in seconds, for a sentence.

    >>> format_seconds(0.242)
    '0.24 s'
    """
    return format_duration(seconds * SECOND)


def format_time_of_day(since_midnight_ns: float, decimals: int = 1) -> str:
    """Format a time of day with this many decimals of a second. After midnight it starts again at 00:00:00.

    >>> format_time_of_day(50_525_260_000_000), format_time_of_day(86_460 * SECOND, decimals=0)
    ('14:02:05.3', '00:01:00')
    """
    seconds, fraction = divmod(round(since_midnight_ns / 10 ** (9 - decimals)), 10**decimals)
    text = f"{seconds // 3600 % 24:02}:{seconds // 60 % 60:02}:{seconds % 60:02}"
    return f"{text}.{fraction:0{decimals}}" if decimals else text


def format_instant(at_ns: int, time_of_day_ns: int | None, decimals: int = 1) -> str:
    """Format a point in a run: as a time of day if the run has one for its start, and otherwise in seconds.

    >>> format_instant(125 * SECOND, None), format_instant(125 * SECOND, 14 * 3600 * SECOND)
    ('125.0 s', '14:02:05.0')
    """
    if time_of_day_ns is None:
        return f"{at_ns / SECOND:.{decimals}f} s"
    return format_time_of_day(time_of_day_ns + at_ns, decimals)


def format_tick(at_ns: int, end_ns: int) -> str:
    """Format a tick of a time axis from 0 to `end_ns`. All ticks of one axis have the same unit.

    >>> [format_tick(seconds * SECOND, 1200 * SECOND) for seconds in (0, 400, 800)]
    ['0s', '400s', '800s']
    >>> format_tick(500 * MS, 2 * SECOND), format_tick(50 * MS, 200 * MS)
    ('0.5s', '50ms')
    """
    if 0 < end_ns < SECOND:
        return f"{at_ns / MS:g}ms"
    return f"{at_ns / SECOND:.10g}s"


def round_steps(on_clock: bool) -> Iterator[int]:
    """Yield the round distances between the ticks of a time axis in ns, in ascending order.

    An axis that is `on_clock` shows times of day, whose round values are those of seconds, minutes and hours.
    """
    unit_ns = 1
    if on_clock:
        yield from (seconds * SECOND for seconds in (1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800))
        unit_ns = 3600 * SECOND
    for power in count():
        yield from (factor * 10**power * unit_ns for factor in (1, 2, 5))


def three_digits(value: float) -> str:
    """Format a non-negative number with three significant digits, keeping all digits before the point.

    >>> three_digits(1.5), three_digits(213.4), three_digits(12345.6), three_digits(0.01234)
    ('1.5', '213', '12346', '0.0123')
    """
    if not 0 < value < 100:
        return f"{value:.0f}"
    text = f"{value:.3g}" if value >= 1e-4 else f"{value:.6f}"
    return text.rstrip("0").rstrip(".") if "." in text else text


def choose_time_format(times_s: Iterable[float]) -> Callable[[float], str]:
    """Return a function that writes seconds in one unit, which is that of the longest of some times.

    >>> choose_time_format([464, 1308])(464)
    '7.73min'
    """
    longest_ns = max(times_s, default=0) * SECOND
    _, unit_ns, symbol = next((each for each in _COMPACT_UNITS if longest_ns >= each[0]), (0, SECOND, "s"))

    def write(time_s: float) -> str:
        value = time_s * SECOND / unit_ns
        return f"<0.01{symbol}" if 0 < value < 0.01 else three_digits(value) + symbol

    return write


def format_percent(fraction: float) -> str:
    """Format a fraction as a percentage, with enough digits that it is not rounded to 0% or 100%."""
    for digits in range(2, 9):
        text = f"{fraction * 100:.{digits}f}"
        if fraction in (0.0, 1.0) or float(text) not in (0, 100):
            break
    return text.rstrip("0").rstrip(".") + "%"


def format_share(fraction: float) -> str:
    """Format a fraction as a percentage with two significant digits, unless that would make a part the whole.

    >>> format_share(0.7249), format_share(0.998)
    ('72%', '99.8%')
    """
    rounded = float(f"{fraction:.2g}")
    return format_percent(fraction if rounded == 1 else rounded)


def format_time_share(fraction: float, like: float | None = None) -> str:
    """Format a share of the time with just enough digits to tell how far it is from 100% and from 0%.

    With `like`, it gets as many decimals as that share does. It is never rounded up to 100%.

    >>> [format_time_share(fraction) for fraction in (0.7936, 0.9712, 0.99983, 1.0, 0.0035)]
    ['79%', '97.1%', '99.983%', '100%', '0.35%']
    >>> format_time_share(0.99983, like=0.9712)
    '>99.9%'
    """
    share = fraction if like is None else like
    distance_percent = round(100 * min(share, 1 - share), 8)
    decimals = 0
    while 0 < distance_percent * 10**decimals < 5:
        decimals += 1
    percent = round(100 * fraction, decimals)
    if percent == 100 and round(100 * fraction, 8) < 100:
        return f">{100 - 10**-decimals:.{decimals}f}%"
    return f"{fraction:.{decimals}%}"


def format_count(number: int, singular: str, plural: str = "") -> str:
    """Return a number with its noun. The plural is the singular with an "s" unless it is given.

    >>> format_count(1, "write"), format_count(1200, "write"), format_count(2, "process", "processes")
    ('1 write', '1,200 writes', '2 processes')
    """
    if number == 1:
        return f"{number:,} {singular}"
    return f"{number:,} {plural or singular + 's'}"


def fill_lines(
    words: Iterable[str], width: int, gap: str = " ", width_of: Callable[[str], int] = len
) -> list[str]:
    """Put words on as few lines of this width as keep each of them whole. Without words, one line is empty.

    >>> fill_lines(["= paused", "? candidate", "# leader"], 25, gap="   ")
    ['= paused   ? candidate', '# leader']
    """
    lines = [""]
    for word in words:
        joined = f"{lines[-1]}{gap}{word}".lstrip()
        if lines[-1] and width_of(joined) > width:
            lines.append(word)
        else:
            lines[-1] = joined
    return lines


def capitalise(text: str) -> str:
    """Begin a sentence with a capital, unless its first word may be the name of a setting or a program."""
    if text.startswith(("the ", "a ", "this ", "no ", "with ", "every ")):
        return text[0].upper() + text[1:]
    return text


def _size(size_bytes: float) -> str:
    for unit, symbol in ((10**9, "GB"), (10**6, "MB"), (10**3, "kB")):
        if size_bytes >= unit:
            return three_digits(size_bytes / unit) + symbol
    return f"{size_bytes:.0f}B"


_FORMATTERS: dict[str, Callable[[float], str]] = {
    "seconds": lambda seconds: format_duration(seconds * SECOND, compact=True),
    "fraction": format_percent,
    "count": lambda count: f"{count:,}" if isinstance(count, int) else f"{count:,.6g}",
    "bytes": _size,
    "per_second": lambda rate: three_digits(rate) + "/s",
    "ppm": lambda ppm: f"{ppm / 10_000:.6g}%" if ppm >= 1000 else f"{ppm:.6g}ppm",
}


def format_value(value: float | None, unit: str) -> str:
    """Format a value in the compact style, or return `-` for None.

    The unit is "seconds" (or "s"), "fraction", "count", "bytes", "per_second" or "ppm".

    >>> format_value(0.2134, "seconds"), format_value(0.999999, "fraction"), format_value(12345, "count")
    ('213ms', '99.9999%', '12,345')
    >>> format_value(50.0, "ppm"), format_value(250_000.0, "ppm")
    ('50ppm', '25%')
    """
    return "-" if value is None else _FORMATTERS["seconds" if unit == "s" else unit](value)


_TIMING = {"for": "duration", "at": "time", "every": "interval"}


def setting_name(path: str, faults: Iterable[Mapping[str, Any]]) -> str:
    """Return the name of a varied setting: "loss" for `network.loss`, "pause duration" for `faults.0.for`.

    `faults` are the rows of the table of faults. A fault that its action does not identify keeps its index.
    """
    section, *keys = path.split(".")
    if section != "faults" or not keys:
        return " ".join(keys) or section
    index, *keys = keys
    own = set()
    others = set()
    for row in faults:
        if not row["action"]:  # it never occurred
            continue
        if str(row["fault"]) == index:
            own.add(row["action"])
        else:
            others.add(row["action"])
    subject = f"fault {index}"
    if len(own) == 1 and own.isdisjoint(others):
        subject = own.pop()
    words = [_TIMING.get(key, key) for key in keys if key != subject]
    return " ".join([subject, *words])
