"""What git ignores, found without running git, whose configuration can name programs to run."""

from __future__ import annotations

import io
import os
from functools import cache, cached_property
from pathlib import Path
from typing import TYPE_CHECKING

from leadersim._check.project import repository_of
from sim.untrusted.files import GIT, entries, open_file, read_file

if TYPE_CHECKING:
    from dulwich.ignore import IgnoreFilter

RULES_MAX = 1 << 20
"""The number of bytes of a `.gitignore` that are read."""


class Ignored:
    """The files that a repository's `.gitignore` files name, and that are not tracked.

    As in git, a tracked file is never ignored, so a pull request cannot hide one with a rule. Nothing is
    ignored where the index cannot be read, as in a linked worktree or a submodule.
    """

    def __init__(self, repository: Path) -> None:
        self._root = repository
        self._matches = cache(self._is_matched)
        self._rules_of = cache(_read_rules)

    def includes(self, path: Path, is_folder: bool) -> bool:
        """Return whether an absolute path in the repository is ignored."""
        if self._tracked is None or path in self._tracked:
            return False
        return self._matches(path, is_folder) and repository_of(path.parent) == self._root

    @cached_property
    def _tracked(self) -> set[Path] | None:
        """The tracked files and their folders, or None if they are unknown."""
        from dulwich.index import read_index

        try:
            if entries(self._root / GIT, "sharedindex.*"):  # the index is split, and lacks most names
                return None
            with open_file(self._root / GIT / "index") as index:
                names = [Path(os.fsdecode(entry.name)) for entry in read_index(index)]
        except FileNotFoundError:  # nothing has been added yet
            return set()
        except Exception:  # dulwich has no common class for its complaints about a damaged index
            return None
        return {self._root / each for name in names for each in (name, *name.parents)}

    def _is_matched(self, path: Path, is_folder: bool) -> bool:
        """Return whether a rule names the path or a folder above it. The nearest `.gitignore` decides."""
        if path == self._root:
            return False
        if self._matches(path.parent, True):
            return True
        for folder in (each for each in path.parents if each.is_relative_to(self._root)):
            name = path.relative_to(folder).as_posix()
            is_ignored = self._rules_of(folder).is_ignored(f"{name}/" if is_folder else name)
            if is_ignored is not None:
                return is_ignored
        return False


def _read_rules(folder: Path) -> IgnoreFilter:
    from dulwich.ignore import IgnoreFilter, read_ignore_patterns

    try:
        return IgnoreFilter(read_ignore_patterns(io.BytesIO(read_file(folder / ".gitignore", RULES_MAX))))
    except OSError:
        return IgnoreFilter([])
