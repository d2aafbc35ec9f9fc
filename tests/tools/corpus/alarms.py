"""`make alarms`: hunt on in the shipped protocols, and add up for how long nothing was found.

python -m tests.tools.corpus.alarms raft etcd --for 60
"""

from __future__ import annotations

import argparse
import re
import sys
from pathlib import Path

from leadersim.fuzzing.search import FuzzStats, FuzzTarget, SearchLimits, find_counterexample, first_case
from leadersim.sweeps.pools import cores
from sim.files import write_text
from tests.support.paths import ROOT

TABLE = ROOT / "docs" / "alarms.md"
ROW = re.compile(r"^\| ([a-z-]+) \| ([\d.]+) \| (\d+) \| (\d+) \|$", re.M)
PROTOCOLS = [row[1] for row in ROW.finditer(TABLE.read_text("utf-8"))]
"""The shipped ones that are meant to be correct."""
FIRST = first_case(100)
"""Far from the worlds that tests and the corpus see."""


def fuzz_further(table: Path, protocol: str, budget_s: float, jobs: int) -> str:
    """Hunt where the protocol's row ends, and add to it. Return how to repeat an alarm, or ""."""
    row = next(row for row in ROW.finditer(table.read_text("utf-8")) if row[1] == protocol)
    seen = FuzzStats(elections=int(row[4]))
    found = find_counterexample(
        FuzzTarget(protocol), FIRST + int(row[3]), SearchLimits(budget_s / jobs), jobs, seen
    )
    # The world of an alarm does not count: the next hunt begins with it.
    minutes, cases = float(row[2]) + seen.cpu_s / 60, int(row[3]) + seen.cases - (found is not None)
    new = f"| {protocol} | {minutes:.1f} | {cases} | {seen.elections} |"
    write_text(table, table.read_text("utf-8").replace(row[0], new))
    return f"{found.finding.property}: leadersim fuzz {protocol} --from {found.number}" if found else ""


def main() -> int:
    """Hunt in the protocols that are named, or in all of the table; return 1 after an alarm."""
    ask = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    ask.add_argument("protocols", nargs="*", choices=[*PROTOCOLS, []])
    ask.add_argument("--for", dest="budget_s", type=float, default=300, help="CPU seconds for each")
    given = ask.parse_args()
    alarms = []
    for protocol in given.protocols or PROTOCOLS:
        alarms.append(fuzz_further(TABLE, protocol, given.budget_s, cores()))
        print(alarms[-1] or f"{protocol}: nothing found", flush=True)
    return int(any(alarms))


if __name__ == "__main__":
    sys.exit(main())
