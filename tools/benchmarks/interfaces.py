"""Each way to use leadersim, on a small scenario and on one ten times as long, in a new process.

The count is that of the simulated events, divided by those of one run of the scenario. It shows work whose
result is thrown away. The CPU seconds include the start of Python, and are what a user waits for.
"""

import shlex
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import yaml

from tools.benchmarks.measuring import Measurement, count, cpu_of_children

_COUNT_EVENTS = """
import atexit, pathlib
from sim.kernel.run_limits import events
atexit.register(lambda: pathlib.Path("events").write_text(str(events())))
"""
_TEST = """
import pytest

@pytest.mark.seeds(5)
def test_failover(simulate):
    simulate("x.yaml")
"""
_PYTHON = """
import leadersim, leadersim.plots
result = leadersim.run("x.yaml")
result.events, result.leader_changes, leadersim.plots.lanes(result), result._repr_html_()
"""
_AS_INCIDENT = "--set occurs=10/year --set network.loss=0%"  # with loss, a year needs a long quiet run too
_PLAY = """
import pathlib
from leadersim._play.playground import Playground
playground = Playground.read(pathlib.Path("x.yaml"))
setup = playground.start()["setup"]
_, _, from_us, to_us, *_ = playground.draw(setup)["excerpts"][-1]
playground.look(setup, from_us, to_us)
"""


@dataclass(frozen=True)
class Interface:
    """A program that uses `x.yaml`, and how many runs' events it may need for the small and the large one."""

    name: str
    code: str
    baselines: tuple[float, float]
    exit_code: int = 0


def _command(line: str, baselines: tuple[float, float], exit_code: int = 0) -> Interface:
    words = ["leadersim", *shlex.split(line)]
    code = f"import sys; sys.argv = {words!r}; from leadersim._cli import main; main()"
    return Interface(
        line.replace(" x.yaml", "").replace(_AS_INCIDENT, "a year").replace(" --jobs 1", ""),
        code,
        baselines,
        exit_code,
    )


_ONE_RUN = _command("run x.yaml --seed 1", (1, 1))
INTERFACES = (
    _ONE_RUN,
    _command("run x.yaml --jobs 1", (30, 30)),
    _command("run x.yaml --seed 1 -o x.md", (1, 1)),
    _command("run x.yaml --seed 1 -o x.html", (1.65, 1.96)),
    _command("run x.yaml --seeds 5 -o saved --jobs 1", (5, 5)),
    _command("run x.yaml --seeds 5 -o other --set timeout=200ms --jobs 1", (5, 5)),
    _command("report saved -o x.html", (1, 1.96)),
    _command("report saved other --require 'downtime <= +5%'", (0, 0), exit_code=3),  # five seeds are too few
    _command(f"run x.yaml {_AS_INCIDENT} --require 'availability >= 99%' --jobs 1", (31, 31)),
    _command("compare x.yaml --protocol raft,lease --seeds 5 --jobs 1", (20.3, 11.8)),
    _command("explain x.yaml --jobs 1", (109, 131)),
    _command("fuzz raft x.yaml --cases 100 --jobs 1", (30, 4.7)),
    Interface("Python: tables, plot and card", _PYTHON, (1.65, 1.96)),
    Interface("pytest, 5 seeds", "import pytest; exit(pytest.main(['-q', 'test_x.py']))", (5, 5)),
    Interface("play: a run and a close-up", _PLAY, (1.65, 1.96)),
)


def make_scenario(faults: int) -> dict[str, object]:
    """Return five nodes of Raft with a workload, whose leader crashes or is partitioned every 20 s."""
    kinds: list[dict[str, object]] = [{"crash": "leader"}, {"partition": ["leader", "others"]}]
    return {
        "schema": 3,
        "duration": f"{20 * faults}s",
        "protocol": {"name": "raft", "nodes": 5},
        "network": {"latency": "1ms..5ms", "loss": "0.1%"},
        "workload": {"name": "database-primary", "rate": "5/s"},
        "faults": [
            {"at": f"{3 + 20 * i}s..{8 + 20 * i}s", "for": "8s", **kinds[i % 2]} for i in range(faults)
        ],
    }


def interfaces(rounds: int) -> Iterator[Measurement]:
    """The events and the CPU time of each interface. `check` has a benchmark of its own."""
    for size, faults in enumerate((2, 20)):
        with tempfile.TemporaryDirectory() as name:
            folder = Path(name)
            (folder / "x.yaml").write_text(yaml.safe_dump(make_scenario(faults)), "utf-8")
            (folder / "test_x.py").write_text(_TEST, "utf-8")
            events_of_a_run, _ = _measure(_ONE_RUN, folder)
            for interface in INTERFACES:
                events, cpu_s = _measure(interface, folder)
                what = f"{interface.name}, {20 * faults} s"
                yield count(f"{what}: runs", events / events_of_a_run, interface.baselines[size])
                yield Measurement(f"{what}: CPU s", cpu_s)


def _measure(interface: Interface, folder: Path) -> tuple[int, float]:
    """Return the events and the CPU seconds of a process that uses the interface."""
    before_s = cpu_of_children()
    command = [sys.executable, "-c", _COUNT_EVENTS + interface.code]
    ended = subprocess.run(command, cwd=folder, check=False, stdout=subprocess.DEVNULL)
    assert ended.returncode == interface.exit_code, interface.name
    return int((folder / "events").read_text("utf-8")), cpu_of_children() - before_s
