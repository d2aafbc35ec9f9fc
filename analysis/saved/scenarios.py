"""The keys and values of a saved scenario, which has measured samples in place of their files."""

from collections.abc import Callable, Mapping
from typing import Any
from zlib import crc32

_DEPTH_MAX = 64


def read_values(saved: Mapping[str, object]) -> dict[str, object]:
    """Return the saved values of a scenario. Raise ValueError if they are nested too deeply to be shown."""
    values = dict(saved)
    level: list[object] = [values]
    for _ in range(_DEPTH_MAX):
        below: list[object] = []
        for value in level:
            if isinstance(value, dict):
                below += value.values()
            elif isinstance(value, list):
                below += value
        level = below
    if level:
        raise ValueError("the scenario is nested too deeply")
    return values


def replace_samples(value: Any, replace: Callable[[Any], object]) -> Any:
    """Return scenario values in which each `{empirical: {saved: X}}` has `replace(X)` instead of X."""
    match value:
        case {"empirical": {"saved": samples}, **others}:
            return {"empirical": {"saved": replace(samples)}, **others}
        case Mapping():
            return {key: replace_samples(part, replace) for key, part in value.items()}
        case list() | tuple():
            return [replace_samples(part, replace) for part in value]
    return value


def abbreviate_samples(values: Mapping[str, object]) -> dict[str, object]:
    """Return scenario values for people to read: each sample is only counted, and has a checksum."""
    abbreviated: dict[str, object] = replace_samples(values, _describe_sample)
    return abbreviated


def _describe_sample(sample: object) -> str:
    text = str(sample)
    return f"{text.count(' ') + 1:,} values ({crc32(text.encode(errors='replace')):08x})"
