"""Every replay command that a screen or a page shows gives the verdict under which it stands."""

import re
import shlex
from pathlib import Path

import pytest
import yaml

import leadersim
from leadersim._cli import status

pytestmark = pytest.mark.slow

CRASH = {"at": "1s", "crash": "leader"}
BASE = {"duration": "2s", "protocol": {"name": "raft", "nodes": 3}, "faults": [CRASH]}
KINDS = {
    "a limit": ({"expect": {"election_time": "< 260ms"}}, 1),
    "a percentile": ({"expect": {"election_time.p50": "< 100ms"}}, 1),
    "a percentile that is met": ({"expect": {"election_time.p50": "< 1s"}}, 0),
    "a missing problem": ({"expect": {"split_brain_incidents": ">= 1"}}, 1),
    "a precondition": ({"preconditions": ["leader_changes >= 5"]}, 3),
    "a limitation": (
        {"protocol": "etcd-cluster", "network": {"loss": "6%"}, "expect": {"downtime": "< 9s"}},
        3,
    ),
    "a year": ({"occurs": "1/year", "expect": {"election_time": "< 260ms"}}, 1),
    "an exception": ({"protocol": {"name": "raising:SPEC", "nodes": 3}}, 1),
}
RAISING = """
from leadersim.variants import RaftServer, variant

class Raising(RaftServer):
    def next_term(self):
        if self.current_term >= 2:
            raise ValueError("term <b>too</b> high `x`")
        return super().next_term()

SPEC = variant(Raising)
"""


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    (tmp_path / "raising.py").write_text(RAISING)


def write(changes):
    Path("x.yaml").write_text(yaml.safe_dump(BASE | changes))


def read_output(capsys):
    return "".join(capsys.readouterr())


@pytest.mark.parametrize("kind", KINDS)
def test_the_replay_gives_the_same_verdict(kind, capsys):
    changes, expected = KINDS[kind]
    write(changes)
    Path("other.yaml").write_text("{duration: 1ms, protocol: raft}")
    code = status(["run", "x.yaml", "--trust", "--jobs=1", "-o", "x.md"])
    status(["run", "x.yaml", "other.yaml", "--trust", "--jobs=1"])
    shown = read_output(capsys) + Path("x.md").read_text()
    commands = set(re.findall(r"replay:[\s`]*leadersim (run x\.yaml.*)", shown))

    assert code == expected
    assert commands
    assert {status([*shlex.split(command), "--jobs=1"]) for command in commands} == {code}


@pytest.mark.parametrize("seed", [1, 25])
def test_an_exception_says_how_many_runs_it_ended(seed, capsys):
    write(KINDS["an exception"][0] | {"seed": seed})
    raised = leadersim.sweep("x.yaml", seeds=range(seed, seed + 30), jobs=1).runs.error.str.len() > 0
    status(["run", "x.yaml", "--trust", "--jobs=1", "-o", "x.html"])
    page = Path("x.html").read_text()

    assert f"of {seed}..{seed + 29}. An exception ended {raised.sum()} of those 30 runs." in read_output(
        capsys
    )
    assert f"in {raised.sum()} of 30 runs" in page
    assert "high `x`" in page
    assert "<code>x</code>" not in page


def test_a_year_that_passes_has_nothing_to_explain(capsys):
    write({"occurs": "1/year"})

    assert status(["run", "x.yaml", "--jobs=1"]) == 0
    assert "why:" not in read_output(capsys)


def test_the_line_that_tries_a_setting_runs_in_python():
    explanation = leadersim.explain(BASE | {"expect": {"election_time": "< 140ms"}}, seed=1)
    (step,) = explanation._answer().steps

    assert step.label == "try"
    assert len(eval(step.call.replace("seeds=300", "seeds=2, jobs=1"), {"leadersim": leadersim}).runs) == 2
