"""The command that repeats a run: `leadersim run my.yaml --seed 7 --set network.loss=5%`."""

from __future__ import annotations

import os
import re
import shlex
import sys
from collections.abc import Iterable
from pathlib import Path


def flags(protocol: str | None, overrides: Iterable[str], trust: bool = False) -> tuple[str, ...]:
    """Return the flags that a run needs, apart from the seed; `trust`: its scenario runs code of its own."""
    named = ("--protocol", protocol) if protocol else ()
    return (
        *named,
        *(part for each in overrides for part in ("--set", each)),
        *(["--trust"] if trust else []),
    )


def command(source: Path | str, seed: int, changes: Iterable[str] = ()) -> str:
    """Return the command, quoted for a shell; `changes` are `flags`."""
    return quoted(["leadersim", "run", shortest(source), "--seed", str(seed), *changes])


def quoted(arguments: Iterable[str]) -> str:
    """Return a command line for the shell of this system. cmd.exe knows only double quotes."""
    if sys.platform != "win32":
        return shlex.join(arguments)
    escaped = (argument.replace('"', '\\"') for argument in arguments)
    return " ".join(text if re.fullmatch(r"[\w%+=:./\\-]+", text) else f'"{text}"' for text in escaped)


def explaining(replay: str) -> str:
    """Return the command that explains the run of a `command`."""
    return replay.replace("leadersim run", "leadersim explain", 1)


def shortest(source: Path | str) -> str:
    """Return what one would type for a path: a shipped scenario by its name, a file from here on.

    Relative paths have forward slashes, so that a baseline saved on Windows can be checked elsewhere.
    """
    path = Path(source)
    if not path.is_absolute():
        return str(source).replace(os.sep, "/")
    if path.is_relative_to(Path.cwd()):
        return path.relative_to(Path.cwd()).as_posix()
    from sim.scenario.loading import folder  # the engine, which pytest loads only if there is a scenario

    shipped = path.is_relative_to(folder())
    return path.relative_to(folder()).with_suffix("").as_posix() if shipped else str(path)
