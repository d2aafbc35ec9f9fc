"""The protocols of `adapter.py`."""

import sys
from dataclasses import dataclass
from pathlib import Path

from leadersim import library
from leadersim.protocol import MS, SECOND, ProtocolSpec, parameter

ADAPTER = Path(__file__).with_name("adapter.py")


@dataclass(frozen=True)
class Parameters:
    nodes: int = parameter(3, "count", "Number of servers.")
    election_timeout: int = parameter(SECOND, "duration", "Ten ticks.", 10 * MS, kind="election_timeout")


def wrap(*arguments: str | Path, log: bool = True) -> ProtocolSpec:
    return library("small-raft", [sys.executable, "-S", ADAPTER, *arguments], Parameters, log=log)


CORRECT, PANICS = wrap(), wrap("panics")
IGNORES_LOGS, SENDS_FIRST = wrap("ignores-logs"), wrap("sends-first")


def wrap_indirectly(file: Path | str) -> ProtocolSpec:
    """Return a protocol whose command does not show that it loads this file."""
    script = f"import runpy; runpy.run_path({str(file)!r})['main']()"
    return library("indirect", [sys.executable, "-S", "-c", script], Parameters)


def break_library(file: Path) -> None:
    """Edit a copy of `adapter.py`, so that it panics."""
    file.write_text(file.read_text().replace('if sys.argv[1:] else ""', 'if False else "panics"'))
