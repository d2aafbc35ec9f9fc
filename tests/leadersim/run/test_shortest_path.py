"""A replay command names a shipped example, and not the place where it is installed."""

import pytest

from leadersim._run.replay_command import shortest
from tests.support.paths import ROOT


def test_an_example_below_the_working_directory_keeps_its_name(monkeypatch: pytest.MonkeyPatch) -> None:
    installed = ROOT / "leadersim" / "scenarios"  # the layout of the wheel
    monkeypatch.setattr("sim.scenario.finding.folder", lambda: installed)
    monkeypatch.chdir(ROOT)

    assert shortest(installed / "basics/leader-crash.yaml") == "basics/leader-crash"
