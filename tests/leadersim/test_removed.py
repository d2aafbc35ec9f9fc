"""What an earlier version had is refused in one line, which names the replacement."""

from __future__ import annotations

import pytest

import leadersim
from leadersim._cli import status

COMMANDS = {
    "year leader-crash": "run --seeds",
    "tune leader-crash --vary nodes=3,5": "compare --vary",
    "run --baseline b.json": "expect:",
    "run leader-crash --save-baseline=b.json": "expect:",
}
NAMES = {
    "year": "sweep",
    "tune": "compare",
    "outages": "result.outages",
    "availability": "sweep.configurations",
}


@pytest.mark.parametrize("command", COMMANDS)
def test_a_removed_command_names_its_replacement(command: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert status(command.split()) == 2

    (line,) = capsys.readouterr().err.splitlines()
    assert "was removed" in line
    assert COMMANDS[command] in line


@pytest.mark.parametrize("name", NAMES)
def test_a_removed_function_names_its_replacement(name: str) -> None:
    with pytest.raises(AttributeError, match=f"was removed.*{NAMES[name]}"):
        getattr(leadersim, name)
