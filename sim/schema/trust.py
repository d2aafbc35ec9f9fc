"""What a scenario file may do beside being read: import modules, and read other files.

A file of a stranger does neither, except for files in its own folder. So a pull request cannot run code on
the machine that simulates its scenarios.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable
from dataclasses import dataclass
from pathlib import Path

Trusted = bool | Collection[str]
"""Whether to trust a scenario; or what to trust it with: modules as `mine:SPEC`, and files."""

_BETWEEN_WORDS = re.compile(r"""[\s=,'"\[\]{}]+""")
_TARGET = re.compile(r"([\w.-]+):\w+")


def words(arguments: Iterable[str]) -> frozenset[str]:
    """Return the words in `path=value` and the like, among them names of modules and files.

    >>> sorted(words(["faults.0.name=mine:Flood", "disk.fsync={empirical: /tmp/a.csv}"]))
    ['/tmp/a.csv', 'disk.fsync', 'empirical:', 'faults.0.name', 'mine:Flood']
    """
    return frozenset(word for each in arguments for word in _BETWEEN_WORDS.split(each) if word)


def modules(named: Iterable[str]) -> frozenset[str]:
    r"""Return the modules of those words that have the form `module:Attribute`.

    >>> modules(["mine:SPEC", r"C:\data\fsync.csv", "https://example.org"])
    frozenset({'mine'})
    """
    return frozenset(match[1] for match in map(_TARGET.fullmatch, named) if match)


@dataclass(slots=True)
class Trust:
    """The rights of one scenario.

    folder: where the files that it names are; None: it came from no file, and a stranger's may read none.
    trusted: whether it may import any module and read any file; or the modules and files that it may.
    used: whether that was needed for more than what is listed.
    """

    folder: Path | None
    trusted: Trusted
    used: bool = False

    @property
    def _listed(self) -> Collection[str]:
        return () if isinstance(self.trusted, bool) else self.trusted

    def check_module(self, target: str) -> None:
        """Refuse with ValueError to import the module of `module:Attribute`."""
        name = target.partition(":")[0].strip()
        if name not in modules(self._listed):
            self._need(f"'{target}' is code in a module, and a scenario runs code only if you trust it")

    def file(self, name: str) -> Path:
        """Return the path of a file that the scenario names; ValueError if it may not be read."""
        path = (self.folder or Path()) / name
        if name not in self._listed and not self._is_inside(path):
            self._need(
                f"'{name}' is not in the folder of the scenario, which reads others only if you trust it"
            )
        return path

    def _is_inside(self, path: Path) -> bool:
        if self.folder is None:
            return False
        try:
            return path.resolve().is_relative_to(self.folder.resolve())
        except (OSError, RuntimeError, ValueError):  # links in a circle, an impossible name
            return False

    def _need(self, refusal: str) -> None:
        if self.trusted is not True:
            raise ValueError(f"{refusal}: --trust")
        self.used = True
