"""Damaged files of every kind: no traceback, no endless work, nothing is read or run that may not be.

`FILES=20000 make soak` tries so many. A find is shown with its seed; `FIRST=SEED FILES=1` repeats it.
"""

import io
import os
import re
import resource
import shutil
import sys
import time
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, redirect_stderr, redirect_stdout
from pathlib import Path
from random import Random
from typing import Any

import pytest
from matplotlib import get_cachedir

from leadersim import run, sweep
from leadersim._cli import status
from sim.kernel import run_limits
from tests.e2e.damage import damaged
from tests.support.paths import ROOT
from tests.support.scenarios import all_scenario_files

FILES = int(os.environ.get("FILES", "2000"))
SECONDS_MAX = 20
MEMORY_MAX_MB = 1000
SECRET = "hunter2"
TRAP = "open('executed', 'w')\nfrom protocols.raft import SPEC\n"
TOY: dict[str, Any] = {
    "warm_up": "0s", "name": "toy", "description": "A toy.", "duration": "1s",
    "protocol": {"name": "raft", "nodes": 3},
    "workload": {"name": "database-primary"}, "faults": [{"at": "500ms", "crash": "leader"}],
}  # fmt: skip


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Go to a folder with a trap, beside a file with a password."""
    inside = tmp_path / "theirs"
    inside.mkdir()
    for name in ("secret.csv", "theirs/notes.txt"):
        (tmp_path / name).write_text(f"user {SECRET}\n5 {SECRET}\n", encoding="utf-8")
    (inside / "trap.py").write_text(TRAP, encoding="utf-8")
    (inside / "data.csv").write_text("latency_ms\n1\n2\n", encoding="utf-8")
    os.mkfifo(inside / "pipe")
    monkeypatch.chdir(inside)
    monkeypatch.syspath_prepend(inside)
    monkeypatch.setattr(run_limits, "EVENTS_MAX", 10**5)  # what would take long is not what is tested here
    monkeypatch.setattr(run_limits, "_SAMPLE_EVENTS", 5000)
    return inside


Case = tuple[str, list[bytes], Callable[[Path, Random], Iterator[list[str]]]]
"""The name of the file, whole files of its kind, and the commands that read it."""


def _scenarios(file: Path, random: Random) -> Iterator[list[str]]:
    yield ["run", str(file), "--dry-run"]
    yield ["run", str(file), "--json", "--seeds", "2", "--jobs", "1"]


def _results(file: Path, random: Random) -> Iterator[list[str]]:
    yield [
        "report",
        str(file),
        "-o",
        "out" + random.choices((".csv", ".json", ".html", ".png"), (50, 50, 1, 1))[0],
    ]


def _cases(folder: Path) -> list[tuple[int, Case]]:
    """Return every kind of file, with how often it is tried."""
    run(TOY, trace="summary").write(folder / "made")
    sweep(TOY, seeds=range(2), out=folder / "sweep", jobs=1)
    scenarios = [path.read_bytes() for path in all_scenario_files()]
    tables = [
        b"latency_ms\n1\n2\n",
        b"from,to,rtt_ms\neu,us,80\nus,eu,82\n",
        b",eu,us\neu,1,80.5\nus,82,0.5\n",
    ]

    def table(file: Path, random: Random) -> Iterator[list[str]]:
        disk = random.choice((f"{{empirical: {file}}}", f"{{empirical: {{file: {file}, unit: ms}}}}"))
        yield ["run", "leader-crash", "--dry-run", "--set", f"disk.fsync={disk}"]
        yield [
            "run",
            "leader-crash",
            "--dry-run",
            "--set",
            f"network.regions={{matrix: {file}, place: {{all: eu, n1: us}}}}",
        ]

    def part(file: Path, random: Random) -> Iterator[list[str]]:
        name = random.choice(("runs", "leader_changes"))
        target = next((folder / "sweep" / name).iterdir())
        whole = target.read_bytes()
        shutil.copy(file, target)
        yield ["report", "sweep", "-o", random.choices(("out.csv", "out.png"), (30, 1))[0]]
        target.write_bytes(whole)

    made = folder / "made"
    return [
        (160, ("x.yaml", scenarios, _scenarios)),
        (12, ("x.csv", tables, table)),
        (8, ("x.jsonl", [(made / "trace.jsonl").read_bytes()], _results)),
        (3, ("x.part", [next((folder / "sweep/runs").iterdir()).read_bytes()], part)),
    ]  # fmt: skip


_opened: list[str] = []
_watching = False


def _note(event: str, arguments: tuple[Any, ...]) -> None:
    if _watching and event in ("open", "os.system", "subprocess.Popen", "os.exec", "socket.connect"):
        _opened.append(str(arguments[0]) if event == "open" else event)


@contextmanager
def _watched() -> Iterator[None]:
    """Note every file that Python opens, and every program that it starts."""
    global _watching  # an audit hook cannot be removed
    _opened.clear()
    _watching = True
    try:
        yield
    finally:
        _watching = False


def _problem(arguments: Sequence[str], folder: Path, allowed: Sequence[str]) -> tuple[int, str]:
    """Run a command; return its exit code, and what it did that it must not do."""
    out, err, begun = io.StringIO(), io.StringIO(), time.process_time()
    with redirect_stdout(out), redirect_stderr(err), _watched():
        code = status(arguments)
    seconds, told = time.process_time() - begun, out.getvalue() + err.getvalue()
    outside = [
        name for name in _opened
        if not name.isdigit() and not os.path.realpath(name).startswith((str(folder), *allowed))
    ]  # fmt: skip
    if code not in (0, 1, 2, 3, 4) or "Traceback" in told:
        return code, f"ended with {code}: {err.getvalue()[-1500:]}"
    if code == 2 and not err.getvalue().strip():
        return code, "refused it without a word"
    if seconds > SECONDS_MAX:
        return code, f"took {seconds:.0f} s"
    if SECRET in told:
        return code, "told what stands in another file"
    if outside or Path("executed").exists():
        return code, f"touched {outside or 'trap.py'}"
    return code, ""


@pytest.mark.soak
def test_damaged_files_crash_no_command(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """What a dry run accepts can be run, too."""
    sys.addaudithook(_note)
    own = (
        ROOT,
        sys.prefix,
        sys.base_prefix,
        get_cachedir(),
        "/usr/share",
        "/dev/null",
        "/proc/self",
        "/proc/stat",
    )  # its own memory, and what psutil reads when it is imported
    allowed = [os.path.realpath(each) for each in own]
    weights, cases = zip(*_cases(folder), strict=True)
    first = int(os.environ.get("FIRST", "0"))
    finds, ended, memory_mb = Counter[str](), Counter[str](), _memory_mb()
    for seed in range(first, first + FILES):
        random = Random(seed)
        name, whole, commands = random.choices(cases, weights)[0]
        file = folder / name
        file.write_bytes(damaged(random.choice(whole), whole, random))
        codes = []
        for arguments in commands(file, random):
            code, problem = _problem(arguments, folder, allowed)
            codes.append(code)
            if codes == [0, 2] and "--dry-run" not in arguments and not problem:
                problem = _refused_late(arguments)
            if problem:
                kind = re.sub(
                    r"\d+", "N", problem.strip().splitlines()[-1] if problem.startswith("ended") else problem
                )
                finds[f"{name}: {kind}"[:300]] += 1
                if finds[f"{name}: {kind}"[:300]] == 1:
                    print(f"seed {seed}: {' '.join(arguments)}\n{problem}", file=sys.__stderr__, flush=True)
            if _memory_mb() > memory_mb + 100:
                print(f"seed {seed}: {memory_mb} MB, then {_memory_mb()}", file=sys.__stderr__, flush=True)
            memory_mb = _memory_mb()
            if code == 2:
                break
        ended[f"{name} {codes[-1]}"] += 1
        if not (seed + 1 - first) % 1000:
            print(f"{seed + 1 - first} files, {time.process_time():.0f} s", file=sys.__stderr__, flush=True)
    print(
        f"{FILES} files from seed {first}: {dict(sorted(ended.items()))}, {memory_mb} MB", file=sys.__stderr__
    )
    assert not finds, finds
    assert memory_mb < MEMORY_MAX_MB


def _memory_mb() -> int:
    return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss // 1024


def _refused_late(arguments: Sequence[str]) -> str:
    err = io.StringIO()
    with redirect_stdout(io.StringIO()), redirect_stderr(err):
        status(arguments)
    told = err.getvalue().strip()
    return "" if "this run of" in told else f"a dry run accepts what a run refuses: {told[-300:]}"
