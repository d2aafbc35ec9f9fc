"""Fault rates, written as `24/year` or as the name of a published rate."""

from __future__ import annotations

from typing import Annotated, Any, NamedTuple

from sim.syntax import quantities
from sim.syntax.quantities import Rate, Syntax


class Published(NamedTuple):
    """A published rate, the event that it counts, and its source. Most are per machine."""

    rate: str
    description: str
    source: str


_DEAN = "J. Dean, Google I/O 2008: clusters of 1,800 servers, 40 in a rack, in their first year"
_NOTES = "perspectives.mvdirona.com/2008/06/11"
PUBLISHED = {
    # 1,000 failures of 1,800 machines; 20 and 5 of 45 racks.
    "machine-fails": Published("0.56/year", "a machine fails", _DEAN),
    "rack-fails": Published("0.44/year", "its rack is unreachable for 1 to 6 h", f"{_DEAN} ({_NOTES})"),
    "rack-loses-packets": Published("0.11/year", "its rack loses half of the packets", _DEAN),
    "network-maintenance": Published(
        "4/year", "connections are lost at random for 30 min, in the whole cluster", f"{_DEAN} ({_NOTES})"
    ),
}


def _read(value: object, _: object) -> Rate:
    known = PUBLISHED.get(value) if isinstance(value, str) else None
    try:
        return quantities.rate(known.rate if known else value)
    except ValueError as error:
        raise ValueError(f"{error}; or a published one: {', '.join(PUBLISHED)}") from None


def _schema() -> dict[str, Any]:
    return {"anyOf": [quantities.rate.schema(), {"enum": [*PUBLISHED], "description": "a published rate"}]}


FaultRate = Annotated[Rate, Syntax(_read, _schema, "faultRate")]
