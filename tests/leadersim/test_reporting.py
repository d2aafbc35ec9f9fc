"""Saved sweeps have the summary that was printed, and their reports show it with the worst run."""

import json
from html import unescape
from pathlib import Path
from typing import Any

import pytest

import leadersim
from analysis import tables
from analysis.summary.summary import Summary
from leadersim import plots
from leadersim._cli import status
from leadersim.errors import UserError

SCENARIO: dict[str, Any] = {
    "name": "one-crash",
    "description": "The leader is killed once.",
    "warm_up": "0s",
    "duration": "2s",
    "protocol": {"name": "raft", "nodes": 3},
    "faults": [{"at": "1s", "crash": "leader"}],
    "expect": {"failover_time": "< 1ms"},
}


def read(path: Path) -> leadersim.Sweep:
    """Load a directory of many runs."""
    sweep = leadersim.read(path)
    assert isinstance(sweep, leadersim.Sweep)
    return sweep


@pytest.fixture
def saved(tmp_path: Path) -> Path:
    """Return the directory of a sweep of three seeds."""
    leadersim.sweep(SCENARIO, seeds=3, out=tmp_path / "sweep", jobs=1)
    return tmp_path / "sweep"


def edit(folder: Path, **values: Any) -> None:
    """Change the scenario that a sweep has saved."""
    description = json.loads((folder / "sweep.json").read_text())
    description["configurations"][0]["values"] |= values
    (folder / "sweep.json").write_text(json.dumps(description))
    (folder / "checks.json").unlink(missing_ok=True)  # its checksum would expose the edit


@pytest.mark.slow
@pytest.mark.parametrize(
    "command",
    [
        ["run"],
        ["compare", "--protocol", "raft,bully"],
        ["compare", "--vary", "protocol.nodes=3,5"],
    ],
)
def test_a_directory_has_the_summary_that_was_printed(
    command: list[str], tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    """The summary includes the expectation on a percentile."""
    monkeypatch.chdir(tmp_path)  # an absolute path would not be saved
    (tmp_path / "a.yaml").write_text(leadersim.load(SCENARIO).to_yaml())
    options = ["--seeds", "5", "--jobs", "1", "--json", "--out", str(tmp_path / "out")]
    status([*command, "a.yaml", *options])
    printed, summary = json.loads(capsys.readouterr().out), read(tmp_path / "out")._summary
    expected = printed["configurations"][0] if command == ["run"] else printed

    assert json.loads(json.dumps(summary.as_dict())).items() <= expected.items()


def test_single_results_have_the_summary_of_their_sweep(saved: Path, tmp_path: Path) -> None:
    """Every run passes, but the expectation on their maximum does not hold."""
    for seed in range(3):
        leadersim.run(SCENARIO, seed=seed).write(tmp_path / "runs" / str(seed))

    gathered, swept = (read(folder)._summary.as_dict() for folder in (tmp_path / "runs", saved))
    assert gathered["text"] == swept["text"]
    assert read(tmp_path / "runs").status == "fail"


def test_results_with_other_settings_are_not_pooled() -> None:
    """The results have the same name and protocol, and differ in more than the seed."""
    results = [leadersim.run(SCENARIO, seed=n, overrides={"protocol.nodes": n}) for n in (3, 5)]

    assert tables.distributions(results)["runs"].max() == 1


@pytest.mark.slow
def test_report_of_many_runs_is_in_order_of_importance(saved: Path) -> None:
    """The worst run is the one with the longest failover."""
    sweep, page = read(saved), unescape(leadersim.report(saved))
    worst = sweep.runs.sort_values("failover_time").iloc[-1]
    parts = [
        "one-crash</h1>",
        '"conclusion fail"',
        "<table",
        worst["digest"],
        "killed once",
    ]

    assert [page.index(part) for part in parts] == sorted(map(page.index, parts))
    assert f"<h2>The worst run</h2>\n<h3>raft, seed {worst['seed']}</h3>" in page


@pytest.mark.slow
def test_a_saved_scenario_runs_no_code_unless_trusted(
    saved: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The report still has the summary, and says why it lacks the run."""
    (tmp_path / "planted.py").write_text(f"open({str(tmp_path / 'ran')!r}, 'w').close()")
    monkeypatch.syspath_prepend(tmp_path)
    edit(saved, protocol={"name": "planted:SPEC"})

    assert "If you trust these results, write the report again" in leadersim.report(saved)
    assert not (tmp_path / "ran").exists()
    leadersim.report(saved, trusted=True)
    assert (tmp_path / "ran").exists()


def test_a_run_that_comes_out_differently_is_not_shown(saved: Path) -> None:
    """The lanes of such a run would contradict the summary."""
    edit(saved, protocol={"name": "raft", "nodes": 5})

    with pytest.raises(UserError, match="now gives a different run"):
        read(saved).result()


def test_an_interrupted_comparison_does_not_pass(tmp_path: Path) -> None:
    """Raft has no runs left, and those of Bully pass."""
    leadersim.compare(SCENARIO, ["bully", "raft"], seeds=2, out=tmp_path, jobs=1)
    for part in (tmp_path / "runs").glob("0001-*"):
        part.unlink()
    (tmp_path / "checks.json").unlink()

    assert "NOT FINISHED  Only 2 of 4 planned runs" in str(read(tmp_path))
    assert isinstance(read(tmp_path)._summary, Summary)


@pytest.mark.parametrize("name", sorted({*plots.__all__} - {"save"}))
def test_every_plot_accepts_a_sweep(name: str) -> None:
    """The exception needs messages, which a sweep does not keep."""
    vary = {} if name == "lanes" else {"protocol.nodes": [3, 5]}
    scenario = SCENARIO | {"occurs": "4/year"} if name in ("year", "review") else SCENARIO

    assert getattr(plots, name)(leadersim.sweep(scenario, seeds=1, vary=vary, jobs=1)).has_data()


def test_cdf_names_a_configuration_without_failovers() -> None:
    """With a timeout longer than the run, there is no leader to crash."""
    vary = {"protocol.election_timeout": ["[150ms, 300ms]", "[5s, 9s]"]}
    lines = plots.failover_cdf(leadersim.sweep(SCENARIO, seeds=1, vary=vary, jobs=1)).get_lines()

    assert str(lines[0].get_label()).startswith("raft, election_timeout=[150ms, 300ms]: median")
    assert lines[1].get_label() == "raft, election_timeout=[5s, 9s]: none in any run"
