"""Baselines as a shell sees them: the answer, the exit code, and bad input."""

from __future__ import annotations

import json
from pathlib import Path
from subprocess import CompletedProcess

import pytest

from tests.support import program

TOY = """\
schema: 2
name: toy
description: The leader is killed.
duration: 1s
protocol: {name: raft, nodes: 3, heartbeat_interval: 20ms, election_timeout: [150ms, 300ms]}
network: {latency: {uniform: [1ms, 20ms]}}
faults:
  - {at: 500ms, crash: leader}
expect:
  same_term: 0
"""


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """Return a directory with a scenario."""
    (tmp_path / "toy.yaml").write_text(TOY)
    return tmp_path


def leadersim(folder: Path, *arguments: str) -> CompletedProcess[str]:
    """Run the program in a directory. Starting workers would cost more than these sweeps do."""
    return program.leadersim(*arguments, "--jobs", "1", folder=folder)


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("run --baseline none.json -o out", "only as .html or .md"),
        ("run toy.yaml --dry-run -o out", "cannot be combined with --out"),
        ("run toy.yaml --save-baseline b.json --seeds 3..9", "start at 0"),
        ("run none.yaml --save-baseline b.json", "none.yaml"),
        ("run toy.yaml --save-baseline /proc/b.json --seeds 1", "cannot write /proc/b.json"),
        ("run toy.yaml --allow 5%", "no effect without --baseline"),
        ("run --baseline b.json --save-baseline c.json", "cannot be combined with --save-baseline"),
        ("run --baseline b.json --verify-determinism", "cannot be combined with --verify-determinism"),
        ("run toy.yaml --save-baseline b.json --seeds 1 --trace off", "cannot be combined with --trace"),
        ("run --baseline toy.yaml", "not a baseline"),
        ("run --baseline none.json", "cannot be read"),
        ("run --baseline none.json --allow 10", "expected a percentage such as 10%"),
    ],
)
def test_bad_input_is_one_line(arguments: str, message: str, folder: Path) -> None:
    """Exit code 2, no traceback, nothing written."""
    done = leadersim(folder, *arguments.split())

    assert done.returncode == 2, done.stderr
    assert message in done.stderr, done.stderr
    assert "Traceback" not in done.stderr
    assert len(done.stderr.strip().splitlines()) == 1
    assert [path.name for path in folder.iterdir()] == ["toy.yaml"]


@pytest.mark.slow
def test_baseline_passes_the_same_runs_and_fails_slower_ones(folder: Path) -> None:
    """Timeouts twice as long are worse by far."""
    saved = leadersim(folder, "run", "toy.yaml", "--save-baseline", "b.json", "--seeds", "120")
    same = leadersim(folder, "run", "--baseline", "b.json")
    (folder / "toy.yaml").write_text(TOY.replace("[150ms, 300ms]", "[300ms, 400ms]"))
    slower = leadersim(folder, "run", "--baseline", "b.json")
    (folder / "toy.yaml").write_text(TOY.replace("same_term: 0", "same_term: 1"))
    stricter = leadersim(folder, "run", "--baseline", "b.json", "--json")

    assert saved.returncode == 0, saved.stderr
    assert same.returncode == 0
    assert "seeds 0..49" in same.stdout
    assert "\nPASSED " in same.stdout
    assert slower.returncode == 1, slower.stdout
    assert "[regression]" in slower.stdout, slower.stdout
    assert "has changed since the baseline was saved" in " ".join(slower.stdout.split())
    assert stricter.returncode == 1
    assert json.loads(stricter.stdout)[0]["status"] == "fail"


def test_baseline_fails_runs_that_do_not_pass_any_more(folder: Path) -> None:
    """The runs differ, and now they violate what is expected: with the command that replays one."""
    leadersim(folder, "run", "toy.yaml", "--save-baseline", "b.json", "--seeds", "20")
    changed = TOY.replace("same_term: 0", "same_term: 1").replace("[1ms, 20ms]", "[1ms, 21ms]")
    (folder / "toy.yaml").write_text(changed)
    done = leadersim(folder, "run", "--baseline", "b.json", "-o", "check.md")

    assert done.returncode == 1
    assert "[expectation-failed]" in done.stdout
    assert "replay: leadersim run toy.yaml --seed 0 --protocol raft" in done.stdout
    assert "**FAILED**" in (folder / "check.md").read_text("utf-8")


def test_a_baseline_repeats_each_varied_setting(folder: Path) -> None:
    """Nothing has changed, so the runs of both settings are identical."""
    arguments = ("--save-baseline", "b.json", "--seeds", "3", "--vary", "protocol.nodes=3,5")
    leadersim(folder, "run", "toy.yaml", *arguments)
    found = json.loads(leadersim(folder, "run", "--baseline", "b.json", "--json").stdout)

    assert [each["identical"] for each in found] == [True, True]


@pytest.mark.slow
def test_a_baseline_that_cannot_decide_is_inconclusive(folder: Path) -> None:
    """Twenty runs give no confidence interval, so no change can be ruled out. Also with --quiet."""
    leadersim(folder, "run", "toy.yaml", "--save-baseline", "b.json", "--seeds", "20")
    (folder / "toy.yaml").write_text(TOY.replace("[150ms, 300ms]", "[180ms, 330ms]"))
    done, as_json = (leadersim(folder, "run", "--baseline", "b.json", flag) for flag in ("--quiet", "--json"))

    assert done.returncode == 3
    assert done.stdout.split()[0] == "INCONCLUSIVE"
    assert "[regression-undecided]" in done.stdout
    assert as_json.returncode == 3
    assert json.loads(as_json.stdout)[0]["status"] == "inconclusive"


@pytest.mark.parametrize("condition", ["same_term=1", "failover_time.p50=< 10ms"])
def test_a_baseline_of_runs_that_fail_fails(condition: str, folder: Path) -> None:
    """The check fails even for identical runs, and if only a percentile over all of them is too high."""
    expect = f"--set=expect.{condition}"
    saved = leadersim(folder, "run", "toy.yaml", "--save-baseline", "b.json", "--seeds=5", expect)
    checked = leadersim(folder, "run", "--baseline", "b.json")

    for done in (saved, checked):
        assert done.returncode == 1
        assert "[expectation-failed]" in done.stdout


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"metrics": {}, "digests": {}}, "has nothing to compare with"),
        ({"scenario": "toy\x1b[8m"}, "found a control character"),
        ({"source": "../secret.yaml"}, "is outside the working directory"),
    ],
)
def test_an_edited_baseline_is_refused(change: dict[str, object], message: str, folder: Path) -> None:
    """A baseline from a pull request must not pass trivially, hide text, or read files elsewhere."""
    leadersim(folder, "run", "toy.yaml", "--save-baseline", "b.json", "--seeds", "2")
    saved = json.loads((folder / "b.json").read_text())
    saved["configurations"][0] |= change
    (folder / "b.json").write_text(json.dumps(saved))
    done = leadersim(folder, "run", "--baseline", "b.json")

    assert done.returncode == 2, done.stderr
    assert message in done.stderr, done.stderr
