"""Run the benchmarks: `python -m tools.benchmarks [NAME...] [--rounds N] [--json FILE]`."""

import argparse
import json
import platform
import sys
from importlib.metadata import version
from pathlib import Path

from tools.benchmarks.cases import CASES


def main() -> int:
    """Measure, print a table, keep the numbers; return 1 if a limit is exceeded."""
    cases = {case.__name__: case for case in CASES}
    parser = argparse.ArgumentParser(prog="python -m tools.benchmarks", description="Measure the simulator.")
    parser.add_argument("case", nargs="*", choices=[*cases, []], help=f"which ones: {', '.join(cases)}")
    parser.add_argument("--rounds", type=int, default=7, help="rounds per case (default 7)")
    parser.add_argument("--json", type=Path, default=Path("out/benchmarks.json"), help="where to keep them")
    chosen = parser.parse_args()
    found = []
    for name in chosen.case or cases:
        for each in cases[name](chosen.rounds):
            missed = "  MISSED" if each.missed else ""
            limit = "" if each.limit is None else f"  <= {each.limit:.6g}"
            spread = f"  ({min(each.rounds):.2f} to {max(each.rounds):.2f})" if each.rounds else ""
            print(f"{each.what:54}{each.value:10.2f}{spread}{limit}{missed}", flush=True)
            found.append(each)
    about = {"python": platform.python_version(), "machine": platform.machine()}
    about |= {name: version(name) for name in ("simpy", "numpy")}
    measured = {each.what: each.value for each in found}
    chosen.json.parent.mkdir(parents=True, exist_ok=True)
    chosen.json.write_text(json.dumps({"about": about, "measured": measured}, indent=2) + "\n", "utf-8")
    return int(any(each.missed for each in found))


if __name__ == "__main__":
    sys.exit(main())
