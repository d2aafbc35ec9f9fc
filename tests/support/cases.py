"""Scenario files whose first line is a command, and whose second line says what its verdict must be."""

import re
import shlex
from pathlib import Path

import pytest

from leadersim._cli import status

EXIT_CODES = {"PASSED": {0}, "FAILED": {1}, "INCONCLUSIVE": {3}, "not PASSED": {1, 3}}


def read_command(path: Path) -> list[str]:
    return shlex.split(path.read_text().splitlines()[0].removeprefix("# leadersim "))


def read_right_codes(path: Path) -> set[int]:
    verdict = re.match(rf"# Right: ({'|'.join(EXIT_CODES)})", path.read_text().splitlines()[1])
    return EXIT_CODES[verdict[1]]


def run_case(path: Path, monkeypatch: pytest.MonkeyPatch) -> int:
    monkeypatch.chdir(path.parent)
    monkeypatch.syspath_prepend(path.parent)
    return status(read_command(path))
