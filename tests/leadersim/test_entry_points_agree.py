"""The same seeds get the same verdict from every entry point."""

import json
from pathlib import Path
from random import Random

import pytest
import yaml

import leadersim
from leadersim._cli import status
from leadersim._explain import explanation
from tests.support.nested_pytest import pytest_in
from tests.support.paths import ROOT

FOLDER = ROOT / "tests" / "data" / "seeds"
EXIT_CODES = {"pass": 0, "unsafe_as_expected": 0, "fail": 1, "inconclusive": 3}
CONDITIONS = [
    {"expect": {"longest_outage": "< 100ms"}},
    {"expect": {"downtime": "< 5s"}, "preconditions": ["leader_changes >= 1"]},
    {"expect": {"failover_time.p50": "< 5s"}},
    {"expect": {"split_brain_incidents": ">= 1"}},
    {"expect": {"failover_time": "< 5s"}, "preconditions": ["leader_changes == 0"]},
    {},
]
CASES = [
    "guard-pinned-seed-misses", "own-seed-with-occurs", "pinned-demonstration", "precondition",
    "required-problem-lucky-pass", "required-problem-unlucky-fail", "second-crash",
]  # fmt: skip


def generate(number):
    """Return a small scenario. Its faults reach the leader in all seeds, in some, or in none."""
    draw = Random(number)
    action = draw.choice(["crash", "pause"])
    target = draw.choice(["leader", "random", "n2", "a follower"])
    return {
        "duration": "3s",
        "warm_up": "1s",
        "protocol": {"name": draw.choice(["lease", "kubernetes"]), "nodes": 2, "timeout": "1s"},
        "faults": [{"at": "200ms..600ms", action: target, "for": "2s"}],
        **draw.choice([{}, {"seed": draw.randrange(1000)}]),
        **CONDITIONS[number % len(CONDITIONS)],
    }


def read_case(name):
    values = yaml.safe_load((FOLDER / f"{name}.yaml").read_text())
    return {key: value for key, value in values.items() if key not in ("name", "occurs")}


def run_command(capsys, *arguments):
    """Return the exit code, and what the command has printed first as JSON."""
    code = status(["run", *arguments, "--json"])
    return code, json.JSONDecoder().raw_decode(capsys.readouterr().out)[0]


def list_outcomes(*arguments):
    lines = pytest_in(Path.cwd(), "-q", "-rA", *arguments).stdout.splitlines()
    return [line.split()[0] for line in lines if line.startswith(("PASSED ", "FAILED ")) and "::" in line]


def list_generated(numbers, *marks):
    return [pytest.param(generate(number), id=f"generated{number}", marks=marks) for number in numbers]


@pytest.mark.parametrize(
    "values",
    [
        *list_generated([0, 3]),
        *list_generated([1, 2], pytest.mark.slow),
        *list_generated(range(4, 40), pytest.mark.soak),
        *(pytest.param(read_case(name), id=name, marks=pytest.mark.slow) for name in CASES),
    ],
)
def test_the_same_seeds_have_the_same_verdict_everywhere(values, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    Path("folder").mkdir()
    Path("folder/case.yaml").write_text(yaml.safe_dump(values))
    Path("folder/other.yaml").write_text("duration: 10ms\nwarm_up: 1s\nprotocol: {name: raft, nodes: 1}")
    Path("year.yaml").write_text(yaml.safe_dump(values | {"occurs": "4/year"}))
    Path("test_it.py").write_text(
        "def test_plain(simulate): simulate('folder/case.yaml')\n"
        "def test_year(simulate): simulate('year.yaml')"
    )
    case = "folder/case.yaml"

    code, printed = run_command(capsys, case, "--jobs=1")
    verdict = printed["verdict"]
    first = values.get("seed", 1)
    seeds = range(
        first, first + (30 if printed["judged"]["seeds"] == list(range(first, first + 30)) else 100)
    )
    named = f"{seeds[0]}..{seeds[-1]}"
    # The search for causes and cures does not decide the verdict.
    monkeypatch.setattr(explanation, "finding_to_explain", lambda _: None)

    assert code == EXIT_CODES[verdict]
    assert {
        "in a folder": run_command(capsys, "folder", "--jobs=1")[1]["verdict"],
        "--seeds": run_command(capsys, case, "--seeds", named, "--jobs=1")[1]["status"],
        "occurs": run_command(capsys, "year.yaml", "--jobs=1")[1]["status"],
        "sweep": leadersim.sweep(case, seeds=seeds, jobs=1).status,
        "sweep with occurs": leadersim.sweep("year.yaml", seeds=seeds, jobs=1).status,
        "explain": leadersim.explain(case).status,
    } == dict.fromkeys(["in a folder", "--seeds", "occurs", "sweep", "sweep with occurs", "explain"], verdict)
    outcome = "FAILED" if code else "PASSED"
    assert list_outcomes(case, "year.yaml", "test_it.py") == [outcome] * 4
    assert list_outcomes(case, "--leadersim-seeds", named) == [outcome]


@pytest.mark.parametrize("number", [1, pytest.param(0, marks=pytest.mark.slow)])
def test_two_jobs_print_what_one_does(number, tmp_path, monkeypatch, capsys):
    monkeypatch.setattr("leadersim._sweep.running.PROBE_S", 1e-9)
    monkeypatch.setattr("leadersim._sweep.pool_choice.SERIAL_S", 0)  # or these few runs would get no workers
    path = tmp_path / "case.yaml"
    path.write_text(yaml.safe_dump(generate(number)))

    assert run_command(capsys, str(path), "--jobs=2") == run_command(capsys, str(path), "--jobs=1")
