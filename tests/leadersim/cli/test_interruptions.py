"""Commands that are interrupted, or cannot write, keep what they have found."""

import json
import shlex
from collections.abc import Callable, Iterator
from dataclasses import replace
from itertools import cycle
from pathlib import Path
from typing import Any, NoReturn

import pytest

from analysis.results.result import Result
from leadersim._explain import explanation
from leadersim._fuzz import fuzzer, search
from leadersim._sweep import SweepPlan, run_sweep
from leadersim.errors import SweepLost
from protocols import registry
from sim.errors import UserError
from tests.support.faulty_locks import NOT_FINISHED
from tests.support.program import leadersim

TOY = "warm_up: 0s\nname: toy\nduration: 2s\nprotocol: raft\nfaults: [{at: 1s, crash: leader}]\n"


@pytest.fixture(autouse=True)
def _prepared(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(registry._registered, NOT_FINISHED.name, NOT_FINISHED)
    (tmp_path / "toy.yaml").write_text(TOY)


def raising(error: BaseException) -> Callable[..., NoReturn]:
    """Return a function that raises an error, whatever its arguments are."""

    def function(*_: Any) -> NoReturn:
        raise error

    return function


@pytest.mark.slow
@pytest.mark.parametrize(
    ("error", "code"), [(KeyboardInterrupt(), 130), (SweepLost("workers keep dying"), 4)]
)
def test_stopped_fuzzing_says_how_to_continue(
    error: BaseException, code: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Two families of five cases from 100 on are finished, so 110 is next. Also with --quiet."""
    calls = cycle([search.run_family, search.run_family, raising(error)])
    monkeypatch.setattr(search, "run_family", lambda family: next(calls)(family))
    arguments = ("fuzz", "bully", "--from", "100", "--keep", "nodes", "--jobs", "1")
    done, as_json = (leadersim(*arguments, flag, folder=tmp_path) for flag in ("--quiet", "--json"))

    assert done.returncode == code
    assert done.stdout.endswith("continue: leadersim fuzz bully --keep nodes --from 110\n")
    assert json.loads(as_json.stdout)["continue"] == "leadersim fuzz bully --keep nodes --from 110"


@pytest.mark.slow
def test_an_interruption_while_shrinking_keeps_the_counterexample(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The file fails as it is, and the printed command finds the same case again."""
    with monkeypatch.context() as patch:
        patch.setattr(fuzzer, "minimize", raising(KeyboardInterrupt()))
        done = leadersim("fuzz", NOT_FINISHED.name, "--jobs", "1", "-o", "found.yaml", folder=tmp_path)
    again = shlex.split(done.stdout.partition("shrink: leadersim")[2])

    assert done.returncode == 130
    assert "while shrinking" in done.stderr
    assert "not written yet" in leadersim("run", "found.yaml", folder=tmp_path).stderr
    assert leadersim(*again, "--jobs", "1", folder=tmp_path).returncode == 1


@pytest.mark.parametrize("out", ["toy.yaml/found.yaml", "."])
def test_a_counterexample_that_cannot_be_written_is_printed_whole(out: str, tmp_path: Path) -> None:
    """What is copied from the screen is a scenario that fails."""
    done = leadersim("fuzz", NOT_FINISHED.name, "--jobs", "1", "-o", out, folder=tmp_path)
    (tmp_path / "copied.yaml").write_text(done.stdout.split("\n\n")[1].partition("\n")[2])

    assert done.returncode == 1
    assert f"cannot write {Path(out)}" in done.stderr
    assert "not written yet" in leadersim("run", "copied.yaml", folder=tmp_path).stderr


def test_a_run_shows_its_answer_although_the_disk_is_full(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The command does not claim to have written its files."""
    monkeypatch.setattr(Result, "write", raising(UserError("cannot write out: No space left on device")))
    done = leadersim("run", "toy.yaml", "-o", "out", folder=tmp_path)

    assert done.returncode == 2
    assert "PASSED" in done.stdout
    assert done.stderr == "leadersim: cannot write out: No space left on device\n"


@pytest.mark.parametrize(
    "command",
    [
        "explain toy.yaml --set expect.leader_changes=9 -o toy.yaml/small.yaml",
        "explain toy.yaml --set expect.leader_changes=9 -o small.txt",
        "run toy.yaml --seeds 2 -o toy.yaml/report.html",
    ],
)
def test_a_useless_output_path_is_refused_before_the_work(
    command: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The work may take minutes."""
    too_late = raising(AssertionError("the work has begun"))
    monkeypatch.setattr(explanation, "diagnose", too_late)
    monkeypatch.setattr("leadersim._cli.sweep_runner.SweepRunner.run", too_late)
    done = leadersim(*command.split(), folder=tmp_path)

    assert done.returncode == 2, done.stderr
    assert len(done.stderr.splitlines()) == 1, done.stderr


def test_an_interrupted_sweep_counts_its_runs_against_the_plan(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Nine of 400 runs finish."""

    def nine_runs(plan: SweepPlan, *arguments: Any) -> Iterator[Any]:
        fewer = replace(plan.seeds, counts=dict.fromkeys(plan.seeds.counts, 9))
        yield from run_sweep(replace(plan, seeds=fewer), *arguments[:-1])  # and no further seeds
        raise KeyboardInterrupt

    monkeypatch.setattr("leadersim._cli.sweep_runner.run_sweep", nine_runs)
    done = leadersim("run", "toy.yaml", "--seeds", "400", "--jobs", "1", folder=tmp_path)

    assert done.returncode == 130
    assert "NOT FINISHED  Only 9 of 400 " in done.stdout
    assert "PASSED" not in done.stdout
