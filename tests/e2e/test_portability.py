"""Everything except hosted services works without POSIX-only modules.

On Linux and macOS that is simulated, in the command and in its workers. On Windows it is so anyway.
"""

import json
import sys
from collections.abc import Callable
from pathlib import Path
from subprocess import PIPE, CompletedProcess, Popen

import pytest

from sim.shell import quoted
from tests.support.program import COMMAND, leadersim, python, script

WITHOUT_POSIX = """\
import multiprocessing.context, os, signal, sys
# These libraries choose by the name of the platform, which cannot be simulated.
import asyncio, filelock, psutil, subprocess
for name in ("fcntl", "resource", "termios", "pwd", "grp"):
    sys.modules[name] = None
for name in ("fork", "forkserver"):
    multiprocessing.context._concrete_contexts.pop(name, None)
multiprocessing.context._default_context._default_context = multiprocessing.get_context("spawn")
for name in ("fork", "nice", "sched_getaffinity", "killpg"):
    vars(os).pop(name, None)
for name in ("pthread_sigmask", "setitimer", "SIGHUP", "SIGALRM", "SIGVTALRM"):
    vars(signal).pop(name, None)
"""
TOY = """\
warm_up: 0s
name: toy
duration: 2s
protocol: {name: raft, nodes: 3}
faults: [{at: 1s, crash: leader}]
"""
Python = Callable[..., CompletedProcess[str]]


@pytest.fixture
def without_posix(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Python:
    """Return what runs code, with arguments, in a folder with a scenario."""
    (tmp_path / "site").mkdir()
    (tmp_path / "site" / "sitecustomize.py").write_text(WITHOUT_POSIX)
    (tmp_path / "toy.yaml").write_text(TOY)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path / "site"))
    return lambda code, *arguments: python(script(tmp_path / "bin", code), *arguments, folder=tmp_path)


@pytest.mark.slow
def test_a_sweep_has_the_same_results(without_posix: Python, tmp_path: Path) -> None:
    """With workers, and with an output folder, which is locked."""
    arguments = ("run", "toy.yaml", "--seeds", "4", "--json")
    done = without_posix(COMMAND, *arguments, "--jobs", "2", "--out", "out")
    here = leadersim(*arguments, "--jobs", "1", folder=tmp_path)

    assert done.returncode == 0, done.stderr
    assert "Traceback" not in done.stderr, done.stderr
    assert json.loads(done.stdout)["configurations"] == json.loads(here.stdout)["configurations"]


@pytest.mark.slow
def test_the_other_commands_run(without_posix: Python) -> None:
    """In one process, to import only once."""
    codes = {
        "run toy.yaml -o one": 0,
        "report one -o page.html": 0,
        "show protocols": 0,
        "fuzz lock-server --cases 4 --jobs 2": 3,  # too few test cases to pass
    }
    code = (
        "from pathlib import Path\nfrom leadersim._cli import status\n"
        "from leadersim._play.server import Playground, PlayServer\n"
        f"assert [status(command.split()) for command in {[*codes]}] == {[*codes.values()]}\n"
        "ground = Playground.read(Path('toy.yaml'))\nwith PlayServer(lambda: ground, '') as server:\n"
        "    server.answer('glance', '', ground.start()['setup'])\n"
    )
    done = without_posix(code)

    assert done.returncode == 0, done.stderr
    assert "Traceback" not in done.stderr, done.stderr


@pytest.mark.slow
def test_a_hosted_service_says_what_it_needs(without_posix: Python, tmp_path: Path) -> None:
    """In one line, with the exit code of wrong input."""
    (tmp_path / "mine.py").write_text("import leadersim\ndef main(): pass\nSPEC = leadersim.service(main)\n")
    done = without_posix(COMMAND, "run", "toy.yaml", "--protocol", "mine:SPEC")

    assert done.returncode == 2, done.stderr
    assert len(done.stderr.splitlines()) == 1, done.stderr
    assert "hosted services need Linux" in done.stderr


@pytest.mark.slow
@pytest.mark.parametrize("topic", ["metrics", "leader-crash"])
def test_a_reader_that_has_gone_is_no_error(topic: str, tmp_path: Path) -> None:
    """Writing to a closed pipe fails at once for a long text, and only at the flush for a short one."""
    command = [sys.executable, str(script(tmp_path, COMMAND)), "show", topic]
    with Popen(command, stdout=PIPE, stderr=PIPE) as process:
        assert process.stdout
        assert process.stderr
        process.stdout.close()

        assert process.stderr.read() == b""
        assert process.wait() == 0


def test_commands_are_quoted_for_the_shell_of_the_system(monkeypatch: pytest.MonkeyPatch) -> None:
    """cmd.exe would pass single quotes on, and take `<` for a redirection."""
    arguments = ["run", r"C:\my runs\a.yaml", r"C:\b.yaml", "expect.downtime=<1s"]

    monkeypatch.setattr(sys, "platform", "win32")
    assert quoted(arguments) == r'run "C:\my runs\a.yaml" C:\b.yaml "expect.downtime=<1s"'
    assert quoted(['a" & calc', "my runs\\"]) == r'"a"" & calc" "my runs\\"'
    monkeypatch.setattr(sys, "platform", "darwin")
    assert quoted(arguments) == r"run 'C:\my runs\a.yaml' 'C:\b.yaml' 'expect.downtime=<1s'"


def test_output_folders_have_names_that_windows_allows(tmp_path: Path) -> None:
    """The name of a protocol can have a colon."""
    for name in ("a", "b"):
        (tmp_path / f"{name}.yaml").write_text(TOY.replace("toy", name))
    leadersim("run", "a.yaml", "b.yaml", "--protocol", "protocols.raft:SPEC", "-o", "out", folder=tmp_path)

    assert sorted(path.name for path in (tmp_path / "out").iterdir()) == [
        "a-protocols.raft-SPEC-1",
        "b-protocols.raft-SPEC-1",
    ]
