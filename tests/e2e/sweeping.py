"""Start sweeps as processes, wait for them, and read what they have saved."""

import os
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

import pyarrow.parquet as pq

from tests.support.paths import ROOT

TABLES = ("runs", "leader_changes", "split_brain", "outages")


TOY = """\
warm_up: 0s
name: toy
description: The leader is killed.
duration: 1s
protocol: {name: raft, nodes: 3}
faults:
  - {at: 500ms, crash: leader}
expect:
  same_term: 0
"""


def environment(**more: str) -> dict[str, str]:
    """Return an environment in which the packages are found."""
    return {**os.environ, "PYTHONPATH": os.pathsep.join([str(ROOT), *sys.path]), **more}


def content(folder: Path) -> dict[str, list[dict[str, Any]]]:
    """Return the rows of every table, in the order of the parts' names."""
    return {
        table: [
            row
            for path in sorted((folder / table).glob("*.parquet"))
            for row in pq.read_table(path).to_pylist()
        ]
        for table in TABLES
    }


def wait_until(holds: Any, what: str, process: subprocess.Popen[Any], patience_s: float = 120) -> None:
    """Wait until something holds, or the process is over."""
    deadline = time.monotonic() + patience_s
    while not holds():
        assert time.monotonic() < deadline, f"waited in vain for {what}"
        if process.poll() is not None:
            return
        time.sleep(0.01)
