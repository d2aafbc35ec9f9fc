"""Every way in which the command line can end has its exit code and its message, on the right stream."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from leadersim import Result
from leadersim._cli import status
from leadersim._cli.output.console import Exit, worst
from leadersim.errors import SweepLost
from sim.errors import Problem, ScenarioError, UserError
from tests.support.cli_fakes import (
    Execute,
    FakeScenario,
    failing,
    inconclusive,
    install,
    passing,
    toys,
    words,
)

Capture = pytest.CaptureFixture[str]


@pytest.fixture(autouse=True)
def own(monkeypatch: pytest.MonkeyPatch) -> None:
    """Let the code of these tests stand for that of leadersim."""
    monkeypatch.setattr("sim.errors.OURS", ("leadersim", "tests"))


def explode(scenario: Any, seed: int) -> Result:
    """Fail as a bug of the simulator does."""
    raise ZeroDivisionError("a bug")


def interrupt(scenario: Any, seed: int) -> Result:
    """Be interrupted by the user."""
    raise KeyboardInterrupt


def full_disk(scenario: Any, seed: int) -> Result:
    """Fail for a reason outside the program."""
    raise UserError("cannot write out/x: No space left on device")


def by_seed(*each: Execute) -> Execute:
    """Run seed 0 as the first says, seed 1 as the second, and so on."""
    return lambda scenario, seed: each[seed](scenario, seed)


@pytest.mark.parametrize(
    ("execute", "code"),
    [
        (passing, 0),
        (failing, 1),
        (full_disk, 2),
        (inconclusive, 3),
        (explode, 70),
        (interrupt, 130),
    ],
)
def test_end_of_one_run_decides_the_exit_code(
    monkeypatch: pytest.MonkeyPatch, capsys: Capture, execute: Execute, code: int
) -> None:
    """0 pass, 1 fail, 2 bad input, 3 inconclusive, 70 our own bug, 130 interrupted."""
    install(monkeypatch, execute)

    assert status(words("run toy")) == code


@pytest.mark.parametrize(
    ("executes", "code"),
    [
        ([passing, inconclusive, passing], 3),
        ([failing, inconclusive], 1),
        ([inconclusive, failing], 1),
        ([failing, explode, passing], 70),
        ([failing, interrupt], 130),
        ([explode, interrupt], 70),
    ],
)
def test_worst_of_several_runs_wins(
    monkeypatch: pytest.MonkeyPatch, capsys: Capture, executes: list[Execute], code: int
) -> None:
    """The exit code does not depend on the order of the runs."""
    install(monkeypatch, by_seed(*executes), toys(len(executes)))

    assert status(["run", "toy"]) == code


def test_worst_code_wins() -> None:
    """Success is not the default."""
    assert worst([]) is Exit.INCONCLUSIVE
    assert worst([*Exit]) is Exit.OUR_BUG
    assert worst([Exit.INCOMPLETE, Exit.INCONCLUSIVE]) is Exit.INCOMPLETE


def test_bug_is_shown_with_its_replay_and_the_rest_is_run(
    monkeypatch: pytest.MonkeyPatch, capsys: Capture
) -> None:
    """One bug does not lose a campaign; traceback and replay go to stderr, results to stdout."""
    install(monkeypatch, by_seed(explode, passing), toys(2))

    assert status(words("run toy")) == 70
    out, err = capsys.readouterr()
    assert "ZeroDivisionError: a bug" in err
    assert "please report it" in err
    assert err.splitlines()[-1] == "replay: leadersim run 0-toy.yaml --seed 0"
    assert {"  CRASHED", "  PASSED"} <= set(out.splitlines())


def test_interruption_keeps_what_is_done(monkeypatch: pytest.MonkeyPatch, capsys: Capture) -> None:
    """The finished runs are on stdout, with their sum; there is no traceback."""
    install(monkeypatch, by_seed(passing, failing, interrupt, passing), toys(4))

    assert status(words("run toy")) == 130
    out, err = capsys.readouterr()
    assert {"  FAILED", "  PASSED"} <= set(out.splitlines())
    assert "\nNOT FINISHED  Only 2 of 4 " in out
    assert err == "leadersim: interrupted: 2 of 4 scenarios finished\n"


def test_interruption_leaves_whole_json_lines(monkeypatch: pytest.MonkeyPatch, capsys: Capture) -> None:
    """What is done so far can be read by a program."""
    install(monkeypatch, by_seed(passing, interrupt), toys(2))

    assert status(words("run toy --json")) == 130
    lines = map(json.loads, capsys.readouterr().out.splitlines())
    assert [(line["seed"], line["verdict"]) for line in lines] == [(0, "pass"), (1, "inconclusive")]


def test_an_interruption_outside_a_run_exits_with_130(
    monkeypatch: pytest.MonkeyPatch, capsys: Capture
) -> None:
    """While files are looked for, say; click's own code for it would be 1."""

    def find(arguments: object) -> list[Path]:
        raise KeyboardInterrupt

    monkeypatch.setattr("sim.scenario.find", find)

    assert status(words("run toy")) == 130
    assert capsys.readouterr() == ("", "leadersim: interrupted\n")


