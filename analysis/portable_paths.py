"""Paths as saved results have them. A result is passed on, so it must not show its author's folders."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from pathlib import Path
from typing import Any

from sim.shell import path_argument


def make_portable(path: str) -> str:
    """Return a path relative to the working directory or, if it lies elsewhere, only the name of its file."""
    given = Path(path)
    if not given.is_absolute():
        return path
    is_below = given.is_relative_to(Path.cwd())
    return path_argument(given.relative_to(Path.cwd()).as_posix() if is_below else given.name)


def replace_paths(value: Any, paths: Collection[str]) -> Any:
    """Return a text, or JSON values, in which each of these paths is made portable."""
    if isinstance(value, Mapping):
        return {key: replace_paths(part, paths) for key, part in value.items()}
    if isinstance(value, list | tuple):
        return [replace_paths(part, paths) for part in value]
    if isinstance(value, str):
        for path in sorted(paths, key=len, reverse=True):  # one may be the beginning of another
            value = value.replace(path, make_portable(path))
    return value
