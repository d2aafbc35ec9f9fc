"""`leadersim year` on a terminal: the answer first, 80 columns, limits where they matter, a next command."""

from __future__ import annotations

import re
from collections.abc import Callable
from pathlib import Path

import pytest
import yaml

from leadersim.annual import Year
from leadersim.annual.estimator import Change
from leadersim.annual.strata import Incidents
from leadersim.cli import status
from leadersim.cli.commands.year import halve_screen, screen
from leadersim.diagnosis.mitigations import Mitigation
from tests.leadersim.annual.test_annual import FREEZE, scenario, toy

Run = Callable[..., tuple[int, str, str]]


@pytest.fixture(scope="module")
def found() -> Year:
    """Return a year whose incidents follow a formula."""
    return toy(Incidents.of(scenario()), 0)


@pytest.fixture
def run(capsys: pytest.CaptureFixture[str]) -> Run:
    def command(*arguments: str) -> tuple[int, str, str]:
        code = status(["year", *arguments])
        return code, *capsys.readouterr()

    return command


@pytest.fixture
def file(tmp_path: Path) -> str:
    path = tmp_path / "frozen.yaml"
    parts = {"schema": 2, "name": "frozen", "description": "x", "duration": "1h", "faults": [FREEZE]}
    cluster = {"protocol": {"name": "kubernetes"}, "workload": {"name": "external-store", "rate": "1/s"}}
    path.write_text(yaml.safe_dump(parts | cluster), "utf-8")
    return str(path)


def test_the_answer_comes_first_and_all_fits(found: Year) -> None:
    lines = screen(found, 0.1, "leadersim year frozen.yaml").splitlines()

    assert re.fullmatch(r"The cluster loses its leader once a year: 2\.\d min without one\.", lines[0])
    assert lines[-1] == "Which setting helps: leadersim year frozen.yaml --halve"
    assert max(map(len, lines)) <= 80
    assert any(line.startswith("No stale writes or lost writes in ") for line in lines)


def test_the_cheapest_setting_that_halves_it_is_named_with_its_cost(found: Year) -> None:
    def changes(share: float) -> dict[str, Change | None]:
        return {name: Change(share, 0.02) for name in found.incidents.figures}

    tried = [
        (Mitigation("protocol.retry_period=1s", "more messages"), changes(0.001)),
        (Mitigation("protocol.renew_deadline=5s", "less patience"), changes(-0.5)),
        (Mitigation("workload.fenced=true", "a check"), changes(-1.0)),
    ]
    text = halve_screen(found, tried, "leadersim year frozen.yaml")

    assert text.startswith(
        "protocol.renew_deadline=5s halves the split-brain time.\n  It costs: less patience."
    )
    assert "workload.fenced=true ends the split-brain time." in text
    assert text.endswith("leadersim year frozen.yaml --set protocol.renew_deadline=5s\n")
    assert max(map(len, text.splitlines())) <= 80


def test_an_incident_is_written_as_a_file_that_runs(run: Run, file: str, tmp_path: Path) -> None:
    out = str(tmp_path / "one.yaml")
    code, text, _ = run(file, "--show", "1", "-o", out)

    assert code == 0
    assert text.startswith("freeze, on the leader:")
    assert text.endswith(f"Look at it: leadersim run {out}\n")
    assert status(["run", out, "--dry-run"]) == 0


@pytest.mark.parametrize(
    ("arguments", "told"),
    [
        (["--show", "wurst"], "--show wurst: expected `worst`, or the number of an incident"),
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
