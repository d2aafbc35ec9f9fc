"""Writes the README's diagram of a partition, and the animation of fencing."""

from tools.pictures import accuracy, fencing, partition
from tools.pictures.svg import FOLDER

if __name__ == "__main__":
    (FOLDER / "accuracy.svg").write_text(accuracy.draw(), "utf-8")
    (FOLDER / "fencing.svg").write_text(fencing.draw(), "utf-8")
    (FOLDER / "partition.svg").write_text(partition.draw(partition.compare()), "utf-8")
