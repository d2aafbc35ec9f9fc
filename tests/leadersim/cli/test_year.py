"""`leadersim year` on a terminal: the answer first, 80 columns, limits where they matter, a next command."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

import leadersim
from leadersim._cli import status
from leadersim._year import runner
from leadersim._year.strata import Incidents, measure
from tests.leadersim.year.test_year import FREEZE
from tests.support.years import first_round_only

pytestmark = pytest.mark.usefixtures("short_settling")
Run = Callable[..., tuple[int, str, str]]


@pytest.fixture
def run(capsys: pytest.CaptureFixture[str]) -> Run:
    def command(*arguments: str) -> tuple[int, str, str]:
        code = status(["year", *arguments])
        return code, *capsys.readouterr()

    return command


@pytest.fixture
def first_round() -> Iterator[None]:
    with first_round_only():
        yield


@pytest.fixture
def file(tmp_path: Path) -> str:
    path = tmp_path / "frozen.yaml"
    parts = {"schema": 2, "name": "frozen", "description": "x", "duration": "1h", "faults": [FREEZE]}
    cluster = {"protocol": {"name": "kubernetes"}, "workload": {"name": "external-store", "rate": "1/s"}}
    path.write_text(yaml.safe_dump(parts | cluster), "utf-8")
    return str(path)


@pytest.mark.slow
@pytest.mark.usefixtures("first_round")
@pytest.mark.parametrize(("fenced", "verdict"), [("false", (1, "fail")), ("true", (0, "pass"))])
def test_the_exit_code_is_the_verdict(run: Run, file: str, fenced: str, verdict: tuple[int, str]) -> None:
    changes = ("faults=[{rate: 0.2/year, pause: leader, for: 40s}]", f"workload.fenced={fenced}")
    code, text, _ = run(file, "--jobs", "1", "--json", *(f"--set={change}" for change in changes))

    assert (code, json.loads(text)["status"]) == verdict


def test_a_folder_of_scenarios_is_refused(run: Run, file: str, tmp_path: Path) -> None:
    (tmp_path / "other.yaml").write_text(Path(file).read_text("utf-8"), "utf-8")
    code, _, errors = run(str(tmp_path))

    assert code == 2
    assert "has 2 scenarios" in errors


@pytest.mark.slow
def test_an_incident_is_written_as_a_file_that_runs(run: Run, file: str, tmp_path: Path) -> None:
    out = str(tmp_path / "one.yaml")
    code, text, _ = run(file, "--show", "1", "-o", out)

    assert code == 0
    assert text.split("\n\n")[:2] == str(leadersim.run(out)).split("\n\n")[:2]
    assert text.endswith(f"leadersim run {out}\n")
    assert status(["run", out, "--dry-run"]) == 0


@pytest.mark.parametrize(
    ("arguments", "told"),
    [
        (["--show", "wurst"], "--show wurst: expected `worst`, or the number of an incident"),
        (["--show", "1", "--json"], "cannot be combined"),
        (["--resume"], "--resume needs --out"),
        (["--relative-error", "0%"], "expected a percentage such as 10%"),
        (
            ["--set", "faults.0.rate=24"],
            "found 24 without a unit, expected a rate such as 100/s, 6/min or 24/year",
        ),
        (
            ["--set", "faults=[{at: 1s, pause: leader, for: 1s}]"],
            "expected how often it happens, such as `rate: 2/year`",
        ),
    ],
)
def test_wrong_input_says_what_to_write(run: Run, file: str, arguments: list[str], told: str) -> None:
    code, _, errors = run(file, *arguments)

    assert code == 2
    assert told in errors


@pytest.mark.slow
def test_a_run_without_a_fault_names_the_command(file: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert status(["run", file]) == 0
    assert f"leadersim year {file}\n" in capsys.readouterr().out


def test_a_table_that_a_fault_names_is_read_beside_the_scenario(tmp_path: Path) -> None:
    """The working directory is another one, in which the scenario may read nothing."""
    (tmp_path / "fsync.csv").write_text("fsync_ms\n1\n2\n")
    fault = {"rate": "2/year", "disk": {"of": "leader", "fsync": {"empirical": "fsync.csv"}}, "for": "1s"}
    parts = {"schema": 2, "name": "slow", "duration": "1h", "protocol": "kubernetes", "faults": [fault]}
    (tmp_path / "slow.yaml").write_text(yaml.safe_dump(parts))

    assert status(["year", str(tmp_path / "slow.yaml"), "--show", "1", "-o", str(tmp_path / "1.yaml")]) == 0


@pytest.mark.slow
@pytest.mark.usefixtures("first_round")
def test_an_interrupted_year_is_resumed_without_repeating_an_incident(
    run: Run, file: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Chunks have one incident here, so the interruption costs none."""
    arguments = [file, "--jobs", "1", "--json", "--set", "faults.0.rate=0.3/year"]
    saving, simulated = [*arguments, "--out", str(tmp_path / "year")], list[int]()

    def interrupted_once(incidents: Incidents, number: int) -> Any:
        simulated.append(number)
        if len(simulated) == 6:
            raise KeyboardInterrupt
        return measure(incidents, number)

    _, whole, _ = run(*arguments)
    monkeypatch.setattr("leadersim._sweep.dispatch.TARGET_S", 0.0)
    monkeypatch.setattr(runner, "measure", interrupted_once)
    code, _, errors = run(*saving)

    assert code == 130
    assert "add --resume" in errors
    assert "holds a year already" in run(*saving)[2]
    assert "cannot be resumed" in run(*saving, "--resume", "--set", "protocol.nodes=2")[2]
    assert run(*saving, "--resume")[:2] == (1, whole)
    assert len(simulated) == json.loads(whole)["incidents"] + 1

    chunk = min((tmp_path / "year/incidents").iterdir())
    row = json.loads(chunk.read_text())["0"]
    changes = ({"downtime": "1"}, {"outages": None}, {"seed": 0}, {"findings": [{"code": "unknown"}]})
    for damaged in ({"0": {}}, {"0": 1}, {"first": row}, *({"0": row | change} for change in changes)):
        chunk.write_text(json.dumps(damaged))
        assert run(*saving, "--resume")[0] == 2
