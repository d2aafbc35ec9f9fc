"""No process that leadersim starts runs code from the working directory, unless the user asks for that.

These are the special ways to start leadersim. test_hostile_checkout.py covers every command.
"""

import sys
from pathlib import Path

import pytest

from tests.e2e.untrusted import SCENARIO, SHADOWED
from tests.support.paths import ROOT
from tests.support.program import ALWAYS_WORKERS, COMMAND, python, script

TRAP = "open(__file__ + '.executed', 'w').close()\n"
pytestmark = pytest.mark.slow


@pytest.fixture
def theirs(tmp_path: Path) -> Path:
    """Return a stranger's folder, in which every module leaves a mark when it is executed."""
    folder = tmp_path / "theirs"
    folder.mkdir()
    (folder / "s.yaml").write_text(SCENARIO)
    for name in SHADOWED:
        (folder / f"{name}.py").write_text(TRAP)
    return folder


def executed(folder: Path) -> list[str]:
    """Return the modules of a folder that have been executed."""
    return sorted(path.stem for path in folder.glob("*.executed"))


@pytest.mark.parametrize(
    "arguments",
    [
        "run s.yaml --seeds 8 --jobs 2 -o out --set description=see:this",
        "fuzz protocols.classic.bully:SPEC --cases 4 --jobs 2",
    ],
)
def test_commands_with_workers(theirs: Path, tmp_path: Path, arguments: str) -> None:
    """Python is started with -E, as pipx does it; its children then ignore PYTHONSAFEPATH too."""
    done = python("-E", script(tmp_path / "bin", COMMAND), *arguments.split(), folder=theirs)
    code = 3 if arguments.startswith("fuzz") else 0  # too few test cases to pass

    assert executed(theirs) == [], done.stderr
    assert done.returncode == code, done.stderr


@pytest.mark.parametrize(
    "code",
    [
        f"{ALWAYS_WORKERS}leadersim.sweep('s.yaml', seeds=range(8), jobs=2)",
        "from pathlib import Path\nfrom leadersim._play.server import Playground, PlayServer\n"
        "ground = Playground.read(Path('s.yaml'))\nwith PlayServer(lambda: ground, '') as server:\n"
        "    server.answer('glance', '', ground.start()['setup'])",
        pytest.param(
            "import leadersim\nleadersim.run('s.yaml', protocol='tests.addons.hosted.lock:THREAD')",
            marks=pytest.mark.skipif(sys.platform != "linux", reason="hosted services need Linux"),
        ),
    ],
    ids=["sweep", "play", "service"],
)
def test_calls_from_a_script_elsewhere(theirs: Path, tmp_path: Path, code: str) -> None:
    """The script does not import from the working directory, so its child processes must not either."""
    done = python(script(tmp_path / "bin", code), folder=theirs)

    assert executed(theirs) == [], done.stderr
    assert done.returncode == 0, done.stderr


def test_a_named_module_is_found_by_the_workers(theirs: Path, tmp_path: Path) -> None:
    """A named module may import its neighbours, but they cannot replace an installed module."""
    (theirs / "mine.py").write_text("from neighbour import SPEC\n")
    (theirs / "neighbour.py").write_text("from protocols.raft import SPEC\n")
    arguments = "run s.yaml --protocol mine:SPEC --seeds 8 --jobs 2"
    for optional in ("org", "cython", "numexpr"):
        (theirs / f"{optional}.py").unlink()
    done = python(script(tmp_path / "bin", COMMAND), *arguments.split(), folder=theirs)

    assert executed(theirs) == [], done.stderr
    assert done.returncode == 0, done.stderr
    assert "PASSED  Nothing unsafe happened." in done.stdout


def test_python_m_does_not_import_libraries_from_the_folder(
    theirs: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Only the package itself and the first standard modules are looked up before it can prevent that."""
    for early in ("leadersim", "linecache", "org"):
        (theirs / f"{early}.py").unlink()
    monkeypatch.setenv("PYTHONPATH", str(ROOT))
    done = python("-m", "leadersim", "run", "s.yaml", folder=theirs)

    assert executed(theirs) == [], done.stderr
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize("flags", ["--trust", "--protocol mine:SPEC"])
def test_a_dry_run_never_makes_the_folder_importable(theirs: Path, tmp_path: Path, flags: str) -> None:
    """The module `subprocess` tries to import `msvcrt`, which Linux does not have."""
    for name in ("mine", "msvcrt"):
        (theirs / f"{name}.py").write_text(TRAP)
    program = script(tmp_path / "bin", "from leadersim._cli import main\nmain()")
    done = python(program, "run", "s.yaml", "--dry-run", *flags.split(), folder=theirs)

    assert executed(theirs) == [], done.stderr
    assert done.returncode == 2, done.stderr
    assert "--dry-run" in done.stderr, done.stderr
