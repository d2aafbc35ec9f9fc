"""Run the command line in the test's process, which saves the half second that it takes to start."""

import io
import sys
from contextlib import chdir, redirect_stderr, redirect_stdout
from pathlib import Path
from subprocess import CompletedProcess, run

from leadersim._cli import status
from tests.support.paths import ROOT


def leadersim(*arguments: str | Path, folder: Path = ROOT) -> CompletedProcess[str]:
    """Run the program to its end in a folder."""
    out, err, given = io.StringIO(), io.StringIO(), [*map(str, arguments)]
    with chdir(folder), redirect_stdout(out), redirect_stderr(err):
        code = status(given)
    return CompletedProcess(given, code, out.getvalue(), err.getvalue())


def script(folder: Path, code: str) -> Path:
    """Write a program into a folder. It imports leadersim from this checkout."""
    folder.mkdir(exist_ok=True)
    path = folder / "program.py"
    path.write_text(f"import sys\nsys.path.insert(1, {str(ROOT)!r})\n{code}", encoding="utf-8")
    return path


ALWAYS_WORKERS = (
    "import leadersim._sweep\nleadersim._sweep.pool_choice.SERIAL_S = leadersim._sweep.running.PROBE_S = 0\n"
)
"""Code after which even the shortest sweep starts worker processes."""
COMMAND = f"{ALWAYS_WORKERS}from leadersim._cli import main\nmain()\n"
"""What the installed command `leadersim` does."""


def python(*arguments: str | Path, folder: Path) -> CompletedProcess[str]:
    """Run a new interpreter to its end in a folder."""
    command = [sys.executable, *map(str, arguments)]
    return run(command, cwd=folder, capture_output=True, encoding="utf-8", errors="replace", timeout=300)
