"""The values of the settings that a sweep varies, as numbers in the columns of its tables."""

import json
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from analysis.measures.columns import CHECKS, RESULTS, TABLES, column_name

UNITS = ("", "fraction", "seconds", "per_second", "bytes", "bits_per_second")
"""The units of varied values. "" is a number or a boolean."""
MEASURED = {column_name(name) for columns in (CHECKS, RESULTS, *TABLES.values()) for name in columns} - {
    "latency"
}
"""The columns that follow the varied settings. `latency` is only in tables that no sweep keeps."""
SETTINGS = "settings"
"""The varied setting that tells apart results which come from separate calls. Its values name themselves."""
NOT_VARIED = "not varied"
NUMBER_MAX = 2**63
"""No column can hold an integer of this size."""


class VariedNumber(NamedTuple):
    """A varied value that is a single quantity. Its unit is one of `UNITS`."""

    value: float
    unit: str = ""


def list_settings(varied: Mapping[str, str]) -> list[str]:
    """Return values as `--set` takes them: `network.loss=5%`."""
    return [f"{path}={value}" for path, value in varied.items() if value != NOT_VARIED]


def flatten_settings(value: object, path: str = "") -> Iterator[tuple[str, str]]:
    """Yield the paths and values of the settings in a scenario. A list of plain values is one setting."""
    if isinstance(value, Mapping):
        for key, item in value.items():
            yield from flatten_settings(item, f"{path}.{key}".removeprefix("."))
    elif isinstance(value, list | tuple) and any(isinstance(item, Mapping) for item in value):
        yield from flatten_settings(dict(enumerate(value)), path)
    elif path != "seed":
        yield path, json.dumps(value, default=str, ensure_ascii=False).replace('"', "")


def cells(varied: Mapping[str, str], numbers: Mapping[str, VariedNumber]) -> dict[str, float | str]:
    """Return the varied values of a configuration by column: as numbers if they have one, or else as text.

    >>> cells({"network.latency": "5ms", "title": "a"}, {"network.latency": VariedNumber(0.005, "seconds")})
    {'network_latency': 0.005, 'title': 'a'}
    """
    return {
        setting_column(path): numbers[path].value if path in numbers else text
        for path, text in varied.items()
    }


def setting_column(path: str) -> str:
    """Return the column of a varied setting. It has a prefix only if a table has its name already.

    >>> setting_column("timeout"), setting_column("faults.0.for"), setting_column("start")
    ('timeout', 'faults_0_for', 'scenario_start')
    """
    column = column_name(path)
    return f"scenario_{column}" if column in MEASURED else column
