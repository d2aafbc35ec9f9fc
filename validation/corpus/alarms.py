"""Fuzz the correct protocols further, and add the time to tests/mutants/corpus.md.

python -m validation.corpus.alarms raft etcd --for 60  # one turn of 60 CPU seconds for each
python -m validation.corpus.alarms --minutes 20                 # turns for 20 minutes of elapsed time

The table is written after every turn, so an interruption loses only the current one.
"""

import argparse
import re
import sys
import time
from pathlib import Path

from leadersim._fuzz.budget import SearchLimits
from leadersim._fuzz.families import FuzzTarget
from leadersim._fuzz.search import FuzzSearch, FuzzStats, first_case
from leadersim._sweep.pool_choice import pool_for
from leadersim._sweep.pools import cores
from sim.untrusted.files import write_text
from tests.support.paths import ROOT

TABLE = ROOT / "tests" / "mutants" / "corpus.md"
ROW = re.compile(r"^\| ([a-z-]+) \| ([\d.]+) \| (\d+) \| (\d+) \|$", re.M)
PROTOCOLS = [row[1] for row in ROW.finditer(TABLE.read_text("utf-8"))]
"""The shipped protocols that are meant to be correct."""
FIRST = first_case(100)
"""The first case number, far from those that the tests and the corpus use."""


def rows_of(table: Path) -> dict[str, re.Match[str]]:
    """Return the rows of the table by protocol."""
    return {row[1]: row for row in ROW.finditer(table.read_text("utf-8"))}


def fuzz_further(table: Path, protocol: str, budget_s: float, jobs: int) -> str:
    """Fuzz from where the protocol's row ends, and update it. Return how to repeat an alarm, or ""."""
    row = rows_of(table)[protocol]
    first, stats = FIRST + int(row[3]), FuzzStats(elections=int(row[4]))
    with pool_for(None, jobs) as pool:
        counterexample = FuzzSearch(FuzzTarget(protocol), first, stats).run(
            SearchLimits(budget_s / jobs), pool
        )
    if counterexample:  # the row stays as it is, so that the next search is the same
        return f"{counterexample.finding.property}: leadersim fuzz {protocol} --from {first}"
    minutes, cases = float(row[2]) + stats.cpu_s / 60, int(row[3]) + stats.cases
    new = f"| {protocol} | {minutes:.1f} | {cases} | {stats.elections} |"
    write_text(table, table.read_text("utf-8").replace(row[0], new))
    return ""


def main(arguments: list[str] | None = None, table: Path = TABLE) -> int:
    """Fuzz the named protocols or all, the least fuzzed first. Return the exit code: 1 after an alarm."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("protocols", nargs="*", choices=[*rows_of(table), []])
    parser.add_argument("--for", dest="budget_s", type=float, help="CPU seconds per turn (300; 60 if timed)")
    parser.add_argument("--minutes", type=float, help="start further turns until this much time has elapsed")
    parser.add_argument("--jobs", type=int, default=cores())
    options = parser.parse_args(arguments)
    is_timed = options.minutes is not None
    end_s = time.monotonic() + 60 * options.minutes if is_timed else float("inf")
    waiting, status = list(options.protocols or rows_of(table)), 0
    try:
        while waiting and time.monotonic() < end_s:
            protocol = min(waiting, key=lambda name: float(rows_of(table)[name][2]))
            alarm = fuzz_further(table, protocol, options.budget_s or (60 if is_timed else 300), options.jobs)
            print(alarm or f"{protocol}: nothing found", flush=True)
            status |= bool(alarm)
            if alarm or not is_timed:
                waiting.remove(protocol)
    except KeyboardInterrupt:
        print("Interrupted. All finished turns are in the table.")
        return status or 130
    return status


if __name__ == "__main__":
    sys.exit(main())
