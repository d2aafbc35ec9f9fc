"""The CPU time of common commands, divided by that of earlier releases, which come from Git's history."""

import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from functools import partial
from importlib.util import find_spec
from pathlib import Path

import yaml

from tools.benchmarks.measuring import Measurement, Turns, cpu_of_children

ROOT = Path(__file__).parents[2]
COMMITS = {"7.3": "fc8c188c", "7.4": "47579fe4"}
_ROUNDS_MAX = 3
_UNCOMPILED = ("django", "pgactivity", "pglock")
_SERVICE = ROOT / "validation" / "bugs" / "found" / "services" / "pglock_with.py"


def _write_scenario(path: Path, duration_s: int, times: list[str], length: str) -> None:
    """Write the cluster of the README, whose leader is in turn killed and partitioned."""
    kinds: list[dict[str, object]] = [{"crash": "leader"}, {"partition": ["leader", "others"]}]
    scenario = {
        "duration": f"{duration_s}s",
        "protocol": {"name": "raft", "nodes": 3, "timeout": "1s"},
        "network": {"latency": "1ms..5ms"},
        "clocks": {"drift": "0.01%"},
        "workload": {"name": "database-primary", "rate": "5/s", "fenced": True},
        "faults": [{"at": at, "for": length, **kinds[number % 2]} for number, at in enumerate(times)],
    }
    path.write_text(yaml.safe_dump(scenario), "utf-8")


def _check_out(commit: str, folder: Path) -> Path:
    archive = folder / f"{commit}.tar"
    subprocess.run(["git", "archive", "--output", archive, commit], cwd=ROOT, check=True)
    shutil.unpack_archive(archive, folder / commit)
    return folder / commit


def _copy_without_bytecode(folder: Path) -> None:
    for name in _UNCOMPILED:
        spec = find_spec(name)
        assert spec is not None
        assert spec.origin is not None
        ignore = shutil.ignore_patterns("__pycache__")
        shutil.copytree(Path(spec.origin).parent, folder / "site-packages" / name, ignore=ignore)


def _run(source: Path, folder: Path, line: str) -> None:
    """Run a command of the leadersim in `source`."""
    path = os.pathsep.join(map(str, (source, folder / "site-packages")))
    environment = os.environ | {"PYTHONPATH": path, "LEADERSIM_COUNTEREXAMPLES": ""}
    command = [sys.executable, "-m", "leadersim", *line.split(), "--jobs=1"]
    subprocess.run(command, cwd=folder, env=environment, check=True, capture_output=True)


def earlier_releases(rounds: int) -> Iterator[Measurement]:
    """A verdict, a search of a library that has no bytecode, and an explanation."""
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        run_73, run_74 = (partial(_run, _check_out(commit, folder), folder) for commit in COMMITS.values())
        run = partial(_run, ROOT, folder)
        _write_scenario(folder / "fixed.yaml", 60, ["10s", "35s"], "15s")  # as in the README of 7.4
        _write_scenario(folder / "readme.yaml", 60, ["10s", "35s..37s"], "15s")
        _write_scenario(folder / "large.yaml", 500, [f"{at}s" for at in range(10, 500, 25)], "12s")
        corrected = _SERVICE.read_text("utf-8").replace('"job"', '"job", side_effect=pglock.Raise')
        (folder / "worker.py").write_text(corrected, "utf-8")
        _copy_without_bytecode(folder)

        variants = {
            "lease": partial(run, "run readme.yaml --protocol lease"),
            "lease, 7.4": partial(run_74, "run fixed.yaml --protocol lease"),
            "search": partial(run, "fuzz worker:SPEC --cases 20"),
            "search, 7.4": partial(run_74, "fuzz worker:SPEC --cases 20"),
        }
        turns = Turns(variants, min(rounds, _ROUNDS_MAX), cpu_of_children)
        for what, variant in ("README with a lease", "lease"), ("fuzz without bytecode", "search"):
            pair = variant, f"{variant}, 7.4"
            yield Measurement(f"{what} / 7.4", turns.ratio(*pair), rounds=turns.list_ratios(*pair))

        seconds = []
        for work, command in (run, "explain"), (run_73, "explain"), (run, "run"):
            before_s = cpu_of_children()
            work(f"{command} large.yaml")
            seconds.append(cpu_of_children() - before_s)
        yield Measurement("explain, 500 s / (that of 7.3 + run)", seconds[0] / sum(seconds[1:]))
