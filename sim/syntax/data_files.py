"""The files of measurements and settings that a scenario names."""

from pathlib import Path
from typing import NamedTuple

from sim.untrusted.files import read_file, text_of

FILE_MAX = 1 << 24
LINES_MAX = 1_000_000


class DataFile(NamedTuple):
    """A file as it was when a scenario was loaded. Messages name it by its `path`."""

    path: Path
    text: str


def read_data_file(path: Path) -> DataFile:
    """Read a data file, or raise ValueError if it is too large or is not text."""
    try:
        data = read_file(path, FILE_MAX)
    except OSError as error:
        raise ValueError(f"cannot read {path}: {error.strerror}") from None
    if len(data) > FILE_MAX:
        raise ValueError(f"{path} is larger than the limit of {FILE_MAX} bytes")
    not_text = f"{path} is not UTF-8 text; save it as UTF-8 (in Excel, as CSV UTF-8)"
    try:
        text = text_of(data, errors="strict")
    except UnicodeDecodeError:
        raise ValueError(not_text) from None
    if "\0" in text:
        raise ValueError(not_text)
    if text.count("\n") > LINES_MAX:
        raise ValueError(f"{path} has more lines than the limit of {LINES_MAX}")
    return DataFile(path, text)
