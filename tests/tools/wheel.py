"""Build the wheel, install it, and use it beside a user's own `sim.py`, `analysis/` and `protocols/`.

The wheel is made from the sdist and stays in dist/. The new environment has leadersim from the wheel, and the
libraries of this interpreter. Runs in it must have the digests of the checkout. Exit code 0 if all is well.
"""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
import sysconfig
import venv
from collections.abc import Mapping
from pathlib import Path
from tempfile import TemporaryDirectory
from zipfile import ZipFile

from tests.support.paths import ROOT

PIP = (sys.executable, "-m", "pip", "--disable-pip-version-check")
DIGESTS = """
import sys, leadersim
print(*(leadersim.run("leader-crash", seed=int(seed)).digest for seed in sys.argv[1:]))
"""
USER = {
    "sim.py": "MINE = True",
    "analysis/__init__.py": "MINE = True",
    "protocols/__init__.py": "MINE = True",
    # Each process that imports it leaves its number.
    "mine.py": """
import os
from dataclasses import replace
from leadersim import protocol
SPEC = replace(protocol.get("raft"), name="mine")
with open("processes", "a") as file:
    print(os.getpid(), file=file)
""",
    "sweep.py": """
import leadersim
import leadersim.sweeps
leadersim.sweeps.SERIAL_S = 0  # start workers for a little work too
rows = leadersim.sweep("leader-crash", protocols=["raft", "mine:SPEC"], seeds=range(3), jobs=2)
assert set(rows["verdict"]) == {"pass"}, rows["verdict"]
print(*rows["digest"][:3])
""",
    "test_mine.py": """
import analysis, protocols, sim
from leadersim.testing import Bench
from mine import SPEC
def test_own_modules_are_found_beside_leadersim(simulate):
    assert analysis.MINE and protocols.MINE and sim.MINE
    assert len(Bench(SPEC, SPEC.parameters()).processes) == 5
    assert simulate("scenario.yaml", protocol="mine:SPEC").verdict.status == "pass"
""",
    "scenario.yaml": (ROOT / "scenarios" / "basics" / "leader-crash.yaml").read_text("utf-8"),
}


def main() -> None:
    """Do all that; whatever fails ends the program with its output."""
    wheel = build(ROOT / "dist")
    with ZipFile(wheel) as archive:
        installed = {name.partition("/")[0] for name in archive.namelist()}
    assert {name.partition("-")[0] for name in installed} == {"leadersim"}, (
        f"{wheel.name} installs {installed}"
    )

    with TemporaryDirectory() as place:
        python, folder = install(wheel, Path(place, "environment")), Path(place, "project")
        for name, text in {**USER, "own_protocol.py": notebook("6-your-own-protocol")}.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text(text, "utf-8")

        expected = run(sys.executable, "-c", DIGESTS, "0", "1", "2", PYTHONPATH=str(ROOT)).split()
        command = python.with_name("leadersim")
        told = json.loads(run(command, "run", "leader-crash", "--json", cwd=folder))
        assert told["digest"] == expected[told["seed"]], (
            f"a run has the digest {told['digest']}, not {expected}"
        )
        run(command, "run", "leader-crash", "--protocol", "mine:SPEC", cwd=folder)
        swept = run(python, "sweep.py", cwd=folder).split()
        assert swept == expected, f"a sweep has the digests {swept}, not {expected}"
        assert len(set((folder / "processes").read_text().split())) > 1, "a sweep on two workers started none"
        run(python, "own_protocol.py", cwd=folder, MPLBACKEND="agg")
        print(run(python, "-m", "pytest", "-p", "no:cacheprovider", cwd=folder))
    print(f"{wheel.relative_to(ROOT)} works beside modules called sim, analysis and protocols.")


def build(target: Path) -> Path:
    """Return a new wheel in `target`, made from a new sdist."""
    shutil.rmtree(target, ignore_errors=True)
    run(sys.executable, "-m", "hatchling", "build", "-t", "sdist", "-d", target, cwd=ROOT)
    (sdist,) = target.iterdir()
    run(*PIP, "wheel", "--quiet", "--no-deps", "--no-build-isolation", "--wheel-dir", target, sdist)
    return next(target.glob("*.whl"))


def install(wheel: Path, folder: Path) -> Path:
    """Return the Python of a new environment with the wheel, and the libraries that are installed here."""
    venv.create(folder, symlinks=True)
    python = folder / "bin" / "python"
    run(*PIP, "--python", python, "install", "--quiet", "--no-deps", "--no-index", wheel)
    # The path alone: what an editable installation adds to it here is not followed.
    place = run(python, "-c", "import sysconfig; print(sysconfig.get_path('purelib'))").strip()
    Path(place, "libraries.pth").write_text(sysconfig.get_path("purelib"), "utf-8")
    return python


def notebook(name: str) -> str:
    """Return the code of a notebook."""
    cells = json.loads((ROOT / "notebooks" / f"{name}.ipynb").read_text("utf-8"))["cells"]
    return "\n\n".join("".join(cell["source"]) for cell in cells if cell["cell_type"] == "code")


def run(*command: str | Path, cwd: Path | None = None, **variables: str) -> str:
    """Return what a program prints; if it fails, show its errors and end."""
    done = subprocess.run(
        command, cwd=cwd, env=environment(variables), capture_output=True, text=True, check=False
    )
    if done.returncode:
        sys.exit(f"{' '.join(map(str, command))}\n{done.stdout}{done.stderr}")
    return done.stdout


def environment(variables: Mapping[str, str]) -> dict[str, str]:
    """Return the variables of this process without its PYTHONPATH, which would hide what is installed."""
    return {name: value for name, value in os.environ.items() if name != "PYTHONPATH"} | dict(variables)


if __name__ == "__main__":
    main()
