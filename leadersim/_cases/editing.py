"""The type of a test case, and functions that return edited copies of one."""

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from sim.syntax.yaml_document import Path

Case = dict[str, Any]
"""A scenario as a mapping, with the keys of a file and a `seed`."""


def walk(value: Any, path: Path = ()) -> Iterator[tuple[Path, Any]]:
    """Yield the path and value of everything nested in `value`, parents before their children."""
    parts: Iterable[tuple[str | int, Any]] = ()
    if isinstance(value, Mapping):
        parts = value.items()
    elif isinstance(value, list | tuple):
        parts = enumerate(value)
    for key, inner in parts:
        yield (*path, key), inner
        yield from walk(inner, (*path, key))


def put(case: Any, path: Path, value: Any) -> Any:
    """Return a copy of `case` with `value` at `path`."""
    if not path:
        return value
    if isinstance(case, Mapping):
        return {**case, path[0]: put(case.get(path[0]), path[1:], value)}
    return [put(part, path[1:], value) if at == path[0] else part for at, part in enumerate(case)]


def without(case: Case, path: Path) -> Case:
    """Return a copy of `case` without the key at the end of `path`."""
    parent: Any = case
    for step in path[:-1]:
        parent = parent[step]
    changed: Case = put(case, path[:-1], {key: value for key, value in parent.items() if key != path[-1]})
    return changed


def without_faults(case: Case, *faults: int) -> Case:
    """Return the case without the faults at these indices.

    A fault's index selects its random stream. Faults that move get an explicit `stream`, to keep their draws.
    """
    kept = [(index, fault) for index, fault in enumerate(case["faults"]) if index not in faults]
    moved = []
    for new_index, (old_index, fault) in enumerate(kept):
        if new_index == old_index or "stream" in fault:
            moved.append(fault)
        else:
            moved.append({**fault, "stream": old_index})
    return {**case, "faults": moved}
