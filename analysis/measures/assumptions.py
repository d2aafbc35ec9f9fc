"""Compare the limits that a protocol assumes with the worst values of a run."""

from collections.abc import Sequence
from dataclasses import dataclass

from sim.trace.records import BoundMeasured, Record
from sim.trace.wording import join_words

_SECONDS = ("s", 1_000_000_000)
_UNITS = {"clock_rate": ("ppm", 1000), "clock_error": _SECONDS, "pause": _SECONDS, "delay": _SECONDS}
"""For each limit: the unit shown to users, and its size in the unit of the trace (ppb or ns)."""


@dataclass(frozen=True, slots=True)
class BoundHeld:
    """One limit of the fault model and its worst value in a run: a row of the `assumptions` table."""

    bound: str
    unit: str
    assumed: float | None
    must_tolerate: float | None
    measured: float
    worst_of: str
    exceeded_by: float | None
    property: str
    others: str


def bounds(records: Sequence[Record]) -> list[BoundHeld]:
    """Return the limits that the protocol assumes or `must_tolerate:` sets, with the measured values."""
    return [_compare_bound(record) for record in records if type(record) is BoundMeasured]


def _compare_bound(record: BoundMeasured) -> BoundHeld:
    unit, scale = _UNITS[record.bound]
    assumed = None
    exceeded_by = None
    if record.assumed is not None:
        assumed = record.assumed / scale
        if record.measured > record.assumed:
            exceeded_by = (record.measured - record.assumed) / scale
    return BoundHeld(
        record.bound,
        unit,
        assumed,
        None if record.must_tolerate is None else record.must_tolerate / scale,
        record.measured / scale,
        record.worst_of,
        exceeded_by,
        record.property,
        join_words(record.others),
    )
