"""Paths as saved results have them. A result is passed on, so it must not show its author's folders."""

import os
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


def hide_home(path: str) -> str:
    """Return a path with `~` for the home directory, whose name tells who the user is.

    leadersim expands `~` in its arguments itself, so a command stays right even if it quotes the path.
    """
    given = Path(path)
    home = Path(os.path.expanduser("~"))
    is_below = given.is_absolute() and home.name and given.is_relative_to(home)
    return f"~/{given.relative_to(home).as_posix()}" if is_below else path


def replace_paths(value: Any, paths: Collection[str]) -> Any:
    """Return a text, or JSON values, in which each of these paths is made portable."""
    if isinstance(value, Mapping):
        return {key: replace_paths(part, paths) for key, part in value.items()}
    if isinstance(value, list | tuple):
        return [replace_paths(part, paths) for part in value]
    if isinstance(value, str):
        for path in sorted(paths, key=len, reverse=True):  # one may be the beginning of another
            for written in (path, hide_home(path)):
                value = value.replace(written, make_portable(path))
    return value
