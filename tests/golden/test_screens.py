"""What the commands print, word for word.

`pytest tests/golden --rewrite` writes them anew; whoever does that explains the difference.
"""

import shlex
from pathlib import Path

import pytest

import leadersim
from analysis.render.terminal import OutputCapabilities, render
from leadersim._cli import status
from leadersim._cli.output.screens import of_only_run
from tests.conftest import Golden

SCREENS = Path(__file__).parent / "screens"
TERMINAL = OutputCapabilities(watched=True)

FREEZE = """
warm_up: 0s
name: k8s-freeze
description: The leader is paused for longer than its lease.
duration: 120s
protocol: {name: kubernetes, nodes: 2}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: external-store, rate: 5/s, work: 10ms, fenced: false}
faults: [{at: 62s, pause: leader, for: 20s}]
expect: {stale_writes: 0}
"""


@pytest.fixture
def freeze(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> str:
    """Return the name of a scenario in the working directory, in which a Kubernetes leader is paused."""
    monkeypatch.chdir(tmp_path)
    Path("k8s-freeze.yaml").write_text(FREEZE)
    return "k8s-freeze.yaml"


def screen(scenario: str, look: OutputCapabilities) -> str:
    """Return what `leadersim run` prints of a scenario."""
    return render(of_only_run(leadersim.run(scenario), verbose=False), look)


def test_run_that_passes(golden: Golden) -> None:
    """The three results, who led when, what happened, the verdict and the next step fit on one screen."""
    shown = screen("leader-crash", TERMINAL)

    assert len(shown.splitlines()) <= 28 + 3  # with the table of its one expectation
    golden.check(SCREENS / "run-passes.txt", shown)


def test_run_that_fails(golden: Golden, freeze: str) -> None:
    """The verdict names the damage, and is followed by the mitigation and the replay."""
    golden.check(SCREENS / "run-fails.txt", screen(freeze, OutputCapabilities()))


QUICK = """
warm_up: 0s
name: leader-dies
description: The leader is killed.
duration: 8s
protocol: {name: raft, nodes: 3}
network: {latency: {uniform: [1ms, 5ms]}}
faults: [{at: 5s, crash: leader}]
expect: {same_term: 0}
"""


@pytest.mark.parametrize(
    ("name", "command"),
    [
        ("run-seeds", "run leader-dies.yaml --seeds 20"),
        ("run-vary", "run leader-dies.yaml --seeds 20 --vary protocol.nodes=3,5"),
        pytest.param(
            "compare", "compare leader-dies.yaml --protocol raft,bully --seeds 100", marks=pytest.mark.slow
        ),
        pytest.param(
            "compare-vary",
            "compare leader-dies.yaml --protocol etcd-cluster --set duration=20s --set faults.0.at=12s..13s "
            "--set 'faults.1={at: 6s..7s, pause: leader, for: 1500ms}' "
            "--vary protocol.election_timeout=1s,2s",
            marks=pytest.mark.slow,
        ),
    ],
)
def test_many_runs(
    name: str,
    command: str,
    golden: Golden,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    """A table of the three results, the findings and the verdict."""
    monkeypatch.chdir(tmp_path)
    Path("leader-dies.yaml").write_text(QUICK)

    assert status([*shlex.split(command), "--jobs", "1"]) == 0
    shown = capsys.readouterr().out
    golden.check(SCREENS / f"{name}.txt", shown)
