"""Writes the pictures of the README."""

from __future__ import annotations

from tools.pictures import comparison, fencing
from tools.pictures.svg import FOLDER

if __name__ == "__main__":
    (FOLDER / "fencing.svg").write_text(fencing.draw(), "utf-8")
    (FOLDER / "comparison.svg").write_text(comparison.draw(), "utf-8")
