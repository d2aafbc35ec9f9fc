"""Differential tests: each of `programs.PROGRAMS` says the same and ends the same as a real process."""

import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from typing import IO, Any

import pytest

import leadersim
from leadersim._addons.hosted import fork_server
from sim.trace.records import Crashed, LostLeadership, Resumed
from tests.addons.hosted import programs

pytestmark = pytest.mark.slow
Outcome = tuple[list[str], int]
"""What a program said, and its exit status; a negative one is the signal that killed it."""
FAULTS = {"stop me": {"stop": "n1"}, "pause me": {"pause": "n1", "for": "1s"}}


def run_real(name: str) -> Outcome:
    """Run a program as a process, and send it the signals that it asks for."""
    said = []
    command = [sys.executable, "-ISX", "utf8", programs.__file__, name]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as process:
        for line in process.stdout or ():
            said.append(line.removeprefix("said: ").rstrip())
            if said[-1] == "stop me":
                time.sleep(programs.MOMENT)
                process.terminate()
            elif said[-1] == "pause me":
                process.send_signal(signal.SIGSTOP)
                time.sleep(1)
                process.send_signal(signal.SIGCONT)
    return said, process.returncode


@pytest.fixture(scope="module")
def real() -> dict[str, Future[Outcome]]:
    """Run the real processes side by side, since they mostly wait."""
    with ThreadPoolExecutor(6) as pool:
        return {name: pool.submit(run_real, name) for name in programs.PROGRAMS}


def program_scenario(name: str, faults: list[dict[str, Any]]) -> dict[str, Any]:
    """Return a scenario that runs one program once."""
    return {
        "warm_up": "0s",
        "name": "program",
        "description": "One program runs to its end.",
        "duration": "20s",
        "protocol": {"name": "tests.addons.hosted.hosting:SPEC", "nodes": 1, "program": name},
        "nodes": {"restart": "never"},
        "faults": faults,
    }


@pytest.fixture(scope="module")
def output(tmp_path_factory: pytest.TempPathFactory) -> Iterator[IO[str]]:
    """Start the fork server so that what the programs print goes to a file."""
    with (tmp_path_factory.mktemp("hosted") / "output").open("a+") as file, open(file.name) as reader:
        stderr = os.dup(2)
        os.dup2(file.fileno(), 2)
        try:
            leadersim.run(program_scenario("exit_with_a_message", []))
        finally:
            os.dup2(stderr, 2)
            os.close(stderr)
        yield reader
    fork_server._servers[os.getpid(), "tests.addons.hosted.hosting", os.getcwd()].close()


@pytest.mark.parametrize("name", programs.PROGRAMS)
def test_hosted_program_agrees_with_a_real_process(
    name: str, real: dict[str, Future[Outcome]], output: IO[str]
) -> None:
    """The real process is the oracle, so no expected value is written down."""
    expected = real[name].result()
    faults = [{"at": "100ms", **FAULTS[line]} for line in expected[0] if line in FAULTS]
    records = leadersim.run(program_scenario(name, faults), trace="full").records
    said = [line.partition("said: ")[2].rstrip() for line in output.read().splitlines() if "  said: " in line]
    reason = next((record.reason for record in records if type(record) is LostLeadership), "still running")
    statuses = {"crashed": -signal.SIGTERM, "killed by SIGTERM": -signal.SIGTERM, "ended by KeyError": 1}

    assert (said, statuses.get(reason) or int(reason.removeprefix("exited with status "))) == expected
    assert any(type(record) is Crashed for record in records)
    assert any(type(record) is Resumed for record in records) == ("pause me" in said)
