"""Paths as saved results and reports have them. These are passed on, so they hide their author's folders."""

import os
import re
import shlex
import sys
from collections.abc import Collection, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from sim.shell import path_argument, quoted

_ABSOLUTE_PATH = re.compile(
    r"""(["'])((?:/|[A-Z]:\\)(?:(?!\1).)+)\1|(?<![\w:/.~])((?:/|[A-Z]:\\)[^\s"',;:()]+)"""
)
_COMMAND = re.compile(r"\bleadersim [a-z]+ ")
_QUOTATION_MARK = '"' if sys.platform == "win32" else "'"


def make_portable(path: str, others: Collection[str] = ()) -> str:
    """Return a path relative to the working directory or, if it lies elsewhere, only the name of its file.

    The name keeps as many folders as tell it apart from the `others`:

    >>> make_portable("/elsewhere/a/zoo.cfg", ["/elsewhere/b/zoo.cfg"])
    'a/zoo.cfg'
    """
    given = Path(path)
    if not given.is_absolute():
        return path
    if given.is_relative_to(Path.cwd()):
        return path_argument(given.relative_to(Path.cwd()).as_posix())
    kept = 1
    for other in map(Path, others):
        if other != given and other.is_absolute() and other.name == given.name:
            is_same_file = os.path.realpath(other) == os.path.realpath(given)
            while not is_same_file and other.parts[-kept:] == given.parts[-kept:]:
                kept += 1
    return path_argument(Path(*given.parts[-kept:]).as_posix())


def hide_folders(text: str) -> str:
    """Return the text of an exception with its absolute paths made portable.

    Only those count whose first two folders exist, so that the path of a znode or a key stays as it is.
    """
    paths = []
    for _, in_quotes, bare in _ABSOLUTE_PATH.findall(text):
        path = in_quotes or bare
        if len(Path(path).parts) > 2 and os.path.exists(Path(*Path(path).parts[:3])):
            paths.append(path)
    return str(replace_paths(text, paths))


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
                if written in value:
                    value = value.replace(written, make_portable(path, paths))
    return value


def replace_paths_in_report(value: Any, paths: Collection[str]) -> Any:
    """Like `replace_paths`, for a text that may be a command, which must keep its quotation marks."""
    if isinstance(value, Mapping):
        return {key: replace_paths_in_report(part, paths) for key, part in value.items()}
    if not isinstance(value, str) or not _COMMAND.search(value):
        return replace_paths(value, paths)
    with suppress(ValueError):  # the apostrophe of a sentence
        arguments = shlex.split(value)
        if _COMMAND.match(value) and quoted(arguments) == value:
            return quoted(replace_paths(arguments, paths))
    return replace_paths(value, [path for path in paths if _QUOTATION_MARK not in path])
