"""Repeats the bugs that leadersim found in Python libraries. See validation/upstream-bugs.md."""

import os
import subprocess
import sys
from pathlib import Path

import click

from tests.support.paths import ROOT
from validation.bugs.found.catalogue import FINDS, Find


def installed(requirements: tuple[str, ...], pip_release: str | None = None) -> Path:
    """Install pinned requirements unless they are there, and return their folder, named after the first."""
    # leadersim tells libraries from the user's code by the name site-packages.
    folder = ROOT / ".cache" / "bugs" / requirements[0].replace("==", "-") / "site-packages"
    stamp, wanted = folder / "requirements.txt", "\n".join(requirements)
    if not stamp.exists() or stamp.read_text("utf-8") != wanted:
        environment = dict(os.environ)
        if pip_release:
            environment["PYTHONPATH"] = str(installed((f"pip=={pip_release}",)))
            environment["_PIP_USE_IMPORTLIB_METADATA"] = "0"  # an old pip fails with that of Python 3.15
        pip = [sys.executable, "-m", "pip", "install", "--quiet", "--disable-pip-version-check", "--upgrade"]
        options = ["--no-compile", "--no-warn-conflicts", "--target", str(folder)]
        if subprocess.run([*pip, *options, *requirements], env=environment).returncode:
            sys.exit(f"could not install {' '.join(requirements)}")
        stamp.write_text(wanted, "utf-8")
    return folder


def shows(find: Find, how: str) -> bool:
    """Check a find in a process of its own, so that the libraries of different finds do not meet."""
    click.echo(f"{find.name} ({find.release})")
    path = filter(None, [os.environ.get("PYTHONPATH"), str(installed(find.requirements, find.pip))])
    command = [sys.executable, "-m", "validation.bugs.found.check", find.name, how]
    return not subprocess.run(command, env=os.environ | {"PYTHONPATH": os.pathsep.join(path)}).returncode


@click.command()
@click.argument("prefix", default="")
@click.option("--seeds", default=1, type=click.IntRange(min=0), help="The number of searches for each bug.")
@click.option("--real", is_flag=True, help="Run the scripts on real servers or processes instead.")
def main(prefix: str, seeds: int, real: bool) -> None:
    """Replay each bug whose name starts with PREFIX (default: all), and search for it anew.

    A library in PYTHONPATH is used in place of the pinned release.
    """
    selected = [find for find in FINDS if find.name.startswith(prefix)]
    if not selected:
        raise click.UsageError(f"no name starts with '{prefix}': {', '.join(find.name for find in FINDS)}")
    reproduced = [shows(find, "real" if real else str(seeds)) for find in selected]
    sys.exit(not all(reproduced))


if __name__ == "__main__":
    main()
