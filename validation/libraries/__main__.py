"""Builds the adapters of Raft libraries in Go and Rust, and checks what is known of each. It needs both."""

import subprocess
import sys
from collections.abc import Iterator
from itertools import product
from pathlib import Path

import click

import leadersim
from sim.interface import one_call
from sim.run import simulate
from validation.conformance.outcomes import MODEL_SEEDS, SEEDS, RunOutcome, cells, differences, measure
from validation.libraries import specs

FOLDER = Path(__file__).parent
BUGS = ("NORAFT_0_4_0", "NORAFT_0_5_0", "RAFT_IO")
"""The releases with a known bug. Each has a counterexample in `steps`."""
CORRECT = ("ETCD", "RAFT_RS", "NORAFT_0_7_1")
FAULTS = ("crash", "isolate", "pause")


def build() -> None:
    """Compile the adapters with the versions that go.sum and Cargo.lock pin."""
    subprocess.run(["go", "build", "-o", specs.BUILT / "etcd"], cwd=FOLDER / "etcd", check=True)
    subprocess.run(
        ["cargo", "build", "--locked", "--target-dir", specs.BUILT], cwd=FOLDER / "rust", check=True
    )


def replay_bugs() -> Iterator[bool]:
    """Yield whether each counterexample of noraft fails with its release, and not with the current one."""
    for name in ("NORAFT_0_4_0", "NORAFT_0_5_0"):
        file = FOLDER / "steps" / f"{getattr(specs, name).name}.yaml"
        old, current = (
            leadersim.replay(file, protocol=f"{specs.__name__}:{each}") for each in (name, "NORAFT_0_7_1")
        )
        click.echo(f"{file.name}: {old.status}, and with 0.7.1: {current.status}")
        yield (old.status, current.status) == ("fail", "pass")


def confirm_raft_io() -> Iterator[bool]:
    """Yield whether the bug of raft-io shows behind its adapter, and whether it does without leadersim."""
    file = FOLDER / "steps" / f"{specs.RAFT_IO.name}.yaml"
    status = leadersim.replay(file, trusted=True).status
    click.echo(f"{file.name}: {status}")
    yield status == "fail"
    yield subprocess.run([specs.BUILT / "debug" / "raft-io-late-append"], check=False).returncode == 0


@one_call()  # so that the runs share an adapter
def run_outcomes(protocol: str, fault: str, pre_vote: bool, seeds: int) -> list[RunOutcome]:
    """Return what follows a fault of the leader, under a workload that lets its log diverge."""
    scenario = leadersim.from_dict(
        {
            "schema": 3,
            "warm_up": "0s",
            "duration": "12s",
            "protocol": {"name": protocol, "nodes": 3, "pre_vote": pre_vote},
            "network": {"latency": "1ms..5ms"},
            "workload": {"name": "database-primary", "rate": "4/s", "clients": 1},
            # After 5 s of silence, etcd closes its streams. The model has them, but the library has none.
            "faults": [{"at": "5s..6s", fault: "leader", "for": "4s"}],
        }
    )
    return [measure(simulate(scenario, seed, "off").records, scenario.duration_ns) for seed in range(seeds)]


def compare_with_model() -> Iterator[bool]:
    """Yield whether etcd's library agrees with `etcd-cluster`, by the rules of the conformance tests."""
    click.echo("failover p50 and p90 in ms; means of new leader, lost leadership and split brain")
    for fault, pre_vote in product(FAULTS, (True, False)):
        real = run_outcomes(f"{specs.__name__}:ETCD", fault, pre_vote, SEEDS)
        model = run_outcomes("etcd-cluster", fault, pre_vote, MODEL_SEEDS)
        differing = differences(real, model)
        click.echo(f"{fault}, pre_vote={pre_vote}: {', '.join(differing) or 'nothing'} differs")
        click.echo(f"  library {' '.join(cells(real))}\n  model   {' '.join(cells(model))}")
        yield not differing


def search(minutes: float) -> Iterator[bool]:
    """Yield whether `fuzz` finds a counterexample in each release with a bug, and none in the others."""
    for name in (*BUGS, *CORRECT):
        result = leadersim.fuzz(f"{specs.__name__}:{name}", seconds=60 * minutes, jobs=1)
        click.echo(f"{name}: {result.status} after {result.stats} and {result.stats.cpu_s:.0f} CPU seconds")
        yield result.status == ("fail" if name in BUGS else "pass")


@click.command()
@click.option("--minutes", default=10.0, help="The CPU time of the search in each library; 0 leaves it out.")
def main(minutes: float) -> None:
    """Replay the known bugs, compare etcd's Raft with its model, and search all libraries."""
    build()
    results = [*replay_bugs(), *confirm_raft_io(), *compare_with_model()]
    if minutes:
        results += search(minutes)
    sys.exit(not all(results))


if __name__ == "__main__":
    main()
