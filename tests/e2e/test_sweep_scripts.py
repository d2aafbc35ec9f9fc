"""Sweeps of a protocol, a workload and a fault that a script defines, as a notebook would."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.paths import ROOT

pytestmark = pytest.mark.slow

CELL = """
import dataclasses, functools, os
import leadersim
from leadersim.examples import lease
from leadersim.faults import Fault, Targets
from sim.workloads import external_store

@functools.cache
def mark():
    if "a" in {"a", "b", "c"}:  # the order of a set differs between processes
        open(f"{os.getpid()}.pid", "w").close()

class Mine(lease.Contender):
    def start(self):
        mark()
        super().start()

@dataclasses.dataclass(frozen=True)
class Settings(lease.SPEC.parameters):
    pass

class Kill(Fault):
    nodes: Targets

    def begin(self, on):
        on.nodes[0].crash("killed")
        yield on.env.timeout(1000)

roles = dataclasses.replace(lease.SPEC.roles[0], create=Mine), lease.SPEC.roles[1]
leadersim.protocol.register(dataclasses.replace(lease.SPEC, name="mine", roles=roles, parameters=Settings))
WORK = dataclasses.replace(external_store.SPEC, check=lambda parameters: ())
"""
SCENARIO = """
scenario = leadersim.Scenario(
    duration="30s", protocol="mine", workload="__main__:WORK", faults=[Kill("leader", at="5s")]
)
def sweep(**arguments):
    return leadersim.sweep(scenario, seeds=3, **arguments).runs
"""
HARMLESS = CELL.replace('on.nodes[0].crash("killed")', "pass")


def run_script(folder: Path, script: str, name: str = "-") -> list[str]:
    """Run a script from standard input or from a file, and return the lines that it prints."""
    (folder / name).write_text(script, "utf-8")
    environment = {**os.environ, "PYTHONPATH": os.pathsep.join([str(ROOT), *sys.path])}
    done = subprocess.run(
        [sys.executable, name], input=script, cwd=folder, env=environment, capture_output=True, text=True
    )
    assert (done.returncode, done.stderr) == (0, "")
    return done.stdout.splitlines()


def test_workers_run_the_code_of_a_script_without_running_the_script(tmp_path: Path) -> None:
    end = "print('once'); runs = sweep(jobs=2); print(runs.equals(sweep(jobs=1)), *runs.leader_changes)"

    assert run_script(tmp_path, CELL + SCENARIO + end, "script.py") == ["once", "True 1 1 1"]
    assert len([*tmp_path.glob("*.pid")]) > 1


def test_workers_fuzz_the_protocol_of_a_script(tmp_path: Path) -> None:
    end = "print(leadersim.fuzz('mine', cases=2, jobs=2).stats.cases, os.path.exists(f'{os.getpid()}.pid'))"

    assert run_script(tmp_path, CELL + end) == ["2 False"]


def test_an_existing_scenario_runs_the_edited_cell(tmp_path: Path) -> None:
    before, after = (f"print(*sweep(jobs={jobs}).leader_changes)" for jobs in (1, 2))

    assert run_script(tmp_path, CELL + SCENARIO + before + HARMLESS + after) == ["1 1 1", "0 0 0"]


def test_a_sweep_is_resumed_after_a_restart_but_not_after_an_edit(tmp_path: Path) -> None:
    resume = """
try:
    print(len(sweep(jobs=1, out="out", resume=True)))
except leadersim.errors.UserError as error:
    print(str(error).split()[-1])
"""
    run_script(tmp_path, CELL + SCENARIO + resume)
    cells = ["\n" + CELL + SCENARIO, "", HARMLESS, CELL, "def mark(): pass", ""]

    assert run_script(tmp_path, resume.join(cells)) == ["3", "3", "changed", "3", "changed"]
