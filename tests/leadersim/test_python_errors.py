"""In Python, errors are short, and errors and advice name arguments instead of options."""

import inspect
import traceback
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import pytest

import leadersim
from leadersim._cli.program import status
from leadersim.errors import UserError
from protocols import registry
from sim.interface import Argument, command_line

TOY = {"protocol": "raft", "duration": "1s"}
MISTAKES: dict[str, Callable[[], object]] = {
    "overrides={'seed': 'x'}: seed: ": lambda: leadersim.run(TOY, overrides={"seed": "x"}),
    "protocol='rafd': ": lambda: leadersim.run(TOY, protocol="rafd"),
    "vary={'seed': []}: ": lambda: leadersim.compare(TOY, ["raft", "lease"], vary={"seed": []}),
    "settings={'members': 'x'}: ": lambda: leadersim.check("a.yaml", settings={"members": "x"}),
    "trusted=True": lambda: leadersim.load(TOY, protocol="mine:SPEC", trusted=False),
}


@pytest.mark.parametrize("expected", MISTAKES)
def test_an_error_names_the_argument_and_has_only_the_frames_of_the_caller(expected: str) -> None:
    with pytest.raises(UserError) as raised:
        MISTAKES[expected]()

    assert expected in str(raised.value)
    assert {frame.filename for frame in traceback.extract_tb(raised.tb)} == {__file__}


def test_ipython_shows_the_lines_of_the_user_on_both_sides_of_leadersim(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def refuse(parameters: object) -> list[str]:
        raise UserError("no")

    monkeypatch.setitem(registry._registered, "mine", replace(registry.get("raft"), check=refuse))
    with pytest.raises(UserError) as raised:
        leadersim.run(TOY, protocol="mine")

    shown = [line.partition(": ")[2] for line in raised.value._render_traceback_()]
    assert shown == ['leadersim.run(TOY, protocol="mine")', 'raise UserError("no")', "no"]


@pytest.mark.slow
def test_advice_names_arguments(tmp_path: Path) -> None:
    file = tmp_path / "etcd.conf.yml"
    file.write_text("election-timeout: 1000", "utf-8")
    shown = str(leadersim.check(file, require="failover_time.p99 < 5s", detail="findings"))

    assert "settings={'members': 'N'}" in shown
    assert "--" not in shown


def test_the_call_that_a_result_suggests_replays_the_run_that_failed() -> None:
    scenario = TOY | {"expect": {"leader_changes": 0}, "faults": [{"at": "400ms", "crash": "leader"}]}
    failed = leadersim.run(scenario, seed=5)
    grid = leadersim.sweep(scenario, seeds=[5], vary={"faults.0.crash": ["a follower", "leader"]})

    for result in failed, leadersim.sweep(scenario, seeds=[5]), grid:
        call = str(result).partition("replay: ")[2].splitlines()[0]
        assert eval(call, {"leadersim": leadersim, "result": result, "sweep": result}).digest == failed.digest
        assert "leadersim run " in result.as_markdown()  # a ticket has no Python session


def test_each_argument_exists_under_both_of_its_names(capsys: pytest.CaptureFixture[str]) -> None:
    keywords = {*inspect.signature(leadersim.load).parameters}
    for name in ("run", "compare", "check", "fuzz"):
        keywords.update(inspect.signature(getattr(leadersim, name)).parameters)
        status([name, "--help"])

    assert {str(argument).strip("`") for argument in Argument} <= keywords
    with command_line():
        assert {*map(str, Argument)} <= {*capsys.readouterr().out.split()}
