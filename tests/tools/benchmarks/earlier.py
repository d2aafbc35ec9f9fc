"""The code of an earlier commit, in the same process as today's."""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Iterator
from contextlib import chdir, contextmanager
from types import ModuleType

from tests.support.paths import ROOT

COMMIT = "3320c48"
"""The last one before the four floors were built."""
PACKAGES = ("analysis", "leadersim", "protocols", "sim")


def is_there() -> bool:
    """Return whether this checkout has that commit; a shallow clone has not."""
    asked = subprocess.run(["git", "cat-file", "-e", COMMIT], cwd=ROOT, check=False, capture_output=True)
    return asked.returncode == 0


class Earlier:
    """That commit, unpacked in a folder."""

    def __init__(self, folder: str) -> None:
        """Unpack it."""
        packed = subprocess.check_output(["git", "archive", COMMIT], cwd=ROOT)
        subprocess.run(["tar", "-x"], input=packed, cwd=folder, check=True)
        self._folder = folder
        self._aside: dict[str, ModuleType] = {}

    @contextmanager
    def in_place(self) -> Iterator[None]:
        """Let imports and relative paths mean those of that commit."""
        self._swap()
        sys.path.insert(0, self._folder)
        try:
            with chdir(self._folder):
                yield
        finally:
            sys.path.remove(self._folder)
            self._swap()

    def _swap(self) -> None:
        names = [name for name in sys.modules if name.partition(".")[0] in PACKAGES]
        taken = {name: sys.modules.pop(name) for name in names}
        sys.modules.update(self._aside)
        self._aside = taken
