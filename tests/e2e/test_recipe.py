"""`assert leadersim.fuzz(...)` in the tests of a project, whose modules only pytest can find."""

import os
import re
import subprocess
import sys
import xml.etree.ElementTree as ET
from pathlib import Path

import pytest

from tests.support.paths import ROOT

PROJECT = {
    "pytest.ini": "[pytest]\npythonpath = src\n",
    "src/my_election.py": """
from dataclasses import replace
from leadersim.examples import raft

class Forgetful(raft.Server):
    def persist(self, term, voted_for):
        super().persist(term, None)
        self.voted_for = voted_for

SPEC = replace(raft.SPEC, roles=(replace(raft.SPEC.roles[0], create=Forgetful),))
""",
    "checks/test_it.py": """
from dataclasses import replace
import leadersim
from my_election import SPEC

HERE = replace(SPEC)

def test_name():
    assert leadersim.fuzz("my_election:SPEC")

def test_object(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    result = leadersim.fuzz(SPEC)
    assert result.ok

def test_here():
    assert leadersim.fuzz(HERE)

def test_template(tmp_path):
    (tmp_path / "page.txt").write_text("{{ it's no Python")
    exec(compile("assert 0", tmp_path / "page.txt", "exec"))

def test_forgotten():
    leadersim.fuzz(SPEC)

def test_expected():
    assert leadersim.fuzz(SPEC).counterexample

def test_passes(monkeypatch):
    monkeypatch.setattr("leadersim._fuzz.result.CASES_MIN", 1)
    assert leadersim.fuzz("leadersim.examples.lease:SPEC", cases=2)

def test_run():
    assert leadersim.run({"duration": "1s", "protocol": "my_election:SPEC"}).verdict.ok
""",
}


@pytest.mark.slow
def test_a_failure_is_shown_once_with_a_command_that_replays_it(tmp_path: Path) -> None:
    for name, text in PROJECT.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)
    programs = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    environment = os.environ | {"PATH": programs, "PYTHONPATH": str(ROOT), "PYTEST_ADDOPTS": ""}
    del environment["LEADERSIM_COUNTEREXAMPLES"]

    def run(command: str) -> str:
        return subprocess.run(
            command, shell=True, cwd=tmp_path, env=environment, capture_output=True, text=True
        ).stdout

    screen = run("pytest -q -n 1 --junitxml report.xml")
    cases = ET.parse(tmp_path / "report.xml").iter("testcase")
    reports = {case.get("name"): failure for case in cases if (failure := case.findtext("failure"))}

    assert re.search("^FAILED .*test_name - majority_vote", screen, re.MULTILINE)
    (evidence,) = re.findall("^leadersim: .*test_passes: (.*no pauses.*)", screen, re.MULTILINE)
    assert evidence in (tmp_path / "report.xml").read_text()
    assert "leadersim ---" not in reports.pop("test_template")
    assert set(reports) == {"test_name", "test_object", "test_here", "test_forgotten", "test_run"}
    assert screen.count("replay: ") == len(reports)
    assert screen.count("Fuzzing ") == len(reports) - 1
    assert len(list(tmp_path.glob(".leadersim/*/*.yaml"))) == 2  # of SPEC and of HERE
    for name in ("test_object", "test_here", "test_run"):
        (command,) = re.findall(r"replay: ((?:.*\\\n)*.*)", reports[name])
        assert "[invariant-violated]" in reports[name]
        assert "[invariant-violated]" in run(command)
