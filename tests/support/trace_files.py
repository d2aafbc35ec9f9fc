"""Save a trace without the other files of a result."""

from collections.abc import Iterable
from pathlib import Path

from analysis.saved.traces import write_jsonl
from sim.trace.records import Record
from sim.untrusted.files import write_atomically


def write_trace(path: Path, records: Iterable[Record]) -> None:
    """Write records to a trace file."""
    write_atomically(path, lambda file: write_jsonl(file, records))
