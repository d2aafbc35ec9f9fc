"""Stretches the faults of a test case, to tell a cure from a setting that merely outlasts them.

The whole timeline is stretched, and not only the `for` of each fault. Faults then keep their order and their
overlaps, and those that last until a `heal` or until the end of the run become longer too.
"""

from contextlib import suppress

from leadersim._cases.editing import Case, put, walk
from sim.syntax.quantities import signed_duration, write_duration
from sim.syntax.times import is_time_of_day, read_time_in

_TIMELINE = ("duration", "faults", "liveness", "stop_after_faults")
"""The keys of a scenario whose times are stretched."""


def stretch_faults(case: Case, factor: int) -> Case:
    """Return a case in which every time of a fault, such as its length or a clock step, is multiplied."""
    for path, value in walk({key: case[key] for key in _TIMELINE if key in case}):
        match path, value:
            case ("faults", _, "rate"), str():  # the longer run is to have as many occurrences
                occurrences, _, unit = value.partition("/")
                case = put(case, path, f"{float(occurrences) / factor:.6f}/{unit}")
            case _, str():
                with suppress(ValueError):  # it is not a time
                    ends_ns = [_read_time_ns(case, end.strip()) for end in value.split("..")]
                    case = put(case, path, "..".join(write_duration(factor * end_ns) for end_ns in ends_ns))
    return case


def _read_time_ns(case: Case, written: str) -> int:
    if "start" in case and is_time_of_day(written):
        return read_time_in(case, written)
    return signed_duration(written)
