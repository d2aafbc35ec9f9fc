"""Sweeps as a shell sees them: workers and clients that are killed, directories, and exit codes."""

import json
import os
import signal
import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path

import psutil
import pytest

from tests.e2e.sweeping import TOY, content, environment, wait_until
from tests.support.paths import ROOT
from tests.support.program import leadersim

# However fast the machine is, workers run all but the first seed, in many small parts.
SMALL_PARTS = """\
import analysis.saved.store
import leadersim._sweep
analysis.saved.store.SAVE_AFTER_S = 0.0
leadersim._sweep.running.PROBE_S = 0.0
leadersim._sweep.pool_choice.SERIAL_S = 0.0
leadersim._sweep.dispatch.TARGET_S = 0.05
"""


@pytest.fixture
def toy(tmp_path: Path) -> Path:
    """Return a scenario of one second, two milliseconds of work."""
    path = tmp_path / "toy.yaml"
    path.write_text(TOY)
    return path


def command(*arguments: str | Path) -> list[str]:
    """Return the program and its arguments."""
    return [sys.executable, "-m", "leadersim", "run", *map(str, arguments)]


def sweep(*arguments: str | Path, **more: str) -> subprocess.CompletedProcess[str]:
    """Run the program to its end."""
    return subprocess.run(
        command(*arguments), env=environment(**more), capture_output=True, text=True, timeout=300, check=False
    )


def begin(*arguments: str | Path, **more: str) -> subprocess.Popen[str]:
    """Start the program."""
    return subprocess.Popen(
        command(*arguments), env=environment(**more), text=True,
        stdout=subprocess.PIPE, stderr=subprocess.PIPE, start_new_session=True,
    )  # fmt: skip


def customised(folder: Path, code: str) -> str:
    """Return the PYTHONPATH with which every process runs this code first."""
    (folder / "sitecustomize.py").write_text(code)
    return os.pathsep.join([str(folder), str(ROOT), *sys.path])


def parts(folder: Path) -> int:
    """Return how many chunks are finished."""
    return len(list((folder / "runs").glob("*.parquet")))


def children(pid: int) -> list[int]:
    """Return the processes that a process has started and that are alive."""
    found = subprocess.run(
        ["ps", "-o", "pid=,stat=", "--ppid", str(pid)], capture_output=True, text=True, check=False
    )
    return [int(line.split()[0]) for line in found.stdout.splitlines() if "Z" not in line.split()[1]]


def workers(client: int) -> list[int]:
    """Return the worker processes of a sweep: the client's children, except for the resource tracker."""
    found = []
    for child in children(client):
        with suppress(psutil.Error):
            if "--multiprocessing-fork" in psutil.Process(child).cmdline():
                found.append(child)
    return found


def is_running(pid: int) -> bool:
    """Return whether a process has not ended. An orphan that has ended is a zombie until init reaps it."""
    try:
        return psutil.Process(pid).status() != psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return False


