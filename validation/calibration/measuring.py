"""What several of the scripts that measure real servers have in common."""

import csv
import os
import subprocess
from collections.abc import Iterable, Mapping
from pathlib import Path


def isolate_network() -> None:
    """Move this process and its future children to a network namespace with only loopback. It needs root."""
    os.unshare(os.CLONE_NEWNET)
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)


def append_rows(path: Path, rows: Iterable[Mapping[str, object]]) -> None:
    """Append each row to a table as soon as it has been measured. A new table gets a header."""
    with path.open("a", buffering=1, encoding="utf-8", newline="") as file:
        for row in rows:
            table = csv.DictWriter(file, list(row), lineterminator="\n")
            if file.tell() == 0:
                table.writeheader()
            table.writerow(row)
