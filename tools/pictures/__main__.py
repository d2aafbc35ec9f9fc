"""Writes the pictures of the README and of the guides."""

from tools.pictures import accuracy, fencing, partition, year
from tools.pictures.svg import FOLDER

if __name__ == "__main__":
    (FOLDER / "accuracy.svg").write_text(accuracy.draw(), "utf-8")
    (FOLDER / "fencing.svg").write_text(fencing.draw(), "utf-8")
    (FOLDER / "partition.svg").write_text(partition.draw(partition.compare()), "utf-8")
    (FOLDER / "year.svg").write_bytes(year.draw())
