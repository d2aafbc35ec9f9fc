"""A plot of the election times of Raft, a lease and ZooKeeper, from the README's `leadersim compare`.

Defaults would credit a protocol with what its timeout does, so the command gives all three the same timeouts.
Each of its labels is an approach and a timeout, such as "Lease 4s".
"""

from __future__ import annotations

import re
import shlex
import subprocess
import sys
from tempfile import TemporaryDirectory
from typing import Any

import leadersim
from analysis.formatting import format_seconds
from analysis.grouping import group_by
from tools.pictures.svg import HERE, render

README = HERE.parents[1] / "README.md"


def _configurations() -> list[Any]:
    """Run the README's command, and return the figures of each configuration."""
    [command] = re.findall(r"^\$ (leadersim compare (?:.*\\\n)*.*)", README.read_text("utf-8"), re.MULTILINE)
    words = shlex.split(command.replace("\\\n", ""))
    with TemporaryDirectory() as folder:
        subprocess.run([sys.executable, "-m", *words, "--quiet", "--out", folder], check=True)
        sweep = leadersim.read(folder)
        assert isinstance(sweep, leadersim.Sweep)
        if sweep.runs["election_time"].isna().any():
            raise RuntimeError("some runs have no election time, and the plot would hide them")
        return list(sweep.configurations.itertuples())


def draw() -> str:
    """Simulate every configuration, and return the plot as SVG."""
    rows = _configurations()
    by_timeout = group_by(rows, lambda row: row.protocol.split()[-1])
    longest_s = max(row.election_max_s for row in rows)
    return render(
        "comparison", by_timeout=by_timeout, runs=rows[0].runs, longest_s=longest_s, seconds=format_seconds
    )
