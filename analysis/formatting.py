"""Numbers as people read them."""

from __future__ import annotations

from collections.abc import Callable

from analysis.summary.narrative import spoken as spoken
from protocols.api import SECOND
from sim.metrics import METRICS

_LENGTHS = (
    # From this length on, in this unit, with this name.
    (36_000 * SECOND, 3_600 * SECOND, "h"),
    (600 * SECOND, 60 * SECOND, "min"),
    (SECOND, SECOND, "s"),
    (1_000_000, 1_000_000, "ms"),
    (1_000, 1_000, "us"),
)


def three_digits(value: float) -> str:
    """Return `value` >= 0 with three significant digits, or all digits before the point.

    >>> three_digits(1.5), three_digits(213.4), three_digits(12345.6), three_digits(0.01234)
    ('1.5', '213', '12346', '0.0123')
    """
    if not 0 < value < 100:
        return f"{value:.0f}"
    text = f"{value:.3g}" if value >= 1e-4 else f"{value:.6f}"
    return text.rstrip("0").rstrip(".") if "." in text else text


def duration(length_ns: float) -> str:
    """Return a length of time, e.g. `213ms`."""
    for least, unit, name in _LENGTHS:
        if length_ns >= least:
            return three_digits(length_ns / unit) + name
    return "0s" if not length_ns else three_digits(length_ns) + "ns"


def seconds(length: float) -> str:
    """Return a length given in seconds, e.g. `213ms`."""
    return duration(length * SECOND)


def rate_error(ppm: float) -> str:
    """Return how far a clock's rate is off: `50ppm`, or `25%` from 0.1% on.

    >>> rate_error(50.0), rate_error(250_000.0), rate_error(0.0)
    ('50ppm', '25%', '0ppm')
    """
    return f"{ppm / 10_000:.6g}%" if ppm >= 1000 else f"{ppm:.6g}ppm"


def share(value: float) -> str:
    """Return a percentage that is 100% or 0% only if exactly that was measured.

    >>> share(0.5), share(0.9953), share(0.999999), share(1.0)
    ('50%', '99.53%', '99.9999%', '100%')
    """
    for digits in range(2, 9):
        text = f"{value * 100:.{digits}f}"
        if value in (0.0, 1.0) or text.strip("0.") not in ("", "1"):
            break
    return text.rstrip("0").rstrip(".") + "%"


def size(value: float) -> str:
    """Return bytes, e.g. `1.23MB`."""
    for unit, name in ((10**9, "GB"), (10**6, "MB"), (10**3, "kB")):
        if value >= unit:
            return three_digits(value / unit) + name
    return f"{value:.0f}B"


_METRIC: dict[str, Callable[[float], str]] = {
    "seconds": seconds,
    "fraction": share,
    "count": lambda value: f"{value:,}" if isinstance(value, int) else f"{value:,.6g}",
    "bytes": size,
    "per_second": lambda value: three_digits(value) + "/s",
}


def metric(name: str, value: float | None) -> str:
    """Return the value of a metric in its unit, e.g. `12,345`; `-` if nothing was measured."""
    if value is None:
        return "-"
    # What is not in the catalogue is `violations.<property>`, a count.
    return _METRIC[METRICS[name].unit if name in METRICS else "count"](value)
