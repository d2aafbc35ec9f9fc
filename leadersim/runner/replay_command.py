"""The command that repeats a run: `leadersim run my.yaml --seed 7 --set network.loss=5%`."""

from __future__ import annotations

import os
import re
import shlex
import sys
from collections.abc import Iterable
from pathlib import Path


def flags(protocol: str | None, overrides: Iterable[str], trust: bool = False) -> tuple[str, ...]:
    """Return the flags other than `--seed` that repeat a run. `trust` adds `--trust`."""
    protocol_flags = ("--protocol", protocol) if protocol else ()
    return (
        *protocol_flags,
        *(part for override in overrides for part in ("--set", override)),
        *(["--trust"] if trust else []),
    )


def command(source: Path | str, seed: int, changes: Iterable[str] = ()) -> str:
    """Return the `leadersim run` command, quoted for a shell. `changes` is the result of `flags`."""
    return quoted(["leadersim", "run", shortest(source), "--seed", str(seed), *changes])


def quoted(arguments: Iterable[str]) -> str:
    """Return a command line for the shell of this system. cmd.exe knows only double quotes."""
    if sys.platform != "win32":
        return shlex.join(arguments)
    escaped = (argument.replace('"', '\\"') for argument in arguments)
    return " ".join(text if re.fullmatch(r"[\w%+=:./\\-]+", text) else f'"{text}"' for text in escaped)


def explaining(replay: str) -> str:
    """Turn a `leadersim run` command into the `leadersim explain` command for the same run."""
    return replay.replace("leadersim run", "leadersim explain", 1)


def shortest(source: Path | str) -> str:
    """Return a path as a user would type it: relative if possible, or the name of a shipped scenario.

    Relative paths have forward slashes, so that a baseline saved on Windows can be checked elsewhere.
    """
    path = Path(source)
    if not path.is_absolute():
        return str(source).replace(os.sep, "/")
    if path.is_relative_to(Path.cwd()):
        return path.relative_to(Path.cwd()).as_posix()
    from sim.scenario.loading import folder  # late, so that the pytest plugin does not load the engine

    shipped = path.is_relative_to(folder())
    return path.relative_to(folder()).with_suffix("").as_posix() if shipped else str(path)