def test_an_internal_error_outside_a_run_exits_with_70(
    monkeypatch: pytest.MonkeyPatch, capsys: Capture
) -> None:
    """A crash of the loader is not reported as bad input."""
    monkeypatch.setattr("sim.scenario.find", lambda arguments: 1 / 0)

    assert status(words("run toy")) == 70
    assert "please report it" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("run toy --seeds 9..3", "found '9..3', which counts down; expected 3..9"),
        ("run toy --seeds 1-3", "found '1-3', expected a number of runs such as 100"),
        ("run toy --seeds 0..99999999999999999999", "found '0..99999999999999999999', expected a number"),
        ("run toy --seed x", "found 'x', expected a whole number from 0 to"),
        ("run toy --seed -1", "found '-1', expected a whole number from 0 to"),
        ("run toy --seed 18446744073709551616", "expected a whole number from 0 to 18446744073709551615"),
        ("run toy --seed 1 --seeds 0..3", "use either --seed or --seeds, not both"),
        ("run", "Missing argument"),
        ("run toy --trace loud", "'loud' is not one of"),
        ("run toy --dry-run -o out", "cannot be combined with --out"),
        ("run toy --dry-run --trace off", "cannot be combined with --trace"),
        ("rnu toy", "there is no command 'rnu'"),
    ],
)
def test_bad_flag_is_refused_in_one_line(
    monkeypatch: pytest.MonkeyPatch, capsys: Capture, arguments: str, message: str
) -> None:
    """Before anything runs, with the help page to turn to."""
    install(monkeypatch, explode)

    assert status(words(arguments)) == 2
    out, err = capsys.readouterr()
    assert out == ""
    assert err.count("\n") == 1
    assert message in err
    assert "--help)" in err


def test_no_command_shows_the_help_as_an_error(capsys: Capture) -> None:
    """A script that lost its command must not go on."""
    assert status([]) == 2
    out, err = capsys.readouterr()
    assert out == ""
    assert err.startswith("Usage: leadersim")


def test_problems_of_all_files_are_shown_and_nothing_runs(
    monkeypatch: pytest.MonkeyPatch, capsys: Capture
) -> None:
    """One line each, as file:line:column, in the order of the files; the good file is not run."""
    install(monkeypatch, explode, [FakeScenario("b"), FakeScenario("a"), FakeScenario("good")])

    def load(path: Path, *_: object, protocol: object, trusted: object) -> FakeScenario:
        if "good" in path.name:
            return FakeScenario()
        raise ScenarioError([Problem(path.name, 2, 3, "faults.0", "is wrong")])

    monkeypatch.setattr("leadersim._run.loading.load", load)

    assert status(words("run b a good")) == 2
    assert capsys.readouterr() == ("", "0-b.yaml:2:3: faults.0: is wrong\n1-a.yaml:2:3: faults.0: is wrong\n")


def test_unwritable_directory_is_refused_before_anything_runs(
    monkeypatch: pytest.MonkeyPatch, capsys: Capture, tmp_path: Path
) -> None:
    """A file is in the way: one line, and the file is as it was."""
    install(monkeypatch, explode)
    blocked = tmp_path / "file"
    blocked.write_text("mine")

    assert status(["run", "toy", "--out", str(blocked)]) == 2
    assert capsys.readouterr() == ("", f"leadersim: cannot write {blocked}/result.json: Not a directory\n")
    assert blocked.read_text() == "mine"


def test_two_scenarios_of_one_name_do_not_share_a_directory(
    monkeypatch: pytest.MonkeyPatch, capsys: Capture, tmp_path: Path
) -> None:
    """The second scenario would overwrite the files of the first."""
    install(monkeypatch, explode, [FakeScenario("same"), FakeScenario("same")])

    assert status(["run", "toy", "--out", str(tmp_path)]) == 2
    assert "two scenarios are named same" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("arguments", "told"),
    [
        ("run toy --dry-run -o out", "cannot be combined with --out"),
        ("run toy --dry-run --trace off", "cannot be combined with --trace"),
        ("rnu toy", "did you mean 'run'?"),
        ("leader-crash", "leadersim run leader-crash"),
        ("run toy --seeds x", "a number of runs such as 100"),
    ],
)
def test_mistyped_command_or_number_is_told_what_is_right(
    arguments: str, told: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert status(arguments.split()) == 2
    assert told in capsys.readouterr().err


BROKEN = """\
from dataclasses import replace
from protocols.raft import SPEC as RAFT

def create(*_):
    raise ZeroDivisionError("oops")

SPEC = replace(RAFT, name="broken:SPEC", roles=(replace(RAFT.roles[0], create=create),))
"""


def test_exception_in_code_of_users_fails_their_runs(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """The exception is not reported as a bug in leadersim, in one run or in many."""
    monkeypatch.setattr("sim.errors.OURS", ("leadersim", "analysis", "sim", "protocols"))
    (tmp_path / "broken.py").write_text(BROKEN)
    monkeypatch.syspath_prepend(tmp_path)

    assert status(["run", "leader-crash", "--protocol", "broken:SPEC", "--seeds", "2", "--jobs", "1"]) == 1
    text = " ".join(capsys.readouterr().out.split())
    assert "ZeroDivisionError: oops (in your code, broken.py)" in text


def test_more_seeds_than_can_be_counted_are_invalid_input() -> None:
    assert status(["run", "leader-crash-stop", "--seeds", f"0..{2**64 - 1}"]) == Exit.BAD_INPUT


def test_a_sweep_that_loses_its_workers_is_incomplete(monkeypatch: pytest.MonkeyPatch) -> None:
    def lost(*_: object) -> Iterator[object]:
        yield from ()
        raise SweepLost("all workers are dead")

    monkeypatch.setattr("leadersim._cli.sweep_runner.run_sweep", lost)
    assert status(["run", "leader-crash-stop", "--seeds", "2"]) == Exit.INCOMPLETE
