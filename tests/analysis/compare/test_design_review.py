"""A comparison keeps the columns that answer the user's question, and leads to one worst run."""

import re
from pathlib import Path
from typing import Any

import pytest

import leadersim
from leadersim._cli import status

CRASH = {
    "name": "crash",
    "duration": "4s",
    "protocol": {"name": "raft", "nodes": 3},
    "faults": [{"at": "0s..1s", "crash": "leader"}],
}
TIMEOUTS = {"timeout": ["300ms", "1s", "600ms"]}


@pytest.mark.slow
@pytest.mark.parametrize("expect", [{"downtime": "< 100ms"}, {"failover_time": "< 100ms"}, {}], ids=str)
def test_the_finding_the_page_and_the_commands_name_the_slowest_run(expect: dict[str, str]) -> None:
    sweep = leadersim.compare(CRASH | {"expect": expect}, ["raft", "lease"], seeds=3, vary=TIMEOUTS, jobs=1)
    slowest = sweep.runs.nlargest(1, "downtime").iloc[0]
    assert slowest["timeout"] == 1

    commands = [step["command"] for step in sweep.as_dict()["text"]["steps"]]

    assert len(commands) == (2 if expect else 1)
    for command in commands:
        assert f"--seed {slowest['seed']} " in command
        assert re.findall(r'"name": "(raft|lease)"', command) == [slowest["protocol"]]
        assert '"timeout": "1s"' in command
    assert (
        f"timeout=1s: {slowest['protocol']}, seed {slowest['seed']}"
        in leadersim.report(sweep).split("The worst run")[1]
    )
    for finding in sweep.findings:
        if finding.code == "expectation-failed":
            assert (finding.seed, finding.short_place[-11:]) == (slowest["seed"], "timeout=1s)")
            assert f"shown for {slowest['protocol']}" in finding.short_place


def test_runs_that_pass_lead_to_the_slowest() -> None:
    sweep = leadersim.sweep(CRASH, seeds=5, jobs=1)

    (step,) = sweep.as_dict()["text"]["steps"]

    assert step["label"] == "why"
    assert f"--seed {sweep.runs.nlargest(1, 'downtime')['seed'].item()} " in step["command"]


def print_narrow(
    expect: str, tmp_path: Path, capsys: Any, monkeypatch: pytest.MonkeyPatch, *options: str
) -> str:
    """Return a comparison whose short timeout has needless elections, on too narrow a screen."""
    file = tmp_path / "stalls.yaml"
    stalls = "[{every: 1s, jitter: 200ms, pause: leader, for: 200ms}]"
    file.write_text(
        f"{{duration: 4s, protocol: {{name: raft, nodes: 3}}, faults: {stalls}, expect: {expect}}}"
    )
    monkeypatch.setenv("COLUMNS", "72")
    status(["run", str(file), "--vary=timeout=50ms,500ms", "--seeds=2", "--jobs=1", *options])
    return " ".join(capsys.readouterr().out.split())


def test_a_narrow_table_keeps_the_elections_and_says_that_it_dropped_columns(
    tmp_path: Path, capsys: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    screen = print_narrow("{leader_changes: 0}", tmp_path, capsys, monkeypatch)

    assert "per run" in screen
    assert "-v shows more columns" in screen
    assert "more columns" not in print_narrow("{leader_changes: 0}", tmp_path, capsys, monkeypatch, "-v")


@pytest.mark.parametrize(
    ("limit", "title"), [("longest_outage: < 9s", "outage"), ("downtime: < 9s", "downtime")]
)
def test_a_narrow_table_keeps_a_limited_metric(
    limit: str, title: str, tmp_path: Path, capsys: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    def find_table(expect: str) -> str:
        return (
            print_narrow(expect, tmp_path, capsys, monkeypatch)
            .partition("rough medians")[0]
            .replace("mean downtime", "")
        )

    assert title not in find_table("{leader_changes: 0}")
    assert title in find_table(f"{{leader_changes: 0, {limit}}}")
