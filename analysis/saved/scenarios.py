"""The keys and values of a saved scenario, which has measured samples in place of their files."""

from collections.abc import Callable, Mapping
from typing import Any
from zlib import crc32

from sim.nesting import leaves
from sim.shell import find_modules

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


def list_modules(values: Mapping[str, object]) -> set[str]:
    """Return the modules that a scenario names, as in `mine:SPEC`. It imports them only if it is trusted."""
    blocks = [values.get(key) for key in ("protocol", "workload", "faults")]
    modules = find_modules(value for value in leaves(blocks) if isinstance(value, str))
    return {module for module in modules if not module[0].isdigit()}  # which would be a time of day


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


def read_stated_seed(values: Mapping[str, object]) -> int | None:
    """Return the `seed` among the keys and values of a scenario, if it states one."""
    seed = values.get("seed")
    return seed if isinstance(seed, int) else None
