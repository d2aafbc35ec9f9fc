"""Readers of the configuration files of real systems."""

from __future__ import annotations

from collections.abc import Iterable
from os import PathLike

from leadersim.checking.election import Configuration


def read(paths: Iterable[str | PathLike[str]]) -> Configuration:
    """Return the elections and metrics in these files. The path `-` is standard input.

    Bad input raises nothing: it is an entry in `errors`, or an election whose status is not `ok`.
    """
    return Configuration(errors=tuple(f"{path}: this format cannot be read yet" for path in paths))
