"""`tune` and baselines as a shell sees them: the answer, the exit code, and bad input."""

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
TIMEOUTS = "protocol.election_timeout=[5ms,10ms],[25ms,50ms],[100ms,200ms],[300ms,600ms]"


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """Return a directory with a scenario."""
    (tmp_path / "toy.yaml").write_text(TOY)
    return tmp_path


def leadersim(folder: Path, *arguments: str) -> CompletedProcess[str]:
    """Run the program in a directory."""
    return program.leadersim(*arguments, folder=folder)


def tune(folder: Path, *more: str) -> CompletedProcess[str]:
    """Try four election timeouts, with the leader to change only after the crash."""
    no_other = "expect.detail.untimed_changes=0"
    return leadersim(folder, "tune", "toy.yaml", "--vary", TIMEOUTS, "--set", no_other, *more)


@pytest.mark.slow
def test_tune_finds_the_fastest_timeout_that_passes(folder: Path) -> None:
    """25 ms are too short for messages of up to 20 ms after heartbeats of 20 ms; 5 ms are not allowed."""
    done = tune(folder)

    assert done.returncode == 0, done.stderr
    assert done.stdout.startswith("Use election_timeout=[100ms,200ms]: ")
    assert [line.split()[0] for line in done.stdout.splitlines() if line.endswith("  best")] == [
        "election_timeout=[100ms,200ms]"
    ]
    assert "Refused: protocol.election_timeout=[5ms,10ms]: " in done.stdout
    assert "No failure in 100 runs still allows a failure rate of 3 %" in done.stdout


@pytest.mark.slow
def test_tune_does_not_say_that_a_setting_failed_if_it_only_was_not_tested(folder: Path) -> None:
    """With the longer timeout, the first election takes over a third of the run."""
    timeouts = "protocol.election_timeout=[100ms,200ms],[1500ms,2s]"
    options = ("--set", "duration=4s", "--set", "faults=[]")
    lines = leadersim(folder, "tune", "toy.yaml", "--vary", timeouts, *options).stdout.splitlines()

    assert lines[0].startswith("Use election_timeout=[100ms,200ms]: it is the only one that can be ranked")
    assert lines[1] == "Late first leader: election_timeout=[1500ms,2s]."


@pytest.mark.slow
def test_tune_does_not_advise_after_few_runs(folder: Path) -> None:
    """It says how many it needs; exit code 3. Where nothing passes, it is 1."""
    few, hopeless = tune(folder, "--seeds", "20", "--json"), tune(folder, "--set", "expect.leader_changes=9")

    found = json.loads(few.stdout)
    assert (few.returncode, found["best"], found["goal"]) == (3, [], "downtime")
    assert [each["vary"]["protocol.election_timeout"] for each in found["refused"]] == ["[5ms,10ms]"]
    assert hopeless.returncode == 1
    assert hopeless.stdout.startswith("No recommendation: no setting passes")


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("tune toy.yaml", "--vary"),
        ("tune toy.yaml --vary network.loss=0% --minimise latncy.p99", "did you mean detail.latency.p99?"),
        ("tune toy.yaml --vary network.los=0%", "network.los"),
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

    assert (done.returncode, message in done.stderr) == (2, True), done.stderr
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
    assert (same.returncode, same.stdout) == (0, "ok    toy raft: identical runs, 50 seeds\n")
    assert slower.returncode == 1, slower.stdout
    assert "WORSE toy raft: " in slower.stdout
    assert "failover_time +" in slower.stdout
    assert "has changed since the baseline was saved" in slower.stderr
    assert (stricter.returncode, json.loads(stricter.stdout)[0]["verdict"]) == (1, "worse")


def test_baseline_fails_runs_that_do_not_pass_any_more(folder: Path) -> None:
    """The runs differ, and now they violate what is expected: with the command that replays one."""
    leadersim(folder, "run", "toy.yaml", "--save-baseline", "b.json", "--seeds", "20")
    changed = TOY.replace("same_term: 0", "same_term: 1").replace("[1ms, 20ms]", "[1ms, 21ms]")
    (folder / "toy.yaml").write_text(changed)
    done = leadersim(folder, "run", "--baseline", "b.json")

    assert done.returncode == 1
    assert "seed 0 has regressed" in done.stdout
    assert "replay: leadersim run toy.yaml --seed 0 --protocol raft" in done.stdout


def test_a_baseline_that_cannot_decide_is_inconclusive(folder: Path) -> None:
    """Twenty runs give no confidence interval, so no change can be ruled out. Also with --quiet."""
    leadersim(folder, "run", "toy.yaml", "--save-baseline", "b.json", "--seeds", "20")
    (folder / "toy.yaml").write_text(TOY.replace("[150ms, 300ms]", "[180ms, 330ms]"))
    done, as_json = (leadersim(folder, "run", "--baseline", "b.json", flag) for flag in ("--quiet", "--json"))

    assert (done.returncode, done.stdout.split()[0]) == (3, "INCONCLUSIVE")
    assert "cannot rule out a change beyond +10%" in done.stdout
    assert (as_json.returncode, json.loads(as_json.stdout)[0]["verdict"]) == (3, "inconclusive")


def test_a_baseline_says_that_its_seeds_did_not_pass(folder: Path) -> None:
    """The word ok alone would read as if they did."""
    leadersim(folder, "run", "toy.yaml", "--save-baseline", "b.json", "--seeds=5", "--set=expect.same_term=1")

    assert "5 of its 5 seeds did not pass" in leadersim(folder, "run", "--baseline", "b.json").stdout


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"metrics": {}, "digests": {}}, "has nothing to compare with"),
        ({"scenario": "toy\x1b[8m"}, "found a control character"),
        ({"source": "../secret.yaml"}, "is outside the working directory"),
    ],
)
def test_an_edited_baseline_is_refused(change: dict[str, object], message: str, folder: Path) -> None:
    """It may come from a pull request: it must not pass trivially, hide text, or read files elsewhere."""
    leadersim(folder, "run", "toy.yaml", "--save-baseline", "b.json", "--seeds", "2")
    saved = json.loads((folder / "b.json").read_text())
    saved["configurations"][0] |= change
    (folder / "b.json").write_text(json.dumps(saved))
    done = leadersim(folder, "run", "--baseline", "b.json")

    assert (done.returncode, message in done.stderr) == (2, True), done.stderr
