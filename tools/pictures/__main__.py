"""Writes the animation of the README."""

from __future__ import annotations

from tools.pictures import fencing
from tools.pictures.svg import FOLDER

if __name__ == "__main__":
    (FOLDER / "fencing.svg").write_text(fencing.draw(), "utf-8")
