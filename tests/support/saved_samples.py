"""The samples of what each release saves, in tests/data/saved. Never change those of an earlier release.

To freeze those of the installed version: python -m tests.support.saved_samples tests/data/saved/7.3
"""

import json
import os
import shlex
import shutil
import sys
from dataclasses import MISSING, fields
from pathlib import Path
from string import Formatter
from typing import Any

import leadersim
from analysis.measures.columns import stored_columns
from analysis.render.catalogue import catalogue
from analysis.saved import runs
from analysis.saved.parts import STORED
from analysis.verdict.check import CheckResult
from leadersim._cli import status
from leadersim._sweep import plan
from sim.interface import Argument
from sim.trace.records import BY_KIND

FOLDER = Path(__file__).parents[1] / "data" / "saved"
RELEASES = sorted(path for path in FOLDER.iterdir() if path.is_dir())
RESULTS = ("run", "sweep", "interrupted", "percentile")
INPUTS = (
    "sample.yaml",
    "incidents.yaml",
    "regions.yaml",
    "late.py",
    "stubborn.py",
    "steps.yaml",
    "play-link.txt",
)
COMMANDS = (
    "run sample.yaml --seed 1 --trace summary -o run",
    "run sample.yaml --seeds 3 --jobs 1 -o sweep",
    "run sample.yaml --seeds 5 --jobs 1 --set 'expect={failover_time.p50: < 1s}' -o percentile",
    "fuzz late:SPEC --jobs 1 -o counterexample.yaml",
    "fuzz stubborn:SPEC regions.yaml --trust --jobs 1 -o fuzzed.yaml",
    "explain regions.yaml --trust --jobs 1 -o explained.yaml",
    "run incidents.yaml --seeds 3 --jobs 1 -o year",
)


def list_names() -> dict[str, dict[str, str]]:
    """Return the fields of each record, finding and table. "needed" means that reading fails without it."""
    names = {f"table {table}": stored_columns(table) for table in (*STORED, *runs.TABLES)}
    names["check"] = {
        name: "" if name in CheckResult._field_defaults else "needed" for name in CheckResult._fields
    }
    for kind, record in BY_KIND.items():
        names[f"record {kind}"] = {f.name: "needed" if f.default is MISSING else "" for f in fields(record)}
    for code, entry in catalogue().items():
        slots = {slot for _, slot, _, _ in Formatter().parse(entry.one + entry.many) if slot}
        names[f"finding {code}"] = dict.fromkeys(
            sorted(slots - {"runs", "total", *Argument.__members__}), "needed"
        )
    return names


def list_values(result: Any) -> dict[str, Any]:
    """Return the verdict, the findings, the numbers and the tables of a run or a sweep, as JSON values."""
    values = {"status": result.status, "findings": [finding.code for finding in result.findings]}
    for name in ("checks", "outages", "split_brain", "leader_changes", "runs", "configurations"):
        if hasattr(result, name):
            values[name] = json.loads(getattr(result, name).to_json(orient="split", index=False))
    if isinstance(result, leadersim.Result):
        values |= {"digest": result.digest, "metrics": dict(result.metrics)}
    return values


def freeze(folder: Path) -> None:
    """Save the samples of the installed version in a new folder."""
    folder.mkdir()
    for name in INPUTS:
        shutil.copy(RELEASES[-1] / name, folder)
    os.chdir(folder)
    for command in COMMANDS:
        status(shlex.split(command))
    shutil.copytree("sweep", "interrupted", ignore=shutil.ignore_patterns("checks.json"))
    plan("sample.yaml", seeds=400).store(Path("interrupted"), resume=True).close()
    Path("values.json").write_text(json.dumps({name: list_values(leadersim.read(name)) for name in RESULTS}))
    leadersim.read("year").year.iloc[0].to_json("year.json", double_precision=15)
    Path("names.json").write_text(json.dumps(list_names()))


if __name__ == "__main__":
    freeze(Path(sys.argv[1]))