@pytest.mark.slow
def test_rows_are_the_same_for_any_number_of_jobs(
    toy: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The rows have the same digests, and come in the order of configurations and seeds."""
    for limit in ("running.PROBE_S", "pool_choice.SERIAL_S", "dispatch.TARGET_S"):
        monkeypatch.setattr(f"leadersim._sweep.{limit}", 0.0)
    arguments = ("run", toy, "--seeds", "5..14", "--vary", "network.loss=0%,2%")
    for jobs in ("1", "2"):
        done = leadersim(*arguments, "--jobs", jobs, "--out", tmp_path / jobs)
        assert done.returncode == 0, done.stderr
    one = content(tmp_path / "1")

    assert [(row["network_loss"], row["seed"]) for row in one["runs"]] == [
        (loss, seed) for loss in (0, 0.02) for seed in range(5, 15)
    ]
    assert one == content(tmp_path / "2")
    assert len({row["digest"] for row in one["runs"][:10]}) == 10


@pytest.mark.soak
def test_killed_workers_cost_no_run_and_double_none(toy: Path, tmp_path: Path) -> None:
    """Ten times, a worker dies by SIGKILL in the middle of its chunk."""
    arguments = (toy, "--seeds", "12000")
    client = begin(*arguments, "--jobs", "2", "--out", tmp_path / "killed")
    killed = 0
    for _ in range(10):
        before = parts(tmp_path / "killed")
        wait_until(lambda: workers(client.pid), "workers", client)
        time.sleep(0.3)
        alive = workers(client.pid)
        if client.poll() is None and alive:
            os.kill(alive[0], signal.SIGKILL)
            killed += 1
        wait_until(lambda before=before: parts(tmp_path / "killed") > before, "a part", client)
    stdout, stderr = client.communicate(timeout=300)
    assert sweep(*arguments, "--jobs", "1", "--out", tmp_path / "serial").returncode == 0

    assert client.returncode == 0, (killed, stdout, stderr)
    assert killed >= 5, (killed, stdout, stderr)
    assert content(tmp_path / "killed") == content(tmp_path / "serial")


@pytest.mark.slow
def test_killed_client_is_resumed(toy: Path, tmp_path: Path) -> None:
    """SIGKILL for the client: its workers end with it, and --resume runs only what is missing."""
    arguments = (toy, "--seeds", "120")
    folder = tmp_path / "resumed"
    small_parts = customised(tmp_path, SMALL_PARTS)
    client = begin(*arguments, "--jobs", "2", "--out", folder, PYTHONPATH=small_parts)
    wait_until(lambda: parts(folder) >= 2, "two parts", client)
    left = workers(client.pid)
    client.kill()
    client.communicate(timeout=60)
    finished = {path.name: path.stat().st_mtime_ns for path in (folder / "runs").glob("*.parquet")}
    refused = leadersim("run", *arguments, "--out", folder)
    resumed = leadersim("run", *arguments, "--jobs", "1", "--out", folder, "--resume", "--json")
    assert leadersim("run", *arguments, "--jobs", "1", "--out", tmp_path / "serial").returncode == 0

    assert refused.returncode == 2
    assert "--resume" in refused.stderr
    assert resumed.returncode == 0, resumed.stderr
    assert json.loads(resumed.stdout)["runs"] == 120
    assert 2 <= len(finished) < parts(folder)
    assert finished == {name: (folder / "runs" / name).stat().st_mtime_ns for name in finished}
    assert content(folder) == content(tmp_path / "serial")
    assert [pid for pid in left if is_running(pid)] == []


@pytest.mark.slow
@pytest.mark.parametrize(("number", "jobs"), [(signal.SIGINT, "2"), (signal.SIGTERM, "1")])
def test_interruption_keeps_what_is_finished(toy: Path, tmp_path: Path, number: int, jobs: str) -> None:
    """Ctrl-C: exit code 130, finished parts stay, and a summary of them is printed."""
    folder = tmp_path / "out"
    small_parts = customised(tmp_path, SMALL_PARTS)
    client = begin(toy, "--seeds", "20000", "--jobs", jobs, "--out", folder, PYTHONPATH=small_parts)
    wait_until(lambda: parts(folder) >= 2, "two parts", client)
    client.send_signal(number)
    stdout, stderr = client.communicate(timeout=60)

    assert client.returncode == 130
    assert "interrupted" in stderr
    assert "Traceback" not in stderr
    assert "add --resume" in stderr
    assert "NOT FINISHED" in stdout
    assert parts(folder) >= 2


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["--vary", "network.los=1%,2%"], "network.los"),
        (["--vary", "network.loss=often"], "--vary network.loss=often"),
        (["--vary", "network.loss"], "expected path=value,value"),
        (["--vary", "network.loss="], "expected path=value,value"),
        (["--vary", "seed=1", "--vary", "seed=2"], "given twice"),
        (["--protocol", "rafd"], "did you mean"),
        (["--protocol", ""], "expected names"),
        (["--seeds", "0"], "at least one seed"),
        (["--seeds", "9..1"], "counts down"),
        (["--jobs", "0"], "--jobs"),
        (["--resume"], "--out"),
        (["--out", "/proc/nowhere"], "/proc/nowhere"),
        (["--scheduler", "nowhere.json"], "scheduler"),
    ],
)
def test_bad_input_is_refused_before_anything_runs(arguments: list[str], message: str, toy: Path) -> None:
    """One clear message on stderr, nothing on stdout, exit code 2."""
    done = leadersim("run", toy, *arguments)

    assert (done.returncode, done.stdout) == (2, ""), done.stderr
    assert message in done.stderr
    assert "Traceback" not in done.stderr


def test_directory_of_another_sweep_is_not_resumed(toy: Path, tmp_path: Path) -> None:
    """Rows of other arguments, another scenario text or other code never stand in one table."""
    out = tmp_path / "out"
    assert leadersim("run", toy, "--seeds", "3", "--out", out).returncode == 0
    other_seeds = leadersim("run", toy, "--seeds", "1..3", "--out", out, "--resume")
    toy.write_text(TOY.replace("500ms", "600ms"))
    other_text = leadersim("run", toy, "--seeds", "3", "--out", out, "--resume")
    toy.write_text(TOY)
    told = json.loads((out / "sweep.json").read_text())
    (out / "sweep.json").write_text(json.dumps(told | {"leadersim": "0.0.1+old"}))
    other_code = leadersim("run", toy, "--seeds", "3", "--out", out, "--resume")

    assert other_seeds.returncode == 2
    assert "seeds = 0..2, but now has seeds = 1..3" in other_seeds.stderr
    assert other_text.returncode == 2
    assert "the file of the scenario toy has changed" in other_text.stderr
    assert other_code.returncode == 2
    assert "leadersim = 0.0.1+old" in other_code.stderr


def test_exit_code_is_the_worst_verdict(toy: Path) -> None:
    """0 pass, 1 fail, 3 inconclusive; a replay command for what did not pass."""
    late = leadersim("run", toy, "--seeds", "2", "--set", "expect={election_time: < 1ms}")
    unreached = leadersim("run", toy, "--seeds", "2", "--set", "preconditions=[leader_changes >= 9]")

    assert leadersim("run", toy, "--seeds", "2").returncode == 0
    assert late.returncode == 1
    assert unreached.returncode == 3
    assert f"replay: leadersim run {toy} --seed 0 --set 'expect=" in late.stdout
    assert late.stderr == ""


# A stand-in for a protocol with a bug: it kills or crashes the run of one seed, after the probe.
BREAKING = """\
leadersim._sweep.dispatch.TARGET_S = 0.0  # one seed per chunk; test_dispatch.py tests the bisection
import os
import sim.run
real = sim.run.build
def build(plan, seed, trace, *more):
    if seed == {seed}:
        {action}
    return real(plan, seed, trace, *more)
sim.run.build = build
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("action", "told", "code"),
    [
        ("os.kill(os.getpid(), 9)", "the worker process died in this run", 70),
        (
            "raise RuntimeError('a bug of theirs')",
            "RuntimeError: a bug of theirs",
            1,
        ),  # in a file of the user
    ],
)
def test_seed_that_crashes_is_named_and_stops_nothing(
    action: str, told: str, code: int, toy: Path, tmp_path: Path
) -> None:
    """The row says `crashed`, the replay command is printed, and all others are run."""
    path = customised(tmp_path, SMALL_PARTS + BREAKING.format(seed=3, action=action))
    done = sweep(toy, "--seeds", "6", "--jobs", "2", "--out", tmp_path / "out", PYTHONPATH=path)
    rows = content(tmp_path / "out")["runs"]

    assert done.returncode == code, done.stderr
    assert f"replay: leadersim run {toy} --seed 3\n" in done.stdout
    assert [row["seed"] for row in rows] == list(range(6))
    assert [row["seed"] for row in rows if row["verdict"] != "pass"] == [3]
    assert told in rows[3]["error"]


def test_json_is_one_object_with_every_configuration(toy: Path) -> None:
    """For machines: verdicts, distributions by fault, means."""
    found = json.loads(
        leadersim("run", toy, "--seeds", "20", "--vary", "protocol.nodes=3,5", "--json").stdout
    )
    configuration = found["configurations"][1]

    assert (found["planned"], found["runs"], found["seeds"]) == (40, 40, "0..19")
    assert [each["vary"] for each in found["configurations"]] == [
        {"protocol.nodes": "3"},
        {"protocol.nodes": "5"},
    ]
    assert configuration["verdicts"] == {
        "pass": 20,
        "unsafe_as_expected": 0,
        "fail": 0,
        "inconclusive": 0,
        "crashed": 0,
    }
    failover = configuration["distributions"][0]
    assert (failover["runs"], failover["p90"]) == (20, None)
    assert 0 < failover["p50"]["value"] <= failover["max"]["value"]
    assert configuration["means"]["downtime"]["interval"] == [None, None]  # below 100 runs
