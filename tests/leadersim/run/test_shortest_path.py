"""A replay command names a shipped example, and not the place where it is installed."""

from __future__ import annotations

import pytest

from leadersim._run.replay_command import shortest
from sim.scenario.loading import folder


def test_an_example_below_the_working_directory_keeps_its_name(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(folder().parents[1])  # as for a .venv in the user's project

    assert shortest(folder() / "basics/leader-crash.yaml") == "basics/leader-crash"
