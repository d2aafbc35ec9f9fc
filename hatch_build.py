"""Build the wheel as one package, `leadersim`, with `sim`, `protocols`, `analysis` and `scenarios` inside.

In a checkout these are beside `leadersim`. Installed that way, they would collide with a user's own `sim.py`
or `analysis/`. The wheel therefore has the private `leadersim._sim`, and its imports are rewritten to match.
"""

import ast
import shutil
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

PARTS = ("analysis", "protocols", "sim")


class OneName(BuildHookInterface[Any]):
    """Builds the wheel from a copy of the packages; an editable installation uses the checkout as it is."""

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        """Make the copy and add it to the wheel."""
        if version == "editable":
            return
        self._copy = TemporaryDirectory()
        package = Path(self._copy.name, "leadersim")
        unwanted = shutil.ignore_patterns("__pycache__")
        shutil.copytree(Path(self.root, "leadersim"), package, ignore=unwanted)
        shutil.copytree(Path(self.root, "scenarios"), package / "scenarios", ignore=unwanted)
        for part in PARTS:
            shutil.copytree(Path(self.root, part), package / f"_{part}", ignore=unwanted)
        for module in [*package.rglob("*.py"), *package.rglob("*.pyi")]:
            module.write_bytes(moved_inside(module.read_bytes()))
        build_data["force_include"][str(package)] = "leadersim"

    def finalize(self, version: str, build_data: dict[str, Any], artifact_path: str) -> None:
        """Remove the copy."""
        if version != "editable":
            self._copy.cleanup()


def moved_inside(source: bytes) -> bytes:
    """Return a module's source with `leadersim._` inserted before each imported part, and no other change."""
    lines = source.splitlines(keepends=True)
    insertions: list[tuple[int, int, str]] = []
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.ImportFrom) and not node.level and _is_part(str(node.module)):
            name = lines[node.lineno - 1].index(str(node.module).encode(), node.col_offset + len("from "))
            insertions.append((node.lineno, name, "leadersim._"))
        elif isinstance(node, ast.Import):
            for alias in filter(lambda alias: _is_part(alias.name), node.names):
                insertions.append((alias.lineno, alias.col_offset, "leadersim._"))
                if alias.asname is None:  # `import sim.rng.streams` binds the name `sim`
                    part = alias.name.partition(".")[0]
                    insertions.append(
                        (alias.lineno, alias.end_col_offset or 0, f", leadersim._{part} as {part}")
                    )
    for line, column, text in sorted(insertions, reverse=True):
        old = lines[line - 1]
        lines[line - 1] = old[:column] + text.encode() + old[column:]
    return b"".join(lines)


def _is_part(module: str) -> bool:
    return module.partition(".")[0] in PARTS
