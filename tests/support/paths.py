"""Where the checkout is."""

from pathlib import Path

ROOT = Path(__file__).parents[2]
GENERATED = "<!-- Generated from the code by `make fix` (tools/documents). Do not edit. -->"
"""The first line of a generated page."""
DOCUMENTS = sorted(
    page for page in (ROOT / "docs").rglob("*.md") if not page.read_text("utf-8").startswith(GENERATED)
)
"""The pages of docs/ that are not generated."""
