"""Test both installations for users beside a user's own `sim.py`, `analysis/` and `protocols/`.

One is the wheel, which is built from the sdist and left in dist/. The other is `make setup`, which runs in an
unpacked sdist. Both go into new environments that borrow the libraries of this interpreter. Runs there must
have the same digests as in the checkout, and the examples of all public docstrings must hold.
"""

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
from typing import Any
from zipfile import ZipFile

from tests.support.paths import ROOT

# pip reads PIP_NO_BUILD_ISOLATION inverted: "0" turns the isolation off.
OFFLINE: dict[str, Any] = {"PIP_NO_DEPS": "1", "PIP_NO_INDEX": "1", "PIP_NO_BUILD_ISOLATION": "0"}
DIGESTS = """
import sys, leadersim
print(*(leadersim.run("leader-crash", seed=int(seed)).digest for seed in sys.argv[1:]))
"""
USER = {
    "sim.py": "MINE = True",
    "analysis/__init__.py": "MINE = True",
    "protocols/__init__.py": "MINE = True",
    # Each process that imports it appends its process id to a file.
    "mine.py": """
import os
from dataclasses import replace
import analysis, protocols, sim
from leadersim import _sweep as sweeps, protocol
assert analysis.MINE and protocols.MINE and sim.MINE
sweeps.pool_choice.SERIAL_S = sweeps.running.PROBE_S = 0  # start workers even for a little work
SPEC = replace(protocol.get("raft"), name="mine")
with open("processes", "a") as file:
    print(os.getpid(), file=file)
""",
    "sweep.py": """
import leadersim
rows = leadersim.sweep("leader-crash", protocols=["raft", "mine:SPEC"], seeds=range(3), jobs=2).runs
assert set(rows["verdict"]) == {"pass"}, rows["verdict"]
print(*rows["digest"][:3])
""",
    "test_mine.py": """
import analysis, protocols, sim
from leadersim.testing import RecordingHost
def test_own_modules_are_found_beside_leadersim(simulate):
    assert analysis.MINE and protocols.MINE and sim.MINE
    assert RecordingHost("n1").take() == []
    assert simulate("scenario.yaml", protocol="mine:SPEC").verdict.status == "pass"
""",
    "scenario.yaml": (ROOT / "scenarios" / "basics" / "leader-crash.yaml").read_text("utf-8"),
}


def main() -> None:
    """Run all checks. The first one that fails ends the program with its output."""
    sdist, wheel = build(ROOT / "dist")
    with ZipFile(wheel) as archive:
        top_level = {name.partition("/")[0].partition("-")[0] for name in archive.namelist()}
    assert top_level == {"leadersim"}, f"{wheel.name} installs {top_level}"
    digests = run(sys.executable, "-c", DIGESTS, "0", "1", "2", PYTHONPATH=str(ROOT)).split()

    with TemporaryDirectory() as temporary:
        folder = Path(temporary)
        check_project(make_setup(sdist, folder / "checkout"), folder / "first", digests)

        python, project = new_environment(folder / "environment"), folder / "second"
        run(python, "-m", "pip", "install", "--quiet", wheel, **OFFLINE)
        check_project(python, project, digests)
        print(f"{wheel.name} and `make setup` work beside modules called sim, analysis and protocols.")

        (project / "own_protocol.py").write_text(notebook("6-your-own-protocol"), "utf-8")
        shutil.copy(ROOT / "tests" / "support" / "public_api.py", project / "doctests.py")
        for script in ("own_protocol.py", "doctests.py"):
            run(python, script, cwd=project, MPLBACKEND="agg")
        print("The notebook on writing a protocol and the examples of all public docstrings run there too.")


def check_project(python: Path, project: Path, digests: list[str]) -> None:
    """Create the user's project and use it from the command line, from a script and from pytest."""
    for name, text in USER.items():
        (project / name).parent.mkdir(parents=True, exist_ok=True)
        (project / name).write_text(text, "utf-8")
    command = (python.with_name("leadersim"), "run", "leader-crash")
    printed = json.loads(run(*command, "--seed", "1", "--json", cwd=project))
    assert printed["digest"] == digests[1], f"a run has the digest {printed['digest']}, not {digests[1]}"

    def run_on_workers(*arguments: str | Path) -> str:
        output = run(*arguments, cwd=project)
        assert len(set((project / "processes").read_text().split())) > 1, f"no worker ran for {arguments}"
        (project / "processes").unlink()
        return output

    run_on_workers(*command, "--protocol", "mine:SPEC", "--seeds", "3", "--jobs", "2")
    swept = run_on_workers(python, "sweep.py").split()
    assert swept == digests, f"a sweep has the digests {swept}, not {digests}"
    run(python, "-m", "pytest", "-p", "no:cacheprovider", cwd=project)


def build(target: Path) -> tuple[Path, Path]:
    """Return a new sdist in `target`, and a wheel built from it."""
    shutil.rmtree(target, ignore_errors=True)
    run(sys.executable, "-m", "hatchling", "build", "-t", "sdist", "-d", target, cwd=ROOT)
    (sdist,) = target.iterdir()
    run(sys.executable, "-m", "pip", "wheel", "--quiet", "--wheel-dir", target, sdist, **OFFLINE)
    return sdist, next(target.glob("*.whl"))


def make_setup(sdist: Path, folder: Path) -> Path:
    """Run `make setup` in an unpacked sdist, check that it follows edits, and return its Python."""
    folder.mkdir()
    run("tar", "--extract", "--strip-components=1", "--file", sdist, cwd=folder)
    python = new_environment(folder / ".venv")
    (folder / ".venv" / ".created").touch()
    # pip refuses the Makefile's build constraints if the build is not isolated.
    setup = ("make", "setup", "PIP=.venv/bin/python -m pip install --quiet")
    run(*setup, cwd=folder, **OFFLINE)
    assert "Installing" not in run(*setup, cwd=folder, **OFFLINE), "reinstalled without a change"
    (folder / "sim" / "added.py").touch()
    run(*setup, cwd=folder, **OFFLINE)
    run(python, "-P", "-c", "import leadersim._sim.added")
    return python


def new_environment(folder: Path) -> Path:
    """Return the Python of a new environment that can import the libraries of this interpreter."""
    venv.create(folder, symlinks=True)
    python = folder / "bin" / "python"
    # Python does not read the .pth files of a directory added this way, so the editable checkout stays out.
    packages = run(python, "-c", "import sysconfig; print(sysconfig.get_path('purelib'))").strip()
    Path(packages, "libraries.pth").write_text(sysconfig.get_path("purelib"), "utf-8")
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
