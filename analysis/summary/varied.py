"""The values of the settings that a sweep varies, as numbers in the columns of its tables."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

SUFFIXES = {
    "": "",
    "fraction": "",
    "seconds": "_s",
    "per_second": "_per_s",
    "bytes": "_bytes",
    "bits_per_second": "_bits_per_s",
}
"""The units of varied values, and how the name of a column ends for each. "" is a number or a boolean."""
SETTINGS = "settings"
"""The varied setting that tells apart results which come from separate calls. Its values name themselves."""
NOT_VARIED = "not varied"
NUMBER_MAX = 2**63
"""No column can hold an integer of this size."""


class Number(NamedTuple):
    """A varied value that is a single quantity. Its unit is a key of `SUFFIXES`."""

    value: float
    unit: str = ""


def list_settings(varied: Mapping[str, str]) -> list[str]:
    """Return values as `--set` takes them: `network.loss=5%`."""
    return [f"{path}={value}" for path, value in varied.items()]


def cells(varied: Mapping[str, str], numbers: Mapping[str, Number]) -> dict[str, float | str]:
    """Return the varied values of a configuration by column: as numbers if they have one, or else as text.

    >>> cells({"network.latency": "5ms", "title": "a"}, {"network.latency": Number(0.005, "seconds")})
    {'vary.network.latency_s': 0.005, 'vary.title': 'a'}
    """
    found: dict[str, float | str] = {}
    for path, text in varied.items():
        value, unit = numbers.get(path, (text, ""))
        found[f"vary.{path}{SUFFIXES[unit]}"] = value
    return found
