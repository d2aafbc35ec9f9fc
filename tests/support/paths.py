"""Where the checkout is."""

from pathlib import Path

ROOT = Path(__file__).parents[2]
_IGNORED = {ROOT / line.lstrip("/") for line in (ROOT / ".gitignore").read_text("utf-8").splitlines()}
DOCUMENTS = sorted(set((ROOT / "docs").rglob("*.md")) - _IGNORED)
"""The pages of docs/, without those that a build of the site generates."""
